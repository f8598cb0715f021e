//! The callers whose rights are tried, each with one run of `curl` for many requests.

use std::fmt;

use anyhow::{Context as _, Result, ensure};
use end2end::engine_hosts::EngineHost;
use end2end::hosts::Host;
use serde_json::Value;

const END: &str = "end-of-an-answer";

#[derive(Debug, Clone)]
pub(super) struct Request {
    method: String,
    url: String,
    /// The least that may make it, as `x-role` names that.
    role: String,
    body: &'static str,
}

impl Request {
    pub(super) fn new(method: &str, url: String, role: &str) -> Self {
        Self { method: method.to_uppercase(), url, role: role.to_owned(), body: "{}" }
    }

    pub(super) fn with(self, body: &'static str) -> Self {
        Self { body, ..self }
    }

    pub(super) fn is_for(&self, caller: &Caller<'_>) -> bool {
        let is_read = self.role == "viewer" || (self.role == "balancer" && self.method == "GET");
        self.role == "anyone" || (is_read && caller.token.is_some())
    }
}

impl fmt::Display for Request {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.method, self.url)
    }
}

pub(super) struct Answer {
    /// 0 if there was none.
    pub(super) status: u16,
    pub(super) text: String,
}

impl fmt::Display for Answer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {:.1000}", self.status, self.text)
    }
}

pub(super) struct Caller<'a> {
    name: &'a str,
    host: &'a Host,
    /// What runs `curl` as this caller.
    prefix: String,
    token: Option<String>,
}

impl fmt::Display for Caller<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the {}", self.name)
    }
}

impl<'a> Caller<'a> {
    pub(super) const fn stranger(host: &'a Host) -> Self {
        Self { name: "stranger", host, prefix: String::new(), token: None }
    }

    pub(super) fn other_user(host: &'a Host) -> Self {
        let prefix = "setpriv --reuid=65534 --regid=65534 --clear-groups".to_owned();
        Self { name: "other user", host, prefix, token: None }
    }

    /// A program in the network of the container whose task's id begins with `task`.
    pub(super) async fn container(machine: &'a EngineHost, task: &str) -> Result<Self> {
        let all = machine
            .engine
            .docker(&["ps", "--format", r#"{{.Label "ekiden.task"}} {{.ID}}"#])
            .await?;
        let id = all
            .lines()
            .find_map(|it| it.strip_prefix(task)?.split(' ').nth(1))
            .context("it does not run")?;
        let pid = machine.engine.docker(&["inspect", "--format", "{{.State.Pid}}", id]).await?;
        let prefix = format!("nsenter --net=/proc/{}/ns/net", pid.trim());
        Ok(Self { name: "container", host: &machine.host, prefix, token: None })
    }

    /// A new user who is called as the `role` is.
    pub(super) async fn signed_in(host: &'a Host, master: &Host, role: &'a str) -> Result<Self> {
        master.run(&format!("echo long enough | ekiden user add {role} --role {role}")).await?;
        let token = master.run(&format!("ekiden user token {role}")).await?;
        Ok(Self { name: role, token: Some(token.trim().to_owned()), ..Self::stranger(host) })
    }

    pub(super) async fn json(&self, url: &str) -> Result<Value> {
        let (request, answer) =
            self.send(&[Request::new("get", url.to_owned(), "viewer")]).await?.remove(0);
        serde_json::from_str(&answer.text).with_context(|| format!("{request}: {answer}"))
    }

    /// A stream, and a port that drops what it gets, are given up after a few seconds.
    pub(super) async fn send(&self, all: &[Request]) -> Result<Vec<(Request, Answer)>> {
        let section = |(at, Request { method, url, body, .. }): (usize, &Request)| {
            let mut lines = vec![
                format!(
                    "url {url:?}\nrequest {method}\nwrite-out \"{END} {at} %{{http_code}}\\n\""
                ),
                "insecure\ngloboff\nnoproxy *\nmax-time 5\nconnect-timeout 2".to_owned(),
                format!("output answers/{at}"),
            ];
            lines.extend(self.token.iter().map(|it| format!("oauth2-bearer {it}")));
            lines.extend((method != "GET").then(|| format!("json {body:?}")));
            lines.join("\n")
        };
        let sections = Vec::from_iter(all.iter().enumerate().map(section));
        let folder = tempfile::tempdir()?;
        let place = folder.path().display();
        std::fs::write(folder.path().join("requests"), sections.join("\nnext\n"))?;
        let line = format!(
            "cd {place}; mkdir answers; chmod -R a+rwX .; {} curl --silent --parallel --parallel-immediate --parallel-max 16 --config requests || true",
            self.prefix
        );
        let printed = self.host.run(&line).await?;
        let mut answers = Vec::new();
        for (at, status) in
            printed.lines().filter_map(|it| it.strip_prefix(END)?.trim().split_once(' '))
        {
            let bytes = std::fs::read(folder.path().join("answers").join(at)).unwrap_or_default();
            let answer = Answer {
                status: status.parse()?,
                text: String::from_utf8_lossy(&bytes).into_owned(),
            };
            answers.push((all[at.parse::<usize>()?].clone(), answer));
        }
        ensure!(
            answers.len() == all.len(),
            "{self} has sent {} of {} requests",
            answers.len(),
            all.len()
        );
        ensure!(answers.iter().any(|(_, it)| it.status != 0), "{self} reaches nothing");
        Ok(answers)
    }
}
