//! A session in a task, through a master, for `exec`, `run`, `cp` and `port-forward`. Its bytes pass unchanged in both directions.

pub(super) mod console;

use std::io::{self, Write as _, stderr};
use std::pin::pin;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use bytes::Bytes;
use console_data::{AppStatus, InstanceRow, escape};
use futures_util::{Stream, StreamExt as _, stream};
use http::header::{ACCEPT, CONTENT_TYPE};
use http::{HeaderValue, Method, Request};
use http_body_util::{BodyExt as _, StreamBody};
use hyper::body::Frame;
use model::PathId;
use model::protocol::OwnLabel;
use model::standing::Standing;
use net::client::Body;
use proto::mesos::v1::agent::call::{AttachContainerInput, Type, attach_container_input};
use proto::mesos::v1::agent::process_io::{self, Data, data};
use proto::mesos::v1::agent::{Call, ProcessIo};
use proto::recordio::Decoder;
use serde_json::{Value, json};
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};
use uuid::Uuid;
use web::operator::transport::Media;
use wording::format::{container_of, task_tag};

use super::Api;
use crate::Client;
use crate::client::request;
use crate::flags::Choice;

/// The output has a heartbeat every 30 s.
const SILENCE: Duration = Duration::from_secs(75);
const MAX_RECORD: usize = 16 << 20;
/// In JSON, gigabytes would cost the agent several times as much.
const PROTOBUF: &str = "application/x-protobuf";
/// This is well below the limit of a record of input.
const MAX_INPUT: usize = 256 << 10;
const BROKEN: &str = "the session has broken off, which ends the command; its instance or its master may have stopped";

/// The container of a task.
pub(super) struct Container {
    masters: Client,
    /// Where masters take the calls for its agent.
    path: String,
    id: Value,
    /// Such as `TASK_RUNNING`.
    pub(super) state: String,
    /// That of its instance, if it has one.
    pub(super) number: Option<u32>,
}

/// An open session. It lasts as long as its output is held.
pub(super) struct Session<'a> {
    container: &'a Container,
    id: Value,
}

/// What goes into a session.
pub(super) enum Input {
    Data(Bytes),
    /// A new `tty_info`.
    Resize(Value),
}

/// The running tasks of an app that `choice` allows, the most useful first. Of a pod's instance, that is one.
pub(super) async fn running_tasks(api: &Api, id: &PathId, choice: &Choice) -> Result<Vec<String>> {
    let detail = api.detail(id).await?;
    ensure!(
        detail.row.status != AppStatus::Asleep,
        "{id} is asleep; a request to its domain or `ekiden app restart {id}` wakes it"
    );
    let mut all = detail.instances;
    all.retain(|it| it.state == "TASK_RUNNING");
    ensure!(!all.is_empty(), "{id} has no running instance; `ekiden app status {id}` says why");
    let names = Vec::from_iter(all.iter().take(10).map(|it| task_tag(&it.task)));
    let fits = |it: &InstanceRow| {
        choice.instance.as_ref().is_none_or(|name| task_tag(&it.task).starts_with(name))
            && choice.container.as_deref().is_none_or(|name| container_of(&it.task) == Some(name))
    };
    all.retain(fits);
    if let Some(index) = choice.index {
        for row in std::mem::take(&mut all) {
            let number = Container::find(api, &row.task).await?.and_then(|it| it.number);
            all.extend((number == Some(index)).then_some(row));
        }
    }
    all.sort_by_key(|it| it.draining || it.condition != "Running");
    let first = all.first().with_context(|| {
        format!("{id} runs no such instance or container; it has {}", names.join(", "))
    })?;
    let alike = all.iter().filter(|it| container_of(&it.task) == container_of(&first.task));
    Ok(alike.map(|it| it.task.clone()).collect())
}

/// The member `container` of a launch, with one of [`wire::sessions::parameter`].
pub(super) fn with_parameter(key: &str, value: &str) -> Value {
    json!({"type": "DOCKER", "docker": {"image": "", "parameters": [{"key": key, "value": value}]}})
}

impl Container {
    /// `None` until the task's agent has reported it.
    pub(super) async fn find(api: &Api, task: &str) -> Result<Option<Self>> {
        let (masters, path) = (api.cluster.masters(), format!("/tasks?task_id={}", escape(task)));
        let known: Value = Box::pin(masters.read(Method::GET, &path, Vec::new())).await?;
        let (task, text) =
            (&known["tasks"][0], |it: &Value| it.as_str().unwrap_or_default().to_owned());
        let mut statuses = task["statuses"].as_array().into_iter().flatten().rev();
        let id = statuses.find_map(|it| it.pointer("/container_status/container_id")).cloned();
        let path = format!("/ekiden/v1/agents/{}/api/v1", escape(&text(&task["slave_id"])));
        Ok(id.map(|id| Self {
            masters,
            path,
            id,
            state: text(&task["state"]),
            number: number_of(task),
        }))
    }

    pub(super) async fn of(api: &Api, task: &str) -> Result<Self> {
        Self::find(api, task).await?.with_context(|| {
            format!("the master does not know the container of {task} yet; try again")
        })
    }

    /// `launch` has the members `command` and `container`. Returns the session with its standard output; its standard
    /// error goes to ours as that is read.
    pub(super) async fn open(
        &self,
        mut launch: Value,
    ) -> Result<(Session<'_>, impl Stream<Item = io::Result<Bytes>> + Send + use<>)> {
        let id = json!({"value": Uuid::new_v4(), "parent": self.id});
        launch["container_id"] = id.clone();
        let call = json!({"type": "LAUNCH_NESTED_CONTAINER_SESSION", "launch_nested_container_session": launch});
        let mut call = request(Method::POST, &self.path, serde_json::to_vec(&call)?)?;
        call.headers_mut().insert(ACCEPT, HeaderValue::from_static(PROTOBUF));
        let body = Box::pin(self.masters.stream(call, SILENCE)).await?;
        let output = stream::try_unfold((body, Decoder::new(MAX_RECORD)), next_output);
        Ok((Session { container: self, id }, output))
    }
}

/// Reads a task of the master's `/tasks`.
fn number_of(task: &Value) -> Option<u32> {
    let label =
        task["labels"].as_array()?.iter().find(|it| it["key"] == OwnLabel::Standing.key())?;
    serde_json::from_str::<Standing>(label["value"].as_str()?).ok()?.number
}

async fn next_output(
    (mut body, mut decoder): (Body, Decoder),
) -> io::Result<Option<(Bytes, (Body, Decoder))>> {
    let broken = || io::Error::other(BROKEN);
    loop {
        while let Some(record) = decoder.next_frame().map_err(io::Error::other)? {
            let io = Media::Protobuf.decode::<ProcessIo>(&record);
            let io = io.map_err(|_| io::Error::other("the agent has sent a damaged record"))?;
            let Some(piece) = io.data else { continue };
            let (kind, bytes) = (piece.r#type(), piece.data.unwrap_or_default());
            if kind != data::Type::Stderr {
                return Ok(Some((bytes, (body, decoder))));
            }
            let _ = stderr().write_all(&bytes);
        }
        let Some(frame) = timeout(SILENCE, body.frame()).await.map_err(|_| broken())? else {
            return Ok(None);
        };
        decoder.feed(&frame.map_err(|_| broken())?.into_data().unwrap_or_default());
    }
}

impl Session<'_> {
    /// Sends `input` and then its end, until `output` has been dealt with.
    pub(super) async fn converse(
        &self,
        input: impl Stream<Item = Result<Input>>,
        output: impl Future<Output = Result<()>>,
    ) -> Result<()> {
        let Container { masters, path, .. } = self.container;
        let (sender, mut receiver) = mpsc::channel(2);
        let first = AttachContainerInput {
            r#type: Some(attach_container_input::Type::ContainerId.into()),
            container_id: Some(serde_json::from_value(self.id.clone())?),
            process_io: None,
        };
        let rest = stream::poll_fn(move |context| receiver.poll_recv(context));
        let records = stream::iter([record(first)]).chain(rest);
        let request = Request::post(path).header(CONTENT_TYPE, "application/recordio");
        let request = request.header("message-content-type", PROTOBUF);
        let frames = records.map(Frame::data).map(Ok::<_, !>);
        let request = request.body(StreamBody::new(frames))?;
        let sent = async {
            let sent = Box::pin(masters.stream(request, Duration::MAX)).await;
            // A program that has ended refuses input too, and then the rest of its output is on the way.
            sleep(SILENCE).await;
            sent
        };
        tokio::select! {
            biased;
            done = output => done,
            Err(error) = encode(input, sender) => Err(error),
            Err(error) = sent => Err(error.context("cannot pass the input on")),
        }
    }

    pub(super) async fn signal(&self, number: i32) -> Result<()> {
        let call = json!({"type": "KILL_CONTAINER", "kill_container": {"container_id": self.id, "signal": number}});
        let Container { masters, path, .. } = self.container;
        Box::pin(masters.send(Method::POST, path, &call)).await.map(drop)
    }

    /// As a shell would report it.
    pub(super) async fn status(&self) -> Result<u8> {
        let call = json!({"type": "WAIT_CONTAINER", "wait_container": {"container_id": self.id}});
        let Container { masters, path, .. } = self.container;
        let end: Value =
            Box::pin(masters.read(Method::POST, path, serde_json::to_vec(&call)?)).await?;
        let [signal, code, ..] =
            end["wait_container"]["exit_status"].as_u64().context(BROKEN)?.to_le_bytes();
        Ok(if signal == 0 { code } else { 128 | signal })
    }
}

/// Fails only if `input` does. That the session takes no more is for its own request to report.
async fn encode(
    input: impl Stream<Item = Result<Input>>,
    records: mpsc::Sender<Bytes>,
) -> Result<()> {
    let of_io = |io: ProcessIo| {
        let kind = Some(attach_container_input::Type::ProcessIo.into());
        record(AttachContainerInput { r#type: kind, container_id: None, process_io: Some(io) })
    };
    let of_data = |bytes: Bytes| {
        let piece = Data { r#type: Some(data::Type::Stdin.into()), data: Some(bytes) };
        let kind = Some(process_io::Type::Data.into());
        of_io(ProcessIo { r#type: kind, data: Some(piece), control: None })
    };
    let mut input = pin!(input);
    while let Some(next) = input.next().await {
        let all: Vec<Bytes> = match next? {
            Input::Data(bytes) => {
                bytes.chunks(MAX_INPUT).map(|it| of_data(bytes.slice_ref(it))).collect()
            }
            Input::Resize(size) => {
                let io =
                    json!({"type": "CONTROL", "control": {"type": "TTY_INFO", "tty_info": size}});
                vec![of_io(serde_json::from_value(io)?)]
            }
        };
        for one in all {
            if records.send(one).await.is_err() {
                return Ok(());
            }
        }
    }
    // Empty data ends the input, so that a program which reads it does not wait for ever.
    let _refused = records.send(of_data(Bytes::new())).await;
    Ok(())
}

fn record(input: AttachContainerInput) -> Bytes {
    let kind = Some(Type::AttachContainerInput.into());
    Media::Protobuf.record(&Call {
        r#type: kind,
        attach_container_input: Some(input),
        ..Call::default()
    })
}
