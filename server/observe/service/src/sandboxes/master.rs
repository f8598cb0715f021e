//! Sandboxes for Marathon's leader. All reads go through the leading master's HTTP API.

use std::sync::Arc;

use axum::response::Response;
use console_data::{
    ConsoleError, FileEntry, FilePart, Folder, Found, ListQuery, PartQuery, SandboxPath,
    SearchQuery, escape,
};
use web::auth::Login;
use web::files::LinesRequest;

use super::{AgentHttp, DownloadRequest};
use crate::Reading;

/// Returns the address of the leading master as `host:port`, if there is one.
pub(super) type LeadingMaster = Arc<dyn Fn() -> Option<String> + Send + Sync>;

/// Client of the leading master; cheap to clone.
#[derive(Clone)]
pub struct MasterFiles {
    master: LeadingMaster,
    client: AgentHttp,
}

impl std::fmt::Debug for MasterFiles {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("MasterFiles").finish_non_exhaustive()
    }
}

impl MasterFiles {
    /// Creates a client. Before each request, the client calls `master` to find the current leader.
    pub fn new(master: LeadingMaster) -> Self {
        Self { master, client: AgentHttp::for_role(net::tls::Role::Master) }
    }

    /// Sends these credentials with every request.
    pub fn with_login(self, login: Login) -> Self {
        Self { client: self.client.with_login(login), ..self }
    }

    /// Base URL of the leading master's console API, without a trailing slash.
    fn master(&self) -> Result<String, ConsoleError> {
        let master = (self.master)().ok_or_else(|| ConsoleError::Unavailable {
            reason: "there is no leading Mesos master".to_owned(),
        })?;
        Ok(format!("{}://{master}/ui/api/v1", net::tls::scheme()))
    }

    /// URL of an agent in the leading master's console API, without a trailing slash.
    fn agent(&self, agent: &str) -> Result<String, ConsoleError> {
        Ok(format!("{}/agents/{}", self.master()?, escape(agent)))
    }

    fn files(&self, agent: &str) -> Result<String, ConsoleError> {
        Ok(format!("{}/files", self.agent(agent)?))
    }

    /// Entries of a folder on an agent.
    pub fn browse(&self, agent: String, path: String) -> Reading<'_, Vec<FileEntry>> {
        Box::pin(async move { self.client.browse(&self.files(&agent)?, &path).await })
    }

    /// One page of a folder on an agent; the master does the paging.
    pub fn folder(&self, agent: String, path: String, query: ListQuery) -> Reading<'_, Folder> {
        Box::pin(async move {
            let (files, path, query) = (self.files(&agent)?, escape(&path), query.to_query(""));
            self.client.json(&format!("{files}/folder?path={path}&{query}")).await
        })
    }

    /// Part of a file on an agent.
    pub fn read(&self, query: PartQuery) -> Reading<'_, FilePart> {
        Box::pin(async move { self.client.read(&self.files(&query.agent)?, &query).await })
    }

    /// The nearest match in a file on an agent, or the offset at which to continue the search.
    pub fn search(&self, query: SearchQuery) -> Reading<'_, Found> {
        Box::pin(async move { self.client.search(&self.files(&query.agent)?, &query).await })
    }

    /// The output of several sandboxes of an agent, in order of time.
    pub async fn lines(
        &self,
        agent: &str,
        request: &LinesRequest,
    ) -> Result<logs::Answer, ConsoleError> {
        self.client.lines(&self.files(agent)?, request).await
    }

    /// Downloads a file from an agent, whole or in part.
    pub fn download(&self, request: DownloadRequest) -> Reading<'_, Response> {
        Box::pin(async move { self.client.download(&self.files(&request.agent)?, &request).await })
    }

    /// Path of an executor's sandbox.
    pub fn sandbox(
        &self,
        agent: String,
        framework: String,
        executor: String,
    ) -> Reading<'_, SandboxPath> {
        Box::pin(async move {
            let (framework, executor) = (escape(&framework), escape(&executor));
            let query = format!("/sandbox?framework={framework}&executor={executor}");
            self.client.json(&format!("{}{query}", self.agent(&agent)?)).await
        })
    }
}
