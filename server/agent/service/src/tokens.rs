//! The tokens with which custom executors prove who they are.
//!
//! A token is the name of a container with a signature. So it needs no record, outlives the agent's process, and is
//! worthless once its container has ended.

use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use agent_core::container::ContainerName;
use host::cluster_secret::{ClusterSecret, Proof, SecretError};
use subtle::ConstantTimeEq as _;

/// The environment variable that holds an executor's token.
pub(crate) const VARIABLE: &str = "MESOS_EXECUTOR_AUTHENTICATION_TOKEN";

/// Makes and checks tokens; clones share the key.
#[derive(Debug, Clone)]
pub(crate) struct Tokens {
    path: PathBuf,
    /// It is created for the first executor, since an agent must be able to start on a full disk.
    key: Arc<Mutex<Option<Arc<ClusterSecret>>>>,
}

impl Tokens {
    pub(crate) fn open(work_dir: &Path) -> Self {
        let path = work_dir.join("meta").join("executor-key");
        let key = ClusterSecret::read(&path).ok().map(Arc::new);
        Self { path, key: Arc::new(Mutex::new(key)) }
    }

    /// The token for the executor in a container. The first call may write a file.
    pub(crate) fn issue(&self, name: &ContainerName) -> Result<String, SecretError> {
        let mut key = self.key.lock().unwrap_or_else(PoisonError::into_inner);
        let key = match &*key {
            Some(key) => key,
            None => key.insert(Arc::new(ClusterSecret::read_or_create(&self.path)?)),
        };
        Ok(format!("{name}.{}", sign(key, name.as_str())))
    }

    /// The container that a token was issued for; `None` if this agent has not issued it.
    pub(crate) fn verify(&self, token: &str) -> Option<ContainerName> {
        let key = self.key.lock().unwrap_or_else(PoisonError::into_inner).clone()?;
        let (name, signature) = token.rsplit_once('.')?;
        let is_genuine = sign(&key, name).0.ct_eq(&Proof::from_hex(signature)?.0);
        ContainerName::parse(name).filter(|_| is_genuine.into())
    }
}

fn sign(key: &ClusterSecret, name: &str) -> Proof {
    key.sign(&[b"ekiden-executor/1 ", name.as_bytes()])
}
