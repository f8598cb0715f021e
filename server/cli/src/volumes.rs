//! `ekiden volume`: lists, copies and deletes persistent volumes through Marathon's API.

pub(crate) mod creation;
mod engine;
mod protection;
pub(crate) mod recovery;
mod streams;
mod tables;
pub(crate) mod warnings;
mod work;

use std::collections::BTreeSet;

use anyhow::{Context as _, Result, ensure};
use console_data::{escape, volume_key};
use host::text::inert;
use http::Method;
use model::{PathId, VolumePath};
use proto::agent_list::AgentList;
use wire::volumes::{Give, Key, List, Move, PATH, Restore, Snapshots, State, Volume};

use self::work::{Work, begin};
use crate::Client;
use crate::cluster::Prefer;
use crate::flags::{Chosen, Format, Lasting, VolumeCommand, VolumeFlags};

/// Runs the command and returns what to print.
pub(crate) async fn run(VolumeFlags { command, target }: VolumeFlags) -> Result<String> {
    let cluster = target.target.cluster(Prefer::Settings, target.http_port)?;
    let client = &cluster.marathon();
    match command {
        VolumeCommand::Create { path, mut disk } => {
            settle_host(&cluster.masters(), &mut disk.host).await?;
            Ok(tables::volumes(&[creation::ensure(client, &path, disk).await?]))
        }
        VolumeCommand::Import { of, files, mut disk } => {
            settle_host(&cluster.masters(), &mut disk.host).await?;
            Box::pin(streams::import(client, &of.volume, files, disk)).await
        }
        VolumeCommand::Export { of, files } => {
            Box::pin(streams::export(client, &of.volume, files)).await
        }
        VolumeCommand::List { which, format } => {
            show((client, &cluster.masters()), which.as_deref(), format).await
        }
        VolumeCommand::Snapshot { of, new_repository } => {
            begin(client, &of, Work::Snapshot { new_repository }).await
        }
        VolumeCommand::Verify(of) => begin(client, &of, Work::Verify).await,
        VolumeCommand::Give { volume, app, replace } => give(client, &volume, &app, replace).await,
        VolumeCommand::Accept(it) => {
            call_each(client, &it.volume, "/accept").await?;
            Ok("The instance goes on with this data.\n".to_owned())
        }
        VolumeCommand::Wipe(it) => {
            call_each(client, &it.volume, "/wipe").await?;
            Ok("Empty volumes take their place. `ekiden volume list` shows for how long the data is kept.\n".to_owned())
        }
        VolumeCommand::Restore { volume: None, yes, .. } => {
            Box::pin(recovery::restore_all(client, yes)).await
        }
        VolumeCommand::Restore {
            volume: Some(volume),
            no_wait,
            snapshot,
            app,
            to,
            together,
            mut host,
            machine_is_off,
            ..
        } => {
            settle_host(&cluster.masters(), &mut host).await?;
            let restore = Restore {
                snapshot,
                app: app.map(|it| it.to_string()),
                to: to.map(|it| it.to_string()),
                together,
                host,
                machine_is_off,
            };
            begin(client, &Lasting { chosen: Chosen { volume }, no_wait }, Work::Restore(restore))
                .await
        }
        VolumeCommand::Move { volume, no_wait, mut host } => {
            let of = Lasting { chosen: Chosen { volume: or_project(volume)? }, no_wait };
            settle_host(&cluster.masters(), &mut host).await?;
            begin(client, &of, Work::Move(Move { host })).await
        }
        VolumeCommand::Cancel(it) => {
            call_each(client, &it.volume, "/cancel").await.map(|()| "Cancelled.\n".to_owned())
        }
        VolumeCommand::Remove { of, yes } => remove(client, &of.volume, yes).await,
        VolumeCommand::Protect(change) => protection::run(client, &change).await,
        VolumeCommand::Key { of, format } => {
            let path = url(&find(client, &of.volume).await?, "/key");
            let key = serde_json::from_slice(&client.call(Method::POST, &path, Vec::new()).await?)?;
            format.show(&key, |Key { repository, password }| {
                format!("repository  {repository}\npassword    {password}\n")
            })
        }
    }
}

/// The host name and the machine's name of each agent. Not every caller may list them.
async fn agents(masters: &Client) -> Option<Vec<(String, Option<String>)>> {
    let AgentList { agents } = masters.get("/ekiden/v1/agents").await.ok()?;
    Some(agents.into_iter().map(|it| (it.machine.hostname().to_owned(), it.name)).collect())
}

/// Puts the host name in the place of a machine's name. Marathon knows agents only by their offers, and would search for a
/// misspelt one.
async fn settle_host(masters: &Client, host: &mut Option<String>) -> Result<()> {
    let Some(host) = host else { return Ok(()) };
    let Some(all) = agents(masters).await else { return Ok(()) };
    if all.iter().all(|it| !it.0.eq_ignore_ascii_case(host)) {
        let named = BTreeSet::from_iter(
            all.iter().filter(|it| it.1.as_ref() == Some(host)).map(|it| &it.0),
        );
        ensure!(
            named.len() < 2,
            "several machines are named `{}`; give a host from `ekiden agents list`",
            inert(host)
        );
        let found = named.first().with_context(|| {
            format!("no agent is named `{}`; `ekiden agents list` shows their names", inert(host))
        })?;
        host.clone_from(found);
    }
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

fn url(volume: &Volume, action: &str) -> String {
    url_of(volume_key(volume)) + action
}

fn url_of(key: &str) -> String {
    format!("{PATH}/{}", escape(key).replace('/', "%2F"))
}

async fn show(
    (client, masters): (&Client, &Client),
    which: Option<&str>,
    format: Format,
) -> Result<String> {
    let all = list(client, None).await?;
    let agents = agents(masters).await.unwrap_or_default();
    let table =
        |all: &[Volume]| {
            let name = |it: &Volume| agents.iter().find(|agent| agent.0 == it.host)?.1.clone();
            tables::volumes(&Vec::from_iter(all.iter().map(|it| Volume {
                host: name(it).unwrap_or_else(|| it.host.clone()),
                ..it.clone()
            })))
        };
    let Some(which) = which else { return format.show(all.as_slice(), table) };
    if which.starts_with('/') {
        let mut found = if PathId::parse(which).is_ok() {
            list(client, Some(which)).await?
        } else {
            Vec::new()
        };
        let others = all.into_iter().filter(|it| {
            it.path.as_deref() == Some(which) && found.iter().all(|known| known.id != it.id)
        });
        found.extend(Vec::from_iter(others));
        if let Some(it) = named(&found, which).filter(|it| !format.json && it.copies.snapshots > 0)
        {
            crate::output::note(&format!("`ekiden volume list {:.8}` shows its snapshots.", it.id));
        }
        return format.show(found.as_slice(), table);
    }
    let volume = choose(all, which)?;
    let Snapshots { snapshots } = client.get(&url(&volume, "/snapshots")).await?;
    format.show(&snapshots, |it| tables::snapshots(it) + &tables::problems(&volume))
}

/// Succeeds if the action applies to any of the volumes that `which` names.
async fn call_each(client: &Client, which: &str, action: &str) -> Result<()> {
    let mut outcomes = Vec::new();
    for volume in choose_all(list(client, None).await?, which)? {
        outcomes.push(client.call(Method::POST, &url(&volume, action), Vec::new()).await.map(drop));
    }
    outcomes.into_iter().reduce(Result::or).unwrap_or(Ok(()))
}

async fn remove(client: &Client, which: &str, is_confirmed: bool) -> Result<String> {
    let volume = find(client, which).await?;
    if matches!(volume.state, State::Kept { .. }) && !is_confirmed {
        let what = format!(
            "the volume `{}` of {} on {}",
            inert(&volume.name),
            volume.app,
            inert(&volume.host)
        );
        crate::output::confirm(
            &format!("Delete {what} for good, with its snapshots on agents?"),
            &format!(
                "this deletes {what} for good, and there is no terminal to ask on; confirm with --yes"
            ),
        )?;
    }
    client.call(Method::DELETE, &url(&volume, ""), Vec::new()).await?;
    let kept = list(client, None).await?.into_iter().find(|it| it.id == volume.id);
    Ok(match (volume.path.filter(|_| volume.state.is_held()), kept) {
        (Some(path), _) if volume.id.is_empty() => format!("{path} is deleted. It had no data.\n"),
        (Some(path), _) if volume.host_path.is_some() => format!(
            "{path} is no longer a volume. Its files stay on {} until you delete them there.\n",
            inert(&volume.host)
        ),
        (Some(path), Some(it)) => format!(
            "{path} is deleted, and its data is {}.\n`ekiden volume give {id:.8} {path}` brings it back, and `ekiden volume remove {id:.8}` frees its disk now.\n",
            tables::state(&it),
            id = it.id
        ),
        _ if volume.copies.snapshots > 0 => {
            "The volume and its snapshots are deleted as soon as its agent offers it.\n".to_owned()
        }
        _ => "The volume is deleted as soon as its agent offers it.\n".to_owned(),
    })
}

/// The present data of the named volume `path`.
fn named<'a>(all: &'a [Volume], path: &str) -> Option<&'a Volume> {
    all.iter().find(|it| it.path.as_deref() == Some(path) && it.state.is_held())
}

fn unknown(which: &str) -> String {
    let shown = inert(which);
    match which.starts_with('/') {
        true => format!(
            "there is no volume `{shown}`, and no app `{shown}` with a volume; `ekiden volume list` shows the ids of all, the kept ones too"
        ),
        false => format!(
            "no volume's id begins with `{shown}`; `ekiden volume list` shows them, and a path or an app's id begins with `/`"
        ),
    }
}

/// One volume of the instance that `which` names, or each named volume of an app. A path goes before an app's id.
fn choose_all(mut all: Vec<Volume>, which: &str) -> Result<Vec<Volume>> {
    if let Some(volume) = named(&all, which) {
        return Ok(vec![volume.clone()]);
    }
    let is_app = which.starts_with('/');
    all.retain(|it| match it.path {
        _ if !is_app => !which.is_empty() && it.id.starts_with(which),
        Some(_) => it.mounted_by.iter().any(|it| it == which),
        None => it.app == which && it.state.is_held(),
    });
    let first = all.first().with_context(|| unknown(which))?;
    let is_one_set = !is_app || first.path.is_none();
    let numbers = BTreeSet::from_iter(all.iter().filter_map(number_of));
    ensure!(
        if is_one_set {
            all.iter().all(|it| it.instance == first.instance)
        } else {
            numbers.len() < 2
        },
        "`{}` fits the volumes of several instances; name one by its id\n{}",
        inert(which),
        tables::volumes(&all).trim_end()
    );
    if is_one_set {
        all.truncate(1);
    }
    Ok(all)
}

/// That of the instance which has `volume` for itself.
fn number_of(volume: &Volume) -> Option<u32> {
    VolumePath::parse(volume.path.as_ref()?).ok()?.instance().map(|(_, number, _)| number)
}

fn choose(all: Vec<Volume>, which: &str) -> Result<Volume> {
    let mut all = choose_all(all, which)?;
    ensure!(
        all.len() == 1,
        "`{}` mounts several volumes; name one by its path\n{}",
        inert(which),
        tables::volumes(&all).trim_end()
    );
    Ok(all.swap_remove(0))
}

async fn give(client: &Client, volume: &str, app: &str, replace: Option<String>) -> Result<String> {
    let all = list(client, None).await?;
    let replaced = replace.map(|it| choose(all.clone(), &it)).transpose()?;
    let replace = replaced.as_ref().map(|it| it.id.clone());
    let given = choose(all, volume)?;
    client
        .send(Method::POST, &url(&given, "/give"), &Give { app: app.to_owned(), replace })
        .await?;
    if let Some(it) = replaced.filter(|it| it.copies.snapshots > 0) {
        crate::output::warn(&format!(
            "the snapshots so far stay with the replaced volume {:.8}, and are deleted with it",
            it.id
        ));
    }
    let mut all = list(client, None).await?;
    if let Some(own) = all.iter().find(|it| it.id == given.id)
        && let Some(other) = all.iter().find(|it| work::is_beside(it, own) && it.agent != own.agent)
    {
        crate::output::warn(&format!(
            "what mounts this volume waits, because its volume `{}` is on another agent; run `ekiden volume move {:.8} --host {}`",
            other.name, own.id, other.host
        ));
    }
    let owner = all.iter().find(|it| it.id == given.id).map(|it| (it.app.clone(), it.path.clone()));
    all.retain(|it| Some((it.app.clone(), it.path.clone())) == owner);
    Ok(tables::volumes(&all))
}

fn or_project(which: Option<String>) -> Result<String> {
    which.map_or_else(|| Ok(crate::here::group()?.to_string()), Ok)
}

/// The present volumes of the group `which`, unless that is the path of a volume.
fn of_group<'a>(all: &'a [Volume], which: &str) -> Vec<&'a Volume> {
    let group = PathId::parse(which)
        .ok()
        .filter(|it| which.starts_with('/') && !it.is_root() && named(all, which).is_none());
    let Some(group) = group else { return Vec::new() };
    let home = |it: &Volume| match &it.path {
        Some(path) => Some(VolumePath::parse(path).ok()?.group().clone()),
        None => PathId::parse(&it.app).ok()?.parent(),
    };
    all.iter()
        .filter(|it| it.state.is_held() && home(it).is_some_and(|it| it.is_within(&group)))
        .collect()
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
        let own = |id, path: &str| Volume {
            path: Some(path.to_owned()),
            mounted_by: vec!["/web".to_owned()],
            ..volume(id, "/web", id, "in_use")
        };
        let all = vec![
            volume("a1", "/db", "x", "deleting"),
            volume("a2", "/db", "y", "in_use"),
            volume("b1", "/db", "y", "in_use"),
            volume("c1", "/two", "v", "in_use"),
            volume("c2", "/two", "w", "suspended"),
            own("d1", "/web.1~data"),
            own("d2", "/web.2~data"),
        ];
        let chosen =
            |which| choose(all.clone(), which).map(|it| it.id).map_err(|it| it.to_string());
        let mut all = all.clone();
        all.extend([
            own("e1", "/shop/data"),
            volume("e2", "/shop/db", "z", "in_use"),
            volume("e3", "/shop/db", "z", "deleting"),
        ]);
        let within =
            |which| Vec::from_iter(of_group(&all, which).iter().map(|it| it.id.as_str())).join(" ");
        assert_eq!(["/shop", "/shop/db", "/shop/data", "/"].map(within), ["e1 e2", "", "", ""]);
        assert_eq!([chosen("/db"), chosen("b")], [Ok("a2".to_owned()), Ok("b1".to_owned())]);
        for (which, problem) in [
            ("a", "several"),
            ("/two", "several"),
            ("/web", "several instances"),
            ("", "no volume"),
            ("db", "`/`"),
            ("/d", "no volume"),
        ] {
            assert!(chosen(which).unwrap_err().contains(problem), "{which}");
        }
    }
}
