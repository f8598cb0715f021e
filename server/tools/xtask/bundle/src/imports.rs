//! Replaces the hashes in the names of a program's imports by numbers.
//!
//! A console has hundreds of those hashes in its module and again in its bindings, and they cannot be compressed.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use wasmparser::{Parser, Payload};

const HASH_DIGITS: usize = 16;

/// A name keeps its length, so nothing else in the module moves.
pub(crate) fn number(module: &[u8], mut bindings: String) -> Result<(Vec<u8>, String)> {
    let (mut renamed, mut namesakes) = (module.to_vec(), BTreeMap::<_, Vec<_>>::new());
    for payload in Parser::new(0).parse_all(module) {
        let Payload::ImportSection(imports) = payload? else { continue };
        let section = &mut renamed[usize::try_from(imports.range().start)?..];
        for import in imports.into_imports() {
            let old = import?.name;
            let Some(stem) = stem_of(old) else { continue };
            let known = namesakes.entry(stem).or_default();
            let number = known.iter().position(|it| *it == old).unwrap_or(known.len());
            known.push(old);
            let new = format!("{stem}_{number:0HASH_DIGITS$}");
            let at = section.windows(old.len()).position(|it| it == old.as_bytes());
            let at = at.with_context(|| format!("the import `{old}` is not in its section"))?;
            section[at..][..new.len()].copy_from_slice(new.as_bytes());
            bindings = bindings.replace(old, &new);
        }
    }
    Ok((renamed, bindings))
}

fn stem_of(name: &str) -> Option<&str> {
    let (stem, hash) = name.rsplit_once('_')?;
    let is_hash = hash.len() == HASH_DIGITS && hash.bytes().all(|it| it.is_ascii_hexdigit());
    (is_hash && stem.starts_with("__wbg_")).then_some(stem)
}

#[cfg(test)]
mod tests {
    use wasm_encoder::{EntityType, ImportSection, Module};

    use super::*;

    fn program(hashes: [&str; 3]) -> (Vec<u8>, String) {
        let names = hashes.map(|it| format!("__wbg_call_{it}"));
        let (mut module, mut imports) = (Module::new(), ImportSection::new());
        for name in &names {
            imports.import("m", name, EntityType::Function(0));
        }
        module.section(&imports);
        (module.finish(), names.join(", "))
    }

    #[test]
    fn namesakes_stay_apart_and_the_bindings_follow() {
        let (module, bindings) = program(["40b008ba32f73991", "a410eb4b59ed5965", "plain"]);
        assert_eq!(
            number(&module, bindings).unwrap(),
            program(["0000000000000000", "0000000000000001", "plain"])
        );
    }
}
