//! The request of the page of secrets.

use crate::{Read, ReadUrl};

/// A request for the secrets that the caller may see, without their values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct SecretsQuery;

impl Read for SecretsQuery {
    const PATH: &str = wire::secrets::PATH;
    type Answer = wire::secrets::List;

    fn parse(_: &ReadUrl<'_>) -> Result<Self, String> {
        Ok(Self)
    }
}
