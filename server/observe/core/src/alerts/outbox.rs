//! What each receiver is owed, when it gets it, and what becomes of its answer.

use std::sync::Arc;

use wire::alerts::{Alert, Answer, Kind, Receiver, Sent};
use wire::attention::{Severity, Subject};

use super::records::Name;
use super::view::{is_within, narrowed, touches};
use super::{Alerts, PASS_MS, StoredReceiver};

/// A message waits until nothing new has happened for so long, so that one fault makes one message.
const QUIET_MS: u64 = 2 * PASS_MS - 1_000;
/// It goes out after this time in any case.
pub(super) const GATHERS_MS: u64 = 5 * PASS_MS - 1_000;
/// Older news, as after a restore, waits while it may have ended. Fresher news does not, so that the message which a
/// failover repeats is not split into several.
const STALE_MS: u64 = 60_000;
/// The least time between two messages, which is below the limits of the chat services. It doubles with each failure.
const PAUSE_MS: u64 = 2 * PASS_MS - 1_000;
/// The longest pause, and the time between two heartbeats.
pub(super) const MINUTE_MS: u64 = 60_000 - PASS_MS / 2;
/// A new leader's first heartbeat waits for two passes, which fail if nothing can be stored.
const FIRST_BEAT_MS: u64 = 2 * PASS_MS - 1_000;

/// A leader's line to one receiver.
#[derive(Debug, Default)]
pub(super) struct Line {
    is_busy: bool,
    /// When the last attempt began.
    tried_ms: Option<u64>,
    failures: u32,
}

impl Line {
    /// New settings are tried at once.
    pub(super) fn start_over(&mut self) {
        (self.tried_ms, self.failures) = (None, 0);
    }

    fn is_ready(&self, kind: Kind, now_ms: u64) -> bool {
        let pause = match (kind, self.failures) {
            (Kind::Heartbeat, 0) => MINUTE_MS,
            (_, failures) => (PAUSE_MS << failures.saturating_sub(1).min(4)).min(MINUTE_MS),
        };
        !self.is_busy && self.tried_ms.is_none_or(|at| now_ms.abs_diff(at) >= pause)
    }
}

/// A message to send.
#[derive(Debug, Clone)]
pub struct Delivery {
    pub receiver: Arc<StoredReceiver>,
    /// What the receiver may know of them, the most urgent first. A heartbeat has none.
    pub alerts: Vec<Alert>,
}

/// What to hand back with the answer.
#[derive(Debug, Clone)]
pub struct Receipt {
    receiver: Arc<StoredReceiver>,
    told: Vec<(u64, Severity, bool)>,
}

impl Delivery {
    pub fn receipt(&self) -> Receipt {
        let told = self.alerts.iter().map(|it| (it.id, it.concern.severity, it.ended_ms.is_some()));
        Receipt { receiver: Arc::clone(&self.receiver), told: told.collect() }
    }
}

impl Alerts {
    /// The messages to send now. Each must come back through [`Self::answered`].
    pub fn due(&mut self, now_ms: u64) -> Vec<Delivery> {
        let mut due = Vec::new();
        for (name, receiver) in &self.book.receivers {
            let (line, shown) = (self.lines.entry(name.clone()).or_default(), &receiver.shown);
            if !line.is_ready(shown.kind, now_ms) {
                continue;
            }
            let owed = self.book.entries.values().filter(|it| is_owed(&it.alert, shown));
            let is_fresh = |news_ms| now_ms.abs_diff(news_ms) < STALE_MS;
            let owed: Vec<_> = owed
                .filter(|it| is_fresh(it.news_ms) || self.tracker.is_certain(&it.alert))
                .collect();
            let ages = || owed.iter().map(|it| now_ms.abs_diff(it.news_ms));
            let is_due = match shown.kind {
                Kind::Heartbeat => now_ms.abs_diff(self.leads_since_ms) >= FIRST_BEAT_MS,
                _ => ages().min() >= Some(QUIET_MS) || ages().max() >= Some(GATHERS_MS),
            };
            if is_due {
                let mut alerts: Vec<_> =
                    owed.iter().filter_map(|it| view(&it.alert, shown)).collect();
                alerts.sort_by_key(|it| (it.ended_ms.is_some(), it.concern.severity, it.id));
                (line.is_busy, line.tried_ms) = (true, Some(now_ms));
                due.push(Delivery { receiver: Arc::clone(receiver), alerts });
            }
        }
        due
    }

    /// Notes what has become of a message.
    pub fn answered(&mut self, Receipt { receiver, told }: Receipt, answer: &Answer, now_ms: u64) {
        let name = &receiver.shown.name;
        self.lines.entry(name.clone()).or_default().is_busy = false;
        for (id, severity, is_over) in told.into_iter().filter(|_| answer.is_delivered) {
            self.edit(id, |entry| {
                let all = &mut entry.alert.sent;
                // The first message and the latest are kept, however often it has come back.
                let own = |it: &Sent| it.receiver == *name;
                if let Some(latest) =
                    all.iter().rposition(own).filter(|at| all[..*at].iter().any(own))
                {
                    all.remove(latest);
                }
                // The clock of an earlier leader may have been ahead.
                let at_ms = now_ms.max(entry.alert.ended_ms.filter(|_| is_over).unwrap_or(0));
                all.push(Sent { receiver: name.clone(), at_ms, severity, is_over });
            });
        }
        self.note_answer(&receiver, answer, now_ms);
    }

    /// Shows an answer in the receiver's state, unless its address has changed meanwhile.
    pub fn note_answer(&mut self, asked: &StoredReceiver, answer: &Answer, now_ms: u64) {
        let name = &asked.shown.name;
        let Some(stored) = self.book.receivers.get_mut(name).filter(|it| it.sealed == asked.sealed)
        else {
            return;
        };
        let (shown, line) =
            (&mut Arc::make_mut(stored).shown, self.lines.entry(name.clone()).or_default());
        let before = (shown.problem.take(), shown.failing_since_ms);
        if answer.is_delivered {
            (shown.delivered_ms, shown.failing_since_ms, line.failures) = (Some(now_ms), None, 0);
            shown.problem.clone_from(&answer.problem);
        } else {
            shown.problem = Some(answer.answer.clone());
            shown.failing_since_ms = before.1.or(before.0.as_ref().map(|_| now_ms));
            line.failures = line.failures.saturating_add(1);
        }
        let is_changed =
            (before.0.is_some(), before.1) != (shown.problem.is_some(), shown.failing_since_ms);
        if is_changed || (answer.is_delivered && shown.kind != Kind::Heartbeat) {
            self.unsaved.insert(Name::Receiver(name.clone()));
        }
    }

    pub(super) fn is_owed(&self, alert: &Alert) -> bool {
        self.book.receivers.values().any(|it| is_owed(alert, &it.shown))
    }
}

/// Whoever has heard that an alert is open hears of its end, whatever has been muted or changed since.
fn is_owed(alert: &Alert, receiver: &Receiver) -> bool {
    if receiver.kind == Kind::Heartbeat {
        return false;
    }
    let (sent, severity) =
        (alert.sent.iter().rfind(|it| it.receiver == receiver.name), alert.concern.severity);
    match (sent, alert.ended_ms) {
        (Some(sent), Some(_)) if !sent.is_over => is_in_groups(alert, receiver),
        (Some(sent), Some(ended_ms)) if sent.at_ms >= ended_ms => false,
        (Some(sent), None) if !sent.is_over && sent.severity <= severity => false,
        (_, ended_ms) => {
            let is_itself = matches!(&alert.concern.subject, Subject::Receiver { name } if *name == receiver.name);
            severity <= receiver.severity
                && alert.muted_until_ms.is_none()
                && ended_ms.is_none_or(|at| at >= receiver.created_ms)
                && !is_itself
                && is_in_groups(alert, receiver)
        }
    }
}

fn sees(receiver: &Receiver, app: &str) -> bool {
    receiver.groups.is_empty() || receiver.groups.iter().any(|it| is_within(app, it))
}

fn is_in_groups(alert: &Alert, receiver: &Receiver) -> bool {
    let sees = |app: &str| sees(receiver, app);
    receiver.groups.is_empty() || (touches(alert, &sees) && narrowed(alert, &sees).is_some())
}

fn view(alert: &Alert, receiver: &Receiver) -> Option<Alert> {
    let mut alert = narrowed(alert, &|app| sees(receiver, app))?;
    alert.sent.clear();
    if let Some(task) = alert.concern.task.as_mut().filter(|_| !receiver.logs) {
        task.output = None;
    }
    Some(alert)
}
