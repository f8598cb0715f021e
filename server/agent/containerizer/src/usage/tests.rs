//! Tests usage measurement, both from files in the kernel's formats and while the engine is not responding.

use tempfile::TempDir;

use super::*;
use crate::DockerConfig;

fn cgroup(files: &[(&str, &str)]) -> ResourceStatistics {
    let folder = TempDir::new().unwrap();
    for (name, text) in files {
        std::fs::write(folder.path().join(name), format!("{text}\n")).unwrap();
    }
    cgroups::read(&[folder.path().to_owned()])
}

#[test]
fn both_versions_of_cgroups_give_the_same_numbers() {
    let v1 = cgroup(&[
        ("cpuacct.stat", "user 150\nsystem 25"),
        ("cpu.stat", "nr_periods 9\nthrottled_time 500000000"),
        ("cpu.cfs_quota_us", "50000"),
        ("cpu.cfs_period_us", "100000"),
        ("memory.stat", "rss 1\ntotal_rss_huge 2\ntotal_rss 30\ntotal_cache 40\ntotal_swap 5"),
        ("memory.usage_in_bytes", "80"),
        ("memory.limit_in_bytes", "4096"),
    ]);
    let v2 = cgroup(&[
        ("cpu.stat", "user_usec 1500000\nsystem_usec 250000\nnr_periods 9\nthrottled_usec 500000"),
        ("cpu.max", "50000 100000"),
        ("memory.stat", "anon 30\nfile 40"),
        ("memory.swap.current", "5"),
        ("memory.current", "80"),
        ("memory.max", "4096"),
    ]);
    assert_eq!(v1, v2);
    assert_eq!((v2.cpus_user_time_secs, v2.cpus_limit), (Some(1.5), Some(0.5)));
    assert_eq!((v2.mem_rss_bytes, v2.mem_limit_bytes), (Some(30), Some(4_096)));
}

#[test]
fn missing_files_and_absent_limits_are_left_out() {
    let v1 = [("cpu.cfs_quota_us", "-1"), ("memory.limit_in_bytes", "9223372036854771712")];
    let v2 = [("cpu.max", "max 100000"), ("memory.max", "max")];
    assert_eq!(cgroup(&v1), ResourceStatistics::default());
    assert_eq!(cgroup(&v2), ResourceStatistics::default());
}

#[test]
fn only_a_containers_own_cgroups_are_read() {
    let mounts = "1 0 0:1 /outer /c/cpu rw shared:4 - cgroup cgroup rw,cpu,cpuacct\n\
                  2 0 0:2 / /c/memory rw - cgroup cgroup rw,memory\n\
                  3 0 0:3 / /c/unified rw - cgroup2 cgroup2 rw";
    let membership = "2:cpu,cpuacct:/outer/ab12\n1:memory:/all\n0::/docker-ab12.scope/init.scope";
    assert_eq!(
        cgroups::folders(mounts, membership, "ab12"),
        ["/c/cpu/ab12", "/c/unified/docker-ab12.scope"].map(PathBuf::from)
    );
    assert!(Location::of_container(&"ab12".repeat(16), std::process::id(), false).is_none());
}

#[test]
fn without_cgroups_a_command_is_the_sum_of_its_executors_descendants() {
    let mut processes = procfs::Processes::default();
    for (pid, parent) in [(10, 1), (11, 10), (12, 11), (13, 1)] {
        processes.add(pid, &format!("{pid} (a) b) S {parent} 0 0 0 0 0 0 0 0 0 100 0 50 0 20 0 3"));
    }
    let mut found = ResourceStatistics { mem_rss_bytes: Some(7), ..Default::default() };
    processes.fill_in(10, Kind::Process, &mut found);
    assert_eq!((found.processes, found.threads), (Some(2), Some(6)));
    assert_eq!((found.cpus_user_time_secs, found.mem_rss_bytes), (Some(3.5), Some(7)));
}

#[test]
fn traffic_on_the_loopback_does_not_count() {
    let row = "100 2 0 0 0 0 0 0 300 4 0 0 0 0 0 0";
    let mut found = ResourceStatistics::default();
    procfs::add_traffic(&format!("face |bytes\n  lo: {row}\neth0: {row}\neth1:{row}"), &mut found);
    assert_eq!((found.net_rx_bytes, found.net_tx_packets), (Some(200), Some(8)));
}

#[test]
fn a_machines_traffic_is_counted_once() {
    let row = "100 2 0 0 0 0 0 0 300 4 0 0 0 0 0 0";
    let table =
        ["lo", "eno1", "eno2", "eth0", "docker0"].map(|name| format!("{name}: {row}\n")).concat();
    assert_eq!(procfs::outside_traffic(&table, |name| name.starts_with("eno")), Some([200, 600]));
    assert_eq!(procfs::outside_traffic(&table, |_| false), Some([100, 300]));
}

#[test]
fn the_working_set_leaves_out_inactive_files() {
    for (name, statistics) in [
        ("memory.usage_in_bytes", "inactive_file 1\ntotal_inactive_file 30"),
        ("memory.current", "inactive_file 30"),
    ] {
        let folder = TempDir::new().unwrap();
        std::fs::write(folder.path().join(name), "80").unwrap();
        std::fs::write(folder.path().join("memory.stat"), statistics).unwrap();
        assert_eq!(cgroups::working_set(&[folder.path().to_owned()]), Some(50));
    }
}

#[tokio::test]
async fn known_containers_are_measured_while_the_engine_hangs() {
    let folder = TempDir::new().unwrap();
    let socket = folder.path().join("engine.sock");
    let _silent = tokio::net::UnixListener::bind(&socket).unwrap();
    let docker = Docker::new(DockerConfig { socket, ..DockerConfig::default() });
    let mut meter = Meter::new(Some(docker), None);
    let root = Identity::of(std::process::id()).unwrap();
    let known = Location { root, cgroups: Vec::new(), network: None };
    let name = |number: u32| ContainerName::parse(&format!("mesos-{number}")).unwrap();
    meter.located.insert(name(7), known);
    let names = (0..500).map(name).collect();
    let measuring = meter.measure(names, Timestamp::default);
    let measured = tokio::time::timeout(LOCATE_TIMEOUT * 10, measuring).await.unwrap();
    assert_eq!(measured.len(), 1);
    assert!(measured[&name(7)].statistics.mem_rss_bytes > Some(0));
}
