//! `ekiden`: Mesos, ZooKeeper and Marathon in one program.
//!
//! This file reads the flags, opens the log, starts the runtime and calls the subcommand. `nodes.rs` starts the
//! services of a master node or an agent, and `local.rs` runs a whole cluster.
#![forbid(unsafe_code)]

mod doctor;
mod flags;
mod local;
mod memory;
mod nodes;
mod service;
mod setup;
mod zookeeper;

use std::ffi::OsString;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use agent_service::JavaLibrary;
use anyhow::Context as _;
use clap::{CommandFactory as _, FromArgMatches as _};
use web::build_info::Build;

use crate::flags::{Cli, Command, Sources, Stop};
use crate::service::Service;

/// Exit status if the flags are invalid.
const INVALID_FLAGS: u8 = 2;
/// Exit status of an agent that the master has shut down. The agent's machine has been retired, so the agent should not
/// be restarted: it would rejoin the cluster as a new agent.
const DISMISSED: u8 = 3;

/// What the build script of `ekiden` has put into the program.
#[derive(Debug, Clone, Copy)]
pub struct Embedded {
    /// Time of the build, in milliseconds since 1970.
    pub built_ms: &'static str,
    /// The user who ran the build; empty if unknown.
    pub built_by: &'static str,
    /// The commit; empty if unknown.
    pub git_sha: &'static str,
    /// The files that browsers load, by name.
    pub bundle: &'static [(&'static str, &'static [u8])],
    /// The file `libmesos.so`; empty if the build has left it out.
    pub libmesos: &'static [u8],
}

/// Runs the program with the arguments of this process.
pub fn main(embedded: Embedded) -> ExitCode {
    Build::parse(embedded.built_ms, embedded.built_by, embedded.git_sha).install();
    console::assets::embed(embedded.bundle);
    if let Some(folders) = std::env::var_os("EKIDEN_DEV_ASSETS") {
        console::assets::read_from(&folders);
    }
    let args = match with_subcommand(std::env::args_os().collect()) {
        Ok(args) => args,
        Err(stop) => return finish(stop),
    };
    let library = (!embedded.libmesos.is_empty()).then_some(JavaLibrary(embedded.libmesos));
    let program = cli::flags::with_both_spellings(cli::flags::with_examples(Cli::command()));
    let matches = flags::grouped(program).get_matches_from(args);
    let service = match Cli::from_arg_matches(&matches).unwrap_or_else(|it| it.exit()).command {
        Command::Master(args) => {
            flags::master(&Sources::of_process(args.words)).map(Service::Master)
        }
        Command::Agent(args) => flags::agent(&Sources::of_process(args.words)).map(Service::Agent),
        Command::Dns(args) => flags::dns(&Sources::of_process(args.words)).map(Service::Dns),
        Command::Marathon(args) => {
            flags::marathon(&Sources::of_process(args.words)).map(Service::Marathon)
        }
        Command::Lb(args) => flags::lb(&Sources::of_process(args.words)).map(Service::Lb),
        Command::Local(flags) => Ok(Service::Local(flags)),
        Command::Setup(command) => return setup::run(command),
        Command::Doctor(flags) => return doctor::run(flags),
        Command::Daily(command) => return cli::daily::main(command),
        Command::Cluster(command) => return manage(command),
        Command::Ca(flags) => Err(match cli::ca::run(flags, host::clock::Clock.wall()) {
            Ok(text) => Stop::Answer(text),
            Err(error) => Stop::Problems(vec![format!("{error:#}")]),
        }),
        Command::Zk(flags) => return cli::zk::main(flags),
        Command::Libmesos { folder } => Err(match write_library(library, &folder) {
            Ok(path) => Stop::Answer(format!("{}\n", path.display())),
            Err(error) => Stop::Problems(vec![format!("{error:#}")]),
        }),
        Command::Completions { shell } => Err(Stop::Answer(flags::completions(shell))),
        Command::ManualPages { folder } => Err(match flags::write_manual_pages(&folder) {
            Ok(()) => Stop::Answer(String::new()),
            Err(error) => {
                Stop::Problems(vec![format!("could not write to {}: {error}", folder.display())])
            }
        }),
    };
    match service {
        Ok(service) => run(service, library),
        Err(stop) => finish(stop),
    }
}

/// Commands of Docker Compose and its like, and what they are called here.
const HABITS: [(&str, &str); 12] = [
    ("up", "deploy"),
    ("ps", "app list"),
    ("restart", "app restart"),
    ("stop", "app stop"),
    ("start", "app start"),
    ("rollback", "app rollback"),
    ("events", "app history"),
    ("env", "app get APP"),
    ("node", "agents list"),
    ("whoami", "context"),
    ("logout", "context remove NAME"),
    ("scale", "app scale APP N"),
];

/// Adds the subcommand that the program's name implies: a link called `mesos-master` runs `ekiden master`.
fn with_subcommand(mut args: Vec<OsString>) -> Result<Vec<OsString>, Stop> {
    let name = args.first().and_then(|arg| Path::new(arg).file_name());
    let subcommand = match name.and_then(|name| name.to_str()) {
        Some("mesos-master") => "master",
        Some("mesos-agent" | "mesos-slave") => "agent",
        Some("marathon") => {
            let problem = "Marathon runs inside `mesos-master`, which takes Marathon's flags too; start only `mesos-master`, or run `ekiden marathon` for a standalone Marathon with its own state";
            return Err(Stop::Problems(vec![problem.to_owned()]));
        }
        Some(_) | None => {
            if let Some((word, ours)) =
                HABITS.iter().find(|it| args.get(1).is_some_and(|word| word == it.0))
            {
                let problem = format!("there is no command `{word}`; use `ekiden {ours}`");
                return Err(Stop::Problems(vec![problem]));
            }
            // `ekiden help COMMAND` and `ekiden version` stand for the flags.
            if let Some(word) = args
                .get(1)
                .and_then(|word| word.to_str())
                .filter(|word| matches!(*word, "help" | "version"))
            {
                args.push(format!("--{word}").into());
                args.remove(1);
            }
            return Ok(args);
        }
    };
    args.insert(1, subcommand.into());
    Ok(args)
}

/// Returns the absolute path of the file, because the JVM loads it by no other.
fn write_library(library: Option<JavaLibrary>, folder: &Path) -> anyhow::Result<PathBuf> {
    let library = library
        .context("this program was built without libmesos.so; build it with `cargo xtask up` or `cargo install`")?;
    folder.canonicalize().and_then(|folder| library.write_into(&folder)).with_context(|| {
        format!(
            "cannot write libmesos.so into `{}`, which must be a folder that you may change",
            folder.display()
        )
    })
}

/// Prints the help text, version or flag errors in `stop`, and returns the exit status.
fn finish(stop: Stop) -> ExitCode {
    match stop {
        Stop::Answer(text) => {
            match write!(std::io::stdout(), "{text}").and_then(|()| std::io::stdout().flush()) {
                // The work is done even if its reader has left, but a key that a full disk did not take is lost.
                Err(error) if error.kind() != std::io::ErrorKind::BrokenPipe => {
                    let _ = writeln!(
                        std::io::stderr(),
                        "error: could not write to standard output: {error}"
                    );
                    ExitCode::FAILURE
                }
                Ok(()) | Err(_) => ExitCode::SUCCESS,
            }
        }
        Stop::Problems(problems) => {
            let mut stderr = std::io::stderr().lock();
            for problem in problems {
                let _ = writeln!(stderr, "error: {problem}");
            }
            ExitCode::from(INVALID_FLAGS)
        }
    }
}

/// Runs a command that manages the cluster, and prints its result.
#[tokio::main(flavor = "current_thread")]
async fn manage(command: cli::flags::ClusterCommand) -> ExitCode {
    match Box::pin(cli::manage(command)).await {
        Ok(text) => finish(Stop::Answer(text)),
        Err(error) => {
            let _ = writeln!(std::io::stderr(), "error: {error:#}");
            ExitCode::FAILURE
        }
    }
}

fn run(service: Service, library: Option<JavaLibrary>) -> ExitCode {
    if let Err(error) = service.log_config().open() {
        return finish(Stop::Problems(vec![format!("{error:#}")]));
    }
    let runtime = match tokio::runtime::Builder::new_multi_thread().enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => {
            tracing::error!(%error, "cannot start the threads of this process: {error}");
            return ExitCode::FAILURE;
        }
    };
    let outcome = runtime.block_on(Box::pin(service.run(library)));
    // All services have been drained, so shut down without waiting. A thread may still be blocked reading standard
    // input, and that read may never return.
    runtime.shutdown_background();
    match outcome {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) if error.is::<agent_service::ShutDownByMaster>() => {
            tracing::warn!("{error}");
            ExitCode::from(DISMISSED)
        }
        Err(error) => {
            tracing::error!("{error:#}");
            ExitCode::FAILURE
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_named_after_a_mesos_program_runs_the_matching_subcommand() {
        let expand = |text: &str| {
            let all = with_subcommand(text.split(' ').map(OsString::from).collect()).unwrap();
            all.into_iter().map(|arg| arg.into_string().unwrap()).collect::<Vec<_>>().join(" ")
        };
        assert_eq!(expand("/usr/sbin/mesos-master --ip=a"), "/usr/sbin/mesos-master master --ip=a");
        assert_eq!(expand("mesos-slave --ip=a"), "mesos-slave agent --ip=a");
        assert_eq!(expand("ekiden local"), "ekiden local");
        assert_eq!(expand("ekiden help member add"), "ekiden member add --help");
        assert_eq!(expand("ekiden version"), "ekiden --version");
        let marathon = with_subcommand(vec!["/usr/bin/marathon".into()]);
        assert!(matches!(marathon, Err(Stop::Problems(_))));
    }

    #[test]
    fn a_command_of_compose_leads_to_ours_and_hides_none() {
        let up = with_subcommand(["ekiden", "up", "-d"].map(OsString::from).into());
        assert!(matches!(up, Err(Stop::Problems(all)) if all[0].ends_with("use `ekiden deploy`")));
        let program = Cli::command();
        assert!(HABITS.iter().all(|it| program.find_subcommand(it.0).is_none()));
    }
}
