//! Other name servers, and the domains for which they are asked.

use std::fmt;
use std::net::SocketAddr;
use std::str::FromStr;

use hickory_proto::rr::Name;

use crate::name;

/// A domain in lower case, shown without the final dot.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Domain {
    text: String,
    pub name: Name,
}

impl Domain {
    pub fn contains(&self, name: &Name) -> bool {
        self.name.zone_of(name)
    }
}

impl FromStr for Domain {
    type Err = String;

    fn from_str(input: &str) -> Result<Self, String> {
        let text = input.trim_suffix('.').to_ascii_lowercase();
        let name = name::parse(&text).filter(|_| text.len() <= 128 && name::is_valid(&text));
        let invalid =
            || format!("`{input}` is not a domain of up to 128 characters, such as `mesos`");
        Ok(Self { name: name.ok_or_else(invalid)?, text })
    }
}

impl fmt::Display for Domain {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

/// Another name server, written `[DOMAIN=]IP[:PORT]`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Resolver {
    /// The domain whose queries are forwarded to this resolver; `None` for all domains.
    pub domain: Option<Domain>,
    pub address: SocketAddr,
}

impl Resolver {
    /// The resolvers of the most specific domain that contains `name`.
    pub(crate) fn choose(all: &[Self], name: &Name) -> Vec<SocketAddr> {
        let is_match =
            |it: &&Resolver| it.domain.as_ref().is_none_or(|domain| domain.contains(name));
        let depth = |it: &Resolver| it.domain.as_ref().map(|domain| domain.name.num_labels());
        let matching = all.iter().filter(is_match);
        let deepest = matching.clone().map(depth).max().flatten();
        matching.filter(|it| depth(it) == deepest).map(|it| it.address).collect()
    }

    /// Whether this resolver is used only for names inside `domain`.
    pub fn is_within(&self, domain: &Domain) -> bool {
        self.domain.as_ref().is_some_and(|own| domain.contains(&own.name))
    }
}

impl FromStr for Resolver {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (domain, endpoint) = match text.split_once('=') {
            Some((domain, endpoint)) => (Some(domain.parse()?), endpoint),
            None => (None, text),
        };
        let address =
            endpoint.parse().or_else(|_| endpoint.parse().map(|ip| SocketAddr::new(ip, 53)));
        let invalid =
            |_| format!("`{endpoint}` is not an address such as 10.0.0.2 or [fd00::2]:53");
        Ok(Self { domain, address: address.map_err(invalid)? })
    }
}

impl fmt::Display for Resolver {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.domain {
            Some(domain) => write!(f, "{domain}={}", self.address),
            None => write!(f, "{}", self.address),
        }
    }
}
