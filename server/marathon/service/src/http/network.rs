//! `/ekiden/v1/network`, and what is below it.

use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, Request};
use axum::http::Method;
use marathon_core::{Command, render};
use model::AppId;
use wire::network::{Encryption, Isolation, Network, Refusals, WantedEncryption};

use super::error::ApiError;
use super::{Api, body};

/// As many as there can be apps.
const MAX_OPEN_GROUPS: usize = 10_000;
pub(super) const REFUSALS_ROUTE: &str = "/ekiden/v1/network/refusals/{*rest}";

pub(super) async fn state(api: Api, method: Method) -> Result<Json<Network>, ApiError> {
    if !matches!(method, Method::GET | Method::HEAD) {
        return Err(ApiError::method_not_allowed());
    }
    Ok(Json(render::network(&*api.snapshot().await?, api.backend.config().core.network_ranges)))
}

pub(super) async fn isolation(api: Api, request: Request) -> Result<Json<Isolation>, ApiError> {
    match *request.method() {
        Method::GET | Method::HEAD => {
            let stored = api.snapshot().await?.network.isolation.clone();
            let shown = stored.open_groups.iter().filter(|it| api.check_id(it).is_ok());
            let open_groups = shown.map(ToString::to_string).collect();
            Ok(Json(Isolation { isolated: !stored.is_off, open_groups }))
        }
        Method::PUT => {
            let wanted: Isolation = body::object(request).await?;
            if !wanted.isolated && !wanted.open_groups.is_empty() {
                return Err(ApiError::unprocessable(
                    "`openGroups` needs `isolated` to be true".to_owned(),
                ));
            }
            if wanted.open_groups.len() > MAX_OPEN_GROUPS {
                return Err(ApiError::unprocessable(format!(
                    "at most {MAX_OPEN_GROUPS} groups can be open; open all with `isolated` false"
                )));
            }
            let groups =
                wanted.open_groups.iter().map(|it| AppId::parse(it)).collect::<Result<_, _>>();
            let open_groups =
                Arc::new(groups.map_err(|error| ApiError::unprocessable(error.to_string()))?);
            let isolation =
                marathon_core::records::Isolation { is_off: !wanted.isolated, open_groups };
            api.perform(Box::new(move |request| Command::Isolate { request, isolation })).await?;
            Ok(Json(wanted))
        }
        _ => Err(ApiError::method_not_allowed()),
    }
}

pub(super) async fn encryption(api: Api, request: Request) -> Result<Json<Encryption>, ApiError> {
    match *request.method() {
        Method::GET | Method::HEAD => {}
        Method::PUT => {
            let WantedEncryption { encrypted: is_encrypted } = body::object(request).await?;
            if is_encrypted {
                check_balancers(&*api.snapshot().await?)?;
            }
            api.perform(Box::new(move |request| Command::Encrypt { request, is_encrypted }))
                .await?;
        }
        _ => return Err(ApiError::method_not_allowed()),
    }
    let state = api.snapshot().await?;
    Ok(Json(state.network.encryption_state(|it| Some(&*state.roster.agents.get(it)?.host))))
}

fn check_balancers(state: &marathon_core::Snapshot) -> Result<(), ApiError> {
    let agents = state.roster.agents.iter().filter_map(|(id, it)| Some((id.clone(), it.address?)));
    match state.network.lone_balancers(&Vec::from_iter(agents))[..] {
        [] => Ok(()),
        [name, ..] => Err(ApiError::unprocessable(format!(
            "the balancer `{name}` has no agent on its machine, and so could reach no app on an encrypted network; start an agent there, or stop that balancer"
        ))),
    }
}

pub(super) async fn refusals(
    api: Api,
    method: Method,
    Path(id): Path<String>,
) -> Result<Json<Refusals>, ApiError> {
    if !matches!(method, Method::GET | Method::HEAD) {
        return Err(ApiError::method_not_allowed());
    }
    let app = AppId::parse(&id).map_err(|error| ApiError::unprocessable(error.to_string()))?;
    Ok(Json(Refusals { refusals: render::refusals(&*api.snapshot().await?, &app) }))
}
