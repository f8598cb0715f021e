//! The role of a certificate's holder, stored in the subject's organizational unit (OU) field.

use std::fmt;

use serde::{Deserialize, Serialize};

/// Certificate roles, in order of increasing privilege. Each role includes the rights of the earlier roles.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Role {
    Client,
    Agent,
    Master,
}

impl Role {
    /// Reads the role from a certificate. Certificates issued by other certificate authorities usually have no role.
    pub(super) fn of(certificate: &[u8]) -> Option<Self> {
        let (_, parsed) = x509_parser::parse_x509_certificate(certificate).ok()?;
        [Self::Client, Self::Agent, Self::Master].into_iter().find(|role| {
            let mut units = parsed.subject().iter_organizational_unit();
            units.any(|unit| unit.as_str().is_ok_and(|unit| unit == role.unit()))
        })
    }

    pub(super) fn unit(self) -> String {
        format!("ekiden {self}")
    }

    /// Checks that a certificate's role (`found`) has at least the rights of the required role (`self`). A certificate
    /// without a role is accepted.
    pub(super) fn check(self, found: Option<Self>) -> Result<(), String> {
        match found {
            Some(found) if found < self => Err(format!(
                "the certificate has the role `{found}`, but `{self}` is needed; issue one with `ekiden ca --{self}`"
            )),
            Some(_) | None => Ok(()),
        }
    }
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Client => "client",
            Self::Agent => "agent",
            Self::Master => "master",
        })
    }
}
