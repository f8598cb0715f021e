//! Keeps an encrypted backup of the masters on two other machines, so that the cluster survives the masters' disks.

use std::collections::BTreeSet;
use std::net::IpAddr;
use std::path::PathBuf;
use std::time::Duration;

use anyhow::{Result, ensure};
use axum::http::Method;
use axum::response::IntoResponse;
use model::{AgentId, Timestamp};
use tokio::time::{Instant, sleep, timeout};
use tracing::warn;
use web::offsite::{Offsite, SealedBackup};

use crate::{MasterHandle, Relay};

const COPIES: usize = 2;
/// How many machines one attempt tries.
const MAX_TRIED: usize = 5;
const POLL: Duration = Duration::from_secs(5);
const INTERVAL: Duration = Duration::from_secs(300);
const RETRY: Duration = Duration::from_secs(30);
/// Making backups takes at most one part in so many of the leader's time.
const SHARE: u32 = 20;
const SENDING: Duration = Duration::from_secs(120);

/// Sends the backups while this master leads.
pub struct Backups {
    pub offsite: Offsite,
    pub relay: Relay,
    pub master: MasterHandle,
    /// This master's.
    pub address: IpAddr,
    pub ssl_dir: Option<PathBuf>,
    /// The names of the volumes' repositories. A backup is their only index, so each new one makes a backup due.
    pub repositories: Box<dyn Fn() -> BTreeSet<String> + Send + Sync>,
}

impl std::fmt::Debug for Backups {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Backups").finish_non_exhaustive()
    }
}

/// An agent that could keep a backup.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Candidate {
    admitted_at: Timestamp,
    host: String,
    agent: AgentId,
}

/// The last attempt of this leader.
struct Attempt {
    next: Instant,
    first_choice: Vec<Candidate>,
    repositories: BTreeSet<String>,
    holders: Vec<Candidate>,
}

impl Backups {
    /// Never returns.
    pub async fn run(self) {
        let mut last: Option<Attempt> = None;
        loop {
            sleep(POLL).await;
            let candidates = self.candidates();
            if candidates.is_empty() {
                last = None;
                if self.offsite.on_agents().is_some_and(|it| it.problem.is_some()) {
                    // The agent that has failed is gone.
                    let _does_not_lead =
                        Box::pin(self.offsite.note_backups(|it| it.problem = None)).await;
                }
                continue;
            }
            let first_choice = Vec::from_iter(candidates.iter().take(COPIES).cloned());
            let (began, repositories) = (Instant::now(), (self.repositories)());
            let is_current = |it: &Attempt| {
                began < it.next
                    && it.first_choice == first_choice
                    && repositories.is_subset(&it.repositories)
            };
            if !last.as_ref().is_some_and(is_current) {
                let before = last.take().map(|it| it.holders).unwrap_or_default();
                let (holders, work) = Box::pin(self.attempt(&candidates, &before)).await;
                let next = Instant::now()
                    + if holders.len() == first_choice.len() { INTERVAL } else { RETRY };
                last = Some(Attempt { next, first_choice, repositories, holders });
                sleep(work * SHARE).await;
            }
        }
    }

    /// None unless this master leads. A cluster on the loopback addresses of one computer has nothing to gain, unless
    /// `ekiden init` has made it to be tried out.
    fn candidates(&self) -> Vec<Candidate> {
        let Some(state) = self.master.subscribe().borrow().clone() else { return Vec::new() };
        let connected = state.agents.values().filter(|it| it.link.is_some()).map(|it| Candidate {
            admitted_at: it.admitted_at,
            host: it
                .description
                .address
                .ip
                .clone()
                .unwrap_or_else(|| it.description.info.hostname.clone()),
            agent: it.id.clone(),
        });
        let chosen = choose(connected.collect(), self.address);
        let is_local = |it: &Candidate| it.host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback());
        if chosen.iter().all(is_local) && self.offsite.on_agents().is_none() {
            Vec::new()
        } else {
            chosen
        }
    }

    /// Returns the agents that have the new backup, and how long it has taken to make that.
    async fn attempt(
        &self,
        candidates: &[Candidate],
        before: &[Candidate],
    ) -> (Vec<Candidate>, Duration) {
        let began = Instant::now();
        let sealed = Box::pin(self.offsite.seal_backup(self.ssl_dir.as_deref())).await;
        let (work, mut holders, mut problem) = (began.elapsed(), Vec::new(), None);
        match &sealed {
            Ok(backup) => {
                for candidate in candidates {
                    match self.send(candidate, Method::PUT, backup).await {
                        Ok(()) => holders.push(candidate.clone()),
                        Err(error) => {
                            problem = Some(format!(
                                "{} has not taken the masters' backup: {error:#}",
                                candidate.host
                            ))
                        }
                    }
                    if holders.len() == COPIES {
                        problem = None;
                        // Somebody could restore an outdated copy, and never know of the newer ones.
                        for former in
                            before.iter().filter(|it| holders.iter().all(|own| own.host != it.host))
                        {
                            let _may_be_lost = self.send(former, Method::DELETE, backup).await;
                        }
                        break;
                    }
                }
            }
            Err(error) => problem = Some(format!("no backup for agents could be made: {error:#}")),
        }
        problem.iter().for_each(|it| warn!("{it}"));
        let note = self.offsite.note_backups(|it| {
            it.problem = problem;
            if let Some(backup) = sealed.ok().filter(|_| !holders.is_empty()) {
                it.backup_ms = Some(backup.made_at.as_millis());
                it.hosts = holders.iter().map(|it| it.host.clone()).collect();
            }
        });
        let _no_longer_leads = Box::pin(note).await;
        (holders, work)
    }

    async fn send(&self, to: &Candidate, method: Method, backup: &SealedBackup) -> Result<()> {
        let sent = async {
            let answer = self.relay.backup(&to.agent, self.address, method, backup).await;
            let answer = answer.unwrap_or_else(IntoResponse::into_response);
            let (status, body) =
                (answer.status(), axum::body::to_bytes(answer.into_body(), 4_096).await?);
            ensure!(status.is_success(), net::client::message(status, &body));
            Ok(())
        };
        timeout(SENDING, Box::pin(sent)).await?
    }
}

/// One agent of each other machine, the oldest first, so that the backups stay where they are.
fn choose(mut all: Vec<Candidate>, own: IpAddr) -> Vec<Candidate> {
    all.sort();
    let mut seen = BTreeSet::from([own.to_string()]);
    all.into_iter().filter(|it| seen.insert(it.host.clone())).take(MAX_TRIED).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_agents_of_other_machines_come_first() {
        let agent = |(at, host): (i64, &str)| Candidate {
            admitted_at: Timestamp::from_millis(at),
            host: host.to_owned(),
            agent: AgentId::named(&format!("S{at}")).unwrap(),
        };
        let all = [(4, "10.0.0.2"), (1, "10.0.0.1"), (3, "10.0.0.9"), (2, "10.0.0.9")].map(agent);
        let chosen = choose(all.into(), [10, 0, 0, 1].into());
        assert_eq!(chosen, [(2, "10.0.0.9"), (4, "10.0.0.2")].map(agent));
    }
}
