//! One node of the ZooKeeper tree, as `/ui/api/v1/zookeeper` returns it.
//!
//! Zxids and session ids are hexadecimal strings, because JavaScript's numbers cannot hold them.

use serde::{Deserialize, Serialize};

use super::params::QueryBuilder;
use super::{ListQuery, Page, Params, Read, ReadUrl};

/// A request for a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ZnodeQuery {
    /// Absolute path of the node.
    pub path: String,
    /// Display format of the znode's data; `None` detects the format from the content.
    pub format: Option<DataFormat>,
    /// How to filter, sort and paginate the znode's children.
    pub list: ListQuery,
}

impl ZnodeQuery {
    /// Parses a query string. Users type the path by hand, so missing or extra slashes at either end are corrected.
    pub fn from_query(query: &str) -> Self {
        let params = Params::parse(query);
        let format = match params.get("format") {
            Some("text") => Some(DataFormat::Text),
            Some("hex") => Some(DataFormat::Hex),
            _ => None,
        };
        let path = format!("/{}", params.text("path").trim_matches('/'));
        Self { path, format, list: ListQuery::from_query(query, "") }
    }
}

impl Read for ZnodeQuery {
    const PATH: &str = "/ui/api/v1/zookeeper";
    type Answer = ZnodeLookup;

    fn parse(url: &ReadUrl<'_>) -> Result<Self, String> {
        Ok(Self::from_query(url.query))
    }

    fn to_query(&self) -> String {
        let format = self.format.map(|format| match format {
            DataFormat::Text => "text",
            DataFormat::Hex => "hex",
        });
        QueryBuilder::new()
            .with("path", &self.path)
            .with_optional("format", format)
            .append(&self.list.to_query(""))
            .finish()
    }
}

/// How a node's data is shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum DataFormat {
    /// As UTF-8, with U+FFFD in place of anything unprintable.
    Text,
    /// As a hex dump with offsets, 16 bytes per line.
    Hex,
}

/// The response to a [`ZnodeQuery`].
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ZnodeLookup {
    /// The requested path.
    pub path: String,
    /// Whether `path` is a valid ZooKeeper path.
    pub is_valid: bool,
    /// The requested path if the node exists, otherwise the path of its closest existing ancestor.
    pub closest: String,
    /// `None` if the node does not exist.
    pub node: Option<ZnodeDetail>,
    /// Number of nodes in the whole tree.
    pub tree_nodes: u64,
    /// Estimated memory use of the whole tree in bytes.
    pub tree_bytes: u64,
}

/// Details of an existing znode.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ZnodeDetail {
    /// The znode's type, which determines whether and when it is deleted automatically.
    pub kind: ZnodeKind,
    /// The znode's version counters and timestamps.
    pub stat: ZnodeStat,
    /// The node's access control list.
    pub acl: Vec<AclRow>,
    /// If the node is ephemeral, the session that owns it.
    pub owner: Option<ZnodeOwner>,
    /// `None` unless `world:anyone` may read the node.
    pub content: Option<ZnodeContent>,
}

/// The znode's type, which determines whether and when it is deleted automatically.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ZnodeKind {
    /// Never deleted automatically.
    Persistent,
    /// Deleted when the session that owns it ends.
    Ephemeral,
    /// Deleted once its last child has been deleted.
    Container,
    /// The znode is deleted once it has no children and its data has not been written for this many milliseconds.
    Ttl(u64),
}

/// ZooKeeper's `Stat`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ZnodeStat {
    /// The transaction that created the node.
    pub czxid: String,
    /// The transaction that last set the data.
    pub mzxid: String,
    /// The transaction that last created or deleted a child.
    pub pzxid: String,
    /// When the node was created; `None` for built-in nodes.
    pub created_ms: Option<u64>,
    /// When the data was last set; `None` for a built-in node whose data was never set.
    pub modified_ms: Option<u64>,
    /// How many times the data was set.
    pub version: i32,
    /// How many times a child was created or deleted.
    pub cversion: i32,
    /// How many times the ACL was set.
    pub aversion: i32,
    /// Length of the data in bytes.
    pub data_length: u32,
    /// Number of children.
    pub num_children: u32,
}

/// An entry of an ACL.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AclRow {
    /// `scheme:id`, with `x` in place of a password hash.
    pub id: String,
    /// The granted permissions, as letters from `cdrwa` (create, delete, read, write, admin).
    pub permissions: String,
}

/// The session that holds an ephemeral node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ZnodeOwner {
    /// The session's id.
    pub session: String,
    /// Id of the master that serves the session.
    pub master: u64,
    /// `IP:PORT` of the client; `None` for the master's own session.
    pub client: Option<String>,
    /// The session timeout; `None` for the master's own session.
    pub timeout_ms: Option<u64>,
}

/// The parts of a node that require read permission.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct ZnodeContent {
    /// `None` if the data is null, which ZooKeeper distinguishes from empty.
    pub data: Option<ZnodeData>,
    /// One page of the children.
    pub children: Page<ZnodeRow>,
}

/// The beginning of a node's data, ready for display.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ZnodeData {
    /// The format of `text`.
    pub format: DataFormat,
    /// The formatted data.
    pub text: String,
    /// The data with line breaks and indentation, if it is a JSON object or array and is shown whole.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub json: Option<String>,
    /// Number of data bytes that are shown in `text`.
    pub shown: u64,
    /// Length of the whole data in bytes.
    pub length: u64,
    /// Whether unprintable bytes were replaced in `text`.
    pub is_lossy: bool,
}

/// A child of a node.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ZnodeRow {
    /// Absolute path of the child.
    pub path: String,
    /// The znode's type, which determines whether and when it is deleted automatically.
    pub kind: ZnodeKind,
    /// The znode's version counters and timestamps.
    pub stat: ZnodeStat,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_with_special_characters_round_trips_through_the_query_string() {
        let query = ZnodeQuery {
            path: "/a b+%2F?#&page=9/配置 ".to_owned(),
            format: Some(DataFormat::Hex),
            list: ListQuery::default().at_page(2),
        };
        assert_eq!(ZnodeQuery::from_query(&query.to_query()), query);
    }

    #[test]
    fn slashes_at_the_ends_of_a_path_are_corrected() {
        for (query, path) in [("", "/"), ("path=/", "/"), ("path=a/b/", "/a/b")] {
            assert_eq!(ZnodeQuery::from_query(query).path, path);
        }
    }
}
