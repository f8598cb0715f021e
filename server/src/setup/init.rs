//! `ekiden init`.

use std::collections::BTreeSet;
use std::net::SocketAddr;

use anyhow::{Context as _, Result, ensure};
use host::address::MasterAddress;
use http::Method;
use net::joining::Invitation;
use net::tls::{self, AUTHORITY_FILE, Role, Settings};
use web::auth::{Login, OPERATOR_TOKEN_FILE};
use wire::machines::{CreatedToken, NewToken, Scope, Service, TOKENS_PATH};

use super::founding::{self, Founded, USER};
use super::install::{self, Newcomer};
use super::journal::Journal;
use super::machine::Machine;
use super::origin::{Origin, OriginFlags};
use super::settings::Files;
use super::units::Units;
use super::{Wishes, address, checks, join, leave, listed, print};

const HAS_JOINED: &str = "this machine has joined a cluster; run `ekiden leave` before it founds its own, or replace the lost \
    masters of its cluster with --from and an agent's backup of them";
const KEEP_THE_KEY: &str = "Keep the recovery key away from the cluster. The first two machines that join keep an encrypted backup \
    of this master,\nand with the key, `ekiden init --from` makes a new master from that.\n";

pub(super) async fn run(
    machine: &Machine,
    wishes: &Wishes,
    origin: &OriginFlags,
    network: founding::NetworkFlags,
) -> Result<()> {
    let (wanted, units) = (wishes.services(true)?, Units::of(machine).await);
    let mut earlier = Journal::read(machine)?;
    let is_member = earlier.as_ref().is_some_and(|it| !it.is_founder);
    ensure!(
        !is_member || (origin.from.is_some() && !machine.joined().contains(&Service::Master)),
        HAS_JOINED
    );
    if let Some(journal) = earlier.take_if(|_| !is_member) {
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
            if network.no_encrypt {
                super::tell(
                    "warning: --no-encrypt counts only when a cluster is founded; `ekiden network decrypt` changes this one",
                );
            }
            return Box::pin(again(machine, &journal, &wanted, wishes)).await;
        }
        // An earlier attempt was interrupted before it showed the password.
        leave::put_master_aside(machine, true)?;
        journal.undo(machine)?;
    }
    let given = address::given(wishes.ip, machine, &wanted)?;
    let known = earlier.as_ref().map(|it| it.address);
    let address = known.or(given).map_or_else(address::of_first_machine, Ok)?;
    let mut plan = install::plan(machine, address, &(&wanted - &machine.joined()), wishes)?;
    checks::machine(machine, &plan, is_member)?;
    checks::own_ports(machine, &plan)?;
    checks::engine(machine, &mut plan).await?;
    if network.encrypts(origin.from.is_some()) {
        checks::encryption(machine, &plan, "or give --no-encrypt").await?;
    }
    let origin = origin.fetch().await?;
    if is_member {
        check_own_backup(machine, origin.as_ref())?;
    }

    let mut journal = earlier.unwrap_or_else(|| Journal::new(address));
    journal.is_founder = !is_member;
    journal.write(machine, &Files::new())?;
    let newcomer = Newcomer::new(plan)?;
    let Founded { cluster, authority, admission, password, recovery_key, lines: [master, agent] } =
        Box::pin(founding::found(
            machine,
            &newcomer.application(Vec::new()),
            origin.as_ref(),
            network,
        ))
        .await?;
    (journal.cluster, journal.authority, journal.is_founder) = (cluster, Some(authority), true);
    let moved = install::follow_masters(machine, &mut journal, &admission.masters).await?;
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
    let key = recovery_key
        .as_ref()
        .map(|it| format!("  recovery key          {it}\n"))
        .unwrap_or_default();
    let account = account + &key;
    print(format_args!(
        "This machine has founded a cluster, as: {}.\n\n{}",
        listed(&machine.joined()),
        ways_in(machine, &journal, &account)?
    ));
    print(format_args!(
        "For 24 hours, these lines add machines. Three masters survive the loss of one.\n\n  {master}\n  {agent}\n"
    ));
    print(origin.as_ref().map_or_else(|| KEEP_THE_KEY.to_owned(), next_steps));
    units.restart(&moved).await?;
    units.start().await?;
    units.print_lines().await
}

/// A machine of a cluster may replace the lost masters of that cluster, but of no other.
fn check_own_backup(machine: &Machine, origin: Option<&Origin>) -> Result<()> {
    let own = machine.joined().first().map(|it| machine.node(*it).path().join(AUTHORITY_FILE));
    let own = own.and_then(|it| std::fs::read_to_string(it).ok());
    let theirs = origin.and_then(Origin::authority);
    ensure!(theirs.is_some() && theirs.map(str::trim) == own.as_deref().map(str::trim), HAS_JOINED);
    Ok(())
}

fn next_steps(origin: &Origin) -> String {
    let made_at = origin.backup.made_at;
    if origin.keeps_machines() {
        format!(
            "The cluster has the state of {made_at}. If a master had this address, the agents come back by themselves.\n\
             Otherwise, run the second line above on each of them. Their tasks keep running.\n\n  \
             ekiden status                  shows what is left to do\n  \
             ekiden volume restore --all    brings back the volumes of lost machines\n"
        )
    } else {
        format!(
            "The cluster has the state of {made_at}. It is a rehearsal: it runs no job, and only reads the repository.\n\n  \
             ekiden volume restore --all    once the agents have joined\n  \
             ekiden offsite confirm         only if the old cluster is gone\n"
        )
    }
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
