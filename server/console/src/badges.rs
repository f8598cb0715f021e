//! The numbers in the top bar. Each is a number in JSON, or `null` while it is not known.

use std::sync::Arc;
use std::time::Duration;

use axum::extract::State;
use axum::http::Extensions;
use axum::routing::get;
use axum::{Extension, Json, Router};
use console_data::{DeploymentsQuery, Topic};
use observe::bell::Bell;
use tokio::time::timeout;
use web::auth::Caller;

use crate::apps::AppsConsole;
use crate::{ChangeFeed, Site};

/// How long a page waits for the number of alerts. The browser asks again if it is missing.
pub(super) const PAGE_PATIENCE: Duration = Duration::from_millis(500);
/// How often the Mesos master asks Marathon's leader while its console is open.
const REVIEW_INTERVAL: Duration = Duration::from_secs(2);

pub(super) fn routes() -> Router<Site> {
    let of_alerts = async |State(site): State<Site>, Extension(caller): Extension<Caller>| {
        Json(alerts(&site, &caller, site.config.deadline).await)
    };
    let of_deployments = async |State(site): State<Site>, extensions: Extensions| {
        Json(deployments(&site, &extensions).await)
    };
    Router::new()
        .route("/ui/api/v1/badges/alerts", get(of_alerts))
        .route("/ui/api/v1/badges/deployments", get(of_deployments))
}

/// How many of the alerts that `caller` may see are open, and neither notices nor muted.
pub(super) async fn alerts(site: &Site, caller: &Caller, patience: Duration) -> Option<u64> {
    let count = async {
        match &site.config.alerts {
            Some(alerts) => Some(alerts.list(caller, "state=open&limit=0").await.ok()?.ringing),
            None => site.config.bell.as_ref()?.count(caller).await,
        }
    };
    Some(timeout(patience, count).await.ok()?? as u64)
}

/// How many deployments are in progress; `None` on the cluster console.
pub(super) async fn deployments(site: &Site, extensions: &Extensions) -> Option<u64> {
    let backend = extensions.get::<Arc<AppsConsole>>()?;
    let list = timeout(site.config.deadline, backend.deployments(DeploymentsQuery::default()));
    Some(list.await.ok()?.ok()?.rows.len() as u64)
}

/// Tells open cluster consoles when other alerts ring. Does nothing while none is open.
pub async fn mark_changes(bell: Bell, feed: ChangeFeed) {
    let mut shown = None;
    loop {
        tokio::time::sleep(REVIEW_INTERVAL).await;
        if feed.is_followed() {
            let now = Some(bell.all().await);
            if std::mem::replace(&mut shown, now) != shown {
                feed.mark(&[Topic::Alert]);
            }
        } else {
            shown = None;
        }
    }
}
