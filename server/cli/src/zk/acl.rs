//! ACLs in the notation of `zkCli.sh`: `SCHEME:ID:PERMISSIONS`, separated by commas.

use anyhow::{Context as _, Result};
use zookeeper_client::{Acl, AuthId, Permission};

const LETTERS: [(char, Permission); 5] = [
    ('c', Permission::CREATE),
    ('d', Permission::DELETE),
    ('r', Permission::READ),
    ('w', Permission::WRITE),
    ('a', Permission::ADMIN),
];

/// Parses an ACL. Errors do not quote the input, because it may contain a password.
pub(super) fn parse(text: &str) -> Result<Vec<Acl>> {
    text.split(',').map(entry).collect::<Option<_>>().context(
        "--acl: expected `SCHEME:ID:PERMISSIONS,…` where PERMISSIONS are letters from `cdrwa`, as in `auth::cdrwa,world:anyone:r`",
    )
}

fn entry(text: &str) -> Option<Acl> {
    let (scheme, rest) = text.trim().split_once(':')?;
    let (id, letters) = rest.rsplit_once(':')?;
    let permission = letters.chars().try_fold(Permission::NONE, |all, letter| {
        Some(all | LETTERS.iter().find(|(known, _)| *known == letter)?.1)
    })?;
    Some(Acl::new(permission, AuthId::new(scheme, id)))
}

pub(super) fn show(acl: &[Acl]) -> String {
    let entries = acl.iter().map(|entry| {
        let granted = LETTERS.iter().filter(|(_, permission)| entry.permission().has(*permission));
        let letters: String = granted.map(|(letter, _)| letter).collect();
        format!("{}:{}:{letters}", entry.scheme(), entry.id())
    });
    entries.collect::<Vec<_>>().join(",")
}

/// Whether the server has replaced the password hashes with `x`, as it does for clients without the admin permission.
pub(super) fn is_masked(acl: &[Acl]) -> bool {
    acl.iter().any(|entry| entry.scheme() == "digest" && entry.id().ends_with(":x"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn acls_round_trip_and_malformed_ones_are_rejected() {
        let text = "digest:me:aGFzaA==:cdrwa,ip:::1:rw,auth::a,world:anyone:";
        assert_eq!(show(&parse(text).unwrap()), text);
        for invalid in ["", "world:anyone", "world:anyone:x", "world:anyone:r,"] {
            assert!(parse(invalid).is_err(), "{invalid}");
        }
    }
}
