//! The records of what a change does beside apps. They are written before its head, as its other parts are.

use std::collections::BTreeMap;

use bytes::Bytes;
use jobs_core::{Definition, JobId};
use model::{RecordWrite, Timestamp, VolumePath};
use serde::{Deserialize, Serialize};

use super::{DamagedRecord, Path, read};
use crate::change::Transition;
use crate::document::DocumentKey;
use crate::project::{ProjectChange, Value};

/// One record. The two definitions of a job would not fit into one.
#[derive(Debug, Serialize, Deserialize)]
struct Record {
    part: Part,
}

#[derive(Debug, Serialize, Deserialize)]
enum Part {
    JobBefore(Bytes),
    JobAfter(Bytes),
    Document(DocumentKey, Transition<Value>),
    Run(JobId),
    Volume(String),
    KeepsData,
    Rename(volumes_core::Rename),
}

fn parts(change: &ProjectChange) -> impl Iterator<Item = Part> {
    let jobs = change.jobs.values().flat_map(|Transition { before, after }| {
        let before = before.iter().map(|it| Part::JobBefore(it.to_bytes().into()));
        before.chain(after.iter().map(|it| Part::JobAfter(it.to_bytes().into())))
    });
    jobs.chain(change.documents.iter().map(|(key, it)| Part::Document(key.clone(), it.clone())))
        .chain(change.runs.iter().cloned().map(Part::Run))
        .chain(change.volumes.iter().map(|it| Part::Volume(it.to_string())))
        .chain(change.keeps_data.then_some(Part::KeepsData))
        .chain(change.renames.iter().cloned().map(Part::Rename))
}

pub(crate) fn put(version: Timestamp, change: &ProjectChange) -> Vec<RecordWrite> {
    let put = |(at, part)| Path::ProjectPart(version, at).put(&Record { part });
    parts(change).enumerate().map(put).collect()
}

pub(crate) fn paths(version: Timestamp, change: &ProjectChange) -> impl Iterator<Item = Path> {
    let ProjectChange { jobs: _, documents, runs, volumes, keeps_data, renames } = change;
    let lists =
        change.definitions().count() + documents.len() + runs.len() + volumes.len() + renames.len();
    (0..lists + usize::from(*keeps_data)).map(move |at| Path::ProjectPart(version, at))
}

/// `stored` has the records of the change `version`, by their numbers.
pub(crate) fn assemble(
    version: Timestamp,
    stored: &BTreeMap<usize, Bytes>,
) -> Result<ProjectChange, DamagedRecord> {
    let mut change = ProjectChange::default();
    for (at, value) in stored {
        let path = Path::ProjectPart(version, *at).to_string();
        let job =
            |it: &[u8]| Definition::from_bytes(it).map_err(|it| DamagedRecord::new(&path, it));
        let none = || Transition { before: None, after: None };
        match read::<Record>(&path, value)?.part {
            Part::JobBefore(bytes) => {
                let (old, jobs) = (job(&bytes)?, &mut change.jobs);
                jobs.entry(old.id().clone()).or_insert_with(none).before.replace(old);
            }
            Part::JobAfter(bytes) => {
                let (new, jobs) = (job(&bytes)?, &mut change.jobs);
                jobs.entry(new.id().clone()).or_insert_with(none).after.replace(new);
            }
            Part::Document(key, it) => drop(change.documents.insert(key, it)),
            Part::Run(id) => change.runs.push(id),
            Part::Volume(text) => change
                .volumes
                .push(VolumePath::parse(&text).map_err(|it| DamagedRecord::new(&path, it))?),
            Part::KeepsData => change.keeps_data = true,
            Part::Rename(rename) => change.renames.push(rename),
        }
    }
    Ok(change)
}
