//! All mutations of the tree. The platform's [`Operation`]s are a subset of these mutations, but are serialised in an
//! older format.

use std::sync::Arc;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::{Acl, ErrorCode, Lifetime, Operation, SessionId};

/// One step of a write. A `version` of `None` matches every znode version. This enum is persisted, so add new variants
/// only after the existing ones.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Mutation {
    Create(NewNode),
    Delete {
        path: Arc<str>,
        version: Option<i32>,
    },
    SetData {
        path: Arc<str>,
        data: Option<Bytes>,
        version: Option<i32>,
    },
    SetAcl {
        path: Arc<str>,
        acl: Acl,
        version: Option<i32>,
    },
    Check {
        path: Arc<str>,
        version: Option<i32>,
    },
    /// A step with invalid arguments. The error is reported only when the multi reaches this step, because an earlier
    /// step may fail first.
    Invalid(ErrorCode),
}

/// A node to create.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct NewNode {
    /// The path, or its prefix if the node is sequential.
    pub(crate) path: Arc<str>,
    pub(crate) data: Option<Bytes>,
    pub(crate) acl: Acl,
    pub(crate) lifetime: Lifetime,
    pub(crate) is_sequential: bool,
}

impl Mutation {
    pub(crate) fn of(operation: Operation, session: SessionId) -> Self {
        match operation {
            Operation::Create { path, data, mode } => Self::Create(NewNode {
                path,
                data: Some(data),
                acl: Acl::default(),
                lifetime: if mode.is_ephemeral() {
                    Lifetime::Ephemeral(session)
                } else {
                    Lifetime::Persistent
                },
                is_sequential: mode.is_sequential(),
            }),
            Operation::Delete { path, version } => Self::Delete { path, version },
            Operation::SetData { path, data, version } => {
                Self::SetData { path, data: Some(data), version }
            }
            Operation::Check { path, version } => Self::Check { path, version },
        }
    }

    /// An upper bound on the mutation's size in a log entry, in bytes.
    pub(crate) fn weight(&self) -> usize {
        let length = |data: &Option<Bytes>| data.as_ref().map_or(0, Bytes::len);
        32 + match self {
            Self::Create(new) => new.path.len() + length(&new.data) + new.acl.weight(),
            Self::SetData { path, data, .. } => path.len() + length(data),
            Self::SetAcl { path, acl, .. } => path.len() + acl.weight(),
            Self::Delete { path, .. } | Self::Check { path, .. } => path.len(),
            Self::Invalid(_) => 0,
        }
    }
}
