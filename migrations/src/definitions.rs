//! Before 0.27.0, a path that began with `files:` or `copy:` was a relative one. This puts `./` in front of those.

use std::borrow::Cow;

use model::content::{COPY_PREFIX, FILES_PREFIX};
use run_spec::RunSpec;
use serde_json::Value;

/// The stored JSON of an app or a pod as it is written today. The history keeps its versions as they were.
pub fn definition(json: &[u8]) -> Cow<'_, [u8]> {
    let has_prefix = str::from_utf8(json)
        .is_ok_and(|text| text.contains(FILES_PREFIX) || text.contains(COPY_PREFIX));
    if has_prefix
        && RunSpec::restore(json).is_err()
        && let Ok(mut definition) = serde_json::from_slice(json)
    {
        spell_out_relative_paths(&mut definition);
        return definition.to_string().into_bytes().into();
    }
    json.into()
}

pub(crate) fn spell_out_relative_paths(definition: &mut Value) {
    for (name, member) in definition.as_object_mut().into_iter().flatten() {
        match (name.as_str(), member) {
            ("hostPath" | "host" | "uri", Value::String(path))
                if path.starts_with(FILES_PREFIX) || path.starts_with(COPY_PREFIX) =>
            {
                path.insert_str(0, "./");
            }
            ("container", inner) => spell_out_relative_paths(inner),
            ("containers" | "volumes" | "fetch" | "artifacts", Value::Array(all)) => {
                all.iter_mut().for_each(spell_out_relative_paths);
            }
            _ => {}
        }
    }
}
