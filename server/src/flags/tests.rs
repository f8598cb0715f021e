mod guards;
mod originals;
mod security;
mod table;

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::time::Duration;

use clap::CommandFactory as _;
use tempfile::TempDir;

use super::*;

/// Arguments, variables and files for one program start. The files are in a separate root directory.
#[derive(Default)]
struct Start {
    args: Vec<String>,
    variables: Vec<(String, String)>,
    root: Option<TempDir>,
}

impl Start {
    fn with(args: &[&str]) -> Self {
        let args = args.iter().map(|arg| (*arg).to_owned()).collect();
        Self { args, ..Self::default() }
    }

    fn variable(mut self, name: &str, value: &str) -> Self {
        self.variables.push((name.to_owned(), value.to_owned()));
        self
    }

    fn file(mut self, path: &str, content: &str) -> Self {
        let root = self.root.get_or_insert_with(|| tempfile::tempdir().unwrap());
        let path = root.path().join(path.trim_start_matches('/'));
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, content).unwrap();
        self
    }

    fn sources(&self) -> Sources {
        let root = self.root.as_ref().map_or(Path::new("/nowhere"), TempDir::path);
        let mut variables = self.variables.clone();
        variables.push(("EKIDEN_CONFIG_ROOT".to_owned(), root.display().to_string()));
        Sources { args: self.args.clone(), variables }
    }

    fn master(&self) -> MasterNode {
        *master(&self.sources()).unwrap().flags
    }

    fn agent(&self) -> AgentFlags {
        *agent(&self.sources()).unwrap().flags
    }

    fn warnings(&self) -> Vec<String> {
        master(&self.sources()).unwrap().warnings
    }

    fn problems(&self) -> Vec<String> {
        problems_of(master(&self.sources()))
    }
}

fn problems_of<T: std::fmt::Debug>(outcome: Result<Read<T>, Stop>) -> Vec<String> {
    match outcome.unwrap_err() {
        Stop::Problems(problems) => problems,
        Stop::Answer(text) => panic!("{text}"),
    }
}

#[test]
fn the_subcommands_are_consistent() {
    Cli::command().debug_assert();
    let cli = Cli::try_parse_from(["ekiden", "master", "--ip=127.0.0.1", "--help", "-x", "--"]);
    let Command::Master(parsed) = cli.unwrap().command else { panic!("wrong subcommand") };
    assert_eq!(parsed.words[..3], ["--ip=127.0.0.1", "--help", "-x"]);
}

#[test]
fn an_invalid_number_is_reported_with_what_was_expected() {
    let parse = |line: &str| Cli::try_parse_from(["ekiden"].into_iter().chain(line.split(' ')));
    let weight = "for '<WEIGHT>': expected a positive number, such as 2 or 0.5";
    for (words, value, expected) in [
        ("roles weight web", "0,5", weight),
        ("roles weight web", "0", weight),
        ("roles weight web", "-1", weight),
        ("roles weight web", "inf", weight),
        ("member remove", "two", "expected a whole number from 1 to 255"),
        ("restore backup --myid", "0", "expected a whole number from 1 to 255"),
        ("local --masters", "10", "expected a whole number from 1 to 9"),
        ("local --agents", "many", "expected a whole number from 0 to 200"),
        ("secret --http_port", "http", "expected a whole number from 1 to 65535"),
        ("zk delete /a --if_version", "new", "expected a whole number from -1 to 2147483647"),
    ] {
        let error = parse(&format!("{words} {value}")).unwrap_err().to_string();
        assert!(error.contains(&format!("'{value}'")) && error.contains(expected), "{error}");
    }
    for line in [
        "roles weight web 0.5",
        "member remove 2",
        "restore backup --myid 2",
        "local --masters 9 --agents 0",
        "zk delete /a --if_version 0",
    ] {
        assert!(parse(line).is_ok(), "{line}");
    }
}

#[test]
fn every_mesos_and_marathon_flag_is_in_the_table() {
    for (group, names) in [
        (&MASTER.groups[0], include_str!("tests/mesos-master.txt")),
        (&MASTER.groups[1], include_str!("tests/marathon.txt")),
        (&AGENT.groups[0], include_str!("tests/mesos-agent.txt")),
    ] {
        // `--version` is answered before the flags are read.
        let names = names.lines().filter(|name| *name != "version");
        let missing: Vec<_> = names.filter(|name| group.find(name).is_none()).collect();
        assert!(missing.is_empty(), "{} has no row for {missing:?}", group.title);
    }
}

#[test]
fn flag_names_are_unique_and_every_flag_has_help_text() {
    for group in MASTER.groups.iter().chain(AGENT.groups).chain(MARATHON.groups) {
        let mut names = BTreeSet::new();
        for flag in group.flags() {
            for name in std::iter::once(&flag.name).chain(flag.aliases) {
                assert!(names.insert(*name), "`{name}` of {} is declared twice", group.title);
            }
            let sentence = flag.sentence();
            assert!(sentence.len() > 10 && !sentence.ends_with(' '), "`{}`: {sentence}", flag.name);
        }
    }
}

#[test]
fn the_packaged_settings_configure_a_local_only_master_and_agent() {
    let root =
        Path::new(env!("CARGO_MANIFEST_DIR")).join("../packaging/root").display().to_string();
    let variables = vec![("EKIDEN_CONFIG_ROOT".to_owned(), root)];
    let sources = Sources { args: Vec::new(), variables };
    let master = *master(&sources).unwrap().flags;
    assert_eq!(master.mesos.zk.as_ref().unwrap().servers()[0].host, "localhost");
    assert_eq!((master.mesos.ip, &master.mesos.hostname), (None, &None));
    let agent = *agent(&sources).unwrap().flags;
    assert_eq!(agent.master.addresses(), ["localhost:5050"]);
    assert_eq!((agent.ip, &agent.hostname), (None, &None));
}

#[test]
fn flag_defaults_match_the_defaults_of_the_cores() {
    let node = Start::default().master();
    let config = node.marathon.config(None, "127.0.0.1");
    assert_eq!(config.core, marathon_core::Settings::default());
    let mut core = master_core::Config::new(Default::default(), Default::default());
    let default = format!("{core:?}");
    node.mesos.set_core(&mut core);
    assert_eq!(format!("{core:?}"), default);
    let agent = Start::with(&["--master=127.0.0.1:5050"]).agent();
    assert_eq!(agent.max_processes_per_task, 4_096);
    assert_eq!(agent.sandbox_directory.value.0, "/mnt/mesos/sandbox");
    assert_eq!(agent.executor_shutdown_grace_period.0, Duration::from_secs(5));
    assert!(agent.warnings().is_empty());
}

#[test]
fn the_flags_for_allocation_and_drains_reach_the_core() {
    let args = "--roles=web --weights=web=2 --offer_timeout=7secs --drain_timeout=8secs \
        --agent_removal_rate_limit=2/18secs";
    let mut core = master_core::Config::new(Default::default(), Default::default());
    Start::with(&Vec::from_iter(args.split(' '))).master().mesos.set_core(&mut core);
    let times = [core.offer_timeout, Some(core.drain_timeout), core.removal_interval];
    assert_eq!(times.map(|time| time.unwrap().as_secs()), [7, 8, 9]);
    assert!(core.roles.unwrap().iter().any(|role| role.to_string() == "web"));
    assert_eq!(Vec::from_iter(core.weights.keys().map(ToString::to_string)), ["web"]);
}

#[test]
fn arguments_override_the_environment_which_overrides_files() {
    let start = |args: &[&str]| {
        Start::with(args)
            .file("/etc/mesos-master/cluster", "from a file\n")
            .file("/etc/mesos-master/port", "5151\n")
            .file("/etc/mesos-master/max_completed_frameworks", "7\n")
            .variable("MESOS_CLUSTER", "from the environment")
            .variable("MESOS_PORT", "5252")
    };
    let flags = start(&["--cluster=from an argument"]).master().mesos;
    assert_eq!(flags.cluster.as_deref(), Some("from an argument"));
    assert_eq!((flags.port, flags.max_completed_frameworks), (5252, 7));
    let read = master(&start(&["--cluster=from an argument"]).sources()).unwrap();
    let logged = read.effective_values.join("\n");
    for part in [
        "flags from files: `7` in ",
        "flags from the command line: `--cluster=from an argument`",
        "`MESOS_PORT=5252`",
        "flags at their defaults: --hostname_lookup=false --peer_port=2888",
    ] {
        assert!(logged.contains(part), "{part}: {logged}");
    }
}

#[test]
fn every_mesos_and_marathon_flag_syntax_is_accepted() {
    let agent = |args: &[&str]| {
        let args: Vec<_> = args.iter().copied().chain(["--master", "127.0.0.1:5050"]).collect();
        Start::with(&args).agent()
    };
    for off in [&["--no-switch_user"][..], &["--switch_user=false"], &["--switch_user", "false"]] {
        assert!(!agent(off).switch_user, "{off:?}");
    }
    for on in [&["--cgroups_enable_cfs"][..], &["--CGROUPS_ENABLE_CFS=1"]] {
        assert!(agent(on).cgroups_enable_cfs, "{on:?}");
    }
    let pings = Start::with(&["--slave_ping_timeout=20secs"]).master().mesos.agent_ping_timeout;
    assert_eq!(pings.0.as_secs(), 20);
    let marathon = Start::with(&["--marathon_hostname=m", "--hostname", "h"]).master();
    assert_eq!(marathon.marathon.hostname.as_deref(), Some("m"));
    assert_eq!(marathon.mesos.hostname.as_deref(), Some("h"));
    // Both flags are unsupported, but their values match the actual behaviour, so there is no warning.
    assert!(Start::with(&["--ha", "--no-logger"]).warnings().is_empty());
    assert!(Start::with(&["--disable_ha"]).warnings()[0].contains("`--ha=false` has no effect"));
}

#[test]
fn deprecated_features_are_enabled_or_cause_a_warning() {
    let start = Start::with(&["--deprecated_features=text_plain_tasks,marathon_1_4_fields,other"]);
    let node = start.master();
    assert!(node.marathon.config(None, "127.0.0.1").core.old_app_form);
    let warnings = start.warnings();
    assert_eq!(warnings.len(), 1, "{warnings:?}");
    assert!(warnings[0].contains("`--deprecated_features=other` has no effect"), "{warnings:?}");
}

#[test]
fn all_problems_are_reported_at_once_with_suggested_fixes() {
    let start = Start::with(&["--quorm=1", "--port", "70000", "--cluster", "word"])
        .variable("MARATHON_HTTP_PORT", "many")
        .file("/etc/mesos-master/hostnam", "a");
    let problems = start.problems();
    for part in [
        "`--quorm` is not a flag of `ekiden master`; did you mean `--quorum`?",
        "`--port=70000`: expected a whole number from 0 to 65535",
        "`MARATHON_HTTP_PORT=many`: expected a whole number",
        "hostnam does not match any flag of `ekiden master`; did you mean `hostname`?",
    ] {
        assert!(problems.iter().any(|problem| problem.contains(part)), "{part}: {problems:#?}");
    }
    assert_eq!(problems.len(), 4, "{problems:#?}");
    let twice = Start::with(&["--zk=zk://a/mesos", "--zk=zk://a/marathon"]).problems();
    assert!(twice[0].contains("to set the flag of Marathon, use `--marathon_zk`"), "{twice:?}");
    let typo = Start::default().variable("MESOS_QUORM", "1").warnings();
    assert!(typo[0].contains("did you mean MESOS_QUORUM?"), "{typo:?}");
}

#[test]
fn flags_that_are_unsafe_to_ignore_prevent_startup() {
    for (name, value) in [
        ("MESOS_AUTHORIZERS", "org_example_Ldap"),
        ("MESOS_HTTP_AUTHENTICATORS", "org_example_Ldap"),
    ] {
        let problems = Start::default().variable(name, value).problems();
        assert_eq!(problems.len(), 1, "{problems:?}");
        assert!(problems[0].contains("cannot be honoured: "), "{problems:?}");
    }
    let secret = Start::default().variable("MARATHON_SSL_KEYSTORE_PASSWORD", "hunter2");
    let problems = secret.problems().join("\n");
    assert!(problems.contains("=***` cannot be honoured: "), "{problems}");
    assert!(!problems.contains("hunter2"), "{problems}");
    let off = Start::default().variable("MESOS_AUTHENTICATE_HTTP_READWRITE", "0");
    assert!(off.warnings().is_empty());
    let agent_start = Start::with(&["--master=127.0.0.1:5050", "--jwt_secret_key=/a"]);
    assert!(problems_of(agent(&agent_start.sources()))[0].contains("makes its own key"));
}

#[test]
fn ignored_flags_are_accepted_with_one_warning_each() {
    let start = Start::with(&["--webui_dir=/a"]).variable("MARATHON_MAX_APPS", "10");
    let warnings = start.warnings();
    assert_eq!(warnings.len(), 2, "{warnings:?}");
    assert!(warnings[0].starts_with("`--webui_dir=/a` has no effect: the consoles are"));
    assert!(warnings[1].starts_with("`MARATHON_MAX_APPS=10` has no effect: "));
}

#[test]
fn a_value_can_be_read_from_a_file() {
    let folder = tempfile::tempdir().unwrap();
    let write = |name: &str, text: &str| {
        fs::write(folder.path().join(name), text).unwrap();
        folder.path().join(name).display().to_string()
    };
    let zk = write("zk", "zk://127.0.0.1:2181/mesos\n");
    let resources = write("resources", "cpus:3;mem:64\n");
    let variables = write("variables", r#"{"LANG": "C.UTF-8"}"#);
    let agent = Start::with(&[
        &format!("--master=file://{zk}"),
        &format!("--resources=file://{resources}"),
        &format!("--executor_environment_variables={variables}"),
        &format!("--work_dir=file://{zk}.d"),
    ])
    .agent();
    assert_eq!(agent.master.addresses(), ["127.0.0.1:5050"]);
    assert_eq!(agent.resources.value, model::Resources::parse("cpus:3;mem:64").unwrap());
    assert_eq!(agent.executor_environment_variables.unwrap().value.0.len(), 1);
    assert_eq!(agent.work_dir, Path::new(&format!("{zk}.d")));
    let missing = Start::with(&["--cluster=file:///no/such"]).problems();
    assert!(missing[0].contains("could not read `/no/such`"), "{missing:?}");
}

#[test]
fn resources_are_accepted_in_every_mesos_format() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("resources");
    let text = r#"[
        {"name": "cpus", "type": "SCALAR", "scalar": {"value": 2}, "role": "web"},
        {"name": "mem", "type": "SCALAR", "scalar": {"value": 64}}
    ]"#;
    fs::write(&path, text).unwrap();
    let path = path.display();
    let expected = model::Resources::parse("cpus(web):2;mem:64").unwrap();
    for given in ["cpus(web):2;mem:64", text, &format!("file://{path}"), &path.to_string()] {
        let start = Start::with(&["--master=127.0.0.1:5050", &format!("--resources={given}")]);
        assert_eq!(start.agent().resources.value, expected, "{given}");
    }
}

#[test]
fn agent_attributes_and_resources_are_read_from_one_file_per_item() {
    let agent = Start::default()
        .file("/etc/mesos/zk", "zk://10.0.0.1:2181/mesos\n")
        .file("/etc/mesos-slave/attributes/rack", "r1\n")
        .file("/etc/mesos-slave/attributes/zone", "west\n")
        .file("/etc/mesos-slave/resources/cpus", "3\n")
        .file("/etc/mesos-slave/?no-switch_user", "")
        .file("/etc/mesos-slave/?cgroups_enable_cfs", "")
        .file("/etc/mesos-slave/hostname.rpmsave", "old")
        .file("/etc/mesos-slave/.hostname.swp", "x")
        .agent();
    assert_eq!(agent.attributes.value, model::Attributes::parse("rack:r1;zone:west").unwrap());
    assert_eq!(agent.resources.value, model::Resources::parse("cpus:3").unwrap());
    assert!(!agent.switch_user && agent.cgroups_enable_cfs);
    assert_eq!(agent.hostname, None);
}

#[test]
fn secrets_are_neither_logged_nor_shown() {
    let config = r#"{"auths": {"registry": {"auth": "c2VjcmV0"}}}"#;
    let start = Start::with(&["--master=zk://user:password@127.0.0.1/mesos", "--docker_config"]);
    let start = Start { args: [start.args, vec![config.to_owned()]].concat(), ..start };
    let read = agent(&start.sources()).unwrap();
    let logged = format!("{:?} {:?}", read.effective_values, read.flags.shown());
    assert!(logged.contains("zk://user:***@127.0.0.1/mesos"), "{logged}");
    assert!(!logged.contains("c2VjcmV0") && !logged.contains("password"), "{logged}");
}

#[test]
fn a_password_that_contains_an_at_sign_is_fully_masked() {
    let start = Start::with(&["--master=zk://user:p@ss@127.0.0.1/mesos"]);
    let logged = format!("{:?}", agent(&start.sources()).unwrap().effective_values);
    assert!(logged.contains("zk://user:***@127.0.0.1/mesos"), "{logged}");
    assert!(!logged.contains("ss@"), "{logged}");
}

#[test]
fn a_file_with_a_negated_name_turns_a_switch_off_unless_it_says_false() {
    let start = || Start::default().file("/etc/mesos/zk", "zk://10.0.0.1:2181/mesos\n");
    for (content, is_on) in [("", false), ("true\n", false), ("1\n", false), ("false\n", true)] {
        let agent = start().file("/etc/mesos-slave/no-switch_user", content).agent();
        assert_eq!(agent.switch_user, is_on, "{content:?}");
    }
}

/// The startup configuration of one of the deployment guide's machines. The files are exactly as printed in the guide.
fn guide(machine: &str) -> Start {
    let root = tempfile::tempdir().unwrap();
    let printed = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../end2end/fixtures/guide");
    copy(&printed.join(machine), root.path());
    Start { root: Some(root), ..Start::default() }
}

fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap() {
        let (source, target) = {
            let entry = entry.unwrap();
            (entry.path(), to.join(entry.file_name()))
        };
        if source.is_dir() {
            copy(&source, &target);
        } else {
            fs::copy(source, target).unwrap();
        }
    }
}

/// Edits the text of every file below a directory.
fn edit(folder: &Path, change: &dyn Fn(&str) -> String) {
    for entry in fs::read_dir(folder).unwrap() {
        let path = entry.unwrap().path();
        if path.is_dir() {
            edit(&path, change);
        } else {
            let text = fs::read_to_string(&path).unwrap();
            fs::write(&path, change(&text)).unwrap();
        }
    }
}

/// Rewrites one of the deployment guide's configuration files so that only the first machine is a master.
fn with_one_master(text: &str) -> String {
    let lines =
        text.lines().filter(|line| !line.starts_with("server.2") && !line.starts_with("server.3"));
    let lines: String = lines.map(|line| format!("{line}\n")).collect();
    let text = lines.replace(",182.48.115.235:2181,182.48.115.236:2181", "");
    if text == "2\n" { "1\n".to_owned() } else { text }
}

#[test]
fn the_guides_files_name_three_masters() {
    let start = guide("master-1");
    assert_only_the_peer_limits_are_ignored(&start);
    let topology = start.master().topology;
    assert_eq!((topology.myid, topology.quorum()), (Some(1), 2));
    assert_eq!(topology.masters[&3].to_string(), "182.48.115.236:2888");
    assert_eq!(guide("slave-1").agent().master.addresses()[2], "182.48.115.236:5050");
}

#[test]
fn an_invalid_list_of_masters_causes_exactly_one_error() {
    let two = "server.1=a:2888:3888\nserver.2=b:2888:3888\n";
    for (args, zoo, hint) in [
        ("--zk=zk://a,b,c/mesos --quorum=1 --myid=1", "", "set it to 2, or list only this master"),
        ("--zk=zk://a,b,c/mesos --quorum=3 --myid=1", "", "which is 3; set it to 2"),
        ("--quorum=2", "", "which is 1; set it to 1"),
        ("--zk=zk://a:1,a:2,c/mesos", "", "two masters would use a:2888"),
        ("--zk=zk://0.0.0.0,b,c/mesos", "", "its real address"),
        ("--zk=zk://a，b/mesos", "", "is not a `HOST`"),
        ("--zk=zk://a,b,c/mesos", two, "list the same masters in both"),
        ("--myid=3", two, "no master with that number"),
        ("--join", "", "needs the list"),
        ("", "server.1=a:1:2\nserver.1=b:1:2\n", "the same number"),
        ("", "server.1=a:1:2:observer\n", "lists only observers"),
    ] {
        let args: Vec<_> = args.split_whitespace().collect();
        let problems = Start::with(&args).file("/etc/zookeeper/conf/zoo.cfg", zoo).problems();
        assert!(matches!(&problems[..], [one] if one.contains(hint)), "{args:?}: {problems:?}");
    }
}

#[test]
fn the_guides_files_are_read_regardless_of_line_endings_and_comments() {
    let as_printed = |text: &str| text.to_owned();
    let with_bom_and_crlf = |text: &str| format!("\u{feff}{}", text.replace('\n', "\r\n"));
    let without_final_newline = |text: &str| text.trim_end().to_owned();
    let with_comments = |text: &str| format!("# 说明\n\n{}   # 说明\n\n", text.trim_end());
    let formats: [&dyn Fn(&str) -> String; 4] =
        [&as_printed, &with_bom_and_crlf, &without_final_newline, &with_comments];
    for reformat in formats {
        let on = |machine: &str| {
            let start = guide(machine);
            edit(start.root.as_ref().unwrap().path(), &|text| reformat(&with_one_master(text)));
            start
        };
        let start = on("master-1").file("/etc/mesos-master/cluster", "demo\n");
        assert_only_the_peer_limits_are_ignored(&start);
        let MasterNode { mesos, marathon, topology, .. } = start.master();
        assert_eq!(mesos.hostname.as_deref(), Some("182.48.115.233"));
        assert_eq!(mesos.cluster.as_deref(), Some("demo"));
        assert_eq!(topology.masters[&1].host, "182.48.115.233");
        let config = marathon.config(mesos.zk.as_ref(), "another");
        assert_eq!(config.hostname, "182.48.115.233");
        assert_eq!(config.master, "zk://182.48.115.233:2181/mesos");
        assert_eq!(config.zk, "zk://182.48.115.233:2181/marathon");

        let agent = on("slave-1").agent();
        assert_eq!(agent.master.addresses(), ["182.48.115.233:5050"]);
        assert_eq!(agent.hostname.as_deref(), Some("182.48.115.237"));
        assert!(agent.containerizers.value.runs_commands);
    }
}

/// These command lines come from the service files of the original Mesos and Marathon packages. Many scripts contain
/// similar lines.
#[test]
fn typical_mesos_and_marathon_command_lines_cause_no_warnings() {
    let start_with = |line: &str| Start::with(&line.split_whitespace().collect::<Vec<_>>());
    let start = start_with(
        "--zk=zk://10.0.0.1:2181/mesos --port=5050 --log_dir=/var/log/mesos --hostname=10.0.0.1 --quorum=1 --work_dir=/var/lib/mesos \
         --marathon_master zk://10.0.0.1:2181/mesos --marathon_zk zk://10.0.0.1:2181/marathon --http_port 8080",
    );
    assert_eq!(start.warnings(), [""; 0]);
    assert_eq!(start.master().mesos.work_dir, Path::new("/var/lib/mesos"));
    let start = start_with(
        "--master=zk://10.0.0.1:2181/mesos --log_dir=/var/log/mesos --containerizers=docker,mesos --executor_registration_timeout=10mins \
         --isolation=cgroups/cpu,cgroups/mem --attributes=rack:a --no-hostname_lookup --work_dir=/var/lib/mesos",
    );
    let read = agent(&start.sources()).unwrap();
    assert_eq!(read.warnings, [""; 0]);
    assert_eq!(read.flags.executor_registration_timeout.0.as_secs(), 600);
}

#[test]
fn standalone_marathon_needs_a_master() {
    assert!(
        problems_of(marathon(&Start::default().sources()))[0].contains("`--master` is missing")
    );
    let start = Start::default().file("/etc/mesos/zk", "zk://a/prod/\n");
    assert_eq!(marathon(&start.sources()).unwrap().flags.master.url().unwrap().path(), "/prod");
}

#[test]
fn help_names_every_flag() {
    let Err(Stop::Answer(help)) = agent(&Start::with(&["--help"]).sources()) else {
        panic!("no help")
    };
    for part in ["--master=VALUE", "--port=VALUE  [5051]", "--switch_user  [true]", "perf_events"] {
        assert!(help.contains(part), "{part}: {help}");
    }
    assert!(help.lines().all(|line| line.len() < 160), "{help}");
    assert!(!help.contains("follow_stdin"), "{help}");
}

/// Regenerates the page if `EKIDEN_BLESS=1` is set.
#[test]
fn the_manuals_page_matches_the_flag_table() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/flags.md");
    let page = help::manual(&[&MASTER, &AGENT]);
    if std::env::var_os("EKIDEN_BLESS").is_some() {
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, &page).unwrap();
    }
    let written = fs::read_to_string(&path).unwrap_or_default();
    assert!(
        written == page,
        "server/docs/flags.md differs from the flag table; regenerate it with `EKIDEN_BLESS=1 cargo nextest run -p ekiden -E 'test(manuals_page)'`"
    );
}

/// Asserts that `initLimit` and `syncLimit` are the only ignored settings in the guide's `zoo.cfg`;
/// `--election_timeout` replaces them.
#[track_caller]
fn assert_only_the_peer_limits_are_ignored(start: &Start) {
    let warnings = start.warnings();
    assert!(
        matches!(&warnings[..], [only] if only.ends_with("no effect: initLimit, syncLimit")),
        "{warnings:?}"
    );
}

#[test]
fn a_chosen_time_out_turns_early_replacement_off_and_the_classic_ones_are_those_of_mesos() {
    use model::roster::Presence::{Lost, Present, Suspect};
    for (args, wanted) in [
        (&[][..], (Lost, 15, 60)),
        (&["--no-early_replacement"], (Suspect, 15, 60)),
        (&["--slave_ping_timeout=3secs"], (Suspect, 15, 60)),
        (&["--agent_reregister_timeout=2mins"], (Suspect, 15, 120)),
        (&["--max_agent_ping_timeouts=10", "--early_replacement"], (Lost, 30, 60)),
        (&["--classic_timeouts"], (Present, 75, 600)),
        (&["--classic_timeouts", "--agent_ping_timeout=10secs"], (Present, 50, 600)),
    ] {
        let mut core = master_core::Config::new(Default::default(), Default::default());
        Start::with(args).master().mesos.set_core(&mut core);
        let (pings, return_time) = (core.agent_timeout(), core.agent_reregister_timeout);
        assert_eq!(
            (core.gravest_presence, pings.as_secs(), return_time.as_secs()),
            wanted,
            "{args:?}"
        );
    }
}
