//! `ekiden volume`: lists, copies and deletes persistent volumes through Marathon's API.

mod tables;
pub(crate) mod warnings;
mod work;

use anyhow::{Context as _, Result, ensure};
use host::text::inert;
use http::Method;
use model::PathId;
use volumes_core::copies::check_protection;
use wire::volumes::{
    DEFAULT_PROTECTION_PATH, Give, Key, List, Move, PATH, PROTECTION_PATH, Protection, Restore,
    Snapshots, Volume,
};

use self::work::{Work, begin};
use crate::Client;
use crate::cluster::Prefer;
use crate::flags::{Protect, VolumeCommand, VolumeFlags};

/// Runs the command and returns what to print.
pub(crate) async fn run(VolumeFlags { command, target }: VolumeFlags) -> Result<String> {
    let cluster = target.target.cluster(Prefer::Settings, target.http_port)?;
    let client = &cluster.marathon();
    let call = async |method, which: &str, action: &str| {
        let volume = find(client, which).await?;
        client.call(method, &format!("{PATH}/{}{action}", volume.id), Vec::new()).await
    };
    match command {
        VolumeCommand::List { which: Some(id), format } if !id.starts_with('/') => {
            let volume = find(client, &id).await?;
            let Snapshots { snapshots } =
                client.get(&format!("{PATH}/{}/snapshots", volume.id)).await?;
            format.show(&snapshots, |it| tables::snapshots(it) + &tables::problems(&volume))
        }
        VolumeCommand::List { which, format } => {
            format.show(list(client, which.as_deref()).await?.as_slice(), tables::volumes)
        }
        VolumeCommand::Snapshot { of, new_repository } => {
            begin(client, &of, Work::Snapshot { new_repository }).await
        }
        VolumeCommand::Verify(of) => begin(client, &of, Work::Verify).await,
        VolumeCommand::Give { volume, app, replace } => give(client, &volume, &app, replace).await,
        VolumeCommand::Accept(it) => {
            call(Method::POST, &it.volume, "/accept").await?;
            Ok("The instance goes on with this data.\n".to_owned())
        }
        VolumeCommand::Wipe(it) => {
            call(Method::POST, &it.volume, "/wipe").await?;
            Ok("The instance is replaced. `ekiden volume list` shows for how long its volumes are kept.\n".to_owned())
        }
        VolumeCommand::Restore { of, snapshot, app, host, machine_is_off } => {
            check_host(&cluster.masters(), host.as_deref()).await?;
            let restore =
                Restore { snapshot, app: app.map(|it| it.to_string()), host, machine_is_off };
            begin(client, &of, Work::Restore(restore)).await
        }
        VolumeCommand::Move { of, host } => {
            check_host(&cluster.masters(), host.as_deref()).await?;
            begin(client, &of, Work::Move(Move { host })).await
        }
        VolumeCommand::Cancel(it) => {
            call(Method::POST, &it.volume, "/cancel").await.map(|_| "Cancelled.\n".to_owned())
        }
        VolumeCommand::Remove(it) => {
            call(Method::DELETE, &it.volume, "").await?;
            Ok("The volume is deleted as soon as its agent offers it.\n".to_owned())
        }
        VolumeCommand::Protect(change) => protect(client, change).await,
        VolumeCommand::Key { of, format } => {
            let key = serde_json::from_slice(&call(Method::POST, &of.volume, "/key").await?)?;
            format.show(&key, |Key { repository, password }| {
                format!("repository  {repository}\npassword    {password}\n")
            })
        }
    }
}

/// Marathon knows agents only by their offers, and would search for a misspelt one. Not every caller may list them.
async fn check_host(masters: &Client, host: Option<&str>) -> Result<()> {
    let Some(host) = host else { return Ok(()) };
    let listed = masters.get::<serde_json::Value>("/slaves").await;
    let agents = listed.as_ref().ok().and_then(|it| it["slaves"].as_array());
    ensure!(
        agents.is_none_or(|all| all.iter().any(|it| it["hostname"] == host)),
        "no agent is named `{}`; `ekiden agents list` shows their host names",
        inert(host)
    );
    Ok(())
}

async fn list(client: &Client, within: Option<&str>) -> Result<Vec<Volume>> {
    let within = within.map(PathId::parse).transpose()?;
    let path = within.map_or_else(|| PATH.to_owned(), |it| format!("{PATH}?app={it}"));
    Ok(client.get::<List>(&path).await?.volumes)
}

async fn find(client: &Client, which: &str) -> Result<Volume> {
    choose(list(client, None).await?, which)
}

/// One volume of the instance that `which` names.
fn choose(mut all: Vec<Volume>, which: &str) -> Result<Volume> {
    let is_app = which.starts_with('/');
    all.retain(|it| {
        if is_app {
            it.app == which && it.state.is_held()
        } else {
            !which.is_empty() && it.id.starts_with(which)
        }
    });
    let shown = inert(which);
    let first = all.first().with_context(|| match is_app {
        true => format!("there is no app `{shown}` with a volume; `ekiden volume list` shows the ids of all, the kept ones too"),
        false => format!("no volume's id begins with `{shown}`; `ekiden volume list` shows them, and an app's id begins with `/`"),
    })?;
    let is_one = all.iter().all(|it| it.instance == first.instance);
    ensure!(
        is_one,
        "`{shown}` fits the volumes of several instances; name one by its id\n{}",
        tables::volumes(&all).trim_end()
    );
    Ok(all.swap_remove(0))
}

async fn give(
    client: &Client,
    volume: &str,
    app: &PathId,
    replace: Option<String>,
) -> Result<String> {
    let all = list(client, None).await?;
    let replace = replace.map(|it| choose(all.clone(), &it)).transpose()?.map(|it| it.id);
    let path = format!("{PATH}/{}/give", choose(all, volume)?.id);
    client.send(Method::POST, &path, &Give { app: app.to_string(), replace }).await?;
    Ok(tables::volumes(&list(client, Some(app.as_str())).await?))
}

async fn protect(client: &Client, change: Protect) -> Result<String> {
    let path = change
        .app
        .map_or_else(|| DEFAULT_PROTECTION_PATH.to_owned(), |it| format!("{PROTECTION_PATH}{it}"));
    let old: Protection = client.get(&path).await?;
    let new = Protection {
        every_seconds: change.every.map_or(old.every_seconds, |it| it.0),
        copies: change.copies.unwrap_or(old.copies),
        offsite: change.offsite.unwrap_or(old.offsite),
        max_pause_seconds: change.max_pause.unwrap_or(old.max_pause_seconds),
        move_on_drain: change.move_on_drain.unwrap_or(old.move_on_drain),
        restore_on_loss: change.restore_on_loss.unwrap_or(old.restore_on_loss),
        restore_after_seconds: change.restore_after.map_or(old.restore_after_seconds, |it| it.0),
        max_loss_seconds: change.max_loss.map_or(old.max_loss_seconds, |it| it.0),
    };
    if new != old {
        check_protection(&new)?;
        client.send(Method::PUT, &path, &new).await?;
    }
    change.format.show(&new, tables::protection)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_volume_is_named_by_the_beginning_of_its_id_or_by_an_app_with_one_instance() {
        let volume = |id: &str, app: &str, instance: &str, state: &str| {
            let json = json!({"id": id, "name": "data", "persistence_id": id, "app": app, "instance": instance,
                "agent": "S", "host": "h", "size": 1.0, "used": null, "state": state});
            serde_json::from_value::<Volume>(json).unwrap()
        };
        let all = vec![
            volume("a1", "/db", "x", "deleting"),
            volume("a2", "/db", "y", "in_use"),
            volume("b1", "/db", "y", "in_use"),
            volume("c1", "/two", "v", "in_use"),
            volume("c2", "/two", "w", "suspended"),
        ];
        let chosen =
            |which| choose(all.clone(), which).map(|it| it.id).map_err(|it| it.to_string());
        assert_eq!([chosen("/db"), chosen("b")], [Ok("a2".to_owned()), Ok("b1".to_owned())]);
        for (which, problem) in [
            ("a", "several"),
            ("/two", "several"),
            ("", "no volume"),
            ("db", "`/`"),
            ("/d", "no app"),
        ] {
            assert!(chosen(which).unwrap_err().contains(problem), "{which}");
        }
    }
}
