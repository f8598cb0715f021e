//! Reads `zoo.cfg` and `myid`, the configuration files of a ZooKeeper server.
//!
//! The master replaces the ZooKeeper ensemble, so these files matter only for the members of the cluster. Their
//! time-outs, limits and directories are ignored.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::{Server, file};

/// What the files say about the cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct ZooKeeperFiles {
    /// The `server.N` lines, each with its first port.
    pub(crate) servers: BTreeMap<u8, Server>,
    /// The number of this machine's line.
    pub(crate) myid: Option<u8>,
}

/// Reads `etc/zookeeper/conf/zoo.cfg` below `root`, and `myid` in its data directory.
pub(super) fn read(root: &Path, problems: &mut Vec<String>) -> ZooKeeperFiles {
    let path = root.join("etc/zookeeper/conf/zoo.cfg");
    let Some(text) = text_of(&path, problems) else { return ZooKeeperFiles::default() };
    let mut servers = BTreeMap::new();
    let mut folder = None;
    for (name, value) in file::settings(&text).filter_map(setting) {
        if name == "dataDir" {
            folder = Some(PathBuf::from(value));
        }
        let Some(number) = name.strip_prefix("server.") else { continue };
        let problem = match server(number, value) {
            None => "expected a line such as `server.1=10.0.0.1:2888:3888`",
            Some(_) if value.contains(":observer") => {
                "observers are not supported; remove the line"
            }
            Some((number, server)) => match servers.insert(number, server) {
                Some(_) => "an earlier line has the same number; give each server its own",
                None => continue,
            },
        };
        problems.push(format!("`{name}={value}` in {}: {problem}", path.display()));
    }
    // Without a `server.N` line the number has no meaning, and packages install a file that contains no number.
    let myid = folder.filter(|_| !servers.is_empty()).and_then(|folder| {
        let myid = root.join(folder.strip_prefix("/").unwrap_or(&folder)).join("myid");
        own_number(&myid, &path, &servers, problems)
    });
    ZooKeeperFiles { servers, myid }
}

/// Splits a line into `name` and `value`.
fn setting(line: &str) -> Option<(&str, &str)> {
    let (name, value) = line.split_once('=')?;
    Some((name.trim(), value.trim()))
}

fn server(number: &str, value: &str) -> Option<(u8, Server)> {
    let number = number.parse().ok().filter(|number| *number > 0)?;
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
    let text = file::settings(&text).next().unwrap_or_default();
    problems.push(match text.parse::<u8>() {
        Ok(number) if servers.contains_key(&number) => return Some(number),
        Ok(number @ 1..) => format!(
            "{} contains {number}, but there is no `server.{number}` in {}; both must name this machine",
            myid.display(),
            config.display(),
        ),
        Ok(0) | Err(_) => format!("`{text}` in {}: expected a whole number from 1 to 255", myid.display()),
    });
    None
}

/// The text of a file that may be missing.
fn text_of(path: &Path, problems: &mut Vec<String>) -> Option<String> {
    if matches!(path.try_exists(), Ok(false)) {
        return None;
    }
    file::text(path).map_err(|problem| problems.push(problem)).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn remarks_are_no_part_of_values() {
        let read = |text: &'static str| file::settings(text).find_map(setting);
        // ZooKeeper itself treats the comment as part of the value.
        let line = "clientPort=2181                       #客户端连接端口";
        assert_eq!(read(line), Some(("clientPort", "2181")));
        assert_eq!(read("dataDir=/data/zoo#1"), Some(("dataDir", "/data/zoo#1")));
        assert_eq!(read("# dataDir=/data"), None);
    }

    #[test]
    fn servers_are_read_in_each_form_of_the_original() {
        let host = |value| server("1", value).map(|server| server.1.host);
        assert_eq!(host("182.48.115.233:2888:3888").as_deref(), Some("182.48.115.233"));
        assert_eq!(host("master-1:2888:3888:participant;2181").as_deref(), Some("master-1"));
        assert_eq!(host("[::1]:2888:3888").as_deref(), Some("::1"));
        assert_eq!(host("master-1"), None);
        assert_eq!(server("0", "a:1:2"), None);
        assert_eq!(server("256", "a:1:2"), None);
    }

    #[test]
    fn the_number_of_this_machine_is_the_one_of_its_line() {
        let root = tempfile::tempdir().unwrap();
        let put = |path: &str, text: &str| {
            let path = root.path().join(path);
            std::fs::create_dir_all(path.parent().unwrap()).unwrap();
            std::fs::write(path, text).unwrap();
        };
        let problems = || {
            let mut problems = Vec::new();
            read(root.path(), &mut problems);
            problems
        };
        put("etc/zookeeper/conf/zoo.cfg", "dataDir=/data\n");
        put("data/myid", "replace this text\n");
        assert!(problems().is_empty());
        put("etc/zookeeper/conf/zoo.cfg", "dataDir=/data\nserver.2=master-2:2888:3888\n");
        assert!(problems()[0].contains("from 1 to 255"));
        put("data/myid", "1\n");
        assert!(problems()[0].contains("contains 1, but there is no `server.1`"));
        put("data/myid", "2\n");
        assert!(problems().is_empty());
    }
}
