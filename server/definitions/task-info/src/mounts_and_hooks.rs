//! The labels that tell an agent about `service.mounts` and `service.hooks`.

use std::collections::BTreeMap;

use model::copying::encode;
use model::hooks::{self, Hooks};
use model::mounting::{self, Mounting};
use run_spec::RunSpec;

/// Labels of the definition with the same names are dropped, since nobody has checked them.
pub(super) fn label(spec: &RunSpec, labels: &mut BTreeMap<String, String>) {
    labels.remove(mounting::LABEL);
    labels.remove(hooks::LABEL);
    let Some(service) = spec.service() else { return };
    let mut add = |name: &str, json: &[u8]| {
        labels.insert(name.to_owned(), String::from_utf8_lossy(json).into_owned());
    };
    let mounting = Mounting {
        closes_new_volumes: service.docker_defaults && spec.volumes().next().is_some(),
        options: service.mounts.clone(),
    };
    if mounting != Mounting::default() {
        add(mounting::LABEL, &encode(&mounting));
    }
    if service.hooks != Hooks::default() {
        add(hooks::LABEL, &encode(&service.hooks));
    }
}
