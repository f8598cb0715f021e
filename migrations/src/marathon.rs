//! Marathon's records. Those that the first release did not know were in a second tree, and move to `/marathon`.

mod changes;
mod deployments;
mod instances;

use bytes::Bytes;
use model::RecordWrite;
use model::cause::EndCause;
use model::stored::{self, Mark, to_record};

use crate::earlier::{Outcome, Time, json, read, same, with_rest};
use crate::{databases, definitions, hosted, jobs};

earlier! {
    struct Framework { id: String }
    struct Pointer { version: Time }
    struct Definition { json: Bytes, version: Time, info: VersionInfo }
    struct VersionInfo { last_scaling_at: Time, last_config_change_at: Time }
    struct Failure {
        task: String, state: String, message: String, host: String, agent: Option<String>, version: Time,
        timestamp: Time, #[serde(skip_deserializing)] cause: Option<EndCause>,
    }
    struct Counted { exits: Exits, incarnation: u64 }
    struct Exits { failures: u32, is_final: bool }
    struct Vacating { since: Time }
}

pub(crate) fn convert(path: &str, value: &[u8], format: u32) -> Outcome<Vec<RecordWrite>> {
    if let Some(rest) = path.strip_prefix("/marathon-extensions/") {
        let moved = extension(rest, value)?;
        let put = |(rest, value)| RecordWrite::put(format!("/marathon/{rest}"), value);
        return Ok(Vec::from_iter(moved.map(put)));
    }
    let new = match Vec::from_iter(path.split('/').skip(1))[..] {
        ["jobs", ..] => jobs::convert(value)?,
        ["marathon", "framework"] => same::<Framework>(value)?,
        ["marathon", "root"] | ["marathon", "apps", _, "current"] => same::<Pointer>(value)?,
        ["marathon", "apps", _, "versions", _] => version(value, format)?,
        ["marathon", "apps", _, "failure"] => failure(value)?,
        ["marathon", "instances", _] => instances::convert(value)?,
        ["marathon", "deployments", _] => return deployments::head(path, value),
        ["marathon", "deployments", _, _] => same::<deployments::Part>(value)?,
        _ => return Ok(Vec::new()),
    };
    Ok(vec![RecordWrite::put(path, new)])
}

/// The record at `path` in the second tree, with its place in the first.
fn extension(path: &str, value: &[u8]) -> Outcome<Option<(String, Vec<u8>)>> {
    let new = match Vec::from_iter(path.split('/'))[..] {
        ["groups", _] => changes::group(value)?,
        ["changes", _] => changes::head(value)?,
        ["changes", _, part] if part.starts_with('p') => changes::project_part(value)?,
        ["changes", _, _] => changes::part(value)?,
        ["unapplied" | "pauses", _] => to_record(&Mark {}),
        ["strategies" | "scaling", _] => json(value)?,
        ["stages", _, _] => {
            let (strategy, index): (&str, u64) = read(value)?;
            let strategy: serde_json::Value = serde_json::from_str(strategy)?;
            to_record(&serde_json::json!({"strategy": strategy, "index": index}))
        }
        ["vacating", _] => same::<Vacating>(value)?,
        ["exits", _] => same::<Counted>(value)?,
        // The numbers were drawn at random, from the same 2^53 for both.
        ["documents" | "secrets", number] => {
            return Ok(Some((format!("documents/{number}"), changes::document(value)?)));
        }
        _ => return hosted::convert(path, value),
    };
    Ok(Some((path.to_owned(), new)))
}

fn version(value: &[u8], format: u32) -> Outcome<Vec<u8>> {
    let mut record: Definition = read(value)?;
    // From format 24 on, an app that looks like a database and is not declared as one is meant so.
    if format < 24
        && let Some(declared) = databases::declare(str::from_utf8(&record.json)?)?
    {
        record.json = declared.into();
    }
    record.json = definitions::definition(&record.json).into_owned().into();
    Ok(to_record(&record))
}

fn failure(value: &[u8]) -> Outcome<Vec<u8>> {
    let (mut record, rest): (Failure, _) = with_rest(value)?;
    record.cause = EndCause::recorded(stored::decode(rest).ok(), &record.state, &record.message);
    Ok(to_record(&record))
}
