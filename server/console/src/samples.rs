//! A small cluster for tests: three agents that run nginx and tomcat.

use std::sync::Arc;

use axum::response::IntoResponse;
use console_data::{
    AgentCounts, AgentDetail, AgentMatch, AgentQuery, AgentRow, AgentState, AgentsQuery, Amount,
    BrowseQuery, ClusterResources, ExecutorDetail, ExecutorQuery, FileEntry, FilePart, FindQuery,
    FindResults, Folder, FolderQuery, Found, FrameworkDetail, FrameworkQuery, FrameworkRow,
    Frameworks, FrameworksQuery, Home, HomeQuery, MaintenancePlan, Overview, OverviewQuery, Page,
    PartQuery, RoleList, RolesQuery, SandboxPath, SandboxPathQuery, SearchQuery, TaskCounts,
    TaskRow, TaskScope, TasksQuery, ZnodeLookup, ZnodeQuery,
};
use kit::backend::{BackendFuture, ConsoleError};
use observe::attention::Reader;
use observe::sandboxes::DownloadRequest;
use observe_core::attention::About;
use wire::attention::{Attention, Concern};

use super::files::{Download, streams};
use super::lists::page_of;
use super::zookeeper;
use crate::Console;
use crate::attention::Diagnose;
use crate::reads::{Reads, Route};

/// 2026-11-22T14:02:11Z
pub(crate) const NOW: u64 = 1_795_356_131_000;
const MASTER: &str = "6bc17bcc-433c-425e-b85e-232ffa42fe4f";

/// The sample cluster.
#[derive(Debug, Default)]
pub(crate) struct SampleCluster {
    /// If set, the home page's data never arrives, so the page waits until its deadline expires.
    pub is_slow: bool,
}

fn ready<'a, T: Send + 'a>(answer: Result<T, ConsoleError>) -> BackendFuture<'a, T> {
    // Yield once, because the real backends are never ready on the first poll.
    Box::pin(async move {
        tokio::task::yield_now().await;
        answer
    })
}

fn amount(cpus: f64, mem: f64, disk: f64) -> Amount {
    Amount { cpus, gpus: 0.0, mem, disk }
}

fn task(
    name: &str,
    suffix: &str,
    agent: u32,
    state: &str,
    healthy: Option<bool>,
    minutes: u64,
) -> TaskRow {
    let id = format!("{name}.instance-{suffix}-2e6d-11ed-9b0c-0242c0a80a03._app.1");
    TaskRow {
        framework_id: format!("{MASTER}-0000"),
        executor_id: id.clone(),
        id,
        name: name.to_owned(),
        role: "*".to_owned(),
        state: state.to_owned(),
        healthy,
        started_ms: Some(NOW - minutes * 60_000),
        stopped_ms: None,
        agent_id: format!("{MASTER}-S{agent}"),
        host: Some(format!("182.48.115.{}", 237 + agent)),
        resources: amount(0.2, 32.0, 0.0),
        container: None,
        news: None,
        is_earlier: false,
    }
}

fn active() -> Vec<TaskRow> {
    vec![
        task("nginx", "f1a121be", 2, "TASK_RUNNING", Some(true), 64),
        task("nginx", "f1a0d39c", 1, "TASK_RUNNING", Some(true), 64),
        task("tomcat", "9ab0c2d1", 1, "TASK_RUNNING", Some(true), 130),
        task("nginx-www", "5f0e77ab", 2, "TASK_RUNNING", Some(false), 22),
        TaskRow { started_ms: None, ..task("tomcat", "9d4a1c07", 0, "TASK_STAGING", None, 0) },
        task("basic-0", "e6d2f318", 2, "TASK_RUNNING", None, 200),
    ]
}

fn completed() -> Vec<TaskRow> {
    let ended =
        |row: TaskRow, minutes: u64| TaskRow { stopped_ms: Some(NOW - minutes * 60_000), ..row };
    vec![
        ended(task("basic-1", "c1f07e22", 1, "TASK_FAILED", None, 2), 1),
        ended(task("tomcat", "88de51a0", 0, "TASK_KILLED", None, 130), 120),
        TaskRow {
            is_earlier: true,
            ..ended(task("basic-0", "d0b4417f", 2, "TASK_FINISHED", None, 1500), 1440)
        },
    ]
}

fn agents() -> Vec<AgentRow> {
    (0..3)
        .map(|at| AgentRow {
            id: format!("{MASTER}-S{at}"),
            host: format!("182.48.115.{}", 237 + at),
            address: format!("182.48.115.{}:5051", 237 + at),
            state: AgentState::Active,
            attributes: vec![format!("rack:{}", if at < 2 { "a" } else { "b" })],
            total: amount(4.0, 6963.0, 45363.0),
            allocated: amount(1.7 + f64::from(at), 234.0 + 60.0 * f64::from(at), 0.0),
            offered: Amount::default(),
            tasks: 2,
            registered_ms: Some(NOW - 3 * 86_400_000),
            reregistered_ms: (at == 1).then_some(NOW - 2 * 86_400_000),
            ..AgentRow::default()
        })
        .collect()
}

fn marathon() -> FrameworkRow {
    FrameworkRow {
        id: format!("{MASTER}-0000"),
        host: "182.48.115.236".to_owned(),
        webui_url: Some("http://182.48.115.236:8080".to_owned()),
        user: "root".to_owned(),
        name: "marathon".to_owned(),
        roles: vec!["*".to_owned()],
        active: true,
        tasks: 6,
        used: amount(6.8, 916.0, 0.0),
        max_share: 0.567,
        registered_ms: Some(NOW - 3 * 86_400_000),
        ..FrameworkRow::default()
    }
}

fn spark() -> FrameworkRow {
    FrameworkRow {
        id: format!("{MASTER}-0001"),
        name: "squares".to_owned(),
        registered_ms: Some(NOW - 4 * 86_400_000),
        reregistered_ms: Some(NOW - 3 * 86_400_000),
        unregistered_ms: Some(NOW - 2 * 86_400_000),
        ..FrameworkRow::default()
    }
}

fn facts() -> Overview {
    let (total, allocated) = (amount(12.0, 20889.6, 136_089.0), amount(6.8, 916.0, 0.0));
    Overview {
        cluster: Some("prod".to_owned()),
        master_id: MASTER.to_owned(),
        leader: Some("182.48.115.236:5050".to_owned()),
        server: "182.48.115.236:5050".to_owned(),
        version: "1.11.0".to_owned(),
        built_ms: Some(NOW - 14 * 86_400_000),
        built_by: Some("ci".to_owned()),
        started_ms: NOW - 3 * 86_400_000,
        elected_ms: Some(NOW - 3 * 86_400_000),
        agents: AgentCounts { activated: 3, ..AgentCounts::default() },
        tasks: TaskCounts {
            staging: 1,
            running: 5,
            finished: 2,
            killed: 9,
            failed: 3,
            ..TaskCounts::default()
        },
        resources: ClusterResources {
            total,
            allocated,
            offered: Amount::default(),
            idle: total.minus(allocated),
        },
        open_without_credentials: false,
        history_problem: None,
        masters: Vec::new(),
        disk_full: false,
        log_problem: None,
    }
}

fn file(name: &str, mode: &str, size: u64) -> FileEntry {
    FileEntry {
        path: format!("/sandbox/{name}"),
        mode: mode.to_owned(),
        nlink: 1,
        uid: "root".to_owned(),
        gid: "root".to_owned(),
        size,
        mtime: 1_795_356_000.0,
    }
}

/// Content of the sample task's `stdout`: 40 lines, including one line in Chinese and one error message.
pub(crate) fn stdout() -> String {
    let line = |at: u32| {
        match at {
        7 => "2026/11/22 14:01:41 [error] 7#7: *218 open() \"/usr/share/nginx/html/favicon.ico\" failed".to_owned(),
        8 => "中文日志：容器已启动 <b>".to_owned(),
        _ => format!("182.48.115.233 - - [22/Nov/2026:14:01:{at:02} +0000] \"GET / HTTP/1.1\" 200 612"),
    }
    };
    (1..=40).map(|at| line(at) + "\n").collect()
}

impl Console for SampleCluster {
    fn reads() -> Reads {
        Reads::shared()
            .add(Self::overview, Route::WithEtag)
            .add(Self::home, Route::WithEtag)
            .add(Self::tasks, Route::WithEtag)
            .add(Self::agents, Route::WithEtag)
            .add(Self::agent, Route::WithEtag)
            .add(Self::map, Route::WithEtag)
            .add(Self::what_if, Route::WithEtag)
            .add(Self::frameworks, Route::WithEtag)
            .add(Self::framework, Route::WithEtag)
            .add(Self::executor, Route::WithEtag)
            .add(Self::maintenance, Route::WithEtag)
            .add(Self::roles, Route::WithEtag)
            .add(Self::znode, Route::WithEtag)
            .add(Self::charts, Route::Plain)
            .add(Self::find, Route::Plain)
            .add(Self::sandbox, Route::Plain)
            .add(Self::browse, Route::Plain)
            .add(Self::folder, Route::Plain)
            .add(Self::file_part, Route::Plain)
            .add(Self::search_file, Route::Plain)
    }
}

impl SampleCluster {
    fn browse(&self, BrowseQuery { path, .. }: BrowseQuery) -> BackendFuture<'_, Vec<FileEntry>> {
        ready(if path == "/sandbox" {
            let size = stdout().len() as u64;
            Ok(vec![
                file("conf", "drwxr-xr-x", 4096),
                file("stderr", "-rw-r--r--", 0),
                file("stdout", "-rw-r--r--", size),
            ])
        } else {
            Err(ConsoleError::NotFound { what: format!("`{path}`") })
        })
    }

    fn folder(&self, FolderQuery { agent, path, list }: FolderQuery) -> BackendFuture<'_, Folder> {
        Box::pin(async move {
            let rows = self.browse(BrowseQuery { agent, path }).await?;
            let (streams, total, size) = (streams(&rows), rows.len() as u64, list.page_size());
            let page = Page { rows, total, matching: total, page: 1, size, states: Vec::new() };
            Ok(Folder { page, streams })
        })
    }

    fn file_part(&self, query: PartQuery) -> BackendFuture<'_, FilePart> {
        let text = if query.path.ends_with("stdout") { stdout() } else { String::new() };
        let length = usize::try_from(query.length).unwrap_or(usize::MAX).min(text.len());
        let start = usize::try_from(query.offset).unwrap_or(text.len() - length).min(text.len());
        let bytes = &text.as_bytes()[start..text.len().min(start + length)];
        ready(Ok(FilePart::of(start as u64, bytes, text.len() as u64)))
    }

    fn search_file(&self, query: SearchQuery) -> BackendFuture<'_, Found> {
        let text = stdout();
        let offset = usize::try_from(query.offset).unwrap_or(text.len()).min(text.len());
        let found = if query.is_backward {
            text[..offset].rfind(&query.text)
        } else {
            text[offset..].find(&query.text).map(|at| offset + at)
        };
        let found = found.map(|at| at as u64);
        ready(Ok(Found { found, next: None, size: text.len() as u64 }))
    }

    fn sandbox(
        &self,
        SandboxPathQuery { agent, .. }: SandboxPathQuery,
    ) -> BackendFuture<'_, SandboxPath> {
        ready(if agents().iter().any(|row| row.id == agent) {
            Ok(SandboxPath { path: "/sandbox".to_owned() })
        } else {
            Err(ConsoleError::NotFound { what: format!("agent `{agent}`") })
        })
    }

    fn find(&self, query: FindQuery) -> BackendFuture<'_, FindResults> {
        let agents = agents().into_iter().filter(|agent| agent.host.contains(&query.text));
        let agents = agents.map(|agent| AgentMatch { id: agent.id, host: agent.host }).collect();
        ready(Ok(FindResults { agents, ..FindResults::default() }))
    }

    fn charts(&self, _: console_data::UseQuery) -> BackendFuture<'_, Option<console_data::Charts>> {
        ready(Ok(None))
    }

    fn overview(&self, _: OverviewQuery) -> BackendFuture<'_, Overview> {
        ready(Ok(facts()))
    }

    fn home(&self, query: HomeQuery) -> BackendFuture<'_, Home> {
        if self.is_slow {
            return Box::pin(std::future::pending());
        }
        ready(Ok(Home {
            left_out: Default::default(),
            attention: Attention::default(),
            overview: facts(),
            active: page_of(active(), &query.active),
            unreachable: page_of(Vec::new(), &query.unreachable),
            completed: page_of(completed(), &query.completed),
        }))
    }

    fn tasks(&self, TasksQuery { scope, list }: TasksQuery) -> BackendFuture<'_, Page<TaskRow>> {
        let rows = match scope {
            TaskScope::Active => active(),
            TaskScope::Unreachable => Vec::new(),
            TaskScope::Completed => completed(),
        };
        ready(Ok(page_of(rows, &list)))
    }

    fn agents(&self, query: AgentsQuery) -> BackendFuture<'_, Page<AgentRow>> {
        ready(Ok(page_of(agents(), &query.list)))
    }

    fn agent(&self, AgentQuery { id }: AgentQuery) -> BackendFuture<'_, AgentDetail> {
        let found = agents().into_iter().find(|row| row.id == id);
        ready(found.ok_or_else(|| ConsoleError::NotFound { what: format!("agent `{id}`") }).map(
            |agent| AgentDetail {
                version: "1.11.0".to_owned(),
                master: Some("182.48.115.236:5050".to_owned()),
                cluster: Some("prod".to_owned()),
                ports: "31000-32000".to_owned(),
                tasks: active().into_iter().filter(|task| task.agent_id == agent.id).collect(),
                completed:
                    completed().into_iter().filter(|task| task.agent_id == agent.id).collect(),
                counts: TaskCounts { running: 2, ..TaskCounts::default() },
                frameworks: vec![marathon()],
                agent,
                ..AgentDetail::default()
            },
        ))
    }

    fn map(&self, _: console_data::MapQuery) -> BackendFuture<'_, console_data::AgentMap> {
        ready(Ok(Default::default()))
    }

    fn what_if(&self, _: console_data::LossQuery) -> BackendFuture<'_, console_data::WhatIf> {
        ready(Ok(Default::default()))
    }

    fn framework(&self, query: FrameworkQuery) -> BackendFuture<'_, FrameworkDetail> {
        ready(Err(ConsoleError::NotFound { what: query.framework }))
    }

    fn executor(&self, query: ExecutorQuery) -> BackendFuture<'_, ExecutorDetail> {
        ready(Err(ConsoleError::NotFound { what: query.executor }))
    }

    fn maintenance(&self, _: console_data::MaintenanceQuery) -> BackendFuture<'_, MaintenancePlan> {
        ready(Ok(MaintenancePlan::default()))
    }

    fn roles(&self, _: RolesQuery) -> BackendFuture<'_, RoleList> {
        ready(Ok(RoleList::default()))
    }

    fn znode(&self, query: ZnodeQuery) -> BackendFuture<'_, ZnodeLookup> {
        ready(Ok(zookeeper::look_up(&zookeeper::tests::sample(), &query)))
    }

    fn frameworks(&self, query: FrameworksQuery) -> BackendFuture<'_, Frameworks> {
        let [active, completed] = [marathon(), spark()].map(|row| page_of(vec![row], &query.list));
        ready(Ok(Frameworks { active, completed, ..Frameworks::default() }))
    }
}

impl Diagnose for SampleCluster {
    fn attention(&self, _: About, _: Reader) -> BackendFuture<'_, Attention> {
        Box::pin(async { Ok(Attention::default()) })
    }

    fn own_concerns(&self) -> BackendFuture<'_, Vec<Concern>> {
        Box::pin(async { Ok(Vec::new()) })
    }
}

impl Download for SampleCluster {
    fn download(&self, _request: DownloadRequest) -> BackendFuture<'_, axum::response::Response> {
        ready(Ok(stdout().into_response()))
    }

    fn lines(&self, _: String, _: web::files::LinesRequest) -> BackendFuture<'_, logs::Answer> {
        ready(Ok(logs::Answer::EMPTY))
    }
}

impl super::ForCaller for SampleCluster {
    fn for_caller(self: Arc<Self>, _: &web::auth::Caller) -> Arc<Self> {
        self
    }
}
