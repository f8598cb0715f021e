//! `cargo xtask bench`: builds the program of the package, then benchmarks it and the systems that it is compared with.

use std::fs;
use std::path::{self, Path, PathBuf};

use crate::up::{self, Profile};
use crate::{Failure, Result, Workspace, command, images, packages, upgrade, web};

/// The variable that names an earlier version's program.
pub const EARLIER: &str = "EKIDEN_EARLIER_PROGRAM";
/// The variable that names Nomad's program.
pub const NOMAD: &str = "EKIDEN_NOMAD_PROGRAM";

/// The benchmarks that run without a cluster, each with its package and its example.
const ALONE: [[&str; 3]; 2] =
    [["commits", "coordination", "commit_bench"], ["allocator", "allocator", "cycle"]];
const BROWSER: &[&str] = &["chromium-driver", "chromium-headless-shell", "python3"];
const THREE_MACHINES: &[&str] =
    &["conntrack", "curl", "haproxy", "iproute2", "keepalived", "nftables", "python3"];
/// The Debian packages that benchmarks need.
const PACKAGES: [(&str, &[&str]); 20] = [
    ("losses", THREE_MACHINES),
    ("false-alarms", THREE_MACHINES),
    ("zookeeper", &["zookeeper"]),
    ("commands", &["busybox-static"]),
    ("state", &["nginx"]),
    ("spark", &["python3-venv", "default-jdk-headless"]),
    ("network", &["conntrack", "curl", "iperf3", "iproute2", "nftables"]),
    ("volumes", &["restic"]),
    ("release", &["conntrack", "curl", "docker-registry", "iproute2", "nftables"]),
    ("compose", &["conntrack", "curl", "haproxy", "iproute2", "nftables"]),
    ("autoscale", &["curl", "haproxy", "python3"]),
    ("front-door", &["curl", "haproxy", "python3"]),
    ("proxies", &["curl", "haproxy", "nginx", "openssl", "wrk"]),
    ("wake", &["curl", "haproxy"]),
    ("floors", &["iproute2"]),
    ("nomad", &["iproute2"]),
    ("consoles", BROWSER),
    ("bundle", BROWSER),
    ("open-tab", BROWSER),
    ("soak", BROWSER),
];
const WITHOUT_DOCKER: [&str; 14] = [
    "autoscale",
    "proxies",
    "zookeeper",
    "state",
    "spark",
    "reregister",
    "idle-agents",
    "executors",
    "placement",
    "find",
    "no-op",
    "floors",
    "nomad",
    "soak",
];

#[derive(Debug, Default, PartialEq, Eq)]
struct Options {
    /// Empty for all the usual ones.
    journeys: Vec<String>,
    program: Option<PathBuf>,
    earlier: Option<String>,
    nomad: Option<PathBuf>,
}

impl Options {
    fn parse(arguments: &[String]) -> Result<Self> {
        let (mut options, mut rest) = (Self::default(), arguments.iter().map(String::as_str));
        while let Some(argument) = rest.next() {
            let mut parts = argument.splitn(2, '=');
            let flag = parts.next().unwrap_or_default();
            let mut value = || {
                parts
                    .next()
                    .or_else(|| rest.next())
                    .ok_or_else(|| Failure::new(format!("`{flag}` needs a program")))
            };
            match flag {
                "--program" => options.program = Some(existing(flag, value()?)?),
                "--nomad" => options.nomad = Some(existing(flag, value()?)?),
                "--earlier" => options.earlier = Some(value()?.to_owned()),
                _ if flag.starts_with('-') => {
                    return Err(Failure::new(format!(
                        "`cargo xtask bench` has no option `{flag}`; it takes --program FILE, --earlier REV|FILE and --nomad FILE"
                    )));
                }
                _ => options.journeys.push(argument.to_owned()),
            }
        }
        if options.journeys.iter().any(|it| it == "nomad") != options.nomad.is_some() {
            return Err(Failure::new(
                "the comparison with Nomad is `cargo xtask bench nomad --nomad FILE`",
            ));
        }
        Ok(options)
    }

    fn selects(&self, is_wanted: impl Fn(&str) -> bool) -> bool {
        self.journeys.is_empty()
            || self.journeys.iter().filter_map(|it| it.split('=').next()).any(is_wanted)
    }
}

fn existing(flag: &str, file: &str) -> Result<PathBuf> {
    let found = path::absolute(file).ok().filter(|_| Path::new(file).is_file());
    found.ok_or_else(|| Failure::new(format!("`{flag}` needs a program, but `{file}` is no file")))
}

/// Returns the program, or its copy in `folder` if it has another name. The test hosts look for `ekiden` in the program's
/// folder, and would otherwise find nothing or an installed version.
fn with_usual_name(program: &Path, folder: &Path) -> Result<PathBuf> {
    if program.ends_with("ekiden") {
        return Ok(program.to_owned());
    }
    let copy = folder.join("ekiden");
    fs::create_dir_all(folder).map_err(|error| Failure::file("create", folder, &error))?;
    fs::copy(program, &copy).map_err(|error| Failure::file("write", &copy, &error))?;
    Ok(copy)
}

fn has_cluster(journey: &str) -> bool {
    ALONE.iter().all(|[name, ..]| *name != journey)
}

/// Runs the benchmarks, which print their results as tables.
pub(crate) fn run(workspace: &Workspace, arguments: &[String]) -> Result<()> {
    let options = Options::parse(arguments)?;
    if options.selects(has_cluster) {
        run_with_clusters(workspace, &options)?;
    }
    for [name, package, example] in ALONE {
        if options.selects(|it| it == name) {
            let mut cargo = workspace.cargo();
            cargo.args(["run", "--quiet", "--package", package, "--example", example]);
            cargo.args(["--profile", Profile::Package.name(), "--"]).arg(workspace.target());
            command::run(&mut cargo)?;
        }
    }
    Ok(())
}

fn run_with_clusters(workspace: &Workspace, options: &Options) -> Result<()> {
    if options.selects(|it| has_cluster(it) && !WITHOUT_DOCKER.contains(&it)) {
        images::run()?;
    }
    for (name, needed) in PACKAGES {
        if options.selects(|it| it == name) {
            packages::ensure(needed, &format!("the benchmark `{name}`"))?;
        }
    }
    let mut cargo = workspace.cargo();
    cargo.args(["run", "--quiet", "--package", "end2end", "--example", "bench"]);
    cargo.args(["--profile", Profile::Dev.name(), "--"]);
    cargo.args(options.journeys.iter().filter(|it| has_cluster(it)));
    // A machine's preference for slow curves would hold for HAProxy and wrk, but not for Traefik and Caddy.
    cargo.envs(options.selects(|it| it == "proxies").then_some(("OPENSSL_CONF", "/dev/null")));
    cargo.envs(options.nomad.iter().map(|program| (NOMAD, program)));
    if let Some(earlier) = &options.earlier {
        cargo.env(EARLIER, upgrade::program(workspace, earlier, Profile::Package.name())?);
    }
    let program = match &options.program {
        Some(program) => with_usual_name(program, &workspace.target().join("measured"))?,
        None => up::build(workspace, Profile::Package)?,
    };
    cargo.env("EKIDEN_PROGRAM", program);
    command::run(cargo.env("EKIDEN_BUNDLE_DIR", web::folder(workspace, Profile::Package)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(line: &str) -> Result<Options> {
        Options::parse(&Vec::from_iter(line.split(' ').map(str::to_owned)))
    }

    #[test]
    fn options_may_stand_among_the_benchmarks() {
        let options = parse("soak=3 --earlier HEAD~1 nomad --nomad=/bin/sh").unwrap();
        assert_eq!(options.journeys, ["soak=3", "nomad"]);
        assert!(options.selects(|it| it == "soak") && !options.selects(|it| it == "spark"));
        assert_eq!(
            (options.earlier, options.nomad),
            (Some("HEAD~1".into()), Some("/bin/sh".into()))
        );
    }

    #[test]
    fn a_program_of_any_name_is_measured_as_ekiden() {
        let folder = std::env::temp_dir().join(format!("ekiden-measured-{}", std::process::id()));
        let copy = with_usual_name(Path::new("/bin/sh"), &folder).unwrap();
        assert_eq!(copy, folder.join("ekiden"));
        assert_eq!(with_usual_name(&copy, Path::new("/nowhere")).unwrap(), copy);
        command::run(std::process::Command::new(copy).args(["-c", "true"])).unwrap();
        fs::remove_dir_all(&folder).unwrap();
    }

    #[test]
    fn a_missing_program_is_refused_before_anything_is_built() {
        for (line, words) in [
            ("nomad", "--nomad FILE"),
            ("--nomad /bin/sh", "bench nomad"),
            ("--program /nowhere", "`/nowhere` is no file"),
            ("--earlier", "needs a program"),
            ("--quick", "has no option"),
        ] {
            let failure = parse(line).unwrap_err().to_string();
            assert!(failure.contains(words), "{line}: {failure}");
        }
    }
}
