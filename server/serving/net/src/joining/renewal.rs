//! Keeps a node's certificate valid. The endpoint notices the new file by itself.

use std::time::Duration;

use anyhow::{Result, bail};
use host::clock::Clock;
use host::durable;
use host::trouble::Trouble;
use http::Method;
use model::Timestamp;
use tokio::task::spawn_blocking;
use tokio::time::sleep;
use tracing::{info, warn};

use super::{NodeFolder, Reply};
use crate::tls::authority::{Authority, term_of};

/// The clock may jump, and the machine may sleep, so no wait is longer.
const MAX_PAUSE: Duration = Duration::from_secs(600);
const MIN_PAUSE: Duration = Duration::from_secs(2);
const MAX_RETRY: Duration = Duration::from_secs(30);

/// When a certificate with this term is renewed: after a third, which leaves time to notice that it fails.
pub fn renewal_time((issued, expiry): (Timestamp, Timestamp)) -> Timestamp {
    Timestamp::from_millis(issued.as_millis() + (expiry.as_millis() - issued.as_millis()) / 3)
}

/// Where a node gets its certificates.
#[derive(Debug, Clone)]
pub enum Renewal {
    FromMasters(NodeFolder),
    /// A master signs its own, with this lifetime. So a cluster starts however long it has been off.
    Own(NodeFolder, Duration),
}

impl Renewal {
    /// Waits for a new certificate if the present one has expired.
    pub async fn replace_expired(&self) {
        if self.term().is_some_and(|(_, expiry)| expiry <= Clock.wall()) {
            self.renew().await;
        }
    }

    /// Never returns.
    pub async fn run(self) {
        loop {
            let left =
                self.term().map(|it| renewal_time(it).as_millis() - Clock.wall().as_millis());
            let pause = match left.map(u64::try_from) {
                None => MAX_PAUSE,
                Some(Ok(left)) => Duration::from_millis(left),
                Some(Err(_)) => {
                    self.renew().await;
                    MIN_PAUSE
                }
            };
            sleep(pause.clamp(MIN_PAUSE, MAX_PAUSE)).await;
        }
    }

    fn folder(&self) -> &NodeFolder {
        let (Self::FromMasters(folder) | Self::Own(folder, _)) = self;
        folder
    }

    fn term(&self) -> Option<(Timestamp, Timestamp)> {
        term_of(&self.folder().certificate_file()).ok()
    }

    async fn renew(&self) {
        let (mut trouble, mut pause) = (Trouble::default(), MIN_PAUSE);
        while let Err(error) = Box::pin(self.attempt()).await {
            if trouble.failed(format_args!("{error:#}")) {
                warn!("cannot renew this node's certificate, will try again: {error:#}");
            }
            sleep(pause).await;
            pause = MAX_RETRY.min(pause * 2);
        }
        info!("renewed this node's certificate");
    }

    async fn attempt(&self) -> Result<()> {
        let now = Clock.wall();
        let certificate = match self {
            Self::Own(folder, lifetime) => {
                Authority::open(folder.path(), now)?.certify_own(now, *lifetime)?.into()
            }
            Self::FromMasters(folder) => match folder.ask(Method::POST, "").await? {
                Reply::Accepted(_, certificate) => certificate,
                Reply::Refused(reason) => bail!(reason),
                Reply::Unknown => {
                    bail!(
                        "the cluster no longer knows it; run `ekiden leave`, and join again with a new token"
                    )
                }
            },
        };
        let path = self.folder().certificate_file();
        spawn_blocking(move || durable::replace(&path, &certificate, durable::PRIVATE)).await??;
        Ok(())
    }
}
