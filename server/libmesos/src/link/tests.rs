//! A driver with its threads against a server that the test plays, for the faults that a real one does not produce on
//! demand.

use std::sync::Arc;

use axum::body::Body;
use axum::extract::State;
use axum::http::HeaderMap;
use axum::response::{IntoResponse, Response};
use prost::Message;
use proto::mesos::v1::scheduler::{Call, Event, call};
use proto::recordio;
use serde_json::json;
use tokio::sync::{mpsc, oneshot};

use super::*;
use crate::endpoint::tests::environment;
use crate::executor::{self, Executor};
use crate::scheduler::tests::{event, kill, scheduler, subscribed, update};
use crate::scheduler::{Callback, Scheduler};

struct Server {
    address: String,
    requests: mpsc::UnboundedReceiver<Received>,
}

struct Received {
    headers: HeaderMap,
    body: Bytes,
    answer: oneshot::Sender<Response>,
}

struct Stream(mpsc::UnboundedSender<Bytes>);

impl Server {
    async fn start() -> Self {
        async fn pass_on(
            State(to): State<mpsc::UnboundedSender<Received>>,
            headers: HeaderMap,
            body: Bytes,
        ) -> Response {
            let (answer, answered) = oneshot::channel();
            let _ = to.send(Received { headers, body, answer });
            answered.await.unwrap_or_else(|_| StatusCode::BAD_GATEWAY.into_response())
        }
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let (sender, requests) = mpsc::unbounded_channel();
        let router = axum::Router::new().fallback(pass_on).with_state(sender);
        tokio::spawn(axum::serve(listener, router).into_future());
        Self { address, requests }
    }

    async fn next(&mut self) -> Received {
        self.requests.recv().await.unwrap()
    }

    /// Starts a scheduler and takes its subscription.
    async fn with_scheduler(&mut self, first: &Event) -> (Program<Scheduler>, Stream) {
        let mut program = Program::scheduler(&self.address);
        let stream = self.next().await.stream();
        stream.send(first);
        assert!(matches!(program.next().await, Callback::Registered(..)));
        (program, stream)
    }
}

impl Received {
    fn call(&self) -> Call {
        Call::decode(self.body.clone()).unwrap()
    }

    fn answer(self, response: impl IntoResponse) {
        self.answer.send(response.into_response()).unwrap();
    }

    fn stream(self) -> Stream {
        let (sender, mut chunks) = mpsc::unbounded_channel();
        let chunks = futures_util::stream::poll_fn(move |context| {
            chunks.poll_recv(context).map(|chunk| chunk.map(Ok::<_, !>))
        });
        self.answer(([(STREAM_ID, "stream-1")], Body::from_stream(chunks)));
        Stream(sender)
    }
}

impl Stream {
    fn send(&self, event: &Event) {
        self.0.send(recordio::encode(&event.encode_to_vec())).unwrap();
    }
}

struct Program<R: Role> {
    shared: Arc<Shared<R>>,
    callbacks: mpsc::UnboundedReceiver<R::Callback>,
}

impl<R: Role<Callback: Clone>> Program<R> {
    fn start(role: R, endpoint: Endpoint, inside: fn(&R::Callback)) -> Self {
        let (shared, (sender, callbacks)) = (Shared::new(role), mpsc::unbounded_channel());
        shared.update(Driver::start);
        let run = move |callback: &R::Callback| {
            inside(callback);
            sender.send(callback.clone()).is_ok()
        };
        shared.spawn(endpoint, move |shared| shared.run_callbacks(&run)).unwrap();
        Self { shared, callbacks }
    }

    async fn next(&mut self) -> R::Callback {
        self.callbacks.recv().await.unwrap()
    }
}

impl Program<Scheduler> {
    fn scheduler(master: &str) -> Self {
        let credential =
            serde_json::from_value(json!({"principal": "me", "secret": "pw"})).unwrap();
        let endpoint = Endpoint::of_master(master, Some(credential), &environment("")).unwrap();
        Self::start(scheduler(), endpoint, |callback| {
            assert!(!matches!(callback, Callback::StatusUpdate(it) if it.task_id.value == "bug"));
        })
    }
}

#[tokio::test]
async fn the_subscription_gets_past_a_busy_master_and_follows_a_redirect_with_its_credentials() {
    let (mut standby, mut leader) = (Server::start().await, Server::start().await);
    let mut program = Program::scheduler(&standby.address);
    standby.next().await.answer(StatusCode::SERVICE_UNAVAILABLE);
    let location = format!("//{}/api/v1/scheduler", leader.address);
    standby.next().await.answer((StatusCode::TEMPORARY_REDIRECT, [(LOCATION, location)]));
    let subscription = leader.next().await;
    assert_eq!(subscription.headers["authorization"], "Basic bWU6cHc=");
    let stream = subscription.stream();
    stream.send(&subscribed());
    stream.send(&update("t"));
    assert!(matches!(program.next().await, Callback::Registered(..)));
    let acknowledgement = leader.next().await;
    assert_eq!(acknowledgement.call().r#type(), call::Type::Acknowledge);
    assert_eq!(acknowledgement.headers[STREAM_ID], "stream-1");
}

#[tokio::test]
async fn a_refusal_names_the_master_that_has_refused() {
    let (mut standby, mut leader) = (Server::start().await, Server::start().await);
    let mut program = Program::scheduler(&standby.address);
    let location = format!("//{}/api/v1/scheduler", leader.address);
    standby.next().await.answer((StatusCode::TEMPORARY_REDIRECT, [(LOCATION, location)]));
    leader.next().await.answer((StatusCode::FORBIDDEN, "not you"));
    let wanted = format!(
        "the master at {} refused the subscription: 403 Forbidden: not you",
        leader.address
    );
    assert_eq!(program.next().await, Callback::Error(wanted));
}

#[tokio::test]
async fn tls_against_a_plain_port_is_explained() {
    let server = Server::start().await;
    let endpoint =
        Endpoint::of_master(&server.address, None, &environment("SSL_ENABLED=1 SSL_VERIFY_CERT=0"))
            .unwrap();
    let error = endpoint.post(&server.address, Bytes::new()).send().await.unwrap_err();
    assert!(explain::error(&error).starts_with("it does not use TLS"), "{error:?}");
}

#[tokio::test]
async fn calls_keep_their_order_through_failures_and_the_stream_stays_open() {
    let mut master = Server::start().await;
    let (program, stream) = master.with_scheduler(&subscribed()).await;
    for task in ["a", "b", "c"] {
        program.shared.update(|driver| driver.request(kill(task))).unwrap();
    }
    for (task, status) in [("a", 503), ("a", 502), ("a", 202), ("b", 400), ("c", 202)] {
        let received = master.next().await;
        assert_eq!(received.call().kill.unwrap().task_id.value, task);
        received.answer(StatusCode::from_u16(status).unwrap());
    }
    assert!(!stream.0.is_closed());
}

#[tokio::test]
async fn a_silent_or_unreadable_master_is_left_and_subscribed_to_again() {
    let hasty =
        json!({"subscribed": {"framework_id": {"value": "F"}, "heartbeat_interval_seconds": 0.01}});
    for (first, then) in [(event(hasty), ""), (subscribed(), "<html>"), (subscribed(), "1\n\u{7}")]
    {
        let mut master = Server::start().await;
        let (mut program, stream) = master.with_scheduler(&first).await;
        let _ = stream.0.send(then.into());
        assert_eq!(program.next().await, Callback::Disconnected);
        assert_eq!(master.next().await.call().framework_id.unwrap().value, "F");
    }
}

#[tokio::test]
async fn stop_returns_only_after_the_teardown_has_been_answered() {
    let mut master = Server::start().await;
    let (program, stream) = master.with_scheduler(&subscribed()).await;
    let stopping = tokio::task::spawn_blocking(move || program.shared.stop(false));
    let teardown = master.next().await;
    assert_eq!(teardown.call().r#type(), call::Type::Teardown);
    assert!(!stopping.is_finished());
    teardown.answer(StatusCode::ACCEPTED);
    assert_eq!(stopping.await.unwrap(), Status::Stopped);
    stream.0.closed().await;
}

#[tokio::test]
async fn stop_gives_up_on_a_master_that_does_not_answer() {
    let mut master = Server::start().await;
    let (program, stream) = master.with_scheduler(&subscribed()).await;
    let stopping = tokio::task::spawn_blocking(move || program.shared.stop(false));
    let _unanswered = master.next().await;
    assert_eq!(stopping.await.unwrap(), Status::Stopped);
    stream.0.closed().await;
}

#[tokio::test]
async fn a_panic_on_the_drivers_thread_aborts_it_and_is_reported() {
    let mut master = Server::start().await;
    let (mut program, stream) = master.with_scheduler(&subscribed()).await;
    stream.send(&update("bug"));
    assert!(matches!(program.next().await, Callback::Error(message) if message.contains("a bug")));
    master.next().await.answer(StatusCode::ACCEPTED);
    let joined = tokio::task::spawn_blocking(move || program.shared.join());
    assert_eq!(joined.await.unwrap(), Status::Aborted);
}

#[tokio::test]
async fn an_executor_shuts_down_when_its_agent_does_not_come_back_in_time() {
    let mut agent = Server::start().await;
    let environment = environment(&format!(
        "MESOS_FRAMEWORK_ID=F MESOS_EXECUTOR_ID=E MESOS_SLAVE_ID=S MESOS_AGENT_ENDPOINT={} MESOS_CHECKPOINT=1 \
         MESOS_RECOVERY_TIMEOUT=10ms MESOS_EXECUTOR_SHUTDOWN_GRACE_PERIOD=2mins MESOS_EXECUTOR_AUTHENTICATION_TOKEN=T",
        agent.address
    ));
    let role = Executor::new(environment.executor().unwrap());
    let mut program = Program::start(role, Endpoint::of_agent(&environment).unwrap(), |_| {});
    let subscription = agent.next().await;
    assert_eq!(subscription.headers["authorization"], "Bearer T");
    drop((agent, subscription));
    assert_eq!(program.next().await, executor::Callback::Shutdown(Duration::from_secs(120)));
}
