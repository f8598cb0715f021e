//! The three versions of an instance's record.

use std::net::IpAddr;

use model::stored::{self, to_record};

use crate::earlier::{Outcome, Time};

#[derive(serde::Deserialize)]
enum Record {
    V1(Instance),
    /// With several tasks.
    V2(Instance, Vec<Task>),
    /// With its number, and the task whose namespaces it uses.
    V3(Instance, Option<u32>, Option<String>),
}

earlier! {
    struct Instance {
        app: String, version: Time, decommissioned: bool, condition: String, since: Time, incarnation: u64,
        run: Option<Run>, healthy: Option<bool>,
    }
    struct Run {
        id: String, agent: String, host: String, attributes: Vec<(String, Attribute)>, role: String,
        state: Option<String>, staged_at: Time, started_at: Option<Time>, ports: Vec<u16>, addresses: Vec<IpAddr>,
        #[serde(skip_deserializing, skip_serializing_if = "Vec::is_empty")] tasks: Vec<Task>,
        #[serde(skip_deserializing, skip_serializing_if = "Option::is_none")] number: Option<u32>,
        #[serde(skip_deserializing, skip_serializing_if = "Option::is_none")] guest_of: Option<String>,
    }
    enum Attribute { Scalar(i64), Ranges(Vec<(u64, u64)>), Text(String) }
    struct Task { id: String, condition: String, state: Option<String>, since: Time }
}

pub(super) fn convert(value: &[u8]) -> Outcome<Vec<u8>> {
    let (mut instance, tasks, number, guest_of) = match stored::decode(value)? {
        Record::V1(instance) => (instance, Vec::new(), None, None),
        Record::V2(instance, tasks) => (instance, tasks, None, None),
        Record::V3(instance, number, guest_of) => (instance, Vec::new(), number, guest_of),
    };
    instance.run = instance.run.map(|run| Run { tasks, number, guest_of, ..run });
    Ok(to_record(&instance))
}
