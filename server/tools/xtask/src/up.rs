//! `cargo xtask up`: builds and starts a cluster from a fresh clone. The end-to-end tests start their clusters the same
//! way.
//!
//! Builds the browser code, embeds it in the server and starts `ekiden local`. Whatever has not changed is not built
//! again, so a second run takes seconds.

use std::{
    io,
    net::{Ipv4Addr, TcpListener},
    os::unix::process::CommandExt,
    path::{Path, PathBuf},
    process::Command,
};

use crate::{
    Failure, Result, Workspace, artifacts,
    command::{capture, run as execute, succeeds},
    libmesos, linker, machine, packages,
    side_by_side::side_by_side,
    web,
};

mod links;
mod preflight;

pub use crate::workspace::Profile;

/// What to start.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Options {
    /// Number of masters; `None` means the number already in the data folder, or 1 for a new cluster.
    pub masters: Option<u8>,
    /// Number of agents; their addresses start at `.11`.
    pub agents: u8,
    /// Whether to add a load balancer.
    pub lb: bool,
    /// Whether to add a name server.
    pub dns: bool,
    /// Whether the load balancer and the name server avoid ports below 1024, even when run as root.
    pub high_ports: bool,
    /// Whether to start with an empty cluster.
    pub fresh: bool,
    /// Folder for the cluster's data; `None` means `target/ekiden-local` in the checkout.
    pub data: Option<PathBuf>,
    /// First three bytes of the cluster's loopback network.
    pub net: [u8; 3],
    /// How to build the program.
    pub profile: Profile,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            masters: None,
            agents: 1,
            lb: false,
            dns: false,
            high_ports: false,
            fresh: false,
            data: None,
            net: [127, 0, 0],
            profile: Profile::Quick,
        }
    }
}

impl Options {
    /// Parses the arguments after `cargo xtask up`.
    pub fn parse(arguments: &[String]) -> Result<Self> {
        let mut options = Self::default();
        let mut rest = arguments.iter();
        while let Some(argument) = rest.next() {
            let (flag, mut value) = match argument.split_once('=') {
                Some((flag, value)) => (flag, Some(value.to_owned())),
                None => (argument.as_str(), None),
            };
            let mut value_of = |wanted: &str| {
                value
                    .take()
                    .or_else(|| rest.next().cloned())
                    .ok_or_else(|| Failure::new(format!("`{flag}` needs {wanted}")))
            };
            match flag {
                "--fresh" => options.fresh = true,
                "--lb" => options.lb = true,
                "--dns" => options.dns = true,
                "--high_ports" => options.high_ports = true,
                "--dev" | "--release" if options.profile != Profile::Quick => {
                    return Err(Failure::new("give only one of `--dev` and `--release`"));
                }
                "--dev" => options.profile = Profile::Dev,
                "--release" => options.profile = Profile::Release,
                "--agents" => options.agents = count(flag, &value_of("a number of agents")?, 200)?,
                "--masters" => {
                    options.masters = Some(count(flag, &value_of("a number of masters")?, 9)?)
                }
                "--data" => options.data = Some(PathBuf::from(value_of("a folder")?)),
                "--net" => options.net = net(&value_of("a network such as 127.0.1.0/24")?)?,
                unknown => {
                    return Err(Failure::new(format!(
                        "`cargo xtask up` has no option `{unknown}`; it takes --masters N, --agents N, --data DIR, --net 127.0.N.0/24, --lb, --dns, --high_ports, --fresh, --dev and --release"
                    )));
                }
            }
        }
        Ok(options)
    }

    /// The address on the cluster's network whose last byte is `last`.
    pub fn address(&self, last: u8) -> Ipv4Addr {
        let [first, second, third] = self.net;
        Ipv4Addr::new(first, second, third, last)
    }

    fn net_text(&self) -> String {
        format!("{}/24", self.address(0))
    }
}

fn count(flag: &str, text: &str, most: u8) -> Result<u8> {
    text.parse().ok().filter(|count| (1..=most).contains(count)).ok_or_else(|| {
        Failure::new(format!("`{flag}` takes a number from 1 to {most}, but got `{text}`"))
    })
}

fn net(text: &str) -> Result<[u8; 3]> {
    text.strip_suffix(".0/24")
        .and_then(|start| {
            start.split('.').map(|part| part.parse().ok()).collect::<Option<Vec<u8>>>()
        })
        .and_then(|parts| <[u8; 3]>::try_from(parts).ok())
        .filter(|parts| parts[0] == 127)
        .ok_or_else(|| {
            Failure::new(format!(
                "`--net` takes a loopback network such as 127.0.1.0/24, but got `{text}`"
            ))
        })
}

/// Builds everything and replaces this process with the cluster, so that Ctrl-C reaches `ekiden local` directly.
pub(crate) fn run(workspace: &Workspace, options: &Options) -> Result<()> {
    preflight::check_system(std::env::consts::OS)?;
    machine::check_compilers()?;
    check_ports(options)?;
    if options.lb && !Path::new("/usr/sbin/haproxy").exists() {
        packages::ensure(&["haproxy"], "the load balancer")?;
    }
    // Only snapshots need it, so the cluster starts without.
    if !succeeds(Command::new("restic").arg("version"))
        && let Err(missing) = packages::ensure(&["restic"], "copying volumes")
    {
        println!("{missing}");
    }
    preflight::run(workspace, options.profile)?;
    let program = links::publish(workspace, &build(workspace, options.profile)?)?;
    let mut local = command(workspace, &program, options);
    if options.profile == Profile::Dev {
        local.env("EKIDEN_DEV_ASSETS", web::sources(workspace)?);
    }
    Err(Failure::new(format!("could not start {}: {}", program.display(), local.exec())))
}

/// Builds the browser code and the server that embeds it; returns the path of the server.
pub fn build(workspace: &Workspace, profile: Profile) -> Result<PathBuf> {
    let bundle = build_parts(workspace, profile)?;
    println!("step 3 of 3: the program");
    let mut cargo = workspace.cargo();
    // Unlike `cargo build`, `cargo rustc` passes a flag to the program alone, so no library is compiled again.
    let folds = profile == Profile::Package && linker::folds_identical_code(workspace.target());
    cargo
        .args([if folds { "rustc" } else { "build" }, "--package", "ekiden"])
        .args(["--profile", profile.name()])
        .args(folds.then_some(["--", linker::FOLD_IDENTICAL_CODE]).into_iter().flatten())
        .envs(profile.environment())
        .env("EKIDEN_BUNDLE_DIR", bundle)
        .env(libmesos::VARIABLE, libmesos::path(workspace, profile));
    // Test builds omit the commit hash, to avoid recompiling after every commit.
    if profile != Profile::Dev
        && let Some(sha) = commit(workspace)
    {
        cargo.env("EKIDEN_GIT_SHA", sha);
    }
    execute(&mut cargo)?;
    Ok(workspace.program(profile, "ekiden"))
}

/// For the build script of `cargo install --git`: builds the parts, and prints where the compiler finds the crate
/// `program`, then the path of `libmesos.so`, and last the folder of the bundle.
pub(crate) fn print_parts(workspace: &Workspace) -> Result<()> {
    let profile = Profile::Release;
    let bundle = build_parts(workspace, profile)?;
    let paths = artifacts::search_paths(libraries(workspace, profile).arg("--quiet"), "program")
        .map_err(|error| Failure::new(format!("could not list the libraries: {error}")))?;
    println!("{paths}{}\n{}", libmesos::path(workspace, profile).display(), bundle.display());
    Ok(())
}

fn libraries(workspace: &Workspace, profile: Profile) -> Command {
    let mut cargo = workspace.build(profile);
    cargo.args(["--profile", profile.name(), "--package", "program", "--lib"]);
    cargo.args(["--package", "libmesos", "--package", "bundle", "--bin", "bundle"]);
    cargo
}

/// Builds the crate `program`, `libmesos.so` and the browser bundle, from which `ekiden` is linked. Returns the bundle's
/// folder.
fn build_parts(workspace: &Workspace, profile: Profile) -> Result<PathBuf> {
    // In a terminal, cargo's progress bar appears below each of these step messages.
    println!("step 1 of 3: the server and the consoles' scripts (nearly all of a first build)");
    let mut libraries = libraries(workspace, profile);
    // Two progress bars would overwrite each other.
    let quietly = |cargo: &mut Command| execute(cargo.arg("--quiet"));
    // The build of the browser code is largely single-threaded, so it leaves cores free for the libraries.
    let ((), wasm) =
        side_by_side(|| execute(&mut libraries), || web::compile(workspace, profile, &quietly))?;
    println!("step 2 of 3: the consoles' browser bundle");
    let bundler = Command::new(workspace.program(profile, "bundle"));
    execute(&mut web::bundle(workspace, profile, bundler, &wasm))?;
    Ok(web::folder(workspace, profile))
}

/// The commit that is checked out; `None` in a copy without history.
fn commit(workspace: &Workspace) -> Option<String> {
    let mut ask = Command::new("git");
    ask.current_dir(workspace.root()).args(["rev-parse", "HEAD"]);
    capture(&mut ask).ok().map(|sha| sha.trim().to_owned())
}

/// The command that starts a whole cluster on this machine.
pub fn command(workspace: &Workspace, program: &Path, options: &Options) -> Command {
    let data = options.data.clone().unwrap_or_else(|| workspace.root().join("target/ekiden-local"));
    let mut local = Command::new(program);
    local
        .arg("local")
        .args(["--agents", &options.agents.to_string(), "--net", &options.net_text()])
        .arg("--data")
        .arg(data);
    if let Some(masters) = options.masters {
        local.args(["--masters", &masters.to_string()]);
    }
    let switches = [
        ("--fresh", options.fresh),
        ("--lb", options.lb),
        ("--dns", options.dns),
        ("--high_ports", options.high_ports),
    ];
    local.args(switches.into_iter().filter_map(|(flag, is_on)| is_on.then_some(flag)));
    local
}

/// Fails before the long build if a port that the cluster needs is taken.
fn check_ports(options: &Options) -> Result<()> {
    let agents = (0..options.agents).map(|agent| (options.address(11 + agent), 5051));
    let masters = (1..=options.masters.unwrap_or(1))
        .flat_map(|master| [5050, 8080].map(|port| (options.address(master), port)));
    for address in masters.chain(agents) {
        if let Err(error) = TcpListener::bind(address) {
            let (ip, port) = address;
            return Err(Failure::new(match error.kind() {
                io::ErrorKind::AddrInUse => format!(
                    "port {port} on {ip} is taken; stop the process that uses it (`ss -ltnp 'sport = :{port}'` shows it), \
                     or start on another network with `--net 127.0.1.0/24`"
                ),
                _ => format!("could not listen on {ip}:{port}: {error}"),
            }));
        }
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
    fn flags_take_their_value_after_a_blank_or_an_equals_sign() {
        let wanted = Options {
            agents: 3,
            fresh: true,
            data: Some("here".into()),
            net: [127, 0, 7],
            ..Options::default()
        };
        assert_eq!(parse("--agents 3 --fresh --data here --net 127.0.7.0/24").unwrap(), wanted);
        assert_eq!(parse("--agents=3 --fresh --data=here --net=127.0.7.0/24").unwrap(), wanted);
        assert_eq!(parse("--release").unwrap().profile, Profile::Release);
        assert_eq!(parse("--dev").unwrap().profile, Profile::Dev);
        assert_eq!(parse("--masters 3").unwrap().masters, Some(3));
        assert_eq!(parse("").unwrap(), Options::default());
    }

    #[test]
    fn a_wrong_flag_is_answered_with_one_sentence() {
        for (line, words) in [
            ("--agents", "needs a number of agents"),
            ("--agents none", "from 1 to 200"),
            ("--net 10.0.0.0/24", "loopback network"),
            ("--net 127.0.0.1", "loopback network"),
            ("--masters 10", "from 1 to 9"),
            ("--dev --release", "only one of"),
            ("--slaves 3", "has no option `--slaves`"),
        ] {
            let failure = parse(line).unwrap_err().to_string();
            assert!(failure.contains(words) && !failure.contains('\n'), "{line}: {failure}");
        }
    }

    #[test]
    fn a_taken_port_is_named_with_the_cure() {
        let options = Options { net: [127, 0, 251], ..Options::default() };
        let _holder = TcpListener::bind((options.address(11), 5051)).unwrap();
        let failure = check_ports(&options).unwrap_err().to_string();
        assert!(
            failure.contains("port 5051 on 127.0.251.11 is taken") && failure.contains("--net"),
            "{failure}"
        );
    }

    #[test]
    fn the_cluster_is_started_by_one_command() {
        let workspace = Workspace::locate().unwrap();
        let options = Options {
            agents: 2,
            fresh: true,
            data: Some("/data".into()),
            net: [127, 0, 9],
            ..parse("--dns --lb").unwrap()
        };
        let line = crate::command::line(&command(&workspace, Path::new("ekiden"), &options));
        assert_eq!(
            line,
            "ekiden local --agents 2 --net 127.0.9.0/24 --data /data --fresh --lb --dns"
        );
    }
}
