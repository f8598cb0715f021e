//! Decides which app has which published port, and where each is opened.
//!
//! **Invariant:** an app keeps a port for as long as its definition asks for it. Nothing is stored but the definitions.

use std::collections::{BTreeMap, BTreeSet};
use std::net::Ipv6Addr;
use std::ops::RangeInclusive;

use imbl::OrdMap;
use model::AppId;
use run_spec::RunSpec;
use run_spec::service::{Claimed, PortPlace, Socket};

/// No balancer serves these as service ports, so an app that has one as such is in nobody's way.
const NEVER_SERVED: [u16; 4] = [80, 443, 9090, 9091];

/// The ports that apps hold, by their numbers. Cheap to clone.
#[derive(Debug, Clone, Default)]
pub struct Claims(OrdMap<u16, Vec<(AppId, Socket)>>);

/// What decides a change's claims, beside those of the apps that it leaves alone.
#[derive(Debug)]
pub struct Circumstances<F> {
    /// Whether one of those apps has this service port.
    pub is_service_port: F,
    /// From where service ports are allocated.
    pub range: RangeInclusive<u16>,
    /// Whether any load balancer is registered.
    pub has_balancers: bool,
}

/// A definition of a change, and the one that it replaces.
pub type Posted<'a> = (&'a RunSpec, Option<&'a RunSpec>);

impl Claims {
    /// Adds what a stored definition holds.
    pub fn insert(&mut self, spec: &RunSpec) {
        for it in spec.claimed_ports().filter(Claimed::holds_port) {
            self.hold(spec.id(), it.socket);
        }
    }

    /// Takes that out again.
    pub fn remove(&mut self, spec: &RunSpec) {
        for it in spec.claimed_ports() {
            let mut others = self.0.remove(&it.socket.port).unwrap_or_default();
            others.retain(|(app, _)| app != spec.id());
            if !others.is_empty() {
                self.0.insert(it.socket.port, others);
            }
        }
    }

    /// Whether any app holds a port with this number.
    pub fn has(&self, port: u16) -> bool {
        self.0.contains_key(&port)
    }

    /// Decides the claims of a change, and adds those that hold. Returns the definitions that have any.
    pub fn decide(
        &mut self,
        posted: &[Posted<'_>],
        circumstances: &Circumstances<impl Fn(u16) -> bool>,
    ) -> BTreeMap<AppId, RunSpec> {
        let users = service_ports(posted, &circumstances.range);
        let is_used = |app: &AppId, socket: Socket| {
            let others =
                users.get(&socket.port).is_some_and(|apps| apps.iter().any(|user| *user != app));
            !socket.is_udp
                && !NEVER_SERVED.contains(&socket.port)
                && (others || (circumstances.is_service_port)(socket.port))
        };
        let mut all = Vec::from_iter(posted.iter().map(|(spec, old)| {
            Vec::from_iter(spec.claimed_ports().map(|it| placed(it, (spec, *old), circumstances)))
        }));
        // Those that have a port come first, wherever they stand in the change.
        for is_kept in [true, false] {
            for ((spec, old), claims) in posted.iter().zip(&mut all) {
                let is_due = |it: &&mut Claimed| {
                    it.holds_port() && old.is_some_and(|old| has_had(old, it.socket)) == is_kept
                };
                for it in claims.iter_mut().filter(is_due) {
                    it.claim.is_taken =
                        self.is_held(it.socket) || (!is_kept && is_used(spec.id(), it.socket));
                    if !it.claim.is_taken {
                        self.hold(spec.id(), it.socket);
                    }
                }
            }
        }
        let decided = posted.iter().zip(all).filter(|(_, claims)| !claims.is_empty());
        decided
            .map(|(&(spec, _), it)| (spec.id().clone(), spec.clone().with_claimed_ports(&it)))
            .collect()
    }

    fn is_held(&self, socket: Socket) -> bool {
        self.0.get(&socket.port).into_iter().flatten().any(|(_, it)| it.overlaps(socket))
    }

    fn hold(&mut self, app: &AppId, socket: Socket) {
        self.0.entry(socket.port).or_default().push((app.clone(), socket));
    }
}

/// A change asks for a published port that it cannot have.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "'{app}' cannot publish port {port}, which another app has; publish another port, or none if only other services need it"
)]
pub struct PortTaken {
    app: AppId,
    port: String,
}

/// Refuses a decided definition whose clients would reach another app. One that has got its spare before keeps that.
///
/// # Errors
/// With the first such port.
pub fn check((new, old): Posted<'_>) -> Result<(), PortTaken> {
    let was_taken = |socket| {
        old.iter()
            .flat_map(|it| it.claimed_ports())
            .any(|it| it.claim.is_taken && it.socket == socket)
    };
    let Some(Claimed { socket, .. }) =
        new.claimed_ports().find(|it| it.claim.is_taken && !was_taken(it.socket))
    else {
        return Ok(());
    };
    Err(PortTaken {
        app: new.id().clone(),
        port: format!("{}{}", socket.port, if socket.is_udp { "/udp" } else { "" }),
    })
}

/// The service ports that the definitions of a change name or may keep.
fn service_ports<'a>(
    posted: &[Posted<'a>],
    range: &RangeInclusive<u16>,
) -> BTreeMap<u16, BTreeSet<&'a AppId>> {
    let mut users = BTreeMap::<_, BTreeSet<_>>::new();
    for &(spec, old) in posted {
        let kept = old.into_iter().flat_map(RunSpec::service_ports).filter(|it| range.contains(it));
        for port in kept.chain(spec.service_ports()) {
            users.entry(port).or_default().insert(spec.id());
        }
    }
    users
}

/// Before it had claims, a definition published its ports as service ports.
fn has_had(old: &RunSpec, socket: Socket) -> bool {
    old.claimed_ports().any(|it| it.holds_port() && it.socket == socket)
        || (!socket.is_udp && old.service().is_none() && old.service_ports().contains(&socket.port))
}

/// Decides where the port is opened, unless the definition says so. It keeps its spare even if its mapping moves in the list.
fn placed<F>(mut new: Claimed, (spec, old): Posted<'_>, facts: &Circumstances<F>) -> Claimed {
    // UDP and IPv6 are opened on the machine, and clients expect all of a number at one place. But 80 and 443 are shared with
    // the domains, and a browser that finds no HTTP/3 goes on by TCP.
    let partners = [
        Socket { is_udp: true, ..new.socket },
        Socket { address: Some(Ipv6Addr::UNSPECIFIED.into()), ..new.socket },
    ];
    let has_partner = spec.claimed_ports().any(|it| partners.contains(&it.socket));
    let is_paired = has_partner && new.claim.port != 0 && !Claimed::WEB.contains(&new.claim.port);
    let is_balanced = facts.has_balancers && new.suits_balancers() && !is_paired;
    new.claim.on.get_or_insert(if is_balanced { PortPlace::Balancers } else { PortPlace::Machine });
    let is_only = spec.claimed_ports().filter(|it| it.socket == new.socket).count() == 1;
    let before = old.and_then(|old| old.claimed_ports().find(|it| it.socket == new.socket));
    if let Some(Claimed { spare, .. }) = before
        && new.spare == 0
        && is_only
        && !spec.service_ports().contains(&spare)
    {
        new.spare = spare;
    }
    new
}
