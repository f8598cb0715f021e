//! Reads `.env` and the files of `env_file`.

use std::collections::BTreeMap;

use wire::variables::{Assignment, assignments};

use crate::context::Context;
use crate::interpolation::Filling;
use crate::{Place, Problem, Result};

/// Adds the variables of the file at `path` to `all`. In a raw file, quotes and `$` mean nothing.
pub(crate) fn read(
    path: &str,
    is_raw: bool,
    named_at: &Place,
    all: &mut BTreeMap<String, String>,
    cx: &mut Context<'_>,
) -> Result<()> {
    read_beside(&BTreeMap::new(), (path, is_raw), named_at, all, cx)
}

/// The same for a file of a service, whose values can use the service's `own` variables.
pub(crate) fn read_beside(
    own: &BTreeMap<String, String>,
    (path, is_raw): (&str, bool),
    named_at: &Place,
    all: &mut BTreeMap<String, String>,
    cx: &mut Context<'_>,
) -> Result<()> {
    let malformed = |line| Place::new(path, line).has(Problem::Expected("NAME=\"value\""));
    let (text, is_malformed) = model::text::decode(&cx.bytes(path, named_at)?);
    if text.contains('\0') {
        return Err(Place::new(path, 0).has(Problem::NotUtf8));
    }
    for Assignment { line, name, value } in assignments(&text, is_raw).map_err(malformed)? {
        let place = Place::new(path, line);
        // In a comment, another encoding does no harm.
        if is_malformed
            && value.iter().chain([&name]).any(|it| it.contains(char::REPLACEMENT_CHARACTER))
        {
            return Err(place.has(Problem::NotUtf8));
        }
        let value = match value {
            None => cx.variable(&name).or(own.get(&name)).cloned(),
            Some(template) => Some(Filling::new(cx, &place, [own, all]).fill(&template)?),
        };
        cx.spend(size_of::<(String, String)>() + value.as_ref().map_or(0, String::len), &place)?;
        all.extend(value.map(|it| (name, it)));
    }
    Ok(())
}
