//! Validates the names of what is in the content store.

use std::collections::BTreeMap;
use std::net::IpAddr;

use model::content::{COPY_PREFIX, Digest, FILES_PREFIX, IMAGE_HOST, ImageName};
use model::{PathId, VolumePath};

use crate::{OwnCopy, RunSpec, Storage, Tree, Violations};

const CURE: &str =
    "`ekiden deploy` writes that for `file`, and a path in the sandbox begins with `./`";

/// `None` for a host path that begins with neither `files:` nor `copy:`.
pub(super) fn storage(path: &str, is_writable: bool, errors: &mut Violations) -> Option<Storage> {
    if let Some(rest) = path.strip_prefix(COPY_PREFIX) {
        let (name, tree) = Digest::split(rest);
        check_name(name, errors);
        return Some(Storage::Copy(OwnCopy { name: name.to_owned(), tree }));
    }
    path.strip_prefix(FILES_PREFIX)?;
    let Some(tree) = Tree::parse(path) else {
        errors.add("/hostPath", format!("must be `{FILES_PREFIX}NAME@sha256:…`; {CURE}"));
        return None;
    };
    check_name(&tree.name, errors);
    let error = format!(
        "must be RO for `{FILES_PREFIX}`; what a program writes to is `volume:NAME@…` or `{COPY_PREFIX}NAME@…`"
    );
    errors.forbid(is_writable, "/mode", error);
    Some(Storage::Files(tree))
}

fn check_name(name: &str, errors: &mut Violations) {
    if let Err(invalid) = VolumePath::new(PathId::root(), name) {
        errors.add("/hostPath", invalid.to_string());
    }
}

pub(super) fn check_uri(uri: &str, field: &str, errors: &mut Violations) {
    let is_file_name = |tree: Tree| {
        let name = tree.name.to_ascii_lowercase().replace("%2e", ".");
        !matches!(&*name, "" | "." | "..")
            && !["/", "%2f", "%00"].iter().any(|it| name.contains(it))
    };
    if uri.starts_with(FILES_PREFIX) && !Tree::parse(uri).is_some_and(is_file_name) {
        errors.add(
            field,
            format!("must be `{FILES_PREFIX}NAME@sha256:…` with the name of a file; {CURE}"),
        );
    }
}

pub(super) fn check_image(image: &str, errors: &mut Violations) {
    const FIELD: &str = "/container/docker/image";
    if let Some(Err(invalid)) = ImageName::of(image) {
        errors.add(FIELD, invalid.to_string());
    }
    // Under such a name, an engine has the images of every group that has run on its agent.
    if let Some((registry, _)) = image.split_once('/')
        && is_loopback(registry)
        && let Some(at) = image.find(&format!("/{IMAGE_HOST}/"))
    {
        let name = &image[at + 1..];
        errors
            .add(FIELD, format!("is what an agent calls an image of the cluster; write `{name}`"));
    }
}

fn is_loopback(registry: &str) -> bool {
    let host = match registry.strip_prefix('[') {
        Some(rest) => rest.split(']').next(),
        None => registry.split(':').next(),
    };
    host.is_some_and(|it| {
        it.eq_ignore_ascii_case("localhost")
            || it.parse::<IpAddr>().is_ok_and(|it| it.to_canonical().is_loopback())
    })
}

/// Refuses a folder into which two trees would be copied in turn.
pub(super) fn check_trees(spec: &RunSpec, field: &str, errors: &mut Violations) {
    let named = spec.mounts().filter_map(|it| Some(((false, &it.name), Some(it.tree?))));
    let own = spec.own_copies().map(|it| ((true, &it.name), it.tree));
    let mut seen = BTreeMap::new();
    for (key, tree) in named.chain(own) {
        if seen.insert(key, tree).is_some_and(|other| other != tree) {
            errors
                .add(field, format!("`{}` is mounted with different digests; give it one", key.1));
        }
    }
}

pub(super) fn check_own_copies(spec: &RunSpec, errors: &mut Violations) {
    let over = spec.upgrade_strategy.maximum_over_capacity;
    if spec.has_own_copies() && !spec.is_on_every_agent && over > 0.0 {
        let error = format!(
            "must be 0 with `{COPY_PREFIX}`, since the old instance has to leave its folder first, got {over}"
        );
        errors.add("/upgradeStrategy/maximumOverCapacity", error);
    }
}
