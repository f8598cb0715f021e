//! Parses the marathon-lb labels that apply to one port of an app.
//!
//! Invariant: except for [`Options::raw`], no accepted value contains whitespace, a quote or a backslash, so each value
//! stays a single word in HAProxy's configuration.

use std::collections::BTreeMap;
use std::net::IpAddr;

/// Labels whose value is HAProxy configuration.
const RAW: [&str; 4] =
    ["BACKEND_HEAD", "BACKEND_HTTP_OPTIONS", "BACKEND_STICKY_OPTIONS", "BIND_OPTIONS"];
const ALGORITHMS: [&str; 7] =
    ["roundrobin", "static-rr", "leastconn", "first", "source", "random", "uri"];
const MAX_ITEMS: usize = 100;
const MAX_WORD_LENGTH: usize = 253;

/// The options set by the labels of one port.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Options {
    pub(super) is_disabled: bool,
    pub(super) port: Option<u16>,
    pub(super) bind_address: Option<IpAddr>,
    pub(super) is_http: Option<bool>,
    pub(super) balance: Option<String>,
    pub(super) vhosts: Vec<String>,
    pub(super) paths: Vec<String>,
    /// Rules with a higher weight are tried first.
    pub(super) weight: Option<i32>,
    pub(super) is_sticky: bool,
    pub(super) redirects_to_https: bool,
    pub(super) uses_hsts: bool,
    pub(super) certificate: Option<String>,
    /// Realm, user and password hash.
    pub(super) auth: Option<[String; 3]>,
    pub(super) allowed_networks: Vec<String>,
    /// Prefix that is removed from the paths of requests.
    pub(super) stripped_path: Option<String>,
    /// Prefix that is added to the `Location` of responses.
    pub(super) location_path: Option<String>,
    pub(super) root_redirect: Option<String>,
    /// The server option that turns the PROXY protocol on.
    pub(super) send_proxy: Option<&'static str>,
    pub(super) raw: BTreeMap<String, String>,
}

impl Options {
    /// Applies the label `HAPROXY_n_{name}`, and returns whether the label was recognised. If the value is invalid, the
    /// error says what kind of value was expected.
    pub(super) fn take(
        &mut self,
        name: &str,
        value: &str,
        allows_raw: bool,
    ) -> Result<bool, String> {
        let text = value.trim();
        match name {
            // Nothing to do: the planner has already filtered the ports by group.
            "GROUP" => {}
            "ENABLED" => self.is_disabled = !boolean(text)?,
            "PORT" => {
                let port = text.parse().ok().filter(|port| *port != 0);
                self.port = Some(port.ok_or_else(|| expected("a port from 1 to 65535", text))?);
            }
            "BIND_ADDR" if text == "*" => {}
            "BIND_ADDR" => {
                self.bind_address = Some(text.parse().map_err(|_| expected("an IP address", text))?)
            }
            "MODE" => self.is_http = Some(one_of(&["http", "tcp"], text)? == "http"),
            "BALANCE" => self.balance = Some(one_of(&ALGORITHMS, text)?),
            "VHOST" => self.vhosts = list(text, host)?,
            "PATH" => self.paths = list(text, path)?,
            "BACKEND_WEIGHT" => {
                self.weight = Some(text.parse().map_err(|_| expected("a whole number", text))?)
            }
            "STICKY" => self.is_sticky = boolean(text)?,
            "REDIRECT_TO_HTTPS" => self.redirects_to_https = boolean(text)?,
            "USE_HSTS" => self.uses_hsts = boolean(text)?,
            "SSL_CERT" => self.certificate = Some(path(text)?),
            "AUTH" => self.auth = Some(auth(text)?),
            "BACKEND_NETWORK_ALLOWED_ACL" => self.allowed_networks = list(text, network)?,
            "HTTP_BACKEND_PROXYPASS_PATH" => self.stripped_path = Some(path(text)?),
            "HTTP_BACKEND_REVPROXY_PATH" => self.location_path = Some(path(text)?),
            "HTTP_BACKEND_REDIR" => self.root_redirect = Some(path(text)?),
            "PROXY_PROTOCOL" => {
                let is_v1 = one_of(&["v1", "v2"], text)? == "v1";
                self.send_proxy = Some(if is_v1 { "send-proxy" } else { "send-proxy-v2" });
            }
            _ if !RAW.contains(&name) => return Ok(false),
            _ if allows_raw => {
                self.raw.insert(name.to_owned(), text.to_owned());
            }
            _ => {
                return Err(
                    "contains HAProxy configuration, which needs `ekiden lb --allow_raw_labels`"
                        .to_owned(),
                );
            }
        }
        Ok(true)
    }

    /// Returns the name of a configured label that works only in HTTP mode, or `None` if there is no such label.
    pub(super) fn needing_http(&self) -> Option<&'static str> {
        let labels = [
            ("VHOST", !self.vhosts.is_empty()),
            ("STICKY", self.is_sticky),
            ("USE_HSTS", self.uses_hsts),
            ("AUTH", self.auth.is_some()),
            ("BALANCE", self.balance.as_deref() == Some("uri")),
            ("HTTP_BACKEND_PROXYPASS_PATH", self.stripped_path.is_some()),
            ("HTTP_BACKEND_REVPROXY_PATH", self.location_path.is_some()),
            ("HTTP_BACKEND_REDIR", self.root_redirect.is_some()),
            ("BACKEND_HTTP_OPTIONS", self.raw.contains_key("BACKEND_HTTP_OPTIONS")),
        ];
        labels.into_iter().find_map(|(name, is_set)| is_set.then_some(name))
    }

    /// Finds the labels that have no effect because they depend on another label that is not set. Returns the name of
    /// each such label together with the name of the missing label.
    pub(super) fn incomplete(&self) -> impl Iterator<Item = (&'static str, &'static str)> {
        let labels = [
            ("PATH", "VHOST", !self.paths.is_empty() && self.vhosts.is_empty()),
            ("REDIRECT_TO_HTTPS", "VHOST", self.redirects_to_https && self.vhosts.is_empty()),
            ("BACKEND_WEIGHT", "VHOST", self.weight.is_some() && self.vhosts.is_empty()),
            (
                "BACKEND_STICKY_OPTIONS",
                "STICKY",
                self.raw.contains_key("BACKEND_STICKY_OPTIONS") && !self.is_sticky,
            ),
        ];
        labels
            .into_iter()
            .filter_map(|(name, other, is_missing)| is_missing.then_some((name, other)))
    }
}

/// Splits `HAPROXY_0_VHOST` into the index of the port and `VHOST`.
pub(super) fn split(label: &str) -> Option<(usize, &str)> {
    let (digits, name) = label.strip_prefix("HAPROXY_")?.split_once('_')?;
    let index: usize = digits.parse().ok()?;
    (index.to_string() == digits).then_some((index, name))
}

fn expected(wanted: &str, text: &str) -> String {
    format!("must be {wanted}, not {:?}", text.chars().take(80).collect::<String>())
}

fn is_word(text: &str, punctuation: &str) -> bool {
    (1..=MAX_WORD_LENGTH).contains(&text.len())
        && text.chars().all(|c| c.is_ascii_alphanumeric() || punctuation.contains(c))
}

fn boolean(text: &str) -> Result<bool, String> {
    match text.to_ascii_lowercase().as_str() {
        "true" | "t" | "yes" | "y" => Ok(true),
        "false" | "f" | "no" | "n" => Ok(false),
        _ => Err(expected("true or false", text)),
    }
}

fn one_of(words: &[&str], text: &str) -> Result<String, String> {
    let known = words.contains(&text).then(|| text.to_owned());
    known.ok_or_else(|| expected(&format!("one of {}", words.join(", ")), text))
}

fn list(text: &str, item: fn(&str) -> Result<String, String>) -> Result<Vec<String>, String> {
    let items: Vec<_> = text.split([',', ' ']).filter(|item| !item.is_empty()).collect();
    if !(1..=MAX_ITEMS).contains(&items.len()) {
        return Err(format!("must have 1 to {MAX_ITEMS} items, not {}", items.len()));
    }
    items.into_iter().map(item).collect()
}

fn host(text: &str) -> Result<String, String> {
    let is_valid = is_word(text, "-._") && !text.starts_with(['-', '.']);
    is_valid
        .then(|| text.to_ascii_lowercase())
        .ok_or_else(|| expected("a host name such as shop.example.com", text))
}

fn path(text: &str) -> Result<String, String> {
    let is_valid = text.starts_with('/') && is_word(text, "/-._~:@=");
    is_valid
        .then(|| text.to_owned())
        .ok_or_else(|| expected("an absolute path of letters, digits and /-._~:@=", text))
}

fn network(text: &str) -> Result<String, String> {
    let (address, bits) = text.split_once('/').unwrap_or((text, "0"));
    let is_valid = match (address.parse::<IpAddr>(), bits.parse::<u8>()) {
        (Ok(address), Ok(bits)) => bits <= if address.is_ipv4() { 32 } else { 128 },
        _ => false,
    };
    is_valid.then(|| text.to_owned()).ok_or_else(|| expected("a network such as 10.0.0.0/8", text))
}

/// Parses a realm, user and password hash. The error omits the input, because it is a secret.
fn auth(text: &str) -> Result<[String; 3], String> {
    match text.split(':').collect::<Vec<_>>()[..] {
        [realm, user, hash]
            if is_word(realm, "-._")
                && is_word(user, "-._@")
                && is_word(hash, "$./=")
                && hash.starts_with('$') =>
        {
            Ok([realm, user, hash].map(str::to_owned))
        }
        _ => Err("must be REALM:USER:HASH without spaces, with a hash from `openssl passwd -6`"
            .to_owned()),
    }
}
