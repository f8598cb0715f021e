//! Finds the leading Mesos master for a standalone Marathon, using only requests that Apache Mesos also supports.

use std::time::Duration;

use bytes::Bytes;
use host::address::MasterAddress;
use http::uri::Authority;
use http::{Request, StatusCode, header};
use net::discovery::ZooKeeper;
use net::{client, tls};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use tokio_util::task::TaskTracker;
use tracing::warn;
use web::auth::Login;

/// A cheap request for finding the leader: the leader answers the request, and the other masters redirect it.
/// `/redirect` is unsuitable, because even the leader answers it with a redirect. Following the leader's redirect would
/// replace an address that is known to work with an address that may be unreachable.
const PROBE: &str = "/slaves?slave_id=none";
const POLL: Duration = Duration::from_secs(1);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);

/// Tracks the leading master and publishes it through `report`. The value is `MasterInfo` as JSON, the same format as
/// in the master's election znode. Never returns.
pub async fn detect(
    masters: MasterAddress,
    login: Login,
    tracker: TaskTracker,
    report: watch::Sender<Option<Bytes>>,
) {
    let Some(url) = masters.url() else { return poll(&masters.addresses(), &login, &report).await };
    let oldest = |all: Vec<Bytes>| {
        report.send_replace(all.into_iter().next());
    };
    ZooKeeper::new(url.clone(), &tracker).follow_masters(&oldest).await;
}

async fn poll(masters: &[String], login: &Login, report: &watch::Sender<Option<Bytes>>) {
    let (mut known, mut has_warned) = (None::<String>, false);
    loop {
        let leader = first_answer(known.iter().chain(masters).cloned().collect(), login).await;
        if let Some(leader) = &leader {
            let info = serde_json::json!({ "hostname": leader.host(), "port": leader.port_u16() });
            report.send_replace(Some(info.to_string().into()));
            known = Some(leader.to_string());
        } else if !has_warned {
            warn!("found no leading Mesos master at {}, retrying", masters.join(", "));
        }
        has_warned = leader.is_none();
        sleep(POLL).await;
    }
}

async fn first_answer(masters: Vec<String>, login: &Login) -> Option<Authority> {
    for master in masters {
        if let Ok(Some(leader)) = timeout(ANSWER_TIMEOUT, find_leader(&master, login)).await {
            return Some(leader);
        }
    }
    None
}

async fn find_leader(master: &str, login: &Login) -> Option<Authority> {
    let stream = tls::connect(master).await.ok()?;
    let request = Request::get(PROBE).body(Bytes::new()).ok()?;
    let response = client::send(stream, login.sign(request)).await.ok()?;
    // If the master answers 401, assume that it is the leader. The attempt to subscribe to it will then also fail with
    // 401, and that error gets logged.
    if matches!(response.status(), StatusCode::OK | StatusCode::UNAUTHORIZED) {
        return master.parse().ok();
    }
    let location = response.headers().get(header::LOCATION)?.to_str().ok()?;
    location.split_once("//")?.1.split('/').next()?.parse().ok()
}
