//! Reruns the command tests under cgroup v2 in an emulated machine, so the host's cgroup version does not matter. The
//! machine boots a Debian kernel, and contains only busybox and this test program.

use fixtures::emulator::Machine;

const INIT: &str = "mount -t cgroup2 none /sys/fs/cgroup
echo controllers: $(cat /sys/fs/cgroup/cgroup.controllers)
/it --test-threads=1 commands:: extra_commands:: resized_commands:: volumes:: 2>&1";

#[test]
fn the_command_tests_also_pass_under_cgroup_v2() {
    let console = Machine::default().run(INIT);
    let controllers = console.lines().find_map(|line| line.split_once("controllers: "));
    let controllers =
        controllers.unwrap_or_else(|| panic!("the emulated machine did not boot:\n{console}")).1;
    for needed in ["cpu", "memory", "pids"] {
        assert!(controllers.split_whitespace().any(|name| name == needed), "{controllers}");
    }
    assert!(console.contains("ended with 0"), "{console}");
    assert!(console.contains("exceeding_the_memory_limit_kills_the_whole_command"), "{console}");
    assert!(console.contains("a_commands_limits_follow_each_resize"), "{console}");
}
