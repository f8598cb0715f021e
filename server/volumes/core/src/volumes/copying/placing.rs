//! Finds and reserves the new set of a transfer.

use std::time::Duration;

use matching::RejectReason;
use matching::offer::Offer;
use matching::{Placement, Spread};
use model::{AppId, InstanceId};
use proto::mesos::v1::offer::Operation;
use run_spec::VersionedRunSpec;

use crate::copies::{Purpose, Transfer};
use crate::{Context, Lifecycle, Owner, VolumeSet, Volumes, role_within};

/// How long a transfer looks for an agent.
const SEARCH: Duration = Duration::from_secs(15);
/// For how long a transfer that may go anywhere passes over an agent at which one has failed.
const DISGRACE: Duration = Duration::from_secs(15);

/// A new set with the operations that make it, or why an offer will not do.
pub(super) type Reserved = Result<(VolumeSet, Vec<Operation>), Vec<RejectReason>>;

impl Volumes {
    pub(super) fn await_place(&mut self, cx: &mut Context, set: &VolumeSet, transfer: &Transfer) {
        if !self.has_searched(cx, &set.label, SEARCH) {
            return;
        }
        let reasons: Vec<_> =
            self.copying.case(&set.label).rejections.iter().map(|it| it.name()).collect();
        let problem = match (&transfer.host, reasons.join(", ")) {
            (Some(host), reasons) if reasons.is_empty() && **host == *set.host => format!(
                "its agent {host} has offered nothing; if that machine is down, try again once `ekiden volume list` shows it as lost"
            ),
            (Some(host), reasons) if reasons.is_empty() => {
                format!(
                    "no agent named `{host}` has offered anything; check the name, and that the agent is active"
                )
            }
            (None, reasons) if reasons.is_empty() => {
                "no other agent has offered anything; add one, or reactivate one".to_owned()
            }
            (Some(host), reasons) => format!(
                "the instance does not fit on {host} ({reasons}); make room, or name another agent"
            ),
            (None, reasons) => format!(
                "the instance fits on no other agent ({reasons}); make room, or loosen its constraints"
            ),
        };
        self.abandon(cx, set, Some(problem));
    }

    /// Places the transfers that wait for an agent on `offer`, and takes from that what they reserve.
    pub(in crate::volumes) fn place_transfers(
        &mut self,
        cx: &mut Context,
        offer: &mut Offer,
    ) -> Vec<Operation> {
        let is_searching = |label: &&InstanceId| {
            self.copying.cases.get(*label).is_some_and(|it| it.searches_since.is_some())
        };
        let sources =
            self.copying.transfers.keys().filter(is_searching).filter_map(|it| self.set(it));
        let sources: Vec<_> = sources.collect();
        sources.iter().filter_map(|set| self.place_transfer(cx, set, offer)).flatten().collect()
    }

    fn place_transfer(
        &mut self,
        cx: &mut Context,
        set: &VolumeSet,
        offer: &mut Offer,
    ) -> Option<Vec<Operation>> {
        let transfer = set
            .copies
            .transfer
            .as_ref()
            .filter(|it| it.target.is_none() && !set.copies.is_busy())?;
        let is_in_place =
            offer.agent == set.agent && !matches!(transfer.purpose, Purpose::Copy { .. });
        let is_candidate = match &transfer.host {
            Some(host) => *host == *offer.host,
            // A person has just asked for this, and may have only one agent left.
            None if matches!(transfer.purpose, Purpose::Restore { .. } | Purpose::Copy { .. }) => {
                !is_in_place
            }
            None => {
                !is_in_place
                    && !self.copying.peers.has_failed_within(&offer.agent, cx.now, DISGRACE)
            }
        };
        let reserved = match &transfer.owner {
            Owner::App(app) if is_candidate => {
                self.reserve_for_app(cx, set, transfer, app, offer, is_in_place)?
            }
            Owner::Name(path) if is_candidate && offer.role == set.role => {
                self.reserve_for_name(cx, set, transfer, path, offer)?
            }
            Owner::App(_) | Owner::Name(_) => return None,
        };
        let (target, operations) = reserved
            .map_err(|reasons| self.copying.case(&set.label).rejections.extend(reasons))
            .ok()?;
        // In this order, a failover in between leaves no set that nothing refers to.
        let transfer = Transfer {
            target: Some((target.label.clone(), offer.host.clone())),
            ..transfer.clone()
        };
        self.change_copies(cx, set, |it| it.transfer = Some(transfer));
        self.store(cx, VolumeSet { lifecycle: Lifecycle::Incoming, ..target });
        Some(operations)
    }

    fn reserve_for_app(
        &mut self,
        cx: &Context,
        set: &VolumeSet,
        transfer: &Transfer,
        app: &AppId,
        offer: &mut Offer,
        is_in_place: bool,
    ) -> Option<Reserved> {
        let definition =
            self.apps.get(app).filter(|it| role_within(it.spec.role()) == offer.role).cloned()?;
        let placement = match self.fit_transfer(cx, set, transfer, &definition, offer, is_in_place)
        {
            Ok(placement) => placement,
            Err(reasons) => return Some(Err(reasons)),
        };
        let empty = VolumeSet::new(app.into(), self.new_label(cx, &transfer.owner), offer, cx.wall);
        let (mut target, operations, _) =
            self.reserve(empty, &definition.spec, offer, &placement)?;
        if is_in_place {
            // It takes over the rest when the old set gives that back, and so keeps its address.
            (target.footprint, target.ports) = (Default::default(), set.ports.clone());
        }
        offer.resources = placement.left;
        Some(Ok((target, operations)))
    }

    fn fit_transfer(
        &mut self,
        cx: &Context,
        set: &VolumeSet,
        transfer: &Transfer,
        definition: &VersionedRunSpec,
        offer: &Offer,
        is_in_place: bool,
    ) -> Result<Placement, Vec<RejectReason>> {
        if is_in_place {
            return matching::place_volumes(&definition.spec, &offer.resources);
        }
        if self.avoids(cx, offer) {
            return Err(vec![RejectReason::AgentMaintenance]);
        }
        let is_leaving = |it: &VolumeSet| {
            let own = it
                .copies
                .transfer
                .as_ref()
                .filter(|own| own.id == transfer.id || own.target.is_some());
            own.is_some_and(|it| !matches!(it.purpose, Purpose::Copy { .. }))
        };
        let staying =
            self.inventory.of(&transfer.owner).filter(|it| it.is_held() && !is_leaving(it));
        let others = self
            .copying
            .transfers
            .iter()
            .filter(|(label, app)| **app == transfer.owner && **label != set.label);
        let coming = others.filter_map(|(label, _)| {
            self.sets.get(&self.sets.get(label)?.copies.transfer.as_ref()?.target.as_ref()?.0)
        });
        let mut spread = Spread::new(definition);
        staying.chain(coming).for_each(|it| spread.add(definition, &it.host, &it.attributes));
        matching::place(definition, offer, &offer.resources, &spread, &mut self.env.entropy)
    }
}
