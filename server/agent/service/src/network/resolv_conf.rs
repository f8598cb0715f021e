//! The `/etc/resolv.conf` of a container that asks the agents directly, and not through the engine.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;

use agent_core::engine_options::EngineOptions;
use agent_core::network::{OWN_RESOLV_CONF, RESOLV_CONF};
use agent_core::{LaunchFailure, Spec};
use tokio::fs;

/// musl asks all servers at once, so each further one repeats every lookup.
const MAX_SERVERS: usize = 2;

/// Writes the file, if the core has given the container one. `folder` is that of its secrets.
pub(crate) async fn write(folder: &Path, spec: &Spec) -> Result<(), LaunchFailure> {
    let (Spec::Docker(spec), path) = (spec, folder.join(OWN_RESOLV_CONF)) else { return Ok(()) };
    if spec.volumes.iter().all(|it| Path::new(&it.source) != path) {
        return Ok(());
    }
    let of_machine = fs::read_to_string(RESOLV_CONF).await.unwrap_or_default();
    let written = async {
        fs::DirBuilder::new().recursive(true).mode(0o700).create(folder).await?;
        fs::write(&path, text(&spec.options, &of_machine)).await?;
        fs::set_permissions(&path, Permissions::from_mode(0o644)).await
    };
    written.await.map_err(|error| {
        LaunchFailure::Failed(format!("could not write `{}`: {error}", path.display()))
    })
}

/// As under Docker, the machine's domains and options count where the container has none.
fn text(options: &EngineOptions, of_machine: &str) -> String {
    let words = |key: &str, own: &[String]| {
        let theirs = of_machine.lines().filter_map(|it| it.strip_prefix(key)).next_back();
        let all =
            if own.is_empty() { theirs.unwrap_or_default().to_owned() } else { own.join(" ") };
        Vec::from_iter(all.split_whitespace().filter(|it| *it != ".").map(str::to_owned))
    };
    let (domains, mut flags) =
        (words("search", &options.dns_search), words("options", &options.dns_options));
    // Our second server is a spare, and a service's name comes before the same one in a domain.
    flags.retain(|it| {
        it != "rotate" && !(options.dns_options.is_empty() && it.starts_with("ndots:"))
    });
    if !flags.iter().any(|it| it.starts_with("ndots:")) {
        flags.push("ndots:0".to_owned());
    }
    let mut text = String::from_iter(
        options.dns.iter().take(MAX_SERVERS).map(|it| format!("nameserver {it}\n")),
    );
    if !domains.is_empty() {
        text += &format!("search {}\n", domains.join(" "));
    }
    text + &format!("options {}\n", flags.join(" "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_machines_domains_and_options_count_unless_the_container_has_its_own() {
        let machine = "nameserver 127.0.0.53\nsearch lan\noptions edns0 ndots:5 rotate\n";
        let dns = ["10.80.0.1", "10.80.0.2", "10.80.0.3"].map(str::to_owned).into();
        let mut options = EngineOptions { dns, ..EngineOptions::default() };
        let servers = "nameserver 10.80.0.1\nnameserver 10.80.0.2\n";
        assert_eq!(
            text(&options, machine),
            format!("{servers}search lan\noptions edns0 ndots:0\n")
        );
        (options.dns_search, options.dns_options) = (vec![".".into()], vec!["ndots:2".into()]);
        assert_eq!(text(&options, machine), format!("{servers}options ndots:2\n"));
    }
}
