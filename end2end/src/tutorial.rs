//! Follows the manual's tutorial as a reader does: pastes its blocks into two terminals, and compares what they print.
//!
//! A block marked `sh` is pasted. If a block marked `text` follows, each of its lines must be in the output, in that
//! order. There, `…` stands for any text, and the amount of white space does not count. No block is tried twice, so the
//! page's own commands must wait for whatever they need.

use std::{fs, process::Stdio, time::Duration};

use anyhow::{Context as _, Result, ensure};
use tokio::io::AsyncWriteExt as _;
use tokio::process::{Child, Command};
use xtask::Workspace;

use crate::cluster::STEADY_ELECTION_TIMEOUT;
use crate::commands;
use crate::engine_hosts::{EngineHost, IMAGE};
use crate::hosts::Switch;
use crate::waiting::until;

const TIMEOUT: Duration = Duration::from_secs(240);

/// Gives the stand-in what the tutorial meets in the registry's `postgres:17`.
const POSTGRES: &str = r#"
FROM ekiden-test-postgres
ENV PGUSER=
VOLUME /var/lib/postgresql/data
STOPSIGNAL SIGINT
CMD ["sh", "-c", "POSTGRES_PASSWORD=$(cat $POSTGRES_PASSWORD_FILE) exec sh /start"]
"#;

/// Lays the folder `$0/changes` over `/etc`, so that the page edits a hosts file of its own.
const OWN_ETC: &str = "mkdir -p $0; mount -t tmpfs none $0; mkdir $0/changes $0/work
    mount -t overlay -o lowerdir=/etc,upperdir=$0/changes,workdir=$0/work none /etc
    echo '127.0.0.1 localhost' > /etc/hosts; echo ready; exec cat";

/// The fenced blocks of a page, as their language and their text.
pub fn blocks(page: &str) -> Vec<(&str, &str)> {
    page.split("```").skip(1).step_by(2).filter_map(|it| it.split_once('\n')).collect()
}

/// Commands that are pasted together.
#[derive(Debug)]
struct Step {
    commands: String,
    expected: String,
}

impl Step {
    fn all(page: &str) -> Vec<Self> {
        let blocks = blocks(page);
        let pasted = blocks.iter().enumerate().filter(|(_, it)| it.0 == "sh");
        let step = |(at, (_, commands)): (usize, &(&str, &str))| {
            let expected = blocks.get(at + 1).filter(|it| it.0 == "text").map_or("", |it| it.1);
            Self { commands: (*commands).to_owned(), expected: expected.to_owned() }
        };
        pasted.map(step).collect()
    }

    fn check(&self, output: &str) -> Result<()> {
        let squeeze = |line: &str| line.split_whitespace().collect::<Vec<_>>().join(" ");
        let mut printed = output.lines().map(squeeze);
        for line in self.expected.lines().map(squeeze).filter(|it| !matches!(&**it, "" | "…")) {
            let is_printed = printed.any(|it| fits(&line, &it));
            ensure!(is_printed, "`{line}` is not in the output of\n{}\n{output}", self.commands);
        }
        Ok(())
    }
}

fn fits(pattern: &str, line: &str) -> bool {
    let Some((start, rest)) = pattern.split_once('…') else { return pattern == line };
    line.strip_prefix(start).is_some_and(|line| {
        (0..=line.len()).filter_map(|at| line.get(at..)).any(|end| fits(rest, end))
    })
}

/// Somebody at a host with an engine of its own, from which no route leads out.
#[derive(Debug)]
pub struct Reader {
    steps: std::vec::IntoIter<Step>,
    /// The first runs the cluster, and the second takes all other blocks.
    terminals: Vec<Child>,
    /// Keeps the mount namespace with the private `/etc`.
    etc: Child,
    /// The host.
    pub desk: EngineHost,
    _switch: Switch,
}

impl Reader {
    /// Pastes the first block, which starts the cluster, and opens the second terminal.
    pub async fn start() -> Result<Self> {
        let page = fs::read_to_string(Workspace::locate()?.root().join("server/docs/tutorial.md"))?;
        let postgres = tokio::task::spawn_blocking(xtask::images::make_postgres).await??;
        let switch = Switch::start().await?;
        let desk = EngineHost::start(&switch, 1).await?;
        desk.engine.copy_image(postgres).await?;
        desk.engine.docker(&["tag", IMAGE, "busybox:musl"]).await?;
        let dockerfile = desk.host.write("postgres/Dockerfile", POSTGRES)?;
        let context = dockerfile.with_file_name("").display().to_string();
        desk.engine.docker(&["build", "--tag=postgres:17", &context]).await?;

        let mut etc = desk.host.machine.command("unshare");
        etc.args(["--mount", "sh", "-ec", OWN_ETC]).arg(desk.host.machine.path("own-etc"));
        let log = fs::File::create(desk.host.machine.path("etc.log"))?;
        let etc = etc.stdin(Stdio::piped()).stdout(log.try_clone()?).stderr(log).spawn()?;
        desk.host.machine.wait_for_log("etc", "ready").await?;

        let steps = Step::all(&page).into_iter();
        let mut this = Self { steps, terminals: Vec::new(), etc, desk, _switch: switch };
        let first = this.steps.next().context("the page has no commands")?;
        this.open_terminal()?;
        this.type_in(&first.commands, "cluster").await?;
        let machine = &this.desk.host.machine;
        until("the cluster runs", TIMEOUT, async || first.check(&machine.log("cluster"))).await?;
        this.open_terminal().map(|()| this)
    }

    /// Pastes the next blocks, up to the first that has these words, and returns the output of that block.
    pub async fn follow_through(&mut self, words: &str) -> Result<String> {
        loop {
            let step =
                self.steps.next().with_context(|| format!("no further block has `{words}`"))?;
            let output = self.paste(&step.commands).await?;
            step.check(&output)?;
            if step.commands.contains(words) {
                return Ok(output);
            }
        }
    }

    /// Whether all blocks have been pasted.
    pub fn is_done(&self) -> bool {
        self.steps.len() == 0
    }

    /// Runs commands in the second terminal. Each has to succeed. Returns their output and errors.
    pub async fn paste(&mut self, commands: &str) -> Result<String> {
        self.desk.host.write("ended.log", "")?;
        self.type_in(commands, "output").await?;
        let machine = &self.desk.host.machine;
        let status = until(commands, TIMEOUT, async || {
            let status = machine.log("ended");
            ensure!(status.ends_with('\n'), "{}", machine.log("output"));
            Ok(status)
        })
        .await?;
        let output = machine.log("output");
        ensure!(status == "0\n", "{commands}\nhas failed:\n{output}");
        Ok(output)
    }

    async fn type_in(&mut self, commands: &str, log: &str) -> Result<()> {
        self.desk.host.write(&format!("{log}.sh"), commands)?;
        let line = format!(". ~/{log}.sh < /dev/null > ~/{log}.log 2>&1; echo 0 > ~/ended.log\n");
        let input = self.terminals.last_mut().and_then(|it| it.stdin.as_mut());
        Ok(input.context("no terminal is open")?.write_all(line.as_bytes()).await?)
    }

    fn open_terminal(&mut self) -> Result<()> {
        let (machine, socket) = (&self.desk.host.machine, self.desk.engine.socket());
        let programs = machine.program().parent().context("the program has no folder")?;
        let home = machine.path("");
        let mut bash = Command::new("nsenter");
        bash.arg(format!("--target={}", self.etc.id().context("`unshare` has exited")?));
        bash.args(["--net", "--mount", "bash", "-ec"]);
        bash.arg(
            "cd; trap 'echo $? > ~/ended.log' EXIT; while read -r line; do eval \"$line\"; done",
        );
        bash.env_clear().env("HOME", &home).env("EKIDEN_CONFIG_ROOT", &home);
        bash.env("PATH", format!("{}:{}", programs.display(), std::env::var("PATH")?));
        bash.env("DOCKER_HOST", format!("unix://{}", socket.display()));
        bash.env("MESOS_DOCKER_SOCKET", socket);
        bash.env("MESOS_ELECTION_TIMEOUT", STEADY_ELECTION_TIMEOUT);
        self.terminals.push(bash.stdin(Stdio::piped()).process_group(0).spawn()?);
        Ok(())
    }
}

impl Drop for Reader {
    fn drop(&mut self) {
        // Each terminal leads a process group. `ekiden local` stops its nodes before it exits.
        for group in self.terminals.iter().filter_map(Child::id) {
            let script =
                format!("kill -TERM -{group}; while pgrep -g {group} -r D,R,S; do sleep 0.1; done");
            let _ =
                std::process::Command::new("timeout").args(["60", "sh", "-c", &script]).output();
        }
        commands::end_all(&self.desk.host.machine.path("tutorial/ekiden-local"));
    }
}
