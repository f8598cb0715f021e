//! Hosts without systemd that are set up with `ekiden init` and `ekiden join`.
//!
//! Each is a network namespace with its own settings and data. They share a switch that has no route out.

use std::{fs, net::Ipv4Addr, os::unix::fs::PermissionsExt as _, path::PathBuf, process::Stdio};

use anyhow::{Context as _, Result, ensure};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;
use tokio::process::{Child, ChildStdin, Command};

use crate::{cluster::STEADY_ELECTION_TIMEOUT, commands, isolated_machine::IsolatedMachine};

/// The network 192.0.2.0/24.
#[derive(Debug)]
pub struct Switch(IsolatedMachine);

/// A host, on which only commands can run. Dropping it destroys it.
#[derive(Debug)]
pub struct Host {
    processes: Vec<Service>,
    /// The standard inputs of services that were restarted. What those have left running follows them.
    inputs: Vec<ChildStdin>,
    /// Its namespace and its files.
    pub machine: IsolatedMachine,
}

#[derive(Debug)]
struct Service {
    name: String,
    line: String,
    child: Child,
}

impl Switch {
    /// A network without hosts.
    pub async fn start() -> Result<Self> {
        let machine = IsolatedMachine::start(&[]).await?;
        machine.run("ip link add switch up type bridge").await?;
        Ok(Self(machine))
    }

    /// Connects the namespace of the process `pid` as 192.0.2.`last`.
    pub async fn connect(&self, pid: u32, last: u8) -> Result<()> {
        let inside = format!("nsenter --net=/proc/{pid}/ns/net ip");
        let script = format!(
            "ip link add p{pid} master switch up type veth peer name eth0 netns {pid}
             {inside} address add 192.0.2.{last}/24 dev eth0; {inside} link set eth0 up"
        );
        self.0.run(&script).await
    }

    /// Pulls the cable of a host, or puts it back.
    pub async fn set_plugged(&self, host: &Host, is_plugged: bool) -> Result<()> {
        let state = if is_plugged { "up" } else { "down" };
        self.0.run(&format!("ip link set p{} {state}", host.machine.pid())).await
    }

    /// A new host at 192.0.2.`last`.
    pub async fn host(&self, last: u8) -> Result<Host> {
        let host = Host {
            processes: Vec::new(),
            inputs: Vec::new(),
            machine: IsolatedMachine::start(&[]).await?,
        };
        self.connect(host.machine.pid(), last).await?;
        // The engine of the real machine would start containers outside of the namespace.
        host.write("etc/mesos-slave/docker_socket", "/nowhere")?;
        host.keep_wireguard_apart()?;
        Ok(host)
    }
}

impl Host {
    /// Writes a file below the host's root, and returns its path.
    pub fn write(&self, name: &str, text: &str) -> Result<PathBuf> {
        let path = self.machine.path(name);
        fs::create_dir_all(path.parent().context("the file has no folder")?)?;
        Ok(fs::write(&path, text).map(|()| path)?)
    }

    /// `wireguard-go` has a socket in `/run` that is named after the host's address, and other tests have the same addresses.
    fn keep_wireguard_apart(&self) -> Result<()> {
        let sockets = self.machine.path("run/wireguard");
        fs::create_dir_all(&sockets)?;
        fs::create_dir_all("/run/wireguard")?;
        for name in ["wg", "wireguard-go"] {
            let inside = format!(
                r#"/bin/mount --bind {} /run/wireguard && exec /usr/bin/{name} "$@""#,
                sockets.display()
            );
            let script = format!(
                "#!/bin/sh\nexec /usr/bin/unshare --mount /bin/sh -c '{inside}' sh \"$@\"\n"
            );
            fs::set_permissions(
                self.write(&format!("bin/{name}"), &script)?,
                fs::Permissions::from_mode(0o755),
            )?;
        }
        Ok(())
    }

    /// Makes the cluster that this host founds keep its leaders on a busy machine.
    pub fn set_steady(&self) -> Result<()> {
        self.write("etc/mesos-master/election_timeout", STEADY_ELECTION_TIMEOUT).map(drop)
    }

    /// Runs a line in a shell that has `ekiden`. Returns whether it succeeded, its output and its errors.
    pub async fn attempt(&self, line: &str) -> Result<(bool, String, String)> {
        let output = self.shell(line)?.stdin(Stdio::null()).output().await?;
        Ok((
            output.status.success(),
            String::from_utf8(output.stdout)?,
            String::from_utf8(output.stderr)?,
        ))
    }

    /// The output of a line that has to succeed.
    pub async fn run(&self, line: &str) -> Result<String> {
        let (is_success, output, errors) = self.attempt(line).await?;
        ensure!(is_success, "`{line}`: {output}{errors}");
        Ok(output)
    }

    /// The same with `--json`.
    pub async fn json(&self, line: &str) -> Result<Value> {
        Ok(serde_json::from_str(&self.run(&format!("{line} --json")).await?)?)
    }

    /// Checks that a line fails with one sentence that has these words, and changes no file.
    pub async fn refuses(&self, line: &str, words: &str) -> Result<()> {
        let before = self.files().await?;
        let (is_success, output, errors) = self.attempt(line).await?;
        let sentences: Vec<_> = errors.lines().filter(|it| !it.starts_with("warning: ")).collect();
        ensure!(
            !is_success && matches!(sentences[..], [only] if only.contains(words)),
            "`{line}`: {output}{errors}"
        );
        ensure!(self.files().await? == before, "`{line}` has changed files");
        Ok(())
    }

    /// The settings and the nodes' keys, with their times.
    pub async fn files(&self) -> Result<String> {
        let changing = "! -name 'cert.pem*' ! -name 'masters.json*'";
        self.run(&format!(
            "find etc var/lib/ekiden/nodes -type f {changing} -printf '%p %T@\\n' | sort"
        ))
        .await
    }

    /// Runs `ekiden init` or `ekiden join`, and then the lines that it prints for a host without systemd.
    pub async fn set_up(&mut self, line: &str) -> Result<String> {
        let output = self.run(line).await?;
        for printed in output.lines().filter(|it| it.starts_with("  EKIDEN_CONFIG_ROOT=")) {
            self.start(printed)?;
        }
        Ok(output)
    }

    /// Runs a line that ends with the name of a service, until the test ends.
    pub fn start(&mut self, line: &str) -> Result<()> {
        let service = line.rsplit(' ').next().unwrap_or_default().to_owned();
        let log = fs::File::create(self.machine.path(&format!("{service}.log")))?;
        let mut shell = self.shell(&format!("exec env {line} --follow_stdin"))?;
        let child = shell.stdin(Stdio::piped()).stdout(log.try_clone()?).stderr(log).spawn()?;
        self.processes.push(Service { name: service, line: line.to_owned(), child });
        Ok(())
    }

    /// The ids of the processes that [`Self::start`] has started.
    pub fn pids(&self) -> Vec<u32> {
        self.processes.iter().filter_map(|it| it.child.id()).collect()
    }

    /// Asks a service to stop, and waits for that.
    pub async fn stop(&mut self, service: &str) -> Result<()> {
        for mut it in self.processes.extract_if(.., |it| it.name == service) {
            it.child.wait().await?;
        }
        Ok(())
    }

    /// Sends a signal to a service.
    pub fn signal(&self, service: &str, signal: Signal) -> Result<()> {
        let id = self.processes.iter().find(|it| it.name == service).and_then(|it| it.child.id());
        let pid = id.and_then(|it| Pid::from_raw(it.cast_signed()));
        Ok(kill_process(pid.with_context(|| format!("{service} does not run"))?, signal)?)
    }

    /// Ends a service with a signal, as a supervisor would, and returns the line that starts it again.
    pub async fn end(&mut self, service: &str, signal: Signal) -> Result<String> {
        self.signal(service, signal)?;
        let mut ended =
            self.processes.extract_if(.., |it| it.name == service).next().context("it has gone")?;
        self.inputs.extend(ended.child.stdin.take());
        ended.child.wait().await?;
        Ok(ended.line)
    }

    /// Runs any line in the background, until the result is dropped.
    pub fn spawn(&self, line: &str) -> Result<Child> {
        Ok(self.shell(&format!("exec {line}"))?.stdin(Stdio::null()).spawn()?)
    }

    fn shell(&self, line: &str) -> Result<Command> {
        let (root, programs) = (
            self.machine.path(""),
            self.machine.program().parent().context("the program has no folder")?,
        );
        let mut shell = self.machine.command("sh");
        shell
            .args(["-ec", line])
            .current_dir(&root)
            .env("EKIDEN_CONFIG_ROOT", &root)
            .env("HOME", &root);
        // Otherwise `ekiden deploy` would find the images of the real machine's engine.
        shell.env("DOCKER_HOST", "unix:///nowhere");
        shell.env(
            "PATH",
            format!("{}:{}/bin:{}", programs.display(), root.display(), std::env::var("PATH")?),
        );
        Ok(shell)
    }
}

impl Drop for Host {
    fn drop(&mut self) {
        for Service { name: service, child, .. } in &mut self.processes {
            let _ = child.start_kill();
            let log = self.machine.log(service);
            let last: Vec<_> = log.lines().rev().take(15).collect();
            // The test runner shows this only for a test that has failed.
            last.iter().rev().for_each(|line| eprintln!("{service}: {line:.300}"));
        }
        // `wireguard-go` ends with its device, and would keep the namespace until then.
        let script = "for it in $(ip -brief link show type tun | cut -d' ' -f1); do ip link delete $it; done";
        let _ = self.machine.command("sh").args(["-c", script]).as_std_mut().output();
        commands::end_all(&self.machine.path("var/lib/ekiden"));
    }
}

/// The line in the output of `ekiden init` that joins a master, or an agent.
pub fn join_line(output: &str, is_for_master: bool) -> Result<&str> {
    let mut lines = output.lines().map(str::trim);
    let line = lines
        .find(|it| it.starts_with("ekiden join ") && it.ends_with("--master") == is_for_master);
    line.with_context(|| format!("no line to join in: {output}"))
}

/// Runs a line that joins a machine to a local cluster, and starts nothing. Returns its agent's token.
pub async fn join_on_loopback(line: &str, address: Ipv4Addr) -> Result<String> {
    let root = tempfile::tempdir()?;
    // The real machine may have a name server on all its addresses.
    fs::create_dir_all(root.path().join("etc/ekiden-dns"))?;
    fs::write(root.path().join("etc/ekiden-dns/port"), "8053")?;
    let mut join = Command::new(crate::cluster::program()?);
    join.args(line.split_whitespace().skip(1)).arg(format!("--ip={address}"));
    let output = join.env("EKIDEN_CONFIG_ROOT", root.path()).output().await?;
    ensure!(output.status.success(), "{output:?}");
    Ok(fs::read_to_string(root.path().join("var/lib/ekiden/nodes/agent/token"))?)
}
