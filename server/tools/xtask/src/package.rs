//! `cargo xtask package`: creates a Debian package and a tar archive of the program, including its systemd units,
//! configuration files and manual.
//!
//! Both contain the same files, and so does the RPM of a release. Files that are not generated come from
//! `server/packaging`: `root` mirrors the installed file tree, `debian` and `rpm` contain the scripts of the two formats,
//! and `scripts` has what these share.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use crate::{
    Failure, Result, Workspace,
    command::{capture, exists},
    flags, machine, up, web,
    workspace::Profile,
};

mod budget;
mod debian;
mod notices;
mod requirements;
mod rpm;
mod scripts;
mod tree;
mod version;

pub(crate) use requirements::Requirements;
use tree::Tree;

/// Configuration folders that are empty in the package. They must be created explicitly, because git does not store
/// empty folders.
const EMPTY_FOLDERS: [&str; 5] =
    ["etc/mesos-master", "etc/mesos-slave", "etc/marathon/conf", "etc/ekiden-lb", "etc/ekiden-dns"];

/// Where each shell looks for the completions of `ekiden`.
const COMPLETIONS: [(&str, &str); 3] = [
    ("bash", "usr/share/bash-completion/completions/ekiden"),
    ("zsh", "usr/share/zsh/vendor-completions/_ekiden"),
    ("fish", "usr/share/fish/vendor_completions.d/ekiden.fish"),
];

const MANUAL: &str = "usr/share/doc/ekiden";

/// What a package manager shows about the package.
const DESCRIPTION: &str = "\
Ekiden is a cluster in one program: the Mesos master and its agents, the
scheduler Marathon, and two web consoles. Files, scripts and clients that
were written for Mesos and Marathon keep working.

This package contains the units ekiden-master, ekiden-agent, ekiden-lb and
ekiden-dns, which are not started by the installation.
";

/// Builds the program unless one is given. Then packs the program and prints where the packages are.
pub(crate) fn run(workspace: &Workspace, arguments: &[String]) -> Result<()> {
    let [out, program] = flags::parse("package", ["--out DIR", "--program FILE"], arguments)?;
    let out = out.map_or_else(|| workspace.target().join("package"), PathBuf::from);
    with_staged(workspace, program.map(PathBuf::from), &out, |staged| {
        if exists("dpkg-deb") {
            println!("{}", staged.debian(Compression::Best)?.display());
        } else {
            println!("there is no Debian package, because `dpkg-deb` is missing on this machine");
        }
        println!("{}", staged.archive(Compression::Best)?.display());
        Ok(())
    })
}

/// Gathers the files of the `given` program, or else of a new build, and lets `pack` write the packages.
pub(crate) fn with_staged(
    workspace: &Workspace,
    given: Option<PathBuf>,
    out: &Path,
    pack: impl FnOnce(&Staged) -> Result<()>,
) -> Result<()> {
    let is_built_here = given.is_none();
    let program = match given {
        Some(program) => program,
        None => {
            machine::check_compilers()?;
            up::build(workspace, Profile::Package)?
        }
    };
    let staged = Staged::new(workspace, &program, &version::current(workspace), out)?;
    pack(&staged)?;
    // The packages are written in any case, since another compiler may make larger code of the same source.
    if is_built_here {
        let program_bytes = budget::bytes(&staged.tree.root().join("usr/bin/ekiden"))?;
        let bundle = web::folder(workspace, Profile::Package);
        budget::check(staged.requirements.processor, program_bytes, &bundle)?;
    }
    Ok(())
}

/// The trade-off between compression time and package size.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Compression {
    /// Takes minutes, and produces smaller files.
    Best,
    /// Takes seconds; used in tests.
    Fast,
}

/// The files of a program's packages, ready to be packed.
#[derive(Debug)]
pub struct Staged {
    tree: Tree,
    requirements: Requirements,
    version: String,
    /// The folder `server/packaging`.
    packaging: PathBuf,
    out: PathBuf,
}

impl Staged {
    /// Gathers the files for `program` under the given version number. The packages will go to the folder `out`.
    pub fn new(workspace: &Workspace, program: &Path, version: &str, out: &Path) -> Result<Self> {
        let program =
            fs::canonicalize(program).map_err(|error| Failure::file("find", program, &error))?;
        let out = fs::create_dir_all(out)
            .and_then(|()| fs::canonicalize(out))
            .map_err(|error| Failure::file("create", out, &error))?;
        // A program that cannot be packed is refused before it is run.
        let of_program = Requirements::of(&program)?;
        let tree = Tree::new(&out.join(format!("tree.{}", std::process::id())))?;
        fill(&tree, workspace, &program)?;
        let requirements =
            of_program.and(Requirements::of(&tree.root().join("usr/lib/libmesos.so"))?);
        let packaging = workspace.root().join("server/packaging");
        Ok(Self { tree, requirements, version: version.to_owned(), packaging, out })
    }

    /// Fails unless the program and its library run on the oldest systems that a release is for.
    pub fn check_oldest_system(&self) -> Result<()> {
        self.requirements.check_oldest_system()
    }

    /// Writes the Debian package, and returns its path.
    pub fn debian(&self, compression: Compression) -> Result<PathBuf> {
        debian::write(self, compression)
    }

    /// Writes the RPM, and returns its path.
    pub fn rpm(&self, compression: Compression) -> Result<PathBuf> {
        rpm::write(self, compression)
    }

    /// Writes the archive, which is to be unpacked in `/`, and returns its path.
    pub(crate) fn archive(&self, compression: Compression) -> Result<PathBuf> {
        let (label, architecture) = (self.label(), self.requirements.processor.debian_name());
        let archive = self.out.join(format!("ekiden-{label}-linux-{architecture}.tar.gz"));
        self.tree.archive(&archive, compression).map(|()| archive)
    }

    /// The folder into which the packages go.
    pub(crate) fn out(&self) -> &Path {
        &self.out
    }

    /// The version in the names of files. GitHub would rename a file with a `~`, which the checksums would then miss.
    fn label(&self) -> String {
        self.version.replace('~', "-")
    }
}

/// Adds all files that the package installs to the staging folder.
fn fill(tree: &Tree, workspace: &Workspace, program: &Path) -> Result<()> {
    tree.add_folder(&workspace.root().join("server/packaging/root"), "")?;
    for folder in EMPTY_FOLDERS {
        tree.make_folder(folder)?;
    }
    let installed = tree.make_folder("usr/bin")?.join("ekiden");
    capture(Command::new("strip").arg("-o").arg(installed).arg(program))?;

    // The JVMs of all distributions search this folder.
    capture(Command::new(program).arg("libmesos").arg(tree.make_folder("usr/lib")?))?;

    tree.add_folder(&workspace.root().join("server/docs"), MANUAL)?;
    tree.write_compressed(&format!("{MANUAL}/third-party.txt"), &notices::text(workspace)?)?;
    let pages = tree.make_folder("usr/share/man/man1")?;
    capture(Command::new(program).arg("manual-pages").arg(&pages))?;
    tree.compress_all("usr/share/man/man1")?;
    for (shell, path) in COMPLETIONS {
        tree.write(path, &capture(Command::new(program).args(["completions", shell]))?)?;
    }
    Ok(())
}
