//! How many alerts ring, and what is muted, as the Mesos master learns it from Marathon's leader.
//!
//! The master fetches them once for all its callers, and each caller counts those that it may see.

use std::sync::Arc;

use web::ApiError;
use web::auth::Caller;
use wire::alerts::{Alert, Mute};
use wire::attention::Concern;

use crate::alerts::{Alerts, rings, visible};
use crate::attention::{Peer, Reader};

/// Where Marathon's leader offers [`ringing`].
pub const RINGING_PATH: &str = "/ui/api/v1/alerts/ringing";
/// Where it offers the mutes that are in force, as a list.
pub const MUTED_PATH: &str = "/ui/api/v1/alerts/muted";

/// The alerts that are open, and neither notices nor muted, with only what decides who may see them.
///
/// # Errors
/// If this process does not lead.
pub async fn ringing(alerts: &Alerts, caller: &Caller) -> Result<Vec<Alert>, ApiError> {
    let (mut all, mut cursor) = (Vec::new(), String::new());
    loop {
        let page = alerts.list(caller, &format!("state=open&limit=1000{cursor}")).await?;
        for alert in page.alerts.into_iter().filter(rings) {
            let Concern { severity, subject, cause, .. } = alert.concern;
            let concern = Concern::new(severity, subject, cause);
            all.push(Alert { concern, sent: Vec::new(), ..alert });
        }
        let Some(next) = page.next else { return Ok(all) };
        cursor = format!("&cursor={next}");
    }
}

/// Clones share their answers.
#[derive(Debug, Clone)]
pub struct Bell {
    ringing: Peer<Alert>,
    mutes: Peer<Mute>,
}

impl Bell {
    /// Asks the leader that `marathon` asks.
    pub fn new(marathon: &Peer) -> Self {
        let other = || marathon.other.clone();
        Self { ringing: Peer::at(other(), RINGING_PATH), mutes: Peer::at(other(), MUTED_PATH) }
    }

    /// None are known while Marathon's leader does not answer.
    pub async fn mutes(&self) -> Vec<Mute> {
        self.mutes.ask(Reader::Page).await.as_deref().unwrap_or_default().to_vec()
    }

    /// `None` while Marathon's leader does not answer.
    pub async fn all(&self) -> Option<Arc<[Alert]>> {
        (self.ringing.other.address)()?;
        self.ringing.ask(Reader::Script).await
    }

    /// How many of them `caller` may see.
    pub async fn count(&self, caller: &Caller) -> Option<usize> {
        // Without a leader the peer would say that there are none.
        (self.ringing.other.address)()?;
        let all = self.ringing.ask(Reader::Page).await?;
        Some(all.iter().filter_map(|it| visible(it, caller)).count())
    }
}
