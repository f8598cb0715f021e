//! The life of residences: instances leave them and come back, and those without an instance are kept, then deleted.
//!
//! The reconcilers know nothing of them. They stop one instance and ask for another, and get the stopped one back.
//!
//! **Invariant:** an app gets a new, empty residence only while each one that it holds has an instance.
//!
//! **Invariant:** no timer deletes a found volume. Nobody has given it up, and it may be newer than all records.

mod lending;
mod lodging;
mod requests;
mod upkeep;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use model::{AppId, InstanceId, Instant, Role, Timestamp};
use wire::volumes::Reason;

use super::Marathon;
use super::instances::{Tally, Write};
use crate::change::Change;
use crate::health::Checks;
use crate::instance::{Condition, Goal, Instance};
use crate::records::extensions::{self, Path};
use crate::residence::{Residence, Standing};
use crate::run_spec::VersionedRunSpec;
use crate::timers::Timer;

/// How long a deletion waits for its agent. Volumes that turn up later count as found.
const DELETION_TIMEOUT: Duration = Duration::from_secs(30 * 86_400);
/// How long a new leader keeps volumes at least. Its clock may be ahead, or its records from an old backup.
const RESPITE: Duration = Duration::from_secs(86_400);

/// What the core knows of residences beside the snapshot.
#[derive(Debug, Default)]
pub(super) struct Register {
    by_label: BTreeMap<InstanceId, Arc<Residence>>,
    /// The labels of the unconfirmed ones, which an offer may show not to exist.
    doubtful: BTreeSet<InstanceId>,
    /// For each app, the version with which the standings of its residences are known to agree.
    reviewed: BTreeMap<AppId, Option<Timestamp>>,
    /// For each app that borrows volumes, the one that has them.
    lenders: BTreeMap<AppId, AppId>,
    /// The [`Residence::turn`] of the instances that the present command stops.
    pub(super) turn: u64,
    /// Until when offers are wanted just to see what is reserved.
    pub(super) surveys_until: Option<Instant>,
    /// The roles in which there may be residences.
    pub(super) roles: BTreeSet<Role>,
}

impl Register {
    pub(super) fn get(&self, label: &InstanceId) -> Option<&Arc<Residence>> {
        self.by_label.get(label)
    }
}

impl Marathon {
    pub(super) fn residence(&self, label: &InstanceId) -> Option<Arc<Residence>> {
        self.register.get(label).cloned()
    }

    /// Adds a residence that was read from its record.
    pub(super) fn restore_residence(&mut self, mut residence: Residence) {
        if let Standing::Kept { until, .. } = &mut residence.standing {
            *until = self.wall_after(RESPITE.min(self.settings.keep_volumes_for)).max(*until);
        }
        self.list_residence(residence);
    }

    fn list_residence(&mut self, residence: Residence) {
        let (label, residence) = (residence.label.clone(), Arc::new(residence));
        self.register.roles.insert(residence.role.clone());
        let old = self.unlist_residence(&label);
        if residence.can_lend()
            && !old.as_ref().is_some_and(|it| it.can_lend() && it.agent == residence.agent)
        {
            self.invite_borrowers(&residence.app);
        }
        if old.is_none_or(|old| old.standing != residence.standing) {
            // From here on, a jump of the wall clock deletes nothing early.
            let timer = Timer::Standing(label.clone());
            match residence.standing {
                Standing::Incoming
                | Standing::Held
                | Standing::Kept { reason: Reason::Found, .. } => self.timers.disarm(&timer),
                Standing::Kept { until, .. } | Standing::Deleting { until } => {
                    let left =
                        u64::try_from(until.as_millis() - self.wall().as_millis()).unwrap_or(0);
                    self.timers.arm(self.now + Duration::from_millis(left), timer);
                }
            }
            if !residence.is_held() {
                self.register.reviewed.remove(&residence.app);
            }
            self.pending.touch(&residence.app);
        }
        if !residence.is_confirmed {
            self.await_reservation(&label);
        }
        self.copying.note(&label, Some(&residence));
        if residence.standing == Standing::Incoming {
            self.register.by_label.insert(label, residence);
            return;
        }
        if !residence.is_confirmed {
            self.register.doubtful.insert(label.clone());
        }
        self.register.turn = self.register.turn.max(residence.turn);
        let of_app = self.state.residences.entry(residence.app.clone()).or_default();
        of_app.insert(residence.instance.clone(), Arc::clone(&residence));
        self.register.by_label.insert(label, residence);
    }

    pub(super) fn store_residence(&mut self, residence: Residence) {
        if self.register.by_label.get(&residence.label).is_none_or(|old| **old != residence) {
            self.persist(extensions::put_residence(&residence));
            self.list_residence(residence);
        }
    }

    /// Drops the record of a residence that does not exist. Its instance goes too, so that no label is used twice.
    fn forget_residence(&mut self, label: &InstanceId) {
        let Some(residence) = self.unlist_residence(label) else { return };
        self.timers.disarm(&Timer::Standing(label.clone()));
        self.decommission(&residence.instance);
        self.copying.note(label, None);
        self.pending.touch(&residence.app);
        self.persist(Path::Residence(label.clone()).delete());
    }

    fn unlist_residence(&mut self, label: &InstanceId) -> Option<Arc<Residence>> {
        let residence = self.register.by_label.remove(label)?;
        self.register.doubtful.remove(label);
        let Some(of_app) = self.state.residences.get_mut(&residence.app) else {
            return Some(residence);
        };
        of_app.remove(&residence.instance);
        if of_app.is_empty() {
            self.state.residences.remove(&residence.app);
            self.register.reviewed.remove(&residence.app);
        }
        Some(residence)
    }

    /// Notes that an instance is being stopped.
    pub(super) fn leave_residence(&mut self, instance: &Instance) {
        if let Some(home) = self.state.residence_of(instance) {
            let (turn, was_running) =
                (self.register.turn, instance.condition == Condition::Running);
            self.store_residence(Residence { turn, was_running, ..Residence::clone(home) });
        }
    }

    /// Brings back up to `wanted` stopped instances. Returns how many, counting those that have yet to end.
    pub(super) fn resume(&mut self, definition: &VersionedRunSpec, wanted: usize) -> usize {
        if wanted == 0 {
            return 0;
        }
        let is_vacant = |it: &&Arc<Residence>| {
            it.is_held() && self.state.tenant(it).is_none_or(|it| it.goal != Goal::Running)
        };
        let mut vacant: Vec<_> =
            self.state.residences_of(definition.spec.id()).filter(is_vacant).cloned().collect();
        vacant.sort_by_key(|it| it.order());
        vacant.truncate(wanted);
        for home in &vacant {
            if self.state.tenant(home).is_none() {
                let instance = Instance {
                    version: definition.version,
                    goal: Goal::Running,
                    condition: Condition::Scheduled,
                    since: self.wall(),
                    checks: Checks::of(&definition.spec),
                    ..home.stopped_instance()
                };
                self.put(instance, Write::Now);
            }
        }
        vacant.len()
    }

    /// Runs before an app is reconciled. It also completes a destruction or a wipe that a failover has interrupted.
    pub(super) fn review_residences(&mut self, app: &AppId) {
        let Some(all) = self.state.residences.get(app).cloned() else { return };
        let definition = self.state.tree.get(app).cloned();
        let version = definition.as_ref().map(|it| it.version);
        if self.register.reviewed.insert(app.clone(), version) == Some(version) {
            return;
        }
        for home in all.values() {
            if home.is_held() && !definition.as_ref().is_some_and(|it| home.suits(&it.spec)) {
                self.keep(home, Reason::Destroyed);
            } else if !home.is_held() && definition.is_some() {
                self.decommission(&home.instance);
            }
        }
    }

    /// Runs after an app has been reconciled: an instance without volumes makes way for a suspended one.
    pub(super) fn prefer_suspended(&mut self, app: &AppId) {
        let Tally { residents, all, .. } = self.tallies.get(app).copied().unwrap_or_default();
        if residents == all
            || self.state.residences.get(app).is_none_or(|it| it.len() == residents as usize)
        {
            return;
        }
        let suspended = self.state.suspended_instances(app).count();
        let new = self.state.instances_of(app).filter(|it| it.run.is_none()).take(suspended);
        for id in new.map(|it| it.id.clone()).collect::<Vec<_>>() {
            self.decommission(&id);
        }
    }

    /// Takes a residence away from its app.
    pub(super) fn keep(&mut self, residence: &Residence, reason: Reason) {
        if residence.is_held() {
            self.evict_borrowers(residence);
        }
        // A rollback tells destructions apart by this time, so it must not depend on which leader gets here.
        let changes = self.state.changes.values().rev().take_while(|_| reason == Reason::Destroyed);
        let since = destruction(changes, &residence.app).unwrap_or(self.wall());
        let until = self.wall_after(self.settings.keep_volumes_for);
        let end = if reason == Reason::Found {
            "an operator deletes them".to_owned()
        } else {
            until.to_string()
        };
        tracing::info!(
            "keeping the volumes of {} on {} until {end}",
            residence.instance,
            residence.host
        );
        self.store_residence(Residence {
            standing: Standing::Kept { reason, since, until },
            ..residence.clone()
        });
        self.survey();
    }

    pub(super) fn delete_residence(&mut self, residence: &Residence) {
        tracing::info!("deleting the volumes of {} on {}", residence.instance, residence.host);
        let standing = Standing::Deleting { until: self.wall_after(DELETION_TIMEOUT) };
        // A found one was only seen in an offer, which may have shown a volume that its agent never made.
        let is_found = matches!(residence.standing, Standing::Kept { reason: Reason::Found, .. });
        let is_confirmed = residence.is_confirmed && !is_found;
        let mut residence = Residence { standing, is_confirmed, ..residence.clone() };
        self.discard_snapshots(&mut residence);
        self.store_residence(residence);
        self.survey();
    }

    pub(super) fn end_standing(&mut self, label: &InstanceId) {
        let Some(residence) = self.register.by_label.get(label).cloned() else { return };
        match residence.standing {
            Standing::Incoming | Standing::Held | Standing::Kept { reason: Reason::Found, .. } => {}
            Standing::Kept { .. } if residence.copies.is_away => {
                self.store_residence(self.kept_anew(&residence))
            }
            Standing::Kept { .. } => self.delete_residence(&residence),
            Standing::Deleting { .. } => self.forget_residence(label),
        }
    }

    /// A kept residence whose time begins again.
    fn kept_anew(&self, residence: &Residence) -> Residence {
        let mut residence = residence.clone();
        if let Standing::Kept { until, .. } = &mut residence.standing {
            *until = self.wall_after(self.settings.keep_volumes_for.max(Duration::from_secs(1)));
        }
        residence
    }

    pub(super) fn wall_after(&self, time: Duration) -> Timestamp {
        let millis = i64::try_from(time.as_millis()).unwrap_or(i64::MAX);
        Timestamp::from_millis(self.wall().as_millis().saturating_add(millis))
    }
}

/// The version of the first of `changes` that has destroyed `app`.
fn destruction<'a>(
    mut changes: impl Iterator<Item = &'a Arc<Change>>,
    app: &AppId,
) -> Option<Timestamp> {
    changes.find(|it| it.apps.get(app).is_some_and(|it| it.after.is_none())).map(|it| it.version)
}
