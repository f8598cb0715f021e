//! The container's network mode, in both the current format (`networks`) and the Marathon 1.4 format.

use serde_json::Value;

use crate::json::{parse, remove, set, value_at};

const LEGACY_PATH: [&str; 3] = ["container", "docker", "network"];

/// Returns the network mode (`host`, `bridge` or `user`) and the network's name.
pub(super) fn read(text: &str) -> (String, String) {
    let first = value_at(text, &["networks"]).and_then(|networks| networks.get(0).cloned());
    let text_of = |name| first.as_ref()?.get(name)?.as_str().map(str::to_owned);
    let old = match value_at(text, &LEGACY_PATH) {
        Some(Value::String(network)) => Some(network.to_lowercase()),
        _ => None,
    };
    let name = text_of("name").or_else(|| {
        let name = value_at(text, &["ipAddress", "networkName"])?;
        name.as_str().map(str::to_owned)
    });
    let mode = match (old, first.is_some()) {
        (Some(old), _) => old,
        // Compat: a network without a mode is a container network.
        (None, true) => match text_of("mode").as_deref() {
            Some("host") => "host",
            Some("container/bridge") => "bridge",
            Some(_) | None => "user",
        }
        .to_owned(),
        (None, false) => if name.is_some() { "user" } else { "host" }.to_owned(),
    };
    (mode, name.unwrap_or_default())
}

/// Returns the definition with its network replaced. An old-format definition stays in that format if possible.
pub(super) fn write(text: &str, mode: &str, name: &str) -> Option<String> {
    let is_old = value_at(text, &LEGACY_PATH).is_some() && value_at(text, &["networks"]).is_none();
    if is_old && mode != "user" {
        let without = remove(text, &["ipAddress"]);
        return set(
            without.as_deref().unwrap_or(text),
            &LEGACY_PATH,
            &quoted(&mode.to_uppercase()),
        );
    }
    let mut text = text.to_owned();
    for keys in [LEGACY_PATH.as_slice(), &["ipAddress"]] {
        text = remove(&text, keys).unwrap_or(text);
    }
    let is_same_mode = read(&text).0 == mode;
    let root = parse(&text)?;
    let first = root.at(&["networks"]).and_then(|networks| networks.items().first());
    // Keep the existing network's labels only if the network mode is unchanged.
    let kept = first.filter(|_| is_same_mode).map(|first| text[first.span.clone()].to_owned());
    let marathon_mode = match mode {
        "host" => "host",
        "bridge" => "container/bridge",
        _ => "container",
    };
    let mut network =
        set(&kept.unwrap_or_else(|| "{}".to_owned()), &["mode"], &quoted(marathon_mode))?;
    if mode == "user" && !name.is_empty() {
        network = set(&network, &["name"], &quoted(name))?;
    } else {
        network = remove(&network, &["name"]).unwrap_or(network);
    }
    set(&text, &["networks"], &format!("[{network}]"))
}

fn quoted(text: &str) -> String {
    Value::from(text).to_string()
}
