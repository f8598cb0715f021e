//! `ekiden offsite`.

use anyhow::Result;
use host::text::inert;
use http::Method;
use model::Timestamp;
use wire::machines::Secret;
use wire::offsite::{
    Accepted, BACKUPS_PATH, CONFIRM_PATH, Confirmation, KEY_PATH, OnAgents, PATH, Recovery,
    Settings, Status,
};

use crate::cluster::Prefer;
use crate::flags::{MarathonTarget, OffsiteCommand};
use crate::output::{note, warn};
use crate::volumes::recovery::{fill_new_location, warn_of_local_volumes};

pub(crate) async fn run(target: MarathonTarget, command: OffsiteCommand) -> Result<String> {
    let cluster = target.target.cluster(Prefer::Settings, target.http_port)?;
    let client = cluster.masters();
    match command {
        OffsiteCommand::Set { location, environment, every, new_key } => {
            let variables = environment.as_deref().map(host::restic::read_variables).transpose()?;
            let environment = variables.map(|it| Secret(it.into_iter().collect()));
            let place = |it: &Status| it.repository.rsplit_once('/').map(|(it, _)| it.to_owned());
            let old = client.get::<Status>(PATH).await.ok();
            let is_path = location.starts_with('/');
            let settings =
                Settings { location: Secret(location), environment, every_seconds: every, new_key };
            let Accepted { status, recovery_key } =
                serde_json::from_slice(&client.send(Method::PUT, PATH, &settings).await?)?;
            // Only the key goes to standard output, so that it can be sent to a file.
            note(shown(&status).trim_end());
            if is_path {
                warn(
                    "every master and every agent must have the same remote disk mounted at this path",
                );
            }
            if old.as_ref().and_then(place) != place(&status)
                && let Err(error) =
                    Box::pin(fill_new_location(&cluster.marathon(), old.is_some())).await
            {
                warn(&format!(
                    "take a snapshot of each volume, since the new location has none: {error:#}"
                ));
            }
            warn_of_local_volumes(&cluster.marathon()).await;
            note(match recovery_key {
                Some(_) => {
                    "Keep the recovery key away from the cluster, with the location and the credentials."
                }
                None => "The recovery key stays. `ekiden offsite key` prints it.",
            });
            Ok(recovery_key.map(|it| format!("{}\n", inert(&it.0))).unwrap_or_default())
        }
        OffsiteCommand::Show(format) => {
            let status = client.get(PATH).await?;
            warn_of_local_volumes(&cluster.marathon()).await;
            format.show(&status, shown)
        }
        OffsiteCommand::Key => {
            let Recovery { recovery_key, backups } =
                serde_json::from_slice(&client.call(Method::POST, KEY_PATH, Vec::new()).await?)?;
            note(&on_agents(&backups));
            backups.problem.iter().for_each(|it| warn(&inert(it)));
            note("Keep the recovery key away from the cluster.");
            Ok(format!("{}\n", inert(&recovery_key.0)))
        }
        OffsiteCommand::Backup => Ok(shown(&serde_json::from_slice(
            &client.call(Method::POST, BACKUPS_PATH, Vec::new()).await?,
        )?)),
        OffsiteCommand::Confirm { force } => {
            client.send(Method::POST, CONFIRM_PATH, &Confirmation { force }).await?;
            let place = client.get(PATH).await.map(|it| shown(&it)).unwrap_or_default();
            Ok(format!(
                "This cluster runs the jobs, and writes to the off-site repository that its backup names.\n{place}"
            ))
        }
        OffsiteCommand::Off => {
            client.call(Method::DELETE, PATH, Vec::new()).await?;
            Ok("The masters have forgotten the repository. Snapshots with --offsite fail, unless agents have --snapshot_repository.\n".to_owned())
        }
    }
}

fn on_agents(backups: &OnAgents) -> String {
    backups.backup_ms.map_or_else(
        || {
            "No agent has a backup of the masters yet. It goes to the first two on other machines."
                .to_owned()
        },
        |at| {
            format!(
                "The masters' backup of {} is on {}.",
                Timestamp::from_millis(at),
                inert(&backups.hosts.join(" and "))
            )
        },
    )
}

fn shown(status: &Status) -> String {
    let state = match (status.rehearses_since_ms, &status.problem) {
        (Some(_), _) => "none, until `ekiden offsite confirm` ends the rehearsal".to_owned(),
        (None, Some(problem)) => format!("failing: {}", inert(problem)),
        (None, None) => format!(
            "every {}",
            host::duration::FlagDuration(std::time::Duration::from_secs(
                status.every_seconds.into()
            ))
        ),
    };
    format!(
        "repository   {}\nnewest       {}\nbackups      {state}\n",
        inert(&status.repository),
        Timestamp::from_millis(status.backup_ms)
    )
}
