//! Warns before an instance starts on empty volumes although there is data that it may be meant to have.

use std::collections::BTreeSet;

use host::text::inert;
use marathon_core::run_spec::MAY_START_EMPTY_LABEL;
use model::content::Digest;
use model::docker::VOLUME_PREFIX;
use model::{PathId, Timestamp, VolumePath};
use serde_json::Value;
use wire::volumes::{Reason, State, Volume};
use wording::format::clipped;

use super::tables::{ID_CHARS, state};
use crate::Client;
use crate::output::{note, warn};

/// The most characters of a list of names.
const MAX_LISTED: usize = 500;

/// `definitions` has each app of the file, by its id, and `group` is that of a group's file. The user has been told already
/// what the volumes in `explained` begin with.
pub(crate) async fn before_deploy(
    client: &Client,
    group: Option<&PathId>,
    definitions: &[(&PathId, &Value)],
    explained: &[VolumePath],
) {
    if definitions.iter().any(|(_, it)| has_data(it)) {
        let Ok(all) = super::list(client, None).await else { return };
        of_deploy(&all, group, definitions).iter().for_each(|it| warn(it));
        of_names(&all, definitions, explained).iter().for_each(|it| warn(it));
        let running =
            Vec::from_iter(definitions.iter().copied().filter(|(_, it)| it["instances"] != 0));
        let empty = paths_of(&running, |it| Digest::split(it).1.is_none());
        let new = empty.iter().filter(|it| is_new(&all, it) && !explained.contains(it));
        tell("New, empty volumes", new.map(ToString::to_string).collect());
    }
}

/// Says where the services of `group` have gone whose volumes are not among the `earlier` ones.
pub(crate) async fn tell_new(client: &Client, group: &PathId, earlier: &[String]) {
    let all = super::list(client, Some(group.as_str())).await.unwrap_or_default();
    let is_new = |volume: &&Volume| {
        volume.state == State::InUse
            && volume.path.as_ref().is_some_and(|path| !earlier.contains(path))
    };
    let places = all.iter().filter(is_new).flat_map(|volume| {
        volume.mounted_by.iter().map(|app| format!("{app} on {}", inert(&volume.host)))
    });
    tell("Placed with their volumes", places.collect());
}

fn tell(head: &str, items: BTreeSet<String>) {
    if !items.is_empty() {
        note(&format!("{head}: {}", clipped(&Vec::from_iter(items).join(", "), MAX_LISTED)));
    }
}

/// Refuses to bring back a project without the volumes that were deleted with it at `since`: no migration would run, and
/// its apps would serve from empty ones.
pub(crate) async fn check_return(
    client: &Client,
    group: &PathId,
    since: Timestamp,
) -> anyhow::Result<()> {
    let commands = ways_back(&super::list(client, None).await?, group, since.as_millis());
    anyhow::ensure!(
        commands.is_empty(),
        "volumes of {group} have been deleted, and a rollback does not bring data back; first run {}, or start empty with --force",
        commands.join(" and ")
    );
    Ok(())
}

fn ways_back(all: &[Volume], group: &PathId, since: i64) -> Vec<String> {
    let command = |it: &Volume| {
        let path = VolumePath::parse(it.path.as_ref()?).ok()?;
        let is_deleted = matches!(it.state, State::Kept { reason: Reason::Destroyed, since_ms, .. } if since_ms >= since);
        (is_deleted && path.group().is_within(group) && is_new(all, &path))
            .then(|| format!("`ekiden volume give {:.ID_CHARS$} {path}`", it.id))
    };
    all.iter().filter_map(command).collect()
}

fn paths_in(definitions: &[(&PathId, &Value)]) -> BTreeSet<VolumePath> {
    paths_of(definitions, |_| true)
}

/// The named volumes of those mounts that are wanted. A mount may end in the digest of a tree.
fn paths_of(
    definitions: &[(&PathId, &Value)],
    is_wanted: fn(&str) -> bool,
) -> BTreeSet<VolumePath> {
    let paths = definitions.iter().flat_map(|(app, it)| {
        let mounts = mounts_in(it).filter(move |it| is_wanted(it));
        mounts.filter_map(|it| VolumePath::new(app.parent()?, Digest::split(it).0).ok())
    });
    paths.collect()
}

fn is_new(all: &[Volume], path: &VolumePath) -> bool {
    super::named(all, &path.to_string()).is_none_or(|it| it.id.is_empty())
}

pub(crate) async fn before_scaling(client: &Client, app: &PathId, instances: u32) {
    let all = super::list(client, Some(app.as_str())).await.unwrap_or_default();
    of_scaling(&all, app, instances.into()).iter().for_each(|it| warn(it));
    tell(
        "These volumes stay for their instances if those have written to them",
        beyond(&all, app, instances),
    );
}

/// The own volumes of the running instances of `app` whose numbers are above `instances`.
fn beyond(all: &[Volume], app: &PathId, instances: u32) -> BTreeSet<String> {
    let is_beyond = |path: &&String| {
        let path = VolumePath::parse(path).ok();
        path.as_ref()
            .and_then(VolumePath::instance)
            .is_some_and(|(owner, number, _)| owner == *app && number > instances)
    };
    let used = all.iter().filter(|it| it.state == State::InUse).flat_map(|it| &it.path);
    used.filter(is_beyond).cloned().collect()
}

/// An instance cannot leave a volume that it shares, whatever its label says.
fn of_needless_label(app: &PathId, definition: &Value) -> Option<String> {
    let shared = mounts_in(definition)
        .next()
        .filter(|_| definition["labels"][MAY_START_EMPTY_LABEL] == "true")?;
    Some(format!(
        "the label {MAY_START_EMPTY_LABEL} of {app} has no effect, since it waits for the machine of the named volume `{}`",
        Digest::split(shared).0
    ))
}

fn of_scaling(all: &[Volume], app: &PathId, instances: u64) -> Option<String> {
    let held =
        all.iter().filter(|it| it.path.is_none() && it.app == app.as_str() && it.state.is_held());
    let sets = BTreeSet::from_iter(held.map(|it| &it.instance)).len() as u64;
    (1..instances).contains(&sets).then(|| {
        format!("instances of {app} do not share their data: {sets} of {instances} have some, and the rest start on empty volumes")
    })
}

fn of_deploy(
    all: &[Volume],
    group: Option<&PathId>,
    definitions: &[(&PathId, &Value)],
) -> Vec<String> {
    let app_of = |it: &Volume| PathId::parse(&it.app).ok();
    let mut warnings = Vec::new();
    for (app, definition) in definitions {
        let instances =
            definition["instances"].as_u64().or(definition["scaling"]["instances"].as_u64());
        warnings.extend(of_scaling(all, app, instances.unwrap_or(1)));
        warnings.extend(of_needless_label(app, definition));
        let (names, is_own) = (names_in(definition), |it: &Volume| it.app == app.as_str());
        if names.is_empty() || all.iter().any(|it| is_own(it) && it.state.is_held()) {
            continue;
        }
        let ended = all.iter().filter_map(|it| match it.state {
            // A project gets these back by itself.
            State::Kept { reason: Reason::Omitted, .. } if group.is_some() && is_own(it) => None,
            State::Kept { reason, since_ms, .. } if reason.is_removal() => Some((since_ms, it)),
            _ => None,
        });
        let is_renamed = |it: &Volume| {
            names.contains(&it.name.as_str())
                && app_of(it).and_then(|it| it.parent()) == app.parent()
        };
        let candidates = ended.filter(|(_, it)| is_own(it) || is_renamed(it));
        let rank = |(since, it): &(i64, &Volume)| (is_own(it), *since);
        let Some(best) = candidates.clone().max_by_key(rank) else { continue };
        let equals = candidates.filter(|it| rank(it) == rank(&best) && it.1.name == best.1.name);
        let ids = Vec::from_iter(equals.map(|(_, it)| format!("{:.ID_CHARS$}", it.id)));
        let (data, (id, choice)) = (best.1, choice(&ids));
        let fate = state(data);
        let replace =
            if instances == Some(0) { String::new() } else { format!(" --replace {app}") };
        warnings.push(format!(
            "{app} starts on empty volumes. The volume `{}` of {} is {fate}. To go on with that data, afterwards run `ekiden volume give {id} {app}{replace}`{choice}",
            data.name, data.app
        ));
    }
    warnings
}

/// A named volume that is new may be meant to have the data of one that was deleted.
fn of_names(
    all: &[Volume],
    definitions: &[(&PathId, &Value)],
    explained: &[VolumePath],
) -> BTreeSet<String> {
    let paths = paths_in(definitions);
    let seeded = paths_of(definitions, |it| Digest::split(it).1.is_some());
    let group_of = |it: &Volume| match &it.path {
        Some(path) => Some(VolumePath::parse(path).ok()?.group().clone()),
        None => PathId::parse(&it.app).ok()?.parent(),
    };
    let warning = |path: &VolumePath| {
        let near = all.iter().filter(|it| group_of(it).as_ref() == Some(path.group()));
        let kept = near.filter(|it| it.name == path.name()).filter_map(|it| match it.state {
            State::Kept {
                reason: Reason::Destroyed | Reason::Omitted | Reason::Found,
                since_ms,
                ..
            } => Some((since_ms, it)),
            _ => None,
        });
        let starts =
            if seeded.contains(path) { "starts with only your files" } else { "starts empty" };
        let (_, earlier) = kept.max_by_key(|it| it.0)?;
        Some(format!(
            "{path} {starts}. An earlier volume `{}` is {}. To go on with that data, afterwards run `ekiden volume give {:.ID_CHARS$} {path} --replace {path}`",
            earlier.name,
            state(earlier),
            earlier.id
        ))
    };
    paths
        .iter()
        .filter(|it| is_new(all, it) && !explained.contains(it))
        .filter_map(warning)
        .collect()
}

/// Only a person knows which of several instances had the data that matters.
fn choice(ids: &[String]) -> (&str, String) {
    match ids {
        [one] => (one, String::new()),
        all => {
            ("ID", format!(" with one of {}; `ekiden volume list` shows their use", all.join(", ")))
        }
    }
}

/// The volumes of an app or a pod.
fn volumes_in(definition: &Value) -> impl Iterator<Item = &Value> {
    [&definition["container"]["volumes"], &definition["volumes"]]
        .into_iter()
        .filter_map(Value::as_array)
        .flatten()
}

fn mount_of(volume: &Value) -> Option<&str> {
    volume["hostPath"].as_str().or(volume["host"].as_str())?.strip_prefix(VOLUME_PREFIX)
}

fn mounts_in(definition: &Value) -> impl Iterator<Item = &str> {
    volumes_in(definition).filter_map(mount_of)
}

/// The names of the volumes that each instance has for itself.
fn names_in(definition: &Value) -> Vec<&str> {
    let own =
        volumes_in(definition).filter(|it| it["persistent"].is_object() && mount_of(it).is_none());
    own.filter_map(|it| it["containerPath"].as_str().or(it["name"].as_str())).collect()
}

/// Whether an app or a pod runs only where its volumes are.
pub(crate) fn has_data(definition: &Value) -> bool {
    mounts_in(definition).chain(names_in(definition)).next().is_some()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_new_named_volume_beside_a_deleted_one_names_that() {
        let warnings = |state: &str, mount: &str| {
            let volume = json!({"id": "5d2a1787-0", "name": "data", "path": "/shop/data", "mounted_by": ["/shop/db"], "persistence_id": "", "app": "/shop/db",
                "instance": "i", "agent": "S", "host": "h", "size": 1.0, "used": null, "state": state, "reason": "destroyed", "since_ms": 0, "until_ms": 1});
            let definition = json!({"instances": 2, "container": {"volumes": [{"hostPath": mount, "persistent": {}}]}});
            let (all, apps) = (
                [serde_json::from_value(volume).unwrap()],
                [(&PathId::parse("/shop/db").unwrap(), &definition)],
            );
            String::from_iter(of_names(&all, &apps, &[])) + &of_deploy(&all, None, &apps).concat()
        };
        assert_eq!(warnings("in_use", "volume:data"), "");
        assert!(
            warnings("kept", "volume:data")
                .ends_with("give 5d2a1787 /shop/data --replace /shop/data`")
        );
    }

    #[test]
    fn a_scaling_names_the_volumes_of_the_instances_that_it_ends() {
        let volume = |(path, state): (&str, &str)| {
            let volume = json!({"id": "", "name": "", "path": path, "persistence_id": "", "app": "", "instance": "", "agent": "S",
                "host": "h", "size": 1.0, "used": null, "state": state});
            serde_json::from_value(volume).unwrap()
        };
        let all = [
            ("/mq.1~data", "in_use"),
            ("/mq.2~data", "in_use"),
            ("/mq.3~data", "suspended"),
            ("/db.2~data", "in_use"),
        ];
        assert_eq!(
            beyond(&all.map(volume), &PathId::parse("/mq").unwrap(), 1),
            ["/mq.2~data".to_owned()].into()
        );
    }

    #[test]
    fn the_label_that_lets_an_instance_leave_is_not_ignored_in_silence() {
        let warning = |mount: &str| {
            let definition = json!({"labels": {MAY_START_EMPTY_LABEL: "true"}, "container": {"volumes": [{"hostPath": mount}]}});
            of_deploy(&[], None, &[(&PathId::parse("/mq").unwrap(), &definition)]).concat()
        };
        assert!(warning("volume:data").ends_with("the named volume `data`"));
        assert_eq!(warning("copy:data"), "");
    }

    #[test]
    fn a_project_does_not_return_without_the_volumes_that_went_with_it() {
        let volume = |id: &str, path: &str, state: &str, since: i64| {
            let volume = json!({"id": id, "name": "data", "path": path, "persistence_id": "", "app": "/shop", "instance": "i", "agent": "S",
                "host": "h", "size": 1.0, "used": null, "state": state, "reason": "destroyed", "since_ms": since, "until_ms": 99});
            serde_json::from_value(volume).unwrap()
        };
        let all = [
            volume("a", "/shop/data", "kept", 5),
            volume("b", "/shop/older", "kept", 4),
            volume("c", "/blog/data", "kept", 5),
            volume("d", "/shop/log", "kept", 5),
            volume("e", "/shop/log", "in_use", 0),
        ];
        assert_eq!(
            ways_back(&all, &PathId::parse("/shop").unwrap(), 5),
            ["`ekiden volume give a /shop/data`"]
        );
    }

    #[test]
    fn none_of_the_volumes_of_several_destroyed_instances_is_preferred() {
        let kept = ["a", "b"].map(|id| {
            let volume = json!({"id": id, "name": "data", "persistence_id": "", "app": "/db", "instance": id, "agent": "S",
                "host": "h", "size": 1.0, "used": null, "state": "kept", "reason": "destroyed", "since_ms": 0, "until_ms": 1});
            serde_json::from_value(volume).unwrap()
        });
        let definition = json!({"volumes": [{"name": "data", "persistent": {}}]});
        let said =
            of_deploy(&kept, None, &[(&PathId::parse("/db").unwrap(), &definition)]).concat();
        assert!(said.contains("give ID /db --replace /db` with one of a, b;"), "{said}");
    }

    #[test]
    fn an_empty_start_beside_the_data_of_a_destroyed_or_renamed_app_names_that_data() {
        let warnings = |state: &str, group: Option<&str>, app: &str, instances: u32| {
            let volume = json!({"id": "5d2a1787-0", "name": "data", "persistence_id": "", "app": "/shop/db", "instance": "i",
                "agent": "S", "host": "h", "size": 1.0, "used": null, "state": state, "reason": "destroyed", "since_ms": 0, "until_ms": 86_400_000});
            let definition = json!({"instances": instances, "container": {"volumes": [{"containerPath": "data", "persistent": {}}]}});
            let id = |it| PathId::parse(it).unwrap();
            of_deploy(
                &[serde_json::from_value(volume).unwrap()],
                group.map(id).as_ref(),
                &[(&id(app), &definition)],
            )
            .concat()
        };
        let again = warnings("kept", None, "/shop/db", 1);
        assert!(
            again.contains("until 1970-01-02")
                && again.contains("give 5d2a1787 /shop/db --replace /shop/db`"),
            "{again}"
        );
        assert!(warnings("kept", None, "/shop/pg", 0).contains("give 5d2a1787 /shop/pg`"));

        assert!(warnings("in_use", None, "/shop/db", 2).contains("1 of 2 have some"));
        for (state, app) in [("in_use", "/shop/db"), ("in_use", "/shop/pg"), ("kept", "/blog/db")] {
            assert_eq!(warnings(state, None, app, 1), "");
        }
    }
}
