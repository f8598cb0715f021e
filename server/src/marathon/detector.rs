//! Finds the leading Mesos master for a Marathon that runs alone. It asks only what the original master answers too.

use std::time::Duration;

use bytes::Bytes;
use http::uri::Authority;
use http::{Request, StatusCode, header};
use tokio::net::TcpStream;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use tokio_util::task::TaskTracker;
use tracing::warn;

use crate::discovery::ZooKeeper;
use crate::flags::MasterAddress;
use crate::web::client;

/// A cheap request that the leader answers and the other masters redirect. Unlike `/redirect`, it lets us keep an
/// address that is known to work from here.
const PROBE: &str = "/slaves?slave_id=none";
const POLL: Duration = Duration::from_secs(1);
const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);

/// Reports the leader in the form of its election node; never returns.
pub(crate) async fn detect(
    masters: MasterAddress,
    tracker: TaskTracker,
    report: watch::Sender<Option<Bytes>>,
) {
    let Some(url) = masters.url() else { return poll(&masters.addresses(), &report).await };
    let oldest = |all: Vec<Bytes>| {
        report.send_replace(all.into_iter().next());
    };
    ZooKeeper::new(url.clone(), &tracker).follow_masters(&oldest).await;
}

async fn poll(masters: &[String], report: &watch::Sender<Option<Bytes>>) {
    let (mut known, mut has_warned) = (None::<String>, false);
    loop {
        let leader = first_answer(known.iter().chain(masters).cloned().collect()).await;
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

async fn first_answer(masters: Vec<String>) -> Option<Authority> {
    for master in masters {
        if let Ok(Some(leader)) = timeout(ANSWER_TIMEOUT, ask(&master)).await {
            return Some(leader);
        }
    }
    None
}

async fn ask(master: &str) -> Option<Authority> {
    let stream = TcpStream::connect(master).await.ok()?;
    let request = Request::get(PROBE).body(Bytes::new()).ok()?;
    let response = client::send(stream, request).await.ok()?;
    if response.status() == StatusCode::OK {
        return master.parse().ok();
    }
    let location = response.headers().get(header::LOCATION)?.to_str().ok()?;
    location.split_once("//")?.1.split('/').next()?.parse().ok()
}
