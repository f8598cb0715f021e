//! `cargo xtask test FILTER` and `cargo xtask check`: the tests that one runs while working.
//!
//! They build incrementally and without lints, in the profile of `cargo xtask up --dev` and of plain cargo commands.

use std::{env, path::Path, process::Command};

use crate::{
    Failure, Result, Workspace,
    command::run as execute,
    crates::Crate,
    engine::Engine,
    gate::{self, WORKSPACE},
    images, kernel, packages, tidy,
    up::{self, Profile},
};

/// The tests to run.
#[derive(Debug, PartialEq, Eq)]
struct Selection<'a> {
    crates: Vec<&'a str>,
    /// A part of the tests' names.
    name: Option<&'a str>,
}

/// Runs the tests of a crate, those with some text in their names, or both. Compiles no other crate's tests.
pub(crate) fn run(workspace: &Workspace, arguments: &[String]) -> Result<()> {
    let files = tidy::read(workspace)?;
    let here = env::current_dir().unwrap_or_default();
    let here = here.strip_prefix(workspace.root()).unwrap_or(Path::new(""));
    let Selection { crates, name } = select(&files, here, arguments)?;
    println!("testing {}", crates.join(", "));
    let mut nextest = nextest(workspace)?;
    // `ekiden` has no tests. Selecting it gives every dependency the features that it has in all other commands.
    for package in crates.iter().chain(&["ekiden"]) {
        nextest.args(["--package", package]);
    }
    let has = |names: &[&str]| names.iter().any(|name| crates.contains(name));
    let _engine = if has(&["end2end", "containerizer"]) {
        let engine = gate::prerequisites(workspace)?;
        gate::test_materials(workspace)?;
        let mut heavy = files.iter().filter(|it| it.path.contains("/heavy/"));
        if name.is_none_or(|name| heavy.any(|it| may_hold(it, name))) {
            gate::heavy_materials(workspace)?;
        }
        Some(engine)
    } else if has(&["agent-service"]) {
        let engine = Engine::ensure()?;
        images::run().map(|()| Some(engine))?
    } else {
        None
    };
    if has(&["end2end"]) {
        nextest.env("EKIDEN_PROGRAM", up::build(workspace, Profile::Dev)?);
    }
    execute(nextest.args(name))
}

/// Checks format and tidiness, and runs every test that needs neither Docker nor a browser.
pub(crate) fn check(workspace: &Workspace) -> Result<()> {
    execute(workspace.cargo().args(["fmt", "--all", "--check"]))?;
    tidy::run(workspace)?;
    packages::ensure(&gate::PACKAGES, "testing")?;
    gate::install_clients(workspace)?;
    let mut nextest = nextest(workspace)?;
    nextest.env("EKIDEN_PROGRAM", up::build(workspace, Profile::Dev)?);
    execute(nextest.args(["--profile", "check"]).args(WORKSPACE))
}

/// Runs only the frameworks among the tests that CI leaves out.
pub(crate) fn heavy_clients(workspace: &Workspace) -> Result<()> {
    packages::ensure(&gate::PACKAGES, "testing")?;
    gate::install_frameworks(workspace)?;
    let mut nextest = nextest(workspace)?;
    nextest.env("EKIDEN_PROGRAM", up::build(workspace, Profile::Dev)?);
    execute(nextest.args(["--profile", "clients", "--package", "end2end", "--package", "ekiden"]))
}

fn nextest(workspace: &Workspace) -> Result<Command> {
    gate::ensure_nextest(workspace)?;
    let mut nextest = workspace.cargo();
    nextest.args(["nextest", "run", "--tests"]).envs([gate::NO_BACKTRACES]);
    nextest.env("EKIDEN_TEST_KERNEL", kernel::path(workspace));
    Ok(nextest)
}

/// `here` is the working directory, relative to the root of the checkout.
fn select<'a>(
    files: &'a [tidy::File],
    here: &Path,
    arguments: &'a [String],
) -> Result<Selection<'a>> {
    let mut all = Crate::all(files);
    // It is compiled only for browsers.
    all.retain(|it| it.name != "frontend");
    let no_match = |what: String| {
        let names: Vec<_> = all.iter().map(|it| it.name).collect();
        Failure::new(format!("{what}; name a crate's folder, or one of {}", names.join(", ")))
    };
    let is_word = |word: &String| !word.is_empty() && !word.starts_with('-');
    let (among, name) = match arguments {
        [one] if is_word(one) => match named(&all, here, one) {
            Some(crates) => return Ok(Selection { crates, name: None }),
            None => (None, one),
        },
        [first, name] if is_word(first) && is_word(name) => {
            let crates = named(&all, here, first);
            (Some(crates.ok_or_else(|| no_match(format!("there is no crate `{first}`")))?), name)
        }
        _ => {
            return Err(Failure::new(format!(
                "`cargo xtask test` takes a crate, a part of a test's name, or both, but it was given `{}`",
                arguments.join(" ")
            )));
        }
    };
    let owners =
        files.iter().filter(|file| may_hold(file, name)).filter_map(|file| Crate::of(&all, file));
    let mut crates: Vec<_> = owners.map(|it| it.name).collect();
    crates.retain(|it| among.as_ref().is_none_or(|among| among.contains(it)));
    crates.sort_unstable();
    crates.dedup();
    match among {
        _ if !crates.is_empty() => Ok(Selection { crates, name: Some(name) }),
        Some(among) => {
            Err(Failure::new(format!("no test in {} has `{name}` in its name", among.join(" or "))))
        }
        None => Err(no_match(format!("`{name}` is neither a crate nor a part of a test's name"))),
    }
}

/// The crate with this name or folder, or else the crates in this folder. A folder may be given from the working
/// directory, from the root or from `server`.
fn named<'a>(all: &[Crate<'a>], here: &Path, word: &str) -> Option<Vec<&'a str>> {
    let matching = |is_match: &dyn Fn(&Crate<'a>) -> bool| {
        let names: Vec<_> = all.iter().filter(|it| is_match(it)).map(|it| it.name).collect();
        (!names.is_empty()).then_some(names)
    };
    let in_folder = |start: &Path| {
        // Comparing paths ignores `.` and a final slash.
        let folder = start.join(word.trim_start_matches("./"));
        matching(&|it| folder == Path::new(it.folder))
            .or_else(|| matching(&|it| folder == Path::new(it.folder).join("src")))
            .or_else(|| matching(&|it| Path::new(it.folder).starts_with(&folder)))
    };
    let starts =
        if word == "." { &[here][..] } else { &[here, Path::new(""), Path::new("server")] };
    // Scripts may name a crate's folder without the group that it is in, as `server/lb`.
    let by_last_part = || matching(&|it| Path::new(word).ends_with(it.name));
    matching(&|it| it.name == word)
        .or_else(|| starts.iter().find_map(|start| in_folder(start)))
        .or_else(by_last_part)
}

/// Whether the file may have a test with `text` in its name. That name consists of modules and a function.
fn may_hold(file: &tidy::File, text: &str) -> bool {
    let source = file.text().filter(|_| file.is_rust()).unwrap_or_default();
    let is_attribute = |part: &&str| part.starts_with("test]") || part.starts_with("tokio::test");
    let tests = source.split("#[").filter(is_attribute);
    let modules = file
        .path
        .rsplit_once("src/")
        .map_or(file.path.as_str(), |(_, rest)| rest)
        .trim_end_matches(".rs");
    tests.filter_map(|test| test.split_once("fn ")?.1.split('(').next()).any(|function| {
        text.split("::").all(|part| [modules, "tests", function].iter().any(|it| it.contains(part)))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tidy::file;

    fn selected(line: &str) -> Result<String> {
        let manifest = |name| format!("name = \"{name}\"\nversion.workspace = true\n");
        let files = [
            file("server/Cargo.toml", &manifest("ekiden")),
            file("server/network/lb/Cargo.toml", &manifest("lb")),
            file(
                "server/network/lb/src/plan.rs",
                "#[test]\nfn ports_are_sorted() {}\nfn zones() {}",
            ),
            file("server/agent/core/Cargo.toml", &manifest("agent-core")),
            file("server/network/dns/Cargo.toml", &manifest("dns")),
            file(
                "server/network/dns/src/tests.rs",
                "#[tokio::test(flavor = \"a\")]\nasync fn zones_are_sorted() {}",
            ),
        ];
        let arguments: Vec<_> = line.split(' ').map(str::to_owned).collect();
        select(&files, Path::new("server/network/dns"), &arguments)
            .map(|it| format!("{} {}", it.crates.join(","), it.name.unwrap_or("*")))
    }

    #[test]
    fn only_the_crates_that_have_such_tests_are_compiled() {
        for (line, expected) in [
            ("lb", "lb *"),
            ("server/network/lb/", "lb *"),
            ("server/lb", "lb *"),
            (".", "dns *"),
            ("server/network/lb/src", "lb *"),
            ("agent/core", "agent-core *"),
            ("server/agent", "agent-core *"),
            ("dns sorted", "dns sorted"),
            ("sorted", "dns,lb sorted"),
            ("zones", "dns zones"),
            ("plan::tests::ports", "lb plan::tests::ports"),
        ] {
            assert_eq!(selected(line).unwrap(), expected);
        }
    }

    #[test]
    fn a_filter_that_selects_nothing_is_refused_before_the_build() {
        for (line, words) in [
            (
                "nothing",
                "neither a crate nor a part of a test's name; name a crate's folder, or one of ekiden, lb",
            ),
            ("balancer ports", "no crate `balancer`"),
            ("lb zones", "no test in lb has `zones`"),
            ("--release", "takes a crate"),
            ("", "takes a crate"),
            ("lb a b", "takes a crate"),
        ] {
            let failure = selected(line).unwrap_err().to_string();
            assert!(failure.contains(words), "{line}: {failure}");
        }
    }
}
