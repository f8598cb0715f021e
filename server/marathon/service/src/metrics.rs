//! Marathon's metrics. They have the names that the original Marathon has used since version 1.7. Counting begins when
//! this process starts.
//!
//! Source: d2iq-archive/marathon: docs/docs/metrics.md.

mod report;
mod statistics;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use http::{Method, StatusCode};
use marathon_core::effect::{Call, Refusal, Reply};
use marathon_core::{Command, Effect, Snapshot};
use model::{Instant, PathId, TaskState};
use web::consumers::Consumers;
use wire::consumers::Kind;
use wire::marathon::Event;

pub(super) use self::report::Report;
use self::statistics::{Meter, Timer};

/// Metric that counts accepted changes.
const DEPLOYMENTS: &str = "marathon.deployments.counter";
/// Changes that were refused because too many deployments were running.
const DISMISSED: &str = "marathon.deployments.dismissed.counter";
const TASKS_LAUNCHED: &str = "marathon.tasks.launched.counter";
const LAUNCHES: &str = "marathon.mesos.offer-operations.launch.counter";
const REVIVES: &str = "marathon.mesos.calls.revive.counter";
const SUPPRESSES: &str = "marathon.mesos.calls.suppress.counter";
const OFFERS: &str = "marathon.mesos.offers.incoming.counter";
const OFFERS_USED: &str = "marathon.mesos.offers.used.counter";
const OFFERS_DECLINED: &str = "marathon.mesos.offers.declined.counter";
/// Total body size of the requests that declare their length.
pub(super) const REQUEST_BYTES: &str = "marathon.http.requests.size.counter.bytes";
/// Total size of response bodies before compression, excluding streamed responses.
pub(super) const RESPONSE_BYTES: &str = "marathon.http.responses.size.counter.bytes";
pub(super) const STREAM_BYTES: &str = "marathon.http.responses.event-stream.size.counter.bytes";
const COUNTERS: [&str; 12] = [
    DEPLOYMENTS,
    DISMISSED,
    TASKS_LAUNCHED,
    LAUNCHES,
    REVIVES,
    SUPPRESSES,
    OFFERS,
    OFFERS_USED,
    OFFERS_DECLINED,
    REQUEST_BYTES,
    RESPONSE_BYTES,
    STREAM_BYTES,
];
/// HTTP methods that each have their own timer metric.
const TIMED: [&str; 4] = ["get", "post", "put", "delete"];

/// The measurements of this process; clones share them.
#[derive(Debug, Clone)]
pub(super) struct Metrics(Arc<Mutex<Measured>>);

#[derive(Debug, Clone)]
struct Measured {
    started: Instant,
    elected: Instant,
    counters: BTreeMap<&'static str, u64>,
    task_updates: BTreeMap<TaskState, u64>,
    active_requests: u64,
    /// Response rates, keyed by the first digit of the status code.
    responses: BTreeMap<u16, Meter>,
    requests: Timer,
    /// One timer per HTTP method, in the order of [`TIMED`].
    methods: [Timer; 4],
}

/// Counts a request as active until this value is dropped.
pub(super) struct ActiveRequest<'a>(&'a Metrics);

impl Drop for ActiveRequest<'_> {
    fn drop(&mut self) {
        self.0.lock().active_requests -= 1;
    }
}

impl Metrics {
    pub(super) fn new(now: Instant) -> Self {
        Self(Arc::new(Mutex::new(Measured {
            started: now,
            elected: now,
            counters: COUNTERS.map(|name| (name, 0)).into(),
            task_updates: BTreeMap::new(),
            active_requests: 0,
            responses: (1..=5).map(|class| (class, Meter::new(now))).collect(),
            requests: Timer::new(now),
            methods: TIMED.map(|_| Timer::new(now)),
        })))
    }

    pub(super) fn elected(&self, now: Instant) {
        self.lock().elected = now;
    }

    pub(super) fn add(&self, counter: &'static str, amount: u64) {
        let mut measured = self.lock();
        let count = measured.counters.entry(counter).or_default();
        *count = count.saturating_add(amount);
    }

    /// Counts the events received from Mesos.
    pub(super) fn count_command(&self, command: &Command) {
        match command {
            Command::Offers(offers) => self.add(OFFERS, offers.len() as u64),
            Command::StatusUpdate(update) => {
                *self.lock().task_updates.entry(update.state).or_default() += 1;
            }
            _ => {}
        }
    }

    /// Counts the effects that the core emits.
    pub(super) fn count_effect(&self, effect: &Effect) {
        match effect {
            Effect::Call(Call::Accept { launches, .. }) => {
                self.add(OFFERS_USED, 1);
                // Compat: count one launch operation per task, because the original Marathon uses a separate operation
                // for each task.
                self.add(LAUNCHES, launches.len() as u64);
                self.add(TASKS_LAUNCHED, launches.len() as u64);
            }
            Effect::Call(Call::Decline { offers, .. }) => {
                self.add(OFFERS_DECLINED, offers.len() as u64)
            }
            Effect::Call(Call::Revive(_)) => self.add(REVIVES, 1),
            Effect::Call(Call::Suppress(_)) => self.add(SUPPRESSES, 1),
            Effect::Publish(event) if matches!(**event, Event::GroupChangeSuccess(_)) => {
                self.add(DEPLOYMENTS, 1)
            }
            Effect::Reply { reply: Reply::Refused(Refusal::TooManyDeployments(_)), .. } => {
                self.add(DISMISSED, 1)
            }
            _ => {}
        }
    }

    pub(super) fn begin_request(&self) -> ActiveRequest<'_> {
        self.lock().active_requests += 1;
        ActiveRequest(self)
    }

    pub(super) fn answered(
        &self,
        method: &Method,
        status: StatusCode,
        start: Instant,
        now: Instant,
    ) {
        let mut measured = self.lock();
        measured.requests.record(start, now);
        if let Some(at) = TIMED.iter().position(|name| name.eq_ignore_ascii_case(method.as_str())) {
            measured.methods[at].record(start, now);
        }
        if let Some(meter) = measured.responses.get_mut(&(status.as_u16() / 100)) {
            meter.mark(now);
        }
    }

    /// All metrics at `now`. `readers` is the number of event stream readers.
    pub(super) fn report(
        &self,
        snapshot: &Snapshot,
        readers: usize,
        consumers: &Consumers,
        now: Instant,
    ) -> Report {
        let [balancers, webhooks] =
            [Kind::Balancer, Kind::Webhook].map(|kind| consumers.count(kind));
        let measured = self.lock().clone();
        let counters = measured.counters.iter().map(|(name, count)| ((*name).to_owned(), *count));
        let updates = measured.task_updates.iter().map(|(state, count)| {
            let state = state.name().to_ascii_lowercase().replace('_', "-");
            (format!("marathon.mesos.task-updates.{state}.counter"), *count)
        });
        let meters = measured.responses.iter().map(|(class, meter)| {
            (format!("marathon.http.responses.{class}xx.rate.meter"), meter.read(now))
        });
        let methods = TIMED.iter().map(|name| format!(".{name}")).zip(&measured.methods);
        let timers = methods.chain([(String::new(), &measured.requests)]).map(|(part, timer)| {
            (format!("marathon.http.requests{part}.duration.timer.seconds"), timer.read(now))
        });
        let counts = || snapshot.apps.values().map(|app| app.counts);
        let apps = snapshot.plain_apps().count();
        let groups = snapshot.tree.groups_within(&PathId::root()).count();
        let since = |then| now.duration_since(then).as_secs();
        Report {
            counters: counters.chain(updates).collect(),
            gauges: vec![
                ("marathon.apps.active.gauge", apps as u64),
                ("marathon.balancers.active.gauge", balancers.0 as u64),
                ("marathon.balancers.failing.gauge", balancers.1 as u64),
                ("marathon.deployments.active.gauge", snapshot.deployments.len() as u64),
                ("marathon.groups.active.gauge", groups as u64),
                ("marathon.http.event-streams.active.gauge", readers as u64),
                ("marathon.http.requests.active.gauge", measured.active_requests),
                (
                    "marathon.instances.running.gauge",
                    counts().map(|it| u64::from(it.running)).sum(),
                ),
                ("marathon.instances.staged.gauge", counts().map(|it| u64::from(it.staged)).sum()),
                ("marathon.pods.active.gauge", (snapshot.apps.len() - apps) as u64),
                ("marathon.leadership.duration.gauge.seconds", since(measured.elected)),
                ("marathon.uptime.gauge.seconds", since(measured.started)),
                ("marathon.webhooks.active.gauge", webhooks.0 as u64),
                ("marathon.webhooks.failing.gauge", webhooks.1 as u64),
            ],
            meters: meters.collect(),
            timers: timers.collect(),
        }
    }

    fn lock(&self) -> MutexGuard<'_, Measured> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
