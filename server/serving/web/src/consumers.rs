//! The list of balancers, name servers and webhooks, each with the reason why it cannot do its work.
//!
//! Heartbeats stay in the memory of the leader that gets them. Only changes are stored, so that every master can show the
//! list, and a consumer that has fallen silent is still missed after a failover.

mod request_log;
mod roll;

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::extract::rejection::JsonRejection;
use axum::extract::{Path, State};
use axum::routing::{get, put};
use axum::{Extension, Json, Router};
use coordination::{Election, Namespace, Session};
use host::clock::Clock;
use http::StatusCode;
use model::{Instant, RecordWrite};
use tokio::sync::Notify;
use tokio::time::timeout;
use tracing::{debug, info, warn};
use wire::consumers::{Balancer, Consumer, Heartbeat, Kind, PATH};
use wire::domains::requests::Request;

use self::request_log::RequestLog;
use self::roll::{Key, Roll, SILENCE, Word};
use crate::ApiError;
use crate::auth::{Caller, Role};
use crate::writer::own_fence;

const PREFIX: &str = "/consumers";
const MAX_CONSUMERS: usize = 20_000;
/// How often a balancer or name server reports.
pub const HEARTBEAT: Duration = Duration::from_secs(3);

/// The list; clones share it.
#[derive(Debug, Clone, Default)]
pub struct Consumers(Arc<Shared>);

#[derive(Debug, Default)]
struct Shared {
    lists: Mutex<Lists>,
    has_news: Notify,
}

#[derive(Debug, Default)]
struct Lists {
    stored: BTreeMap<Key, Consumer>,
    heard: BTreeMap<Key, Word>,
    /// What each balancer last said about itself, and when.
    balancers: BTreeMap<String, (Instant, Arc<Balancer>)>,
    requests: RequestLog,
}

/// The path at which the balancer or name server that listens on `ip` and `port` reports.
pub fn path_of(kind: Kind, ip: IpAddr, port: u16) -> String {
    let is_anywhere = ip.is_unspecified() || ip == IpAddr::from([127, 0, 0, 1]);
    let name = std::fs::read_to_string("/proc/sys/kernel/hostname").ok().filter(|_| is_anywhere);
    let name =
        name.map_or_else(|| ip.to_string(), |name| name.trim().replace(|c| !is_plain(c), "_"));
    format!("{PATH}/{kind}/{name}:{port}")
}

fn is_plain(c: char) -> bool {
    c.is_ascii_alphanumeric() || "-_.:".contains(c)
}

fn kinds(election: Election) -> &'static [Kind] {
    match election {
        Election::Mesos => &[Kind::NameServer],
        Election::Marathon => &[Kind::Balancer, Kind::Webhook],
    }
}

impl Consumers {
    /// Notes that a consumer is alive, and why it cannot do its work.
    pub fn report(&self, kind: Kind, name: &str, problem: Option<String>) {
        let problem = problem.map(|problem| format!("{problem:.1000}"));
        let word = Word::Alive { problem: problem.clone(), at: Clock.now() };
        let before = self.lock().heard.insert((kind, name.to_owned()), word);
        if !matches!(before, Some(Word::Alive { problem: known, .. }) if known == problem) {
            self.0.has_news.notify_waiters();
        }
    }

    /// Notes where the balancer `name` listens, and what passes through it.
    pub fn describe(&self, name: &str, mut balancer: Balancer) {
        let mut lists = self.lock();
        lists.requests.add(std::mem::take(&mut balancer.requests), Clock.wall());
        lists.balancers.insert(name.to_owned(), (Clock.now(), Arc::new(balancer)));
    }

    /// The latest requests to a domain whose numbers are above `after`, the oldest first.
    pub fn requests(&self, domain: &str, after: u64) -> Vec<Request> {
        self.lock().requests.of(domain).filter(|it| it.number > after).cloned().collect()
    }

    /// The balancers that are in contact with this process, with their names.
    pub fn balancers(&self) -> Vec<(String, Arc<Balancer>)> {
        let (now, all) = (Clock.now(), &mut self.lock().balancers);
        all.retain(|_, (at, _)| now < *at + SILENCE);
        all.iter().map(|(name, (_, balancer))| (name.clone(), Arc::clone(balancer))).collect()
    }

    /// Every balancer that is listed or has been heard, with what it has said within two heartbeats. A new leader thus
    /// knows which ones it has yet to hear.
    pub fn latest_words(&self) -> BTreeMap<String, Option<Arc<Balancer>>> {
        let (now, lists) = (Clock.now(), self.lock());
        let listed = lists.stored.keys().filter(|(kind, _)| *kind == Kind::Balancer);
        let mut all = BTreeMap::from_iter(listed.map(|(_, name)| (name.clone(), None)));
        for (name, (at, balancer)) in &lists.balancers {
            if now < *at + HEARTBEAT * 2 + Duration::from_secs(1) {
                all.insert(name.clone(), Some(Arc::clone(balancer)));
            }
        }
        all
    }

    pub fn forget(&self, kind: Kind, name: &str) {
        if kind == Kind::Balancer {
            self.lock().balancers.remove(name);
        }
        self.lock().heard.insert((kind, name.to_owned()), Word::Gone);
        self.0.has_news.notify_waiters();
    }

    /// The problem that was last reported to this process.
    pub fn problem(&self, kind: Kind, name: &str) -> Option<String> {
        let Word::Alive { problem, .. } = self.lock().heard.get(&(kind, name.to_owned()))?.clone()
        else {
            return None;
        };
        problem
    }

    /// How many consumers of a kind there are, and how many of them have a problem.
    pub fn count(&self, kind: Kind) -> (usize, usize) {
        let lists = self.lock();
        let all = || lists.stored.values().filter(|it| it.kind == kind);
        (all().count(), all().filter(|it| it.problem.is_some()).count())
    }

    /// The consumers of a kind that have a problem.
    pub fn failing(&self, kind: Kind) -> Vec<Consumer> {
        let lists = self.lock();
        lists
            .stored
            .values()
            .filter(|it| it.kind == kind && it.problem.is_some())
            .cloned()
            .collect()
    }

    /// Follows the stored list, and keeps it up to date whenever this process leads `election`.
    pub async fn run(self, session: Session, election: Election) {
        let follow = async {
            let mut changes = session.subscribe(Namespace::Platform, PREFIX);
            self.load(&session);
            while changes.next().await.is_some() {
                self.load(&session);
            }
        };
        tokio::join!(follow, self.lead(&session, election));
    }

    fn load(&self, session: &Session) {
        let records = session.load(PREFIX);
        let all =
            records.iter().filter_map(|(_, json)| serde_json::from_slice::<Consumer>(json).ok());
        self.lock().stored = all.map(|it| ((it.kind, it.name.clone()), it)).collect();
    }

    async fn lead(&self, session: &Session, election: Election) {
        let (kinds, mut leadership) = (kinds(election), None);
        loop {
            let _ = timeout(HEARTBEAT, self.0.has_news.notified()).await;
            let Some(fence) = own_fence(session, election) else {
                if leadership.take().is_some() {
                    self.lock().heard.retain(|(kind, _), _| !kinds.contains(kind));
                }
                continue;
            };
            leadership.take_if(|(epoch, _)| *epoch != fence.epoch);
            let (_, leads_since) = *leadership.get_or_insert((fence.epoch, Clock.now()));
            let mut changes = {
                let Lists { stored, heard, .. } = &mut *self.lock();
                heard.retain(|key, word| *word != Word::Gone || stored.contains_key(key));
                Roll { kinds, leads_since, stored, heard }.changes(Clock.now(), Clock.wall())
            };
            // The rest follows in the next round, so that the write fits into one entry of the log.
            changes.truncate(500);
            if changes.is_empty() {
                continue;
            }
            match session.write(&fence, changes.iter().map(record).collect()).await {
                Ok(_) => changes.iter().for_each(log),
                Err(error) => debug!("cannot store the list of consumers: {error}"),
            }
            self.load(session);
        }
    }

    /// Requests to these routes must be forwarded to the leader of `election`.
    pub fn routes(&self, election: Election) -> Router {
        Router::new()
            .route(PATH, get(list))
            .route(&format!("{PATH}/{{kind}}/{{name}}"), put(heartbeat).delete(forget))
            .with_state((self.clone(), election))
    }

    fn lock(&self) -> MutexGuard<'_, Lists> {
        self.0.lists.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn record(((kind, name), consumer): &(Key, Option<Consumer>)) -> RecordWrite {
    let path =
        format!("{PREFIX}/{}", net::certificate::digest(format!("{kind} {name}").as_bytes()));
    match consumer {
        Some(consumer) => RecordWrite::put(
            path,
            serde_json::to_vec(consumer).expect("a consumer serialises to JSON"),
        ),
        None => RecordWrite::delete(path),
    }
}

fn log(((kind, name), consumer): &(Key, Option<Consumer>)) {
    match consumer.as_ref().map(|it| &it.problem) {
        Some(Some(problem)) => warn!("the {kind} {name} cannot do its work: {problem}"),
        Some(None) => info!("the {kind} {name} is listed, with no known problem"),
        None => info!("the {kind} {name} has left"),
    }
}

type Server = State<(Consumers, Election)>;

async fn list(
    State((consumers, _)): Server,
    Extension(caller): Extension<Caller>,
) -> Result<Json<wire::consumers::Consumers>, ApiError> {
    caller.check_operator()?;
    Ok(Json(wire::consumers::Consumers {
        consumers: consumers.lock().stored.values().cloned().collect(),
    }))
}

/// Checks that the caller may speak for the consumer, and that it is one that speaks for itself.
fn check(caller: &Caller, kind: &str, name: &str) -> Result<Kind, ApiError> {
    if caller.role() != Some(&Role::Balancer) {
        caller.check_operator()?;
    }
    let kind =
        [Kind::Balancer, Kind::NameServer].into_iter().find(|known| known.to_string() == kind);
    let message = "expected `balancer` or `name_server`, and a name of at most 128 letters, digits and `-_.:`".to_owned();
    let kind = kind.filter(|_| name.len() <= 128 && name.chars().all(is_plain));
    kind.ok_or(ApiError { status: StatusCode::BAD_REQUEST, message })
}

async fn heartbeat(
    State((consumers, election)): Server,
    Extension(caller): Extension<Caller>,
    Path((kind, name)): Path<(String, String)>,
    body: Result<Json<Heartbeat>, JsonRejection>,
) -> Result<StatusCode, ApiError> {
    let kind = check(&caller, &kind, &name)?;
    let is_full = {
        let Lists { stored, heard, .. } = &*consumers.lock();
        !stored.contains_key(&(kind, name.clone()))
            && stored.len().max(heard.len()) >= MAX_CONSUMERS
    };
    let message = if !kinds(election).contains(&kind) {
        "balancers report to Marathon's port, and name servers to the Mesos master's".to_owned()
    } else if is_full {
        format!("there can be at most {MAX_CONSUMERS} consumers; use `ekiden consumers forget`")
    } else {
        let Heartbeat { problem, balancer } = body?.0;
        if let Some(balancer) = balancer {
            if kind != Kind::Balancer || !balancer.is_within_limits() {
                let message = format!(
                    "only a balancer may send `balancer`, with at most {} entries in each list, and {} in `in_flight` and `totals`",
                    Balancer::MAX_ENTRIES,
                    Balancer::MAX_COUNTED
                );
                return Err(ApiError { status: StatusCode::BAD_REQUEST, message });
            }
            consumers.describe(&name, balancer);
        }
        consumers.report(kind, &name, problem);
        return Ok(StatusCode::NO_CONTENT);
    };
    Err(ApiError { status: StatusCode::CONFLICT, message })
}

async fn forget(
    State((consumers, _)): Server,
    Extension(caller): Extension<Caller>,
    Path((kind, name)): Path<(String, String)>,
) -> Result<StatusCode, ApiError> {
    consumers.forget(check(&caller, &kind, &name)?, &name);
    Ok(StatusCode::ACCEPTED)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_listed_balancer_that_has_not_been_heard_is_not_overlooked() {
        let consumers = Consumers::default();
        for (kind, name) in [(Kind::Balancer, "a"), (Kind::Balancer, "b"), (Kind::Webhook, "c")] {
            let listed =
                Consumer { kind, name: name.to_owned(), problem: None, since: String::new() };
            consumers.lock().stored.insert((kind, name.to_owned()), listed);
        }
        consumers.describe("b", Balancer::default());
        consumers.describe("d", Balancer::default());
        let words = consumers.latest_words();
        let heard = Vec::from_iter(words.iter().map(|(name, it)| (name.as_str(), it.is_some())));
        assert_eq!(heard, [("a", false), ("b", true), ("d", true)]);
    }
}
