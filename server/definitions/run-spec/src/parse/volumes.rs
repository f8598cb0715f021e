//! Validates volumes, and what they demand of the rest of a definition.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use model::content::{COPY_PREFIX, Digest};
use model::docker::VOLUME_PREFIX;
use model::{PathId, VolumePath};
use wire::marathon::{ExternalVolume, PersistentVolume, PostedApp, PostedContainer, PostedVolume};

use super::container::is_docker;
use super::{content, is_blank};
use crate::{
    Constraint, Disk, External, Message, Mount, Operator, Pattern, Persistent, RunSpec, Storage,
    UnreachableStrategy, Violations, Volume,
};

/// The most persistent volumes of one instance.
const MAX_PERSISTENT: usize = 32;
/// The most bytes of an app's id and a volume's name together. With two `#` and a uuid, they make a file name.
const MAX_NAMES: usize = 255 - 2 - 36;

pub(super) fn parse(container: &PostedContainer, errors: &mut Violations) -> Vec<Volume> {
    let mut volumes = Vec::new();
    for (index, given) in container.volumes.iter().flatten().enumerate() {
        let mut own = Violations::default();
        let error = Message::explained(
            "must be undefined for Docker containers",
            "is up to the driver; pass it as an option such as `dvdi/size`",
        );
        let has_size = given.external.as_ref().is_some_and(|it| it.size.is_some());
        own.forbid(has_size && is_docker(container), "/external/size", error);
        volumes.extend(volume(given, &mut own));
        errors.add_nested(&format!("/container/volumes({index})"), own);
    }
    volumes
}

fn volume(given: &PostedVolume, errors: &mut Violations) -> Option<Volume> {
    let container_path = given.container_path.clone()?;
    let is_writable = given.mode.as_deref().is_none_or(|mode| mode.eq_ignore_ascii_case("RW"));
    let storage = match (&given.host_path, &given.persistent, &given.external, &given.secret) {
        (_, None, None, Some(_)) => return None, // It is parsed with the secrets.
        (Some(path), demand, None, None) if demand.is_none() || path.starts_with(VOLUME_PREFIX) => {
            check_path("/hostPath", path, errors);
            let stored = content::storage(path, is_writable, errors);
            let error = format!(
                "Both host_path '{path}' and container_path '{container_path}' of a volume are relative"
            );
            let is_in_sandbox =
                stored.is_none() && !path.starts_with('/') && !path.starts_with(VOLUME_PREFIX);
            errors.forbid(is_in_sandbox && !container_path.starts_with('/'), "/", error);
            match path.strip_prefix(VOLUME_PREFIX) {
                Some(rest) => Storage::Named(mount(rest, demand.as_ref(), errors)),
                None => stored.unwrap_or_else(|| Storage::Host(path.clone())),
            }
        }
        (None, Some(given), None, None) => {
            check_name(&container_path, errors);
            errors.forbid(!is_writable, "/mode", "got RO, expected RW");
            Storage::Persistent(persistent(given, errors))
        }
        (None, None, Some(given), None) => Storage::External(external(given, errors)),
        _ => {
            let rule = "must have only one of `hostPath`, `persistent`, `external` and `secret`";
            errors.add("/", Message::explained("Unknown app volume type", rule));
            return None;
        }
    };
    check_path("/containerPath", &container_path, errors);
    Some(Volume { container_path, storage, is_writable })
}

fn mount(text: &str, demand: Option<&PersistentVolume>, errors: &mut Violations) -> Mount {
    let (text, tree) = Digest::split(text);
    if VolumePath::parse(text).is_ok() {
        let error = "names a volume by its id, whose size and files are up to its own group; remove `persistent` and the digest";
        errors.forbid(demand.is_some() || tree.is_some(), "/hostPath", error);
        return Mount { name: text.to_owned(), app: None, demand: None, tree: None };
    }
    let (app, name) = text.split_once('/').map_or((None, text), |(app, name)| (Some(app), name));
    let is_app = app.is_none_or(|app| PathId::parse(app).is_ok_and(|it| it.name() == Some(app)));
    let error = format!(
        "must be `{VOLUME_PREFIX}NAME` for a volume of the same group, or `{VOLUME_PREFIX}APP/NAME` for a persistent volume of one of its apps"
    );
    errors.forbid(!is_app || name.is_empty() || name.contains('/'), "/hostPath", error);
    let error = "is up to the app that has the volume; remove it here";
    errors.forbid(app.is_some() && demand.is_some(), "/persistent", error);
    let error = "can have a digest only for a named volume; write `volume:NAME@sha256:…`";
    errors.forbid(app.is_some() && tree.is_some(), "/hostPath", error);
    let demand = demand.map(|it| persistent(it, errors));
    Mount { name: name.to_owned(), app: app.map(str::to_owned), demand, tree }
}

/// Checks the mounts of a whole app or pod.
pub(crate) fn check_mounts(spec: &RunSpec, field: &str, errors: &mut Violations) {
    let error = "volumes for each instance cannot be combined with named ones; mount them all as `volume:NAME`";
    errors.forbid(spec.has_mounts() && spec.is_resident(), field, error);
    let names = BTreeSet::from_iter(spec.mounts().filter(|it| it.app.is_none()).map(|it| &it.name));
    let error = format!("may have {MAX_PERSISTENT} named volumes, got {}", names.len());
    errors.forbid(names.len() > MAX_PERSISTENT, field, error);
    content::check_trees(spec, field, errors);
    let error = format!("a pod has no `{COPY_PREFIX}` folders; use a persistent or a named volume");
    errors.forbid(spec.is_pod() && spec.has_own_copies(), field, error);
    let (ids, names): (Vec<_>, Vec<_>) = names.into_iter().partition(|it| it.starts_with('/'));
    // That member keeps it from masters that could not read it.
    let error = format!(
        "can name a volume by its id only with the member `service`; write `{VOLUME_PREFIX}NAME`"
    );
    errors.forbid(!ids.is_empty() && spec.service().is_none(), field, error);
    let group = spec.id().parent().unwrap_or_else(PathId::root);
    if let Some(invalid) = names.iter().find_map(|it| VolumePath::new(group.clone(), it).err()) {
        errors.add(field, invalid.to_string());
    }
}

fn check_path(field: &str, text: &str, errors: &mut Violations) {
    errors.forbid(text.is_empty(), field, "must not be empty");
    errors.forbid(text.contains('\0'), field, "must not contain a NUL character");
}

fn check_name(name: &str, errors: &mut Violations) {
    let slash = Message::explained(
        "value must not contain \"/\"",
        "must be a name such as `data`; to see the volume at an absolute path, add a second volume with that name as its `hostPath`",
    );
    errors.forbid(name.contains('/'), "/containerPath", slash);
    errors.forbid(matches!(name, "." | ".."), "/containerPath", "can not be one of (.,..)");
    errors.forbid(name.trim() != name, "/containerPath", "must not begin or end with a space");
    let is_odd = name.contains(|c: char| c.is_control() || "#:\\".contains(c));
    errors.forbid(
        is_odd,
        "/containerPath",
        "must not contain `#`, `:`, `\\` or a control character",
    );
    let error = "is the name of a log file in the sandbox; choose another";
    errors.forbid(matches!(name, "stdout" | "stderr"), "/containerPath", error);
}

fn persistent(given: &PersistentVolume, errors: &mut Violations) -> Persistent {
    let [size, max_size] = [given.size, given.max_size].map(|it| u32::try_from(it?).ok());
    let disk = match given.kind.as_deref().map(str::to_ascii_lowercase).as_deref() {
        Some("path") => Disk::Path,
        Some("mount") => Disk::Mount { max_size },
        Some(_) | None => Disk::Root,
    };
    let mut constraints = Vec::new();
    for (index, parts) in given.constraints.iter().flatten().enumerate() {
        match constraint(parts) {
            Ok(constraint) => constraints.push(constraint),
            Err(error) => errors.add(format!("/persistent/constraints({index})"), error),
        }
    }
    for (is_broken, error) in [
        (
            max_size.is_some() && !matches!(disk, Disk::Mount { .. }),
            "Only mount volumes can have maxSize",
        ),
        (max_size.is_some() && max_size <= size, "Max size must be larger than size"),
        (
            disk == Disk::Root && !constraints.is_empty(),
            "Constraints on root volumes are not supported",
        ),
    ] {
        errors.forbid(is_broken, "/persistent", error);
    }
    let error = "storage profiles are not supported; choose a disk with `type` and `constraints`";
    errors.forbid(given.profile_name.is_some(), "/persistent/profileName", error);
    Persistent { size: size.unwrap_or_default(), disk, constraints }
}

fn constraint(parts: &[String]) -> Result<Constraint, Message> {
    let wrong = |error: &str| {
        Message::explained(error, r#"must be ["path", "LIKE" or "UNLIKE", a regular expression]"#)
    };
    let (field, operator, value) = match parts {
        [] | [_] => return Err(wrong("Missing field and operator")),
        [field, operator, value] if field == "path" => (field.clone(), operator, value),
        _ => return Err(wrong(&format!("Unsupported constraint {}", parts.join(",")))),
    };
    let pattern = Pattern::new(value).ok_or("Invalid regular expression")?;
    match operator.to_ascii_uppercase().as_str() {
        "LIKE" => Ok(Constraint { field, operator: Operator::Like(pattern) }),
        "UNLIKE" => Ok(Constraint { field, operator: Operator::Unlike(pattern) }),
        _ => Err("Operator must be one of LIKE, UNLIKE".into()),
    }
}

fn external(given: &ExternalVolume, errors: &mut Violations) -> External {
    let name = given.name.clone().unwrap_or_default();
    check_path("/external/name", &name, errors);
    crate::schema::within(errors, "/external/size", given.size, 1, crate::schema::MAX_INT);
    let is_path = name.starts_with('/') || name.contains(':');
    errors.forbid(is_path, "/external/name", "must not begin with `/` or contain `:`");
    let error = "must be `dvdi`, which stands for Docker's volume drivers";
    errors.forbid(given.provider.as_deref() != Some("dvdi"), "/external/provider", error);
    let mut options = BTreeMap::new();
    for (key, value) in given.options.iter().flatten() {
        match key.strip_prefix("dvdi/").filter(|key| !key.is_empty()) {
            Some(key) => drop(options.insert(key.to_owned(), value.clone())),
            None => errors.add("/external/options", Message::no_match("named `dvdi/…`", key)),
        }
    }
    let driver = options.remove("driver").unwrap_or_default();
    errors.forbid(
        driver.is_empty(),
        "/external/options",
        "must name the volume driver in `dvdi/driver`",
    );
    External { name, driver, size: given.size, options, is_shared: given.shared.unwrap_or(false) }
}

/// Checks the rules that concern more than one volume, or other fields.
pub(super) fn check(spec: &RunSpec, posted: &PostedApp, errors: &mut Violations) {
    let (mut names, mut drivers) = (BTreeSet::new(), BTreeSet::new());
    for volume in spec.external_volumes() {
        errors.forbid(
            !names.insert(&volume.name),
            "/container/volumes",
            "Volume names must be unique",
        );
        drivers.insert(&volume.driver);
    }
    errors.forbid(
        drivers.len() > 1,
        "/container/volumes",
        "all external volumes of an app must have the same `dvdi/driver`",
    );
    check_mounts(spec, "/container/volumes", errors);
    if !spec.is_resident() {
        // Compat: beside persistent volumes, it has no effect in the original either.
        let has_residency = posted.residency.as_ref().is_some_and(|it| !is_blank(it));
        return errors.forbid(has_residency, "/residency", "needs a persistent volume");
    }
    check_names(spec, errors);
    check_spelling(spec, errors);
    let error = Message::explained(
        "unreachableStrategy must be disabled for resident tasks",
        "an instance with a persistent volume waits for its agent; remove `unreachableStrategy`, or set it to \"disabled\"",
    );
    errors.forbid(spec.unreachable_strategy != UnreachableStrategy::Disabled, "/", error);
    let over = spec.upgrade_strategy.maximum_over_capacity;
    let error = Message::explained(
        format!("got {over:?}, expected 0.0"),
        "must be 0 with a persistent volume, which the old instance has to leave first",
    );
    errors.forbid(over > 0.0, "/upgradeStrategy/maximumOverCapacity", error);
}

fn check_names(spec: &RunSpec, errors: &mut Violations) {
    const FIELD: &str = "/container/volumes";
    let count = spec.persistent_volumes().count();
    if count > MAX_PERSISTENT {
        return errors
            .add(FIELD, format!("may have {MAX_PERSISTENT} persistent volumes, got {count}"));
    }
    let most = MAX_NAMES.saturating_sub(spec.id().safe_path().len());
    let files = spec.workload().secrets.files.iter().map(|it| &it.target);
    let targets = spec.volumes().map(|it| &it.container_path).chain(files);
    for name in spec
        .persistent_volumes()
        .map(|(name, _)| name)
        .filter(|it| !it.is_empty())
        .collect::<BTreeSet<_>>()
    {
        let error = format!(
            "with this app id, the name of a persistent volume may have {most} bytes, got {}",
            name.len()
        );
        errors.forbid(name.len() > most, FIELD, error);
        let is_twice = targets.clone().filter(|it| Path::new(it) == Path::new(name)).count() > 1;
        errors.forbid(is_twice, FIELD, "Volume names must be unique");
        let mut paths =
            spec.host_volumes().map(|(path, _)| Path::new(path.trim_start_matches("./")));
        let error =
            format!("a `hostPath` lies inside the persistent volume `{name}`; mount all of that");
        errors.forbid(paths.any(|it| it.starts_with(name) && it != Path::new(name)), FIELD, error);
    }
}

/// With a misspelt name as its `hostPath`, a database would write to the sandbox, and lose that at the next restart.
fn check_spelling(spec: &RunSpec, errors: &mut Violations) {
    let names: BTreeSet<_> = spec.persistent_volumes().map(|(name, _)| name).collect();
    let mounted: BTreeSet<_> = spec.host_volumes().map(|(path, _)| path).collect();
    let stray = spec
        .host_volumes()
        .find(|(path, it)| it.is_writable && !path.contains('/') && !names.contains(path));
    if let (Some((path, _)), Some(name)) = (stray, names.difference(&mounted).next()) {
        let error = format!(
            "the `hostPath` `{path}` names no persistent volume; write `{name}`, or `./{path}` for a path in the sandbox, which is not kept"
        );
        errors.add("/container/volumes", error);
    }
}
