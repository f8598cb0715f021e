//! The labels that tell an agent about `service.mounts` and `service.hooks`.

use std::collections::BTreeMap;

use model::copying::encode;
use model::hooks::Hooks;
use model::mounting::Mounting;
use model::protocol::OwnLabel;
use run_spec::RunSpec;

pub(super) fn label(spec: &RunSpec, labels: &mut BTreeMap<String, String>) {
    let Some(service) = spec.service() else { return };
    let mut add = |name: &str, json: &[u8]| {
        labels.insert(name.to_owned(), String::from_utf8_lossy(json).into_owned());
    };
    let mounting = Mounting {
        closes_new_volumes: service.docker_defaults && spec.volumes().next().is_some(),
        options: service.mounts.clone(),
    };
    if mounting != Mounting::default() {
        add(OwnLabel::Mounts.key(), &encode(&mounting));
    }
    if service.hooks != Hooks::default() {
        add(OwnLabel::Hooks.key(), &encode(&service.hooks));
    }
}
