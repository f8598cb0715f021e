//! Unhooks Leptos' asynchronous hydration, which the consoles never start.
//!
//! Every `AnyView` holds a pointer to it, so the linker keeps a copy for each type of view: an eighth of the program.
//! Here those pointers become null and lose their relocations. The splitter then drops what nothing refers to.

use std::{collections::BTreeSet, ops::Range};

use anyhow::{Result, ensure};
use wasm_encoder::{CustomSection, Encode as _, Module, RawSection};
use wasmparser::{
    KnownCustom, Linking, Parser, Payload, RelocSectionReader, RelocationType, SymbolInfo,
};

/// The end of the function's path, as it stands in a symbol.
const FUNCTION: &str = "8into_any13hydrate_async";
const RELOCATIONS: &str = "reloc.CODE";
/// Zero, in the five bytes that the linker gives to a pointer.
const NULL: [u8; 5] = [0x80, 0x80, 0x80, 0x80, 0];

pub(crate) fn without_async_hydration(module: &[u8]) -> Result<Vec<u8>> {
    let payloads = Parser::new(0).parse_all(module).collect::<Result<Vec<_>, _>>()?;
    let (mut code, mut symbols, mut relocations) = (Vec::new(), BTreeSet::new(), Vec::new());
    for payload in &payloads {
        match payload {
            Payload::CodeSectionStart { range, .. } => {
                code = bytes(module, range.clone())?.to_vec()
            }
            Payload::CustomSection(section) => match section.as_known() {
                KnownCustom::Linking(linking) => {
                    for part in linking {
                        symbols.extend(copies(part?)?);
                    }
                }
                KnownCustom::Reloc(all) if section.name() == RELOCATIONS => {
                    relocations = unhook(module, &all, &symbols, &mut code)?;
                }
                _ => {}
            },
            _ => {}
        }
    }
    let mut pruned = Module::new();
    for payload in &payloads {
        let Some((id, range)) = payload.as_section() else { continue };
        match payload {
            Payload::CodeSectionStart { .. } => pruned.section(&RawSection { id, data: &code }),
            Payload::CustomSection(section) if section.name() == RELOCATIONS => pruned
                .section(&CustomSection { name: RELOCATIONS.into(), data: relocations[..].into() }),
            _ => pruned.section(&RawSection { id, data: bytes(module, range)? }),
        };
    }
    Ok(pruned.finish())
}

/// The numbers of the symbols of [`FUNCTION`].
fn copies(linking: Linking<'_>) -> Result<Vec<u32>> {
    let mut found = Vec::new();
    let Linking::SymbolTable(symbols) = linking else { return Ok(found) };
    for (number, symbol) in (0..).zip(symbols) {
        if matches!(symbol?, SymbolInfo::Func { name: Some(name), .. } if name.contains(FUNCTION)) {
            found.push(number);
        }
    }
    Ok(found)
}

/// Nulls the pointers to `symbols` in `code`, and returns the section of the other relocations.
fn unhook(
    module: &[u8],
    all: &RelocSectionReader<'_>,
    symbols: &BTreeSet<u32>,
    code: &mut [u8],
) -> Result<Vec<u8>> {
    let (mut entries, mut kept) = (all.entries().into_iter(), Vec::new());
    while let (start, Some(entry)) = (entries.original_position(), entries.next().transpose()?) {
        if entry.ty == RelocationType::TableIndexSleb && symbols.contains(&entry.index) {
            code[entry.relocation_range()?].copy_from_slice(&NULL);
        } else {
            kept.push(bytes(module, start..entries.original_position())?);
        }
    }
    ensure!(
        kept.len() < all.entries().count() as usize,
        "the program has no pointer to `{FUNCTION}`; if Leptos has changed, adapt or remove the bundler's `prune`"
    );
    let mut section = Vec::new();
    all.section_index().encode(&mut section);
    kept.len().encode(&mut section);
    section.extend(kept.concat());
    Ok(section)
}

fn bytes(module: &[u8], range: Range<u64>) -> Result<&[u8]> {
    Ok(&module[range.start.try_into()?..range.end.try_into()?])
}
