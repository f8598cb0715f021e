//! The calls that launch and remove a nested container. It is a session that needs no client, so it is awaited and killed
//! like one, and ends with its parent or with the agent's process.

use std::io;
use std::time::Duration;

use agent_core::Snapshot;
use agent_core::session::{SessionId, SessionSpec};
use axum::http::request::Parts;
use axum::http::{Extensions, StatusCode};
use futures_util::FutureExt as _;
use proto::mesos::v1::ContainerId;
use proto::mesos::v1::agent::Call;
use proto::mesos::v1::agent::call::{LaunchContainer, LaunchNestedContainerSession, Type};
use tokio::task::spawn_blocking;
use web::auth::policy::Action;
use web::auth::{Caller, Revocation};
use web::operator::transport::Rejection;

use super::sessions::{self, check_owner, invalid, parent_of, session_call};
use super::waiting::not_found;
use super::{required, unsupported};
use crate::http::{Api, access};
use crate::nested_output;
use crate::sessions::Request;

/// How often, and how long, a removal waits for the last output of a container that has ended.
const LAST_OUTPUT: (u32, Duration) = (100, Duration::from_millis(20));

pub(super) async fn answer(
    api: &Api,
    snapshot: &Snapshot,
    head: &Parts,
    kind: Type,
    call: Call,
) -> Result<StatusCode, Rejection> {
    let name = kind.as_str_name().to_lowercase();
    let check_nested = |id: &ContainerId| match id.parent {
        Some(_) => Ok(()),
        None => Caller::of(&head.extensions)
            .check_operator()
            .map_err(Rejection::from)
            .and(Err(unsupported(kind))),
    };
    let arguments = match kind {
        Type::LaunchNestedContainer => required(call.launch_nested_container, &name)?,
        Type::LaunchContainer => {
            let LaunchContainer { container_id, command, resources, container, limits } =
                required(call.launch_container, &name)?;
            check_nested(&container_id)?;
            if !resources.is_empty() || !limits.is_empty() {
                return Err(invalid(
                    "a nested container shares its parent's resources; leave out 'resources' and 'limits'",
                ));
            }
            LaunchNestedContainerSession { container_id, command, container }
        }
        _ => {
            let arguments = if kind == Type::RemoveContainer {
                call.remove_container
            } else {
                call.remove_nested_container
            };
            let id = required(arguments, &name)?.container_id;
            check_nested(&id)?;
            return remove(api, snapshot, head, kind, &id).await;
        }
    };
    launch(api, snapshot, head, kind, arguments).await
}

async fn launch(
    api: &Api,
    snapshot: &Snapshot,
    head: &Parts,
    kind: Type,
    arguments: LaunchNestedContainerSession,
) -> Result<StatusCode, Rejection> {
    let (request, executor) = sessions::request(snapshot, head, arguments)?;
    if request.spec.purpose.name().is_some() {
        return Err(invalid(
            "only a session can attach or copy; use LAUNCH_NESTED_CONTAINER_SESSION",
        ));
    }
    // The container outlives the request, and so the credentials that came with it.
    let request = Request { revocation: Revocation::of(&Extensions::new()), ..request };
    let Request { id, caller, target, .. } = &request;
    let call = session_call(api, head, kind, target);
    let user = target.user.as_deref().or(target.task_user.as_deref());
    let checked = caller.check_session(Action::LaunchNestedIn, target);
    if let Err(refusal) = checked.and(caller.check_task(Action::LaunchNestedAs, &target.task, user))
    {
        return call.audited(Err(refusal.into())).await;
    }
    if api.shared.sessions.find(id).is_some() {
        return Ok(StatusCode::ACCEPTED);
    }
    let (sandbox, own) = (executor.sandbox.clone(), id.own.clone());
    let attached = sessions::open(api, snapshot, &call, request, executor).await?;
    let files = spawn_blocking(move || nested_output::create(&sandbox, &own)).await;
    let files = files.unwrap_or_else(|error| Err(error.into())).map_err(failed("create"))?;
    api.shared.sessions.detach(nested_output::keep(attached, files));
    Ok(StatusCode::OK)
}

async fn remove(
    api: &Api,
    snapshot: &Snapshot,
    head: &Parts,
    kind: Type,
    id: &ContainerId,
) -> Result<StatusCode, Rejection> {
    let (id, sessions) = (SessionId::parse(id).map_err(invalid)?, &api.shared.sessions);
    let (executor, entry) = (parent_of(snapshot, &id)?, sessions.find(&id));
    let target = access::session_target(executor, &SessionSpec::default(), snapshot);
    let caller = Caller::of(&head.extensions);
    let call = session_call(api, head, kind, &target);
    let removal = async {
        caller.check_session(Action::RemoveNested, &target)?;
        match &entry {
            Some(entry) => check_owner(&caller, entry)?,
            // Its owner is forgotten. Whoever may open a session there could remove the folder anyway.
            None => call.admit().await?,
        }
        if entry.as_ref().is_some_and(|it| it.end().now_or_never().is_some()) {
            for _ in (0..LAST_OUTPUT.0).take_while(|_| sessions.is_open(&id)) {
                tokio::time::sleep(LAST_OUTPUT.1).await;
            }
        }
        if sessions.is_open(&id) {
            // Compat: the status is that of Mesos.
            let text = format!("Container {id} is still running; kill it, and wait for it");
            return Err(Rejection::new(StatusCode::INTERNAL_SERVER_ERROR, text));
        }
        let (sandbox, own) = (executor.sandbox.clone(), id.own.clone());
        let removed = spawn_blocking(move || nested_output::remove(&sandbox, &own)).await;
        match removed.unwrap_or_else(|error| Err(error.into())) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => {
                return Err(failed("remove")(error));
            }
            Err(_) if entry.is_none() => return Err(not_found(&id.to_string())),
            Ok(()) | Err(_) => sessions.forget(&id),
        }
        Ok(StatusCode::OK)
    };
    call.audited(removal.await).await
}

fn failed(what: &'static str) -> impl FnOnce(io::Error) -> Rejection {
    move |error| {
        let text = format!(
            "could not {what} the container's folder in `containers` in its parent's sandbox: {error}"
        );
        Rejection::new(StatusCode::INTERNAL_SERVER_ERROR, text)
    }
}
