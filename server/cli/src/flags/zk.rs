//! Flags of `ekiden zk`.
//!
//! Clap echoes invalid values in its errors, so values that may contain a password are parsed outside clap.

use std::ffi::OsString;
use std::path::Path;

use anyhow::{Context as _, Result, ensure};
use clap::{Args, Subcommand};
use host::address::{Server, split_credentials};
use host::duration::FlagDuration;
use host::settings_file;

use crate::flags::{Format, whole_number};

const CLIENT_PORT: u16 = 2181;
const ZK_FILE: &str = "/etc/mesos/zk";

// No doc comment here, because clap would show it as the command's help.
#[derive(Debug, Args)]
pub struct ZkFlags {
    #[command(subcommand)]
    pub command: ZkCommand,
    /// Servers to ask: `HOST:PORT,…` or `zk://…`. Defaults to the servers in /etc/mesos/zk, or else to 127.0.0.1:2181.
    #[arg(long, global = true, env = "EKIDEN_ZK_SERVER", hide_env_values = true)]
    server: Option<String>,
    /// Digest credentials, as `USER:PASSWORD`.
    #[arg(long, global = true, env = "EKIDEN_ZK_DIGEST", hide_env_values = true)]
    digest: Option<String>,
    /// How long to wait for a server when connecting.
    #[arg(long, global = true, default_value = "5secs")]
    pub timeout: FlagDuration,
}

/// What to do with the tree.
#[derive(Debug, Subcommand)]
pub enum ZkCommand {
    /// Lists the children of a node.
    Ls {
        /// The node.
        #[arg(default_value = "/", value_parser = node_path)]
        path: String,
        /// Lists the full paths of all nodes below it.
        #[arg(long, short, short_alias = 'R')]
        recursive: bool,
        #[command(flatten)]
        format: Format,
    },
    /// Prints the data of a node.
    Get {
        /// The node.
        #[arg(value_parser = node_path)]
        path: String,
        #[command(flatten)]
        format: Format,
    },
    /// Shows the versions, times, owner and ACL of a node.
    Stat {
        /// The node.
        #[arg(value_parser = node_path)]
        path: String,
        #[command(flatten)]
        format: Format,
    },
    /// Replaces the data of a node.
    Set {
        /// The node.
        #[arg(value_parser = node_path)]
        path: String,
        /// The new data, or `-` to read it from standard input.
        #[arg(allow_negative_numbers = true)]
        data: OsString,
        /// Fails unless the node's data has this version.
        #[arg(long = "if_version", short = 'v', value_name = "VERSION", value_parser = data_version)]
        if_version: Option<i32>,
    },
    /// Creates a node and prints its path.
    Create(ZkCreate),
    /// Deletes a node.
    Delete {
        /// The node.
        #[arg(value_parser = node_path)]
        path: String,
        /// Also deletes all nodes below it.
        #[arg(long, short, short_alias = 'R', conflicts_with = "if_version")]
        recursive: bool,
        /// Fails unless the node's data has this version.
        #[arg(long = "if_version", short = 'v', value_name = "VERSION", value_parser = data_version)]
        if_version: Option<i32>,
    },
    /// Prints a line each time a node changes. Runs until interrupted.
    Watch {
        /// The node, which need not exist yet.
        #[arg(value_parser = node_path)]
        path: String,
        /// Also watches all nodes below it.
        #[arg(long, short, short_alias = 'R')]
        recursive: bool,
        #[command(flatten)]
        format: Format,
    },
    /// Copies a tree from another ZooKeeper, including its data and ACLs.
    Import {
        /// The tree to copy: `zk://HOST:PORT,…/PATH`, optionally with `USER:PASSWORD@` before the hosts.
        source: String,
        /// Replaces the data and ACLs of existing nodes that differ.
        #[arg(long)]
        overwrite: bool,
    },
}

#[derive(Debug, Args)]
pub struct ZkCreate {
    /// The new node.
    #[arg(value_parser = path_as_written)]
    pub path: String,
    /// Its data, or `-` to read it from standard input.
    #[arg(allow_negative_numbers = true)]
    pub data: Option<OsString>,
    /// Creates missing parent nodes. They are empty and open to everybody.
    #[arg(long, short)]
    pub parents: bool,
    /// Appends a sequence number to the path.
    #[arg(long, short)]
    pub sequential: bool,
    /// Lets the server delete the node once its last child is gone.
    #[arg(long, short, conflicts_with_all = ["sequential", "ttl"])]
    pub container: bool,
    /// Lets the server delete the node if it has no children and is unchanged for this long, such as `10mins`.
    #[arg(long, short)]
    pub ttl: Option<FlagDuration>,
    /// The node's ACL: `SCHEME:ID:PERMISSIONS,…`.
    #[arg(long, default_value = "world:anyone:cdrwa")]
    pub acl: String,
}

/// ZooKeeper servers and their credentials. Does not implement `Debug`, which would expose the credentials.
#[derive(Debug)]
pub struct ZkEnsemble {
    pub servers: Vec<Server>,
    /// Digest credentials, each as `USER:PASSWORD`.
    pub digests: Vec<String>,
}

impl ZkFlags {
    /// The servers to connect to.
    pub(crate) fn ensemble(&self) -> Result<ZkEnsemble> {
        let mut ensemble = if let Some(text) = &self.server {
            let (ensemble, path) = ZkEnsemble::parse(text).context("--server")?;
            // Reject any path other than `/` or `/mesos`. Other ZooKeeper clients treat the path as a chroot, but this
            // client does not. If the path were silently ignored, a command could delete nodes outside the chroot that
            // the user intended.
            ensure!(
                matches!(path, "" | "/" | "/mesos"),
                "--server cannot have a chroot; give the full path of the node instead"
            );
            ensemble
        } else {
            let path = Path::new(ZK_FILE);
            let text = if path.exists() { settings_file::text(path) } else { Ok(String::new()) };
            let text = text.map_err(anyhow::Error::msg)?;
            let url = settings_file::settings(&text).next().unwrap_or("127.0.0.1");
            ZkEnsemble { digests: Vec::new(), ..ZkEnsemble::parse(url).context(ZK_FILE)?.0 }
        };
        ensemble.digests.extend(self.digest()?);
        Ok(ensemble)
    }

    /// The servers and the path that an import reads.
    pub fn source(&self, url: &str) -> Result<(ZkEnsemble, String)> {
        let (mut ensemble, path) = ZkEnsemble::parse(url).context("the source")?;
        let path = node_path(path).ok().context(
            "the source needs a valid path, as in `zk://old:2181/app`; `/` is the whole tree",
        )?;
        if ensemble.digests.is_empty() {
            ensemble.digests.extend(self.digest()?);
        }
        Ok((ensemble, path))
    }

    fn digest(&self) -> Result<Option<String>> {
        let given = self.digest.as_deref().filter(|text| !text.is_empty());
        given.map(digest).transpose().context("--digest")
    }
}

impl ZkEnsemble {
    /// Parses a server list or `zk://` URL. Returns the ensemble and the path, which may be empty.
    fn parse(text: &str) -> Result<(Self, &str)> {
        let (credentials, rest) = split_credentials(text.trim_prefix("zk://"));
        let (hosts, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
        let servers = hosts.split(',').map(|host| Server::parse(host.trim(), CLIENT_PORT).ok());
        let servers = servers
            .collect::<Option<_>>()
            .context("expected `HOST[:PORT],…` or `zk://[USER:PASSWORD@]HOST[:PORT],…`")?;
        let digests = credentials.into_iter().map(digest).collect::<Result<_>>()?;
        Ok((Self { servers, digests }, path))
    }
}

fn digest(text: &str) -> Result<String> {
    ensure!(text.contains(':'), "credentials must have the form `USER:PASSWORD`");
    Ok(text.to_owned())
}

/// Parses a node's data version. As in ZooKeeper, -1 matches any version.
fn data_version(text: &str) -> Result<i32, String> {
    whole_number(text, -1..=i32::MAX)
}

fn node_path(text: &str) -> Result<String, &'static str> {
    let path = text.strip_suffix('/').filter(|path| path.len() > 1).unwrap_or(text);
    match zookeeper_core::validate(path) {
        Ok(()) => Ok(path.to_owned()),
        Err(_) => Err(
            "expected a path such as `/app/config`, without `//`, `.`, `..`, control characters or emoji",
        ),
    }
}

/// Validates a path, but keeps any trailing `/`. The slash matters when creating a sequential node: the node's name is
/// then just the sequence number.
fn path_as_written(text: &str) -> Result<String, &'static str> {
    node_path(text).map(|_| text.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_url_has_credentials_servers_and_a_path() {
        let (ensemble, path) = ZkEnsemble::parse("zk://me:p@s/s@a,[::1]:7/app/x").unwrap();
        let servers: Vec<_> = ensemble.servers.iter().map(Server::to_string).collect();
        assert_eq!(servers, ["a:2181", "[::1]:7"]);
        assert_eq!(ensemble.digests, ["me:p@s/s"]);
        assert_eq!(path, "/app/x");
    }

    #[test]
    fn the_error_for_a_malformed_url_does_not_leak_the_password() {
        for url in ["zk://me:secret", "zk://secret@a", "zk://me:secret@", "me:secret@a:b"] {
            let error = ZkEnsemble::parse(url).err().unwrap();
            assert!(!format!("{error:#}").contains("secret"), "{error:#}");
        }
    }
}
