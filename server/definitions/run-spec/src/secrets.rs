//! The secrets that a definition refers to.

use std::collections::BTreeMap;

use crate::SecretPath;

/// The secrets that an app refers to. Validation has confirmed that the app is allowed to use each secret.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Secrets {
    /// The secrets, keyed by their names in the definition.
    pub sources: BTreeMap<String, SecretSource>,
    /// Secrets as environment variables.
    pub variables: Vec<SecretUse>,
    /// Secrets as files.
    pub files: Vec<SecretUse>,
    /// The Docker configuration with which the image is pulled. It has no target.
    pub pull_config: Option<SecretUse>,
}

impl Secrets {
    /// The stored secrets that the app needs.
    pub fn paths(&self) -> impl Iterator<Item = &SecretPath> {
        self.sources.values().map(|source| &source.path)
    }
}

/// The source of a secret's value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SecretSource {
    /// The secret's `source` string, exactly as the client posted it. The string is kept verbatim because clients
    /// compare what they posted with what they read back.
    pub text: String,
    /// The stored secret.
    pub path: SecretPath,
}

/// A variable or file through which a task receives a secret.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SecretUse {
    /// Name of the variable, or path of the file.
    pub target: String,
    /// Name of the secret in the definition.
    pub name: String,
    /// The stored secret.
    pub path: SecretPath,
}
