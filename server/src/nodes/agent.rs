//! `ekiden agent`: starts an agent from its flags.

use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use agent_service::{AgentConfig, JavaLibrary, Retention};
use containerizer::CredentialFiles;
use host::clock::Clock;
use host::cluster_secret::ClusterSecret;
use host::trouble::Trouble;
use model::{AttributeValue, Attributes};
use net::joining::NodeFolder;
use net::masters::Known;
use tracing::warn;
use web::auth::{Gate, Login, MasterCheck, Source};
use web::{Access, Site, listen};

use super::address::{self, Address, AddressFlags, System as _, ThisMachine};
use super::{Process, warn_if_loopback_only, warn_when_open};
use crate::flags::{self, AgentFlags};

/// Reads the cluster secret from the file that the agent's flags name. Fails immediately if there is no secret and
/// `--master` names another machine. If the agent discovers other masters later, it repeats this check when it connects
/// to them.
async fn agent_secret(flags: &AgentFlags) -> anyhow::Result<Option<Arc<ClusterSecret>>> {
    if let Some(path) = &flags.cluster_secret_file {
        return Ok(Some(Arc::new(ClusterSecret::read(path)?)));
    }
    for master in flags.master.addresses() {
        // Check whether the master is on another machine. If the master's name does not resolve yet, skip the check;
        // the agent link repeats it later.
        let addresses = tokio::net::lookup_host(&master).await;
        let is_elsewhere =
            addresses.is_ok_and(|mut found| !found.any(|address| address.ip().is_loopback()));
        let target = match flags.master.url() {
            Some(url) => url.to_string(),
            None => format!("the master at {master}"),
        };
        anyhow::ensure!(
            !is_elsewhere,
            "{target} is on another machine; start this agent with --cluster_secret_file \
             and a copy of the master's secret"
        );
    }
    Ok(None)
}

async fn sandbox_group(flags: &AgentFlags) -> anyhow::Result<Option<u32>> {
    let Some(name) = &flags.sandbox_group else { return Ok(None) };
    let found = containerizer::account::group(name).await?;
    anyhow::ensure!(
        found.is_some(),
        "--sandbox_group: this machine has no group `{name}`; create it with `groupadd`"
    );
    Ok(found)
}

fn snapshots(flags: &AgentFlags) -> agent_service::SnapshotConfig {
    let environment = flags.snapshot_environment.clone();
    let offsite = flags
        .snapshot_repository
        .clone()
        .map(|location| agent_service::Offsite { location, environment });
    agent_service::SnapshotConfig { restic: flags.restic.clone(), offsite }
}

pub(crate) fn check_offsite(flags: &AgentFlags) -> anyhow::Result<()> {
    anyhow::ensure!(
        flags.snapshot_environment.is_none() || flags.snapshot_repository.is_some(),
        "--snapshot_environment needs --snapshot_repository"
    );
    snapshots(flags).offsite.map_or(Ok(()), |it| it.check())
}

/// Files in which the agent finds registry credentials.
fn credentials(flags: &AgentFlags) -> CredentialFiles {
    let given = flags.docker_config.as_ref().map(|config| config.value.0.clone());
    let own = std::env::var_os("HOME").map(|home| Path::new(&home).join(".docker/config.json"));
    CredentialFiles { given, own }
}

/// Chooses the address of an agent.
async fn agent_address(flags: &AgentFlags) -> anyhow::Result<Address> {
    let address_flags = AddressFlags {
        ip: flags.ip.or(address::discovered(flags.ip_discovery_command.as_deref())?),
        advertised: flags.advertise_ip,
        hostname: flags.hostname.as_deref(),
        other_names: Vec::new(),
        hostname_lookup: flags.hostname_lookup,
    };
    let mut address = Address::choose(&address_flags, &ThisMachine);
    let admitted = agent_service::admitted_ip(&flags.work_dir);
    if address.own.is_loopback()
        && address_flags.ip.is_none_or(|ip| ip.is_unspecified())
        && let Some(own) = route(flags, admitted).await
    {
        let own = own.to_string();
        address = Address::choose(
            &AddressFlags { other_names: vec![&own], ..address_flags.clone() },
            &ThisMachine,
        );
    }
    if let Some(ip) = address.lost_address(admitted, &address_flags, &ThisMachine) {
        anyhow::bail!(
            "this agent previously registered with the address {ip}, but no host name of this machine resolves to that address now; fix the name resolution, or set --ip"
        );
    }
    warn_if_loopback_only(&address, &address_flags);
    Ok(address)
}

/// Waits until the machine can tell how it reaches the masters.
async fn route(flags: &AgentFlags, admitted: Option<IpAddr>) -> Option<IpAddr> {
    let masters: Vec<_> =
        flags.master.servers().iter().map(|server| server.host.as_str()).collect();
    let mut trouble = Trouble::default();
    loop {
        match address::towards(&masters, admitted, &ThisMachine) {
            Ok(own) => return own,
            Err(reason) if trouble.failed(&reason) => warn!(
                "waiting for the network to tell this agent's address, which --ip would set: {reason}"
            ),
            Err(_) => {}
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}

/// Translates the flags into the agent's configuration.
fn agent_config(
    flags: &AgentFlags,
    address: &Address,
    masters: Known,
    cluster_secret: Option<Arc<ClusterSecret>>,
    sandbox_group: Option<u32>,
    java_library: Option<JavaLibrary>,
) -> AgentConfig {
    AgentConfig {
        ip: address.own,
        advertised_ip: address.ip,
        port: flags.advertise_port.unwrap_or(flags.port),
        hostname: address.hostname.clone(),
        masters,
        node: flags.node_dir.clone().and_then(|folder| NodeFolder::at(folder).name().ok()),
        zk: flags.master.url().cloned(),
        cluster_secret,
        login: flags.credential.as_ref().map(Login::from).unwrap_or_default(),
        callers: MasterCheck::new(&flags.work_dir),
        work_dir: flags.work_dir.clone(),
        resources: flags.resources.value.clone(),
        gpus: flags.gpus(),
        seccomp_folder: flags.seccomp_config_dir.clone(),
        attributes: attributes(flags),
        domain: flags.domain.as_ref().map(|domain| domain.value.clone()),
        reconfiguration: flags.reconfiguration_policy.value,
        engine: flags.containerizers.value.engine,
        commands: agent_service::Commands {
            is_enabled: flags.containerizers.value.runs_commands,
            switch_user: flags.switch_user,
            max_processes: Some(flags.max_processes_per_task).filter(|max| *max > 0),
            environment: flags
                .executor_environment_variables
                .as_ref()
                .map(|variables| variables.value.0.clone())
                .unwrap_or_default(),
            java_library,
        },
        executors: agent_service::Executors {
            requires_tokens: flags.authenticate_http_executors,
            trusts_libprocess: flags.trust_libprocess_executors,
            registration_timeout: flags.executor_registration_timeout.0,
            reregistration_timeout: flags.executor_reregistration_timeout.0,
            recovery_timeout: flags.recovery_timeout.0,
        },
        docker_socket: flags.docker_socket.clone(),
        engine_timeout: flags.executor_registration_timeout.0,
        fetching: agent_service::FetchConfig {
            cache_dir: flags.fetcher_cache_dir.clone(),
            cache_size: flags.fetcher_cache_size.0,
            stall_timeout: flags.fetcher_stall_timeout.0,
            frameworks_home: flags.frameworks_home.clone(),
            size_limit: flags.fetcher_size_limit.0,
        },
        limits_cpu: flags.cgroups_enable_cfs,
        credentials: credentials(flags),
        output_limits: flags.output_limits(),
        engine_log_limit: flags.docker_log_max_size.map(|it| it.0),
        output_bounds: flags.output_bounds(),
        container_open_files: Some(flags.docker_open_files).filter(|it| *it > 0),
        sandbox_group,
        volume_removal_delay: flags.volume_removal_delay.0,
        snapshots: snapshots(flags),
        remove_delay: flags.docker_remove_delay.0,
        kill_grace: flags.executor_shutdown_grace_period.0,
        docker_stop_timeout: flags.docker_stop_timeout.0,
        sandbox_mount: flags.sandbox_directory.value.0.clone(),
        container_dns: flags.default_container_dns.clone().unwrap_or_default().of_agent(),
        max_completed_executors: flags.max_completed_executors_per_framework,
        retention: Retention {
            delay: flags.gc_delay.0,
            disk_headroom: flags.gc_disk_headroom,
            watch_interval: flags.disk_watch_interval.0,
        },
        image_gc: flags.image_gc_config.of_agent(),
        cluster: flags.cluster_label.clone(),
        flags: flags::shown(&flags::AGENT, flags, address.listen).into_iter().collect(),
    }
}

/// Runs an agent until it is told to stop.
pub(crate) async fn agent(flags: AgentFlags, library: Option<JavaLibrary>) -> anyhow::Result<()> {
    let address = agent_address(&flags).await?;
    let (secret, group) = (agent_secret(&flags).await?, sandbox_group(&flags).await?);
    let process = Process::new(flags.follow_stdin);
    let memory = flags.node_dir.clone().unwrap_or_else(|| flags.work_dir.join("meta"));
    let masters = process.learn_masters(&flags.master, Some(memory));
    let config = agent_config(&flags, &address, masters, secret, group, library);
    let address = SocketAddr::new(address.listen, flags.port);
    let listener = listen::bind(address).await?;
    let callers = config.callers.clone();
    let gate = Arc::new(Gate { rules: flags.rules(), source: Source::Master(callers.clone()) });
    process.spawn(callers.clone().keep_revocations());
    let warning = warn_when_open(address, Arc::clone(&gate));
    process.spawn(async move {
        callers.wait_for_first_notice().await;
        warning.await;
    });
    let hosts = flags.allowed_hosts.0;
    let access = Access::new(address.ip(), hosts, flags.access_control_allow_origin.0)
        .with_tls(net::tls::cluster())
        .with_member(&config.hostname)
        .behind(gate);
    // Trust only the master hosts that are named in the configuration, not those discovered through ZooKeeper. Anyone
    // with write access to ZooKeeper can announce an arbitrary host name.
    let access =
        flags.master.addresses().iter().fold(access, |access, master| access.with_member(master));
    let service =
        agent_service::start(config, Clock, process.tracker.clone(), process.stop.clone()).await?;
    let router = service.router.layer(web::build_info::server_header());
    let outcome = process.serve(vec![(listener, Site::new(router, access))]).await;
    service
        .shutdown_reason
        .get()
        .map_or(outcome, |shutdown_reason| Err(shutdown_reason.clone().into()))
}

/// Those of the flag, and the name of a machine that has joined.
fn attributes(flags: &AgentFlags) -> Attributes {
    let mut all = flags.attributes.value.clone();
    let is_nameless = flags.node_dir.is_some() && all.get(Attributes::MACHINE).is_none();
    if let Some(name) = ThisMachine.own_name().filter(|_| is_nameless) {
        all.push(Attributes::MACHINE, AttributeValue::Text(name));
    }
    all
}
