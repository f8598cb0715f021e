//! Parses the marathon-lb labels that apply to one port of an app.
//!
//! Source: mesosphere/marathon-lb: config.py (how each label is read).

mod values;

use std::collections::BTreeMap;
use std::mem::take;
use std::net::IpAddr;

pub(crate) use self::values::{Paths, encoded};
use self::values::{expected, needs_raw};
use crate::domains::Domain;

/// Labels whose value is HAProxy configuration.
const RAW: [&str; 4] =
    ["BACKEND_HEAD", "BACKEND_HTTP_OPTIONS", "BACKEND_STICKY_OPTIONS", "BIND_OPTIONS"];
/// Labels that keep somebody out.
const PROTECTIVE: [&str; 2] = ["AUTH", "BACKEND_NETWORK_ALLOWED_ACL"];
const NOT_SUPPORTED: &str = "has no effect: this label is not supported";

/// The options of one port: its domains, and what its labels set.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Options {
    pub(super) is_disabled: bool,
    pub(super) port: Option<u16>,
    pub(super) bind_address: Option<IpAddr>,
    pub(super) is_http: Option<bool>,
    pub(super) balance: Option<String>,
    /// Each is `NAME`, `NAME:PORT` or `*.NAME`.
    pub(super) vhosts: Vec<String>,
    pub(super) paths: Paths,
    pub(super) domains: Vec<Domain>,
    /// Rules with a higher weight are tried first.
    pub(super) weight: Option<i32>,
    pub(super) is_sticky: bool,
    pub(super) redirects_to_https: bool,
    pub(super) uses_hsts: bool,
    /// Whether requests that a lost machine had taken are repeated, and its other connections cut.
    pub(super) retries_lost: bool,
    /// Whether each request gets a connection of its own to the app.
    pub(super) closes_connections: bool,
    /// Whether the app is spoken to in HTTP/2 without TLS.
    pub(super) speaks_h2c: bool,
    pub(super) certificates: Vec<String>,
    /// Realm, user and password hash.
    pub(super) auth: Option<[String; 3]>,
    pub(super) allowed_networks: Vec<String>,
    /// Prefix that is removed from the paths of requests.
    pub(super) stripped_path: Option<String>,
    /// Prefix that is added to the `Location` of responses.
    pub(super) location_path: Option<String>,
    pub(super) root_redirect: Option<String>,
    /// The port whose health check counts if this one has none.
    pub(super) checked_port: Option<usize>,
    /// Added to every `server` line.
    pub(super) server_options: Vec<String>,
    pub(super) raw: BTreeMap<String, String>,
}

impl Options {
    /// Applies the label `HAPROXY_n_{name}`. Returns a warning if the label may not do what its author meant. If the
    /// port must not be served, the error says what kind of value was expected.
    pub(super) fn take(
        &mut self,
        name: &str,
        value: &str,
        allows_raw: bool,
    ) -> Result<Option<String>, String> {
        let text = value.trim();
        let switch = match name {
            "STICKY" => Some(&mut self.is_sticky),
            "REDIRECT_TO_HTTPS" => Some(&mut self.redirects_to_https),
            "USE_HSTS" => Some(&mut self.uses_hsts),
            "RETRY_LOST" => Some(&mut self.retries_lost),
            "CLOSE_CONNECTIONS" => Some(&mut self.closes_connections),
            "ENABLED" => Some(&mut self.is_disabled),
            _ => None,
        };
        if let Some(switch) = switch {
            let text = text.to_ascii_lowercase();
            let is_true = matches!(text.as_str(), "true" | "t" | "yes" | "y");
            *switch = is_true != (name == "ENABLED");
            let is_plain =
                is_true || matches!(text.as_str(), "false" | "f" | "no" | "n" | "0" | "");
            return Ok((!is_plain)
                .then(|| format!("counts as false: it {}", expected("true or false", &text))));
        }
        match name {
            "AUTH" if text == "::" => {}
            "AUTH" => self.auth = Some(values::auth(text)?),
            "BACKEND_NETWORK_ALLOWED_ACL" if values::items(text)?.is_empty() => {
                return Ok(Some("is empty, so every network may connect".to_owned()));
            }
            // Templates of app definitions leave the labels empty that their user has not filled in.
            _ if text.is_empty() => {}
            "VHOST" => {
                let text = text.to_ascii_lowercase();
                let (hosts, others): (Vec<_>, Vec<_>) =
                    values::items(&text)?.into_iter().partition(|it| values::is_host(it));
                self.vhosts =
                    hosts.into_iter().map(|host| host.trim_end_matches('.').to_owned()).collect();
                let forms = "such as shop.example.com, shop.example.com:8000 or *.example.com";
                return Ok(others.first().map(|it| {
                    format!(
                        "has an item without effect: it {}",
                        expected(&format!("a host {forms}"), it)
                    )
                }));
            }
            "BACKEND_SERVER_OPTIONS" => match values::server_options(text, allows_raw) {
                Ok(options) => self.server_options.extend(options),
                Err(reason) => return Ok(Some(format!("has no effect: it {reason}"))),
            },
            _ if RAW.contains(&name) && !allows_raw => {
                return Err(needs_raw("HAProxy configuration"));
            }
            _ if RAW.contains(&name) => {
                drop(self.raw.insert(name.to_owned(), text.replace("\r\n", "\n")))
            }
            _ => return self.take_value(name, text, allows_raw),
        }
        Ok(None)
    }

    fn take_value(
        &mut self,
        name: &str,
        text: &str,
        allows_raw: bool,
    ) -> Result<Option<String>, String> {
        let lower = text.to_ascii_lowercase();
        match name {
            // Nothing to do: the planner has already filtered the ports by group.
            "GROUP" => {}
            "PORT" => {
                let port = text.parse().ok().filter(|port| *port != 0);
                self.port = Some(port.ok_or_else(|| expected("a port from 1 to 65535", text))?);
            }
            "BIND_ADDR" => self.bind_address = values::bind_address(text)?,
            "MODE" if matches!(lower.as_str(), "http" | "h2c" | "tcp") => {
                (self.is_http, self.speaks_h2c) = (Some(lower != "tcp"), lower == "h2c");
            }
            "MODE" => return Err(expected("http, h2c or tcp", text)),
            "BALANCE" => self.balance = Some(values::algorithm(text)?),
            "PATH" => self.paths = values::paths(text, allows_raw)?,
            "BACKEND_WEIGHT" => {
                self.weight = Some(text.parse().map_err(|_| expected("a whole number", text))?)
            }
            "BACKEND_HEALTHCHECK_PORT_INDEX" => {
                self.checked_port =
                    Some(text.parse().map_err(|_| expected("the index of a port", text))?);
            }
            "SSL_CERT" => self.certificates = values::certificates(text)?,
            "BACKEND_NETWORK_ALLOWED_ACL" => {
                let networks =
                    values::items(text)?.into_iter().map(|it| values::network(it, allows_raw));
                self.allowed_networks = networks.collect::<Result<_, _>>()?;
            }
            "HTTP_BACKEND_PROXYPASS_PATH" => self.stripped_path = Some(values::path(text)?),
            "HTTP_BACKEND_REVPROXY_PATH" => self.location_path = Some(values::path(text)?),
            "HTTP_BACKEND_REDIR" => self.root_redirect = Some(values::path(text)?),
            "PROXY_PROTOCOL" => self.server_options.push(match lower.as_str() {
                "v1" => "send-proxy".to_owned(),
                "v2" => "send-proxy-v2".to_owned(),
                _ => return Err(expected("v1 or v2", text)),
            }),
            _ if ["AUTH", "ALLOW", "USERLIST"]
                .iter()
                .any(|it| name.to_ascii_uppercase().contains(it)) =>
            {
                return Err(format!(
                    "is not supported, and may be meant to keep somebody out; use {}",
                    PROTECTIVE.join(" or ")
                ));
            }
            _ if name.contains("FRONTEND_ACL") => {
                return Ok(Some(format!(
                    "{NOT_SUPPORTED}; for a wildcard, write *.example.com in the label VHOST"
                )));
            }
            _ => return Ok(Some(NOT_SUPPORTED.to_owned())),
        }
        Ok(None)
    }

    /// Whether a label is set that works only in HTTP mode.
    pub(super) fn needs_http(&self) -> bool {
        self.auth.is_some() || !self.domains.is_empty() || !self.clone().remove_http().is_empty()
    }

    /// Removes the labels that work only in HTTP mode and restrict nothing. Returns their names.
    pub(super) fn remove_http(&mut self) -> Vec<&'static str> {
        let reads_requests =
            |it: &mut String| matches!(values::name_of(it), "uri" | "url_param" | "hdr");
        let labels = [
            ("VHOST", !take(&mut self.vhosts).is_empty()),
            ("STICKY", take(&mut self.is_sticky)),
            ("USE_HSTS", take(&mut self.uses_hsts)),
            ("BALANCE", self.balance.take_if(reads_requests).is_some()),
            ("HTTP_BACKEND_PROXYPASS_PATH", self.stripped_path.take().is_some()),
            ("HTTP_BACKEND_REVPROXY_PATH", self.location_path.take().is_some()),
            ("HTTP_BACKEND_REDIR", self.root_redirect.take().is_some()),
            ("BACKEND_HTTP_OPTIONS", self.raw.remove("BACKEND_HTTP_OPTIONS").is_some()),
        ];
        labels.into_iter().filter_map(|(name, was_set)| was_set.then_some(name)).collect()
    }

    /// Finds the labels that have no effect because they depend on another label that is not set. Returns the name of
    /// each such label together with the name of the missing label.
    pub(super) fn incomplete(&self) -> impl Iterator<Item = (&'static str, &'static str)> {
        let labels = [
            ("PATH", "VHOST", !self.paths.patterns.is_empty() && self.vhosts.is_empty()),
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

    /// The same without the virtual hosts, and without what only concerns those.
    pub(super) fn without_virtual_hosts(self) -> Self {
        let (vhosts, paths, weight) = Default::default();
        Self { vhosts, paths, weight, redirects_to_https: false, ..self }
    }

    /// The virtual hosts, and the hosts of the domains and of their aliases.
    pub(super) fn hosts(&self) -> impl Iterator<Item = &str> {
        self.vhosts.iter().map(String::as_str).chain(self.domains.iter().flat_map(Domain::hosts))
    }

    /// The paths of the virtual hosts; a single empty one stands for all.
    pub(super) fn patterns(&self) -> impl Iterator<Item = &str> {
        let patterns = &self.paths.patterns;
        patterns.iter().map(String::as_str).chain(patterns.is_empty().then_some(""))
    }
}

/// The name of a label that keeps somebody out, with the index of its port unless it lacks one.
pub(super) fn protective(label: &str) -> Option<(Option<usize>, &str)> {
    let (index, name) = match split(label) {
        Some((index, name)) => (Some(index), name),
        None => (None, label.strip_prefix("HAPROXY_")?),
    };
    PROTECTIVE.contains(&name).then_some((index, name))
}

/// Splits `HAPROXY_0_VHOST` into the index of the port and `VHOST`.
pub(super) fn split(label: &str) -> Option<(usize, &str)> {
    let (digits, name) = label.strip_prefix("HAPROXY_")?.split_once('_')?;
    let index: usize = digits.parse().ok()?;
    (index.to_string() == digits).then_some((index, name))
}
