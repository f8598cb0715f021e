//! Whether tasks fit beside their volumes. Only the disk of a named volume is reserved, so this is asked before a volume
//! goes to an agent, and before a running instance makes way for one that needs more.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use matching::offer::Offer;
use matching::{Home, RejectReason, Spread};
use model::{AgentId, AppId, InstanceId, OfferId, Resources};
use run_spec::{RunSpec, VersionedRunSpec};

use crate::reservation::SET_LABEL;
use crate::volumes::handlers::{PlacementHandler, View};
use crate::{Event, Lifecycle, Owner, User};

/// A running instance, and what it would leave to its successor.
#[derive(Debug, Clone)]
pub struct Seat {
    pub instance: InstanceId,
    pub agent: AgentId,
    pub resources: Resources,
}

/// Who has to fit beside a volume.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Need {
    /// Every instance of every user.
    All,
    /// One instance of each user that needs the volume now.
    Least,
}

/// By the app, and the number of an instance that has volumes of its own.
type Users = BTreeMap<(AppId, Option<u32>), Arc<User>>;

impl PlacementHandler<'_> {
    /// Checks that the users of `owners` fit into `left` of `offer`, after those that are bound to its agent already.
    /// `spread` has the other instances of a user that stands for one.
    pub(super) fn fit_users(
        &mut self,
        owners: &BTreeSet<Owner>,
        offer: &Offer,
        left: &Resources,
        need: Need,
        spread: Option<&Spread>,
    ) -> Result<(), Vec<RejectReason>> {
        let (own, mut others) =
            (self.view().users_of_all(owners.iter()), self.view().users_on(&offer.agent));
        others.retain(|id, _| need == Need::All && !own.contains_key(id));
        let has_paths = owners.iter().any(|it| self.inventory.is_host_path(it));
        let mut left = left.filter(|it| it.label(SET_LABEL).is_none());
        for (key @ (id, number), user) in others.iter().chain(&own) {
            // An app with volumes that all its instances share stands for those.
            let shares = |spec: &RunSpec| {
                spec.has_mounts() || !(user.host_paths.is_empty() || spec.has_own_copies())
            };
            let Some(definition) =
                user.definition.as_ref().filter(|it| shares(&it.spec) == number.is_none())
            else {
                continue;
            };
            let (is_own, alone) = (own.contains_key(key), Spread::new(definition));
            let spread = spread.filter(|_| is_own && number.is_some()).unwrap_or(&alone);
            if is_own
                && !(matching::belongs_on(&definition.spec, &offer.host, &offer.attributes)
                    && (has_paths || self.view().may_follow(id, &offer.host)))
            {
                return Err(vec![RejectReason::UnfulfilledConstraint]);
            }
            if self.env.agents.withholds(id, &offer.agent) && is_own {
                return Err(vec![RejectReason::InsufficientPorts]);
            }
            let wanted = match need {
                Need::All if !user.is_job && number.is_none() => {
                    definition.spec.instances() as usize
                }
                Need::All | Need::Least => usize::from(user.is_active()),
            };
            for _ in user.tasks_on(&offer.agent).count()..wanted {
                match matching::place(definition, offer, &left, spread, self.entropy) {
                    Ok(placement) => left = placement.left,
                    Err(reasons) if is_own => return Err(reasons),
                    Err(_) => break,
                }
            }
        }
        Ok(())
    }

    /// See [`crate::Volumes::spare`].
    pub(super) fn spare(
        &mut self,
        target: &VersionedRunSpec,
        instances: Vec<Seat>,
    ) -> BTreeSet<InstanceId> {
        let app = target.spec.id();
        let (mut fresh, known) =
            (self.pending.scan.take_for(app), self.inventory.cramped.remove(app));
        let is_unplaced = self
            .inventory
            .named_in(&target.spec)
            .iter()
            .any(|it| self.inventory.held_by(it).is_none());
        let (has_news, mut spared) = (fresh.is_some(), BTreeSet::new());
        for running in instances {
            if is_unplaced {
                spared.insert(running.instance);
            } else if let Some(lack) = self.shortage_at(target, &running, &mut fresh) {
                spared.insert(running.instance);
                self.inventory.cramped.entry(app.clone()).or_insert(lack);
            }
        }
        if let Some(lack) = self.inventory.cramped.get_mut(app) {
            let known = known.filter(|(it, _)| it.agent == lack.0.agent);
            if !has_news || known.is_none() {
                self.cx.want_offers();
            }
            if let Some(known) = known.filter(|_| !has_news) {
                // The last real offer explains more than the resources of the instance alone.
                *lack = known;
            }
        }
        spared
    }

    /// Takes from `fresh` what the successor needs beyond the resources of `running`, or else says what is missing.
    fn shortage_at(
        &mut self,
        target: &VersionedRunSpec,
        running: &Seat,
        fresh: &mut Option<Offer>,
    ) -> Option<(Arc<Offer>, Vec<RejectReason>)> {
        let named = || self.inventory.sets_named_in(&target.spec).first().map(|it| Arc::clone(it));
        let set = self.inventory.set_of(&running.instance).or_else(named)?;
        let mut nothing = Offer {
            id: OfferId::named(running.agent.as_str())?,
            agent: set.agent.clone(),
            host: Arc::clone(&set.host),
            attributes: Arc::clone(&set.attributes),
            role: set.role.clone(),
            resources: Resources::new(),
            unavailability: None,
        };
        let offer = fresh.as_mut().filter(|it| it.agent == set.agent).unwrap_or(&mut nothing);
        let mut resources = offer.resources.filter(|it| it.label(SET_LABEL).is_none());
        if running.agent == set.agent {
            resources = resources.reported_with(&running.resources);
        }
        match matching::place_at_home(
            target,
            offer,
            &resources,
            Home { ports: &[], ..set.home() },
            self.entropy,
        ) {
            Ok(placement) => offer.resources = placement.left,
            // It is not known for which role the resources of the instance are reserved.
            Err(reasons) if reasons.contains(&RejectReason::UnfulfilledRole) => {}
            Err(reasons) => {
                // Readers compare this with the whole size of an instance's volumes.
                let own =
                    Resources::new().with_scalar("disk", set.size().min(target.spec.volume_size()));
                return Some((
                    Arc::new(Offer { resources: resources.reported_with(&own), ..offer.clone() }),
                    reasons,
                ));
            }
        }
        None
    }

    pub(super) fn keep_offer_for_upgrades(&mut self, offer: &Offer) {
        for (app, _) in self
            .inventory
            .cramped
            .iter()
            .filter(|(_, (it, _))| (&it.agent, &it.role) == (&offer.agent, &offer.role))
        {
            self.pending.scan.keep_for(app, offer);
            self.cx.emit(Event::Changed(app.clone()));
        }
    }
}

impl View<'_> {
    /// The users of the volumes that are on `agent`, or on their way there.
    pub(super) fn users_on(&self, agent: &AgentId) -> Users {
        if self.inventory.users.is_empty() {
            return Users::new();
        }
        let sets = self.sets.on(agent);
        let there = sets.iter().filter(|it| {
            it.agent == *agent && matches!(it.lifecycle, Lifecycle::Held | Lifecycle::Incoming)
        });
        self.users_of_all(there.map(|it| &it.owner))
    }

    fn users_of_all<'a>(&self, owners: impl Iterator<Item = &'a Owner>) -> Users {
        owners
            .flat_map(|it| self.inventory.users_of(it))
            .map(|(id, it)| ((id.clone(), it.number()), Arc::clone(it)))
            .collect()
    }
}
