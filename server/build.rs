//! Embeds the web consoles' browser assets, and records when, by whom and from which commit the program was built.
//!
//! `EKIDEN_BUNDLE_DIR` names the folder in which `cargo xtask` has built the assets. If the variable is unset, as in
//! `cargo install`, the result depends on the build. An optimised build generates the assets itself. An unoptimised
//! build omits them, and the consoles then work without JavaScript.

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

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-changed=build.rs");
    emit_build_info();
    embed_bundle()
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

fn embed_bundle() -> io::Result<()> {
    println!("cargo::rerun-if-env-changed=EKIDEN_BUNDLE_DIR");
    let out = env::var_os("OUT_DIR").ok_or_else(|| io::Error::other("OUT_DIR is not set"))?;
    let out = Path::new(&out);
    let copies = out.join("bundle");
    if copies.exists() {
        fs::remove_dir_all(&copies)?;
    }
    fs::create_dir_all(&copies)?;
    let given = env::var_os("EKIDEN_BUNDLE_DIR").filter(|folder| !folder.is_empty());
    let mut names = Vec::new();
    if let Some(folder) = given {
        println!("cargo::rerun-if-changed={}", Path::new(&folder).display());
        names = copy(Path::new(&folder), &copies)?;
    } else if env::var("PROFILE").as_deref() == Ok("release") {
        let scratch = out.join("browser");
        names = copy(&build_bundle(&scratch)?, &copies)?;
        // Delete the nested build's target folder: it takes over a gigabyte, and only the finished bundle is needed.
        fs::remove_dir_all(&scratch)?;
    }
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

/// Copies the files of a folder and returns their names.
fn copy(from: &Path, to: &Path) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        if entry.file_type()?.is_file() {
            let name = entry.file_name().to_string_lossy().into_owned();
            fs::copy(entry.path(), to.join(&name))?;
            names.push(name);
        }
    }
    Ok(names)
}

/// Builds the browser assets with `cargo xtask bundle` and returns their folder. Uses a separate target folder, because
/// the outer cargo has locked the usual one.
fn build_bundle(scratch: &Path) -> io::Result<PathBuf> {
    let package = env::var_os("CARGO_MANIFEST_DIR").unwrap_or_default();
    let root = Path::new(&package).join("..");
    for path in ["app", "frontend", "style", "server/xtask/bundle", "Cargo.lock"] {
        println!("cargo::rerun-if-changed={}", root.join(path).display());
    }
    let mut build = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    build.current_dir(&root).args(["run", "--quiet", "--package", "xtask", "--", "bundle"]);
    build.env("CARGO_TARGET_DIR", scratch).stderr(Stdio::inherit());
    for name in FOREIGN {
        build.env_remove(name);
    }
    // Hydration needs the same `erase_components` setting on the server and in the browser. The repository's compiler
    // flags enable that setting, but `cargo install --git` ignores those flags. So if the server is being built without
    // the setting, drop the flags from the browser build too.
    if env::var_os("CARGO_CFG_ERASE_COMPONENTS").is_none() {
        build.env("RUSTFLAGS", "");
    }
    let output = build.output()?;
    let printed = String::from_utf8_lossy(&output.stdout);
    match printed.lines().last() {
        Some(folder) if output.status.success() => Ok(PathBuf::from(folder)),
        _ => Err(io::Error::other(format!("could not build the consoles' scripts: {printed}"))),
    }
}
