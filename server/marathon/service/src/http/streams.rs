//! Imports and exports: carries a tar stream between a client and the agent of a volume.

use std::sync::Arc;
use std::time::Duration;

use axum::body::Body;
use axum::extract::{Path, Request};
use axum::http::{Method, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use marathon_core::command::CopyChange;
use model::copying::{STREAM, TOKEN};
use net::tls::{self, Role};
use tokio::time::{sleep, timeout};
use volumes_core::VolumeSet;
use web::auth::REPOSITORIES;
use wire::volumes::{Activity, TAR};

use super::Api;
use super::copies::{begin, find_set};
use super::error::ApiError;
use super::volumes::require;
use crate::secrets::token_of;

const POLL: Duration = Duration::from_millis(100);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
const MAX_PROBLEM_BYTES: usize = 16 << 10;

/// `POST /ekiden/v1/volumes/{id}/import`. It answers once the files are the volume's data.
pub(super) async fn import(
    api: Api,
    Path(id): Path<String>,
    request: Request,
) -> Result<StatusCode, ApiError> {
    require(request.method(), &Method::POST)?;
    let stream = Stream::begin(&api, id, CopyChange::Import).await?;
    web::allow_long_body(request.extensions());
    let is_over = async || {
        let set = stream.set().await?;
        Ok::<_, ApiError>(
            set.copies.transfer.as_ref().is_none_or(|it| it.id != stream.name).then_some(set),
        )
    };
    while stream.call(Method::HEAD, Body::empty()).await?.status() != StatusCode::OK {
        if let Some(set) = is_over().await? {
            return Err(failure_of(&set));
        }
        sleep(POLL).await;
    }
    let given_up = async {
        loop {
            sleep(POLL).await;
            match is_over().await? {
                Some(set) if set.copies.problems.contains_key(&Activity::Restore) => {
                    return Err(failure_of(&set));
                }
                Some(_) | None => {}
            }
        }
    };
    let sent = tokio::select! {
        biased;
        sent = stream.exchange(Method::PUT, request.into_body()) => sent,
        failure = given_up => failure,
    };
    // The agent's report has the reason also if it has closed the connection, and the volume is free again after that.
    let set = loop {
        match is_over().await? {
            Some(set) => break set,
            None => sleep(POLL).await,
        }
    };
    let is_committed = !set.is_held() || stream.is_unused;
    match sent {
        Ok(_) if is_committed => Ok(StatusCode::NO_CONTENT),
        Ok(_) | Err(_) => Err(failure_of(&set)),
    }
}

fn failure_of(set: &VolumeSet) -> ApiError {
    let problem =
        set.copies.problems.get(&Activity::Restore).map_or("it has been cancelled", |(_, it)| it);
    ApiError::unprocessable(format!("nothing was imported: {problem}"))
}

/// `POST /ekiden/v1/volumes/{id}/export`. As a POST it is audited, and closed to viewers.
pub(super) async fn export(
    api: Api,
    Path(id): Path<String>,
    method: Method,
) -> Result<Response, ApiError> {
    require(&method, &Method::POST)?;
    let stream = Stream::begin(&api, id, CopyChange::Export).await?;
    let label = stream.set().await?.label.clone();
    loop {
        let export = api
            .unfiltered_snapshot()
            .await?
            .volumes
            .exports
            .get(&label)
            .filter(|it| it.stream == stream.name)
            .cloned();
        match export
            .ok_or_else(|| ApiError::bad_gateway("the export has been interrupted; try again"))?
            .outcome
        {
            Some(outcome) => break outcome.map_err(ApiError::bad_gateway)?,
            None => sleep(POLL).await,
        }
    }
    let body = stream.exchange(Method::GET, Body::empty()).await?;
    Ok(([(header::CONTENT_TYPE, TAR), (header::CACHE_CONTROL, "no-store")], body).into_response())
}

/// One import or export.
struct Stream<'a> {
    api: &'a Api,
    name: String,
    /// A uuid, which unlike a path goes on naming the same set.
    volume: String,
    is_unused: bool,
}

impl<'a> Stream<'a> {
    async fn begin(
        api: &'a Api,
        id: String,
        change: fn(String) -> CopyChange,
    ) -> Result<Self, ApiError> {
        let name = format!("{:032x}", rand::random::<u128>());
        begin(api, id.clone(), change(name.clone())).await?;
        let set = find_set(&*api.snapshot().await?, &id)?;
        let volume = set.volumes.first().map_or(id, |it| it.uuid().to_owned());
        Ok(Self { api, name, volume, is_unused: set.incarnation == 0 })
    }

    async fn set(&self) -> Result<Arc<VolumeSet>, ApiError> {
        Ok(find_set(&*self.api.unfiltered_snapshot().await?, &self.volume)?)
    }

    /// Returns the body of the agent's answer, if that is a success.
    async fn exchange(&self, method: Method, body: Body) -> Result<Body, ApiError> {
        let (head, body) = self.call(method, body).await?.into_parts();
        if head.status.is_success() {
            return Ok(body);
        }
        let problem = axum::body::to_bytes(body, MAX_PROBLEM_BYTES).await.unwrap_or_default();
        Err(ApiError::bad_gateway(format!(
            "the agent has answered {} {}",
            head.status,
            String::from_utf8_lossy(&problem)
        )))
    }

    async fn call(&self, method: Method, body: Body) -> Result<Response, ApiError> {
        let (set, token) = (self.set().await?, token_of(self.api.seal()?, &self.name));
        let address =
            self.api.unfiltered_snapshot().await?.volumes.addresses.get(&set.agent).cloned();
        let address = address
            .ok_or_else(|| ApiError::bad_gateway(format!("the agent {} is lost", set.host)))?;
        let request = Request::builder()
            .method(method)
            .uri(format!("{REPOSITORIES}{}/{STREAM}", self.name))
            .header(TOKEN, token);
        let sent = Box::pin(async {
            let connection =
                timeout(CONNECT_TIMEOUT, tls::connect_with(tls::cluster(), &address, Role::Agent))
                    .await??;
            net::client::send_streamed(
                connection,
                request.body(body).map_err(std::io::Error::other)?,
            )
            .await
        });
        sent.await.map(|it| it.map(Body::new)).map_err(|error| {
            ApiError::bad_gateway(format!("no answer from the agent at {address}: {error}"))
        })
    }
}
