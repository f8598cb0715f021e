//! WireGuard's device and the machine's key. The routes over the device belong to [`overlay::links`].
//!
//! **Invariant:** the private key goes nowhere but into its file and, through standard input, to `wg`.

use std::net::IpAddr;
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, ensure};
use host::durable;
use overlay::Plan;
use overlay::encryption::{self, PORT, PublicKey, Stage};
use tokio::time::{Instant, sleep};
use tracing::{info, warn};

use super::programs::{BRIDGE, IP, NFT, WG, WIREGUARD_GO};
use super::wiring::check_means;

/// In the work directory.
const KEY_FILE: &str = "meta/wireguard.key";
/// How long a set-up waits for new handshakes. Launches wait for it, and the next review sees the later ones.
const HANDSHAKE_TIME: Duration = Duration::from_millis(500);
const POLL: Duration = Duration::from_millis(50);
const NO_MODULE: &str =
    "the kernel has no WireGuard; load its module `wireguard`, or install the package wireguard-go";
const IN_USER_SPACE: &str =
    "the kernel has no WireGuard, so the network uses wireguard-go, which is many times slower";

/// Tries what an agent on this machine would need, and leaves nothing behind. Returns a warning if that is slow.
///
/// # Errors
/// With the cure, if something is missing.
pub async fn try_wireguard() -> Result<Option<&'static str>> {
    [WG, IP, BRIDGE, NFT].iter().try_for_each(|it| it.find().map(drop))?;
    std::net::UdpSocket::bind((std::net::Ipv4Addr::UNSPECIFIED, PORT)).map_err(|_| {
        anyhow!("another program has UDP port {PORT}; stop it (`ss -lunp` names it)")
    })?;
    let device = format!("ektry{}", std::process::id());
    if IP.run(&format!("link add {device} type wireguard")).await.is_ok() {
        return IP.run(&format!("link delete {device}")).await.map(|_| None);
    }
    WIREGUARD_GO.find().map(|_| Some(IN_USER_SPACE)).map_err(|_| anyhow!(NO_MODULE))
}

/// Whether the network could be encrypted here at full speed. This loads no module.
pub(crate) fn has_kernels_wireguard() -> bool {
    let is_installed = || {
        let release = std::fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default();
        let listed =
            std::fs::read_to_string(format!("/lib/modules/{}/modules.dep", release.trim()));
        listed.is_ok_and(|it| it.contains("/wireguard.ko"))
    };
    check_means().is_ok()
        && WG.find().is_ok()
        && (Path::new("/sys/module/wireguard").exists() || is_installed())
}

/// WireGuard on this machine.
pub(super) struct WireGuard<'a> {
    pub(super) device: &'a str,
    pub(super) work_dir: &'a Path,
}

/// How it is after a set-up.
pub(super) struct Prepared {
    pub(super) key: PublicKey,
    /// The agents with which there has been no handshake.
    pub(super) strangers: Vec<IpAddr>,
}

impl WireGuard<'_> {
    /// Gives the machine the device and the peers of `plan`. `is_new` says whether those may have changed.
    pub(super) async fn provide(
        &self,
        plan: &Plan,
        mtu: u32,
        exists: bool,
        is_new: bool,
    ) -> Result<Prepared> {
        WG.find()?;
        let (device, private) = (self.device, self.private_key().await?);
        let key = WG.exchange("pubkey", &private).await.with_context(|| {
            format!("cannot use the key; delete {}", self.work_dir.join(KEY_FILE).display())
        })?;
        let key = PublicKey::try_from(key.trim().to_owned()).map_err(anyhow::Error::msg)?;
        if !exists {
            if !is_new {
                warn!("the device {device} has gone, and is set up again");
            }
            self.create().await?;
        }
        let mut listing = self.handshakes().await?;
        let has_key = WG.run(&format!("show {device} public-key")).await?.trim() == key.to_string();
        let is_new = is_new || !has_key || !encryption::has_peers(plan, &listing);
        if is_new {
            let text = encryption::configuration(plan, private.trim());
            WG.exchange(&format!("syncconf {device} /dev/stdin"), &text).await?;
        }
        let address = plan.tunnel_address();
        let script =
            format!("address replace {address}/32 dev {device}\nlink set {device} mtu {mtu} up\n");
        IP.script("-batch", &script)
            .await
            .with_context(|| format!("UDP port {PORT} may be taken"))?;
        accept_answers_by_other_device(device).await?;
        let deadline = Instant::now() + HANDSHAKE_TIME;
        let is_awaited = is_new && plan.map.stage() == Stage::Preparing;
        while is_awaited
            && !encryption::strangers(plan, &listing).is_empty()
            && Instant::now() < deadline
        {
            sleep(POLL).await;
            listing = self.handshakes().await?;
        }
        Ok(Prepared { key, strangers: encryption::strangers(plan, &listing) })
    }

    async fn handshakes(&self) -> Result<String> {
        WG.run(&format!("show {} latest-handshakes", self.device)).await
    }

    async fn private_key(&self) -> Result<String> {
        let path = self.work_dir.join(KEY_FILE);
        match tokio::fs::read_to_string(&path).await {
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
                let (key, file) = (WG.run("genkey").await?, path.clone());
                let write =
                    move || durable::replace(&file, key.as_bytes(), durable::PRIVATE).map(|_| key);
                info!("making a new key for WireGuard in {}", path.display());
                let written = tokio::task::spawn_blocking(write).await?;
                written.with_context(|| format!("cannot write {}", path.display()))
            }
            read => read.with_context(|| format!("cannot read {}", path.display())),
        }
    }

    /// `wireguard-go` puts itself into the background, so that it outlives the agent, and ends when its device is deleted.
    async fn create(&self) -> Result<()> {
        let Err(error) = IP.run(&format!("link add {} type wireguard", self.device)).await else {
            return Ok(());
        };
        let program = WIREGUARD_GO.find().map_err(|_| anyhow!("{NO_MODULE}: {error}"))?;
        warn!("{IN_USER_SPACE}");
        let mut command = tokio::process::Command::new(program);
        command.arg(self.device).env_clear().process_group(0);
        let status = command
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            .status()
            .await?;
        ensure!(
            status.success(),
            "`wireguard-go {}` ended with {status}; run it by hand to see why",
            self.device
        );
        Ok(())
    }
}

/// While only one of two machines has moved its routes, each hears the other on the device that it does not send by.
pub(super) async fn accept_answers_by_other_device(device: &str) -> Result<()> {
    let (path, loose) = (format!("/proc/sys/net/ipv4/conf/{device}/rp_filter"), "2");
    tokio::fs::write(&path, loose).await.with_context(|| format!("cannot write {path}"))
}

/// A machine that returns to the network does so with a new key.
pub(super) async fn forget_key(work_dir: &Path) {
    let _ = tokio::fs::remove_file(work_dir.join(KEY_FILE)).await;
}

/// What keeps the switch from going on.
pub(super) fn problem(strangers: &[IpAddr]) -> String {
    let named = Vec::from_iter(strangers.iter().take(5).map(IpAddr::to_string)).join(", ");
    format!("WireGuard gets no answer from {named}; open UDP port {PORT} in both directions")
}
