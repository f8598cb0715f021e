//! What a balancer does with the requests to one domain before it passes them on.

use std::fmt;
use std::net::IpAddr;
use std::num::NonZeroU32;

use serde::{Deserialize, Serialize};

use super::Name;

/// The settings of one domain. This is stored.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct RouteSettings {
    /// Other hosts, whose requests are redirected to the domain.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub aliases: Vec<Name>,
    /// `USER:HASH`, with a hash of crypt(3). It is text, so that a mask can stand for it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub password: Option<String>,
    /// The only addresses and networks that are served, if there are any.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub allow: Vec<String>,
    /// Whether the app gets each path without the domain's own.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub strip_prefix: bool,
    /// The most requests a minute from one address to one balancer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub rate_limit: Option<NonZeroU32>,
    /// The notice that visitors get in place of the app.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub maintenance: Option<String>,
    /// Whether the app is spoken to in HTTP/2 without TLS, as gRPC needs.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub h2c: bool,
}

/// The setting that cannot work.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum InvalidSetting {
    Aliases,
    Password,
    Allow,
    StripPrefix,
    Maintenance,
}

impl InvalidSetting {
    /// As in JSON.
    pub fn name(self) -> &'static str {
        ["aliases", "password", "allow", "strip_prefix", "maintenance"][self as usize]
    }
}

impl fmt::Display for InvalidSetting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let wanted = match self {
            Self::Aliases => {
                "must be at most 10 other hosts such as www.example.com, without paths; a wildcard has none and is none"
            }
            Self::Password => {
                "must be USER:HASH, with a user of letters, digits and -._@ and a hash from `openssl passwd -6`"
            }
            Self::Allow => "must be at most 100 addresses or networks such as 203.0.113.0/24",
            Self::StripPrefix => "needs a domain with a path, such as example.com/api",
            Self::Maintenance => "must be a notice of 1 to 200 characters",
        };
        write!(f, "`{}` {wanted}", self.name())
    }
}

impl std::error::Error for InvalidSetting {}

impl RouteSettings {
    const MAX_ALIASES: usize = 10;
    const MAX_NETWORKS: usize = 100;
    const MAX_NOTICE: usize = 200;

    /// Whether nothing is set.
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }

    /// Whether some visitors are to be kept out.
    pub fn restricts(&self) -> bool {
        self.password.is_some() || !self.allow.is_empty()
    }

    /// The user and the hash of [`Self::password`].
    pub fn login(&self) -> Option<(&str, &str)> {
        self.password.as_deref()?.split_once(':')
    }

    /// Checks them as those of `domain`.
    ///
    /// # Errors
    /// With the first that cannot work.
    pub fn check(&self, domain: &Name) -> Result<(), InvalidSetting> {
        let is_alias = |(at, it): (usize, &Name)| {
            !(it.is_wildcard() || domain.is_wildcard() || self.aliases[..at].contains(it))
                && it.path().is_empty()
                && it.host() != domain.host()
        };
        let is_notice = |it: &String| (1..=Self::MAX_NOTICE).contains(&it.chars().count());
        if self.aliases.len() > Self::MAX_ALIASES || !self.aliases.iter().enumerate().all(is_alias)
        {
            Err(InvalidSetting::Aliases)
        } else if self.password.is_some() && !self.login().is_some_and(is_login) {
            Err(InvalidSetting::Password)
        } else if self.allow.len() > Self::MAX_NETWORKS
            || !self.allow.iter().all(|it| is_network(it))
        {
            Err(InvalidSetting::Allow)
        } else if self.strip_prefix && domain.path().is_empty() {
            Err(InvalidSetting::StripPrefix)
        } else if !self.maintenance.as_ref().is_none_or(is_notice) {
            Err(InvalidSetting::Maintenance)
        } else {
            Ok(())
        }
    }
}

fn is_made_of(text: &str, signs: &str) -> bool {
    (1..=200).contains(&text.len())
        && text.chars().all(|it| it.is_ascii_alphanumeric() || signs.contains(it))
}

fn is_login((user, hash): (&str, &str)) -> bool {
    is_made_of(user, "-._@") && hash.starts_with('$') && is_quick_hash(hash)
}

/// Whether `text` is an address, alone or with a number of bits or a mask.
pub fn is_network(text: &str) -> bool {
    let (address, mask) = text.split_once('/').unwrap_or((text, "0"));
    address.parse::<IpAddr>().is_ok_and(|address| match mask.parse::<u8>() {
        Ok(bits) => bits <= if address.is_ipv4() { 32 } else { 128 } && !mask.starts_with('+'),
        Err(_) => address.is_ipv4() && mask.parse::<std::net::Ipv4Addr>().is_ok(),
    })
}

/// Whether crypt(3) knows the hash, and needs at most about 20 ms for it. HAProxy computes it on the threads that carry the
/// traffic of all apps.
pub fn is_quick_hash(hash: &str) -> bool {
    let at_most = |digits: &str, limit: u32| digits.parse().is_ok_and(|cost: u32| cost <= limit);
    is_made_of(hash, "$./=")
        && match hash.split('$').collect::<Vec<_>>()[..] {
            [des] => des.len() == 13,
            ["", "1" | "5" | "6", salt, _] => !salt.starts_with("rounds="),
            ["", "5" | "6", rounds, _, _] => {
                rounds.strip_prefix("rounds=").is_some_and(|it| at_most(it, 20_000))
            }
            ["", "2a" | "2b" | "2y", cost, _] => at_most(cost, 8),
            // The default of `mkpasswd`.
            ["", "y", cost, _, _] => cost == "j9T",
            _ => false,
        }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_setting_that_cannot_work_is_named() {
        let check = |domain: &str, settings| {
            let settings: RouteSettings = serde_json::from_value(settings).unwrap();
            settings.check(&Name::parse(domain).unwrap()).err().map(InvalidSetting::name)
        };
        let all = json!({"aliases": ["www.a.test"], "password": "ann:$6$salt$hash", "allow": ["::1", "10.0.0.0/8"],
            "strip_prefix": true, "rate_limit": 1, "maintenance": "稍后", "h2c": true});
        assert_eq!(check("a.test/api", all), None);
        for (domain, name, value) in [
            ("a.test", "aliases", json!(["a.test"])),
            ("a.test", "aliases", json!(["b.test", "b.test"])),
            ("a.test", "aliases", json!(["b.test/x"])),
            ("a.test", "aliases", json!(["*.b.test"])),
            ("*.a.test", "aliases", json!(["b.test"])),
            ("a.test", "password", json!("ann")),
            ("a.test", "password", json!("ann:thirteen1char")),
            ("a.test", "password", json!("a'n:$6$salt$hash")),
            ("a.test", "password", json!("ann:$6$rounds=900000$salt$hash")),
            ("a.test", "allow", json!(["10.0.0.0/33"])),
            ("a.test", "allow", json!(["example.com"])),
            ("a.test", "strip_prefix", json!(true)),
            ("a.test", "maintenance", json!("")),
        ] {
            assert_eq!(check(domain, json!({name: value})), Some(name), "{value}");
        }
    }
}
