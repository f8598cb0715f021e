//! The executor API.

use proto::mesos::v1::executor::{Call, Event};

use crate::{assert_round_trip, records};

#[test]
fn calls_round_trip() {
    let subscribe: Call = assert_round_trip(include_str!("../golden/executor/subscribe.json"));
    let update: Call = assert_round_trip(include_str!("../golden/executor/update.json"));
    assert!(subscribe.subscribe.unwrap().unacknowledged_tasks.is_empty());
    assert!(update.update.is_some());
}

#[test]
fn events_from_a_recordio_stream_round_trip() {
    let events: Vec<Event> = records(include_bytes!("../golden/executor/stream.recordio"))
        .iter()
        .map(|record| assert_round_trip(record))
        .collect();
    assert!(events[0].acknowledged.is_some());
    assert!(events[1].kill.is_some());
}
