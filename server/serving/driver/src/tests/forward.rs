//! Tests of the forwarder on a single master.

use axum::Router;
use axum::body::Body;
use axum::routing::get;
use host::cluster_secret::ClusterSecret;
use http::{Request, StatusCode};
use tower::ServiceExt as _;

use super::*;
use crate::leader::Forwarder;

/// The status of a request to a service that is ready once it has been asked so often.
async fn status(driver: &TestDriver, refusals: usize) -> StatusCode {
    let asked = Arc::new(AtomicUsize::new(0));
    let is_ready = move || asked.fetch_add(1, Ordering::Relaxed) >= refusals;
    let forwarder = Forwarder {
        election: Election::Mesos,
        session: driver.node.session(),
        cluster: driver.node.cluster(),
        is_ready: Box::new(is_ready.clone()),
        key: Arc::new(ClusterSecret::of_masters(None, 1)),
        address: String::new(),
        stop: CancellationToken::new(),
    };
    let answer =
        async move || if is_ready() { StatusCode::OK } else { StatusCode::SERVICE_UNAVAILABLE };
    let router = forwarder.before(Router::new().route("/", get(answer)));
    router.oneshot(Request::new(Body::empty())).await.unwrap().status()
}

#[tokio::test]
async fn a_single_master_waits_a_moment_for_its_lease_but_not_for_ever() {
    let driver = TestDriver::start().await;
    driver.node.cluster().members().wait_for(|all| all.len() == 1).await.unwrap();
    assert_eq!(status(&driver, 1).await, StatusCode::OK);
    assert_eq!(status(&driver, usize::MAX).await, StatusCode::SERVICE_UNAVAILABLE);
}
