//! Examines the services of this machine, whether they have joined with a token or were set up by hand.

use std::fs;
use std::path::Path;

use agent_service::Engine;
use anyhow::Result;
use host::clock::Clock;
use model::Timestamp;
use net::tls::authority::term_of;
use net::tls::{Endpoint, Role, Settings};
use wire::machines::Service;

use super::findings::{self, Finding, ok, problem, warning};
use crate::local::containers::{caveat, has_engine};
use crate::setup::machine::{Machine, Profile, settings_folder};
use crate::setup::standing::{self, Standing};

pub(super) async fn examine() -> Vec<Finding> {
    let Ok(machine) = Machine::this() else { return Vec::new() };
    let mut all = Vec::new();
    for service in Service::ALL.into_iter().filter(|it| is_set_up(&machine, *it)) {
        if !machine.is_open_to_this_user() {
            return vec![warning(
                "node",
                "only root can examine this machine's services",
                "run `sudo ekiden doctor`",
            )];
        }
        match Box::pin(examine_service(&machine, service)).await {
            Ok(found) => all.extend(found),
            Err(error) => {
                all.push(problem("settings", format!("{error:#}"), "correct that setting"))
            }
        }
    }
    if all.is_empty() {
        all.push(ok(
            "node",
            "no service is set up on this machine, so only the cluster was examined",
        ));
    }
    all
}

/// Whether a service has data here, or else at least an address.
fn is_set_up(machine: &Machine, service: Service) -> bool {
    let settings = machine.root.join(settings_folder(service));
    let work_dir = machine.profile(service).ok().and_then(|it| it.work_dir);
    ["node_dir", "ip", "hostname"].iter().any(|flag| settings.join(flag).exists())
        || work_dir.is_some_and(|it| ["identity", "meta"].iter().any(|name| it.join(name).exists()))
}

async fn examine_service(machine: &Machine, service: Service) -> Result<Vec<Finding>> {
    let (profile, now) = (machine.profile(service)?, Clock.wall());
    let mut all = vec![running(machine, service, &profile).await?];
    if let Some(folder) = &profile.work_dir {
        all.extend(host::disk::used_percent(folder).map(|used| findings::disk(folder, used)));
    }
    if let Some(path) = &profile.certificate {
        all.push(match usable_term(machine, service, path) {
            Ok(term) => {
                findings::certificate(service, term, machine.joined().contains(&service), now)
            }
            Err(error) => problem(
                "certificates",
                format!("{error:#}"),
                "restore that file, or run `ekiden leave` and join again",
            ),
        });
    }
    match service {
        Service::Master => {
            let flags = machine.master()?.flags.mesos;
            let founded =
                fs::metadata(flags.work_dir.join("identity")).and_then(|it| it.modified());
            let age = founded.ok().and_then(|it| it.elapsed().ok()).unwrap_or_default();
            let schedule = flags.backups();
            all.push(findings::backups(&schedule, schedule.latest().ok().flatten(), age, now));
        }
        Service::Agent => all.push(engine(machine).await?),
        Service::Lb | Service::Dns => {}
    }
    Ok(all)
}

/// A running node goes on with damaged files, but would not start with them.
fn usable_term(
    machine: &Machine,
    service: Service,
    certificate: &Path,
) -> Result<(Timestamp, Timestamp)> {
    let (term, folder) = (term_of(certificate)?, machine.node(service));
    if certificate == folder.certificate_file() {
        Endpoint::new(Settings::of_folder(Role::Client, folder.path()), term.0)?;
    }
    Ok(term)
}

async fn running(machine: &Machine, service: Service, profile: &Profile) -> Result<Finding> {
    let log = format!("`journalctl -u ekiden-{service}`");
    let (mut open, mut closed) = (Vec::new(), Vec::new());
    for (_, port) in &profile.ports {
        let list = if standing::connect(profile.local(*port)).await.is_ok() {
            &mut open
        } else {
            &mut closed
        };
        list.push(port.to_string());
    }
    Ok(match standing::of(machine, service).await? {
        Standing::Removed => problem(
            "node",
            format!("this machine's {service} was removed from the cluster"),
            "run `ekiden leave`, and join again with a new token",
        ),
        _ if service == Service::Master && machine.has_lost_master() => problem(
            "node",
            "this machine's master has lost its data",
            "run `ekiden leave --force`, and join again",
        ),
        _ if !closed.is_empty() => problem(
            "ports",
            format!("this machine's {service} does not listen on {}", closed.join(", ")),
            format!(
                "run `systemctl start ekiden-{service}`, or `ekiden {service}`; {log} says why it has stopped"
            ),
        ),
        Standing::Idle(reason) => problem(
            "node",
            format!("this machine's {service} does not work: {reason}"),
            format!("mend what {log} names"),
        ),
        Standing::Works => {
            ok("ports", format!("this machine's {service} listens on {}", open.join(", ")))
        }
    })
}

async fn engine(machine: &Machine) -> Result<Finding> {
    let flags = machine.agent()?.flags;
    let socket = flags.docker_socket.display();
    Ok(if flags.containerizers.value.engine != Engine::Docker {
        let cure = "for containers, install Docker, delete /etc/mesos-slave/containerizers and restart the agent";
        warning("engine", "this machine's agent runs only commands", cure)
    } else if has_engine(&flags.docker_socket).await {
        match caveat(&flags.docker_socket).await {
            Some(it) => warning("engine", it.problem, it.cure),
            None => ok("engine", format!("a Docker Engine answers on {socket}")),
        }
    } else {
        let cure = "run `systemctl restart docker`, or install Docker with `apt install docker.io` (on the RHEL family, `docker-ce`)";
        problem("engine", format!("no Docker Engine answers on {socket}"), cure)
    })
}
