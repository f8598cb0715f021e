//! Finds the stored definitions of jobs, for their cron lines to be respelled.

use std::error::Error;

use model::stored;
use wire::jobs::Definition;

type Outcome = Result<Option<Vec<u8>>, Box<dyn Error>>;

/// The variants of a project's part that hold a job's definition, before and after the change.
const JOB_PARTS: [u32; 2] = [0, 1];

pub(crate) fn respell_schedules(path: &str, value: &[u8]) -> Outcome {
    if path.starts_with("/jobs/definitions/") {
        return in_definition(value);
    }
    let Some(rest) = path.strip_prefix("/marathon-extensions/changes/") else { return Ok(None) };
    if !rest.contains("/p") {
        return Ok(None);
    }
    let ((version, part), content): ((u32, u32), _) = stored::decode_first(value)?;
    if !JOB_PARTS.contains(&part) {
        return Ok(None);
    }
    let changed = in_definition(stored::decode(content)?)?;
    Ok(changed.map(|job| postcard::to_vec(&(version, part, job))).transpose()?)
}

fn in_definition(value: &[u8]) -> Outcome {
    let ((variant, id, json), rest): ((u32, &str, &str), _) = stored::decode_first(value)?;
    let before: Definition = serde_json::from_str(json)?;
    let mut after = before.clone();
    after.schedules.iter_mut().for_each(crate::cron::respell);
    if after == before {
        return Ok(None);
    }
    Ok(Some([&postcard::to_vec(&(variant, id, serde_json::to_string(&after)?))?, rest].concat()))
}
