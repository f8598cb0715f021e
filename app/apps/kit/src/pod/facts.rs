//! Reads a pod's JSON for people. Whatever is missing or has the wrong type is left out.

use console_data::shortened;
use kit::boot::Lang;
use kit::i18n::attention::named_amount;
use serde_json::Value;

use crate::i18n::AppWords;
use crate::i18n::FormWords;
use crate::i18n::InstanceWords;
use crate::i18n::PodWords;

/// Labels and their values, which have one line for each entry.
pub type Facts = Vec<(&'static str, String)>;

/// The members that come first in the text of a pod, in this order.
const FIRST: [&str; 8] =
    ["id", "name", "kind", "image", "exec", "resources", "scaling", "containers"];

pub(super) fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

fn text(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}

fn join(parts: impl IntoIterator<Item = String>, between: &str) -> String {
    parts.into_iter().filter(|it| !it.is_empty()).collect::<Vec<_>>().join(between)
}

fn lines(list: &Value, line: impl Fn(&Value) -> String) -> String {
    join(items(list).map(line), "\n")
}

/// Variables or labels. A variable with a secret reads "$DB ← /shop/db".
fn pairs(pod: &Value, members: &Value) -> String {
    let line = |(name, value): (&String, &Value)| match value.get("secret") {
        Some(secret) => format!("${name} ← {}", source(pod, secret)),
        None => format!("{name}={}", shortened(&text(value))),
    };
    join(members.as_object().into_iter().flatten().map(line), "\n")
}

fn source(pod: &Value, secret: &Value) -> String {
    text(&pod["secrets"][text(secret)]["source"])
}

/// What all containers share.
pub fn of_pod(lang: Lang, pod: &Value) -> Facts {
    let (words, form) = (AppWords::of(lang), FormWords::of(lang));
    let constraint =
        |it: &Value| join(["fieldName", "operator", "value"].map(|key| text(&it[key])), ":");
    vec![
        (words.id, text(&pod["id"])),
        (words.instances, text(&pod["scaling"]["instances"])),
        (InstanceWords::of(lang).role, text(&pod["role"])),
        (words.constraints, lines(&pod["scheduling"]["placement"]["constraints"], constraint)),
        (words.labels, pairs(pod, &pod["labels"])),
        (words.environment, pairs(pod, &pod["environment"])),
        (
            words.network,
            lines(&pod["networks"], |it| join([text(&it["mode"]), text(&it["name"])], " ")),
        ),
        (form.executor, resources(lang, &pod["executorResources"])),
    ]
}

/// The settings that a container has. Variables are among the details, because they may hold passwords.
pub(super) fn of_container(lang: Lang, pod: &Value, container: &Value, has_details: bool) -> Facts {
    let (words, form, own) = (AppWords::of(lang), FormWords::of(lang), PodWords::of(lang));
    let mut facts = vec![
        (words.image, text(&container["image"]["id"])),
        (words.command, command(&container["exec"])),
        (own.resources, resources(lang, &container["resources"])),
        (words.ports, lines(&container["endpoints"], endpoint)),
        (form.health_checks, health_check(&container["healthCheck"])),
        (form.volumes, lines(&container["volumeMounts"], |it| mount(lang, pod, it))),
    ];
    if has_details {
        facts.extend([
            (own.limits, pairs(pod, &container["resourceLimits"])),
            (words.environment, pairs(pod, &container["environment"])),
            (words.labels, pairs(pod, &container["labels"])),
            (own.pull_secret, source(pod, &container["image"]["pullConfig"]["secret"])),
        ]);
    }
    facts.retain(|(_, value)| !value.is_empty());
    facts
}

fn command(exec: &Value) -> String {
    let command = &exec["command"];
    join([text(&command["shell"])].into_iter().chain(items(&command["argv"]).map(text)), " ")
}

fn resources(lang: Lang, amounts: &Value) -> String {
    let amount =
        |name: &str| Some(named_amount(lang, name, amounts[name].as_f64().filter(|it| *it > 0.0)?));
    join(["cpus", "mem", "disk", "gpus"].into_iter().filter_map(amount), " · ")
}

/// "http: containerPort 80, hostPort 0, tcp".
fn endpoint(endpoint: &Value) -> String {
    let port = |name: &str| Some(format!("{name} {}", endpoint[name].as_u64()?));
    let ports = ["containerPort", "hostPort", "servicePort"].into_iter().filter_map(port);
    join(
        [text(&endpoint["name"]), join(ports.chain(items(&endpoint["protocol"]).map(text)), ", ")],
        ": ",
    )
}

/// "HTTP http /health", where the second word names the endpoint.
fn health_check(check: &Value) -> String {
    let probe = |kind: &str| {
        let probe = check.get(kind)?;
        Some(join([kind.to_uppercase(), text(&probe["endpoint"]), text(&probe["path"])], " "))
    };
    probe("http").or_else(|| probe("tcp")).unwrap_or_else(|| command(&check["exec"]))
}

/// "/srv ← pages: Shared folder RW".
fn mount(lang: Lang, pod: &Value, mount: &Value) -> String {
    let volume = items(&pod["volumes"]).find(|it| it["name"] == mount["name"]);
    let source = volume.map(|it| match (it.get("host"), it.get("secret"), it.get("persistent")) {
        (Some(path), ..) => text(path),
        (_, Some(secret), _) => source(pod, secret),
        (.., Some(own)) => {
            format!("{} ({} MiB)", FormWords::of(lang).persistent_volume, text(&own["size"]))
        }
        (None, None, None) => PodWords::of(lang).ephemeral.to_owned(),
    });
    let is_secret = volume.is_some_and(|it| it.get("secret").is_some());
    let mode = if mount["readOnly"] == true || is_secret { "RO" } else { "RW" };
    let source = join([text(&mount["name"])].into_iter().chain(source), ": ");
    format!("{} ← {source} {mode}", text(&mount["mountPath"]))
}

/// JSON on one line, with what names a thing before what describes it, and the rest by the alphabet.
///
/// A [`Value`] keeps the order of its members on the server but not in the browser, and both must render the same.
pub fn ordered(value: &Value) -> String {
    match value {
        Value::Array(items) => format!("[{}]", join(items.iter().map(ordered), ",")),
        Value::Object(members) => {
            let rank = |name: &str| FIRST.iter().position(|it| *it == name).unwrap_or(FIRST.len());
            let mut all = Vec::from_iter(members);
            all.sort_by_key(|(name, _)| (rank(name), *name));
            let all = all
                .into_iter()
                .map(|(name, value)| format!("{}:{}", Value::from(name.as_str()), ordered(value)));
            format!("{{{}}}", join(all, ","))
        }
        other => other.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_container_is_shown_with_what_its_mounts_and_variables_refer_to() {
        let container = json!({
            "exec": {"command": {"argv": ["sh", "run"]}},
            "resources": {"cpus": 0.5, "mem": 32, "disk": 0, "gpus": 1},
            "endpoints": [{"name": "http", "containerPort": 80, "protocol": ["tcp"]}],
            "healthCheck": {"http": {"endpoint": "http", "path": "/up"}},
            "volumeMounts": [{"name": "a", "mountPath": "/a"}, {"name": "b", "mountPath": "/b", "readOnly": true}, {"name": "c", "mountPath": "/c"}],
            "environment": {"DB": {"secret": "db"}},
        });
        let pod = json!({"volumes": [{"name": "a"}, {"name": "b", "host": "/srv"}, {"name": "c", "secret": "db"}], "secrets": {"db": {"source": "/db"}}});
        let values: Vec<_> =
            of_container(Lang::En, &pod, &container, true).into_iter().map(|it| it.1).collect();
        assert_eq!(
            values,
            [
                "sh run",
                "0.5 CPUs · 32 MiB of memory · 1 GPU",
                "http: containerPort 80, tcp",
                "HTTP http /up",
                "/a ← a: Shared folder RW\n/b ← b: /srv RO\n/c ← c: /db RO",
                "$DB ← /db"
            ]
        );
        assert_eq!(
            of_container(Lang::En, &json!(1), &json!({"endpoints": 7, "image": []}), true),
            []
        );
    }

    #[test]
    fn names_come_first_in_the_text() {
        let pod = json!({"containers": [{"endpoints": [], "name": "a\""}], "id": "/p", "labels": {"z": "", "": ""}});
        assert_eq!(
            ordered(&pod),
            r#"{"id":"/p","containers":[{"name":"a\"","endpoints":[]}],"labels":{"":"","z":""}}"#
        );
    }
}
