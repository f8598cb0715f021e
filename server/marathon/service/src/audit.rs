//! Audit notes for the commands that HTTP handlers send to Marathon.

use std::collections::BTreeSet;

use marathon_core::command::{
    AppChange, Control, CopyChange, GroupChange, KillTasks, TaskSelection, VolumeChange,
};
use marathon_core::document::Collection;
use marathon_core::domains::DomainChange;
use marathon_core::effect::Reply;
use marathon_core::run_spec::RunSpec;
use marathon_core::{Command, Snapshot};
use model::identity::{app_of, instance_of};
use model::{AppId, RequestId};
use web::audit::{Note, note};

use crate::{AskError, Handle};

/// Like [`Handle::ask`], but also adds the command and the resulting change to the audit entry.
pub(crate) async fn ask(
    marathon: &Handle,
    make_command: impl FnOnce(RequestId) -> Command + Send,
) -> Result<Reply, AskError> {
    let make_and_note = |request| {
        let command = make_command(request);
        let state = marathon.snapshot().unwrap_or_default();
        note(command_note(&command, &state).with_subjects(unnamed_apps(&command, &state)));
        command
    };
    let reply = marathon.ask(make_and_note).await?;
    note(marathon.snapshot().and_then(|state| change_note(&reply, &state)).unwrap_or_default());
    Ok(reply)
}

/// The apps that a command affects without naming them, so that it is found in their history.
fn unnamed_apps(command: &Command, state: &Snapshot) -> BTreeSet<AppId> {
    match command {
        Command::Within { command, .. } => unnamed_apps(command, state),
        Command::ControlDeployment { deployment, .. }
        | Command::CancelDeployment { deployment, .. } => {
            state.deployments.get(deployment).iter().flat_map(|it| it.affected()).cloned().collect()
        }
        Command::KillTasks(KillTasks { tasks: TaskSelection::Named(tasks), .. }) => {
            tasks.iter().filter_map(|task| app_of(&instance_of(task)?.0)).collect()
        }
        Command::ChangeDomain { change: DomainChange::Put { app, .. }, .. } => [app.clone()].into(),
        Command::ChangeDomain { change: DomainChange::Remove(name), .. } => {
            state.holder_of(name).into_iter().collect()
        }
        Command::ChangeVolume { volume, .. } => state
            .volumes
            .with_uuid(volume)
            .iter()
            .map(|it| state.volumes.shown_under(&it.owner).clone())
            .collect(),
        _ => BTreeSet::new(),
    }
}

/// Clients scale an app by updating its definition.
fn only_scales(spec: &RunSpec, state: &Snapshot) -> bool {
    let current = state.apps.get(spec.id()).map(|app| &app.definition.spec);
    current.is_some_and(|current| {
        spec != current && !spec.is_upgrade_from(current) && spec.domains() == current.domains()
    })
}

fn group_action(change: &GroupChange) -> &'static str {
    match change {
        GroupChange::Create(_) => "CREATE_GROUP",
        GroupChange::Update(_) | GroupChange::Up(_) | GroupChange::Amend(_) => "UPDATE_GROUP",
        GroupChange::Act(wire::projects::Action::Restart) => "RESTART_APP",
        GroupChange::ScaleBy(_) | GroupChange::Act(_) => "SCALE_GROUP",
        GroupChange::Delete | GroupChange::Down { .. } => "DELETE_GROUP",
        GroupChange::Version(_) | GroupChange::Rollback(_) => "ROLL_BACK",
        GroupChange::IfAt(_, change) | GroupChange::Renaming(_, change) => group_action(change),
    }
}

fn command_note(command: &Command, state: &Snapshot) -> Note {
    match command {
        Command::Within { command, .. } => command_note(command, state),
        Command::ChangeApps(it) => Note::new(match it.changes.as_slice() {
            [AppChange::Create(_)] => "CREATE_APP",
            [AppChange::Put { spec, .. }] if only_scales(spec, state) => "SCALE_APP",
            [AppChange::Put { .. }] => "UPDATE_APP",
            [AppChange::Scale { .. }] => "SCALE_APP",
            [AppChange::Restart(_)] => "RESTART_APP",
            [AppChange::Delete(_)] => "DELETE_APP",
            _ => "UPDATE_APPS",
        })
        .with_subjects(it.changes.iter().map(AppChange::app)),
        Command::ChangeGroup(it) => Note::new(group_action(&it.change)).with_subject(&it.id),
        Command::ControlDeployment { deployment, control, .. } => Note::new(match control {
            Control::Pause => "PAUSE_DEPLOYMENT",
            Control::Resume => "RESUME_DEPLOYMENT",
            Control::Promote => "PROMOTE_DEPLOYMENT",
        })
        .with_subject(deployment),
        Command::CancelDeployment { deployment, .. } => {
            Note::new("CANCEL_DEPLOYMENT").with_subject(deployment)
        }
        Command::KillTasks(it) => match &it.tasks {
            TaskSelection::OfApp { app, .. } => Note::new("KILL_TASKS").with_subject(app),
            TaskSelection::One { app, task } => {
                Note::new("KILL_TASKS").with_subject(app).with_subject(task)
            }
            TaskSelection::Named(tasks) => Note::new("KILL_TASKS").with_subjects(tasks),
        },
        Command::ChangeVolume { volume, change, .. } => volume_note(change).with_subject(volume),
        Command::Job { change, .. } => job_note(change).with_subject(change.job()),
        Command::Content { change, .. } => content_note(change, state),
        Command::ChangeDomain { change, .. } => match change {
            DomainChange::Put { domain, .. } => {
                Note::new("SET_DOMAIN").with_subject(format!("domain={}", domain.name))
            }
            DomainChange::Remove(name) => {
                Note::new("REMOVE_DOMAIN").with_subject(format!("domain={name}"))
            }
        },
        Command::SetStrategy { app, .. } => Note::new("SET_STRATEGY").with_subject(app),
        Command::SetProtection { app, .. } => Note::new("SET_PROTECTION").with_subject(app),
        Command::Encrypt { is_encrypted: true, .. } => Note::new("ENCRYPT_NETWORK"),
        Command::Encrypt { is_encrypted: false, .. } => Note::new("DECRYPT_NETWORK"),
        Command::Isolate { isolation, .. } if isolation.is_off => Note::new("OPEN_NETWORK"),
        Command::Isolate { isolation, .. } => Note::new("ISOLATE_NETWORK")
            .with_subjects(isolation.open_groups.iter().map(|it| format!("open={it}"))),
        Command::BindToMachine { id, .. } => Note::new("UPDATE_GROUP").with_subject(id),
        Command::ReleaseMachine { id, .. } => Note::new("RELEASE_MACHINE").with_subject(id),
        Command::ResetDelay { app, .. } => Note::new("RESET_DELAY").with_subject(app),
        Command::PutDocument(it) => {
            let verb = if it.value.is_some() { "SET" } else { "REMOVE" };
            match it.key.collection {
                Collection::Secrets => {
                    Note::new(format!("{verb}_SECRET")).with_subject(&it.key.name)
                }
                Collection::Certificates => {
                    Note::new(format!("{verb}_CERTIFICATE")).with_subject(&it.key.name)
                }
                // Omit the webhook's name: it is a URL, any part of which may be secret.
                Collection::Subscriptions => Note::new(format!("{verb}_WEBHOOK")),
                Collection::DomainSettings => Note::new("SET_DOMAIN_SETTINGS"),
                Collection::Acme
                | Collection::Balancers
                | Collection::Domains
                | Collection::Folders
                | Collection::FormerSecrets
                | Collection::SharedSecrets
                | Collection::Projects => Note::default(),
            }
        }
        _ => Note::default(),
    }
}

fn content_note(change: &content_core::Change, state: &Snapshot) -> Note {
    use content_core::Change;
    match change {
        Change::Wake => Note::default(),
        Change::Claim { root, name, upload } => {
            let mut known = state.content.items.get(root).into_iter().flat_map(|it| &it.names);
            // Every deploy claims again what it has uploaded before.
            if upload.is_none()
                && known.any(|it| (&it.group, &it.text) == (&name.group, &name.text))
            {
                return Note::default();
            }
            Note::new(if name.is_pushed { "PUSH_IMAGE" } else { "UPLOAD_CONTENT" })
                .with_subject(&name.group)
                .with_subject(&name.text)
                .with_subject(root)
        }
        Change::Remove { root, name } => {
            Note::new("REMOVE_IMAGE").with_subject(name).with_subject(root)
        }
    }
}

fn job_note(change: &jobs_core::Request) -> Note {
    use jobs_core::{Expected, Request};
    if let Request::Put { definition, .. } = change
        && let Some(origin) = &definition.json.one_off
    {
        return Note::new("RUN_CONTAINER").with_subject(origin);
    }
    Note::new(match change {
        Request::Put { expected: Expected::Absent, .. } => "CREATE_JOB",
        Request::Put { .. } => "UPDATE_JOB",
        Request::Remove { .. } => "DELETE_JOB",
        Request::Run { .. } => "RUN_JOB",
        Request::Stop { .. } => "STOP_JOB",
        Request::MarkSucceeded { .. } => "MARK_JOB_SUCCEEDED",
    })
}

fn volume_note(change: &VolumeChange) -> Note {
    match change {
        VolumeChange::Wipe => Note::new("WIPE_VOLUME"),
        VolumeChange::Give { to, .. } => Note::new("GIVE_VOLUME").with_subject(to),
        VolumeChange::Create(_) => Note::new("CREATE_VOLUME"),
        VolumeChange::Protect(_) => Note::new("SET_PROTECTION"),
        VolumeChange::Copy(CopyChange::Import(_)) => Note::new("IMPORT_VOLUME"),
        VolumeChange::Copy(CopyChange::Export(_)) => Note::new("EXPORT_VOLUME"),
        VolumeChange::Accept => Note::new("ACCEPT_VOLUME"),
        VolumeChange::Copy(CopyChange::Verify) => Note::new("VERIFY_VOLUME"),
        VolumeChange::Copy(CopyChange::Renew { .. }) => Note::new("RENEW_REPOSITORY"),
        VolumeChange::Delete => Note::new("DELETE_VOLUME"),
        VolumeChange::Copy(CopyChange::Snapshot { .. }) => Note::new("SNAPSHOT_VOLUME"),
        VolumeChange::Copy(CopyChange::Restore(it)) => {
            Note::new("RESTORE_VOLUME").with_subjects(&it.to)
        }
        VolumeChange::Copy(CopyChange::Move { .. }) => Note::new("MOVE_VOLUME"),
        VolumeChange::Copy(CopyChange::Cancel) => Note::new("CANCEL_TRANSFER"),
    }
}

fn change_note(reply: &Reply, state: &Snapshot) -> Option<Note> {
    let (Reply::Deploying(started) | Reply::Killing { deployment: Some(started), .. }) = reply
    else {
        return None;
    };
    let change = state.changes.get(&started.version)?;
    let note = Note::default().with_change(change.version.to_rfc3339_millis());
    let project = &change.project;
    let note = note.with_subjects(change.apps.keys()).with_subjects(project.jobs.keys());
    Some(note.with_subjects(project.secrets().map(|it| it.0)).with_subjects(&project.volumes))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_deployers_command_is_noted_like_anybody_elses() {
        let (request, app) = (RequestId(1), AppId::parse("/shop/web").unwrap());
        let command = Box::new(Command::ResetDelay { request, app: app.clone() });
        let limited = Command::Within { request, scope: [app].into_iter().collect(), command };
        assert_eq!(
            command_note(&limited, &Snapshot::default()),
            Note::new("RESET_DELAY").with_subject("/shop/web")
        );
    }

    #[test]
    fn a_given_volume_is_noted_with_the_app_that_gets_it() {
        let change = VolumeChange::Give {
            to: volumes_core::Owner::App(AppId::parse("/db").unwrap()),
            replace: None,
        };
        let command =
            Command::ChangeVolume { request: RequestId(1), volume: "v".to_owned(), change };
        assert_eq!(
            command_note(&command, &Snapshot::default()),
            Note::new("GIVE_VOLUME").with_subjects(["/db", "v"])
        );
    }
}
