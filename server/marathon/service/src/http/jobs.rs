//! Gives the routes of jobs their backend.

use std::sync::Arc;

use axum::body::HttpBody as _;
use axum::extract::Request;
use axum::middleware::Next;
use axum::response::Response;
use futures_util::future::BoxFuture;
use jobs_core::{Defaults, Job, JobId, Snapshot};
use jobs_service::{Backend, Error};
use marathon_core::Command;
use marathon_core::effect::{Refusal, Reply};
use model::Timestamp;
use serde_json::Value;

use super::change::{caller, unexpected};
use super::error::ApiError;
use super::{Api, body};

type Answer<'a, T> = BoxFuture<'a, Result<T, Error>>;

/// Middleware, which must run after the check of access.
pub(super) async fn connect(api: Api, mut request: Request, next: Next) -> Response {
    let user = caller(request.extensions(), request.uri()).user;
    request.extensions_mut().insert(jobs_service::Api { backend: Arc::new(api), user });
    next.run(request).await
}

impl Backend for Api {
    fn state(&self) -> Answer<'_, Snapshot> {
        Box::pin(async { Ok(self.snapshot().await?.jobs.clone()) })
    }

    fn defaults<'a>(&'a self, job: &'a JobId) -> Answer<'a, Defaults> {
        Box::pin(async {
            let role = self.unfiltered_snapshot().await?.tree.default_role(job);
            Ok(Defaults { role, network: self.backend.config().core.default_network_name.clone() })
        })
    }

    fn complete(&self, json: &mut wire::jobs::Definition) {
        if self.is_confined() {
            marathon_core::run_spec::default_bridge::bridge_task_by_default(&mut json.task);
        }
    }

    fn may_change(&self, job: &JobId) -> Result<(), Error> {
        self.check_id(job).map_err(refused)
    }

    fn check(&self, request: jobs_core::Request) -> Answer<'_, ()> {
        Box::pin(async move {
            let state = self.unfiltered_snapshot().await?;
            let request = self.pin_job(request).await?;
            self.scope.iter().try_for_each(|it| it.check_job(&state, &request)).map_err(refused)?;
            state.check_job(&request, self.wall()).map_err(refused)
        })
    }

    fn ask(&self, change: jobs_core::Request) -> Answer<'_, Arc<Job>> {
        Box::pin(async {
            self.unfiltered_snapshot().await?;
            let change = self.pin_job(change).await?;
            match Self::ask(self, Box::new(|request| Command::Job { request, change }))
                .await
                .map_err(ApiError::from)?
            {
                Reply::Job(job) => Ok(job),
                Reply::Refused(refusal) => Err(refused(refusal)),
                Reply::Deploying(_) | Reply::Killing { .. } | Reply::Done => {
                    Err(unexpected().into())
                }
            }
        })
    }

    fn body(&self, request: Request) -> Answer<'_, Value> {
        Box::pin(async {
            if request.body().size_hint().exact() == Some(0) {
                return Ok(body::none(request).await.map(|()| Value::Null)?);
            }
            Ok(body::json(request).await?)
        })
    }

    fn wall(&self) -> Timestamp {
        self.backend.wall()
    }

    fn address(&self) -> String {
        self.backend.config().address()
    }
}

fn refused(refusal: Refusal) -> Error {
    match refusal {
        Refusal::Job(own) => own.into(),
        Refusal::SecretUnknown(path, job) => {
            ApiError::unprocessable(format!("job '{job}' needs the secret '{path}', which does not exist; run `ekiden secret set {path}`")).into()
        }
        other => ApiError::from(other).into(),
    }
}
