//! Joins what the two leaders know into one row for each cause, and sorts the rows.
//!
//! The Mesos master lists every drain and every lost agent with all apps that had tasks there. Only Marathon's concerns
//! tell which of those apps suffer.

use std::collections::{BTreeMap, BTreeSet};

use wire::attention::{Cause, Concern, Fix, Resource, Severity, Shortage, Subject};

pub fn joined(mut all: Vec<Concern>, now_ms: u64) -> Vec<Concern> {
    let apps = Apps::of(&all);
    let mut explained = BTreeSet::new();
    all.retain_mut(|concern| match &mut concern.cause {
        Cause::AgentLost { apps: there, .. } => {
            there.retain(|app| apps.short.contains(app));
            if !there.is_empty() {
                concern.severity = Severity::Critical;
            }
            true
        }
        Cause::DrainStuck { why: Some(Shortage::WithData { host, .. }), apps: there, .. } => {
            there.retain(|app| !apps.moving.contains(&(app.clone(), host.clone())));
            !there.is_empty()
        }
        Cause::DrainStuck { deadline_ms, apps: there, why } => {
            there.retain(|app| apps.troubled.contains(app));
            there.sort_by_key(|app| !apps.unplaced.contains_key(app));
            *why = there.first().and_then(|app| apps.unplaced.get(app)).cloned();
            if let Some(Shortage::WithData { host, why: Some(inner) }) = why
                && **inner == Shortage::Maintenance
            {
                concern.fixes = vec![Fix::Move { host: host.clone() }, Fix::CancelDrain];
            }
            explained.extend(there.first().filter(|app| !apps.short.contains(*app)).cloned());
            !there.is_empty() || *deadline_ms < now_ms
        }
        Cause::KeptFree { resource, spare, apps: waiting, .. } => {
            let is_cut_short = |why: &Shortage| match why {
                Shortage::TooLittle { resource: short, needed, .. } => {
                    short == resource && needed > spare
                }
                Shortage::NoOffer => *resource == Resource::Cpus && *spare <= 0.0,
                _ => false,
            };
            waiting.extend(
                apps.unplaced
                    .iter()
                    .filter(|(_, why)| is_cut_short(why))
                    .map(|(app, _)| app.clone()),
            );
            !waiting.is_empty()
        }
        _ => true,
    });
    // Such an app has all its instances. Only the replacement has no place, which the drain's row says.
    all.retain(|it| {
        !matches!((&it.subject, &it.cause), (Subject::App { id, .. }, Cause::NoPlace { .. }) if explained.contains(id))
    });
    // By name rather than by time, so that the rows stay where they are while an app keeps failing.
    all.sort_by(|a, b| (a.severity, &a.subject).cmp(&(b.severity, &b.subject)));
    // Both leaders report the disk of a master that leads both.
    all.dedup_by(|a, b| {
        let is_disk = |it: &Concern| matches!(it.cause, Cause::DiskNearlyFull { .. });
        a.subject == b.subject && is_disk(a) && is_disk(b)
    });
    all
}

/// What Marathon's concerns say about apps.
#[derive(Default)]
struct Apps {
    troubled: BTreeSet<String>,
    /// Those with fewer instances than they should have.
    short: BTreeSet<String>,
    unplaced: BTreeMap<String, Shortage>,
    /// Those that are getting away from a host with their data, and that host.
    moving: BTreeSet<(String, String)>,
}

impl Apps {
    fn of(concerns: &[Concern]) -> Self {
        let mut apps = Self::default();
        for concern in concerns {
            let Subject::App { id, running, wanted } = &concern.subject else { continue };
            if running < wanted {
                apps.short.insert(id.clone());
            }
            if let Cause::NoPlace { why, .. } = &concern.cause {
                apps.unplaced.insert(id.clone(), why.clone());
            }
            if let (Cause::Moving { host, .. }, Severity::Notice) =
                (&concern.cause, concern.severity)
            {
                apps.moving.insert((id.clone(), host.clone()));
            }
            if concern.severity == Severity::Critical || apps.unplaced.contains_key(id) {
                apps.troubled.insert(id.clone());
            }
        }
        apps
    }
}
