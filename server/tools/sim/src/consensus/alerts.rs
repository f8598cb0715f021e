//! The real core of alerts on the leader of a real log, with one receiver, while apps fail and recover.
//!
//! The core's clock runs faster than the masters', so that a few seconds of faults cover many messages.

use std::collections::{BTreeMap, BTreeSet};

use coordination::Election;
use model::Instant;
use observe_core::alerts::{
    Alerts, Book, Delivery, PASS_MS, PREFIX, Sighting, StoredReceiver, receiver,
};
use wire::alerts::{Answer, Settings};
use wire::attention::{Cause, Concern, Severity, Subject};
use wire::machines::Secret;

use crate::candidacy::{Candidacy, Change};
use crate::masters::Masters;
use crate::random::Random;
use crate::{Bug, Violation};

const SPEED: u64 = 100;
const APPS: u64 = 6;
/// The longest that an app fails, in the time of the core.
const SPELL_MS: u64 = 120_000;

#[derive(Default)]
pub(super) struct Watch {
    hosts: Vec<(Candidacy, Option<Leading>)>,
    /// The apps that fail, each with the time until which it does. An app fails only once.
    failing: BTreeMap<String, u64>,
    pub(super) is_stormy: bool,
    apps: u64,
    /// The apps whose alerts have been stored.
    stored: BTreeSet<String>,
    /// What the receiver has heard: an app, and whether that is over.
    heard: BTreeSet<(String, bool)>,
    leaders: u32,
    repeats: u32,
    bug: Option<Bug>,
}

struct Leading {
    core: Alerts,
    looks_at_ms: u64,
    is_storing: bool,
    /// A message that has arrived, and whose answer is under way.
    answering: Option<Delivery>,
}

impl Watch {
    pub(super) fn new(hosts: usize, bug: Option<Bug>) -> Self {
        let hosts = (0..hosts).map(|_| Default::default()).collect();
        Self { hosts, is_stormy: true, bug, ..Self::default() }
    }

    pub(super) fn resign(&mut self, host: usize) {
        if let Some(leading @ (_, Some(_))) = self.hosts.get_mut(host) {
            *leading = Default::default();
        }
    }

    /// Whether the receiver has heard of the end of every alert that was ever stored.
    pub(super) fn is_all_told(&self) -> bool {
        !self.stored.is_empty()
            && self.stored.iter().all(|app| self.heard.contains(&(app.clone(), true)))
    }

    pub(super) fn step(
        &mut self,
        masters: &mut Masters,
        random: &mut Random,
    ) -> Result<(), Violation> {
        let now_ms = masters.now.duration_since(Instant::ZERO).as_millis();
        let now_ms = u64::try_from(now_ms).unwrap_or(0) * SPEED;
        self.failing.retain(|_, until_ms| *until_ms > now_ms);
        if self.is_stormy && (self.failing.len() as u64) < APPS && random.percent(5) {
            self.apps += 1;
            self.failing.insert(format!("/a{}", self.apps), now_ms + random.between(1, SPELL_MS));
        }
        for host in 0..self.hosts.len() {
            while let Some(change) = self.hosts[host].0.poll(masters, host, Election::Marathon) {
                self.apply(host, change, now_ms);
            }
            self.lead(host, masters, random, now_ms);
        }
        Violation::unless(self.repeats < self.leaders.max(1), "alerts", || {
            format!("{} messages were repeated under {} leaders", self.repeats, self.leaders)
        })
    }

    fn apply(&mut self, host: usize, change: Change, now_ms: u64) {
        match (change, &mut self.hosts[host].1) {
            (Change::Elected { state, .. }, leading) => {
                let records = state.iter().filter(|(path, _)| path.starts_with(PREFIX));
                let mut core =
                    Alerts::new(Book::read(records.map(|(path, it)| (path, &it[..]))).0, now_ms);
                if core.book().receivers.is_empty() {
                    core.set_receiver(webhook()).expect("it is the first");
                }
                *leading =
                    Some(Leading { core, looks_at_ms: now_ms, is_storing: false, answering: None });
                self.leaders += 1;
            }
            (Change::Committed(_), Some(leading)) => {
                leading.is_storing = false;
                let entries = leading.core.book().entries.values();
                self.stored.extend(entries.map(|it| name(&it.alert.concern)));
            }
            (Change::Committed(_) | Change::Deposed, leading) => *leading = None,
        }
    }

    /// One turn of the driver: store, send, and take in an answer or a pass.
    fn lead(&mut self, host: usize, masters: &Masters, random: &mut Random, now_ms: u64) {
        let (candidacy, Some(leading)) = &mut self.hosts[host] else { return };
        if leading.is_storing {
            return;
        }
        let writes = leading.core.take_writes();
        if !writes.is_empty() {
            leading.is_storing = true;
            return candidacy.propose(masters, host, writes, None);
        }
        if !candidacy.holds_lease() {
            return;
        }
        let answer = |is_delivered| Answer { is_delivered, ..Answer::default() };
        if let Some(delivery) = leading.core.due(now_ms).pop() {
            if random.percent(80) {
                let told =
                    delivery.alerts.iter().map(|it| (name(&it.concern), it.ended_ms.is_some()));
                self.repeats +=
                    u32::from(told.filter(|it| !self.heard.insert(it.clone())).count() > 0);
                leading.answering = Some(delivery);
            } else {
                // With the bug, a message counts as sent although it has not arrived.
                let counts = self.bug == Some(Bug::ReleaseBeforeDurable);
                leading.core.answered(delivery.receipt(), &answer(counts), now_ms);
            }
        } else if let Some(delivery) = leading.answering.take_if(|_| random.percent(5)) {
            leading.core.answered(delivery.receipt(), &answer(true), now_ms);
        } else if now_ms >= leading.looks_at_ms {
            leading.looks_at_ms = now_ms + PASS_MS;
            let concerns = self.failing.keys().map(|it| crash(it)).collect();
            leading
                .core
                .observe(Sighting { concerns, knows_agents: true, ..Sighting::default() }, now_ms);
        }
    }
}

fn webhook() -> StoredReceiver {
    let settings =
        Settings { address: Some(Secret("http://127.0.0.1/".to_owned())), ..Settings::default() };
    let (shown, _) = receiver::settle("hook", None, settings, 0).expect("the settings are valid");
    StoredReceiver { shown, sealed: String::new() }
}

fn crash(id: &str) -> Concern {
    let subject = Subject::App { id: id.to_owned(), running: 0, wanted: 1 };
    Concern::new(Severity::Critical, subject, Cause::Failed)
}

fn name(concern: &Concern) -> String {
    match &concern.subject {
        Subject::App { id, .. } => id.clone(),
        other => format!("{other:?}"),
    }
}
