//! Lists secrets, and builds change requests from the forms that set or delete a secret.

use std::fmt;

use kit::api::{FailedChange, Pending};
use kit::backend::BackendFuture;
use kit::boot::Lang;
use wire::secrets::{List, MAX_BYTES};

use crate::api::Change;
use crate::api::batch::is_id;
use crate::i18n::SecretWords;

/// Name of the dialog and form that set a secret.
pub const SET: &str = "set-secret";
/// Name of the dialog and form that delete a secret.
pub const DELETE: &str = "delete-secret";

/// Provides the list of secrets during server-side rendering.
pub trait SecretsBackend: Send + Sync + 'static {
    /// Lists the secrets that the current user may see.
    fn list(&self) -> BackendFuture<'_, List>;
}

/// A secret value to send to Marathon. It is redacted in `Debug` output.
#[derive(Clone, PartialEq, Eq)]
pub struct SecretValue(pub(super) String);

impl fmt::Debug for SecretValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("SecretValue").finish_non_exhaustive()
    }
}

/// Lists the secrets that the current user may see.
pub fn list((): ()) -> Pending<List> {
    #[cfg(feature = "hydrate")]
    return kit::api::fetch::json(wire::secrets::PATH.to_owned());
    #[cfg(not(feature = "hydrate"))]
    kit::api::ask::<dyn SecretsBackend, _, _>(|backend| backend.list())
}

/// Builds the change that sets a secret, or returns a validation error.
pub fn set(lang: Lang, path: &str, value: &str, restarts: bool) -> Result<Change, &'static str> {
    let path = parse_path(lang, path)?;
    // Browsers submit every line break of a text area as CRLF.
    let value = value.replace("\r\n", "\n");
    if !(1..=MAX_BYTES).contains(&value.len()) {
        return Err(SecretWords::of(lang).bad_value);
    }
    Ok(Change::SetSecret { path, value: SecretValue(value), restarts })
}

/// Builds the change that deletes a secret, or returns a validation error.
pub fn delete(lang: Lang, path: &str) -> Result<Change, &'static str> {
    Ok(Change::DeleteSecret { path: parse_path(lang, path)? })
}

/// The message to show when Marathon rejects a change to a secret.
pub fn explain(lang: Lang, refusal: &FailedChange) -> String {
    if refusal.locked_by.is_empty() {
        refusal.reason()
    } else {
        SecretWords::of(lang).locked.to_owned()
    }
}

/// Validates a secret's path and makes it absolute. The path goes into a URL, where `..` or `?` would be unsafe.
pub(crate) fn parse_path(lang: Lang, input: &str) -> Result<String, &'static str> {
    let path = format!("/{}", input.trim().trim_start_matches('/'));
    let (group, name) = path.rsplit_once('/').unwrap_or_default();
    let is_valid = (group.is_empty() || is_id(group))
        && !name.is_empty()
        && name.trim_matches('.') == name
        && name.chars().all(|c| c.is_ascii_alphanumeric() || "_-.".contains(c));
    if is_valid { Ok(path) } else { Err(SecretWords::of(lang).bad_path) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invalid_input_is_rejected_and_debug_output_omits_the_value() {
        for path in ["", "/shop/", "/../db", "/shop/..", "/db?force=true"] {
            assert!(delete(Lang::En, path).is_err(), "{path}");
        }
        for value in [String::new(), "x".repeat(MAX_BYTES + 1)] {
            assert!(set(Lang::En, "db", &value, false).is_err());
        }
        let change = set(Lang::En, "db", "sesame", false).unwrap();
        assert!(!format!("{change:?}").contains("sesame"));
    }
}
