//! Reruns the command tests under cgroup v2 in an emulated machine, so the host's cgroup version does not matter. The
//! machine boots a Debian kernel, and contains only busybox and this test program.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;
use std::{env, fs};

use tempfile::TempDir;
use tokio::process::Command;

/// Prepares the emulated machine and runs the selected tests.
const INIT: &str = "#!/bin/busybox sh
/bin/busybox mkdir -p /proc /sys /dev /tmp /root /usr/bin
/bin/busybox --install -s /bin
/bin/busybox --install -s /usr/bin
export PATH=/bin HOME=/root
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t devtmpfs dev /dev
mount -t tmpfs tmp /tmp
mount -t cgroup2 none /sys/fs/cgroup
ip link set lo up
echo controllers: $(cat /sys/fs/cgroup/cgroup.controllers)
/it --test-threads=1 commands:: extra_commands:: resized_commands:: volumes:: 2>&1
echo ended with $?
poweroff -f
";
const PASSWD: &str =
    "root:x:0:0:root:/root:/bin/sh\nnobody:x:65534:65534:nobody:/nonexistent:/bin/false\n";
const GROUP: &str = "root:x:0:\nnogroup:x:65534:\n";
const TIMEOUT: Duration = Duration::from_secs(400);

const FOLDER: u32 = 0o40_755;
const PROGRAM: u32 = 0o100_755;
const FILE: u32 = 0o100_644;

#[tokio::test]
async fn the_command_tests_also_pass_under_cgroup_v2() {
    let kernel = env::var("EKIDEN_TEST_KERNEL").expect(
        "EKIDEN_TEST_KERNEL must name a Linux kernel; `cargo xtask test --all` provides one",
    );
    let folder = TempDir::new().expect("a folder");
    let [files, log] = ["files", "console"].map(|name| folder.path().join(name));
    fs::write(&files, build_initramfs().await).expect("the files must be writable");
    let emulator = Command::new("qemu-system-x86_64")
        // With two emulated processors, QEMU is known to hang now and then while Linux boots.
        .args(["-accel", "tcg", "-cpu", "max", "-smp", "1", "-m", "1024"])
        .args(["-display", "none", "-monitor", "none", "-serial", "stdio", "-no-reboot"])
        .args(["-nic", "none", "-kernel", &kernel, "-initrd"])
        .arg(&files)
        .args(["-append", "console=ttyS0 quiet panic=-1"])
        .stdin(Stdio::null())
        .stdout(fs::File::create(&log).expect("the log must be writable"))
        .kill_on_drop(true)
        .status();
    let end = tokio::time::timeout(TIMEOUT, emulator).await;
    let console = fs::read(&log).expect("the log must be readable");
    let console = String::from_utf8_lossy(&console);
    end.unwrap_or_else(|_| panic!("the emulated machine did not stop in time:\n{console}"))
        .expect("Debian's package qemu-system-x86 must be installed");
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

/// Builds the initramfs of the emulated machine.
async fn build_initramfs() -> Vec<u8> {
    let mut archive = Archive::default();
    let this = env::current_exe().expect("the path of this program must be known");
    for library in libraries(&this).await {
        archive.add_with_folders(&library, &fs::read(&library).expect("a library"));
    }
    for folder in ["bin", "etc"] {
        archive.add(folder, FOLDER, b"");
    }
    let busybox =
        fs::read("/bin/busybox").expect("Debian's package busybox-static must be installed");
    archive.add("bin/busybox", PROGRAM, &busybox);
    archive.add("etc/passwd", FILE, PASSWD.as_bytes());
    archive.add("etc/group", FILE, GROUP.as_bytes());
    archive.add("it", PROGRAM, &fs::read(&this).expect("this program must be readable"));
    archive.add("init", PROGRAM, INIT.as_bytes());
    archive.add("TRAILER!!!", 0, b"");
    archive.bytes
}

/// The files that the dynamic linker loads for `program`, including the linker itself.
async fn libraries(program: &Path) -> Vec<PathBuf> {
    let listed = Command::new("ldd").arg(program).output().await.expect("ldd runs");
    let listed = String::from_utf8_lossy(&listed.stdout).into_owned();
    let words = listed.split_whitespace();
    words
        .filter(|word| word.starts_with("/lib") || word.starts_with("/usr/lib"))
        .map(PathBuf::from)
        .collect()
}

/// A cpio archive in the "newc" format.
///
/// Source: the Linux kernel's Documentation/driver-api/early-userspace/buffer-format.rst.
#[derive(Default)]
struct Archive {
    bytes: Vec<u8>,
    count: usize,
}

impl Archive {
    fn add(&mut self, name: &str, mode: u32, data: &[u8]) {
        self.count += 1;
        let (length, name_length) = (data.len(), name.len() + 1);
        let [zero, links] = [0, 1];
        let header = format!(
            "070701{:08X}{mode:08X}{zero:08X}{zero:08X}{links:08X}{zero:08X}{length:08X}{zero:08X}{zero:08X}{zero:08X}{zero:08X}{name_length:08X}{zero:08X}",
            self.count
        );
        self.bytes.extend(header.as_bytes());
        self.bytes.extend(name.as_bytes());
        self.bytes.push(0);
        self.align();
        self.bytes.extend(data);
        self.align();
    }

    fn add_with_folders(&mut self, path: &Path, data: &[u8]) {
        let name = |path: &Path| path.display().to_string().trim_start_matches('/').to_owned();
        let mut parents: Vec<&Path> = path.ancestors().skip(1).collect();
        parents.reverse();
        for folder in parents.into_iter().filter(|folder| folder.parent().is_some()) {
            self.add(&name(folder), FOLDER, b"");
        }
        self.add(&name(path), PROGRAM, data);
    }

    fn align(&mut self) {
        self.bytes.resize(self.bytes.len().next_multiple_of(4), 0);
    }
}
