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
    let malformed = |line| Place::new(path, line).has(Problem::Expected("NAME=\"value\""));
    for Assignment { line, name, value } in
        assignments(&cx.text(path, named_at)?, is_raw).map_err(malformed)?
    {
        let place = Place::new(path, line);
        let value = match value {
            None => cx.variable(&name).cloned(),
            Some(template) => Some(Filling::new(cx, &place, all).fill(&template)?),
        };
        cx.spend(size_of::<(String, String)>() + value.as_ref().map_or(0, String::len), &place)?;
        all.extend(value.map(|it| (name, it)));
    }
    Ok(())
}
