//! `cargo xtask release` makes all files of a release for this machine's processor, and `cargo xtask publish` puts the
//! files of all processors on GitHub.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use crate::{
    Failure, Result, Workspace,
    command::{capture, exists, run as execute},
    flags,
    package::{self, Compression, Staged},
    packages,
};

const SUMS: &str = "SHA256SUMS";
/// How the names of a release's files end, for both processors.
const ENDINGS: [&str; 6] =
    ["_amd64.deb", "_arm64.deb", ".x86_64.rpm", ".aarch64.rpm", "-amd64.tar.gz", "-arm64.tar.gz"];

/// Builds the program unless one is given, writes the files and prints their paths.
pub(crate) fn run(workspace: &Workspace, arguments: &[String]) -> Result<()> {
    let known = ["--out DIR", "--program FILE", "--tag TAG"];
    let [out, program, tag] = flags::parse("release", known, arguments)?;
    // The build takes most of an hour, so whatever can fail without it does so first.
    tag.as_deref().map(check_tag).transpose()?;
    for (tool, package) in [("dpkg-deb", "dpkg"), ("rpmbuild", "rpm"), ("xz", "xz-utils")] {
        if !exists(tool) {
            packages::ensure(&[package], "a release")?;
        }
    }
    // Cargo has the name `release` in the target folder.
    let out = out.map_or_else(|| workspace.target().join("release-files"), PathBuf::from);
    package::with_staged(workspace, program.map(PathBuf::from), &out, |staged| {
        staged.check_oldest_system()?;
        for file in write(staged, Compression::Best)? {
            println!("{}", file.display());
        }
        Ok(())
    })
}

/// Writes both packages, the archive and their checksums, and returns the paths in that order.
pub fn write(staged: &Staged, compression: Compression) -> Result<[PathBuf; 4]> {
    let files =
        [staged.debian(compression)?, staged.rpm(compression)?, staged.archive(compression)?];
    let sums = write_sums(staged.out(), &files)?;
    let [debian, rpm, archive] = files;
    Ok([debian, rpm, archive, sums])
}

/// Creates the release of a tag from the files that `release` has made on both processors.
pub(crate) fn publish(workspace: &Workspace, arguments: &[String]) -> Result<()> {
    let [Some(tag), Some(folder)] =
        flags::parse("publish", ["--tag TAG", "--from DIR"], arguments)?
    else {
        return Err(Failure::new("`cargo xtask publish` needs both --tag TAG and --from DIR"));
    };
    let mut upload = upload(&tag, Path::new(&folder))?;
    if !exists("gh") {
        packages::ensure(&["gh"], "publishing")?;
    }
    execute(upload.current_dir(workspace.root()))
}

/// Writes the checksums of all files, and returns the command that uploads everything.
fn upload(tag: &str, folder: &Path) -> Result<Command> {
    check_tag(tag)?;
    let folder = fs::canonicalize(folder).map_err(|error| Failure::file("find", folder, &error))?;
    let entries = fs::read_dir(&folder).map_err(|error| Failure::file("read", &folder, &error))?;
    let all = Vec::from_iter(entries.flatten().map(|entry| entry.path()));
    let only = |ending: &str| match Vec::from_iter(
        all.iter().filter(|it| it.to_string_lossy().ends_with(ending)),
    )[..]
    {
        [file] => Ok(file.clone()),
        ref found => Err(Failure::new(format!(
            "{} must have one file `*{ending}`, but has {}; \
                 fill an empty folder with `cargo xtask release` on both processors",
            folder.display(),
            found.len()
        ))),
    };
    let files = ENDINGS.into_iter().map(only).collect::<Result<Vec<_>>>()?;
    let sums = write_sums(&folder, &files)?;
    let notes =
        "Read server/docs/installing.md, or server/docs/upgrading.md if you run Ekiden already.";
    let mut gh = Command::new("gh");
    gh.args(["release", "create", tag, "--verify-tag", "--title", tag, "--notes", notes]);
    gh.args(tag.contains('-').then_some("--prerelease")).args(files).arg(sums);
    Ok(gh)
}

fn check_tag(tag: &str) -> Result<()> {
    let wanted = concat!("v", env!("CARGO_PKG_VERSION"));
    if tag == wanted {
        return Ok(());
    }
    Err(Failure::new(format!(
        "the tag of this commit must be `{wanted}`, but is `{tag}`; rename it, or change the version in Cargo.toml"
    )))
}

/// Lists the files by their bare names, so that `sha256sum --check` works wherever they are downloaded to.
fn write_sums(folder: &Path, files: &[PathBuf]) -> Result<PathBuf> {
    let names = files.iter().filter_map(|file| file.file_name());
    let sums = capture(Command::new("sha256sum").current_dir(folder).args(names))?;
    let file = folder.join(SUMS);
    fs::write(&file, sums).map_err(|error| Failure::file("write", &file, &error))?;
    Ok(file)
}

#[cfg(test)]
mod tests {
    use super::*;

    const TAG: &str = concat!("v", env!("CARGO_PKG_VERSION"));

    #[test]
    fn only_a_complete_release_under_its_own_tag_is_uploaded() {
        let folder = std::env::temp_dir().join(format!("ekiden-release-{}", std::process::id()));
        fs::create_dir_all(&folder).unwrap();
        let add = |name: &str| fs::write(folder.join(name), name).unwrap();
        let refusal = |tag| upload(tag, &folder).unwrap_err().to_string();

        ENDINGS[1..].iter().for_each(|ending| add(&format!("ekiden{ending}")));
        assert!(refusal(TAG).contains("one file `*_amd64.deb`, but has 0"), "{}", refusal(TAG));
        // The checksums of a single processor arrive with its files.
        ["ekiden_amd64.deb", SUMS].into_iter().for_each(add);
        assert!(refusal("v0.0.1").contains(&format!("must be `{TAG}`, but is `v0.0.1`")));

        let gh = upload(TAG, &folder).unwrap();
        assert_eq!(gh.get_args().filter(|it| Path::new(it).is_file()).count(), 7);
        let checked = capture(Command::new("sha256sum").current_dir(&folder).args(["-c", SUMS]));
        assert_eq!(checked.unwrap().lines().count(), 6);

        add("older_amd64.deb");
        assert!(refusal(TAG).contains("but has 2"), "{}", refusal(TAG));
        fs::remove_dir_all(&folder).unwrap();
    }
}
