//! Arbitrary messages round-trip through both JSON and protobuf.

use std::fmt::Debug;

use proptest::prelude::*;
use prost::Message;
use serde::Serialize;
use serde::de::DeserializeOwned;

use crate::arbitrary::{call, event, framework_info, offer, task_info, task_status};

/// Checks that the message survives a round trip through JSON and through protobuf, and that the two encodings can be
/// converted to each other.
fn check_round_trip<M>(message: &M) -> Result<(), TestCaseError>
where
    M: Message + Default + PartialEq + Debug + Serialize + DeserializeOwned,
{
    let json = serde_json::to_string(message).expect("the message must be serialisable");
    let from_json: M = serde_json::from_str(&json).expect("the JSON must be readable");
    prop_assert_eq!(&from_json, message, "through {}", &json);

    let from_protobuf =
        M::decode(message.encode_to_vec().as_slice()).expect("the protobuf must be readable");
    prop_assert_eq!(&from_protobuf, message);
    prop_assert_eq!(
        serde_json::to_string(&from_protobuf).expect("the message must be serialisable"),
        json
    );
    prop_assert_eq!(from_json.encode_to_vec(), message.encode_to_vec());
    Ok(())
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    #[test]
    fn task_info_round_trips(message in task_info()) {
        check_round_trip(&message)?;
    }

    #[test]
    fn task_status_round_trips(message in task_status()) {
        check_round_trip(&message)?;
    }

    #[test]
    fn an_offer_round_trips(message in offer()) {
        check_round_trip(&message)?;
    }

    #[test]
    fn framework_info_round_trips(message in framework_info()) {
        check_round_trip(&message)?;
    }

    #[test]
    fn a_call_round_trips(message in call()) {
        check_round_trip(&message)?;
    }

    #[test]
    fn an_event_round_trips(message in event()) {
        check_round_trip(&message)?;
    }
}
