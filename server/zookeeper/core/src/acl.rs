//! Access control lists, and the identities that they are checked against.

use std::fmt::{self, Write as _};
use std::net::IpAddr;
use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};
use sha1::{Digest as _, Sha1};

use crate::ErrorCode;

/// Maximum number of entries in an ACL. ACLs are checked while the replicated log is being applied, so a long ACL would
/// delay other writes.
const MAX_ENTRIES: usize = 128;
/// Maximum number of users that one connection may authenticate as.
const MAX_USERS: usize = 16;
/// Maximum length of an id in bytes.
const MAX_ID_BYTES: usize = 512;
/// Maximum length in bytes of an ACL id in the `ip` scheme. This is enough for any IPv6 network. The id is parsed on
/// every ACL check. So without this limit, a client could pad an id to make log entries slower to apply.
const MAX_NETWORK_BYTES: usize = 49;

/// A set of permissions, with ZooKeeper's bits.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Permissions(pub(crate) i32);

impl Permissions {
    pub(crate) const READ: Self = Self(1);
    pub(crate) const WRITE: Self = Self(2);
    pub(crate) const CREATE: Self = Self(4);
    pub(crate) const DELETE: Self = Self(8);
    pub(crate) const ADMIN: Self = Self(16);
    pub(crate) const ALL: Self = Self(31);

    pub(crate) const fn and(self, other: Self) -> Self {
        Self(self.0 | other.0)
    }

    const fn includes(self, other: Self) -> bool {
        self.0 & other.0 == other.0
    }
}

impl fmt::Display for Permissions {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let all = [Self::CREATE, Self::DELETE, Self::READ, Self::WRITE, Self::ADMIN];
        let mut held = "cdrwa".chars().zip(all).filter(|(_, one)| self.includes(*one));
        held.try_for_each(|(letter, _)| f.write_char(letter))
    }
}

/// Grants permissions to everybody who matches an id.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AclEntry {
    /// What is allowed.
    pub permissions: Permissions,
    /// `world`, `ip` or `digest`.
    pub scheme: Arc<str>,
    /// `anyone`, an address or network, or `user:hash`.
    pub id: Arc<str>,
}

impl AclEntry {
    pub(crate) fn world(permissions: Permissions) -> Self {
        Self { permissions, scheme: "world".into(), id: "anyone".into() }
    }

    fn is_valid(&self) -> bool {
        self.id.len() <= MAX_ID_BYTES
            && match &*self.scheme {
                "world" => &*self.id == "anyone",
                "ip" => self.id.len() <= MAX_NETWORK_BYTES && network(&self.id).is_some(),
                "digest" => self.id.trim_end_matches(':').split(':').count() == 2,
                _ => false,
            }
    }

    fn matches(&self, identity: &Identity) -> bool {
        match &*self.scheme {
            "world" => true,
            "ip" => network(&self.id)
                .is_some_and(|(base, bits)| shares_prefix(base, identity.address, bits)),
            _ => identity.digests.contains(&self.id),
        }
    }
}

/// A validated ACL. The default allows everything to everybody, and needs no allocation.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Acl(Option<Arc<[AclEntry]>>);

impl Acl {
    pub(crate) fn world(permissions: Permissions) -> Self {
        Self(Some([AclEntry::world(permissions)].into()))
    }

    /// Validates an ACL that a client has sent, and removes duplicate entries. An entry with the scheme `auth` is
    /// replaced by one entry for each user that the client has authenticated as.
    pub(crate) fn resolve(
        requested: Vec<AclEntry>,
        identity: &Identity,
    ) -> Result<Self, ErrorCode> {
        if requested.len() > MAX_ENTRIES {
            return Err(ErrorCode::InvalidAcl);
        }
        let mut entries = Vec::new();
        let mut add = |entry| {
            if entries.len() <= MAX_ENTRIES && !entries.contains(&entry) {
                entries.push(entry);
            }
        };
        for entry in requested {
            if &*entry.scheme == "auth" && !identity.digests.is_empty() {
                for id in &identity.digests {
                    add(AclEntry { scheme: "digest".into(), id: Arc::clone(id), ..entry });
                }
            } else if entry.is_valid() {
                add(entry);
            } else {
                return Err(ErrorCode::InvalidAcl);
            }
        }
        match &entries[..] {
            [only] if &*only.scheme == "world" && only.permissions == Permissions::ALL => {
                Ok(Self(None))
            }
            _ if (1..=MAX_ENTRIES).contains(&entries.len()) => Ok(Self(Some(entries.into()))),
            _ => Err(ErrorCode::InvalidAcl),
        }
    }

    pub(crate) fn allows(&self, identity: &Identity, needed: Permissions) -> bool {
        identity.is_super || self.grants(needed, |entry| entry.matches(identity))
    }

    /// How many entries [`Self::allows`] checks in the worst case.
    pub(crate) fn cost(&self) -> usize {
        self.0.as_deref().map_or(0, <[_]>::len)
    }

    /// Whether everybody may read the node.
    pub fn is_public(&self) -> bool {
        self.grants(Permissions::READ, |entry| &*entry.scheme == "world")
    }

    fn grants(&self, needed: Permissions, matches: impl Fn(&AclEntry) -> bool) -> bool {
        self.0
            .as_ref()
            .is_none_or(|all| all.iter().any(|it| it.permissions.includes(needed) && matches(it)))
    }

    pub(crate) fn entries(&self) -> Vec<AclEntry> {
        self.0.as_deref().map_or_else(|| vec![AclEntry::world(Permissions::ALL)], <[_]>::to_vec)
    }

    /// The entries, with `x` in place of each password hash.
    pub fn masked(&self) -> Vec<AclEntry> {
        let mut entries = self.entries();
        for entry in entries.iter_mut().filter(|entry| &*entry.scheme == "digest") {
            entry.id = format!("{}:x", user(&entry.id)).into();
        }
        entries
    }

    /// Estimated memory use in bytes.
    pub(crate) fn weight(&self) -> usize {
        self.0.as_deref().unwrap_or_default().iter().map(|entry| 96 + entry.id.len()).sum()
    }
}

/// The identity of a connected client.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Identity {
    address: IpAddr,
    /// `user:hash` for each set of credentials.
    digests: Vec<Arc<str>>,
    is_super: bool,
}

impl Identity {
    pub(crate) fn new(address: IpAddr) -> Self {
        Self { address, digests: Vec::new(), is_super: false }
    }

    /// Adds the credentials that a client has sent. The server has no list of users, so it cannot reject a wrong
    /// password. A wrong password just produces an id that matches no ACL entry.
    pub(crate) fn authenticate(
        &mut self,
        scheme: &str,
        credentials: &[u8],
        super_digest: Option<&str>,
    ) -> Result<(), ErrorCode> {
        match scheme {
            "ip" => return Ok(()),
            "digest" => {}
            _ => return Err(ErrorCode::AuthFailed),
        }
        let hash = STANDARD.encode(Sha1::digest(credentials));
        let id: Arc<str> = format!("{}:{hash}", user(&String::from_utf8_lossy(credentials))).into();
        if !self.digests.contains(&id) {
            if self.digests.len() == MAX_USERS || id.len() > MAX_ID_BYTES {
                return Err(ErrorCode::AuthFailed);
            }
            self.is_super |= super_digest == Some(&id);
            self.digests.push(id);
        }
        Ok(())
    }

    /// The scheme and user name of each id.
    pub(crate) fn users(&self) -> Vec<(&'static str, String)> {
        let mut users = vec![("ip", self.address.to_string())];
        users.extend(self.is_super.then(|| ("super", String::new())));
        users.extend(self.digests.iter().map(|id| ("digest", user(id).to_owned())));
        users
    }

    /// Estimated size in a log entry, in bytes.
    pub(crate) fn weight(&self) -> usize {
        self.digests.iter().map(|id| id.len()).sum()
    }
}

fn user(id: &str) -> &str {
    id.split_once(':').map_or(id, |(user, _)| user)
}

/// Parses `ADDRESS` or `ADDRESS/BITS`.
fn network(id: &str) -> Option<(IpAddr, u32)> {
    let (address, bits) =
        id.split_once('/').map_or((id, None), |(address, bits)| (address, Some(bits)));
    let address: IpAddr = address.parse().ok()?;
    let width = if address.is_ipv4() { 32 } else { 128 };
    let bits = bits.map_or(Ok(width), str::parse).ok()?;
    (bits <= width).then_some((address, bits))
}

fn shares_prefix(one: IpAddr, other: IpAddr, bits: u32) -> bool {
    match (one, other) {
        (IpAddr::V4(a), IpAddr::V4(b)) => (a.to_bits() ^ b.to_bits()).leading_zeros() >= bits,
        (IpAddr::V6(a), IpAddr::V6(b)) => (a.to_bits() ^ b.to_bits()).leading_zeros() >= bits,
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn from(address: &str) -> Identity {
        Identity::new(address.parse().unwrap())
    }

    fn readable_by(scheme: &str, id: &str, author: &Identity) -> Result<Acl, ErrorCode> {
        Acl::resolve(
            vec![AclEntry { permissions: Permissions::READ, scheme: scheme.into(), id: id.into() }],
            author,
        )
    }

    #[test]
    fn a_network_matches_its_own_addresses_only() {
        for (id, inside, outside) in [
            ("10.0.0.7", "10.0.0.7", "10.0.0.6"),
            ("10.0.0.0/23", "10.0.1.255", "10.0.2.0"),
            ("0.0.0.0/0", "200.1.1.1", "::1"),
            ("fd00::/8", "fd12::1", "fe80::1"),
        ] {
            let acl = readable_by("ip", id, &from("::1")).unwrap();
            assert!(acl.allows(&from(inside), Permissions::READ), "{id}");
            assert!(!acl.allows(&from(inside), Permissions::WRITE), "{id}");
            assert!(!acl.allows(&from(outside), Permissions::READ), "{id}");
        }
    }

    #[test]
    fn malformed_entries_are_refused() {
        for (scheme, id) in
            [("world", "me"), ("ip", "1.2.3.4/33"), ("digest", "me"), ("auth", ""), ("x", "y")]
        {
            assert_eq!(
                readable_by(scheme, id, &from("::1")),
                Err(ErrorCode::InvalidAcl),
                "{scheme}"
            );
        }
    }

    #[test]
    fn digests_match_those_of_zookeeper() {
        let (mut admin, digest) = (from("::1"), "super:xQJmxLMiHGwaqBvst5y6rkB6HQs=");
        admin.authenticate("digest", b"super:admin", Some(digest)).unwrap();
        let acl = readable_by("auth", "", &admin).unwrap();
        assert_eq!((&*acl.entries()[0].id, &*acl.masked()[0].id), (digest, "super:x"));
        assert!(acl.allows(&admin, Permissions::ADMIN) && !acl.is_public());
    }
}
