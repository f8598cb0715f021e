//! Snapshots, restores and moves of persistent volumes, and the protection of their apps.
//!
//! These take a while. The answer 202 says that one has begun, and the list of volumes shows how it goes on.

use std::collections::BTreeMap;
use std::sync::Arc;

use axum::Json;
use axum::extract::{Path, Request};
use axum::http::{Method, StatusCode, header};
use axum::response::{IntoResponse as _, Response};
use marathon_core::command::{AppChange, Caller, CopyChange, Restore, VolumeChange};
use marathon_core::effect::{CopyRefusal, Refusal, VolumeRefusal};
use marathon_core::run_spec::{Disk, InvalidDefinition, Mount, Persistent};
use marathon_core::{Command, Snapshot};
use model::{AppId, VolumePath};
use volumes_core::copies::check_protection;
use volumes_core::{Owner, VolumeSet};
use web::audit::{Note, note};
use web::query::Query;
use wire::projects::SnapshotChoice;
use wire::volumes::{self, Key, Move, Protection, Snapshots};

use super::change::caller;
use super::error::ApiError;
use super::member::{change_id, find_app_or_pod};
use super::volumes::{perform, receiver, require, volume_path};
use super::{Api, body};
use crate::secrets::password_of;

type Answer = Result<Response, ApiError>;

/// The longest name that DNS allows.
const MAX_HOST_BYTES: usize = 255;

/// `GET` and `POST /ekiden/v1/volumes/{id}/snapshots`.
pub(super) async fn snapshots(api: Api, Path(id): Path<String>, request: Request) -> Answer {
    if matches!(*request.method(), Method::GET | Method::HEAD) {
        let snapshots = find_set(&*api.snapshot().await?, &id)?.snapshots();
        return Ok(Json(Snapshots { snapshots }).into_response());
    }
    require(request.method(), &Method::POST)?;
    let user = caller(request.extensions(), request.uri()).user;
    let is_renewal = Query::of(request.uri()).bool("new_repository", false);
    let is_renewal = is_renewal.map_err(|_| {
        ApiError::new(StatusCode::BAD_REQUEST, "`new_repository` must be `true` or `false`")
    })?;
    body::none(request).await?;
    if is_renewal {
        return begin(&api, id, CopyChange::Renew { user }).await;
    }
    begin(&api, id, CopyChange::Snapshot { user }).await
}

/// `POST /ekiden/v1/volumes/{id}/verify`.
pub(super) async fn verify(api: Api, Path(id): Path<String>, method: Method) -> Answer {
    require(&method, &Method::POST)?;
    begin(&api, id, CopyChange::Verify).await
}

/// `POST /ekiden/v1/volumes/{id}/restore`.
pub(super) async fn restore(api: Api, Path(id): Path<String>, request: Request) -> Answer {
    require(request.method(), &Method::POST)?;
    let caller = caller(request.extensions(), request.uri());
    let volumes::Restore { snapshot, app, to, together, host, machine_is_off } =
        body::json_or_default(request).await?;
    let mut restore =
        Restore { snapshot, to: None, together, host: checked(host)?, machine_is_off };
    match (app.as_deref().map(change_id).transpose()?, to) {
        (Some(_), Some(_)) => {
            Err(InvalidDefinition::rule("/to", "does not go with `app`; leave one out"))?
        }
        (None, to) => restore.to = to.map(|it| volume_path(&it)).transpose()?.map(Owner::Name),
        (Some(app), None) => {
            let state = api.snapshot().await?;
            let set = find_set(&state, &id)?;
            if set.owner.is_name() && !state.apps.contains_key(&app) {
                return copy_user(&api, &set, &app, &restore, caller).await;
            }
            restore.to = Some(receiver(&state, &id, &app).unwrap_or(Owner::App(app)));
            if set.owner.is_name() && restore.to.as_ref() == Some(&set.owner) {
                Err(InvalidDefinition::rule(
                    "/app",
                    "mounts this very volume; leave it out to restore in place",
                ))?;
            }
            create_app(&api, &id, &restore, caller).await?;
        }
    }
    begin(&api, id, CopyChange::Restore(restore)).await
}

/// Creates `app` as a copy of the app that writes to `set`, and restores each of its volumes as `APP.NAME`.
async fn copy_user(
    api: &Api,
    set: &VolumeSet,
    app: &AppId,
    restore: &Restore,
    caller: Caller,
) -> Answer {
    let state = api.snapshot().await?;
    let no_app = || {
        ApiError::unprocessable(format!(
            "no app mounts {}, so there is none to copy; name a volume in `to`",
            set.owner
        ))
    };
    let source =
        &state.apps.get(state.volumes.shown_under(&set.owner)).ok_or_else(no_app)?.definition.spec;
    if let Some(shared) = source.mounts().find(|it| it.name.starts_with('/')) {
        return Err(ApiError::unprocessable(format!(
            "{} mounts {}, which its copy would share; name a volume in `to`",
            source.id(),
            shared.name
        )));
    }
    let (mut restores, mut mounts) = (Vec::new(), BTreeMap::new());
    for other in state.volumes.sets_named_in(source) {
        let Some(volume) = other.volumes.first() else { continue };
        let path = volume_path(&format!("{app}.{}", volume.name))?;
        let restore = Restore { to: Some(Owner::from(&path)), ..restore.clone() };
        state.volumes.plan_restore(other, &restore).map_err(Refusal::from)?;
        if state.volumes.has_name(&path) {
            return Err(ApiError::unprocessable(format!(
                "the volume {path} exists already; remove it, or choose another `app`"
            )));
        }
        let demand =
            Persistent { size: other.whole_size(), disk: Disk::Root, constraints: Vec::new() };
        mounts.insert(
            &volume.name,
            Mount { name: path.name().to_owned(), app: None, demand: Some(demand), tree: None },
        );
        restores.push((volume.uuid().to_owned(), restore));
    }
    let copy = source.copy_as(app, &state.tree.default_role(app))?;
    let copy = copy
        .with_mounts(|it| Mount { tree: it.tree, ..mounts.get(&it.name).unwrap_or(it).clone() })
        .ok_or_else(no_app)?;
    api.check_copying()?;
    api.deploy(AppChange::Create(copy), false, caller).await?;
    for (volume, restore) in restores {
        begin(api, volume, CopyChange::Restore(restore)).await?;
    }
    Ok(StatusCode::ACCEPTED.into_response())
}

/// Creates the app of a restore as a copy of the volume's own, unless it exists or the restore would be refused.
async fn create_app(
    api: &Api,
    volume: &str,
    restore: &Restore,
    caller: Caller,
) -> Result<(), ApiError> {
    let state = api.snapshot().await?;
    let Some(app) =
        restore.to.as_ref().and_then(Owner::app).filter(|it| !state.apps.contains_key(*it))
    else {
        return Ok(());
    };
    let home = find_set(&state, volume)?;
    api.check_id(app)?;
    api.check_copying()?;
    state.volumes.plan_restore(&home, restore).map_err(Refusal::from)?;
    let mut earlier =
        state.versions.get(home.owner.place()).into_iter().flat_map(|it| it.values().rev());
    let source = earlier.find(|it| home.suits(&it.spec)).ok_or_else(|| {
        ApiError::unprocessable(format!(
            "there is no definition of '{}' left to copy; create '{app}' first, with 0 instances",
            home.owner
        ))
    })?;
    api.deploy(
        AppChange::Create(source.spec.copy_as(app, &state.tree.default_role(app))?),
        false,
        caller,
    )
    .await
    .map(drop)
}

/// `POST /ekiden/v1/volumes/{id}/move`.
pub(super) async fn relocate(api: Api, Path(id): Path<String>, request: Request) -> Answer {
    require(request.method(), &Method::POST)?;
    let Move { host } = body::json_or_default(request).await?;
    begin(&api, id, CopyChange::Move { host: checked(host)? }).await
}

/// `POST /ekiden/v1/volumes/{id}/cancel`.
pub(super) async fn cancel(api: Api, Path(id): Path<String>, method: Method) -> Answer {
    require(&method, &Method::POST)?;
    Ok(perform(&api, id, VolumeChange::Copy(CopyChange::Cancel)).await?.into_response())
}

/// `POST /ekiden/v1/volumes/{id}/key`. It changes nothing, but as a POST it is audited.
pub(super) async fn key(api: Api, Path(id): Path<String>, method: Method) -> Answer {
    require(&method, &Method::POST)?;
    let home = find_set(&*api.snapshot().await?, &id)?;
    note(Note::new("EXPORT_SNAPSHOT_KEY").with_subject(&id).with_subject(&home.owner));
    let repository =
        home.copies.all_series().next().ok_or(Refusal::Copy(CopyRefusal::NoSnapshots))?.id.clone();
    let key = Key { password: password_of(api.seal()?, &repository), repository };
    Ok(([(header::CACHE_CONTROL, "no-store")], Json(key)).into_response())
}

/// `/ekiden/v1/protection/{app…}`. Every method answers with the protection that holds afterwards.
pub(super) async fn protection(api: Api, Path(id): Path<String>, request: Request) -> Answer {
    if matches!(*request.method(), Method::GET | Method::HEAD) {
        let state = api.snapshot().await?;
        let spec = &find_app_or_pod(&state, &id)?.definition.spec;
        let own = state.volumes.own_paths(spec.id()).into_iter().map(Owner::Name);
        let named = state.volumes.named_in(spec).into_iter().chain(own).find(Owner::is_name);
        return Ok(Json(state.volumes.protection_of(named.unwrap_or_else(|| spec.id().into())))
            .into_response());
    }
    let app = change_id(&id)?;
    if app.is_root() {
        return Err(Refusal::AppUnknown(app).into());
    }
    protect(&api, app, request).await
}

/// `/ekiden/v1/default-protection`, likewise.
pub(super) async fn default_protection(api: Api, request: Request) -> Answer {
    if matches!(*request.method(), Method::GET | Method::HEAD) {
        return Ok(Json(api.snapshot().await?.volumes.default_protection).into_response());
    }
    protect(&api, AppId::root(), request).await
}

/// `/ekiden/v1/volumes/{id}/protection`, likewise.
pub(super) async fn volume_protection(
    api: Api,
    Path(id): Path<String>,
    request: Request,
) -> Answer {
    if matches!(*request.method(), Method::GET | Method::HEAD) {
        let state = api.snapshot().await?;
        let owner = match VolumePath::parse(&id) {
            Ok(path) if state.volumes.has_name(&path) => Owner::Name(path),
            Ok(_) | Err(_) => find_set(&state, &id)?.owner.clone(),
        };
        return Ok(Json(state.volumes.protection_of(owner)).into_response());
    }
    let protection = wanted_protection(&api, request).await?;
    perform(&api, id, VolumeChange::Protect(protection)).await?;
    Ok(Json(protection).into_response())
}

impl Api {
    /// Stores what a project's file says of its volumes. A folder of which each replica has a copy is no volume.
    pub(super) async fn choose_snapshots(
        &self,
        choices: Vec<(VolumePath, SnapshotChoice)>,
    ) -> Result<(), ApiError> {
        let state = self.snapshot().await?;
        let with_own = choices.into_iter().flat_map(|(path, choice)| {
            let apps = state
                .volumes
                .users
                .keys()
                .filter(|app| app.parent().as_ref() == Some(path.group()));
            let own = apps.flat_map(|app| state.volumes.own_paths(app));
            let mut paths = Vec::from_iter(
                own.filter(|own| own.instance().is_some_and(|(.., name)| name == path.name())),
            );
            paths.push(path);
            paths.into_iter().map(move |path| (path, choice))
        });
        for (path, choice) in Vec::from_iter(with_own) {
            let volumes = &self.snapshot().await?.volumes;
            let is_new = volumes.held_by(&path).is_none()
                && !volumes.protections.contains_key(&Owner::from(&path));
            let old =
                if is_new { volumes.default_protection } else { volumes.protection_of(&path) };
            let new = match choice {
                SnapshotChoice::Auto => Protection { manual_only: false, ..old },
                // A person has set this schedule, and no deploy takes it away.
                SnapshotChoice::Never
                    if old.every_seconds.is_some() && old != volumes.default_protection =>
                {
                    old
                }
                SnapshotChoice::Never => Protection {
                    manual_only: true,
                    every_seconds: None,
                    restore_on_loss: false,
                    ..old
                },
            };
            if new != old && volumes.has_name(&path) {
                perform(self, path.to_string(), VolumeChange::Protect(new)).await?;
            }
        }
        Ok(())
    }
}

async fn wanted_protection(api: &Api, request: Request) -> Result<Protection, ApiError> {
    let protection = match *request.method() {
        Method::PUT => body::object(request).await?,
        Method::DELETE => Protection::default(),
        _ => return Err(ApiError::method_not_allowed()),
    };
    check_protection(&protection)?;
    if protection != Protection::default() {
        api.check_copying()?;
    }
    Ok(protection)
}

async fn protect(api: &Api, app: AppId, request: Request) -> Answer {
    let protection = wanted_protection(api, request).await?;
    api.perform(Box::new(move |request| Command::SetProtection { request, app, protection }))
        .await?;
    Ok(Json(protection).into_response())
}

pub(super) async fn begin(api: &Api, volume: String, change: CopyChange) -> Answer {
    api.check_copying()?;
    perform(api, volume, VolumeChange::Copy(change)).await?;
    Ok(StatusCode::ACCEPTED.into_response())
}

pub(super) fn find_set(state: &Snapshot, volume: &str) -> Result<Arc<VolumeSet>, Refusal> {
    Ok(state
        .volumes
        .with_uuid(volume)
        .cloned()
        .ok_or_else(|| VolumeRefusal::Unknown(volume.to_owned()))?)
}

pub(super) fn checked(host: Option<String>) -> Result<Option<String>, InvalidDefinition> {
    let is_name = |it: &str| {
        (1..=MAX_HOST_BYTES).contains(&it.len())
            && !it.contains(|c: char| c.is_whitespace() || c.is_control())
    };
    if host.as_deref().is_none_or(is_name) {
        return Ok(host);
    }
    Err(InvalidDefinition::rule(
        "/host",
        "must be the host name of an agent; leave it out to let Marathon choose",
    ))
}

impl Api {
    fn check_copying(&self) -> Result<(), ApiError> {
        let message = "copies of volumes are encrypted with the cluster secret, and this Marathon has none; give all masters the same --cluster_secret_file";
        self.seal().map(drop).map_err(|_| ApiError::new(StatusCode::FORBIDDEN, message))
    }
}
