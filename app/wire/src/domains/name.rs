//! The name of a domain, in the one spelling by which names are compared.

use std::fmt;
use std::net::IpAddr;

use serde::{Deserialize, Serialize};

const MAX_HOST: usize = 253;
const MAX_LABEL: usize = 63;
const MAX_PATH: usize = 200;

/// `HOST` or `HOST/PATH`, where `HOST` may begin with `*.`.
///
/// The host is in lower case, and neither part ends in a dot or a slash. No character of it means anything to HAProxy.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Name(String);

/// Why a text is no [`Name`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum InvalidName {
    /// It is empty, or its host is malformed.
    Host,
    /// Its host has letters outside ASCII.
    NotAscii,
    /// It has a port.
    Port,
    /// It is an IP address.
    Address,
    /// Its path is malformed.
    Path,
}

impl fmt::Display for InvalidName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Host => "a domain is a name such as shop.example.com or *.example.com, of at most 253 letters, digits, hyphens and dots",
            Self::NotAscii => "a domain with letters outside ASCII is written as its registrar shows it, beginning with xn--",
            Self::Port => "a domain has no port; the balancers serve it on their own",
            Self::Address => "a domain is a name, not an IP address",
            Self::Path => "the path of a domain is like /api, of at most 200 letters, digits and -._~/",
        })
    }
}

impl std::error::Error for InvalidName {}

impl Name {
    /// Also takes what is copied from a browser's address bar.
    ///
    /// # Errors
    /// If it is no such name.
    pub fn parse(text: &str) -> Result<Self, InvalidName> {
        let text = text.trim();
        let is_web = |it: &str| ["http", "https"].iter().any(|web| it.eq_ignore_ascii_case(web));
        let text = text.split_once("://").filter(|it| is_web(it.0)).map_or(text, |it| it.1);
        let (host, path) = text.split_at(text.find('/').unwrap_or(text.len()));
        let host = host.trim_suffix('.').to_ascii_lowercase();
        let path = path.trim_suffix('/');
        let is_made_of = |text: &str, signs: &str| {
            text.chars().all(|it| it.is_ascii_alphanumeric() || signs.contains(it))
        };
        let is_label = |it: &str| {
            (1..=MAX_LABEL).contains(&it.len()) && is_made_of(it, "-") && it.trim_matches('-') == it
        };
        let is_segment = |it: &str| !matches!(it, "" | "." | "..") && is_made_of(it, "-._~");
        if !host.is_ascii() {
            Err(InvalidName::NotAscii)
        } else if host.trim_matches(['[', ']']).parse::<IpAddr>().is_ok() {
            Err(InvalidName::Address)
        } else if host.rsplit_once(':').is_some_and(|it| it.1.parse::<u16>().is_ok()) {
            Err(InvalidName::Port)
        } else if host.len() > MAX_HOST || !host.trim_prefix("*.").split('.').all(is_label) {
            Err(InvalidName::Host)
        } else if path.len() > MAX_PATH || !path.split('/').skip(1).all(is_segment) {
            Err(InvalidName::Path)
        } else {
            Ok(Self(host + path))
        }
    }

    /// The whole name.
    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// The part before the path.
    pub fn host(&self) -> &str {
        self.0.split('/').next().unwrap_or_default()
    }

    /// Empty, or beginning with a slash.
    pub fn path(&self) -> &str {
        &self.0[self.host().len()..]
    }

    /// The same path on the host of `other`.
    #[must_use]
    pub fn at(&self, other: &Self) -> Self {
        Self([other.host(), self.path()].concat())
    }

    /// Whether it stands for all hosts below a name.
    pub fn is_wildcard(&self) -> bool {
        self.0.starts_with('*')
    }
}

/// Whether a certificate for `certified` is valid for `host`. Its wildcard stands for one label only.
pub fn covers(certified: &str, host: &str) -> bool {
    certified == host
        || certified
            .strip_prefix("*.")
            .is_some_and(|it| Some(it) == host.split_once('.').map(|it| it.1))
}

impl fmt::Display for Name {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl TryFrom<String> for Name {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        Self::parse(&text).map_err(|why| format!("{why}, got '{text:.80}'"))
    }
}

impl From<Name> for String {
    fn from(name: Name) -> Self {
        name.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_spelling_of_a_name_gives_the_same() {
        for text in ["shop.test/Api", " Shop.TEST./Api/ ", "HTTPS://shop.test/Api"] {
            let name = Name::parse(text).unwrap();
            assert_eq!((name.host(), name.path()), ("shop.test", "/Api"), "{text}");
        }
        assert_eq!(Name::parse("http://*.test/").unwrap().as_str(), "*.test");
    }

    #[test]
    fn what_is_no_name_says_why() {
        use InvalidName::{Address, Host, NotAscii, Path, Port};
        let long = ["a".repeat(64), "a.".repeat(127) + "a", format!("a/{}", "b".repeat(200))];
        for (why, texts) in [
            (
                Host,
                &["", "*", "*.", "a..b", "a.*.b", "-a", "a b", "a\n.b", "a..", &long[0], &long[1]]
                    [..],
            ),
            (NotAscii, &["商店.test"]),
            (Port, &["a.test:8443", "https://a.test:443/"]),
            (Address, &["192.0.2.1", "[::1]"]),
            (Path, &["a//b", "a/../b", "a/b c", "a/b'", "a/b?c", &long[2]]),
        ] {
            texts.iter().for_each(|it| assert_eq!(Name::parse(it), Err(why), "{it}"));
        }
    }

    #[test]
    fn the_wildcard_of_a_certificate_stands_for_one_label() {
        let hosts = ["a.test", "*.test", "test", "b.a.test"];
        assert_eq!(hosts.map(|it| covers("*.test", it)), [true, true, false, false]);
    }
}
