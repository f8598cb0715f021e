//! `service.mounts`: the options of an app's volumes, by their paths in the container.

use std::collections::BTreeMap;

use model::mounting::MountOptions;

use crate::{RunSpec, Storage, Violations};

pub(super) fn check(all: &BTreeMap<String, MountOptions>, spec: &RunSpec, errors: &mut Violations) {
    errors.forbid(
        !all.is_empty() && !runs_in_engine(spec),
        "/service/mounts",
        "needs a container of the type DOCKER, without a custom executor",
    );
    let volumes = BTreeMap::from_iter(spec.volumes().map(|it| (&it.container_path, &it.storage)));
    for (path, options) in all {
        let problem = match volumes.get(path).filter(|_| path.starts_with('/')) {
            None => {
                Some("is no absolute `containerPath` of a volume; rename or remove it here too")
            }
            Some(storage) => misfit(options, storage),
        };
        if let Some(problem) = problem {
            errors.add("/service/mounts", format!("`{path}` {problem}"));
        }
    }
}

/// Whether the task is one container of the Docker Engine.
pub(super) fn runs_in_engine(spec: &RunSpec) -> bool {
    spec.is_docker() && spec.executor().is_none()
}

/// Only operators may mount the machine's paths, so they alone get the options for those.
fn misfit(options: &MountOptions, storage: &Storage) -> Option<&'static str> {
    let MountOptions { subpath, create_subpath, no_copy, must_exist, propagation, relabel: _ } =
        options;
    let is_volume = matches!(storage, Storage::Named(_) | Storage::External(_));
    let is_of_machine = matches!(storage, Storage::Host(path) if path.starts_with('/'));
    if (subpath.is_some() || *no_copy) && !is_volume {
        Some("is no named or external volume, which `subpath` and `noCopy` need")
    } else if *create_subpath && subpath.is_none() {
        Some("has no `subpath`, which `createSubpath` needs")
    } else if (propagation.is_some() || *must_exist) && !is_of_machine {
        Some("has no absolute `hostPath`, which `propagation` and `mustExist` need")
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use crate::RunSpec;

    fn refusal(service: Value) -> Option<String> {
        let volumes = json!([
            {"containerPath": "/v", "hostPath": "volume:v", "mode": "RW"},
            {"containerPath": "/h", "hostPath": "/srv", "mode": "RW"},
        ]);
        let container = json!({"type": "DOCKER", "docker": {"image": "i"}, "volumes": volumes});
        let app = json!({"id": "/g/a", "container": container, "service": service});
        RunSpec::parse(serde_json::from_value(app).unwrap()).err().map(|it| it.explained())
    }

    #[test]
    fn each_option_of_a_mount_needs_its_kind_of_volume() {
        let fitting = json!({"/v": {"subpath": "a/b"}, "/h": {"propagation": "rslave"}});
        assert_eq!(refusal(json!({"mounts": fitting})), None);
        for (mounts, words) in [
            (json!({"/x": {"noCopy": true}}), "`/x` is no absolute `containerPath`"),
            (json!({"/h": {"subpath": "a"}}), "no named or external volume"),
            (json!({"/v": {"propagation": "rshared"}}), "no absolute `hostPath`"),
            (json!({"/v": {"createSubpath": true}}), "has no `subpath`"),
            (json!({"/v": {"subpath": "../other"}}), "within the volume"),
        ] {
            let refusal = refusal(json!({"mounts": mounts})).unwrap();
            assert!(refusal.contains(words), "{refusal}");
        }
    }

    #[test]
    fn a_hook_needs_a_command_and_cannot_ask_for_privileges() {
        let of = |hook: Value| refusal(json!({"hooks": {"preStop": [hook]}}));
        assert_eq!(of(json!({"command": ["sync"], "user": "root"})), None);
        assert!(of(json!({"command": []})).unwrap().contains("needs a program"));
        assert!(of(json!({"command": ["a"], "privileged": true})).unwrap().contains("privileged"));
        assert!(of(json!({"command": ["a".repeat(70_000)]})).unwrap().contains("65536"));
    }
}
