//! The environment variables of a task.
//!
//! In increasing order of precedence: the generated variables that describe the app and task, the generated `HOST` and
//! port variables, and the app's own `env`. `--env_vars_prefix` applies only to `HOST` and the port variables.

use std::collections::BTreeMap;

use crate::effect::Launch;
use crate::instance::Run;
use crate::matching::ports;
use crate::run_spec::RunSpec;

/// A label becomes an environment variable only if its value is shorter than this. As in the original Marathon, the
/// length is in UTF-16 code units.
const MAX_LABEL_VALUE: usize = 512;
/// A label becomes an environment variable only if its name is shorter than this: 512 minus the length of
/// `MARATHON_APP_LABEL_`.
const MAX_LABEL_NAME: usize = 493;

/// A task's environment variables, keyed by name. Variables that come from secrets are excluded.
pub(crate) fn variables(launch: &Launch, run: &Run) -> BTreeMap<String, String> {
    let spec = &launch.definition.spec;
    let mut variables = context(launch, run);
    let mut host_and_ports = BTreeMap::from([("HOST".to_owned(), run.host.to_string())]);
    add_ports(&mut host_and_ports, spec, &ports::effective(spec.networking(), run));
    let prefix = &launch.env_vars_prefix;
    variables
        .extend(host_and_ports.into_iter().map(|(name, value)| (format!("{prefix}{name}"), value)));
    variables.extend(spec.env().iter().map(|(name, value)| (name.clone(), value.clone())));
    for secret in &spec.secrets().variables {
        variables.remove(&secret.target);
    }
    variables
}

fn context(launch: &Launch, run: &Run) -> BTreeMap<String, String> {
    let spec = &launch.definition.spec;
    // Whole numbers keep their `.0`, as in `32.0`.
    let double = |amount: model::Scalar| format!("{:?}", amount.to_f64());
    let mut variables: BTreeMap<String, String> = [
        ("MESOS_TASK_ID", run.lead().to_string()),
        ("MARATHON_APP_ID", spec.id().to_string()),
        ("MARATHON_APP_VERSION", launch.definition.version.to_string()),
        ("MARATHON_APP_RESOURCE_CPUS", double(spec.cpus())),
        ("MARATHON_APP_RESOURCE_MEM", double(spec.mem())),
        ("MARATHON_APP_RESOURCE_DISK", double(spec.disk())),
        ("MARATHON_APP_RESOURCE_GPUS", "0".to_owned()),
        ("MARATHON_APP_ENFORCE_GROUP_ROLE", "FALSE".to_owned()),
    ]
    .into_iter()
    .map(|(name, value)| (name.to_owned(), value))
    .collect();
    if let Some(docker) = spec.docker() {
        variables.insert("MARATHON_APP_DOCKER_IMAGE".to_owned(), docker.image.clone());
    }
    let length = |text: &str| text.encode_utf16().count();
    let fits =
        |name: &str, value: &str| length(name) < MAX_LABEL_NAME && length(value) < MAX_LABEL_VALUE;
    let labels = spec.labels().iter().filter(|(name, value)| fits(name, value));
    // If several label names map to the same variable, the last one wins.
    let labels: BTreeMap<String, &String> =
        labels.map(|(name, value)| (sanitised(name), value)).collect();
    let names: Vec<&str> = labels.keys().map(String::as_str).collect();
    variables.insert("MARATHON_APP_LABELS".to_owned(), names.join(" "));
    for (name, value) in labels {
        variables.insert(format!("MARATHON_APP_LABEL_{name}"), value.clone());
    }
    variables
}

/// Converts to upper case and replaces each run of characters other than letters, digits and `_` with one `_`.
fn sanitised(name: &str) -> String {
    let mut clean = String::with_capacity(name.len());
    let mut in_run = false;
    for c in name.chars() {
        let is_kept = c.is_ascii_alphanumeric() || c == '_';
        if is_kept {
            clean.push(c.to_ascii_uppercase());
        } else if !in_run {
            clean.push('_');
        }
        in_run = !is_kept;
    }
    clean
}

fn add_ports(variables: &mut BTreeMap<String, String>, spec: &RunSpec, ports: &[u16]) {
    let Some(first) = ports.first() else { return };
    for (index, ((number, name), port)) in
        spec.networking().declared_ports().into_iter().zip(ports).enumerate()
    {
        let value = port.to_string();
        variables.insert(format!("PORT{index}"), value.clone());
        let number = if number == 0 { *port } else { number };
        variables.insert(format!("PORT_{number}"), value.clone());
        if let Some(name) = name {
            variables.insert(format!("PORT_{}", name.to_uppercase()), value);
        }
    }
    variables.insert("PORT".to_owned(), first.to_string());
    let all: Vec<String> = ports.iter().map(ToString::to_string).collect();
    variables.insert("PORTS".to_owned(), all.join(","));
}
