//! Tests against both this machine's real cgroup hierarchies and fake ones.

use super::*;

#[test]
fn each_v1_controller_is_used_once() {
    let mounts = "cgroup /sys/fs/cgroup/cpu,cpuacct cgroup rw,nosuid,cpu,cpuacct 0 0\n\
                  cgroup /sys/fs/cgroup/memory cgroup rw,memory 0 0\n\
                  cgroup /elsewhere/memory cgroup rw,memory 0 0\n\
                  cgroup /sys/fs/cgroup/systemd cgroup rw,name=systemd 0 0\n\
                  cgroup2 /nowhere/unified cgroup2 rw 0 0\n\
                  proc /proc proc rw 0 0\n";
    let one = |mount: &str, controller| Hierarchy::One { mount: mount.into(), controller };
    let expected =
        [one("/sys/fs/cgroup/cpu,cpuacct", "cpu"), one("/sys/fs/cgroup/memory", "memory")];
    assert_eq!(hierarchies(mounts), expected);
}

#[test]
fn the_unified_hierarchy_is_used_only_if_it_has_the_memory_controller() {
    let folder = tempfile::tempdir().unwrap();
    let mounts = format!("cgroup2 {} cgroup2 rw 0 0\n", folder.path().display());
    assert_eq!(hierarchies(&mounts), []);
    fs::write(folder.path().join("cgroup.controllers"), "cpu io memory\n").unwrap();
    assert_eq!(hierarchies(&mounts), [Hierarchy::Two { mount: folder.path().to_owned() }]);
}

/// The version 2 hierarchy of this machine, whichever controllers it has.
fn unified() -> Hierarchy {
    let mounts = fs::read_to_string("/proc/self/mounts").unwrap();
    let mut lines = mounts.lines().map(|line| line.split(' ').collect::<Vec<_>>());
    let mount = lines.find(|fields| fields.get(2) == Some(&"cgroup2"));
    let mount = mount.expect("this test needs a cgroup hierarchy of version 2");
    Hierarchy::Two { mount: PathBuf::from(mount[1]) }
}

#[test]
fn limits_are_set_for_the_controllers_that_the_unified_hierarchy_has() {
    // Create two ancestor cgroups that only this test uses, and check those. The shared `ekiden` cgroup cannot be
    // checked, because other tests overwrite its memory protection.
    let parent = PathBuf::from(format!("ekiden/test-unified-{}/agent", std::process::id()));
    let cgroups = Cgroups { hierarchies: vec![unified()], parent };
    let spec = ProcessSpec {
        name: "process-S0.c".to_owned(),
        program: String::new(),
        arguments: Vec::new(),
        environment: Vec::new(),
        user: None,
        sandbox: String::new(),
        cpu_shares: 1_024,
        cpu_quota: Some(50_000),
        memory_bytes: Some(64 << 20),
        memory_reservation_bytes: Some(32 << 20),
        max_processes: Some(7),
        volumes: Vec::new(),
        limits: Vec::new(),
        surroundings: Default::default(),
    };
    let created = cgroups.make(&spec).unwrap();
    let folder = created.folders[0].clone();
    let controllers = controllers_of(&folder);
    for (controller, file, expected) in [
        ("cpu", "cpu.max", "50000 100000"),
        ("cpu", "cpu.weight", "100"),
        ("memory", "memory.max", "67108864"),
        ("memory", "memory.low", "33554432"),
        ("pids", "pids.max", "7"),
    ] {
        let text = fs::read_to_string(folder.join(file)).ok();
        let expected = controllers.iter().any(|it| it == controller).then_some(expected);
        assert_eq!(text.as_deref().map(str::trim), expected, "{file}");
    }
    assert_eq!(created.memory.is_some(), controllers.iter().any(|it| it == "memory"));
    // The command's memory protection has no effect unless its parent cgroups are protected too.
    for ancestor in folder.ancestors().skip(1).take(2) {
        let memory_low = fs::read_to_string(ancestor.join("memory.low")).ok();
        assert_eq!(memory_low.is_some_and(|text| text.trim() != "0"), created.memory.is_some());
    }
    let mut command = std::process::Command::new("/bin/sleep").arg("1000").spawn().unwrap();
    fs::write(folder.join("cgroup.procs"), command.id().to_string()).unwrap();
    assert_eq!(cgroups.processes(&spec.name), [command.id()]);
    command.kill().unwrap();
    command.wait().unwrap();
    assert!(cgroups.processes(&spec.name).is_empty());
    cgroups.remove(&spec.name).unwrap();
    assert!(!folder.parent().unwrap().exists());
    fs::remove_dir(folder.ancestors().nth(2).unwrap()).unwrap();
}

#[test]
fn shares_keep_their_proportions_as_weights() {
    assert_eq!([weight(0), weight(2), weight(1_024), weight(262_144)], [1, 1, 100, 10_000]);
    assert!(weight(102) < weight(512) && weight(512) < weight(1_024));
}

#[test]
fn without_a_writable_cgroup_there_are_no_limits() {
    let mounts = "cgroup /nowhere/memory cgroup rw,memory 0 0\n";
    let cgroups = Cgroups::from_mounts(mounts, "agent");
    assert_eq!(cgroups.hierarchies, []);
    assert!(cgroups.processes("x").is_empty());
    let limits = Limits {
        cpu_shares: 2,
        cpu_quota: None,
        memory_bytes: Some(1 << 30),
        memory_reservation_bytes: None,
    };
    cgroups.resize("x", limits).unwrap();
}
