//! An agent with one running task, and a client of its sessions.

use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::body::{Body, BodyDataStream, to_bytes};
use axum::http::{Request, StatusCode};
use axum::response::Response;
use axum::routing::post;
use axum::{Json, Router};
use bytes::Bytes;
use futures_util::{StreamExt as _, stream};
use prost::Message as _;
use proto::mesos::v1::agent::process_io::{self, data};
use proto::mesos::v1::agent::{self, Call, ProcessIo};
use proto::mesos::v1::{self, TaskState};
use proto::recordio::Decoder;
use serde_json::{Value, from_value, json};
use tempfile::TempDir;
use tokio_util::sync::{CancellationToken, DropGuard};
use tokio_util::task::TaskTracker;
use tower::ServiceExt as _;
use web::auth::policy::samples::SHOP;
use web::auth::task_sessions::ADMIT_PATH;
use web::auth::{Caller, Notice, Revocation};
use web::operator::transport::{Media, RECORDIO};
use web::{Access, Site, listen};

use crate::tests::commands::shell_task;
use crate::tests::docker::Image;
use crate::tests::master::{Connection, Master, docker_task};
use crate::tests::{Running, config};
use crate::{AgentConfig, Engine};

const TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Command,
    Docker,
}

/// The master's side of the admission.
#[derive(Default)]
pub(super) struct Admissions {
    pub(super) attempts: Vec<Value>,
    pub(super) status: StatusCode,
}

pub(super) struct World {
    pub(super) agent: Running,
    pub(super) connection: Connection,
    pub(super) task: &'static str,
    pub(super) admissions: Arc<Mutex<Admissions>>,
    pub(super) container: Value,
    config: AgentConfig,
    master: Master,
    image: Option<Image>,
    folder: TempDir,
    _server: DropGuard,
}

impl World {
    pub(super) async fn with(kind: Kind) -> Self {
        let (folder, master) = (TempDir::new().unwrap(), Master::listen().await);
        let image = (kind == Kind::Docker).then(|| Image::busybox("sessions"));
        let config =
            config(&folder, &master, image.as_ref().map_or(Engine::None, |_| Engine::Docker));
        let agent = Running::start(config.clone()).await;
        let (mut connection, _) = master.admit().await;
        let script = "trap 'exit 0' TERM; sleep 1000 & wait";
        let mut task = match &image {
            Some(image) => docker_task(SHOP, &image.0, script, 0),
            None => shell_task(SHOP, script),
        };
        task.resources.retain(|it| it.name != "ports");
        task.resources[1].scalar = Some(v1::value::Scalar { value: 256.0 });
        if let Some(docker) = task.container.as_mut().and_then(|it| it.docker.as_mut()) {
            docker.port_mappings.clear();
        }
        let variables = json!({"variables": [{"name": "MESOS_TASK", "value": "one"}]});
        task.command.as_mut().unwrap().environment = from_value(variables).unwrap();
        connection.run(task).await;
        let status = connection.update_to(TaskState::TaskRunning).await;
        let container = json!(status.container_status.unwrap().container_id);
        let (admissions, server) = admit_sessions(&config).await;
        let world = Self {
            agent,
            connection,
            task: SHOP,
            admissions,
            container,
            config,
            master,
            image,
            folder,
            _server: server,
        };
        std::fs::write(world.sandbox().join("note"), "three").unwrap();
        world
    }

    /// Runs a further task with the same image. New clients open their sessions in it.
    pub(super) async fn run_beside(&mut self, id: &str, parameters: Value, labels: Value) {
        let mut task = docker_task(id, &self.image.as_ref().unwrap().0, "sleep 1000", 0);
        task.resources.retain(|it| it.name != "ports");
        let docker = task.container.as_mut().unwrap().docker.as_mut().unwrap();
        docker.port_mappings.clear();
        docker.parameters = from_value(parameters).unwrap();
        task.labels = Some(v1::Labels { labels: from_value(labels).unwrap() });
        self.connection.run(task).await;
        let status = self.connection.update_to(TaskState::TaskRunning).await;
        self.container = json!(status.container_status.unwrap().container_id);
    }

    pub(super) fn sandbox(&self) -> PathBuf {
        self.config
            .work_dir
            .join(format!("slaves/S0/frameworks/F-0000/executors/{SHOP}/runs/latest"))
    }

    /// The calls that the master has heard of, each with the agent's own answer if it had one.
    pub(super) fn reports(&self) -> Vec<(Value, Value)> {
        let admissions = self.admissions.lock().unwrap();
        admissions.attempts.iter().map(|it| (it["call"].clone(), it["status"].clone())).collect()
    }

    /// Lets other users enter the sandbox.
    pub(super) fn open_sandbox(&self) {
        for folder in self.sandbox().ancestors().take_while(|it| it.starts_with(self.folder.path()))
        {
            std::fs::set_permissions(folder, std::fs::Permissions::from_mode(0o755)).unwrap();
        }
    }

    pub(super) fn client(&self) -> Client {
        Client {
            router: self.agent.router.clone(),
            parent: self.container.clone(),
            media: Media::Json,
            caller: Caller::default(),
            revocation: Revocation::of(&Default::default()),
        }
    }

    pub(super) async fn restart(mut self) -> Self {
        self.agent.stop().await;
        self.agent = Running::start(self.config.clone()).await;
        self.connection = self.master.readmit(2).await.0;
        self
    }

    pub(super) async fn stop(self) {
        self.agent.stop().await;
        let identity = std::fs::read_to_string(self.config.work_dir.join("meta/identity"));
        let commands = crate::processes(&self.config.work_dir, identity.unwrap().trim()).unwrap();
        for command in commands.list().await.unwrap() {
            containerizer::Containerizer::remove(&commands, &command.name).await.unwrap();
        }
    }
}

async fn admit_sessions(config: &AgentConfig) -> (Arc<Mutex<Admissions>>, DropGuard) {
    let (admissions, stop) = (Arc::<Mutex<Admissions>>::default(), CancellationToken::new());
    let shared = Arc::clone(&admissions);
    let answer = async move |Json((_pass, attempt)): Json<(String, Value)>| {
        let mut admissions = shared.lock().unwrap();
        admissions.attempts.push(attempt);
        (admissions.status, "the master's reason")
    };
    let listener = listen::bind("127.0.0.1:0".parse().unwrap()).await.unwrap();
    let notice = Notice::decode(b"\0{\"has_accounts\":false,\"pass\":\"pass\"}").unwrap();
    config.callers.learn(&listener.local_addr().unwrap().to_string(), notice).await;
    let site = Site::new(Router::new().route(ADMIT_PATH, post(answer)), Access::default());
    tokio::spawn(listen::serve(listener, site, TaskTracker::new(), stop.clone()));
    (admissions, stop.drop_guard())
}

#[derive(Clone)]
pub(super) struct Client {
    router: Router,
    parent: Value,
    media: Media,
    caller: Caller,
    revocation: Revocation,
}

impl Client {
    pub(super) fn speaking(self, media: Media) -> Self {
        Self { media, ..self }
    }

    pub(super) fn acting_as(self, caller: Caller) -> Self {
        Self { caller, ..self }
    }

    pub(super) fn until(self, revocation: Revocation) -> Self {
        Self { revocation, ..self }
    }

    pub(super) async fn post(&self, headers: &[(&str, &str)], body: Body) -> Response {
        let media = self.media.content_type();
        let request = Request::post("/api/v1")
            .extension(self.caller.clone())
            .extension(self.revocation.clone());
        let mut request = headers
            .iter()
            .fold(request, |it, (name, value)| it.header(*name, *value))
            .body(body)
            .unwrap();
        for name in ["content-type", "message-content-type", "accept"] {
            request.headers_mut().entry(name).or_insert(media.clone());
        }
        tokio::time::timeout(TIMEOUT, self.router.clone().oneshot(request)).await.unwrap().unwrap()
    }

    pub(super) async fn call(&self, name: &str, arguments: Value) -> Response {
        let call: Call = from_value(json!({"type": name, name.to_lowercase(): arguments})).unwrap();
        let body = match self.media {
            Media::Json => serde_json::to_vec(&call).unwrap(),
            Media::Protobuf => call.encode_to_vec(),
        };
        self.post(&[], body.into()).await
    }

    async fn launch(&self, mut arguments: Value) -> (Value, Response) {
        if arguments["container_id"].is_null() {
            arguments["container_id"] =
                json!({"value": uuid::Uuid::new_v4(), "parent": self.parent});
        }
        (
            arguments["container_id"].clone(),
            self.call("LAUNCH_NESTED_CONTAINER_SESSION", arguments).await,
        )
    }

    pub(super) async fn open(&self, arguments: Value) -> Session {
        let (id, response) = self.launch(arguments).await;
        assert!(response.status() == 200, "{:?}", answer(response).await);
        let (body, decoder) = (response.into_body().into_data_stream(), Decoder::new(1 << 20));
        Session { id, body, decoder, media: self.media, stdout: Vec::new(), stderr: Vec::new() }
    }

    pub(super) async fn shell(&self, script: &str) -> Session {
        self.open(json!({"command": {"value": script}})).await
    }

    pub(super) async fn refusal(&self, arguments: Value) -> (StatusCode, String) {
        let (_, response) = self.launch(arguments).await;
        assert_ne!(response.status(), 200);
        answer(response).await
    }

    /// The records of a request that attaches to the session and sends these `ProcessIO` messages.
    pub(super) fn records(
        &self,
        id: &Value,
        messages: impl IntoIterator<Item = ProcessIo>,
    ) -> Vec<Bytes> {
        let record = |arguments| {
            let call =
                json!({"type": "ATTACH_CONTAINER_INPUT", "attach_container_input": arguments});
            self.media.record(&from_value::<Call>(call).unwrap())
        };
        let rest =
            messages.into_iter().map(|it| record(json!({"type": "PROCESS_IO", "process_io": it})));
        [record(json!({"type": "CONTAINER_ID", "container_id": id}))]
            .into_iter()
            .chain(rest)
            .collect()
    }

    pub(super) async fn stream(
        &self,
        records: impl stream::Stream<Item = Bytes> + Send + 'static,
    ) -> (StatusCode, String) {
        let body = Body::from_stream(records.map(Ok::<_, std::io::Error>));
        answer(self.post(&[("content-type", RECORDIO)], body).await).await
    }

    pub(super) async fn send(
        &self,
        id: &Value,
        messages: impl IntoIterator<Item = ProcessIo>,
    ) -> (StatusCode, String) {
        self.stream(stream::iter(self.records(id, messages))).await
    }

    pub(super) async fn kill(&self, id: &Value, signal: Option<i32>) -> (StatusCode, String) {
        let name = if signal.is_some() { "KILL_CONTAINER" } else { "KILL_NESTED_CONTAINER" };
        answer(self.call(name, json!({"container_id": id, "signal": signal})).await).await
    }

    pub(super) async fn wait(&self, id: &Value) -> Value {
        self.wait_with("WAIT_CONTAINER", id).await
    }

    /// The session's end, or the status of the refusal.
    pub(super) async fn wait_with(&self, name: &str, id: &Value) -> Value {
        let response = self.call(name, json!({"container_id": id})).await;
        if response.status() != 200 {
            return json!(response.status().as_u16());
        }
        let body = to_bytes(response.into_body(), 1 << 20).await.unwrap();
        json!(self.media.decode::<agent::Response>(&body).unwrap())[name.to_lowercase()].take()
    }
}

async fn answer(response: Response) -> (StatusCode, String) {
    let status = response.status();
    let body = to_bytes(response.into_body(), 1 << 20).await.unwrap();
    (status, String::from_utf8_lossy(&body).into_owned())
}

/// An open session, with the output that has been read.
pub(super) struct Session {
    pub(super) id: Value,
    pub(super) stdout: Vec<u8>,
    pub(super) stderr: Vec<u8>,
    body: BodyDataStream,
    decoder: Decoder,
    media: Media,
}

impl Session {
    /// Reads some more, and returns whether there was any.
    async fn read(&mut self) -> Result<bool, axum::Error> {
        let next = tokio::time::timeout(TIMEOUT, self.body.next()).await;
        let Some(bytes) = next.expect("no output in time").transpose()? else { return Ok(false) };
        self.decoder.feed(&bytes);
        while let Some(record) = self.decoder.next_frame().unwrap() {
            let Some(data) = self.media.decode::<ProcessIo>(&record).unwrap().data else {
                continue;
            };
            let is_stdout = data.r#type() == data::Type::Stdout;
            if is_stdout { &mut self.stdout } else { &mut self.stderr }.extend(data.data.unwrap());
        }
        Ok(true)
    }

    pub(super) async fn read_until(&mut self, text: &str) {
        let found = async {
            while !String::from_utf8_lossy(&self.stdout).contains(text)
                && self.read().await.unwrap()
            {}
        };
        let _ = tokio::time::timeout(TIMEOUT, found).await;
        let output = String::from_utf8_lossy(&self.stdout);
        assert!(output.contains(text), "no {text:?} in {output:?}");
    }

    pub(super) async fn read_to_end(&mut self) {
        while self.read().await.unwrap() {}
    }

    pub(super) async fn read_to_failure(&mut self) -> String {
        loop {
            match self.read().await {
                Ok(has_more) => assert!(has_more, "the output has ended well"),
                Err(error) => return error.to_string(),
            }
        }
    }
}

pub(super) fn stdin(bytes: &[u8]) -> ProcessIo {
    let data = process_io::Data {
        r#type: Some(data::Type::Stdin.into()),
        data: Some(Bytes::copy_from_slice(bytes)),
    };
    ProcessIo { r#type: Some(process_io::Type::Data.into()), data: Some(data), control: None }
}

pub(super) fn resize(rows: u32, columns: u32) -> ProcessIo {
    let control = json!({"type": "TTY_INFO", "tty_info": {"window_size": {"rows": rows, "columns": columns}}});
    from_value(json!({"type": "CONTROL", "control": control})).unwrap()
}
