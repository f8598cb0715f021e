//! Why no agent takes an app's instances, and what would help. Read from the latest offer of each agent.

use std::sync::Arc;

use marathon_core::Snapshot;
use marathon_core::queue::{QueueEntry, RejectReason, UnusedOffer};
use marathon_core::run_spec::{Disk, Operator, RunSpec};
use marathon_core::snapshot::App;
use model::lacks::Lack;
use model::{Kind, Ranges, Resources, Scalar};
use volumes_core::VolumeSet;
use wire::attention::{Fix, Resource, Shortage};
use wire::volumes::State;

/// An agent that has something to offer does so again within two minutes, by default. One that stays silent for this
/// long while others go on offering is full or gone.
const OUTDATED_MS: i64 = 150_000;

/// The requirement that stops the offers which come closest, and the steps that would help, the smallest first.
pub fn of(snapshot: &Snapshot, app: &App, entry: &QueueEntry) -> (Shortage, Vec<Fix>) {
    let spec = &app.definition.spec;
    let newest = entry.offers.last_unused_at.map_or(0, |at| at.as_millis());
    let changed = app.definition.info.last_config_change_at.as_millis();
    let since = changed.clamp(newest - OUTDATED_MS, newest);
    let offers = entry.offers.last_unused.values().map(|it| &**it);
    let recent = Vec::from_iter(offers.filter(|it| it.timestamp.as_millis() >= since));
    let mut offers = recent.iter().copied();
    let mut waiting = snapshot.instances_of(spec.id()).filter(|it| it.waits_for_launch());
    if let Some((instance, home)) = waiting.find_map(|it| Some((it, snapshot.volumes_of(it)?))) {
        let own = entry
            .offers
            .last_unused
            .get(&home.agent)
            .filter(|it| it.timestamp >= instance.since && home.doubt().is_none());
        let own = own.map(|it| UnusedOffer {
            offer: Arc::new(home.share_of(&it.offer)),
            ..UnusedOffer::clone(it)
        });
        return at_home(spec, home, own.as_ref());
    }
    if let Some(found) = super::machines::shortage(snapshot, spec, &recent) {
        return found;
    }
    if let Some(found) = of_instance(snapshot, spec, &recent) {
        return found;
    }
    if spec.has_mounts() {
        return of_user(snapshot, spec, &recent);
    }
    let mut vacant = app.coverage.iter().flat_map(|it| &it.vacant);
    if let Some((id, agent)) = vacant.find_map(|it| snapshot.roster.agents.get_key_value(it)) {
        let (why, fix) = missing_on(spec, &agent.host, offers.find(|it| it.offer.agent == *id));
        return (why, vec![fix.unwrap_or(Fix::Edit)]);
    }
    let (why, fix) = among(spec, offers);
    // With none running, scaling would suspend the app. With all running, only a replacement waits.
    let running = app.counts.running;
    // An app that scales itself would ask for the same instances again.
    let can_shrink = spec.autoscale().is_none() && (1..spec.instances()).contains(&running);
    let fewer = can_shrink.then_some(Fix::Scale { to: running });
    let agent = (!matches!(why, Shortage::PortOutside { .. })).then_some(Fix::AddAgent);
    (why, fewer.into_iter().chain(fix).chain(agent).collect())
}

/// Why an instance with volumes of its own does not start, if it is because of those.
fn of_instance(
    snapshot: &Snapshot,
    spec: &RunSpec,
    offers: &[&UnusedOffer],
) -> Option<(Shortage, Vec<Fix>)> {
    let (volumes, paths) = (&snapshot.volumes, snapshot.volumes.own_paths(spec.id()));
    let mut sets = paths.iter().filter_map(|it| volumes.held_by(it));
    if let Some(home) = sets.find(|it| volumes.state_of(it) == State::Waiting) {
        let (why, mut fixes) =
            at_home(spec, home, offers.iter().copied().find(|it| it.offer.agent == home.agent));
        if snapshot.roster.agents.contains_key(&home.agent) && !spec.is_on_every_agent() {
            fixes.push(Fix::Run {
                command: format!("ekiden volume move {}", home.volumes.first()?.uuid()),
            });
        }
        return Some((why, fixes));
    }
    let would_fit =
        offers.iter().any(|it| it.reasons == [RejectReason::NoCorrespondingReservationFound]);
    let missing = paths.iter().find(|it| would_fit && volumes.held_by(*it).is_none())?;
    Some((Shortage::NoVolume { app: missing.to_string() }, vec![Fix::Edit]))
}

/// Why an app that mounts volumes by name does not start.
fn of_user(snapshot: &Snapshot, spec: &RunSpec, offers: &[&UnusedOffer]) -> (Shortage, Vec<Fix>) {
    let (volumes, sets) = (&snapshot.volumes, snapshot.volumes.sets_named_in(spec));
    let home = sets.iter().min_by_key(|it| volumes.is_lost(it));
    let missing = volumes.named_in(spec).into_iter().find(|it| {
        volumes.held_by(it).is_none_or(|it| home.is_some_and(|home| home.agent != it.agent))
    });
    let would_fit =
        offers.iter().any(|it| it.reasons == [RejectReason::NoCorrespondingReservationFound]);
    match (home, missing) {
        (Some(home), None) => {
            at_home(spec, home, offers.iter().copied().find(|it| it.offer.agent == home.agent))
        }
        (_, Some(owner)) if home.is_some() || would_fit => {
            (Shortage::NoVolume { app: owner.to_string() }, vec![Fix::Edit])
        }
        (Some(_) | None, _) => {
            let (why, fix) = among(spec, offers.iter().copied());
            (why, fix.into_iter().chain([Fix::AddAgent]).collect())
        }
    }
}

/// Why an upgrade leaves the old instances running.
pub fn of_upgrade(snapshot: &Snapshot, app: &App) -> Option<(Shortage, Vec<Fix>)> {
    let (spec, volumes) = (&app.definition.spec, &snapshot.volumes);
    let Some((offer, reasons)) = volumes.cramped.get(spec.id()).cloned() else {
        let missing =
            volumes.named_in(spec).into_iter().find(|it| volumes.held_by(it).is_none())?;
        return Some((Shortage::NoVolume { app: missing.to_string() }, vec![Fix::Edit]));
    };
    let home = volumes.data_of(spec.id()).into_iter().find(|it| it.agent == offer.agent)?;
    let unused = UnusedOffer { offer, reasons, timestamp: app.definition.version };
    Some(at_home(spec, home, Some(&unused)))
}

/// Why an app that runs on every agent does not start on `host`, given that agent's latest offer.
pub fn missing_on(
    spec: &RunSpec,
    host: &str,
    unused: Option<&UnusedOffer>,
) -> (Shortage, Option<Fix>) {
    let (why, fix) = among(spec, unused.into_iter());
    (Shortage::MissingOn { host: host.to_owned(), why: unused.map(|_| Box::new(why)) }, fix)
}

/// Why such an app is meant for no agent at all; `None` while the agents are not known.
pub fn no_agent(snapshot: &Snapshot, spec: &RunSpec) -> Option<(Shortage, Fix)> {
    let lacks = |lack: Lack| snapshot.roster.agents.values().any(|it| lack.is_in(&it.attributes));
    snapshot.roster.is_complete.then(|| match spec.constraints() {
        [] if spec.needs_engine() && lacks(Lack::Docker) => {
            (Shortage::NoDockerEngine, Fix::AddAgent)
        }
        [] if !spec.needs_engine() && lacks(Lack::Commands) => {
            (Shortage::NoMesosContainerizer, Fix::AddAgent)
        }
        [] => (Shortage::NoOffer, Fix::AddAgent),
        _ => (constraints(spec), Fix::Edit),
    })
}

/// Why an instance does not start beside its volumes, given the latest offer of their agent.
pub fn at_home(
    spec: &RunSpec,
    home: &VolumeSet,
    unused: Option<&UnusedOffer>,
) -> (Shortage, Vec<Fix>) {
    let host = home.host.to_string();
    match among(spec, unused.into_iter()) {
        (Shortage::NoOffer, _) => {
            (Shortage::WithData { host: host.clone(), why: None }, vec![Fix::SeeVolumes { host }])
        }
        (why, fix) => (Shortage::WithData { host, why: Some(Box::new(why)) }, Vec::from_iter(fix)),
    }
}

/// What stops those of `offers` that come closest, and the change to the definition that would help.
pub fn among<'a>(
    spec: &RunSpec,
    offers: impl Iterator<Item = &'a UnusedOffer>,
) -> (Shortage, Option<Fix>) {
    let mut closest: Vec<_> = offers.collect();
    let reason = closest.iter().filter_map(|it| it.reasons.first().copied()).max();
    closest.retain(|it| it.reasons.first().copied() == reason);
    let [cpus, mem, disk] = spec.footprint();
    // Only its owner knows which container of a pod can do with less.
    let too_little = |resource, needed, own, free| {
        let (why, fix) = too_little(&closest, resource, needed, own, free);
        (why, if spec.is_pod() { Some(Fix::Edit) } else { fix })
    };
    match reason {
        Some(RejectReason::InsufficientCpus) => {
            too_little(Resource::Cpus, cpus, spec.cpus(), Resources::cpus)
        }
        Some(RejectReason::InsufficientMemory) => {
            too_little(Resource::Mem, mem, spec.mem(), Resources::mem)
        }
        Some(RejectReason::InsufficientDisk)
            if spec.persistent_volumes().any(|(_, it)| it.disk != Disk::Root) =>
        {
            (Shortage::NoDisk, None)
        }
        Some(RejectReason::InsufficientDisk) => too_little(
            Resource::Disk,
            disk.saturating_add(spec.volume_size()),
            spec.disk(),
            Resources::disk,
        ),
        Some(RejectReason::InsufficientPorts) => ports(spec, &closest),
        Some(RejectReason::UnfulfilledConstraint)
            if closest.iter().any(|it| it.reasons.contains(&RejectReason::NoClusterNetwork)) =>
        {
            (Shortage::NoClusterNetwork, None)
        }
        Some(RejectReason::UnfulfilledConstraint) => {
            // An agent that is the wrong kind of machine has a second reason, which says so.
            let kinds = closest.iter().map(|it| it.reasons.iter().find_map(|it| wrong_kind(*it)));
            let kind = kinds.collect::<Option<Vec<_>>>().and_then(|mut all| all.pop());
            (kind.unwrap_or_else(|| constraints(spec)), Some(Fix::Edit))
        }
        Some(RejectReason::UnfulfilledRole) => (Shortage::Role, Some(Fix::Edit)),
        Some(RejectReason::AgentMaintenance) => (Shortage::Maintenance, None),
        Some(RejectReason::InsufficientGpus) => (Shortage::Gpus, Some(Fix::Edit)),
        Some(RejectReason::DeclinedScarceResources) => (Shortage::SparesGpus, Some(Fix::Edit)),
        _ => (Shortage::NoOffer, None),
    }
}

fn wrong_kind(reason: RejectReason) -> Option<Shortage> {
    match reason {
        RejectReason::NoDockerEngine => Some(Shortage::NoDockerEngine),
        RejectReason::NoMesosContainerizer => Some(Shortage::NoMesosContainerizer),
        RejectReason::AgentTooOld => Some(Shortage::AgentTooOld),
        RejectReason::RemoteRegion => Some(Shortage::RemoteRegion),
        _ => None,
    }
}

/// `needed` includes volumes and the share of a custom executor, and `own` does not.
fn too_little(
    offers: &[&UnusedOffer],
    resource: Resource,
    needed: Scalar,
    own: Scalar,
    free: fn(&Resources) -> Scalar,
) -> (Shortage, Option<Fix>) {
    let free = |all: &Resources| free(&all.filter(Kind::is_fungible));
    let Some(best) = offers.iter().max_by_key(|it| free(&it.offer.resources)) else {
        return (Shortage::NoOffer, None);
    };
    let others = [
        (RejectReason::InsufficientMemory, Resource::Mem),
        (RejectReason::InsufficientDisk, Resource::Disk),
    ];
    let is_short =
        |(reason, other): &(_, Resource)| *other != resource && best.reasons.contains(reason);
    let also: Vec<_> = others.into_iter().filter(is_short).map(|(_, other)| other).collect();
    let best = &best.offer;
    let (needed, most) = (needed.to_f64(), free(&best.resources).to_f64());
    let steps = if resource == Resource::Cpus { 100.0 } else { 1.0 };
    let to = ((most - (needed - own.to_f64())) * steps + 1e-6).floor() / steps;
    let is_enough = to > 0.0 && most < needed && also.is_empty();
    let fix = if is_enough { Fix::Lower { resource, to } } else { Fix::Edit };
    (Shortage::TooLittle { resource, needed, most, host: best.host.to_string(), also }, Some(fix))
}

fn ports(spec: &RunSpec, offers: &[&UnusedOffer]) -> (Shortage, Option<Fix>) {
    let free = offers.iter().map(|it| it.offer.resources.unreserved().ports());
    let free = Ranges::from_pairs(free.flat_map(|it| it.pairs().collect::<Vec<_>>()));
    let mut fixed = marathon_core::fixed_ports(spec.networking()).map(u64::from).peekable();
    let has_fixed = fixed.peek().is_some();
    let Some(port) = fixed.find(|port| !free.contains(*port)) else {
        return (Shortage::Ports, has_fixed.then_some(Fix::AnyPort));
    };
    let ends = free.pairs().next().zip(free.pairs().last()).map(|(low, high)| (low.0, high.1));
    // The app's own instances may have taken the first or the last port of every agent's range.
    let why = match ends {
        Some((low, high)) if port + 1 < low || port > high + 1 => {
            Shortage::PortOutside { port, offered: (low, high) }
        }
        Some(_) | None => Shortage::PortTaken { port },
    };
    (why, Some(Fix::AnyPort))
}

fn constraints(spec: &RunSpec) -> Shortage {
    if matches!(spec.constraints(), [only] if matches!(&*only.field, "hostname" | "@hostname") && only.operator == Operator::Unique)
    {
        return Shortage::OnEveryHost;
    }
    let all = spec.constraints().iter().map(|it| {
        let value = it.operator.value().map(|value| format!(":{value}")).unwrap_or_default();
        format!("{}:{}{value}", it.field, it.operator.name())
    });
    Shortage::Constraints { constraints: all.collect() }
}
