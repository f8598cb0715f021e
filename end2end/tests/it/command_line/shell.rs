//! A user's shell: with pipes for transcripts, and with a terminal in tmux.

use std::process::Stdio;
use std::time::Duration;
use std::{env, fs};

use anyhow::{Context as _, Result, ensure};
use end2end::cluster::{Cluster, program};
use end2end::fixture;
use end2end::waiting::until;
use regex::Regex;
use tempfile::TempDir;
use tokio::process::Command;

const TIMEOUT: Duration = Duration::from_secs(90);

/// What differs from run to run, and what stands for it in a transcript.
const MASKS: [(&str, &str); 13] = [
    (r"(?m)^! \.\.\. .*\n", ""),
    (r"\d{4}-\d\d-\d\dT[\d:_.]+Z", "TIME"),
    (r"\b[0-9a-f]{8}(\.[0-9a-f]{32}){2}", "TOKEN"),
    (r"password +[0-9a-f]{20}", "password  PASSWORD"),
    (r"recovery key +[0-9a-f-]{47}", "recovery key  KEY"),
    (r"(?:/[\w.-]+)+/(founder|joiner|tls)\b", "/$1"),
    (r"127(\.\d+){3}(:3\d{4})?", "HOST"),
    (r"(fingerprint|not) [^\s;,]{20,}", "$1 FINGERPRINT"),
    (r"\b[0-9a-f]{8}(-[0-9a-f-]{27})?\b", "ID"),
    (r"Attempt \d.*", "ATTEMPTS"),
    (r"just now|a minute ago", "LATELY"),
    (r"(?m)^! (warning|critical): (.* exits with)", "! SEVERITY: $2"),
    (r"([^\s!]) {2,}", "$1  "),
];

pub(crate) struct Shell {
    home: TempDir,
    variables: Vec<(&'static str, String)>,
}

impl Shell {
    pub(crate) fn new(cluster: &Cluster) -> Result<Self> {
        let home = tempfile::tempdir()?;
        std::os::unix::fs::symlink(program()?, home.path().join("ekiden"))?;
        for name in ["web.yaml", "blog.json"] {
            fs::copy(fixture("command-line").join(name), home.path().join(name))?;
        }
        let (folder, data, host) =
            (home.path().display(), cluster.data().display(), cluster.network().address(1));
        let mut variables = vec![
            ("PATH", format!("{folder}:{}", env::var("PATH")?)),
            ("LANG", "C.UTF-8".to_owned()),
            ("HOST", host.to_string()),
            ("URL", format!("https://{host}:8080")),
            ("DATA", data.to_string()),
            ("CA", format!("{data}/tls/ca.pem")),
        ];
        variables.extend(
            ["HOME", "EKIDEN_CONFIG_ROOT", "TMUX_TMPDIR"].map(|it| (it, folder.to_string())),
        );
        Ok(Self { home, variables })
    }

    pub(crate) fn set(&mut self, name: &'static str, value: String) {
        self.variables.push((name, value));
    }

    fn command(&self, line: &str) -> Command {
        let mut command = Command::new("bash");
        command.args(["-o", "pipefail", "-c", line]).env_clear().envs(self.variables.clone());
        command.current_dir(&self.home).stdin(Stdio::null()).kill_on_drop(true);
        command
    }

    /// Standard error with `!` before each line, then standard output, and the status unless it is 0.
    pub(crate) async fn run(&self, line: &str) -> Result<String> {
        let output = tokio::time::timeout(TIMEOUT, self.command(line).output()).await;
        let output = output.with_context(|| line.to_owned())??;
        let mut text: String =
            String::from_utf8(output.stderr)?.lines().flat_map(|it| ["! ", it, "\n"]).collect();
        text += str::from_utf8(&output.stdout)?;
        text.extend((!output.status.success()).then(|| format!("[{}]\n", output.status)));
        Ok(text)
    }

    /// Runs the lines of a transcript that begin with `$`, and compares the rest.
    pub(crate) async fn replay(&self, name: &str) -> Result<()> {
        let path = fixture("command-line").join(name);
        let (golden, mut found) = (fs::read_to_string(&path)?, String::new());
        let masks = MASKS
            .iter()
            .map(|(it, mask)| Ok((Regex::new(it)?, *mask)))
            .collect::<Result<Vec<_>>>()?;
        let blesses = env::var_os("EKIDEN_BLESS").is_some();
        for step in format!("\n{golden}").split("\n$ ").skip(1) {
            let (line, expected) = step.split_once('\n').unwrap_or((step, ""));
            let raw = self.run(line).await?;
            let output = masks
                .iter()
                .fold(raw.clone(), |text, (it, mask)| it.replace_all(&text, *mask).into_owned());
            ensure!(
                blesses || output.trim_end() == expected.trim_end(),
                "$ {line}\n{raw}\n{name} expects:\n{expected}"
            );
            found += &format!("$ {line}\n{output}");
        }
        if blesses {
            fs::write(path, found)?;
        }
        Ok(())
    }

    /// Starts `line` in a terminal, which shows its status and the terminal's mode when it has ended.
    pub(crate) async fn open(&self, terminal: &str, line: &str) -> Result<()> {
        let script =
            format!("trap : INT; {line}; echo status $? $(stty -a | grep -o .icanon); read -t 300");
        fs::write(self.home.path().join(terminal), script)?;
        self.tmux(&format!("new-session -d -x 120 -y 40 -s {terminal} bash ./{terminal}")).await
    }

    pub(crate) async fn tmux(&self, arguments: &str) -> Result<()> {
        let output = self.run(&format!("tmux {arguments}")).await?;
        ensure!(output.is_empty(), "tmux {arguments}: {output}");
        Ok(())
    }

    /// Waits for a pattern on a terminal, and returns the screen with its colours.
    pub(crate) async fn shows(&self, terminal: &str, pattern: &str) -> Result<String> {
        let wanted = Regex::new(pattern)?;
        until(pattern, TIMEOUT, async || {
            let screen = self.run(&format!("tmux capture-pane -ep -t {terminal}:")).await?;
            ensure!(wanted.is_match(&screen), "{screen}");
            Ok(screen)
        })
        .await
    }
}

impl Drop for Shell {
    fn drop(&mut self) {
        // This server is the shell's own, since its socket is in the home folder.
        let _ = self.command("tmux kill-server").as_std_mut().output();
    }
}
