//! Mutes: for a time, receivers hear nothing new about a concern, a group or a machine. Alerts are kept all the same.

use model::PathId;
use wire::alerts::{MUTE_SECONDS, Mute, MuteRequest, Target};
use wire::attention::{Cause, Concern, Subject};

use super::records::Name;
use super::view::{app_of, is_within};
use super::{Alerts, Book, Entry, MAX_MUTES, Refusal, findings};

const MAX_HOST: usize = 253;

impl Book {
    /// What `request` would mute.
    ///
    /// # Errors
    /// If it does not name one thing, or its time is out of range.
    pub fn target_of(&self, request: &MuteRequest) -> Result<Target, Refusal> {
        let invalid = |message: String| Refusal::Invalid(message);
        if !MUTE_SECONDS.contains(&request.seconds) {
            let seconds = request.seconds;
            return Err(invalid(format!(
                "a mute lasts 1 second to 30 days, not {seconds} seconds"
            )));
        }
        match (request.alert, &request.app, &request.host) {
            (Some(id), None, None) => {
                let entry = self.entries.get(&id).ok_or(Refusal::NotOpen(id))?;
                let (subject, key) = (entry.alert.concern.subject.clone(), entry.key.clone());
                Ok(Target::Alert { id, subject, key })
            }
            (None, Some(app), None) => match PathId::parse(app) {
                _ if app.is_empty() => {
                    Err(invalid("`app` is empty; `/` mutes everything".to_owned()))
                }
                Ok(id) => Ok(Target::App { id: id.to_string() }),
                Err(error) => Err(invalid(format!("`{app}` is no app, job or group: {error}"))),
            },
            (None, None, Some(host)) if (1..=MAX_HOST).contains(&host.len()) => {
                Ok(Target::Host { host: host.clone() })
            }
            (None, None, Some(_)) => Err(invalid(format!("`host` needs 1 to {MAX_HOST} bytes"))),
            _ => Err(invalid("give exactly one of `alert`, `app` and `host`".to_owned())),
        }
    }
}

impl Alerts {
    /// Mutes `target` until `until_ms`, in place of an earlier mute of it.
    ///
    /// # Errors
    /// If there are too many mutes.
    pub fn mute(
        &mut self,
        target: Target,
        until_ms: u64,
        by: Option<String>,
        now_ms: u64,
    ) -> Result<Mute, Refusal> {
        let is_same = |other: &Target| match (other, &target) {
            (Target::Alert { key: one, .. }, Target::Alert { key: other, .. }) => one == other,
            (one, other) => one == other,
        };
        let id = match self.book.mutes.values().find(|it| is_same(&it.target)) {
            Some(earlier) => earlier.id,
            None if self.book.mutes.len() < MAX_MUTES => self.next_id(now_ms),
            None => return Err(Refusal::TooMany(MAX_MUTES, "mutes")),
        };
        let mute = Mute { id, target, until_ms, by };
        self.book.mutes.insert(id, mute.clone());
        self.unsaved.insert(Name::Mute(id));
        self.review_mutes(now_ms);
        Ok(mute)
    }

    /// # Errors
    /// If there is no such mute.
    pub fn unmute(&mut self, id: u64, now_ms: u64) -> Result<(), Refusal> {
        self.book.mutes.remove(&id).ok_or(Refusal::NoMute(id))?;
        self.unsaved.insert(Name::Mute(id));
        self.review_mutes(now_ms);
        Ok(())
    }

    /// Removes the mutes that have run out, and marks the open alerts with the others.
    pub(super) fn review_mutes(&mut self, now_ms: u64) {
        for (id, _) in self.book.mutes.clone().into_iter().filter(|it| it.1.until_ms <= now_ms) {
            self.book.mutes.remove(&id);
            self.unsaved.insert(Name::Mute(id));
        }
        for (id, entry) in self.book.entries.clone() {
            let mutes = self.book.mutes.values().filter(|it| covers(&it.target, &entry));
            let until_ms = mutes.map(|it| it.until_ms).max();
            if entry.alert.ended_ms.is_none() && entry.alert.muted_until_ms != until_ms {
                self.edit(id, |entry| entry.alert.muted_until_ms = until_ms);
            }
        }
    }
}

/// Whether a mute of `target` is meant for `concern`, which need not have an alert yet.
pub fn silences(target: &Target, concern: &Concern) -> bool {
    let machine = match &concern.subject {
        Subject::Agent { host, .. } | Subject::Master { host, .. } => Some(host),
        _ => None,
    };
    let is_lost = matches!(concern.cause, Cause::AgentLost { .. } | Cause::MasterDown { .. });
    match target {
        Target::Alert { key, .. } => match machine.filter(|_| is_lost) {
            Some(host) => *key == findings::key_of_machine(host),
            None => *key == findings::key_of(concern),
        },
        Target::App { id } => {
            id == "/" || app_of(&concern.subject).is_some_and(|app| is_within(app, id))
        }
        Target::Host { host } => machine == Some(host),
    }
}

fn covers(target: &Target, entry: &Entry) -> bool {
    let subject = &entry.alert.concern.subject;
    match target {
        Target::Alert { key, .. } => *key == entry.key,
        Target::App { id } if id == "/" => true,
        // A machine's alert is not one group's to silence, even while one of its apps gives it its name.
        Target::App { id } => {
            let others = entry.alert.effects.iter().map(|it| &it.subject);
            others.chain([subject]).all(|it| app_of(it).is_some_and(|app| is_within(app, id)))
        }
        Target::Host { host } => {
            entry.key == findings::key_of_machine(host)
                || matches!(subject, Subject::Agent { host: own, .. } | Subject::Master { host: own, .. } if own == host)
        }
    }
}
