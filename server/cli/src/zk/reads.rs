//! `ls`, `get` and `stat`.

use std::io::IsTerminal as _;

use anyhow::Result;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use futures_util::{StreamExt as _, stream};
use model::Timestamp;
use serde_json::{Value, json};
use zookeeper_client::{Client, Error};

use super::failure::failure;
use super::{IN_FLIGHT, acl, stdio};
use crate::flags::Format;
use crate::output;

/// The nodes below one node.
#[derive(Default)]
pub(super) struct Descendants {
    /// The descendants' paths, grouped by depth: first the children, then the grandchildren.
    pub(super) levels: Vec<Vec<String>>,
    /// The nodes whose children we are not allowed to list.
    pub(super) denied: Vec<String>,
}

impl Descendants {
    /// Walks the tree. Other clients may change the tree during the walk.
    pub(super) async fn of(client: &Client, root: &str) -> Result<Self> {
        let mut found = Self::default();
        let mut level = vec![root.to_owned()];
        loop {
            let mut next = Vec::new();
            let mut answers = stream::iter(level)
                .map(|path| async { (children(client, &path).await, path) })
                .buffered(IN_FLIGHT);
            while let Some((answer, path)) = answers.next().await {
                match answer {
                    Ok(names) => next.extend(names.iter().map(|name| child(&path, name))),
                    Err(Error::NoNode) if path != root => {}
                    Err(Error::NoAuth) => found.denied.push(path),
                    Err(error) => return Err(failure("list", &path, &error)),
                }
            }
            if next.is_empty() {
                return Ok(found);
            }
            found.levels.push(next.clone());
            level = next;
        }
    }

    /// Fails if part of the tree could not be listed.
    pub(super) fn ensure_complete(&self) -> Result<()> {
        let paths = match self.denied.as_slice() {
            [] => return Ok(()),
            [only] => only,
            [first, others @ ..] => &format!("{first} and {} more", others.len()),
        };
        Err(failure("list", paths, &Error::NoAuth))
    }
}

/// Lists a node's children. If the ACL denies reading the node but its stat shows no children, returns an empty list
/// instead of an error.
async fn children(client: &Client, path: &str) -> Result<Vec<String>, Error> {
    let names = client.list_children(path).await;
    let is_leaf = names == Err(Error::NoAuth)
        && client.check_stat(path).await?.is_none_or(|stat| stat.num_children == 0);
    if is_leaf { Ok(Vec::new()) } else { names }
}

pub(super) fn child(parent: &str, name: &str) -> String {
    format!("{}/{name}", parent.trim_end_matches('/'))
}

pub(super) async fn list(
    client: &Client,
    path: &str,
    recursive: bool,
    format: Format,
) -> Result<()> {
    let (mut lines, outcome) = if recursive {
        let found = Descendants::of(client, path).await?;
        (found.levels.concat(), found.ensure_complete())
    } else {
        (client.list_children(path).await.map_err(|error| failure("list", path, &error))?, Ok(()))
    };
    lines.sort_unstable_by(|a, b| a.split('/').cmp(b.split('/')));
    stdio::print(format.show(&lines, |all| all.iter().flat_map(|line| [line, "\n"]).collect())?)
        .await?;
    outcome
}

pub(super) async fn get(client: &Client, path: &str, format: Format) -> Result<()> {
    let (mut data, _) =
        client.get_data(path).await.map_err(|error| failure("read", path, &error))?;
    if format.json {
        let json =
            json!({"text": str::from_utf8(&data).ok(), "base64": BASE64_STANDARD.encode(&data)});
        return stdio::print(output::json(&json)?).await;
    }
    if std::io::stdout().is_terminal() && data.last().is_some_and(|byte| *byte != b'\n') {
        data.push(b'\n');
    }
    stdio::print(data).await
}

/// Prints the fields with the names that `zkCli.sh` gives them.
pub(super) async fn stat(client: &Client, path: &str, format: Format) -> Result<()> {
    let failed = |error| failure("read", path, &error);
    let (acl, stat) = match client.get_acl(path).await {
        Ok((entries, stat)) => (acl::show(&entries), stat),
        Err(Error::NoAuth) => {
            let stat = client.check_stat(path).await.and_then(|stat| stat.ok_or(Error::NoNode));
            ("(permission denied)".to_owned(), stat.map_err(failed)?)
        }
        Err(error) => return Err(failed(error)),
    };
    let time = |millis| Timestamp::from_millis(millis).to_rfc3339_millis();
    let fields = [
        ("cZxid", format!("{:#x}", stat.czxid)),
        ("ctime", time(stat.ctime)),
        ("mZxid", format!("{:#x}", stat.mzxid)),
        ("mtime", time(stat.mtime)),
        ("pZxid", format!("{:#x}", stat.pzxid)),
        ("cversion", stat.cversion.to_string()),
        ("dataVersion", stat.version.to_string()),
        ("aclVersion", stat.aversion.to_string()),
        ("ephemeralOwner", format!("{:#x}", stat.ephemeral_owner)),
        ("dataLength", stat.data_length.to_string()),
        ("numChildren", stat.num_children.to_string()),
        ("acl", acl),
    ];
    let typed = |text: &str| text.parse::<i32>().map_or_else(|_| text.into(), Value::from);
    let json: Value = fields.iter().map(|(name, value)| (*name, typed(value))).collect();
    stdio::print(
        format
            .show(&json, |_| fields.map(|(name, value)| format!("{name} = {value}\n")).concat())?,
    )
    .await
}
