//! Cuts the parts that are loaded on demand out of a program. `app/kit/src/on_demand.rs` says how they are declared.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::Path,
};

use anyhow::{Context, Result, anyhow, ensure};
use wasm_split_cli_support::{Options, transform};

use crate::{
    assets::Assets,
    compact::compact,
    packs::{self, Parts},
    prune,
};

/// The module from which the program imports its loaders. Ours replace the splitter's, which fetch chunks one by one.
const LOADERS: &str = "./loaders.js";

/// The code of the parts.
#[derive(Debug)]
pub(crate) struct Split {
    parts: Vec<String>,
    /// WebAssembly modules, each with the parts that need it.
    chunks: Vec<(Parts, Vec<u8>)>,
}

impl Split {
    /// Splits `module`, and writes what remains of it to `main`. That file's folder is used for the work.
    pub(crate) fn of(module: &[u8], main: &Path) -> Result<Self> {
        let module = prune::without_async_hydration(module)?;
        let mut options = Options::new(&module);
        options.output_dir = main.parent().unwrap_or(main);
        options.main_out_path = main;
        options.link_name = LOADERS;
        let split =
            transform(options).map_err(|why| anyhow!("could not split the program: {why:#}"))?;
        let parts = BTreeMap::from_iter(split.prefetch_map);
        let (count, most) = (parts.len(), Parts::BITS as usize);
        ensure!(
            count <= most,
            "the program has {count} parts instead of at most {most}; join some"
        );
        let mut needs = BTreeMap::<&str, Parts>::new();
        for (bit, chunks) in parts.values().enumerate() {
            chunks.iter().for_each(|chunk| *needs.entry(chunk).or_default() |= 1 << bit);
        }
        let read = |(name, parts)| {
            let code = fs::read(main.with_file_name(format!("{name}.wasm")));
            Ok((
                parts,
                compact(&code.with_context(|| format!("the splitter did not create `{name}`"))?)?,
            ))
        };
        let chunks = needs.into_iter().map(read).collect::<Result<_>>()?;
        Ok(Self { parts: parts.into_keys().collect(), chunks })
    }

    /// Adds the packs to `assets`. Returns the program's `bindings` with the code that loads them, and the names of
    /// each part's packs.
    pub(crate) fn add_to(
        self,
        assets: &mut Assets,
        program: &str,
        bindings: &str,
    ) -> (String, Vec<(String, Vec<String>)>) {
        let (mut files, mut places) = (Vec::new(), BTreeMap::<_, Vec<_>>::new());
        for pack in
            packs::plan(&self.parts, self.chunks.iter().map(|(parts, code)| (*parts, code.len())))
        {
            let mut content = Vec::new();
            for (needed_by, code) in pack.chunks.iter().map(|at| &self.chunks[*at]) {
                let parts =
                    self.parts.iter().enumerate().filter(|(bit, _)| needed_by >> bit & 1 == 1);
                for (_, part) in parts {
                    places.entry(part).or_default().push([files.len(), content.len(), code.len()]);
                }
                content.extend_from_slice(code);
            }
            files.push(assets.add(&format!("{program}_{}.pack", files.len()), content));
        }
        let bindings: Vec<_> = bindings.lines().map(with_our_loaders).collect();
        // `Debug` writes these lists and plain names as JavaScript does.
        let bindings = format!(
            "const PACKS = {files:?}, PARTS = {places:?};\n{}\n{}",
            bindings.join("\n"),
            include_str!("parts.js")
        );
        let packs_of = |(part, chunks): (&String, Vec<[usize; 3]>)| {
            let packs = BTreeSet::from_iter(chunks.into_iter().map(|[pack, ..]| pack));
            (part.clone(), packs.into_iter().map(|at| files[at].clone()).collect())
        };
        (bindings, places.into_iter().map(packs_of).collect())
    }
}

/// Rewrites a line of the bindings if it imports [`LOADERS`].
fn with_our_loaders(line: &str) -> String {
    match line.strip_prefix("import * as ").and_then(|rest| rest.split_once(" from ")) {
        Some((name, module)) if module.contains(LOADERS) => {
            format!("const {name} = partLoaders();")
        }
        _ => line.to_owned(),
    }
}
