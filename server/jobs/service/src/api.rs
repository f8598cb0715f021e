//! What the three APIs have in common.

use std::sync::Arc;

use axum::Json;
use axum::http::{HeaderValue, Method, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use futures_util::future::BoxFuture;
use jobs_core::{
    Defaults, Definition, Expected, Job, JobId, Refusal, Request, Run, Snapshot, dialect,
};
use model::Timestamp;
use percent_encoding::percent_decode_str;
use serde_json::Value;
use web::query::Query;
use wire::jobs as json;
use wording::Lang;

use crate::error::{Error, Result};

/// How often a change is made again because another request has come between the read and the write.
const MAX_ROUNDS: usize = 20;

/// Clients limit the size of headers.
const MAX_WARNINGS: usize = 10;
const MAX_WARNING_CHARS: usize = 200;

/// The leader, as one caller may use it.
pub trait Backend: std::fmt::Debug + Send + Sync {
    /// The stored jobs that the caller may see.
    fn state(&self) -> BoxFuture<'_, Result<Snapshot>>;
    /// What a new definition of this job gets where it says nothing.
    fn defaults<'a>(&'a self, job: &'a JobId) -> BoxFuture<'a, Result<Defaults>>;
    /// Adds what is stored with a definition because of who has sent it.
    fn complete(&self, json: &mut wire::jobs::Definition);
    /// Fails if the job is outside the caller's groups, whether or not it exists.
    fn may_change(&self, job: &JobId) -> Result<()>;
    /// Fails if the request would be refused.
    fn check(&self, request: Request) -> BoxFuture<'_, Result<()>>;
    /// Carries out the request, and returns its job once that is stored.
    fn ask(&self, request: Request) -> BoxFuture<'_, Result<Arc<Job>>>;
    /// Reads a body of JSON; null if there is none.
    fn body(&self, request: axum::extract::Request) -> BoxFuture<'_, Result<Value>>;
    fn wall(&self) -> Timestamp;
    /// Its `host:port`.
    fn address(&self) -> String;
}

/// A caller with its backend.
#[derive(Debug, Clone)]
pub struct Api {
    pub backend: Arc<dyn Backend>,
    pub user: Option<String>,
}

/// An HTTP request that has been read.
pub(crate) struct Call {
    /// GET for HEAD.
    pub(crate) method: Method,
    pub(crate) path: String,
    pub(crate) query: Query,
    pub(crate) body: Value,
}

impl Call {
    pub(crate) fn unknown(&self) -> Error {
        let Self { method, path, .. } = self;
        Error::new(
            StatusCode::NOT_FOUND,
            format!("URI not found: {method} {path}; /help lists the operations"),
        )
    }
}

/// Makes a definition from the stored job, if there is one.
pub(crate) type Edit<'a> = &'a (dyn Fn(Option<&Job>) -> Result<json::Definition> + Sync);

impl Api {
    pub(crate) async fn read(&self, request: axum::extract::Request) -> Result<Call> {
        let method =
            if request.method() == Method::HEAD { Method::GET } else { request.method().clone() };
        let path = percent_decode_str(request.uri().path()).decode_utf8_lossy().into_owned();
        let query = Query::of(request.uri());
        let body = if method.is_safe() { Value::Null } else { self.backend.body(request).await? };
        Ok(Call { method, path, query, body })
    }

    /// The job that `call` is about.
    pub(crate) async fn find(&self, id: &JobId, call: &Call) -> Result<Arc<Job>> {
        if !call.method.is_safe() {
            self.backend.may_change(id)?;
        }
        Ok(Arc::clone(self.backend.state().await?.find(id)?))
    }

    /// The definition that a `PUT` would store, and the version that it would replace.
    ///
    /// # Errors
    /// If the caller may not change the job, or the definition is not valid.
    pub async fn prepare(&self, id: &JobId, edit: Edit<'_>) -> Result<(Arc<Definition>, Expected)> {
        self.backend.may_change(id)?;
        let old = self.backend.state().await?.jobs.get(id).cloned();
        let mut json = edit(old.as_deref())?;
        if old.as_ref().is_none_or(|it| it.definition.json.task != json.task) {
            self.backend.complete(&mut json);
        }
        json.paused = json.paused.or(old.as_ref().map(|it| it.definition.is_paused()));
        let earliest = old.as_ref().map_or(0, |it| it.version().as_millis() + 1);
        let version = self.backend.wall().max(Timestamp::from_millis(earliest));
        let definition =
            Arc::new(Definition::parse(json, self.backend.defaults(id).await?, version)?);
        if definition.id() != id {
            let error =
                format!("must be '{id}', got '{}'; a job cannot be renamed", definition.id());
            return Err(run_spec::InvalidDefinition::rule("/id", error).into());
        }
        Ok((definition, old.map_or(Expected::Absent, |it| Expected::Version(it.version()))))
    }

    pub(crate) async fn put(&self, id: &JobId, edit: Edit<'_>) -> Result<Arc<Job>> {
        for _ in 0..MAX_ROUNDS {
            let (definition, expected) = self.prepare(id, edit).await?;
            match self.backend.ask(Request::Put { definition, expected }).await {
                Err(Error::Refused(Refusal::Outdated(_))) => {}
                outcome => return outcome,
            }
        }
        Err(Refusal::Outdated(id.clone()).into())
    }

    pub(crate) async fn create(&self, json: json::Definition) -> Result<Arc<Job>> {
        let id = Definition::parse_id(&json.id)?;
        self.put(&id, &|old| {
            if old.is_some() { Err(Refusal::Exists(id.clone()).into()) } else { Ok(json.clone()) }
        })
        .await
    }

    pub(crate) async fn update(
        &self,
        id: &JobId,
        edit: &(dyn Fn(&Job) -> Result<json::Definition> + Sync),
    ) -> Result<Arc<Job>> {
        self.put(id, &|old| edit(old.ok_or_else(|| Refusal::Unknown(id.clone()))?)).await
    }

    pub(crate) async fn run(
        &self,
        id: &JobId,
        arguments: Option<&str>,
    ) -> Result<(Arc<Job>, Arc<Run>)> {
        let (user, arguments) =
            (self.user.clone(), arguments.filter(|it| !it.is_empty()).map(str::to_owned));
        let job = self.backend.ask(Request::Run { job: id.clone(), user, arguments }).await?;
        let run =
            job.runs.values().next_back().cloned().expect("a job has the run that was just made");
        Ok((job, run))
    }

    /// Stops the run with this number or id, or else all.
    pub(crate) async fn stop(
        &self,
        id: &JobId,
        run: Option<&str>,
        call: &Call,
    ) -> Result<Arc<Job>> {
        let job = self.find(id, call).await?;
        let run = run.map(|it| job.find_run(it)).transpose()?.map(|it| it.number);
        self.backend.ask(Request::Stop { job: id.clone(), run }).await
    }

    pub(crate) async fn remove(&self, id: &JobId, stops_runs: bool) -> Result<()> {
        self.backend.ask(Request::Remove { job: id.clone(), stops_runs }).await.map(drop)
    }
}

pub(crate) fn ok(body: impl serde::Serialize) -> Response {
    Json(body).into_response()
}

pub(crate) fn created(body: impl serde::Serialize) -> Response {
    (StatusCode::CREATED, Json(body)).into_response()
}

/// Names what has no effect or is doubtful in headers, since Chronos' answer has no body.
pub(crate) fn warned(mut response: Response, call: &Call) -> Response {
    let all = [dialect::warnings(&call.body), dialect::doubts(Lang::En, &call.body)].concat();
    for text in all.iter().take(MAX_WARNINGS) {
        let text: String =
            text.chars().take(MAX_WARNING_CHARS).flat_map(char::escape_default).collect();
        if let Ok(value) = HeaderValue::try_from(format!("299 - \"{text}\"")) {
            response.headers_mut().append(header::WARNING, value);
        }
    }
    response
}
