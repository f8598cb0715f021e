//! `ekiden join`.

use std::collections::BTreeSet;

use anyhow::{Result, bail, ensure};
use host::clock::Clock;
use net::joining::Invitation;
use wire::machines::{JOIN_PATH, Service, TERMS_PATH, Terms};

use super::exchange::Exchange;
use super::install::{self, Newcomer};
use super::journal::Journal;
use super::machine::Machine;
use super::settings::Plan;
use super::standing::{self, Standing};
use super::units::Units;
use super::{Wishes, address, checks, listed, print, tell};
use crate::nodes::register;

const OTHER_CLUSTER: &str = "this machine belongs to another cluster; run `ekiden leave` first";

pub(super) async fn run(
    machine: &Machine,
    invitation: Invitation,
    wanted: &BTreeSet<Service>,
    wishes: &Wishes,
) -> Result<()> {
    let joined = machine.joined();
    let missing = wanted - &joined;
    let mut is_done = false;
    if let Some((journal, service)) = Journal::read(machine)?.zip(joined.first()) {
        ensure!(journal.authority == invitation.token.authority, OTHER_CLUSTER);
        check_again(machine, &journal, wishes).await?;
        // Then the token is not needed, so a script can repeat the line long after it has expired.
        let masters =
            machine.node(*service).masters().map(|it| it.on_port(it.port)).unwrap_or_default();
        is_done = missing.is_empty()
            && (masters.contains(&invitation.master.to_string())
                || (journal.authority.is_some()
                    && standing::is_answered(&machine.node(*service)).await));
    }
    let units = Units::of(machine).await;
    let mut moved = BTreeSet::new();
    if !is_done {
        moved = Box::pin(add(machine, invitation, &missing, wishes)).await?;
    }
    units.restart(&moved).await?;
    units.start().await?;
    let services = listed(&machine.joined());
    print(match missing.is_empty() {
        true if !moved.is_empty() => {
            format!("This machine follows the new masters, as: {services}.")
        }
        true => {
            format!("This machine has joined already, as: {services}. Its settings are unchanged.")
        }
        false => format!("This machine has joined, as: {services}."),
    });
    if missing.contains(&Service::Master)
        && machine.node(Service::Master).masters().is_some_and(|it| it.peers.len() == 2)
    {
        print(
            "Until a third master runs, the cluster does not survive the loss of either of the two.",
        );
    }
    units.print_lines().await
}

/// Checks a repeated command against what has been set up.
pub(super) async fn check_again(
    machine: &Machine,
    journal: &Journal,
    wishes: &Wishes,
) -> Result<()> {
    ensure!(
        wishes.ip.is_none_or(|ip| ip == journal.address),
        "this machine has joined with the address {}; to change that, run `ekiden leave` first",
        journal.address
    );
    ensure!(
        !machine.has_lost_master(),
        "this machine's master has lost its data; run `ekiden leave --force`, and join again"
    );
    for service in machine.joined() {
        if standing::in_cluster(&machine.node(service)).await == Standing::Removed {
            bail!(
                "this machine's {service} was removed from its cluster; run `ekiden leave` first"
            );
        }
        if service == Service::Master && (wishes.open_zookeeper || !wishes.names.is_empty()) {
            tell("warning: --name and --open-zookeeper count only when a master is first set up");
        }
    }
    Ok(())
}

/// Gets the cluster's consent to `services`, and installs them. Returns the earlier services that have new masters.
pub(super) async fn add(
    machine: &Machine,
    invitation: Invitation,
    services: &BTreeSet<Service>,
    wishes: &Wishes,
) -> Result<BTreeSet<Service>> {
    let given = address::given(wishes.ip, machine, services)?;
    let (host, authority) = (invitation.master.host.clone(), invitation.token.authority.clone());
    let exchange = Exchange::open(invitation).await?;
    let terms: Terms = exchange.ask(TERMS_PATH, services).await?;
    checks::clock(Clock.wall().as_millis(), terms.now_ms)?;
    let mut earlier = Journal::read(machine)?;
    ensure!(earlier.as_ref().is_none_or(|it| it.cluster == terms.cluster), OTHER_CLUSTER);
    let moved = match &mut earlier {
        Some(journal) => install::follow_masters(machine, journal, &terms.masters).await?,
        None => BTreeSet::new(),
    };
    if services.is_empty() {
        return Ok(moved);
    }
    let address = earlier
        .as_ref()
        .map(|it| it.address)
        .or(given)
        .map_or_else(|| address::towards(&host), Ok)?;
    ensure!(
        given.is_some() || earlier.is_some() || !address.is_loopback(),
        "other machines could not reach this one at {address}; name the master by its address in the cluster, or give --ip"
    );
    let mut plan = install::plan(machine, address, services, wishes)?;
    accept(machine, &terms, &mut plan)?;
    checks::machine(machine, &plan, earlier.is_some())?;
    checks::masters(&plan, &terms).await?;
    let open = checks::own_ports(machine, &plan)?;
    let ports = open.iter().map(|it| Ok(it.local_addr()?.port())).collect::<Result<_>>()?;
    checks::engine(machine, &mut plan).await?;
    if terms.is_encrypted {
        checks::encryption(machine, &plan, "or run `ekiden network decrypt` on a master").await?;
    }
    let newcomer = Newcomer::new(plan)?;
    let admission = exchange.ask(JOIN_PATH, &newcomer.application(ports)).await?;
    let mut journal = earlier.unwrap_or_else(|| Journal::new(address));
    (journal.cluster, journal.authority) = (terms.cluster, authority);
    newcomer.install(machine, &mut journal, &admission).await.map(|()| moved)
}

/// Takes over the cluster's settings, and checks those that only a person can set.
fn accept(
    machine: &Machine,
    Terms { settings, masters, .. }: &Terms,
    plan: &mut Plan,
) -> Result<()> {
    if plan.services.contains_key(&Service::Agent)
        && settings.required.contains("authenticate_agents")
    {
        ensure!(
            machine.agent()?.flags.credential.is_some(),
            "the masters have --authenticate_agents; first name this agent's file in /etc/mesos-slave/credential"
        );
    }
    if !plan.services.contains_key(&Service::Master) {
        return Ok(());
    }
    let flags = machine.master()?.flags;
    let own = register::shared_settings(&flags);
    let lacking: Vec<_> =
        settings.required.difference(&own.required).map(|it| format!("--{it}")).collect();
    ensure!(
        lacking.is_empty(),
        "the other masters have {}; first copy those settings to this machine",
        lacking.join(", ")
    );
    for flag in register::COPIED {
        let value = settings.copied.get(flag).filter(|value| own.copied.get(flag) != Some(value));
        plan.further
            .extend(value.map(|value| (checks::file_of(Service::Master, flag), value.clone())));
    }
    if flags.marathon.port() != masters.http_port {
        plan.further
            .insert(checks::file_of(Service::Master, "http_port"), masters.http_port.to_string());
    }
    plan.is_zookeeper_open |= settings.is_zookeeper_open;
    plan.keeps_list = settings.required.contains("zk");
    Ok(())
}
