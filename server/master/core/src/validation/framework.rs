//! Checks the `FrameworkInfo` of a framework.

use std::collections::BTreeSet;
use std::time::Duration;

use model::{InvalidRole, Role};
use prost::Message as _;
use proto::mesos::v1::FrameworkInfo;

use crate::config::Config;
use crate::frameworks::{Capabilities, minimums_of};

/// Maximum size in bytes of a framework's or agent's description. The limit ensures that the record that stores the
/// description fits into the replicated log.
pub(crate) const MAX_BYTES: usize = 900_000;

/// Why a `FrameworkInfo` is invalid.
#[derive(Debug, Clone, PartialEq, thiserror::Error)]
pub enum InvalidFramework {
    /// The `FrameworkInfo` is too large to be stored.
    #[error("FrameworkInfo has {bytes} bytes, but at most {MAX_BYTES} are allowed")]
    TooLarge {
        /// Its size in bytes.
        bytes: usize,
    },
    /// A MULTI_ROLE framework sets the single `role` field.
    #[error("'FrameworkInfo.role' must not be set when the framework is MULTI_ROLE capable")]
    RoleWithMultiRole,
    /// The framework sets `roles` but lacks the MULTI_ROLE capability.
    #[error("'FrameworkInfo.roles' must not be set when the framework is not MULTI_ROLE capable")]
    RolesWithoutMultiRole,
    /// A role is listed twice.
    #[error("'FrameworkInfo.roles' has duplicate items: {0}")]
    DuplicateRole(String),
    /// A role is invalid.
    #[error("{0}")]
    Role(#[from] InvalidRole),
    /// These roles are not listed in the master's `--roles` flag.
    #[error("Roles {{ {0} }} are not present in the master's --roles")]
    UnknownRoles(String),
    /// An offer filter is invalid.
    #[error("{0}")]
    OfferFilters(String),
    /// A suppressed role is not one of the framework's roles.
    #[error("Suppressed role '{0}' is not contained in the list of roles")]
    Suppressed(String),
    /// The failover time-out is not a valid duration.
    #[error("The framework failover_timeout ({0}) is invalid")]
    FailoverTimeout(f64),
    /// The framework may not run as root.
    #[error("User 'root' is not allowed to run frameworks without --root_submissions set")]
    Root,
    /// The id is not valid as the name of a folder.
    #[error("Framework ID is invalid: {0}")]
    Id(#[from] model::InvalidId),
}

/// Checks a `FrameworkInfo` and the roles that the framework suppresses.
///
/// # Errors
/// Returns the first problem found.
pub fn framework(
    info: &FrameworkInfo,
    suppressed: &[String],
    config: &Config,
) -> Result<(), InvalidFramework> {
    let bytes = info.encoded_len();
    if bytes > MAX_BYTES {
        return Err(InvalidFramework::TooLarge { bytes });
    }
    let roles = roles(info)?;
    for role in &roles {
        Role::checked(role)?;
    }
    let unknown: Vec<_> = roles.iter().copied().filter(|role| !config.allows_role(role)).collect();
    if !unknown.is_empty() {
        return Err(InvalidFramework::UnknownRoles(unknown.join(", ")));
    }
    minimums_of(info).map_err(InvalidFramework::OfferFilters)?;
    if let Some(role) = suppressed.iter().find(|role| !roles.contains(role.as_str())) {
        return Err(InvalidFramework::Suppressed(role.clone()));
    }
    if let Some(seconds) = info.failover_timeout
        && Duration::try_from_secs_f64(seconds).is_err()
    {
        return Err(InvalidFramework::FailoverTimeout(seconds));
    }
    if info.user == "root" && !config.root_submissions {
        return Err(InvalidFramework::Root);
    }
    if let Some(id) = info.id.as_ref().filter(|id| !id.value.is_empty()) {
        model::FrameworkId::parse(&id.value)?;
    }
    Ok(())
}

fn roles(info: &FrameworkInfo) -> Result<BTreeSet<&str>, InvalidFramework> {
    if !Capabilities::of(info).multi_role {
        if !info.roles.is_empty() {
            return Err(InvalidFramework::RolesWithoutMultiRole);
        }
        return Ok(BTreeSet::from([info.role.as_deref().unwrap_or("*")]));
    }
    if info.role.is_some() {
        return Err(InvalidFramework::RoleWithMultiRole);
    }
    let mut roles = BTreeSet::new();
    for role in &info.roles {
        if !roles.insert(role.as_str()) {
            return Err(InvalidFramework::DuplicateRole(role.clone()));
        }
    }
    Ok(roles)
}

#[cfg(test)]
mod tests {
    use model::Epoch;
    use proto::mesos::v1::{FrameworkId, MasterInfo, framework_info};

    use super::*;

    fn check(info: &FrameworkInfo, suppressed: &[&str]) -> Result<(), String> {
        let config = Config::new(MasterInfo::default(), Epoch(1));
        let suppressed: Vec<_> = suppressed.iter().map(|role| (*role).to_owned()).collect();
        framework(info, &suppressed, &config).map_err(|problem| problem.to_string())
    }

    fn with_roles(roles: &[&str]) -> FrameworkInfo {
        let r#type = Some(framework_info::capability::Type::MultiRole.into());
        FrameworkInfo {
            roles: roles.iter().map(|role| (*role).to_owned()).collect(),
            capabilities: vec![framework_info::Capability { r#type }],
            ..FrameworkInfo::default()
        }
    }

    #[test]
    fn role_fields_must_match_the_multi_role_capability_and_have_no_duplicates() {
        assert_eq!(check(&with_roles(&["a", "a/b", "*"]), &["a"]), Ok(()));
        let both = FrameworkInfo { role: Some("a".into()), ..with_roles(&["a"]) };
        assert!(check(&both, &[]).is_err());
        let neither = FrameworkInfo { roles: vec!["a".into()], ..FrameworkInfo::default() };
        assert!(check(&neither, &[]).is_err());
        assert!(check(&with_roles(&["a", "a"]), &[]).unwrap_err().ends_with("items: a"));
    }

    #[test]
    fn a_role_with_an_empty_component_is_refused() {
        let problem = check(&with_roles(&["a//b"]), &[]).unwrap_err();
        assert_eq!(problem, "role `a//b` is invalid: it has an empty component");
    }

    #[test]
    fn a_framework_can_suppress_only_its_own_roles() {
        let problem = check(&with_roles(&["a"]), &["b"]).unwrap_err();
        assert_eq!(problem, "Suppressed role 'b' is not contained in the list of roles");
    }

    #[test]
    fn the_failover_timeout_must_be_a_valid_duration() {
        for bad in [-1.0, f64::NAN, f64::INFINITY, 1e300] {
            let info = FrameworkInfo { failover_timeout: Some(bad), ..FrameworkInfo::default() };
            assert!(check(&info, &[]).is_err(), "{bad}");
        }
        let week = FrameworkInfo { failover_timeout: Some(604_800.0), ..FrameworkInfo::default() };
        assert_eq!(check(&week, &[]), Ok(()));
    }

    #[test]
    fn framework_info_too_large_to_store_is_refused() {
        let info = FrameworkInfo { name: "x".repeat(MAX_BYTES), ..with_roles(&["a"]) };
        let refusal = check(&info, &[]).unwrap_err();
        assert!(refusal.starts_with("FrameworkInfo has 9000"), "{refusal}");
    }

    #[test]
    fn an_id_that_allows_path_traversal_is_refused() {
        let id = Some(FrameworkId { value: "../x".into() });
        assert!(check(&FrameworkInfo { id, ..FrameworkInfo::default() }, &[]).is_err());
    }
}
