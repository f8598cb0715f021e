//! A hosts file for the programs of one test.

use std::{fmt::Write as _, fs, net::IpAddr, process::Command};

use anyhow::Result;
use tempfile::NamedTempFile;

/// A file that replaces `/etc/hosts` for selected programs.
#[derive(Debug)]
pub struct HostsFile {
    file: NamedTempFile,
    entries: Vec<(String, IpAddr)>,
}

impl HostsFile {
    /// Creates a file with `localhost` and the given names.
    pub fn new(entries: &[(&str, IpAddr)]) -> Result<Self> {
        let mut text = "127.0.0.1 localhost\n".to_owned();
        for (name, address) in entries {
            writeln!(text, "{address} {name}")?;
        }
        let file = NamedTempFile::with_prefix("ekiden-hosts-")?;
        fs::write(file.path(), text)?;
        let entries =
            entries.iter().map(|(name, address)| ((*name).to_owned(), *address)).collect();
        Ok(Self { file, entries })
    }

    /// The argument that gives Chromium the same names.
    pub fn chromium_argument(&self) -> String {
        let rules: Vec<_> =
            self.entries.iter().map(|(name, address)| format!("MAP {name} {address}")).collect();
        format!("--host-resolver-rules={}", rules.join(","))
    }

    /// Returns a command that runs `command` with this file as `/etc/hosts`. More arguments may be added to the
    /// returned command.
    pub fn wrap(&self, command: &Command) -> Command {
        let mut wrapped = Command::new("unshare");
        wrapped.args(["--mount", "sh", "-c"]);
        wrapped.arg("mount --bind \"$0\" /etc/hosts && exec \"$@\"").arg(self.file.path());
        wrapped.arg(command.get_program()).args(command.get_args());
        for (name, value) in command.get_envs() {
            match value {
                Some(value) => wrapped.env(name, value),
                None => wrapped.env_remove(name),
            };
        }
        if let Some(folder) = command.get_current_dir() {
            wrapped.current_dir(folder);
        }
        wrapped
    }
}
