//! Creates, wipes, gives and deletes persistent volumes. The console lists them, since it can ask the master how full they are.

use axum::extract::{Path, Request};
use axum::http::{Method, StatusCode};
use marathon_core::command::VolumeChange;
use marathon_core::run_spec::InvalidDefinition;
use marathon_core::{Command, Snapshot};
use model::{AppId, VolumePath};
use volumes_core::{NewVolume, Owner, role_within};
use wire::volumes::{Create, Give};

use super::copies::checked;
use super::error::ApiError;
use super::member::change_id;
use super::{Api, body};

type Answer = Result<StatusCode, ApiError>;

/// `PUT` and `DELETE /ekiden/v1/volumes/{id}`.
pub(super) async fn member(api: Api, Path(id): Path<String>, request: Request) -> Answer {
    if request.method() == Method::DELETE {
        return perform(&api, id, VolumeChange::Delete).await;
    }
    require(request.method(), &Method::PUT)?;
    let (path, Create { size, host }) = (volume_path(&id)?, body::object(request).await?);
    if size == 0 {
        return Err(InvalidDefinition::rule("/size", "must be at least 1 MiB").into());
    }
    let role = role_within(&api.snapshot().await?.tree.role_in(path.group()));
    perform(&api, id, VolumeChange::Create(NewVolume::new(size, checked(host)?, role))).await?;
    Ok(StatusCode::ACCEPTED)
}

/// `POST /ekiden/v1/volumes/{id}/wipe`.
pub(super) async fn wipe(api: Api, Path(id): Path<String>, method: Method) -> Answer {
    require(&method, &Method::POST)?;
    perform(&api, id, VolumeChange::Wipe).await
}

/// `POST /ekiden/v1/volumes/{id}/accept`.
pub(super) async fn accept(api: Api, Path(id): Path<String>, method: Method) -> Answer {
    require(&method, &Method::POST)?;
    perform(&api, id, VolumeChange::Accept).await
}

/// `POST /ekiden/v1/volumes/{id}/give`.
pub(super) async fn give(api: Api, Path(id): Path<String>, request: Request) -> Answer {
    require(request.method(), &Method::POST)?;
    let Give { app, replace } = body::json(request).await?;
    let state = api.snapshot().await?;
    let replaced = replace.as_ref().and_then(|it| state.volumes.with_uuid(it));
    let id_of_app = AppId::parse(&app).ok();
    let is_own = |it: &Owner| it.instance().is_some_and(|(owner, _)| Some(owner) == id_of_app);
    let named = replaced
        .map(|it| it.owner.clone())
        .filter(|it| is_own(it) || (it.is_name() && it.to_string() == app));
    let has_own = id_of_app
        .as_ref()
        .and_then(|it| state.apps.get(it))
        .is_some_and(|it| it.definition.spec.has_own_copies());
    let to = match named.or_else(|| receiver(&state, &id, id_of_app.as_ref()?)) {
        Some(owner) => owner,
        // A misspelt app must not become the name of a volume.
        None if !has_own && VolumePath::parse(&app).is_ok_and(|it| is_meant(&state, &id, &it)) => {
            Owner::Name(volume_path(&app)?)
        }
        None => Owner::App(change_id(&app)?),
    };
    perform(&api, id, VolumeChange::Give { to, replace }).await
}

fn is_meant(state: &Snapshot, volume: &str, path: &VolumePath) -> bool {
    let set = state.volumes.with_uuid(volume);
    state.volumes.has_name(path)
        || set.is_some_and(|it| {
            it.owner.is_name() || it.volumes.iter().any(|it| it.name == path.name())
        })
}

/// What gets the data of `volume` that is meant for `app`: the app itself, or the named volume that it has in that place.
pub(super) fn receiver(state: &Snapshot, volume: &str, app: &AppId) -> Option<Owner> {
    let spec = &state.apps.get(app)?.definition.spec;
    let own = state.volumes.own_paths(app).into_iter().map(Owner::Name);
    let named =
        Vec::from_iter(state.volumes.named_in(spec).into_iter().filter(Owner::is_name).chain(own));
    let all = &state.volumes.with_uuid(volume)?.volumes;
    let name = &all.iter().find(|it| it.uuid() == volume).or(all.first())?.name;
    let namesake =
        named.iter().find(|it| named.len() == 1 || it.path().is_some_and(|it| it.name() == name));
    namesake.cloned().or_else(|| spec.is_resident().then(|| app.into()))
}

/// Reads a path that a request may make a volume of.
pub(super) fn volume_path(text: &str) -> Result<VolumePath, ApiError> {
    VolumePath::parse(text).map_err(|error| ApiError::unprocessable(error.to_string()))
}

pub(super) fn require(method: &Method, wanted: &Method) -> Result<(), ApiError> {
    if method == wanted { Ok(()) } else { Err(ApiError::method_not_allowed()) }
}

pub(super) async fn perform(api: &Api, volume: String, change: VolumeChange) -> Answer {
    api.perform(Box::new(move |request| Command::ChangeVolume { request, volume, change })).await?;
    Ok(StatusCode::NO_CONTENT)
}
