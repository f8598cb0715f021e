//! Compares the residences with what offers show of them.
//!
//! An offer without a volume proves little, since a task may still be using it. So a confirmed residence is waited for
//! for ever, and volumes without a record are kept until an operator decides.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use model::identity::app_of;
use model::{Conversion, InstanceId, OfferId, Scalar, TaskState};
use proto::mesos::v1::offer::Operation;
use wire::volumes::Reason;

use crate::command::StatusUpdate;
use crate::instance::Instance;
use crate::marathon::Marathon;
use crate::offer::Offer;
use crate::residence::operations::{FRAMEWORK_LABEL, RESIDENCE_LABEL, Reserved};
use crate::residence::{Residence, Standing};
use crate::timers::Timer;

/// How long offers are taken to see what is reserved. The periodic reconciliation catches what that misses.
const SURVEY: Duration = Duration::from_secs(20);

impl Marathon {
    /// Asks for offers although no resident may be waiting.
    pub(in crate::marathon) fn survey(&mut self) {
        self.survey_for(Duration::ZERO);
    }

    /// The same for so much longer.
    pub(in crate::marathon) fn survey_for(&mut self, time: Duration) {
        let until = (self.now + SURVEY + time).max(self.register.surveys_until.unwrap_or(self.now));
        self.register.surveys_until = Some(until);
        self.timers.arm(until, Timer::Survey);
        self.subscription.wants_offers = true;
    }

    /// An agent handles the master's orders in turn, so it has made the residence if it has taken the task.
    pub(in crate::marathon) fn confirm_residence(
        &mut self,
        instance: &Instance,
        update: &StatusUpdate,
    ) {
        let has_run =
            matches!(update.state, TaskState::Starting | TaskState::Running | TaskState::Finished);
        if let Some(home) =
            self.state.residence_of(instance).filter(|it| has_run && !it.is_confirmed)
        {
            self.store_residence(Residence { is_confirmed: true, ..Residence::clone(home) });
        }
    }

    /// Notes that the task of an instance has ended, so that its residence is offered again.
    pub(in crate::marathon) fn residence_freed(&mut self, instance: &InstanceId) {
        let home = app_of(instance).and_then(|app| self.state.residences.get(&app)?.get(instance));
        if let Some(home) = home.filter(|it| !it.is_confirmed || !it.is_held()).cloned() {
            self.await_reservation(&home.label);
            self.survey();
        }
    }

    pub(super) fn await_reservation(&mut self, label: &InstanceId) {
        self.timers
            .arm(self.now + self.settings.reservation_timeout, Timer::Reservation(label.clone()));
    }

    /// Gives up a residence in which nothing has ever started, and which no offer has shown.
    pub(in crate::marathon) fn check_reservation(&mut self, label: &InstanceId) {
        let is_new = |it: &&Arc<Residence>| {
            !it.is_confirmed && !matches!(it.standing, Standing::Deleting { .. })
        };
        let Some(home) = self.register.by_label.get(label).filter(is_new) else {
            return;
        };
        if self.subscription.is_connected && !self.has_task(home) {
            tracing::warn!(
                "{} has not offered the new volumes of {}; giving them up",
                home.host,
                home.instance
            );
            self.forget_residence(label);
        } else {
            self.await_reservation(label);
        }
    }

    fn has_task(&self, residence: &Residence) -> bool {
        self.state.tenant(residence).is_some_and(|it| it.condition.is_active())
    }

    /// Returns the operations that give back what no instance needs, and applies them to `offers`.
    pub(in crate::marathon) fn keep_up(
        &mut self,
        offers: &mut [Offer],
    ) -> BTreeMap<OfferId, Vec<Operation>> {
        let (mut all, mut seen) = (BTreeMap::<_, Vec<_>>::new(), BTreeSet::new());
        for offer in offers.iter_mut() {
            let labels = offer
                .resources
                .kinds()
                .filter_map(|it| InstanceId::named(it.label(RESIDENCE_LABEL)?));
            for label in labels.collect::<BTreeSet<_>>() {
                for operation in self.compare(&label, offer) {
                    let converted = Conversion::of(&operation)
                        .ok()
                        .and_then(|it| it.apply(&offer.resources).ok());
                    let Some(converted) = converted else { break };
                    offer.resources = converted;
                    all.entry(offer.id.clone()).or_default().push(operation);
                }
                seen.insert(label);
            }
        }
        let agents: BTreeSet<_> = offers.iter().map(|it| (&it.agent, &it.role)).collect();
        for label in &self.register.doubtful - &seen {
            if self
                .register
                .by_label
                .get(&label)
                .is_some_and(|it| agents.contains(&(&it.agent, &it.role)) && !self.has_task(it))
            {
                self.forget_residence(&label);
            }
        }
        all
    }

    fn compare(&mut self, label: &InstanceId, offer: &Offer) -> Vec<Operation> {
        let reserved = Reserved::within(&offer.resources, label);
        let Some(mut home) = self.register.by_label.get(label).map(|it| Residence::clone(it))
        else {
            return self.adopt(label, offer, &reserved);
        };
        let is_lost = self.state.tenant(&home).is_some_and(|it| it.condition.is_unreachable());
        if is_lost && home.agent != offer.agent && reserved.has_all(&home.volumes) {
            // The machine is back under a new id, so nobody will ever report the end of the old task.
            self.decommission(&home.instance);
            return Vec::new();
        }
        if self.has_task(&home) {
            return Vec::new();
        }
        if reserved.has_all(&home.volumes) {
            home.volumes.iter_mut().for_each(|it| it.size = reserved.volume(it).disk());
            (home.agent, home.host) = (offer.agent.clone(), Arc::clone(&offer.host));
            home.attributes = Arc::clone(&offer.attributes);
            // The master offers new volumes before their agent has them, which it may never do.
            home.is_confirmed |= home.standing != Standing::Incoming;
            if home.copies.is_away {
                home = self.kept_anew(&home);
                Arc::make_mut(&mut home.copies).is_away = false;
            }
        }
        let operations = match (home.standing, self.state.tenant(&home)) {
            (Standing::Incoming | Standing::Held, _) | (_, Some(_)) => Vec::new(),
            (Standing::Kept { .. }, None) => {
                (home.footprint, home.ports) = ([Scalar::ZERO; 3], Vec::new());
                reserved.trim()
            }
            (Standing::Deleting { .. }, None) => {
                home.is_confirmed = false;
                reserved.destroy()
            }
        };
        self.store_residence(home);
        operations
    }

    /// Takes over a reservation without a record, unless it is that of another Marathon.
    fn adopt(&mut self, label: &InstanceId, offer: &Offer, reserved: &Reserved) -> Vec<Operation> {
        let own = self.state.framework.as_ref().map(|it| it.as_str());
        let is_own = reserved
            .volumes
            .kinds()
            .chain(reserved.rest.kinds())
            .all(|it| it.label(FRAMEWORK_LABEL) == own);
        let Some(app) = app_of(label).filter(|_| is_own) else { return Vec::new() };
        if !reserved.volumes.is_empty() {
            let empty = Residence::new(app, label.clone(), offer, self.wall());
            self.keep(
                &Residence { volumes: reserved.described(), is_confirmed: true, ..empty },
                Reason::Found,
            );
        }
        reserved.trim()
    }
}
