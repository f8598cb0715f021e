//! The package version. It combines the workspace version with the commit count and hash, so that the package manager
//! treats a later build as an upgrade of an earlier one.

use std::process::Command;

use crate::{Workspace, command::capture};

/// The commit count and the hash of the current commit.
struct History {
    count: String,
    hash: String,
}

/// The version of this checkout.
pub(super) fn current(workspace: &Workspace) -> String {
    text(env!("CARGO_PKG_VERSION"), history(workspace))
}

fn text(release: &str, history: Option<History>) -> String {
    // Replace `-` with `~`. In a Debian version, `~` makes a pre-release sort before the final release, whereas `-`
    // would mark the start of the Debian revision.
    let release = release.replace('-', "~");
    match history {
        Some(History { count, hash }) => format!("{release}+{count}.g{hash}"),
        None => release,
    }
}

/// The commit count and the current commit's short hash. Returns `None` if there is no git history. Also returns `None`
/// in a shallow clone, where the commit count is meaningless.
fn history(workspace: &Workspace) -> Option<History> {
    let git = |args: &[&str]| {
        let output = capture(Command::new("git").current_dir(workspace.root()).args(args)).ok()?;
        Some(output.trim().to_owned())
    };
    if git(&["rev-parse", "--is-shallow-repository"])? != "false" {
        return None;
    }
    let count = git(&["rev-list", "--count", "HEAD"])?;
    Some(History { count, hash: git(&["rev-parse", "--short=7", "HEAD"])? })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_version_includes_the_commit_count_and_hash() {
        let history = || Some(History { count: "412".to_owned(), hash: "7e6eab5".to_owned() });
        assert_eq!(text("0.1.0", history()), "0.1.0+412.g7e6eab5");
        assert_eq!(text("0.2.0-rc.1", history()), "0.2.0~rc.1+412.g7e6eab5");
        assert_eq!(text("0.1.0", None), "0.1.0");
    }
}
