//! Settings with which the originals start, as their packages and configuration tools write them.

use super::*;

const THREE: &str = "zk://10.0.0.1:2181,10.0.0.2:2181,10.0.0.3:2181/mesos";

#[test]
fn the_names_of_the_start_script_set_flags() {
    let start = Start::default()
        .file("etc/mesos/zk", "zk://localhost:2181/mesos")
        .file("etc/default/mesos", &format!("ZK=\"{THREE}\"\nMASTER=$ZK\nIP=10.0.0.1\nLOGS=/var/log/mesos\nULIMIT=\"-n 8192\"\n"))
        .file("etc/default/mesos-master", "PORT=5055\r\nCLUSTER=shop\r\nexport MESOS_QUORUM=\"2\"\r\nexport MESOS_HOSTNAME=first\r\n")
        .file("etc/default/mesos-agent", "ISOLATION=cgroups/cpu\n");
    assert_eq!(start.warnings(), [""; 0]);
    let MasterNode { mesos, topology, .. } = start.master();
    assert_eq!((topology.masters.len(), mesos.quorum, mesos.port), (3, Some(2), 5055));
    assert_eq!(
        (mesos.cluster.as_deref(), mesos.hostname.as_deref()),
        (Some("shop"), Some("first"))
    );
    assert_eq!((mesos.ip, mesos.log_dir), ("10.0.0.1".parse().ok(), Some("/var/log/mesos".into())));
    let agent = start.agent();
    assert_eq!((agent.master.addresses().len(), agent.port), (3, 5051));
    assert_eq!(agent.shown()["isolation"], "cgroups/cpu");
}

#[test]
fn the_files_of_the_original_package_change_nothing() {
    let start = Start::default()
        .file("etc/mesos/zk", THREE)
        .file("etc/default/mesos-master", "PORT=5050\nZK=`cat /etc/mesos/zk`\n")
        .file("etc/mesos-master/port", "5055")
        .file("etc/mesos-master/?no-logger", "");
    assert_eq!(start.warnings(), [""; 0]);
    assert_eq!((start.master().topology.masters.len(), start.master().mesos.port), (3, 5055));
}

#[test]
fn a_line_without_effect_gets_one_warning_that_names_it() {
    for line in
        ["IP=$(hostname -i)", "ulimit -c 0", "export MESOS_QUORM=2", "export GLOG_v=1", "MASTER=a"]
    {
        let start = Start::default().file("etc/default/mesos-master", &format!("\n# a\n{line}\n"));
        let [warning] = start.warnings().try_into().expect(line);
        assert!(
            warning.starts_with("line 3 of ") && warning.contains("mesos-master has no effect"),
            "{warning}"
        );
    }
    let loaded =
        Start::default().file("etc/default/mesos", "RUST_LOG=debug").variable("RUST_LOG", "debug");
    assert_eq!(loaded.warnings(), [""; 0]);
}

#[test]
fn the_agents_folder_may_have_either_name() {
    let start = Start::with(&["--master=a"])
        .file("etc/mesos-agent/attributes", "rack:b")
        .file("etc/mesos-agent/port", "1")
        .file("etc/mesos-slave/port", "2");
    assert_eq!((start.agent().shown()["attributes"].as_str(), start.agent().port), ("rack:b", 2));
    let [warning] = agent(&start.sources()).unwrap().warnings.try_into().unwrap();
    assert!(warning.contains("mesos-agent/port has no effect"), "{warning}");
    let [problem] = Start::default()
        .file("etc/marathon/conf/http_credentials/a", "a:b")
        .problems()
        .try_into()
        .unwrap();
    assert!(problem.contains("is a directory"), "{problem}");
}

#[test]
fn text_in_another_encoding_is_harmless_in_a_comment_and_named_in_a_value() {
    let start = Start::default()
        .file("etc/mesos-master/cluster", "")
        .file("etc/zookeeper/conf/zoo.cfg", "");
    let write = |path: &str, bytes: &[u8]| {
        fs::write(start.root.as_ref().unwrap().path().join(path), bytes).unwrap()
    };
    write("etc/zookeeper/conf/zoo.cfg", b"# \xcb\xb5\xc3\xf7\nclientPort=2182\n");
    write("etc/mesos-master/cluster", b"# caf\xe9\nshop");
    assert_eq!(start.warnings(), [""; 0]);
    assert_eq!(start.master().zookeeper.options_of(1).port, Some(2182));
    write("etc/mesos-master/cluster", b"caf\xe9");
    let [warning] = start.warnings().try_into().unwrap();
    assert!(warning.contains("mesos-master/cluster: the value is not UTF-8"), "{warning}");
}

#[test]
fn one_master_may_use_three_zookeepers_elsewhere() {
    let topology = Start::with(&[&format!("--zk={THREE}"), "--quorum=1"]).master().topology;
    assert_eq!(topology.peer_discovery.unwrap().founders, 1);
}

#[test]
fn a_server_may_list_itself_as_a_wildcard() {
    let zoo =
        "server.1=10.0.0.1:2888:3888\nserver.2=0.0.0.0:2888:3888\nserver.3=10.0.0.3:2888:3888\n";
    for arg in [&format!("--zk={THREE}"), "--ip=10.0.0.2"] {
        let topology =
            Start::with(&[arg]).file("etc/zookeeper/conf/zoo.cfg", zoo).master().topology;
        assert_eq!(topology.masters[&2].to_string(), "10.0.0.2:2888");
    }
}

#[test]
fn name_servers_for_commands_cause_a_warning() {
    let dns =
        r#"--default_container_dns={"mesos": [{"network_mode": "CNI", "dns": {}}], "docker": []}"#;
    let [warning] =
        agent(&Start::with(&["--master=a", dns]).sources()).unwrap().warnings.try_into().unwrap();
    assert!(warning.starts_with("`mesos` in `--default_container_dns` has no effect"), "{warning}");
}

#[test]
fn a_balancer_finds_the_masters_where_agents_do() {
    let urls =
        |start: Start| lb(&start.file("etc/mesos/zk", THREE).sources()).unwrap().flags.marathon.0;
    assert_eq!(urls(Start::default())[2..], ["http://10.0.0.3:8080", "http://127.0.0.1:8080"]);
    assert_eq!(urls(Start::with(&["--marathon=http://a:1"])), ["http://a:1"]);
}
