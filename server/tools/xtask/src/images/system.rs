//! Installs a small Debian system into a folder.

use std::{fs, path::Path, process::Command};

use crate::{
    Failure, Result,
    command::{capture, run},
    packages,
};

/// Paths that no test needs, relative to the root.
const EXCLUDED: [&str; 5] =
    ["usr/share/doc", "usr/share/locale", "usr/share/man", "var/cache/apt", "var/lib/apt/lists"];

/// Installs this machine's Debian release plus the packages in `names`, using this machine's mirror.
pub(crate) fn install(names: &[&str], folder: &Path) -> Result<()> {
    packages::ensure(&["debootstrap"], "installing a Debian system for tests")?;
    let (release, mirror) = origin()?;
    let mut install = Command::new("debootstrap");
    install.arg("--variant=minbase").arg(format!("--include={}", names.join(",")));
    capture(install.arg(release).arg(folder).arg(mirror))?;
    run(Command::new("rm").arg("-rf").args(EXCLUDED.map(|path| folder.join(path))))
}

/// The code name of this machine's Debian release, and the address of its mirror.
pub(crate) fn origin() -> Result<(String, String)> {
    let os_release = Path::new("/etc/os-release");
    let os_release = fs::read_to_string(os_release)
        .map_err(|error| Failure::file("read", os_release, &error))?;
    let url = || capture(Command::new("apt-get").args(["download", "--print-uris", "base-files"]));
    let url = url().or_else(|_| {
        // On a new machine the package lists are empty.
        run(Command::new("apt-get").args(["update", "--quiet", "--quiet"]))?;
        url()
    })?;
    let (Some(release), Some(mirror)) = (release(&os_release), mirror(&url)) else {
        return Err(Failure::new(format!(
            "could not find the release of this machine in `{os_release}` and its mirror in `{url}`"
        )));
    };
    Ok((release.to_owned(), mirror.to_owned()))
}

/// The code name in `/etc/os-release`.
fn release(os_release: &str) -> Option<&str> {
    os_release.lines().find_map(|line| line.strip_prefix("VERSION_CODENAME="))
}

/// Extracts the mirror from a package URL printed by `apt-get`.
fn mirror(url: &str) -> Option<&str> {
    url.trim_start_matches('\'').split_once("/pool/").map(|(mirror, _)| mirror)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn release_and_mirror_are_parsed() {
        assert_eq!(release("ID=debian\nVERSION_CODENAME=bookworm\n"), Some("bookworm"));
        let url = "'http://mirror.example/debian/pool/main/b/base-files/base-files_12.deb' a 1";
        assert_eq!(mirror(url), Some("http://mirror.example/debian"));
        assert_eq!(mirror(""), None);
    }
}
