//! Reads each of the bundle's inputs once.

use std::{
    fs,
    path::{Path, PathBuf},
};

use anyhow::{Context, Result};
use sha2::{Digest, Sha256};

use crate::{Options, style};

/// Increment this whenever a change to this tool alters its output for the same inputs.
const EDITION: &str = "4";

/// Contents of all inputs.
#[derive(Debug)]
pub(crate) struct Inputs {
    /// The style sheet with its imports inlined.
    pub(crate) style: String,
    /// Static assets, each with its path relative to the folder, sorted by name.
    pub(crate) public: Vec<(String, Vec<u8>)>,
    pub(crate) wasm: Vec<Vec<u8>>,
    settings: String,
}

impl Inputs {
    pub(crate) fn read(options: &Options) -> Result<Self> {
        let read = |path: &PathBuf| {
            fs::read(path).with_context(|| format!("could not read {}", path.display()))
        };
        let wasm = options.wasm.iter().map(read).collect::<Result<_>>()?;
        let mut public = Vec::new();
        for path in files_below(&options.public)? {
            let content = read(&path)?;
            let name = path.trim_prefix(&options.public).to_string_lossy().into_owned();
            public.push((name, content));
        }
        let settings = format!("{EDITION} {}", options.quick);
        Ok(Self { style: style::read(&options.style)?, public, wasm, settings })
    }

    /// Hash of all inputs.
    pub(crate) fn fingerprint(&self) -> String {
        let mut hash = Sha256::new();
        let mut add = |part: &[u8]| {
            hash.update(part.len().to_le_bytes());
            hash.update(part);
        };
        add(self.settings.as_bytes());
        add(self.style.as_bytes());
        self.wasm.iter().for_each(|module| add(module));
        for (name, content) in &self.public {
            add(name.as_bytes());
            add(content);
        }
        hex(&hash.finalize())
    }
}

/// Formats bytes as lower-case hexadecimal digits.
pub(crate) fn hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}

fn files_below(folder: &Path) -> Result<Vec<PathBuf>> {
    let mut files = Vec::new();
    let mut folders = vec![folder.to_path_buf()];
    while let Some(folder) = folders.pop() {
        let entries = fs::read_dir(&folder)
            .with_context(|| format!("could not list {}", folder.display()))?;
        for entry in entries {
            let path =
                entry.with_context(|| format!("could not list {}", folder.display()))?.path();
            if path.is_dir() { folders.push(path) } else { files.push(path) }
        }
    }
    files.sort();
    Ok(files)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn inputs(style: &str) -> Inputs {
        Inputs {
            style: style.into(),
            public: vec![("a.svg".into(), vec![1])],
            wasm: vec![vec![2]],
            settings: "1".into(),
        }
    }

    #[test]
    fn the_fingerprint_follows_every_input() {
        let base = inputs("a");
        assert_eq!(base.fingerprint(), inputs("a").fingerprint());
        assert_ne!(base.fingerprint(), inputs("b").fingerprint());
        assert_ne!(base.fingerprint(), Inputs { wasm: vec![vec![3]], ..inputs("a") }.fingerprint());
        assert_ne!(base.fingerprint(), Inputs { public: Vec::new(), ..inputs("a") }.fingerprint());
        assert_ne!(
            base.fingerprint(),
            Inputs { settings: "2".into(), ..inputs("a") }.fingerprint()
        );
    }
}
