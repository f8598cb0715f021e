//! Groups, changes and documents.

use bytes::Bytes;
use model::stored::{self, to_record};
use serde::Deserialize;
use serde_json::Value;
use wire::changes::Failure;

use crate::earlier::{Outcome, Time, read, with_rest};
use crate::jobs;

/// The second variant was written only if there was something to add.
#[derive(Deserialize)]
enum Extended<T, More> {
    V1(T),
    V2(T, More),
}

earlier! {
    struct Group { dependencies: Vec<String>, version: Time, #[serde(skip_deserializing)] enforces_role: bool }
    struct Transition<T> { before: Option<T>, after: Option<T> }
    struct Part { apps: Vec<(String, Transition<Time>)>, groups: Vec<(String, Transition<Group>)> }
    struct Head { deployment: String, kind: Kind, caller: Option<Caller>, end: Option<End> }
    enum Kind { Create, Update, Scale, Restart, Delete, Rollback }
    struct Caller { ip: String, uri: String, #[serde(skip_deserializing)] user: Option<String> }
    struct End { at: Time, outcome: Ending }
    enum Ending {
        Succeeded, Stopped, Superseded, RolledBack,
        Failed(String, #[serde(skip_deserializing)] Option<Box<Failure>>),
        Unknown,
    }
    struct OfProject { part: ProjectPart }
    enum ProjectPart {
        JobBefore(Bytes), JobAfter(Bytes), Document(Key, Transition<Bytes>), Run(String), Volume(String), KeepsData,
    }
    struct Keyed { key: Key, document: Document }
    struct Key { collection: Collection, name: String }
    enum Collection {
        Subscriptions, Certificates, Acme, Balancers, Secrets, Projects, Domains, DomainSettings, Folders,
    }
    struct Document { value: Bytes, revision: u64, record: u64 }
}

fn extended<'a, T: Deserialize<'a>, More: Deserialize<'a> + Default>(
    value: &'a [u8],
) -> Outcome<(T, More)> {
    Ok(match stored::decode(value)? {
        Extended::V1(record) => (record, More::default()),
        Extended::V2(record, more) => (record, more),
    })
}

pub(super) fn group(value: &[u8]) -> Outcome<Vec<u8>> {
    let (group, enforces_role) = extended(value)?;
    Ok(to_record(&Group { enforces_role, ..group }))
}

pub(super) fn part(value: &[u8]) -> Outcome<Vec<u8>> {
    let (mut part, enforced): (Part, Vec<[bool; 2]>) = extended(value)?;
    for ((_, group), [before, after]) in part.groups.iter_mut().zip(enforced) {
        group.before.iter_mut().for_each(|it| it.enforces_role = before);
        group.after.iter_mut().for_each(|it| it.enforces_role = after);
    }
    Ok(to_record(&part))
}

/// The user's name may follow the head, and the JSON of a failure's cause may follow that. Before a cause, a name that is
/// no UTF-8 stands for none.
pub(super) fn head(value: &[u8]) -> Outcome<Vec<u8>> {
    let (mut head, rest): (Head, _) = with_rest(value)?;
    if let Some(caller) = &mut head.caller {
        caller.user = stored::decode(rest).ok();
    }
    if let Some(End { outcome: Ending::Failed(reason, cause), .. }) = &mut head.end {
        let json = stored::decode::<(&[u8], &str)>(rest).ok();
        let named = json.and_then(|(_, json)| serde_json::from_str(json).ok());
        *cause = named.or_else(|| Failure::from_reason(reason)).map(Box::new);
    }
    Ok(to_record(&head))
}

pub(super) fn project_part(value: &[u8]) -> Outcome<Vec<u8>> {
    let mut record: OfProject = read(value)?;
    match &mut record.part {
        ProjectPart::JobBefore(job) | ProjectPart::JobAfter(job) => {
            *job = jobs::convert(job)?.into();
        }
        ProjectPart::Document(key, Transition { before, after }) => {
            before.iter_mut().chain(after).for_each(|it| drop_version(key, it));
        }
        ProjectPart::Run(_) | ProjectPart::Volume(_) | ProjectPart::KeepsData => {}
    }
    Ok(to_record(&record))
}

pub(super) fn document(value: &[u8]) -> Outcome<Vec<u8>> {
    let mut record: Keyed = read(value)?;
    drop_version(&record.key, &mut record.document.value);
    Ok(to_record(&record))
}

/// The documents of domains were `{"V1": …}`.
fn drop_version(key: &Key, value: &mut Bytes) {
    if matches!(key.collection, Collection::Domains | Collection::DomainSettings)
        && let Ok(json) = serde_json::from_slice::<Value>(value)
        && let Some(inner) = json.get("V1")
    {
        *value = inner.to_string().into();
    }
}
