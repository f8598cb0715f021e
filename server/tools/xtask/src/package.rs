//! `cargo xtask package`: creates a Debian package and a tar archive of the program, including its systemd units,
//! configuration files and manual.
//!
//! Both contain the same files. Files that are not generated come from `server/packaging`: `root` mirrors the installed
//! file tree, and `debian` contains the maintainer scripts.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use crate::{
    Failure, Result, Workspace,
    command::{capture, exists},
    machine, up, web,
    workspace::Profile,
};

mod budget;
mod control;
mod notices;
mod requirements;
mod tree;
mod version;

use requirements::Requirements;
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

/// What to pack, and where to put it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Options {
    /// Folder for the packages; `None` means `package` in the target folder.
    out: Option<PathBuf>,
    /// A program that is already built; `None` means a new release build.
    program: Option<PathBuf>,
}

impl Options {
    /// Parses the arguments after `cargo xtask package`.
    pub(crate) fn parse(arguments: &[String]) -> Result<Self> {
        let mut options = Self::default();
        let mut rest = arguments.iter();
        while let Some(argument) = rest.next() {
            let (flag, value) = match argument.split_once('=') {
                Some((flag, value)) => (flag, Some(value.to_owned())),
                None => (argument.as_str(), None),
            };
            let path = match flag {
                "--out" => &mut options.out,
                "--program" => &mut options.program,
                unknown => {
                    return Err(Failure::new(format!(
                        "`cargo xtask package` has no option `{unknown}`; it takes --out DIR and --program FILE"
                    )));
                }
            };
            let value = value.or_else(|| rest.next().cloned());
            *path =
                Some(value.ok_or_else(|| Failure::new(format!("`{flag}` needs a path")))?.into());
        }
        Ok(options)
    }
}

/// Builds the program unless one is given. Then packs the program and prints where the packages are.
pub(crate) fn run(workspace: &Workspace, options: &Options) -> Result<()> {
    let program = match &options.program {
        Some(program) => program.clone(),
        None => {
            machine::check_compilers()?;
            up::build(workspace, Profile::Package)?
        }
    };
    let out = options.out.clone().unwrap_or_else(|| workspace.target().join("package"));
    let staged = Staged::new(workspace, &program, &version::current(workspace), &out)?;
    let program_bytes = budget::bytes(&staged.tree.root().join("usr/bin/ekiden"))?;
    let archive = staged.archive()?;
    if exists("dpkg-deb") {
        println!("{}", staged.into_package(Compression::Best)?.display());
    } else {
        println!("there is no Debian package, because `dpkg-deb` is missing on this machine");
    }
    println!("{}", archive.display());
    // The packages are written in any case, since another compiler may make larger code of the same source.
    if options.program.is_none() {
        budget::check(program_bytes, &web::folder(workspace, Profile::Package))?;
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
    templates: PathBuf,
    out: PathBuf,
}

impl Staged {
    /// Gathers the files for `program` under the given version number. The packages will go to the folder `out`.
    pub fn new(workspace: &Workspace, program: &Path, version: &str, out: &Path) -> Result<Self> {
        let program =
            fs::canonicalize(program).map_err(|error| Failure::file("find", program, &error))?;
        let requirements = Requirements::of(&program)?;
        fs::create_dir_all(out).map_err(|error| Failure::file("create", out, &error))?;
        let tree = Tree::new(&out.join(format!("tree.{}", std::process::id())))?;
        fill(&tree, workspace, &program)?;
        let templates = workspace.root().join("server/packaging/debian");
        Ok(Self { tree, requirements, version: version.to_owned(), templates, out: out.to_owned() })
    }

    /// Writes the archive, which is to be unpacked in `/`, and returns its path.
    fn archive(&self) -> Result<PathBuf> {
        let (version, architecture) = (&self.version, self.requirements.architecture);
        let archive = self.out.join(format!("ekiden-{version}-linux-{architecture}.tar.gz"));
        self.tree.archive(&archive).map(|()| archive)
    }

    /// Writes the Debian package, and returns its path. It comes last, since it adds files that no archive may have.
    pub fn into_package(self, compression: Compression) -> Result<PathBuf> {
        let Self { tree, requirements, version, templates, out } = self;
        let package = out.join(format!("ekiden_{version}_{}.deb", requirements.architecture));
        let files = tree.files()?;
        tree.add_folder(&templates, "DEBIAN")?;
        let control = control::text(&version, &requirements, tree::kibibytes(&files));
        tree.write("DEBIAN/control", &control)?;
        tree.write("DEBIAN/conffiles", &control::conffiles(&files))?;
        let mut build = Command::new("dpkg-deb");
        if compression == Compression::Fast {
            build.arg("-Znone");
        }
        build.args(["--root-owner-group", "--build"]).arg(tree.root()).arg(&package);
        capture(&mut build).map(|_| package)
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

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> Result<Options> {
        Options::parse(&line.split_whitespace().map(str::to_owned).collect::<Vec<_>>())
    }

    #[test]
    fn only_out_and_program_are_accepted() {
        let wanted = Options { out: Some("there".into()), program: Some("here".into()) };
        assert_eq!(parse("--out there --program=here").unwrap(), wanted);
        assert_eq!(parse("").unwrap(), Options::default());
        assert!(parse("--out").unwrap_err().to_string().contains("needs a path"));
        assert!(parse("--version 2").unwrap_err().to_string().contains("--program FILE"));
    }
}
