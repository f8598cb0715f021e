//! Why a service does not start that is tied to a machine, or uses the network of another.

use marathon_core::Snapshot;
use marathon_core::queue::{RejectReason, UnusedOffer};
use marathon_core::run_spec::RunSpec;
use wire::attention::{Fix, Shortage};

use super::shortage::among;

/// `None` if neither is the reason. Without `offers`, its machine counts as one that takes no task.
pub(super) fn shortage(
    snapshot: &Snapshot,
    spec: &RunSpec,
    offers: &[&UnusedOffer],
) -> Option<(Shortage, Vec<Fix>)> {
    let id = spec.id();
    let waits_for_network = || {
        let app = spec.guest_of()?.to_string();
        let is_beside = |it: &&&UnusedOffer| {
            let mut others = spec.guest_of().into_iter().flat_map(|it| running_on(snapshot, &it));
            others.any(|agent| agent == it.offer.agent)
        };
        Some(match offers.iter().find(is_beside) {
            Some(it) if it.reasons != [RejectReason::NoCorrespondingReservationFound] => {
                let (why, fix) = among(spec, [*it].into_iter());
                let host = it.offer.host.to_string();
                (Shortage::MissingOn { host, why: Some(Box::new(why)) }, Vec::from_iter(fix))
            }
            Some(_) | None => (Shortage::NoNetworkOf { app }, vec![Fix::Edit]),
        })
    };
    let Some(host) = snapshot.volumes.tied_host(id) else { return waits_for_network() };
    let run = |command| vec![Fix::Run { command }];
    let is_open = snapshot.roster.agents.values().any(|it| &*it.host == host && !it.is_deactivated);
    let own = offers.iter().copied().filter(|it| is_open && &*it.offer.host == host);
    let mut sets =
        snapshot.volumes.sets_named_in(spec).into_iter().chain(snapshot.volumes.host_sets_of(id));
    let apart = sets.find(|it| &*it.host != host);
    let (why, fixes) = match (apart, among(spec, own)) {
        (Some(set), _) => (
            Shortage::NoVolume { app: set.owner.to_string() },
            run(format!("ekiden volume move {} --host {host}", set.owner)),
        ),
        (None, (Shortage::NoOffer, _))
            if is_open && !offers.is_empty() && spec.guest_of().is_some() =>
        {
            return waits_for_network();
        }
        // No release would help.
        (None, (Shortage::NoOffer, _))
            if snapshot
                .volumes
                .sets_named_in(spec)
                .iter()
                .any(|it| snapshot.volumes.is_lost(it))
                && snapshot
                    .volumes
                    .host_sets_of(id)
                    .iter()
                    .all(|it| !snapshot.volumes.is_lost(it)) =>
        {
            return None;
        }
        (None, (Shortage::NoOffer, _)) => {
            let mut paths = snapshot.volumes.host_sets_of(id).into_iter();
            // A release goes on without the files, so it is the advice only where they cannot be reached.
            let command = match paths.find(|it| !snapshot.volumes.is_lost(it)) {
                Some(set) if set.disk.fault.is_some() => {
                    format!("ekiden volume list {}", set.owner)
                }
                Some(set) => format!("ekiden volume move {}", set.owner),
                None => format!("ekiden app release {id}"),
            };
            (Shortage::NoOffer, run(command))
        }
        (None, (why, fix)) => (why, Vec::from_iter(fix)),
    };
    Some((Shortage::WithData { host: host.to_owned(), why: Some(Box::new(why)) }, fixes))
}

fn running_on(snapshot: &Snapshot, app: &model::AppId) -> Vec<model::AgentId> {
    let running = snapshot.instances_of(app).filter(|it| it.condition.is_active());
    running.filter_map(|it| it.agent().cloned()).collect()
}
