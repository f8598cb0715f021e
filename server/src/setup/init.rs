//! `ekiden init`.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use anyhow::{Context as _, Result, ensure};
use host::address::MasterAddress;
use http::Method;
use net::joining::Invitation;
use net::tls::{self, Role, Settings};
use web::auth::{Login, OPERATOR_TOKEN_FILE};
use wire::machines::{CreatedToken, NewToken, Scope, Service, TOKENS_PATH};

use super::founding::{self, Founded, USER};
use super::install::{self, Newcomer};
use super::journal::Journal;
use super::machine::Machine;
use super::origin::OriginFlags;
use super::settings::Files;
use super::units::Units;
use super::{Wishes, address, checks, join, leave, listed, print};

pub(super) async fn run(
    machine: &Machine,
    wishes: &Wishes,
    origin: &OriginFlags,
    network: founding::NetworkFlags,
) -> Result<()> {
    let (wanted, units) = (wishes.services(true)?, Units::of(machine).await);
    if let Some(journal) = Journal::read(machine)? {
        ensure!(
            journal.is_founder,
            "this machine has joined a cluster; run `ekiden leave` before it founds its own"
        );
        if machine.joined().contains(&Service::Master) {
            ensure!(
                origin.from.is_none(),
                "this machine has a cluster already; `ekiden init` starts that, and `ekiden leave --force` makes way for a restored one"
            );
            ensure!(
                !network.isolate,
                "this machine has a cluster already; leave out --isolate, and run `ekiden network isolate`"
            );
            ensure!(
                !network.encrypt,
                "this machine has a cluster already; leave out --encrypt, and run `ekiden network encrypt`"
            );
            return Box::pin(again(machine, &journal, &wanted, wishes)).await;
        }
        // An earlier attempt was interrupted before it showed the password.
        leave::put_master_aside(machine, true)?;
        journal.undo(machine)?;
    }
    let given = address::given(wishes.ip, machine, &wanted)?;
    let address = given.map_or_else(address::of_first_machine, Ok)?;
    let mut plan = install::plan(machine, address, &wanted, wishes)?;
    checks::machine(machine, &plan, false)?;
    checks::own_ports(machine, &plan)?;
    checks::engine(machine, &mut plan).await?;
    let origin = origin.fetch().await?;

    let mut journal = Journal::new(address);
    journal.is_founder = true;
    journal.write(machine, &Files::new())?;
    let newcomer = Newcomer::new(plan)?;
    let Founded { cluster, authority, admission, password, lines: [master, agent] } = Box::pin(
        founding::found(machine, &newcomer.application(Vec::new()), origin.as_ref(), network),
    )
    .await?;
    (journal.cluster, journal.authority) = (cluster, Some(authority));
    newcomer.install(machine, &mut journal, &admission).await?;
    // The password comes before the start, so that it is not lost if the start fails.
    let account = password.map_or_else(
        || "  users and passwords   as in the backup\n".to_owned(),
        |it| {
            format!(
                "  user                  {USER}\n  password              {it}   (shown only now)\n"
            )
        },
    );
    print(format_args!(
        "This machine has founded a cluster, as: {}.\n\n{}",
        listed(&wanted),
        ways_in(machine, &journal, &account)?
    ));
    print(format_args!(
        "For 24 hours, these lines add machines. Three masters survive the loss of one.\n\n  {master}\n  {agent}\n"
    ));
    if let Some(origin) = origin {
        print(format_args!(
            "The cluster has the state of {}. It is a rehearsal: it runs no job, and only reads the repository.\n\n  \
             ekiden volume restore --all    once the agents have joined\n  \
             ekiden offsite confirm         only if the old cluster is gone\n",
            origin.backup.made_at
        ));
    }
    units.start().await?;
    units.print_lines().await
}

async fn again(
    machine: &Machine,
    journal: &Journal,
    wanted: &BTreeSet<Service>,
    wishes: &Wishes,
) -> Result<()> {
    join::check_again(machine, journal, wishes).await?;
    let (missing, units) = (wanted - &machine.joined(), Units::of(machine).await);
    units.start().await?;
    if missing.is_empty() {
        print("This machine has founded its cluster already. Its settings are unchanged.\n");
    } else {
        let invitation = Box::pin(own_invitation(machine, journal)).await;
        let invitation =
            invitation.context("a service can be added only while the cluster runs")?;
        Box::pin(join::add(machine, invitation, &missing, wishes)).await?;
        units.start().await?;
        print(format_args!("Added to this machine: {}.\n", listed(&missing)));
    }
    print(ways_in(machine, journal, "")?);
    print(format_args!(
        "`ekiden token create` prints a line that adds a machine, and `ekiden user password {USER}` sets a new password."
    ));
    units.print_lines().await
}

async fn own_invitation(machine: &Machine, journal: &Journal) -> Result<Invitation> {
    let flags = machine.master()?.flags.mesos;
    tls::install(Settings::of_folder(Role::Client, machine.node(Service::Master).path()))?;
    let master = MasterAddress::parse(&SocketAddr::new(journal.address, flags.port).to_string());
    let login = Login::read(&flags.work_dir.join(OPERATOR_TOKEN_FILE))?;
    let client = cli::Client::masters_with(&master.map_err(anyhow::Error::msg)?, login);
    let new = NewToken { scope: Scope::Agent, valid_for_seconds: Some(120) };
    let created: CreatedToken =
        serde_json::from_slice(&client.send(Method::POST, TOKENS_PATH, &new).await?)?;
    created.command.0.trim_start_matches("ekiden join ").parse().map_err(anyhow::Error::msg)
}

fn ways_in(machine: &Machine, journal: &Journal, account: &str) -> Result<String> {
    let flags = machine.master()?.flags;
    let [mesos, marathon] = [flags.mesos.port, flags.marathon.port()]
        .map(|port| SocketAddr::new(journal.address, port));
    let fingerprint = journal.authority.as_ref().context("the cluster has no authority")?;
    let file = machine.root.join(super::settings::AUTHORITY);
    Ok(format!(
        "  cluster console       https://{mesos}/\n  application console   https://{marathon}/ui/\n{account}\n\
         Browsers need to trust {}. On your own computer:\n\n  \
         ekiden login https://{marathon} --user {USER} --fingerprint {fingerprint}\n",
        file.display()
    ))
}
