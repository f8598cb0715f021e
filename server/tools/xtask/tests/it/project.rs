//! A temporary folder of sources.

use std::path::{Path, PathBuf};
use std::process::{self, Command};
use std::{env, fs, io};

pub(crate) struct Project(PathBuf);

impl Project {
    /// The folder's name has characters that Cargo must escape in its messages.
    pub(crate) fn new(name: &str, files: &[(&str, &str)]) -> io::Result<Self> {
        let project = Self(env::temp_dir().join(format!("ekiden \"{name}\" {}", process::id())));
        for (path, text) in files {
            let path = project.0.join(path);
            fs::create_dir_all(path.parent().unwrap_or(&project.0))?;
            fs::write(path, text)?;
        }
        Ok(project)
    }

    pub(crate) fn root(&self) -> &Path {
        &self.0
    }

    /// A command in this folder, without the settings of the build that runs the test.
    pub(crate) fn command(&self, program: &str) -> Command {
        let mut command = Command::new(program);
        let kept = |name: &str| matches!(name, "PATH" | "HOME") || name.starts_with("RUSTUP_");
        command.env_clear().envs(env::vars().filter(|(name, _)| kept(name)));
        command.env("CARGO_HOME", self.0.join(".home")).current_dir(&self.0);
        command
    }
}

impl Drop for Project {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}
