//! Tests that send complete HTTP requests to the application console, backed by a real Marathon core.

mod alerts;
mod attention;
mod copies;
mod definitions;
mod deployed;
mod domains;
mod ended;
mod failing;
mod find;
mod folders;
mod forms;
mod history;
mod images;
mod jobs;
mod lists;
mod logs;
mod overview;
mod pasted;
mod placement;
mod pods;
mod project;
mod public;
mod quotas;
mod roles;
mod scaling;
mod services;
mod sign_in;
mod timeline;
mod usage;
mod volumes;

use std::sync::{Arc, Mutex};

use axum::Router;
use axum::http::StatusCode;
use console_data::{AppDetail, AppList, AppStatus, DeploymentList};
use marathon_core::command::{AppChange, ChangeApps, StatusUpdate};
use marathon_core::effect::{Call, Effect};
use marathon_core::health::CheckResult;
use marathon_core::offer::Offer;
use marathon_core::run_spec::{RunSpec, read};
use marathon_core::{Command, Settings, Snapshot, Start};
use model::{
    AgentId, AppId, FrameworkId, Instant, OfferId, RequestId, Resources, Role, TaskId, TaskState,
    Timestamp,
};
use observe::sandboxes::MasterFiles;
use observe::{Marathon, Observer};

use super::AppsConsole;
use crate::tests::{assert_has, config, get};
use crate::{ChangeFeed, apps_router};

const NGINX: &[u8] = include_bytes!("../../../definitions/run-spec/tests/fixtures/nginx.json");
const TOMCAT: &[u8] = include_bytes!("../../../definitions/run-spec/tests/fixtures/tomcat.json");

/// A leading Marathon core without a driver or a master.
pub(super) struct Core(Mutex<(marathon_core::Marathon, Instant)>);

impl Core {
    fn new() -> Arc<Self> {
        let core = marathon_core::Marathon::new(Start {
            generation: 0,
            settings: Settings::default(),
            seed: 7,
            now: Instant::ZERO,
            wall: Timestamp::from_millis(1_795_356_000_000),
        });
        let core = Arc::new(Self(Mutex::new((core, Instant::ZERO))));
        core.apply(Command::Subscribed {
            framework: FrameworkId::from("F-0000"),
            master: "127.0.0.1:5050".to_owned(),
        });
        core
    }

    pub(super) fn apply(&self, command: Command) -> Vec<Effect> {
        let mut state = self.0.lock().unwrap();
        state.1 = state.1 + std::time::Duration::from_secs(2);
        let now = state.1;
        state.0.apply(now, command)
    }

    fn create(&self, definition: &[u8], instances: u32) {
        let spec = if console_data::is_pod_text(definition) {
            RunSpec::parse_pod(read(definition).unwrap())
        } else {
            RunSpec::parse(read(definition).unwrap())
        };
        let spec = spec.unwrap().with_instances(instances);
        self.apply(Command::ChangeApps(ChangeApps {
            request: RequestId(1),
            changes: vec![AppChange::Create(spec)],
            force: false,
            caller: None,
        }));
    }

    /// Scales an app and returns its new version, as a timestamp in milliseconds.
    fn scale(&self, app: &str, instances: u32) -> i64 {
        let id = AppId::parse(app).unwrap();
        self.apply(Command::ChangeApps(ChangeApps {
            request: RequestId(2),
            changes: vec![AppChange::Scale { app: id.clone(), instances }],
            force: false,
            caller: None,
        }));
        self.snapshot().unwrap().apps[&id].definition.version.as_millis()
    }

    /// Advances the clock.
    fn advance(&self, seconds: u64) {
        self.0.lock().unwrap().1 = self.now() + std::time::Duration::from_secs(seconds);
        self.apply(Command::Tick);
    }

    /// Sends the core an offer from `agent`. For every task launched on that offer, reports that the task is running.
    fn run_on(&self, agent: &str) -> Vec<TaskId> {
        self.run_with(agent, Role::any(), 1_000)
    }

    /// The same for an offer to `role` that has so much disk.
    fn run_with(&self, agent: &str, role: Role, disk: u32) -> Vec<TaskId> {
        let effects = self.apply(Command::Offers(vec![Offer {
            id: OfferId::generate(format_args!("O-{agent}")),
            agent: AgentId::named(agent).unwrap(),
            host: format!("host-{agent}").into(),
            resources: Resources::parse(&format!(
                "cpus:4;mem:4096;disk:{disk};ports:[31000-32000]"
            ))
            .unwrap(),
            attributes: Arc::default(),
            role,
            unavailability: None,
        }]));
        let launches = effects.into_iter().filter_map(|effect| match effect {
            Effect::Call(Call::Accept { launches, .. }) => Some(launches),
            _ => None,
        });
        let tasks: Vec<TaskId> = launches
            .flatten()
            .filter_map(|launch| launch.instance.run.clone())
            .flat_map(|run| run.tasks)
            .map(|task| task.id)
            .collect();
        for task in &tasks {
            self.report_running(agent, task, None);
        }
        tasks
    }

    /// Reports that a task is running, with the result of its check if there is one.
    fn report_running(&self, agent: &str, task: &TaskId, check: Option<CheckResult>) {
        self.apply(Command::StatusUpdate(StatusUpdate {
            reason: check.map(|_| "REASON_TASK_CHECK_STATUS_UPDATED".to_owned()),
            check,
            ..update(agent, task, TaskState::Running)
        }));
    }

    /// Reports that a task has failed.
    fn fail(&self, agent: &str, task: &TaskId, message: &str) {
        let message = Some(message.to_owned());
        self.apply(Command::StatusUpdate(StatusUpdate {
            message,
            ..update(agent, task, TaskState::Failed)
        }));
    }

    fn console(self: &Arc<Self>) -> AppsConsole {
        AppsConsole::new(self.observer())
    }

    fn observer(self: &Arc<Self>) -> Observer {
        let marathon = Arc::clone(self) as Arc<dyn Marathon>;
        Observer::new(marathon, MasterFiles::new(Arc::new(|| None)))
    }

    pub(super) fn router(self: &Arc<Self>) -> Router {
        apps_router(Arc::new(self.console()), ChangeFeed::new().1, config())
    }
}

/// A status update that contains only the state.
fn update(agent: &str, task: &TaskId, state: TaskState) -> StatusUpdate {
    StatusUpdate {
        task: task.clone(),
        agent: Some(AgentId::named(agent).unwrap()),
        state,
        reason: None,
        message: None,
        uuid: None,
        healthy: None,
        check: None,
        addresses: Vec::new(),
        unreachable_since: None,
        cause: None,
        has_custom_executor: false,
    }
}

/// An app so small that one agent can run many instances of it.
fn command(id: &str) -> Vec<u8> {
    serde_json::json!({"id": id, "cmd": "sleep 1", "cpus": 0.01, "mem": 1}).to_string().into_bytes()
}

impl Marathon for Core {
    fn snapshot(&self) -> Option<Arc<Snapshot>> {
        Some(Arc::new(self.0.lock().unwrap().0.snapshot()))
    }

    fn now(&self) -> Instant {
        self.0.lock().unwrap().1
    }
}

/// A core with two apps: nginx needs two instances on different hosts but has only one, and tomcat is running.
pub(super) fn waiting_and_running() -> Arc<Core> {
    let core = Core::new();
    core.create(NGINX, 2);
    core.create(TOMCAT, 1);
    core.run_on("S0");
    core
}

fn json<T: serde::de::DeserializeOwned>(body: &str) -> T {
    serde_json::from_str(body).unwrap_or_else(|error| panic!("{error}: {body}"))
}

#[tokio::test]
async fn the_application_console_answers_on_its_own_paths() {
    let router = || Core::new().router();
    let root = get(router(), "/", &[]).await;
    let target = root.headers["location"].to_str().unwrap();
    assert_eq!((root.status, target), (StatusCode::SEE_OTHER, "/ui/"));
    assert_has(
        &get(router(), "/ui/apps", &[]).await,
        &[
            "No Applications Created",
            "href=\"//127.0.0.1:5050/\"",
            "data-testid=\"btn-create-app\"",
        ],
    );
}

#[tokio::test]
async fn the_list_shows_the_status_of_every_application() {
    let core = waiting_and_running();
    let page = get(core.router(), "/ui/apps", &[]).await;
    assert_eq!(page.status, StatusCode::OK);
    assert_has(
        &page,
        &[
            "data-key=\"/nginx\"",
            "data-key=\"/tomcat\"",
            "data-status=\"waiting\"",
            "data-status=\"running\"",
            "1 of 2",
            "1 of 1",
            "host-S0:31",
            "2 applications",
            "Why is it waiting?",
        ],
    );
}

#[tokio::test]
async fn the_list_counts_the_resources_of_executors() {
    let core = Core::new();
    core.create(br#"{"id": "a", "cmd": "x", "cpus": 1, "mem": 16, "executor": "/e", "executorResources": {"cpus": 2}}"#, 2);
    let list = get(core.router(), "/ui/api/v1/apps", &[]).await;
    assert!(list.body.contains(r#""cpus":6.0,"mem":96.0"#), "{}", list.body);
}

#[tokio::test]
async fn filters_and_sort_order_come_from_the_url() {
    let core = waiting_and_running();
    let app_ids = async |query: &str| {
        let answer = get(core.router(), &format!("/ui/api/v1/apps?{query}"), &[]).await;
        let list: AppList = json(&answer.body);
        list.page.rows.into_iter().map(|row| row.id).collect::<Vec<_>>()
    };
    assert_eq!(app_ids("").await, ["/nginx", "/tomcat"]);
    assert_eq!(app_ids("sort=-name").await, ["/tomcat", "/nginx"]);
    assert_eq!(app_ids("status=waiting").await, ["/nginx"]);
    assert_eq!(app_ids("q=TOM").await, ["/tomcat"]);
    assert_eq!(app_ids("health=healthy").await, Vec::<String>::new());
    let page = get(core.router(), "/ui/apps?status=suspended", &[]).await;
    assert_has(&page, &["No Applications Found", "Show all Applications"]);
}

#[tokio::test]
async fn pages_are_in_chinese_if_the_browser_prefers_it() {
    let core = waiting_and_running();
    let page = get(core.router(), "/ui/apps", &[("accept-language", "zh-CN")]).await;
    assert_has(&page, &["lang=\"zh-CN\"", "创建应用", "等待资源", "运行中", "1 / 2"]);
    assert!(!page.body.contains("Applications"), "some text is still in English");
    let page = get(core.router(), "/ui/apps/nginx", &[("accept-language", "zh-CN")]).await;
    assert_has(&page, &["实例", "运行中", "重启"]);
}

#[tokio::test]
async fn an_application_shows_instances_definition_and_reasons() {
    let core = waiting_and_running();
    let page = get(core.router(), "/ui/apps/nginx", &[]).await;
    assert_eq!(page.status, StatusCode::OK);
    assert_has(
        &page,
        &[
            "data-testid=\"table-instances\"",
            "data-testid=\"btn-scale\"",
            "data-testid=\"btn-gear\"",
            "data-testid=\"cell-stdout\"",
            "/download/stdout\" rel=\"external\" download",
            "(1 of 2 instances)",
        ],
    );
    let tab = get(core.router(), "/ui/apps/nginx/-/configuration", &[]).await;
    assert_has(&tab, &["hostname:UNIQUE", "docker.io/nginx", "There is no older version."]);
    let tab = get(core.router(), "/ui/apps/nginx/-/debug", &[]).await;
    assert_has(
        &tab,
        &[
            "data-testid=\"explain\"",
            "1 of 2 instances are running.",
            "This app does not have failed tasks",
        ],
    );
    let detail = get(core.router(), "/ui/api/v1/app?id=%2Fnginx", &[]).await;
    let detail: Option<AppDetail> = json(&detail.body);
    let detail = detail.unwrap();
    assert_eq!(detail.row.status, AppStatus::Waiting);
    assert_eq!((detail.instances.len(), detail.versions.len()), (1, 1));
    assert_eq!(detail.queue.unwrap().count, 1);
}

#[tokio::test]
async fn a_configuration_without_ports_says_so() {
    const PORTLESS: &[u8] = br#"{"id": "portless", "cmd": "sleep 1", "portDefinitions": []}"#;
    let core = waiting_and_running();
    core.create(PORTLESS, 1);
    for (app, expected) in [("portless", "Unspecified"), ("nginx", "container 80 ← ")] {
        let page = get(core.router(), &format!("/ui/apps/{app}/-/configuration"), &[]).await;
        let (_, ports) = page.body.split_once(">Ports<").unwrap();
        let (ports, _) = ports.split_once("</dd>").unwrap();
        assert!(ports.contains(expected), "{app}: {ports}");
    }
}

#[tokio::test]
async fn the_result_of_a_general_check_is_shown_for_the_instance() {
    const CHECKED: &[u8] = br#"{"id": "checked", "cmd": "sleep 1", "cpus": 0.1, "mem": 16,
        "check": {"exec": {"command": {"shell": "false"}}}}"#;
    let core = Core::new();
    core.create(CHECKED, 1);
    let task = core.run_on("S0").remove(0);
    let page = async |language| {
        get(core.router(), "/ui/apps/checked", &[("accept-language", language)]).await
    };
    assert!(
        !page("en").await.body.contains("data-testid=\"check\""),
        "there is no check result yet"
    );
    for (found, english, chinese) in [
        (CheckResult::Command { exit_code: Some(3) }, "Check: exit code 3", "检查：退出码 3"),
        (CheckResult::Http { status: Some(503) }, "Check: HTTP status 503", "检查：HTTP 状态 503"),
        (CheckResult::Tcp { succeeded: Some(true) }, "Check: TCP succeeded", "检查：TCP 成功"),
        (CheckResult::Tcp { succeeded: Some(false) }, "Check: TCP failed", "检查：TCP 失败"),
        (CheckResult::Http { status: None }, "Check: no response", "检查：无应答"),
    ] {
        core.report_running("S0", &task, Some(found));
        assert_has(&page("en").await, &["data-testid=\"check\"", english]);
        assert_has(&page("zh-CN").await, &[chinese]);
    }
}

#[tokio::test]
async fn an_application_that_does_not_exist_is_not_found() {
    let core = Core::new();
    let page = get(core.router(), "/ui/apps/nowhere", &[]).await;
    assert_eq!(page.status, StatusCode::NOT_FOUND);
    assert_has(&page, &["This application does not exist"]);
    assert_eq!(get(core.router(), "/ui/api/v1/app?id=%2Fnowhere", &[]).await.body, "null");
    let log = get(core.router(), "/ui/tasks/nobody/download/stdout", &[]).await;
    assert_eq!(log.status, StatusCode::NOT_FOUND);
}

#[tokio::test]
async fn dialogs_render_without_javascript_and_show_a_curl_command() {
    let core = waiting_and_running();
    let page = get(core.router(), "/ui/apps/nginx?modal=scale", &[]).await;
    assert_has(
        &page,
        &[
            "data-testid=\"dialog\"",
            "data-testid=\"dialog-input\"",
            "curl -X PUT http://127.0.0.1:5050/v2/apps/nginx",
        ],
    );
    let page = get(core.router(), "/ui/apps?modal=destroy&app=%2Fnginx", &[]).await;
    assert_has(&page, &["Type nginx to confirm", "curl -X DELETE"]);
    let page = get(core.router(), "/ui/apps?modal=new-app&template=json", &[]).await;
    assert_has(&page, &["data-testid=\"json-editor\"", "data-testid=\"btn-submit-app\""]);
}

#[tokio::test]
async fn running_deployments_show_their_steps() {
    let core = Core::new();
    core.create(NGINX, 2);
    let page = get(core.router(), "/ui/deployments", &[]).await;
    assert_has(&page, &["data-testid=\"table-deployments\"", "Scale<", "class=\"legs\"", "/nginx"]);
    let list = get(core.router(), "/ui/api/v1/deployments", &[]).await;
    let list: DeploymentList = json(&list.body);
    assert_eq!(list.rows[0].apps, ["/nginx"]);
    assert_eq!(list.rows[0].steps.last().unwrap()[0].instances.1, 2);
    let none = get(Core::new().router(), "/ui/deployments", &[]).await;
    assert_has(&none, &["No Deployments"]);
}
