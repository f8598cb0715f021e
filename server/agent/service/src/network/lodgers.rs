//! Looks after what exists only while a container runs: its port on the bridge, and its `/etc/hosts`.
//!
//! That needs the engine, so it happens in a task of its own, for which no launch and no other rule waits.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read as _};
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result};
use containerizer::{Attachment, Docker};
use host::tasks::Tasks;
use overlay::bindings::{self, Binding};
use overlay::names::{Asker, hosts_file};
use overlay::{Plan, Site};
use serde::Deserialize;
use tokio::sync::watch;
use tokio::time::Instant;
use tracing::debug;

use super::programs::{IP, NFT, NSENTER};

/// A container that ends while it is examined makes one round fail.
const PATIENCE: Duration = Duration::from_secs(25);
/// A container can write to its own file.
const MAX_HOSTS_BYTES: u64 = 1 << 20;

/// The plan that the kernel has, and whether its rules close anything.
type Order = (Arc<Plan>, bool);

#[derive(Default)]
pub(super) struct Lodgers {
    orders: Option<watch::Sender<Order>>,
    /// Since when the rounds fail, and why the last one has.
    failure: watch::Sender<Option<(Instant, String)>>,
    worker: Tasks,
}

impl Lodgers {
    /// Asks for a round, and does not wait for it.
    pub(super) fn tend(&mut self, docker: &Docker, site: &Site, order: Order) {
        if let Some(orders) = &self.orders {
            orders.send_replace(order);
            return;
        }
        let mut orders = self.orders.insert(watch::Sender::new(order)).subscribe();
        let (docker, site, failure) = (docker.clone(), site.clone(), self.failure.clone());
        let mut worker = Worker { docker, site, known: BTreeMap::new(), may_have_table: true };
        self.worker.spawn(async move {
            loop {
                let (plan, is_guarded) = orders.borrow_and_update().clone();
                let error = Box::pin(worker.round(&plan, is_guarded)).await.err();
                let error = error.filter(|_| is_guarded);
                failure.send_modify(|it| {
                    let since = it.as_ref().map_or_else(Instant::now, |(since, _)| *since);
                    *it = error.map(|error| (since, format!("{error:#}")));
                });
                if orders.changed().await.is_err() {
                    break;
                }
            }
        });
    }

    pub(super) fn problem(&self) -> Option<String> {
        let failure = self.failure.borrow();
        let (_, reason) = failure.as_ref().filter(|(since, _)| since.elapsed() > PATIENCE)?;
        Some(format!("its containers can use each other's addresses, and so their zones: {reason}"))
    }
}

/// Removes the table with the bindings. Usually there is none.
pub(super) async fn unbind(site: &Site) {
    drop(NFT.run(&format!("delete table bridge {}", site.name)).await);
}

struct Worker {
    docker: Docker,
    site: Site,
    /// By the numbers of their ports, and so by age.
    known: BTreeMap<u32, Lodger>,
    may_have_table: bool,
}

struct Lodger {
    binding: Binding,
    hosts: Option<PathBuf>,
    /// What that file has last been written for.
    written: Option<Arc<Plan>>,
}

/// A device, as `ip link` describes it.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Link {
    ifindex: u32,
    ifname: String,
    address: Option<String>,
    /// Its other end.
    link_index: Option<u32>,
}

impl Worker {
    async fn round(&mut self, plan: &Arc<Plan>, is_guarded: bool) -> Result<()> {
        if !is_guarded && std::mem::take(&mut self.may_have_table) {
            unbind(&self.site).await;
        }
        if !plan.map.has_borders() {
            return Ok(());
        }
        let ports: Vec<Link> = IP.json(&format!("link show master {}", self.site.bridge)).await?;
        self.known.retain(|number, _| ports.iter().any(|it| it.ifindex == *number));
        self.write_hosts(plan).await;
        let mut outcome = Ok(());
        if self.known.len() < ports.len() {
            for it in self.docker.attachments(&self.site.name).await? {
                if self.known.values().all(|known| known.binding.address() != it.address) {
                    outcome = outcome.and(self.examine(&it, &ports).await);
                }
            }
            self.write_hosts(plan).await;
        }
        if is_guarded {
            self.may_have_table = true;
            let script = bindings::script(&self.site, self.known.values().map(|it| &it.binding));
            NFT.script("-f", &script).await?;
        }
        outcome
    }

    /// One that does not run yet is left to the round that its start will bring.
    async fn examine(&mut self, attachment: &Attachment, ports: &[Link]) -> Result<()> {
        let Some((pid, hosts)) = self.docker.process_and_hosts(attachment).await? else {
            return Ok(());
        };
        let (Attachment { address, mac, .. }, ip) = (attachment, IP.find()?);
        let line = format!("--net=/proc/{pid}/ns/net {} -json link", ip.display());
        let inside: Vec<Link> = serde_json::from_str(&NSENTER.run(&line).await?)?;
        let own = inside.iter().find(|it| it.address.as_ref() == Some(mac));
        let port = own.and_then(|own| ports.iter().find(|it| Some(it.ifindex) == own.link_index));
        let found =
            port.and_then(|it| Some((it.ifindex, Binding::new(&it.ifname, mac, *address)?)));
        let (number, binding) =
            found.with_context(|| format!("cannot tell which port of the bridge {address} has"))?;
        self.known.entry(number).or_insert(Lodger { binding, hosts, written: None });
        Ok(())
    }

    async fn write_hosts(&mut self, plan: &Arc<Plan>) {
        let is_alone = plan.spares().is_empty();
        for lodger in self.known.values_mut() {
            let before = lodger.written.replace(Arc::clone(plan));
            let is_current =
                before.is_some_and(|it| it == *plan || !(is_alone || it.spares().is_empty()));
            let Some(path) = lodger.hosts.clone().filter(|_| !is_current) else { continue };
            let (plan, address) = (Arc::clone(plan), lodger.binding.address());
            let app = plan.tenants.get(&address).filter(|_| is_alone).cloned();
            let asker = app.map(|app| Asker { app, address });
            let written = tokio::task::spawn_blocking(move || {
                rewrite(&path, |present| hosts_file::rewritten(present, &plan.map, asker.as_ref()))
            });
            if let Ok(Err(error)) = written.await {
                debug!("cannot write the /etc/hosts of {address}: {error}");
            }
        }
    }
}

/// The file is mounted, so it cannot be replaced. One write covers all the old text, so that no reader sees half a line.
fn rewrite(path: &Path, change: impl FnOnce(&str) -> String) -> io::Result<()> {
    let (file, mut present) = (File::options().read(true).write(true).open(path)?, String::new());
    if (&file).take(MAX_HOSTS_BYTES).read_to_string(&mut present)? as u64 == MAX_HOSTS_BYTES {
        return Err(io::ErrorKind::FileTooLarge.into());
    }
    let wanted = change(&present);
    if wanted != present {
        let padding = "\n".repeat(present.len().saturating_sub(wanted.len()));
        file.write_all_at(format!("{wanted}{padding}").as_bytes(), 0)?;
        file.set_len(wanted.len() as u64)?;
    }
    Ok(())
}
