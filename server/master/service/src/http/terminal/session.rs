//! The agent's side of a terminal.

use std::fmt::Display;
use std::time::Duration;

use axum::body::{Body, to_bytes};
use axum::http::request::Parts;
use axum::http::{HeaderMap, HeaderValue, header};
use axum::response::Response;
use bytes::Bytes;
use futures_util::{Stream, StreamExt as _, stream};
use model::identity::instance_of;
use model::{AgentId, TaskId};
use prost::Message as _;
use proto::mesos::v1::ContainerId;
use proto::mesos::v1::agent::{self, Call, ProcessIo};
use proto::recordio::Decoder;
use tokio::sync::mpsc;
use tokio::time::timeout;
use uuid::Uuid;
use web::operator::transport::{Media, RECORDIO, Rejection};
use wire::mesos::v0::AgentState;
use wire::terminal::{End, Open, Purpose, Reason};

use super::Relay;
use super::calls::{self, Input, refusal};

const MEDIA: Media = Media::Protobuf;
/// The largest answer or record that is read from an agent.
const MAX_ANSWER: usize = 64 << 20;
/// How long after a failure of the input the program may still turn out to have ended.
const ENDING: Duration = Duration::from_secs(2);

/// An agent, as one client reaches it.
#[derive(Clone, Copy)]
pub(super) struct Agent<'a> {
    pub(super) relay: &'a Relay,
    pub(super) id: &'a AgentId,
    pub(super) client: &'a Parts,
}

impl Agent<'_> {
    /// Starts the program. Returns the session's id, and the body to give to [`output`].
    pub(super) async fn open(self, open: &Open) -> Result<(ContainerId, Body), End> {
        let launch = calls::launch(open)?;
        let parent = ContainerId { value: self.container_of(open).await?, parent: None };
        let id = ContainerId { value: Uuid::new_v4().to_string(), parent: Some(Box::new(parent)) };
        let launch = encoded(&launch(id.clone()));
        Ok((id, self.call(launch).await?))
    }

    /// Sends the input, and fails if the agent refuses it.
    pub(super) async fn feed(
        self,
        session: &ContainerId,
        mut inputs: mpsc::Receiver<Input>,
    ) -> Result<(), End> {
        let inputs = stream::poll_fn(move |context| inputs.poll_recv(context));
        let records = inputs.map(|input| MEDIA.record(&calls::input(input)));
        let records = stream::iter([MEDIA.record(&calls::attach(session.clone()))]).chain(records);
        let mut headers = HeaderMap::new();
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(RECORDIO));
        headers.insert("message-content-type", MEDIA.content_type());
        let body = Body::from_stream(records.map(Ok::<_, !>));
        let fed = accepted(self.relay.call(self.id, self.client, headers, body).await).await;
        if fed.is_err() {
            // A program that ends while input is on its way breaks this call too. Its output then has the last word.
            let ended = self.wait(session.clone());
            if let Ok(Ok(_)) = timeout(ENDING, ended).await {
                return Ok(());
            }
        }
        fed.map(drop)
    }

    /// Waits until the program has ended.
    pub(super) async fn wait(self, session: ContainerId) -> Result<End, End> {
        let wait = encoded(&calls::wait(session));
        let answer = agent::Response::decode(whole(self.call(wait).await?).await?);
        Ok(calls::exit(&answer.map_err(broken)?.wait_container.unwrap_or_default()))
    }

    /// Asks the agent, because only the leading master knows the tasks.
    async fn container_of(self, Open { task, purpose, .. }: &Open) -> Result<String, End> {
        // Credentials for Marathon's port are no key to the tasks of other frameworks.
        if TaskId::named(task).and_then(|task| instance_of(&task)).is_none() {
            let text = format!("`{task}` is not the id of an app's task; see /v2/tasks");
            return Err(End::new(Reason::Invalid, text));
        }
        let state = whole(accepted(self.relay.state(self.id).await).await?).await?;
        let state: AgentState = serde_json::from_slice(&state).map_err(broken)?;
        let mut executors = state.frameworks.into_iter().flat_map(|it| it.executors);
        let container = executors.find_map(|executor| {
            let task = executor.tasks.into_iter().find(|it| it.id == *task)?;
            // A one-off container can be attached to only once it has been created.
            if *purpose == Purpose::OneOff && task.state != "TASK_STARTING" {
                return None;
            }
            // The task of a group has a container of its own, nested in its executor's.
            let own = task.statuses.into_iter().find_map(|it| it.container_status?.container_id);
            Some(own.map_or(executor.container, |it| it.value))
        });
        container.ok_or_else(|| {
            let text = format!("`{task}` does not run on the agent `{}`; see /v2/tasks", self.id);
            End::new(Reason::NotRunning, text)
        })
    }

    async fn call(self, call: Body) -> Result<Body, End> {
        let headers = [header::CONTENT_TYPE, header::ACCEPT].map(|it| (it, MEDIA.content_type()));
        accepted(self.relay.call(self.id, self.client, HeaderMap::from_iter(headers), call).await)
            .await
    }
}

/// What the program writes.
pub(super) fn output(body: Body) -> impl Stream<Item = Result<Bytes, End>> {
    let state = (body.into_data_stream(), Decoder::new(MAX_ANSWER));
    stream::try_unfold(state, async |(mut body, mut records)| {
        loop {
            while let Some(record) = records.next_frame().map_err(broken)? {
                if let Some(bytes) =
                    ProcessIo::decode(record).map_err(broken)?.data.and_then(|it| it.data)
                {
                    return Ok(Some((bytes, (body, records))));
                }
            }
            let Some(part) = body.next().await else { return Ok(None) };
            records.feed(&part.map_err(broken)?);
        }
    })
}

fn encoded(call: &Call) -> Body {
    call.encode_to_vec().into()
}

async fn accepted(answer: Result<Response, Rejection>) -> Result<Body, End> {
    let (head, body) = answer.map_err(refusal)?.into_parts();
    if head.status.is_success() {
        return Ok(body);
    }
    Err(refusal(Rejection::new(head.status, String::from_utf8_lossy(&whole(body).await?))))
}

async fn whole(body: Body) -> Result<Bytes, End> {
    to_bytes(body, MAX_ANSWER).await.map_err(broken)
}

fn broken(error: impl Display) -> End {
    End::new(Reason::AgentLost, format!("could not read the agent's answer: {error}"))
}
