//! Steady requests to a web server, and what has become of them.

use std::fs;
use std::path::PathBuf;

use anyhow::{Result, ensure};
use rustix::time::{ClockId, clock_gettime};

use crate::engine_hosts::TIMEOUT;
use crate::waiting::until;

/// The log of `fixtures/visitor.py`.
#[derive(Debug)]
pub struct Visitor(pub PathBuf);

/// One request.
#[derive(Debug, Clone)]
pub struct Visit {
    /// When it began, by [`now`].
    pub began: f64,
    /// How many seconds it took.
    pub took: f64,
    /// `None` if it failed.
    pub page: Option<String>,
}

/// The seconds since the boot, which all hosts and containers share.
pub fn now() -> f64 {
    let time = clock_gettime(ClockId::Boottime);
    time.tv_sec as f64 + time.tv_nsec as f64 / 1e9
}

impl Visitor {
    /// The command that asks `host`.
    pub fn line(&self, host: &str) -> String {
        format!(
            "/usr/bin/python3 {} {host} {}",
            crate::fixture("visitor.py").display(),
            self.0.display()
        )
    }

    /// The requests that began after a time and have ended, in the order of their ends.
    pub fn since(&self, time: f64) -> Vec<Visit> {
        let read = |line: &str| {
            let (began, rest) = line.strip_suffix('\n')?.split_once(' ')?;
            let (took, page) = rest.split_once(' ')?;
            let page = Some(page.to_owned()).filter(|it| it != "-");
            Some(Visit { began: began.parse().ok()?, took: took.parse().ok()?, page })
        };
        let text = fs::read_to_string(&self.0).unwrap_or_default();
        text.split_inclusive('\n').filter_map(read).filter(|it| it.began > time).collect()
    }

    /// Waits until so many new requests in a row have been answered, by this number of instances.
    pub async fn is_served(&self, requests: usize, instances: usize) -> Result<()> {
        let start = now();
        until("the visitor is served", TIMEOUT, async || {
            let all = self.since(start);
            let latest =
                Vec::from_iter(all.iter().rev().take(requests).map_while(|it| it.page.as_ref()));
            let pages = std::collections::BTreeSet::from_iter(&latest);
            ensure!(
                (latest.len(), pages.len()) == (requests, instances),
                "{} answers in a row: {pages:?}",
                latest.len()
            );
            Ok(())
        })
        .await
    }
}
