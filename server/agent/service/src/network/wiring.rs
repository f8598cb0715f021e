//! Makes the machine match a plan: the engine's network, the tunnel, the routes and the rules.
//!
//! Every step can be repeated, and what is right already is left alone. The engine is asked only while no container is
//! on the bridge, so that one which hangs delays no rule that matters.

use std::collections::BTreeSet;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;

use agent_core::Snapshot;
use anyhow::{Context as _, Result, anyhow, ensure};
use containerizer::{BridgeNetwork, Containerizer as _, Docker};
use overlay::encryption::{Stage, Tunnel};
use overlay::links::{self, Links};
use overlay::messages::Condition;
use overlay::refusals::{self, Refusal, Tally};
use overlay::rules::Rules;
use overlay::{Plan, Site};
use serde_json::Value;
use tokio::sync::watch;
use tracing::{debug, info};

use super::lodgers::{self, Lodgers};
use super::name_server::{self, NameServer};
use super::neighbours::Neighbours;
use super::programs::{BRIDGE, IP, IPTABLES, NFT};
use super::{bridge, flows, tunnels, wireguard};

/// The file in the work directory with the socket that the set-up is named after. The next start may have another.
const NOTE: &str = "meta/network";

pub(crate) struct Wiring {
    snapshot: watch::Receiver<Arc<Snapshot>>,
    /// `None` if the agent only pretends to run containers, or runs none. The latter joins so that balancers reach its commands.
    docker: Option<Docker>,
    name_server: NameServer,
    neighbours: Neighbours,
    lodgers: Lodgers,
    /// What the kernel has; unknown after a start or a failure.
    present: Option<(Arc<Plan>, Rules)>,
    /// Why the stale flows could not be ended the last time.
    flaw: Option<String>,
    /// Why the rules do not see the packets between neighbours, if they do not.
    blindness: Option<String>,
    tunnel: Tunnel,
    /// Why WireGuard is not ready, while VXLAN still carries the network.
    unreadiness: Option<String>,
    tally: Tally,
    /// Not reported yet.
    refusals: Vec<Refusal>,
}

impl Wiring {
    pub(crate) fn new(docker: Option<Docker>, snapshot: watch::Receiver<Arc<Snapshot>>) -> Self {
        Self {
            docker,
            name_server: NameServer::new(snapshot.clone()),
            snapshot,
            neighbours: Neighbours::default(),
            lodgers: Lodgers::default(),
            present: None,
            flaw: None,
            blindness: None,
            tunnel: Tunnel::default(),
            unreadiness: None,
            tally: Tally::default(),
            refusals: Vec::new(),
        }
    }

    pub(super) fn take_refusals(&mut self) -> Vec<Refusal> {
        std::mem::take(&mut self.refusals)
    }

    pub(super) async fn set_up(
        &mut self,
        plan: Option<Arc<Plan>>,
        is_review: bool,
    ) -> (Condition, Tunnel) {
        let (engine, agent) = (self.docker.clone(), Arc::clone(&self.snapshot.borrow()));
        let docker = engine.as_ref();
        if docker.is_none() && agent.settings.runs_docker {
            return (Condition::Working, Tunnel::needless(plan.as_deref()));
        }
        let outcome = if let Some(plan) = plan {
            self.apply(docker, &agent, plan, is_review).await
        } else {
            (self.present, self.flaw, self.neighbours, self.lodgers) = Default::default();
            (self.tunnel, self.unreadiness) = Default::default();
            remove_network(docker, agent.settings.work_dir.as_ref())
                .await
                .map(|()| self.name_server.stop())
        };
        let condition = match outcome {
            Ok(()) => self
                .neighbours
                .problem(self.tunnel.stage.is_some_and(Stage::encrypts))
                .or(self.unreadiness.clone())
                .or(self.flaw.clone())
                .or_else(|| self.lodgers.problem())
                .map_or(Condition::Working, Condition::Impaired),
            Err(error) => {
                self.tunnel.stage = None;
                Condition::Broken(format!("{error:#}"))
            }
        };
        (condition, self.tunnel.clone())
    }

    async fn apply(
        &mut self,
        docker: Option<&Docker>,
        agent: &Snapshot,
        plan: Arc<Plan>,
        is_review: bool,
    ) -> Result<()> {
        let (before, mut old) = self.present.take().unzip();
        let (site, mut links) = (&agent.settings.site, None);
        let is_unproven = plan.map.stage() == Stage::Preparing && !self.tunnel.is_proven;
        if is_review || is_unproven || before.as_ref().is_none_or(|it| !it.has_links_of(&plan)) {
            links = Some(provide_bridge(docker, &plan, agent).await?);
            self.name_server.serve(plan.subnet.gateway()).await?;
            let chain = NFT.run(&format!("list chain inet {} translate", site.name)).await;
            old = old.filter(|_| chain.is_ok_and(|it| it.contains("vmap")));
        }
        let has_borders = plan.map.has_borders();
        if links.is_some() || before.as_ref().is_some_and(|it| it.map.has_borders() != has_borders)
        {
            self.blindness = blindness(site, has_borders).await;
        }
        let rules = Rules::of(&plan, site, self.blindness.is_none());
        self.count_refusals(site, old.as_ref(), &rules, is_review).await;
        let script = rules.script(old.as_ref());
        if !script.is_empty() {
            allow_hairpins(site).await?;
        }
        // The rules guard the tunnel and the loopback, so they come first.
        NFT.script("-f", &script).await?;
        if let Some(links) = links {
            let connected = tunnels::connect(
                site,
                agent.settings.work_dir.as_ref(),
                &links,
                &plan,
                before.as_deref(),
            );
            (self.tunnel, self.unreadiness) = Box::pin(connected).await?;
            set_exceptions(site, true).await?;
            admit_routed_packets(site, Some(&plan)).await?;
            if is_review && site.tunnel.is_some() {
                self.neighbours.probe(&plan);
            }
        }
        if !script.is_empty() && site.tunnel.is_none() {
            IP.script("-batch", &links::range_routes(&plan, site)).await?;
            let path = format!("/proc/sys/net/ipv4/conf/{}/route_localnet", site.bridge);
            let written =
                tokio::fs::write(&path, if rules.needs_loopback() { "1" } else { "0" }).await;
            written.with_context(|| format!("cannot write {path}"))?;
        }
        // Listing the flows takes 30 ms, for which each new container would wait.
        let has_moved = !script.is_empty() && old.as_ref().is_none_or(|it| !rules.lead_as(it));
        if has_moved || self.flaw.is_some() {
            let ended = flows::end_stale(&rules, old.as_ref(), &plan).await;
            self.flaw = ended
                .err()
                .map(|it| format!("UDP clients stay with instances that are gone: {it:#}"));
        }
        if let Some(docker) = docker {
            self.lodgers.tend(docker, site, (Arc::clone(&plan), rules.are_guarded()));
        }
        let blindness = self.blindness.as_ref().filter(|_| rules.are_guarded());
        self.present = Some((plan, rules));
        blindness.map_or(Ok(()), |reason| {
            Err(anyhow!("its containers cannot be closed to each other; load the kernel's module br_netfilter: {reason}"))
        })
    }

    /// Reads the counters at each review, and before `new` takes away what explains them.
    async fn count_refusals(
        &mut self,
        site: &Site,
        old: Option<&Rules>,
        new: &Rules,
        is_review: bool,
    ) {
        let is_kept = old.is_some_and(|it| new.continue_from(it));
        if let Some(old) = old.filter(|it| it.are_guarded())
            && (is_review || !is_kept || new.forget_any_of(old))
        {
            match NFT.run(&format!("list set inet {} {}", site.name, refusals::SET)).await {
                Ok(listing) => self.refusals.extend(self.tally.news(&listing, old)),
                Err(error) => debug!("cannot count the refused connections: {error:#}"),
            }
        }
        if !is_kept {
            self.tally = Tally::default();
        }
    }
}

/// A cluster without zones leaves the machine as it is.
async fn blindness(site: &Site, has_borders: bool) -> Option<String> {
    if has_borders {
        bridge::filter(site).await.err().map(|it| format!("{it:#}"))
    } else {
        (!bridge::is_filtered_anyway().await).then(|| "it is not in use".to_owned())
    }
}

/// Removes what the agent of `work_dir` has set up for the cluster's network, if anything.
///
/// # Errors
/// While a container runs there. Nothing has changed then.
pub async fn remove_network(docker: Option<&Docker>, work_dir: &Path) -> Result<()> {
    let note = work_dir.join(NOTE);
    if let Ok(Ok(socket)) = tokio::fs::read_to_string(&note).await.map(|it| it.parse()) {
        remove_site(docker, &Site::new(socket)).await?;
        wireguard::forget_key(work_dir).await;
        tokio::fs::remove_file(note).await?;
    }
    Ok(())
}

async fn remove_site(docker: Option<&Docker>, site: &Site) -> Result<()> {
    if let Some(docker) = docker {
        docker.remove_network(&site.name).await?;
    }
    let links = look().await?;
    for device in site.tunnels().chain([&site.bridge]).filter(|it| links.has(it)) {
        IP.run(&format!("link delete {device}")).await?;
    }
    set_exceptions(site, false).await?;
    admit_routed_packets(site, None).await?;
    lodgers::unbind(site).await;
    if NFT.run("list tables").await.is_ok_and(|it| it.contains(&site.name)) {
        NFT.run(&format!("delete table inet {}", site.name)).await?;
        info!("left the cluster's network");
    }
    Ok(())
}

pub(super) fn check_means() -> Result<()> {
    ensure!(rustix::process::geteuid().is_root(), wire::network::NEEDS_ROOT);
    let missing = Vec::from_iter(
        [IP, BRIDGE, NFT].iter().filter_map(|it| Some(it.find().err()?.to_string())),
    );
    ensure!(missing.is_empty(), missing.join("; "));
    Ok(())
}

pub(super) async fn look() -> Result<Links> {
    Ok(Links {
        devices: IP.json("address").await?,
        routes: IP.json("-4 route show table all").await?,
        resolvers: name_server::of_machine().await,
        master: None,
    })
}

/// Returns the machine's links, with the bridge among them.
async fn provide_bridge(docker: Option<&Docker>, plan: &Plan, agent: &Snapshot) -> Result<Links> {
    check_means()?;
    let (site, work_dir) = (&agent.settings.site, Path::new(&agent.settings.work_dir));
    let (note, socket) =
        (work_dir.join(NOTE), SocketAddr::new(site.address, site.port).to_string());
    if tokio::fs::read_to_string(&note).await.ok().as_ref() != Some(&socket) {
        remove_network(docker, work_dir).await?;
        tokio::fs::write(&note, socket)
            .await
            .with_context(|| format!("cannot write {}", note.display()))?;
    }
    let master = agent.master.as_ref().and_then(|it| it.address.as_ref()?.ip().parse().ok());
    let links = Links { master, ..look().await? };
    // A route that appears later is no reason to leave running containers with outdated rules.
    if !links.has_ranges(plan) || !links.has_bridge(plan, site) {
        links.check(plan, site).map_err(anyhow::Error::msg)?;
    }
    let Some(engine) = docker else {
        if !links.has_bridge(plan, site) {
            remove_site(None, site).await?;
            IP.script("-batch", &links::bare_bridge(plan, site)).await?;
        }
        return look().await;
    };
    // An engine that has failed to create a network may leave its bridge behind.
    if links.has_bridge(plan, site)
        && (links.has_containers(site) || engine.has_network(&site.name).await?)
    {
        return Ok(links);
    }
    remove_site(docker, site).await?;
    let (subnet, gateway) = (plan.subnet.to_string(), plan.subnet.gateway());
    let network = BridgeNetwork {
        name: &site.name,
        device: &site.bridge,
        subnet,
        gateway,
        mtu: links.mtu(site, plan.map.stage() != Stage::Plain),
    };
    engine
        .create_network(&network)
        .await
        .map_err(|error| anyhow!("{error}; if the firewall was reset, restart Docker"))?;
    let links = look().await?;
    ensure!(
        links.has_bridge(plan, site),
        "the agent does not see the engine's bridge; run it in the same network namespace as the Docker Engine"
    );
    info!("joined the cluster's network with {}", plan.subnet);
    Ok(links)
}

/// Lets a container's packet return through the port that it came from, for when an app calls itself.
async fn allow_hairpins(site: &Site) -> Result<()> {
    let ports: Vec<Value> = IP.json(&format!("-details link show master {}", site.bridge)).await?;
    let closed = ports.iter().filter(|it| it["linkinfo"]["info_slave_data"]["hairpin"] != true);
    let lines = closed
        .filter_map(|it| Some(format!("link set dev {} hairpin on\n", it["ifname"].as_str()?)));
    if let Err(error) = BRIDGE.script("-force -batch", &lines.collect::<String>()).await {
        debug!("a container seems to have just ended: {error:#}");
    }
    Ok(())
}

async fn set_exceptions(site: &Site, are_wanted: bool) -> Result<()> {
    for (chain, rules) in links::exceptions(site) {
        // An engine that does not use iptables has no such chain, and needs no exception.
        let Ok(listing) = IPTABLES.run(&format!("-w -S {chain}")).await else { continue };
        let present: BTreeSet<_> = listing.lines().collect();
        for rule in
            rules.iter().filter(|it| present.contains(&*format!("-A {chain} {it}")) != are_wanted)
        {
            IPTABLES
                .run(&format!("-w {} {chain} {rule}", if are_wanted { "-I" } else { "-D" }))
                .await?;
        }
    }
    Ok(())
}

/// From 28 on, Docker drops the packets for a container that come from another device, unless its network opts out. A network
/// from before an upgrade has not, and cannot be changed under its containers. These rules come before Docker's.
async fn admit_routed_packets(site: &Site, plan: Option<&Plan>) -> Result<()> {
    let Ok(listing) = IPTABLES.run("-w -t raw -S PREROUTING").await else { return Ok(()) };
    for device in site.tunnels().chain([&site.bridge]) {
        let ending = format!("-i {device} -j ACCEPT");
        let wanted =
            plan.map(|it| format!("PREROUTING -d {} {ending}", it.map.ranges().containers));
        let present =
            listing.lines().find(|it| it.ends_with(&ending)).and_then(|it| it.strip_prefix("-A "));
        if present != wanted.as_deref() {
            let changes =
                [present.map(|it| format!("-D {it}")), wanted.map(|it| format!("-I {it}"))];
            for change in changes.into_iter().flatten() {
                IPTABLES.run(&format!("-w -t raw {change}")).await?;
            }
        }
    }
    Ok(())
}
