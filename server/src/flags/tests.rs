mod security;
mod table;

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use clap::CommandFactory as _;
use tempfile::TempDir;

use super::*;

/// Arguments, variables and files for one program start. The files are in a separate root directory.
#[derive(Default)]
struct Start {
    words: Vec<String>,
    variables: Vec<(String, String)>,
    root: Option<TempDir>,
}

impl Start {
    fn with(words: &[&str]) -> Self {
        let words = words.iter().map(|word| (*word).to_owned()).collect();
        Self { words, ..Self::default() }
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
        Sources { words: self.words.clone(), variables }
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
    let Command::Master(words) = cli.unwrap().command else { panic!("another subcommand") };
    assert_eq!(words.words[..3], ["--ip=127.0.0.1", "--help", "-x"]);
}

#[test]
fn every_flag_of_the_originals_has_a_row() {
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
fn a_name_leads_to_one_flag() {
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
fn the_packaged_settings_start_a_master_and_an_agent_for_this_machine_alone() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("packaging/root").display().to_string();
    let variables = vec![("EKIDEN_CONFIG_ROOT".to_owned(), root)];
    let sources = Sources { words: Vec::new(), variables };
    let master = *master(&sources).unwrap().flags;
    assert_eq!(master.mesos.zk.as_ref().unwrap().servers()[0].host, "localhost");
    assert_eq!((master.mesos.ip, &master.mesos.hostname), (None, &None));
    let agent = *agent(&sources).unwrap().flags;
    assert_eq!(agent.master.addresses(), ["localhost:5050"]);
    assert_eq!((agent.ip, &agent.hostname), (None, &None));
}

#[test]
fn the_defaults_are_those_of_the_cores() {
    let node = Start::default().master();
    let config = node.marathon.config(None, "127.0.0.1");
    assert_eq!(config.core, marathon_core::Settings::default());
    let mut core = master_core::Config::new(Default::default(), Default::default());
    let default = format!("{core:?}");
    node.mesos.set_core(&mut core);
    assert_eq!(format!("{core:?}"), default);
    let agent = Start::with(&["--master=127.0.0.1:5050"]).agent();
    assert_eq!(agent.max_processes_per_task, agent_core::Settings::MAX_PROCESSES);
    assert_eq!(agent.sandbox_directory.value.0, agent_core::Settings::SANDBOX_MOUNT);
    assert_eq!(agent.executor_shutdown_grace_period.0, agent_core::Settings::KILL_GRACE);
    assert!(agent.warnings().is_empty());
}

#[test]
fn the_flags_for_allocation_and_drains_reach_the_core() {
    let words = "--roles=web --weights=web=2 --offer_timeout=7secs --drain_timeout=8secs --agent_removal_rate_limit=2/18secs";
    let mut core = master_core::Config::new(Default::default(), Default::default());
    Start::with(&Vec::from_iter(words.split(' '))).master().mesos.set_core(&mut core);
    let times = [core.offer_timeout, Some(core.drain_timeout), core.removal_interval];
    assert_eq!(times.map(|time| time.unwrap().as_secs()), [7, 8, 9]);
    assert!(core.roles.unwrap().iter().any(|role| role.to_string() == "web"));
    assert_eq!(Vec::from_iter(core.weights.keys().map(ToString::to_string)), ["web"]);
}

#[test]
fn the_command_line_beats_the_environment_and_that_the_files() {
    let start = |words: &[&str]| {
        Start::with(words)
            .file("/etc/mesos-master/cluster", "of the files\n")
            .file("/etc/mesos-master/port", "5151\n")
            .file("/etc/mesos-master/max_completed_frameworks", "7\n")
            .variable("MESOS_CLUSTER", "of the environment")
            .variable("MESOS_PORT", "5252")
    };
    let flags = start(&["--cluster=of the words"]).master().mesos;
    assert_eq!(flags.cluster.as_deref(), Some("of the words"));
    assert_eq!((flags.port, flags.max_completed_frameworks), (5252, 7));
    let read = master(&start(&["--cluster=of the words"]).sources()).unwrap();
    let told = read.in_force.join("\n");
    for part in [
        "flags from files: `7` in ",
        "flags from the command line: `--cluster=of the words`",
        "`MESOS_PORT=5252`",
        "flags at their defaults: --hostname_lookup=false --peer_port=2888",
    ] {
        assert!(told.contains(part), "{part}: {told}");
    }
}

#[test]
fn flags_are_taken_in_each_spelling_of_the_originals() {
    let agent = |words: &[&str]| {
        let words: Vec<_> = words.iter().copied().chain(["--master", "127.0.0.1:5050"]).collect();
        Start::with(&words).agent()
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
fn older_behaviour_is_switched_on_or_said_to_be_gone() {
    let start = Start::with(&["--deprecated_features=text_plain_tasks,marathon_1_4_fields,other"]);
    let node = start.master();
    assert!(node.marathon.config(None, "127.0.0.1").core.old_app_form);
    let warnings = start.warnings();
    assert_eq!(warnings.len(), 1, "{warnings:?}");
    assert!(warnings[0].contains("`--deprecated_features=other` has no effect"), "{warnings:?}");
}

#[test]
fn all_problems_are_told_at_once_with_their_cure() {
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
fn what_would_be_unsafe_to_leave_out_keeps_the_program_from_starting() {
    for (name, value) in [
        ("MESOS_AUTHORIZERS", "org_example_Ldap"),
        ("MESOS_HTTP_AUTHENTICATORS", "org_example_Ldap"),
    ] {
        let problems = Start::default().variable(name, value).problems();
        assert_eq!(problems.len(), 1, "{problems:?}");
        assert!(problems[0].contains("cannot be honoured: "), "{problems:?}");
        assert!(!problems[0].contains("secret`"), "{problems:?}");
    }
    let off = Start::default().variable("MESOS_AUTHENTICATE_HTTP_READWRITE", "0");
    assert!(off.warnings().is_empty());
    let of_agent = Start::with(&["--master=127.0.0.1:5050", "--authenticate_http_executors"]);
    assert!(problems_of(agent(&of_agent.sources()))[0].contains("no executor API"));
}

#[test]
fn what_has_no_effect_is_said_once_and_taken() {
    let start = Start::with(&["--webui_dir=/a"]).variable("MARATHON_MAX_APPS", "10");
    let warnings = start.warnings();
    assert_eq!(warnings.len(), 2, "{warnings:?}");
    assert!(warnings[0].starts_with("`--webui_dir=/a` has no effect: the consoles are"));
    assert!(warnings[1].starts_with("`MARATHON_MAX_APPS=10` has no effect: "));
}

#[test]
fn a_value_may_lie_in_a_file() {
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
fn resources_are_taken_in_each_form_of_the_original() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("resources");
    let text = r#"[
        {"name": "cpus", "type": "SCALAR", "scalar": {"value": 2}, "role": "web"},
        {"name": "mem", "type": "SCALAR", "scalar": {"value": 64}}
    ]"#;
    fs::write(&path, text).unwrap();
    let path = path.display();
    let wanted = model::Resources::parse("cpus(web):2;mem:64").unwrap();
    for given in ["cpus(web):2;mem:64", text, &format!("file://{path}"), &path.to_string()] {
        let start = Start::with(&["--master=127.0.0.1:5050", &format!("--resources={given}")]);
        assert_eq!(start.agent().resources.value, wanted, "{given}");
    }
}

#[test]
fn the_agents_folders_hold_one_file_for_each_item() {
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
    let start = Start { words: [start.words, vec![config.to_owned()]].concat(), ..start };
    let read = agent(&start.sources()).unwrap();
    let told = format!("{:?} {:?}", read.in_force, read.flags.shown());
    assert!(told.contains("zk://user:***@127.0.0.1/mesos"), "{told}");
    assert!(!told.contains("c2VjcmV0") && !told.contains("password"), "{told}");
}

#[test]
fn a_password_that_contains_an_at_sign_is_not_logged_either() {
    let start = Start::with(&["--master=zk://user:p@ss@127.0.0.1/mesos"]);
    let told = format!("{:?}", agent(&start.sources()).unwrap().in_force);
    assert!(told.contains("zk://user:***@127.0.0.1/mesos"), "{told}");
    assert!(!told.contains("ss@"), "{told}");
}

#[test]
fn a_file_whose_name_turns_a_switch_off_does_so_unless_it_says_false() {
    let start = || Start::default().file("/etc/mesos/zk", "zk://10.0.0.1:2181/mesos\n");
    for (content, is_on) in [("", false), ("true\n", false), ("1\n", false), ("false\n", true)] {
        let agent = start().file("/etc/mesos-slave/no-switch_user", content).agent();
        assert_eq!(agent.switch_user, is_on, "{content:?}");
    }
}

/// The startup configuration of a machine in the deployment guide, with the files exactly as the guide prints them.
fn guide(machine: &str) -> Start {
    let root = tempfile::tempdir().unwrap();
    let printed = Path::new(env!("CARGO_MANIFEST_DIR")).join("../end2end/fixtures/guide");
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

/// The guide's files for a cluster in which only the first machine is a master.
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
fn an_impossible_list_of_masters_is_refused_in_one_sentence() {
    let two = "server.1=a:2888:3888\nserver.2=b:2888:3888\n";
    for (words, zoo, cure) in [
        ("--zk=zk://a,b,c/mesos --quorum=1", "", "which is 3; set it to 2"),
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
        let words: Vec<_> = words.split_whitespace().collect();
        let problems = Start::with(&words).file("/etc/zookeeper/conf/zoo.cfg", zoo).problems();
        assert!(matches!(&problems[..], [one] if one.contains(cure)), "{words:?}: {problems:?}");
    }
}

#[test]
fn the_guides_files_start_one_master_and_its_agent_however_they_were_saved() {
    let as_printed = |text: &str| text.to_owned();
    let by_another_system = |text: &str| format!("\u{feff}{}", text.replace('\n', "\r\n"));
    let without_an_end = |text: &str| text.trim_end().to_owned();
    let with_remarks = |text: &str| format!("# 说明\n\n{}   # 说明\n\n", text.trim_end());
    let saved: [&dyn Fn(&str) -> String; 4] =
        [&as_printed, &by_another_system, &without_an_end, &with_remarks];
    for save in saved {
        let on = |machine: &str| {
            let start = guide(machine);
            edit(start.root.as_ref().unwrap().path(), &|text| save(&with_one_master(text)));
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

/// Command lines from the service files of the original packages; many scripts contain lines like these.
#[test]
fn start_lines_of_the_originals_are_taken_without_a_word() {
    let words = |line: &str| Start::with(&line.split_whitespace().collect::<Vec<_>>());
    let start = words(
        "--zk=zk://10.0.0.1:2181/mesos --port=5050 --log_dir=/var/log/mesos --hostname=10.0.0.1 --quorum=1 --work_dir=/var/lib/mesos \
         --marathon_master zk://10.0.0.1:2181/mesos --marathon_zk zk://10.0.0.1:2181/marathon --http_port 8080",
    );
    assert_eq!(start.warnings(), [""; 0]);
    assert_eq!(start.master().mesos.work_dir, Path::new("/var/lib/mesos"));
    let start = words(
        "--master=zk://10.0.0.1:2181/mesos --log_dir=/var/log/mesos --containerizers=docker,mesos --executor_registration_timeout=10mins \
         --isolation=cgroups/cpu,cgroups/mem --attributes=rack:a --no-hostname_lookup --work_dir=/var/lib/mesos",
    );
    let read = agent(&start.sources()).unwrap();
    assert_eq!(read.warnings, [""; 0]);
    assert_eq!(read.flags.executor_registration_timeout.0.as_secs(), 600);
}

#[test]
fn marathon_alone_needs_a_master() {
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
fn the_manuals_page_is_the_table() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("docs/flags.md");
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

/// Asserts that only `initLimit` and `syncLimit` in the guide's `zoo.cfg` are ignored; `--election_timeout` replaces
/// them.
#[track_caller]
fn assert_only_the_peer_limits_are_ignored(start: &Start) {
    let warnings = start.warnings();
    assert!(
        matches!(&warnings[..], [only] if only.ends_with("no effect: initLimit, syncLimit")),
        "{warnings:?}"
    );
}
