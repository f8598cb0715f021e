//! Puts the program that `cargo xtask up` starts where people look for it.

use std::{
    fs, io,
    os::unix::fs::{MetadataExt as _, symlink},
    path::{Path, PathBuf},
};

use crate::{Failure, Result, Workspace};

/// Links the program to `ekiden` in the target folder, and returns that path.
///
/// Scripts also know it by cargo's paths for two profiles, so those get it too. Cargo puts its own file back when it
/// next builds that profile.
pub(super) fn publish(workspace: &Workspace, program: &Path) -> Result<PathBuf> {
    let documented = workspace.target().join("ekiden");
    let known = ["quick", "release"].map(|folder| workspace.output(folder).join("ekiden"));
    for path in known.iter().chain([&documented]) {
        link(program, path, link_or_copy).map_err(|error| Failure::file("write", path, &error))?;
    }
    // The README's path should work with `CARGO_TARGET_DIR` too. That folder may be on another disk for lack of room,
    // and the checkout may be read-only.
    let in_checkout = workspace.root().join("target/ekiden");
    if let Err(error) = link(&documented, &in_checkout, |from, to| symlink(from, to)) {
        println!(
            "could not write {}: {error}; use {}",
            in_checkout.display(),
            documented.display()
        );
    }
    Ok(documented)
}

fn link_or_copy(from: &Path, to: &Path) -> io::Result<()> {
    fs::hard_link(from, to).or_else(|_| fs::copy(from, to).map(drop))
}

/// Replaces `path` in one step, because another cluster may be running from it.
fn link(program: &Path, path: &Path, make: fn(&Path, &Path) -> io::Result<()>) -> io::Result<()> {
    let inode = |path| fs::metadata(path).map(|file| (file.dev(), file.ino()));
    if inode(path).ok() == Some(inode(program)?) {
        return Ok(());
    }
    path.parent().map_or(Ok(()), fs::create_dir_all)?;
    let new = path.with_extension(std::process::id().to_string());
    make(program, &new)?;
    fs::rename(new, path)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::workspace::Profile;

    #[test]
    fn every_known_path_holds_the_latest_build_whatever_its_profile() {
        let target = std::env::temp_dir().join(format!("ekiden-links-{}", std::process::id()));
        let workspace = Workspace::locate().unwrap().elsewhere(target.clone(), target.clone());
        for profile in [Profile::Release, Profile::Dev, Profile::Quick] {
            let program = workspace.program(profile, "ekiden");
            fs::create_dir_all(program.parent().unwrap()).unwrap();
            // Like cargo, replace the file instead of writing into it.
            let _ = fs::remove_file(&program);
            fs::write(&program, profile.name()).unwrap();
            assert_eq!(publish(&workspace, &program).unwrap(), target.join("ekiden"));
            let old = ["quick", "release"].map(|folder| workspace.output(folder).join("ekiden"));
            for path in old.iter().chain(&["ekiden", "target/ekiden"].map(|it| target.join(it))) {
                assert_eq!(fs::read_to_string(path).unwrap(), profile.name(), "{}", path.display());
            }
        }
        fs::remove_dir_all(target).unwrap();
    }
}
