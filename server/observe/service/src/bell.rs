//! How many alerts ring, as the Mesos master learns it from Marathon's leader.
//!
//! The master fetches them once for all its callers, and each caller counts those that it may see.

use std::sync::Arc;

use web::ApiError;
use web::auth::Caller;
use wire::alerts::Alert;
use wire::attention::Concern;

use crate::alerts::{Alerts, rings, visible};
use crate::attention::{Peer, Reader};

/// Where Marathon's leader offers [`ringing`].
pub const RINGING_PATH: &str = "/ui/api/v1/alerts/ringing";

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
pub struct Bell(Peer<Alert>);

impl Bell {
    /// Asks the leader that `marathon` asks.
    pub fn new(marathon: &Peer) -> Self {
        Self(Peer::at(marathon.other.clone(), RINGING_PATH))
    }

    /// `None` while Marathon's leader does not answer.
    pub async fn all(&self) -> Option<Arc<[Alert]>> {
        (self.0.other.address)()?;
        self.0.ask(Reader::Script).await
    }

    /// How many of them `caller` may see.
    pub async fn count(&self, caller: &Caller) -> Option<usize> {
        // Without a leader the peer would say that there are none.
        (self.0.other.address)()?;
        let all = self.0.ask(Reader::Page).await?;
        Some(all.iter().filter_map(|it| visible(it, caller)).count())
    }
}
