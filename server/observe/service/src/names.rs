//! Where the names of domains lead, according to this machine's resolver.
//!
//! Invariant: a name is only looked up. Nothing connects to the addresses that come back, since users choose both.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures_util::future::BoxFuture;
use futures_util::{StreamExt as _, stream};
use host::clock::Clock;
use model::Instant;
use tokio::sync::{mpsc, watch};

/// How long an answer is shown without asking again.
const KEPT: Duration = Duration::from_secs(30);
/// The same for somebody who asks for a fresh one.
const KEPT_AT_LEAST: Duration = Duration::from_secs(1);
/// The same for [`Names::watch`].
const WATCHED: Duration = Duration::from_secs(300);
const FORGOTTEN: Duration = Duration::from_secs(3_600);
/// Each lookup holds a thread for as long as the resolver takes.
const AT_ONCE: usize = 8;
const MAX_WAITING: usize = 1_000;
const MAX_ADDRESSES: usize = 32;

/// Finds the addresses of a host; none if it cannot.
pub type Resolver = fn(String) -> BoxFuture<'static, Vec<IpAddr>>;

/// The resolver that other programs of the machine use too.
pub fn system(host: String) -> BoxFuture<'static, Vec<IpAddr>> {
    Box::pin(async move {
        let found = tokio::net::lookup_host((host, 0)).await;
        found.into_iter().flatten().map(|it| it.ip()).collect()
    })
}

#[derive(Debug, Default)]
struct Lookup {
    answer: Option<(Instant, Vec<IpAddr>)>,
    is_under_way: bool,
}

/// The recent answers; clones share them.
#[derive(Debug, Clone)]
pub struct Names {
    known: Arc<Mutex<BTreeMap<String, Lookup>>>,
    queue: mpsc::Sender<String>,
    answered: watch::Sender<()>,
}

impl Names {
    /// Also returns the task that does the lookups.
    pub fn start(resolver: Resolver) -> (Self, impl Future<Output = ()> + Send + 'static) {
        let (queue, mut waiting) = mpsc::channel::<String>(MAX_WAITING);
        let names = Self { known: Arc::default(), queue, answered: watch::Sender::default() };
        let own = names.clone();
        let work = stream::poll_fn(move |cx| waiting.poll_recv(cx)).for_each_concurrent(
            AT_ONCE,
            move |host| {
                let own = own.clone();
                async move {
                    let mut addresses = resolver(host.clone()).await;
                    addresses.sort_unstable();
                    addresses.dedup();
                    addresses.truncate(MAX_ADDRESSES);
                    let answer = Some((Clock.now(), addresses));
                    own.lock().insert(host, Lookup { answer, is_under_way: false });
                    own.answered.send_replace(());
                }
            },
        );
        (names, work)
    }

    /// Has those `hosts` looked up whose answers are old, and waits for that for at most `patience`. With `is_fresh`, an
    /// old answer is not shown meanwhile.
    pub async fn refresh(&self, hosts: &[&str], is_fresh: bool, patience: Duration) {
        let mut answered = self.answered.subscribe();
        self.ask(hosts, is_fresh);
        let has_all = |(): &()| hosts.iter().all(|it| self.addresses(it).is_some());
        // Whoever finds no answer says that it is on its way.
        let _ = tokio::time::timeout(patience, answered.wait_for(has_all)).await.map(drop);
    }

    /// The last answer, for a reader who asks about many names all the time. One with addresses is renewed only seldom.
    pub fn watch(&self, host: &str) -> Option<Vec<IpAddr>> {
        let mut known = self.lock();
        let lookup = known.entry(host.to_owned()).or_default();
        let is_recent = |(at, all): &(Instant, Vec<IpAddr>)| {
            Clock.now() < *at + if all.is_empty() { KEPT } else { WATCHED }
        };
        if !lookup.is_under_way && !lookup.answer.as_ref().is_some_and(is_recent) {
            lookup.is_under_way = self.queue.try_send(host.to_owned()).is_ok();
        }
        lookup.answer.as_ref().map(|it| it.1.clone())
    }

    /// The last answer; `None` before the first.
    pub fn addresses(&self, host: &str) -> Option<Vec<IpAddr>> {
        Some(self.lock().get(host)?.answer.as_ref()?.1.clone())
    }

    fn ask(&self, hosts: &[&str], is_fresh: bool) {
        let (now, mut known) = (Clock.now(), self.lock());
        let is_within = |it: &Lookup, age| it.answer.as_ref().is_some_and(|it| now < it.0 + age);
        known.retain(|_, it| it.is_under_way || is_within(it, FORGOTTEN));
        for host in hosts {
            let lookup = known.entry((*host).to_owned()).or_default();
            if is_within(lookup, if is_fresh { KEPT_AT_LEAST } else { KEPT }) {
                continue;
            }
            lookup.answer.take_if(|_| is_fresh);
            // If the queue is full, the next request asks again.
            lookup.is_under_way =
                lookup.is_under_way || self.queue.try_send((*host).to_owned()).is_ok();
        }
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, Lookup>> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
