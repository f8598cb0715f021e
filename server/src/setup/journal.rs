//! Remembers which cluster this machine has joined, and what its settings files held before.
//!
//! Invariant: the journal has a file's earlier content before that file changes.

use std::collections::BTreeMap;
use std::fs;
use std::io::ErrorKind;
use std::net::IpAddr;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};
use host::{durable, private};
use net::tls::Fingerprint;
use serde::{Deserialize, Serialize};

use super::machine::Machine;
use super::settings::Files;

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Journal {
    pub(super) address: IpAddr,
    /// Whether `ekiden init` has begun here.
    pub(super) is_founder: bool,
    pub(super) cluster: String,
    pub(super) authority: Option<Fingerprint>,
    /// `None` for a file that did not exist.
    earlier: BTreeMap<String, Option<Vec<u8>>>,
}

impl Journal {
    pub(super) fn new(address: IpAddr) -> Self {
        Self {
            address,
            is_founder: false,
            cluster: String::new(),
            authority: None,
            earlier: BTreeMap::new(),
        }
    }

    pub(super) fn read(machine: &Machine) -> Result<Option<Self>> {
        let parsed = read(&path(machine))?.map(|json| serde_json::from_slice(&json));
        parsed.transpose().with_context(|| format!("{} is damaged", path(machine).display()))
    }

    pub(super) fn write(&mut self, machine: &Machine, files: &Files) -> Result<()> {
        for name in files.keys() {
            self.earlier.entry(name.clone()).or_insert(read(&machine.root.join(name))?);
        }
        write(&path(machine), &serde_json::to_vec(self)?, durable::PRIVATE)?;
        files.iter().try_for_each(|(name, text)| {
            write(&machine.root.join(name), format!("{text}\n").as_bytes(), 0o644)
        })
    }

    /// Puts all files back, and deletes the nodes' folders with the journal.
    pub(super) fn undo(self, machine: &Machine) -> Result<()> {
        for (name, earlier) in self.earlier {
            let path = machine.root.join(name);
            match earlier {
                Some(content) => write(&path, &content, 0o644)?,
                None => durable::remove_if_exists(&path)
                    .with_context(|| format!("cannot delete {}", path.display()))?,
            }
        }
        fs::remove_dir_all(machine.nodes())
            .with_context(|| format!("cannot delete {}", machine.nodes().display()))
    }
}

fn path(machine: &Machine) -> PathBuf {
    machine.nodes().join("machine.json")
}

fn read(path: &Path) -> Result<Option<Vec<u8>>> {
    match fs::read(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        read => read.map(Some).with_context(|| format!("cannot read {}", path.display())),
    }
}

/// Writes a file with exactly this mode. The folders that are made for it can be entered by the units' accounts.
pub(super) fn write(path: &Path, content: &[u8], mode: u32) -> Result<()> {
    let write = || {
        let missing: Vec<_> = path.ancestors().skip(1).filter(|it| !it.exists()).collect();
        for folder in missing.into_iter().rev() {
            fs::create_dir(folder)?;
            private::set_mode(folder, 0o755)?;
        }
        let file = durable::replace(path, content, durable::PRIVATE)?;
        file.set_permissions(std::os::unix::fs::PermissionsExt::from_mode(mode))
    };
    write().with_context(|| format!("cannot write {}", path.display()))
}
