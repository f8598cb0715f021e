//! Reads `zoo.cfg` and `myid`, the configuration files of a ZooKeeper server.
//!
//! These files list the members of the cluster and set the port for ZooKeeper clients.

mod options;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use host::address::Server;
use host::settings_file;

use self::options::ClientOptions;

/// The cluster configuration read from `zoo.cfg` and `myid`.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct ZooKeeperFiles {
    /// The `server.N` lines, each with its first port.
    pub(crate) servers: BTreeMap<u8, Server>,
    /// The N of this machine's `server.N` line.
    pub(crate) myid: Option<u8>,
    /// The servers that are marked `:observer`.
    pub(crate) observers: BTreeSet<u8>,
    clients: ClientOptions,
    /// The address on which each server accepts clients, as given after the semicolon in its `server.N` line.
    addresses: BTreeMap<u8, ClientOptions>,
}

/// Reads `etc/zookeeper/conf/zoo.cfg` below `root`, and then `myid` in the data directory that `zoo.cfg` names.
pub(super) fn read(
    root: &Path,
    problems: &mut Vec<String>,
    warnings: &mut Vec<String>,
) -> ZooKeeperFiles {
    let (path, mut files) = (root.join("etc/zookeeper/conf/zoo.cfg"), ZooKeeperFiles::default());
    let Some(text) = text_of(&path, problems) else { return files };
    let (mut folder, mut ignored) = (None, Vec::new());
    for (name, value) in settings_file::settings(&text).filter_map(setting) {
        if let Some(reason) = refusal(name, value) {
            // Keep the value out of the message, because it may be a password.
            problems.push(format!("`{name}` in {} cannot be honoured: {reason}", path.display()));
            continue;
        }
        let has_effect = match name.strip_prefix("server.") {
            Some(number) => files.add_server(number, value).map(|()| true),
            None if name == "dataDir" => {
                folder = Some(PathBuf::from(value));
                continue;
            }
            None => files.clients.set(name, value),
        };
        match has_effect {
            Ok(true) => {}
            Ok(false) => ignored.push(name),
            Err(problem) => {
                problems.push(format!("`{name}={value}` in {}: {problem}", path.display()))
            }
        }
    }
    if !ignored.is_empty() {
        warnings.push(format!(
            "these keys in {} have no effect: {}",
            path.display(),
            ignored.join(", ")
        ));
    }
    if !files.servers.is_empty() && files.servers.len() == files.observers.len() {
        problems
            .push(format!("{} lists only observers; add the servers that vote", path.display()));
    }
    files.clients.check(problems, warnings);
    // Read `myid` only if there are `server.N` lines. Without them it is meaningless, and packages install a
    // placeholder `myid` that contains no number.
    files.myid = folder.filter(|_| !files.servers.is_empty()).and_then(|folder| {
        let myid = root.join(folder.trim_prefix("/")).join("myid");
        own_number(&myid, &path, &files.servers, problems)
    });
    files
}

impl ZooKeeperFiles {
    /// The client port options of the master numbered `number`. An address or port in that master's `server.N` line
    /// overrides the global setting.
    pub(crate) fn options_of(&self, number: u64) -> ClientOptions {
        let own = u8::try_from(number).ok().and_then(|number| self.addresses.get(&number));
        let (own, all) = (own.cloned().unwrap_or_default(), self.clients.clone());
        ClientOptions { port: own.port.or(all.port), host: own.host.or(all.host), ..all }
    }

    fn add_server(&mut self, number: &str, value: &str) -> Result<(), String> {
        let (number, server) =
            server(number, value).ok_or("expected a line such as `server.1=10.0.0.1:2888:3888`")?;
        if self.servers.insert(number, server).is_some() {
            return Err("an earlier line has the same number; give each server its own".to_owned());
        }
        let (peer, address) = value.split_once(';').unwrap_or((value, ""));
        self.observers.extend(peer.ends_with(":observer").then_some(number));
        if !address.is_empty() {
            self.addresses.entry(number).or_default().set_address(address)?;
        }
        Ok(())
    }
}

pub(super) const NO_TLS_OR_SASL: &str = "the ZooKeeper port has neither TLS nor SASL; remove the setting, and protect the port with a firewall or close it with --client_port=0; --ssl_dir encrypts the traffic between masters";

/// If a setting requests an unsupported security feature, returns the reason for rejecting it; otherwise `None`.
pub(super) fn refusal(name: &str, value: &str) -> Option<&'static str> {
    const DIGESTS: &str = "the scheme `digest` is always on, and uses SHA-1; remove the setting";
    const LIMITS: &str =
        "only `maxClientCnxns` and `jute.maxbuffer` limit clients; remove the setting";
    let name = name.trim_start_matches("zookeeper.").to_ascii_lowercase();
    let prefixes =
        ["ssl", "secureclient", "authprovider", "kerberos", "jaas", "quorum.auth", "enforce.auth"];
    let parts = ["sasl", "portunification", "requireclientauth", "client.secure", "x509"];
    let is_tls_or_sasl = prefixes.iter().any(|prefix| name.starts_with(prefix))
        || parts.iter().any(|part| name.contains(part));
    let (harmless, reason) = match name.as_str() {
        "digestauthenticationprovider.enabled" => ("true", DIGESTS),
        "digestauthenticationprovider.digestalg" => ("SHA1", DIGESTS),
        "audit.enable" => ("false", "ZooKeeper requests are not audited; remove the setting"),
        "enforcequota" => ("false", LIMITS),
        "maxcnxns" | "connection_throttle_tokens" | "request_throttle_max_requests" => {
            ("0", LIMITS)
        }
        "allowsaslfailedclients" => ("true", NO_TLS_OR_SASL),
        _ if is_tls_or_sasl => ("false", NO_TLS_OR_SASL),
        _ => return None,
    };
    (!value.eq_ignore_ascii_case(harmless)).then_some(reason)
}

/// Splits a line into `name` and `value`. As in Java, a colon or a space can take the place of `=`.
fn setting(line: &str) -> Option<(&str, &str)> {
    let (name, rest) = line.split_at(line.find(['=', ':', ' ', '\t'])?);
    let rest = rest.trim_start();
    Some((name, rest.trim_prefix(['=', ':']).trim()))
}

/// ZooKeeper counts from 0, and masters from 1. The other servers keep their numbers.
fn master_number(server: u8) -> u8 {
    if server == 0 { u8::MAX } else { server }
}

fn server(number: &str, value: &str) -> Option<(u8, Server)> {
    let number = master_number(number.parse().ok()?);
    let (host, ports) = match value.strip_prefix('[') {
        Some(rest) => rest.split_once("]:")?,
        None => value.split_once(':')?,
    };
    let first = ports.split([':', ';']).next()?;
    let port = first.parse().ok()?;
    (!host.is_empty()).then(|| (number, Server { host: host.to_owned(), port }))
}

/// Reads `myid`, which must contain the number of a `server.N` line.
fn own_number(
    myid: &Path,
    config: &Path,
    servers: &BTreeMap<u8, Server>,
    problems: &mut Vec<String>,
) -> Option<u8> {
    let text = text_of(myid, problems)?;
    let text = settings_file::settings(&text).next().unwrap_or_default();
    problems.push(match text.parse::<u8>() {
        Ok(number) if servers.contains_key(&master_number(number)) => return Some(master_number(number)),
        Ok(number) => format!(
            "{} contains {number}, but there is no `server.{number}` in {}; both must name this machine",
            myid.display(),
            config.display(),
        ),
        Err(_) => format!("`{text}` in {}: expected a whole number from 0 to 255", myid.display()),
    });
    None
}

/// The text of a file that may be missing.
fn text_of(path: &Path, problems: &mut Vec<String>) -> Option<String> {
    if matches!(path.try_exists(), Ok(false)) {
        return None;
    }
    settings_file::properties(path).map_err(|problem| problems.push(problem)).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn comments_are_not_part_of_values() {
        let read = |text: &'static str| settings_file::settings(text).find_map(setting);
        // Unlike Ekiden, Apache ZooKeeper treats a trailing comment as part of the value.
        let line = "clientPort=2181                       #客户端连接端口";
        assert_eq!(read(line), Some(("clientPort", "2181")));
        assert_eq!(read("dataDir=/data/zoo#1"), Some(("dataDir", "/data/zoo#1")));
        assert_eq!(read("# dataDir=/data"), None);
    }

    #[test]
    fn every_zookeeper_server_line_format_is_parsed() {
        let host = |value| server("1", value).map(|server| server.1.host);
        assert_eq!(host("182.48.115.233:2888:3888").as_deref(), Some("182.48.115.233"));
        assert_eq!(host("master-1:2888:3888:participant;2181").as_deref(), Some("master-1"));
        assert_eq!(host("[::1]:2888:3888").as_deref(), Some("::1"));
        assert_eq!(host("master-1"), None);
        assert_eq!(server("0", "a:1:2").map(|server| server.0), Some(255));
        assert_eq!(server("256", "a:1:2"), None);
    }

    #[test]
    fn keys_take_effect_or_are_reported() {
        let root = tempfile::tempdir().unwrap();
        let folder = root.path().join("etc/zookeeper/conf");
        std::fs::create_dir_all(&folder).unwrap();
        let lines = [
            "tickTime=500 # remark",
            "maxSessionTimeout=-1",
            "maxClientCnxns=many",
            "jute.maxbuffer=0x1000000",
            "ssl.keyStore.password=secret",
            "secureClientPort=2281",
            "sessionRequireClientSASLAuth=true",
            "sslQuorum=false",
            "clientPort=2182",
            "server.1=a:1:2",
            "server.2=b:1:2:observer;[::1]:2183",
        ];
        std::fs::write(folder.join("zoo.cfg"), lines.join("\r\n")).unwrap();
        let (mut problems, mut warnings) = (Vec::new(), Vec::new());
        let files = read(root.path(), &mut problems, &mut warnings);
        let (first, second) = (files.options_of(1), files.options_of(2));
        assert_eq!(
            (first.port, second.port, second.host.as_deref()),
            (Some(2182), Some(2183), Some("::1"))
        );
        assert_eq!(
            (first.settings.timeouts().1.as_secs(), first.settings.max_packet_bytes),
            (10, 3 << 20)
        );
        assert!(problems[1].contains("neither TLS nor SASL") && !problems[1].contains("secret"));
        assert_eq!(files.observers, [2].into());
        assert!(
            problems.len() == 4 && problems[0].starts_with("`maxClientCnxns=many`"),
            "{problems:?}"
        );
        assert!(warnings[0].ends_with("no effect: sslQuorum") && warnings[1].contains("lowered"));
    }

    #[test]
    fn myid_must_match_a_server_line() {
        let root = tempfile::tempdir().unwrap();
        let put = |path: &str, text: &str| {
            let path = root.path().join(path);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text).unwrap();
        };
        let problems = || {
            let mut problems = Vec::new();
            read(root.path(), &mut problems, &mut Vec::new());
            problems
        };
        put("etc/zookeeper/conf/zoo.cfg", "dataDir=/data\n");
        put("data/myid", "replace this text\n");
        assert!(problems().is_empty());
        put("etc/zookeeper/conf/zoo.cfg", "dataDir=/data\nserver.2=master-2:2888:3888\n");
        assert!(problems()[0].contains("from 0 to 255"));
        put("data/myid", "1\n");
        assert!(problems()[0].contains("contains 1, but there is no `server.1`"));
        put("data/myid", "2\n");
        assert!(problems().is_empty());
        put(
            "etc/zookeeper/conf/zoo.cfg",
            "dataDir=/data\nserver.0=a:2888:3888\nserver.1=b:2888:3888\n",
        );
        put("data/myid", "0\n");
        let files = read(root.path(), &mut Vec::new(), &mut Vec::new());
        assert_eq!((files.myid, files.servers.len(), problems()), (Some(255), 2, Vec::new()));
    }
}
