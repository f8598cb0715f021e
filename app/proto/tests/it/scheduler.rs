//! The scheduler API, from SUBSCRIBE to the last acknowledgement.

use proto::mesos::v1::scheduler::{Call, Event, call, event};
use proto::mesos::v1::{MasterInfo, TaskState, task_status};

use crate::{assert_round_trip, records};

const STREAM: &[u8] = include_bytes!("../golden/scheduler/stream.recordio");

#[test]
fn calls_round_trip() {
    let subscribe: Call = assert_round_trip(include_str!("../golden/scheduler/subscribe.json"));
    let accept: Call = assert_round_trip(include_str!("../golden/scheduler/accept.json"));
    let acknowledge: Call = assert_round_trip(include_str!("../golden/scheduler/acknowledge.json"));
    let kill: Call = assert_round_trip(include_str!("../golden/scheduler/kill.json"));

    assert_eq!(subscribe.r#type(), call::Type::Subscribe);
    assert_eq!(accept.accept.unwrap().operations[0].launch.as_ref().unwrap().task_infos.len(), 1);
    assert_eq!(acknowledge.acknowledge.unwrap().uuid.len(), 16);
    assert!(kill.kill.unwrap().agent_id.is_some());
}

#[test]
fn events_from_a_recordio_stream_round_trip() {
    let events: Vec<Event> =
        records(STREAM).iter().map(|record| assert_round_trip(record)).collect();

    let kinds: Vec<_> = events.iter().map(Event::r#type).collect();
    use event::Type::{Heartbeat, Offers, Subscribed, Update};
    assert_eq!(kinds, [Subscribed, Heartbeat, Offers, Update, Update, Update]);
    let running = &events[4].update.as_ref().unwrap().status;
    assert_eq!(running.state(), TaskState::TaskRunning);
    assert_eq!(running.data.as_deref(), Some(br#"[{"Id":"b35fff88051e"}]"#.as_slice()));
    let reconciled = &events[5].update.as_ref().unwrap().status;
    assert_eq!(reconciled.reason(), task_status::Reason::Reconciliation);
    assert_eq!(reconciled.uuid, None);
}

#[test]
fn serialised_events_match_the_golden_stream_byte_for_byte() {
    // Fields are serialised in schema order, so the output must match the golden stream byte for byte, including the
    // record lengths.
    let mut stream = bytes::BytesMut::new();
    for record in records(STREAM) {
        let event: Event = serde_json::from_str(&record).unwrap();
        proto::recordio::encode_into(&serde_json::to_vec(&event).unwrap(), &mut stream);
    }
    assert_eq!(stream, STREAM);
}

#[test]
fn master_info_from_the_election_znode_round_trips() {
    let master: MasterInfo =
        assert_round_trip(include_str!("../golden/scheduler/master_info.json"));
    assert_eq!(master.ip, u32::from_le_bytes([10, 0, 0, 11]));
}
