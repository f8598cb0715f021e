//! How the two leaders make a forecast together.
//!
//! The Mesos master says what it would offer, and Marathon's leader runs its matching on that. For a page of the
//! cluster console, the master asks Marathon's leader, which asks back for the offers.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use axum::http::header::CONTENT_TYPE;
use axum::http::{Request, StatusCode};
use bytes::Bytes;
use console_data::{Loss, LossQuery, Unforeseen, escape};
use marathon_core::offer::Offer;
use marathon_messages::offer_from_v1;
use model::{FrameworkId, Role, Scalar};
use observe::other_leader::OtherLeader;
use prost::Message as _;
use proto::mesos::v1;
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};

/// Below `/ui/api/v1` on the master's port: the offers that a framework could get, as protobuf.
pub(crate) const OFFERS_PATH: &str = "/possible-offers";
/// Below `/ui/api/v1` on Marathon's port.
pub(crate) const LOSS_PATH: &str = "/loss";

const OFFERS_TIMEOUT: Duration = Duration::from_secs(2);
/// Covers the request for the offers, and the matching.
const LOSS_TIMEOUT: Duration = Duration::from_secs(4);

type Answer = Result<Arc<Supply>, Unforeseen>;

/// The master's answer. It extends the scheduler API's `Offers`.
#[derive(Clone, PartialEq, prost::Message)]
pub(crate) struct SupplyMessage {
    #[prost(message, repeated, tag = "1")]
    pub(crate) offers: Vec<v1::Offer>,
    /// In thousandths, by the name of the resource.
    #[prost(btree_map = "string, int64", tag = "100")]
    pub(crate) kept_free: BTreeMap<String, i64>,
    /// The fault domain of the master.
    #[prost(message, optional, tag = "101")]
    pub(crate) home: Option<v1::DomainInfo>,
}

/// The offers, and how much of them the guarantees of other roles keep free.
pub(crate) struct Supply {
    pub(crate) offers: Vec<Offer>,
    pub(crate) kept_free: Vec<(String, Scalar)>,
}

/// Marathon's way to the offers that it could get. Clones share their requests.
#[derive(Clone)]
pub(crate) struct PossibleOffers {
    master: OtherLeader,
    /// The latest answer, its role, and when its request began. Locked during a request, so that all who come meanwhile share the
    /// next one.
    latest: Arc<Mutex<Option<(Instant, Role, Answer)>>>,
}

impl PossibleOffers {
    pub(crate) fn new(master: OtherLeader) -> Self {
        Self { master, latest: Arc::default() }
    }

    /// The offers as they are no earlier than now.
    pub(crate) async fn ask(&self, framework: &FrameworkId, role: &Role) -> Answer {
        let asked = Instant::now();
        let answer = async {
            let mut latest = self.latest.lock().await;
            if let Some((.., answer)) =
                latest.as_ref().filter(|(began, of, _)| *began > asked && of == role)
            {
                return answer.clone();
            }
            latest
                .insert((Instant::now(), role.clone(), self.fetch(framework, role).await))
                .2
                .clone()
        };
        timeout(OFFERS_TIMEOUT, answer).await.unwrap_or(Err(Unforeseen::NoAnswer))
    }

    async fn fetch(&self, framework: &FrameworkId, role: &Role) -> Answer {
        let uri = format!(
            "/ui/api/v1{OFFERS_PATH}?framework={}&role={}",
            escape(framework.as_str()),
            escape(role.as_str())
        );
        let body = answer(&self.master, Request::get(uri).body(Bytes::new())).await?;
        let SupplyMessage { offers, kept_free, home } =
            SupplyMessage::decode(body).map_err(|_| Unforeseen::Unsupported)?;
        let kept_free = kept_free
            .into_iter()
            .filter_map(|(name, amount)| Some((name, Scalar::from_thousandths(amount)?)))
            .collect();
        Ok(Arc::new(Supply {
            offers: offers.iter().filter_map(|it| offer_from_v1(it, home.as_ref())).collect(),
            kept_free,
        }))
    }
}

/// Asks Marathon's leader what would become of its apps.
pub(crate) async fn ask_about_loss(
    marathon: &OtherLeader,
    query: &LossQuery,
) -> Result<Loss, Unforeseen> {
    let body = serde_json::to_vec(query).expect("strings and a flag are always valid JSON");
    let request =
        Request::post(format!("/ui/api/v1{LOSS_PATH}")).header(CONTENT_TYPE, "application/json");
    let answer = timeout(LOSS_TIMEOUT, answer(marathon, request.body(body.into()))).await;
    let body = answer.unwrap_or(Err(Unforeseen::NoAnswer))?;
    serde_json::from_slice(&body).map_err(|_| Unforeseen::Unsupported)
}

async fn answer(
    other: &OtherLeader,
    request: axum::http::Result<Request<Bytes>>,
) -> Result<Bytes, Unforeseen> {
    let address = (other.address)().ok_or(Unforeseen::NoAnswer)?;
    let sent = async { other.send(&address, request?).await };
    match sent.await {
        Ok((StatusCode::OK, body)) => Ok(body),
        Ok((StatusCode::NOT_FOUND, _)) => Err(Unforeseen::Unsupported),
        other => {
            let outcome = other.map(|(status, _)| status);
            tracing::debug!("cannot ask {address} for a forecast: {outcome:?}");
            Err(Unforeseen::NoAnswer)
        }
    }
}
