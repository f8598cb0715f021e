//! Embeds the web consoles' browser assets and `libmesos.so`, and records when, by whom and from which commit the
//! program was built.
//!
//! `EKIDEN_BUNDLE_DIR` and `EKIDEN_LIBMESOS` name what `cargo xtask` has built. If such a variable is unset, as in
//! `cargo install --path`, the result depends on the build. An optimised build generates that part itself. An
//! unoptimised build omits it; the consoles then work without JavaScript.
//!
//! `cargo install --git` ignores the compiler flags in `.cargo/config.toml`, and no manifest can set them. Without
//! `erase_components`, Leptos takes far longer to compile and writes other HTML than our browser code expects. So in
//! such a build this package has no dependencies, and this script builds them with the right flags.

use std::os::unix::process::parent_id;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{SystemTime, UNIX_EPOCH};
use std::{env, fs, io};

/// Environment variables that cargo sets for this build, and that the nested cargo run must not inherit.
const FOREIGN: [&str; 6] = [
    "CARGO_ENCODED_RUSTFLAGS",
    "CARGO_BUILD_TARGET",
    "CLIPPY_ARGS",
    "RUSTC_WORKSPACE_WRAPPER",
    "RUSTC_WRAPPER",
    "RUSTFLAGS",
];

/// What the parts are built from.
const SOURCES: [&str; 7] = [
    "app",
    "frontend",
    "style",
    "server/tools/xtask/bundle",
    "server/libmesos",
    "server/base/notation",
    "Cargo.lock",
];

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-changed=build.rs");
    emit_build_info();
    let out = env::var_os("OUT_DIR").ok_or_else(|| io::Error::other("OUT_DIR is not set"))?;
    let out = Path::new(&out);
    let scratch = out.join("parts");
    let is_nested = env::var_os("CARGO_CFG_ERASE_COMPONENTS").is_none();
    let (bundle, library) = if is_nested {
        let [library, bundle] = build_parts(&scratch)?;
        (Some(bundle), Some(library))
    } else {
        (
            part("EKIDEN_BUNDLE_DIR", "bundle", &scratch)?,
            part("EKIDEN_LIBMESOS", "libmesos", &scratch)?,
        )
    };
    embed_bundle(bundle.as_deref(), out)?;
    fs::write(out.join("libmesos.so"), library.map(fs::read).transpose()?.unwrap_or_default())?;
    if !is_nested && scratch.exists() {
        // It takes over a gigabyte, and only the finished parts are needed.
        fs::remove_dir_all(&scratch)?;
    }
    Ok(())
}

/// The path in `variable`, or else in an optimised build what `cargo xtask COMMAND` makes.
fn part(variable: &str, command: &str, scratch: &Path) -> io::Result<Option<PathBuf>> {
    println!("cargo::rerun-if-env-changed={variable}");
    if let Some(given) = env::var_os(variable).filter(|path| !path.is_empty()) {
        println!("cargo::rerun-if-changed={}", given.display());
        return Ok(Some(given.into()));
    }
    let is_optimised = env::var("PROFILE").as_deref() == Ok("release");
    is_optimised.then(|| run(xtask(command, scratch)).map(|[path]| path)).transpose()
}

/// Records the build time, user and commit. The commit is taken from `EKIDEN_GIT_SHA`, and any change to that variable
/// triggers recompilation. To avoid recompiling after every commit, ordinary builds leave the variable unset; only
/// `cargo xtask up` sets it.
fn emit_build_info() {
    println!("cargo::rerun-if-env-changed=EKIDEN_GIT_SHA");
    let of_environment = |name| env::var(name).unwrap_or_default();
    #[expect(clippy::disallowed_methods, reason = "the build time has to come from the real clock")]
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    println!("cargo::rustc-env=EKIDEN_BUILT_MS={}", now.as_millis());
    println!("cargo::rustc-env=EKIDEN_BUILT_BY={}", of_environment("USER"));
    println!("cargo::rustc-env=EKIDEN_GIT_SHA={}", of_environment("EKIDEN_GIT_SHA"));
}

fn embed_bundle(bundle: Option<&Path>, out: &Path) -> io::Result<()> {
    let copies = out.join("bundle");
    if copies.exists() {
        fs::remove_dir_all(&copies)?;
    }
    fs::create_dir_all(&copies)?;
    let mut names = bundle.map(|folder| copy(folder, &copies)).transpose()?.unwrap_or_default();
    names.sort();
    let mut list = String::from(
        "/// Every file of the bundle, by name.\nconst FILES: &[(&str, &[u8])] = &[\n",
    );
    for name in names {
        let path = copies.join(&name);
        list.push_str(&format!(
            "    ({name:?}, include_bytes!({:?})),\n",
            path.display().to_string()
        ));
    }
    list.push_str("];\n");
    fs::write(out.join("bundle.rs"), list)
}

/// Copies the files of a folder and returns their names. Leaves out those that the server can unpack from their gzip.
fn copy(from: &Path, to: &Path) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        if entry.file_type()?.is_file() && !entry.path().with_added_extension("gz").exists() {
            let name = entry.file_name().to_string_lossy().into_owned();
            fs::copy(entry.path(), to.join(&name))?;
            names.push(name);
        }
    }
    Ok(names)
}

/// Builds the crate `program`, `libmesos.so` and the browser assets, and tells the compiler where the crate is. Returns
/// the library and the folder of the assets.
fn build_parts(scratch: &Path) -> io::Result<[PathBuf; 2]> {
    let variable = |name| env::var(name).unwrap_or_default();
    let target = variable("TARGET");
    if target != variable("HOST") {
        return Err(io::Error::other(format!(
            "to build for {target}, add `--cfg erase_components` to RUSTFLAGS"
        )));
    }
    // The user's own flags are for the server, not for the browser.
    let flags =
        variable("CARGO_ENCODED_RUSTFLAGS").replace('\x1f', " ") + " --cfg erase_components";
    let mut parts = xtask("parts", scratch);
    parts.env(format!("CARGO_TARGET_{}_RUSTFLAGS", target.to_uppercase().replace('-', "_")), flags);
    println!("cargo::rerun-if-changed=.");
    run(parts)
}

/// A command of `cargo xtask`. It uses a separate target folder, because the outer cargo has locked the usual one.
fn xtask(command: &str, scratch: &Path) -> Command {
    let package = env::var_os("CARGO_MANIFEST_DIR").unwrap_or_default();
    let root = Path::new(&package).join("..");
    for path in SOURCES {
        println!("cargo::rerun-if-changed={}", root.join(path).display());
    }
    let mut cargo = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    cargo.current_dir(&root).args(["run", "--quiet", "--package", "xtask", "--", command]);
    cargo.env("CARGO_TARGET_DIR", scratch).stderr(progress());
    for name in FOREIGN {
        cargo.env_remove(name);
    }
    cargo
}

/// Where the nested build says what it compiles. Cargo holds back a build script's output, so this is Cargo's own
/// terminal or pipe. In an ordinary file, the two would write over each other.
fn progress() -> Stdio {
    let of_cargo = PathBuf::from(format!("/proc/{}/fd/2", parent_id()));
    match fs::File::options().write(true).open(&of_cargo) {
        Ok(stream) if !of_cargo.is_file() => stream.into(),
        Ok(_) | Err(_) => Stdio::inherit(),
    }
}

/// Runs a build, passes its instructions on to Cargo, and returns the paths that it prints last.
fn run<const N: usize>(mut build: Command) -> io::Result<[PathBuf; N]> {
    let output = build.output()?;
    let printed = String::from_utf8_lossy_owned(output.stdout);
    let lines = Vec::from_iter(printed.lines());
    let Some(paths) = lines.last_chunk().filter(|_| output.status.success()) else {
        return Err(io::Error::other(format!("the nested build failed: {printed}")));
    };
    for line in lines.iter().filter(|line| line.starts_with("cargo::")) {
        println!("{line}");
    }
    Ok(paths.map(PathBuf::from))
}
