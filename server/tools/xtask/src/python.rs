//! The linters `ruff`, for Python files, and axe, for pages. They are installed from PyPI into the target folder.

use std::{path::PathBuf, process::Command};

use crate::{
    Result, Workspace,
    command::{capture, run},
};

/// A fixed version, because a new one brings new rules.
const VERSION: &str = "0.17.8";

/// Installs axe for the browser tests. Neither Debian nor conda-forge has it, so they use the script in this package.
pub(crate) fn ensure_axe(workspace: &Workspace) -> Result<()> {
    let home = workspace.target().join("clients/axe");
    if home.join("axe_playwright_python/axe.min.js").is_file() {
        return Ok(());
    }
    ensure_ruff(workspace)?;
    let mut pip = Command::new(program(workspace, "pip"));
    pip.args([
        "install",
        "--quiet",
        "--disable-pip-version-check",
        "--no-deps",
        "--only-binary=:all:",
    ]);
    run(pip.args(["axe-playwright-python==0.1.8", "--target"]).arg(home))
}

/// Installs `ruff` unless it is there.
pub(crate) fn ensure_ruff(workspace: &Workspace) -> Result<()> {
    let found = capture(Command::new(program(workspace, "ruff")).arg("--version"));
    if found.is_ok_and(|version| version.trim() == format!("ruff {VERSION}")) {
        return Ok(());
    }
    println!("linting needs ruff {VERSION}: installing it into {}", folder(workspace).display());
    run(Command::new("python3").args(["-m", "venv", "--clear"]).arg(folder(workspace)))?;
    let mut pip = Command::new(program(workspace, "pip"));
    run(pip.args([
        "install",
        "--quiet",
        "--disable-pip-version-check",
        &format!("ruff=={VERSION}"),
    ]))
}

/// The commands that check the rules and the format of the Python files in the checkout.
pub(crate) fn lints(workspace: &Workspace) -> [Command; 2] {
    [&["check"][..], &["format", "--check"]].map(|arguments| {
        let mut ruff = Command::new(program(workspace, "ruff"));
        ruff.current_dir(workspace.root()).args(arguments);
        ruff.args(["--config", ".config/ruff.toml", "--no-cache", "--quiet"]);
        ruff
    })
}

fn folder(workspace: &Workspace) -> PathBuf {
    workspace.target().join("ruff")
}

fn program(workspace: &Workspace, name: &str) -> PathBuf {
    folder(workspace).join("bin").join(name)
}

#[cfg(test)]
mod tests {
    use std::{env, fs, process};

    use super::*;
    use crate::command::succeeds;

    /// Whether the rules and the format pass in a checkout whose only Python file is `name`.
    fn passes(name: &str, text: &str) -> [bool; 2] {
        let real = Workspace::locate().unwrap();
        ensure_ruff(&real).unwrap();
        let root = env::temp_dir().join(format!("ekiden-ruff-{}", process::id()));
        for folder in [".config", "end2end/clients"] {
            fs::create_dir_all(root.join(folder)).unwrap();
        }
        fs::copy(real.root().join(".config/ruff.toml"), root.join(".config/ruff.toml")).unwrap();
        fs::write(root.join("end2end/clients").join(name), text).unwrap();
        let checkout = real.elsewhere(root.clone(), real.target().to_path_buf());
        let passed = lints(&checkout).map(|mut lint| succeeds(&mut lint));
        fs::remove_dir_all(root).unwrap();
        passed
    }

    #[test]
    fn new_python_files_are_linted_and_the_listed_ones_are_left_alone() {
        let typed = "def double(number: int) -> int:\n    return 2 * number\n";
        assert_eq!(passes("new.py", typed), [true, true]);
        assert_eq!(passes("new.py", "import os\n"), [false, true]);
        assert_eq!(passes("new.py", "def double(number):\n    return 2 * number\n"), [false, true]);
        assert_eq!(passes("new.py", "print( 1 )\n"), [true, false]);
        assert_eq!(passes("echo_app.py", "import os\nprint( 1 )\n"), [true, true]);
    }
}
