//! Rewrites a `docker run` line as a compose file with one service.

use serde_json::{Map, Value, json};

use crate::Problem;
use crate::service::options::{OPTIONS, Shape};

const SHORT: [(char, &str); 14] = [
    ('c', "cpu-shares"),
    ('d', "detach"),
    ('e', "env"),
    ('h', "hostname"),
    ('i', "interactive"),
    ('l', "label"),
    ('m', "memory"),
    ('p', "publish"),
    ('P', "publish-all"),
    ('q', "quiet"),
    ('t', "tty"),
    ('u', "user"),
    ('v', "volume"),
    ('w', "workdir"),
];
/// The options beside [`OPTIONS`], in the same form. Those that a service lacks end in a warning.
const MORE: [(&str, &str, Shape); 31] = [
    ("container_name", "name", Shape::One),
    ("cpus", "cpus", Shape::One),
    ("entrypoint", "entrypoint", Shape::List),
    ("env_file", "env-file", Shape::List),
    ("environment", "env", Shape::List),
    ("extra_hosts", "add-host", Shape::List),
    ("healthcheck.disable", "no-healthcheck", Shape::Switch),
    ("healthcheck.interval", "health-interval", Shape::One),
    ("healthcheck.retries", "health-retries", Shape::One),
    ("healthcheck.start_period", "health-start-period", Shape::One),
    ("healthcheck.test", "health-cmd", Shape::One),
    ("healthcheck.timeout", "health-timeout", Shape::One),
    ("ip", "ip", Shape::One),
    ("link", "link", Shape::List),
    ("mem_limit", "memory", Shape::One),
    ("mem_reservation", "memory-reservation", Shape::One),
    ("network_mode", "net", Shape::One),
    ("network_mode", "network", Shape::One),
    ("network-alias", "network-alias", Shape::List),
    ("ports", "publish", Shape::List),
    ("privileged", "privileged", Shape::Switch),
    ("publish-all", "publish-all", Shape::Switch),
    ("pull_policy", "pull", Shape::One),
    ("restart", "restart", Shape::One),
    ("stop_grace_period", "stop-timeout", Shape::One),
    ("volumes", "mount", Shape::List),
    ("volumes", "volume", Shape::List),
    ("volumes_from", "volumes-from", Shape::List),
    ("x-detach", "detach", Shape::Switch),
    ("x-quiet", "quiet", Shape::Switch),
    ("x-rm", "rm", Shape::Switch),
];

/// `None` if `text` is no such line.
pub(crate) fn as_compose(text: &str) -> Result<Option<String>, Problem> {
    let Some(arguments) = wire::compose::run_arguments(text) else { return Ok(None) };
    let mut words =
        shlex::split(&for_interpolation(arguments)?).ok_or(Problem::OpenQuote)?.into_iter();
    let mut service = json!({});
    let image = loop {
        let word = words.next().ok_or(Problem::NoImage)?;
        if let Some(long) = word.strip_prefix("--") {
            let (name, value) = long.split_once('=').unzip();
            set(&mut service, name.unwrap_or(long), value, &mut words)?;
        } else if let Some(letters) = word.strip_prefix('-') {
            set_short(&mut service, letters, &mut words)?;
        } else if word.is_ascii() {
            break word;
        } else {
            // Word processors turn `-` into a dash.
            return Err(Problem::UnknownOption(word));
        }
    };
    // Somebody who waits for a container and discards it means it to end.
    if service["x-rm"] == "true" && service["x-detach"].is_null() {
        service["restart"] = "no".into();
    }
    let repository = image.rsplit('/').next().and_then(|it| it.split([':', '@']).next());
    let name = service["container_name"].as_str().or(repository).unwrap_or_default().to_owned();
    (service["image"], service["command"]) = (image.into(), words.collect());
    Ok(Some(json!({"services": {name: service}}).to_string()))
}

/// Joins the lines, and doubles each `$` that a shell would not expand. Refuses what only a shell could do.
fn for_interpolation(text: &str) -> Result<String, Problem> {
    let joined =
        Vec::from_iter(text.trim().lines().map(str::trim_end)).join("\n").replace("\\\n", "");
    let text = joined.replace("$(pwd)", "${PWD}").replace("`pwd`", "${PWD}");
    let (mut rest, mut line, mut quote) = (text.chars().peekable(), String::new(), None);
    while let Some(next) = rest.next() {
        line.push(next);
        match (quote, next) {
            (None, '"' | '\'') => quote = Some(next),
            (Some(open), _) if open == next => quote = None,
            (Some('\''), '$') => line.push('$'),
            (Some('\''), _) => {}
            (_, '\\') if rest.next_if_eq(&'$').is_some() => line += "$$",
            (_, '\\') => line.extend(rest.next()),
            (_, '$') if rest.peek() == Some(&'(') => return Err(Problem::NeedsShell),
            (_, '`') | (None, ';' | '&' | '|' | '<' | '>' | '\n') => {
                return Err(Problem::NeedsShell);
            }
            _ => {}
        }
    }
    Ok(line)
}

fn find(option: &str) -> Option<(&'static str, Shape)> {
    OPTIONS.iter().chain(&MORE).find(|it| it.1 == option).map(|it| (it.0, it.2))
}

/// Reads `it` of `-it`, or `p80:80` of `-p80:80`.
fn set_short(
    service: &mut Value,
    letters: &str,
    words: &mut impl Iterator<Item = String>,
) -> Result<(), Problem> {
    let mut letters = letters.chars();
    while let Some(letter) = letters.next() {
        let (_, option) = SHORT
            .iter()
            .find(|it| it.0 == letter)
            .ok_or(Problem::UnknownOption(format!("-{letter}")))?;
        if find(option).is_some_and(|(_, shape)| shape != Shape::Switch) {
            let attached =
                Some(letters.as_str().trim_start_matches('=')).filter(|it| !it.is_empty());
            return set(service, option, attached, words);
        }
        set(service, option, None, words)?;
    }
    Ok(())
}

fn set(
    service: &mut Value,
    option: &str,
    attached: Option<&str>,
    words: &mut impl Iterator<Item = String>,
) -> Result<(), Problem> {
    let unknown = || Problem::UnknownOption(format!("--{option}"));
    let (key, shape) = find(option).ok_or_else(unknown)?;
    let text = attached.or((shape == Shape::Switch).then_some("true")).map(str::to_owned);
    let text = text.or_else(|| words.next()).ok_or_else(unknown)?;
    let value = match option {
        "env-file" => json!({"path": text, "format": "raw"}),
        "mount" => mount(&text),
        "stop-timeout" => json!(text + "s"),
        _ => json!(text),
    };
    match (key.split('.').fold(service, |parent, name| &mut parent[name]), shape) {
        (slot, Shape::One | Shape::Switch) => *slot = value,
        (Value::Array(items), _) => items.push(value),
        (slot, _) => *slot = json!([value]),
    }
    Ok(())
}

fn mount(text: &str) -> Value {
    let members = text.split(',').map(|it| match it.split_once('=').unwrap_or((it, "true")) {
        ("src", value) => ("source".to_owned(), json!(value)),
        ("dst" | "destination", value) => ("target".to_owned(), json!(value)),
        ("ro" | "readonly", value) => ("read_only".to_owned(), json!(value)),
        ("volume-subpath", value) => ("volume".to_owned(), json!({"subpath": value})),
        (name, value) => (name.to_owned(), json!(value)),
    });
    Map::from_iter(members).into()
}
