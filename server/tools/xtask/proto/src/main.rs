//! Generates Rust from the `.proto` files of the crate `proto`. The result is committed.
//!
//! `cargo xtask proto` rewrites the generated files. To check that they are up to date without changing them, run
//! `cargo run --manifest-path server/tools/xtask/proto/Cargo.toml -- --check`.
//!
//! The messages of the Mesos packages also get serde attributes, one codec per field (module [`attributes`]). The agent
//! link's messages and those of libprocess get no such attributes, because they are sent only as protobuf.

mod attributes;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::{env, fs, io::Write};

use anyhow::{Context, Result, bail, ensure};
use prost_build::{Config, Module};
use prost_types::FileDescriptorSet;

/// The files to compile, relative to the proto folder. Their imports are included too.
const SOURCES: [&str; 10] = [
    "mesos/v1/mesos.proto",
    "mesos/v1/scheduler/scheduler.proto",
    "mesos/v1/executor/executor.proto",
    "mesos/v1/master/master.proto",
    "mesos/v1/agent/agent.proto",
    "mesos/v1/maintenance/maintenance.proto",
    "mesos/v1/quota/quota.proto",
    "mesos/v1/allocator/allocator.proto",
    "mesos/internal/messages.proto",
    "ekiden/link/v1/link.proto",
];

/// Where the code of each package is written, below `app/proto/src`.
const PACKAGES: [(&str, &str); 10] = [
    ("mesos.v1", "mesos/v1/messages.rs"),
    ("mesos.v1.scheduler", "mesos/v1/scheduler.rs"),
    ("mesos.v1.executor", "mesos/v1/executor.rs"),
    ("mesos.v1.master", "mesos/v1/master.rs"),
    ("mesos.v1.agent", "mesos/v1/agent.rs"),
    ("mesos.v1.maintenance", "mesos/v1/maintenance.rs"),
    ("mesos.v1.quota", "mesos/v1/quota.rs"),
    ("mesos.v1.allocator", "mesos/v1/allocator.rs"),
    ("mesos.internal", "mesos/internal.rs"),
    ("ekiden.link.v1", "link/messages.rs"),
];

/// Large fields that are rarely set. They are boxed, so that the messages with these fields stay cheap to move.
const BOXED: [&str; 10] = [
    ".mesos.v1.TaskInfo.executor",
    ".mesos.v1.TaskInfo.health_check",
    ".mesos.v1.TaskInfo.check",
    ".mesos.v1.ContainerInfo.linux_info",
    ".mesos.v1.Volume.source",
    ".ekiden.link.v1.MasterFrame.body.run_task",
    ".ekiden.link.v1.MasterFrame.body.run_group",
    ".ekiden.link.v1.MasterFrame.body.apply_operation",
    ".mesos.v1.master.Call.grow_volume",
    ".mesos.v1.master.Call.shrink_volume",
];

fn main() -> Result<()> {
    let check = match env::args().nth(1).as_deref() {
        None => false,
        Some("--check") => true,
        Some(other) => bail!("unknown argument `{other}`; the only one is --check"),
    };
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../../app/proto");
    let descriptors = protox::compile(SOURCES, [folder.join("proto")])?;

    let mut generated = mesos(&descriptors)?;
    generated.extend(binary(&descriptors, "ekiden.link.v1", &mut config())?);
    // libprocess sends a message's name along with it.
    generated.extend(binary(&descriptors, "mesos.internal", config().enable_type_names())?);

    let mut stale = Vec::new();
    for (package, file) in PACKAGES {
        let body = generated
            .get(package)
            .with_context(|| format!("no code was generated for `{package}`"))?;
        let path = folder.join("src").join(file);
        let text = format(&header(package), body)?;
        if fs::read_to_string(&path).is_ok_and(|current| current == text) {
            continue;
        }
        if check {
            stale.push(path);
        } else {
            write(&path, &text)?;
        }
    }
    ensure!(stale.is_empty(), "not up to date, run `cargo xtask proto`: {stale:?}");
    Ok(())
}

/// Generates the prost messages of the Mesos packages, with serde attributes that implement the Mesos JSON rules.
fn mesos(descriptors: &FileDescriptorSet) -> Result<BTreeMap<String, String>> {
    let mut config = config();
    let files = descriptors.file.iter().filter(|file| file.package().starts_with("mesos.v1"));
    let additions = attributes::add(&mut config, files.clone())?;
    let mut generated = generate(&mut config, files.cloned().collect())?;
    for (package, code) in additions {
        generated.entry(package).or_default().push_str(&code);
    }
    Ok(generated)
}

/// Generates the prost messages of a package without JSON, which refer to types in `crate::mesos::v1`.
fn binary(
    descriptors: &FileDescriptorSet,
    package: &str,
    config: &mut Config,
) -> Result<BTreeMap<String, String>> {
    config.extern_path(".mesos.v1", "crate::mesos::v1");
    let files = descriptors
        .file
        .iter()
        .filter(|file| file.package().starts_with("mesos.v1") || file.package() == package);
    let mut generated = generate(config, files.cloned().collect())?;
    generated.retain(|name, _| name == package);
    Ok(generated)
}

fn config() -> Config {
    let mut config = Config::new();
    config.bytes(["."]).btree_map(["."]).skip_debug([".mesos.v1.Secret.Value"]);
    for field in BOXED {
        config.boxed(field);
    }
    config
}

/// Runs the generator over these files and returns the code by package.
fn generate(
    config: &mut Config,
    files: Vec<prost_types::FileDescriptorProto>,
) -> Result<BTreeMap<String, String>> {
    let requests = files
        .into_iter()
        .map(|file| (Module::from_protobuf_package_name(file.package()), file))
        .collect::<Vec<_>>();
    let generated = config.generate(requests)?;
    Ok(generated
        .into_iter()
        .map(|(module, code)| (module.parts().collect::<Vec<_>>().join("."), code))
        .collect())
}

fn header(package: &str) -> String {
    format!(
        "// @generated by server/tools/xtask/proto from app/proto/proto: change the `.proto` text and run \
         `cargo xtask proto`.\n\n//! The messages of the package `{package}`.\n\n"
    )
}

/// Formats the code with rustfmt, so that `cargo fmt` leaves it unchanged.
fn format(header: &str, body: &str) -> Result<String> {
    let mut rustfmt = Command::new("rustfmt")
        .args(["--edition", "2024", "--config", "use_small_heuristics=Max"])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .context("cannot run rustfmt")?;
    let text = format!("{header}{body}");
    let mut input = rustfmt.stdin.take().context("the input of rustfmt is not piped")?;
    let writer = std::thread::spawn(move || input.write_all(text.as_bytes()));
    let output = rustfmt.wait_with_output()?;
    writer.join().expect("the writer does not panic")?;
    ensure!(output.status.success(), "rustfmt refused the generated code");
    Ok(String::from_utf8(output.stdout)?)
}

fn write(path: &PathBuf, text: &str) -> Result<()> {
    let folder = path.parent().context("the path of a generated file has no folder")?;
    fs::create_dir_all(folder)?;
    fs::write(path, text).with_context(|| format!("cannot write {}", path.display()))
}
