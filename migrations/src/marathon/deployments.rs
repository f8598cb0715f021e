//! Running deployments. The first release stored each in one record, which becomes parts and a head.

use std::collections::BTreeMap;

use model::{RecordWrite, stored};
use serde::Deserialize;

use crate::earlier::{Outcome, Time};

const APPS_PER_PART: usize = 256;

#[derive(Deserialize)]
enum Record {
    V1(Whole),
    V2(Head),
}

#[derive(Deserialize)]
struct Whole {
    version: Time,
    /// For each step, the name and the app of each action.
    steps: Vec<Vec<(String, String)>>,
    /// Each app with its versions before and after.
    intents: Vec<(String, Option<Time>, Option<Time>)>,
    current_step: u64,
}

earlier! {
    struct Head { version: Time, current_step: u64, parts: usize }
    pub(super) struct Part { apps: Vec<App> }
    struct App { app: String, original: Option<Time>, target: Option<Time>, actions: Vec<(u64, String)> }
}

/// The head comes last, so the whole stays until all its parts are there.
pub(super) fn head(path: &str, value: &[u8]) -> Outcome<Vec<RecordWrite>> {
    let Whole { version, steps, intents, current_step } = match stored::decode(value)? {
        Record::V1(whole) => whole,
        Record::V2(head) => return Ok(vec![RecordWrite::of(&path, &head)]),
    };
    let mut actions: BTreeMap<String, Vec<(u64, String)>> = BTreeMap::new();
    for (number, step) in (1..).zip(steps) {
        for (name, app) in step {
            actions.entry(app).or_default().push((number, name));
        }
    }
    let mut writes = Vec::new();
    for (number, intents) in intents.chunks(APPS_PER_PART).enumerate() {
        let apps = intents.iter().cloned().map(|(app, original, target)| {
            let actions = actions.remove(&app).unwrap_or_default();
            App { app, original, target, actions }
        });
        writes.push(RecordWrite::of(&format!("{path}/{number}"), &Part { apps: apps.collect() }));
    }
    writes.push(RecordWrite::of(&path, &Head { version, current_step, parts: writes.len() }));
    Ok(writes)
}
