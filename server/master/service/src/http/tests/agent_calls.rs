//! The calls of sessions on their way through a master.

use std::sync::atomic::{AtomicBool, Ordering};

use futures_util::{FutureExt as _, StreamExt as _, stream};
use master_core::record::{Admission, AgentRecord};
use proto::link::AgentDescription;
use web::auth::Revocation;
use web::{Access, Site, listen};

use super::*;

const LAUNCH: &str = r#"{"type":"LAUNCH_NESTED_CONTAINER_SESSION"}"#;

/// A master that does not lead, and its agent `S0`.
struct Route {
    master: Router,
    is_lost: Arc<AtomicBool>,
    /// Cancelled when the agent's answer is dropped.
    has_ended: CancellationToken,
}

impl Route {
    /// The agent answers with the request's line and headers, then with its body, and then with endless zeros.
    async fn start() -> Self {
        let (is_lost, has_ended) = (Arc::new(AtomicBool::new(false)), CancellationToken::new());
        let session = has_ended.clone();
        let agent = Router::new().fallback(async move |request: Request<Body>| {
            let line = format!("{} {:?}", request.uri(), Vec::from_iter(request.headers().keys()));
            let guard = session.drop_guard();
            let zeros =
                stream::repeat_with(move || (&guard, Ok(Bytes::from_static(&[0; 1 << 16]))).1);
            Body::from_stream(
                stream::iter([Ok(line.into())])
                    .chain(request.into_body().into_data_stream())
                    .chain(zeros),
            )
        });
        let listener = listen::bind("127.0.0.1:0".parse().unwrap()).await.unwrap();
        let mut description = AgentDescription::default();
        description.address.ip = Some("127.0.0.1".to_owned());
        description.address.port = listener.local_addr().unwrap().port().into();
        let (site, stop) = (Site::new(agent, Access::default()), CancellationToken::new());
        tokio::spawn(listen::serve(listener, site, TaskTracker::new(), stop.clone()));
        let lost = Arc::clone(&is_lost);
        let records = move |id: &model::AgentId| {
            let admitted_at = Clock.wall();
            let admission = if lost.load(Ordering::Relaxed) {
                Admission::Unreachable(admitted_at)
            } else {
                Admission::Admitted
            };
            let (description, nonce) = (description.clone(), Bytes::new());
            (id.as_str() == "S0").then(|| AgentRecord {
                id: id.clone(),
                description,
                nonce,
                admitted_at,
                admission,
            })
        };
        let relay = Relay { records: Box::new(records), accounts: None, stop };
        Self {
            master: router(Arc::clone(&follower().shared), agent_calls_route(Arc::new(relay))),
            is_lost,
            has_ended,
        }
    }

    async fn post(
        &self,
        agent: &str,
        kind: &str,
        body: Body,
        revoked: &CancellationToken,
    ) -> Response {
        let request = http::Request::post(format!("/ekiden/v1/agents/{agent}/api/v1"))
            .header("content-type", kind)
            .header("authorization", "Bearer secret")
            .header("cookie", "secret")
            .extension(Revocation::new(revoked.clone().cancelled_owned().boxed()));
        self.master.clone().oneshot(request.body(body).unwrap()).await.unwrap()
    }
}

#[tokio::test]
async fn input_is_passed_on_as_it_comes_and_without_the_clients_credentials() {
    let route = Route::start().await;
    let keys = stream::iter([Ok::<_, std::io::Error>("typed")]).chain(stream::pending());
    let response = route
        .post("S0", "application/recordio", Body::from_stream(keys), &Default::default())
        .await;
    let (mut body, mut seen) = (response.into_body().into_data_stream(), String::new());
    while !seen.ends_with("typed") {
        seen += str::from_utf8(&body.next().await.unwrap().unwrap()).unwrap();
    }
    assert!(seen.starts_with("/api/v1?agent_id=S0 [\"content-type\""), "{seen}");
    assert!(!seen.contains("authorization") && !seen.contains("cookie"), "{seen}");
}

#[tokio::test]
async fn a_session_is_cut_off_even_while_its_client_does_not_read() {
    for cause in ["the client leaves", "the credentials are revoked", "the agent is lost"] {
        let (route, revoked) = (Route::start().await, CancellationToken::new());
        let mut response = Some(route.post("S0", JSON, LAUNCH.into(), &revoked).await);
        assert!(!route.has_ended.is_cancelled());
        match cause {
            "the client leaves" => response = None,
            "the credentials are revoked" => revoked.cancel(),
            _ => route.is_lost.store(true, Ordering::Relaxed),
        }
        tokio::time::timeout(Duration::from_secs(30), route.has_ended.cancelled())
            .await
            .expect(cause);
        if let Some(response) = response {
            let rest = axum::body::to_bytes(response.into_body(), 1 << 20).await;
            assert_eq!(rest.unwrap_err().to_string(), "the session was interrupted");
        }
    }
}

#[tokio::test]
async fn only_the_calls_of_sessions_are_passed_on_and_only_to_members() {
    let route = Route::start().await;
    let status = async |agent, kind, call: &'static str| {
        route.post(agent, kind, call.into(), &Default::default()).await.status()
    };
    assert_eq!(status("S0", JSON, r#"{"type":"SET_LOGGING_LEVEL"}"#).await, 400);
    assert_eq!(status("S0", "text/plain", LAUNCH).await, 415);
    assert_eq!(status("S1", JSON, LAUNCH).await, 404);
    route.is_lost.store(true, Ordering::Relaxed);
    assert_eq!(status("S0", JSON, LAUNCH).await, 503);
}
