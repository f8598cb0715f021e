//! The recovery key, which people copy by hand.

use std::path::Path;
use std::str::FromStr;

use anyhow::Context as _;
use host::cluster_secret::ClusterSecret;
use host::settings_file;
use net::certificate::seal::Seal;
use serde::{Deserialize, Serialize};
use sha2::{Digest as _, Sha256};

const DIGITS: usize = 40;
const GROUP: usize = 5;
const VARIABLE: &str = "EKIDEN_RECOVERY_KEY";

/// 160 random bits.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RecoveryKey(String);

impl std::fmt::Debug for RecoveryKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("RecoveryKey").finish_non_exhaustive()
    }
}

impl RecoveryKey {
    /// Reads the key from `file`, or without one from the environment.
    ///
    /// # Errors
    /// If there is none, or it is no key.
    pub fn read(file: Option<&Path>) -> anyhow::Result<Self> {
        let text = match file {
            Some(path) => settings_file::read(path)
                .with_context(|| format!("cannot read {}", path.display()))?,
            None => std::env::var(VARIABLE).ok().with_context(|| {
                format!(
                    "this needs the recovery key; name its file with --key-file, or set {VARIABLE}"
                )
            })?,
        };
        text.parse()
    }

    pub(super) fn random() -> Self {
        let digits = rand::random::<[u8; DIGITS / 2]>().map(|it| format!("{it:02x}")).concat();
        Self::grouped(&Vec::from_iter(digits.chars()))
    }

    fn grouped(digits: &[char]) -> Self {
        Self(Vec::from_iter(digits.chunks(GROUP).map(String::from_iter)).join("-"))
    }

    /// As it is shown, which is also restic's password.
    pub(super) fn text(&self) -> &str {
        &self.0
    }

    /// Encrypts the backups that agents keep.
    pub(super) fn seal(&self) -> Seal {
        let digest = Sha256::new_with_prefix("ekiden-recovery/1 ").chain_update(&self.0).finalize();
        Seal::new(&ClusterSecret::from_bytes(digest.into()))
    }

    /// Each key has its own repository, so clusters can share a location.
    pub(super) fn repository(&self) -> String {
        format!("masters-{:.12}", net::certificate::digest(self.0.as_bytes()))
    }
}

impl FromStr for RecoveryKey {
    type Err = anyhow::Error;

    fn from_str(text: &str) -> anyhow::Result<Self> {
        let digits = Vec::from_iter(text.to_lowercase().chars().filter(|it| it.is_alphanumeric()));
        anyhow::ensure!(
            digits.len() == DIGITS,
            "a recovery key has {DIGITS} characters in groups of {GROUP}, and this one has {}; give the key that `ekiden init` or `ekiden offsite key` has printed",
            digits.len()
        );
        match digits.iter().position(|it| !it.is_ascii_hexdigit()) {
            Some(at) => anyhow::bail!(
                "a recovery key has only 0 to 9 and a to f; check group {} of this one",
                at / GROUP + 1
            ),
            None => Ok(Self::grouped(&digits)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_read_however_it_was_copied_and_a_slip_is_located() {
        let key = RecoveryKey::random();
        for dash in ["-", " ", "", "–", "\r\n"] {
            let copied = format!("\u{feff}{}\r\n", key.0.to_uppercase().replace('-', dash));
            assert_eq!(copied.parse::<RecoveryKey>().unwrap().0, key.0);
        }
        let problem = |text: &str| text.parse::<RecoveryKey>().err().unwrap().to_string();
        assert!(problem(&key.0[1..]).contains("this one has 39"));
        assert!(problem(&format!("{}O", &key.0[..46])).contains("group 8"));
    }
}
