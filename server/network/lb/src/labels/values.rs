//! The forms of label values. Each accepts what marathon-lb and its HAProxy would, as far as that is harmless.
//!
//! Invariant: no accepted value contains a control character, a quote or a backslash, so it stays a single word between
//! single quotes in HAProxy's configuration.

use std::net::{IpAddr, Ipv4Addr};

use wire::domains::{is_network, is_quick_hash};

const MAX_ITEMS: usize = 1_000;
const MAX_WORD_LENGTH: usize = 253;
const ALGORITHMS: [&str; 10] = [
    "roundrobin",
    "static-rr",
    "leastconn",
    "first",
    "source",
    "random",
    "uri",
    "url_param",
    "hdr",
    "rdp-cookie",
];

/// The paths of a virtual host.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Paths {
    pub(crate) patterns: Vec<String>,
    pub(crate) ignores_case: bool,
    /// HAProxy's way of matching, if the patterns are not prefixes.
    pub(crate) method: Option<String>,
}

pub(super) fn expected(wanted: &str, text: &str) -> String {
    format!("must be {wanted}, not {:?}", text.chars().take(80).collect::<String>())
}

pub(super) fn needs_raw(what: &str) -> String {
    format!("contains {what}, which needs `ekiden lb --allow_raw_labels`")
}

fn is_word(text: &str, punctuation: &str) -> bool {
    (1..=MAX_WORD_LENGTH).contains(&text.len())
        && text.chars().all(|c| c.is_ascii_alphanumeric() || punctuation.contains(c))
}

fn is_quotable(text: &str) -> bool {
    (1..=4 * MAX_WORD_LENGTH).contains(&text.len())
        && !text.contains(|c: char| c.is_control() || "'\"\\".contains(c))
        && !matches!(text, "{" | "}")
}

/// `text` with every byte percent-encoded that is neither a letter or digit of ASCII nor in `kept`.
pub(crate) fn encoded(text: &str, kept: &str) -> String {
    let is_kept = |c: char| c.is_ascii_alphanumeric() || kept.contains(c);
    text.bytes()
        .map(
            |byte| {
                if is_kept(byte.into()) { char::from(byte).into() } else { format!("%{byte:02X}") }
            },
        )
        .collect()
}

/// A path or a URL, as it stands in a request.
pub(super) fn path(text: &str) -> Result<String, String> {
    word(text).map(|word| encoded(&word, "!#$%&()*+,-./:;<=>?@[]^_`{|}~"))
}

fn word(text: &str) -> Result<String, String> {
    let is_valid = is_quotable(text) && !text.starts_with('-') && !text.contains(' ');
    is_valid
        .then(|| text.to_owned())
        .ok_or_else(|| expected("one word without quotes or backslashes", text))
}

pub(super) fn items(text: &str) -> Result<Vec<&str>, String> {
    let items: Vec<_> = text.split([',', ' ', '\t']).filter(|item| !item.is_empty()).collect();
    if items.len() > MAX_ITEMS {
        return Err(format!("must have at most {MAX_ITEMS} items, not {}", items.len()));
    }
    Ok(items)
}

/// Whether `text` is `NAME`, `NAME:PORT` or `*.NAME`.
pub(super) fn is_host(text: &str) -> bool {
    let name = match (text.strip_prefix("*."), text.split_once(':')) {
        (Some(name), _) => name,
        (None, Some((name, port))) if is_word(port, "") && port.parse::<u16>().is_ok() => name,
        (None, _) => text,
    };
    is_word(name, "-._") && !name.starts_with(['-', '.'])
}

/// Parses what follows `path_beg` in an ACL of HAProxy.
pub(super) fn paths(text: &str, allows_raw: bool) -> Result<Paths, String> {
    let (mut paths, mut items) = (Paths::default(), items(text)?.into_iter().peekable());
    while let Some(flag) = items.next_if(|item| item.starts_with('-')) {
        match (flag, items.next_if(|_| flag == "-m")) {
            ("-i", _) => paths.ignores_case = true,
            ("--", _) | ("-m", Some("beg")) => {}
            // A regular expression can keep HAProxy busy for all apps.
            ("-m", Some("reg")) if !allows_raw => return Err(needs_raw("a regular expression")),
            ("-m", Some(method @ ("str" | "end" | "sub" | "dir" | "reg"))) => {
                paths.method = Some(method.to_owned())
            }
            _ => return Err(expected("paths, after `-i` or `-m METHOD` at most", text)),
        }
    }
    paths.patterns = items.map(path).collect::<Result<_, _>>()?;
    if paths.patterns.is_empty() {
        return Err(expected("at least one path", text));
    }
    Ok(paths)
}

pub(super) fn algorithm(text: &str) -> Result<String, String> {
    let is_valid = ALGORITHMS.contains(&name_of(text)) && is_word(text, " ()-_.");
    let invalid =
        || expected(&format!("one of {}, with its arguments", ALGORITHMS.join(", ")), text);
    is_valid.then(|| text.to_owned()).ok_or_else(invalid)
}

/// An algorithm without its arguments.
pub(super) fn name_of(algorithm: &str) -> &str {
    algorithm.split([' ', '(']).next().unwrap_or_default()
}

/// The address of a service port; `None` for all of the balancer's.
pub(super) fn bind_address(text: &str) -> Result<Option<IpAddr>, String> {
    let ip = match text.trim_matches(['[', ']']) {
        "*" => return Ok(None),
        "localhost" => Ipv4Addr::LOCALHOST.into(),
        other => other.parse::<IpAddr>().map_err(|_| expected("an IP address", text))?,
    };
    Ok((!ip.is_unspecified()).then_some(ip))
}

pub(super) fn network(text: &str, allows_raw: bool) -> Result<String, String> {
    if is_network(text) {
        return Ok(text.to_owned());
    }
    // HAProxy would look the name up at every reload, and all apps would wait for that.
    let is_name = is_host(text)
        && !text.contains(['*', ':'])
        && text.contains(|c: char| c.is_ascii_alphabetic());
    match (is_name, allows_raw) {
        (true, true) => Ok(text.to_owned()),
        (true, false) => Err(needs_raw("a host name")),
        (false, _) => Err(expected("a network such as 10.0.0.0/8", text)),
    }
}

/// Files with certificates, as in `a.pem crt b.pem`.
pub(super) fn certificates(text: &str) -> Result<Vec<String>, String> {
    let file = |file: &str| word(file).ok().filter(|file| file.starts_with('/'));
    let files = text.split(" crt ").map(str::trim).map(file).collect::<Option<_>>();
    files.ok_or_else(|| expected("an absolute path without spaces or quotes", text))
}

/// Parses a realm, user and password hash. The error omits the input, because it is a secret.
pub(super) fn auth(text: &str) -> Result<[String; 3], String> {
    match text.split(':').collect::<Vec<_>>()[..] {
        [realm, user, hash]
            if (realm.is_empty() || is_quotable(realm))
                && is_quotable(user)
                && is_word(hash, "$./=") =>
        {
            let cure = "must have a hash that HAProxy knows and can check quickly; make one with `openssl passwd -6`";
            let realm = if realm.is_empty() { user } else { realm };
            is_quick_hash(hash)
                .then(|| [realm, user, hash].map(str::to_owned))
                .ok_or_else(|| cure.to_owned())
        }
        _ => Err("must be REALM:USER:HASH, with a hash from `openssl passwd -6`".to_owned()),
    }
}

/// The options in marathon-lb's template of a `server` line. Name, address, id, cookie and checks are the balancer's.
pub(super) fn server_options(template: &str, allows_raw: bool) -> Result<Vec<String>, String> {
    let outside =
        template.split('{').map(|part| part.split_once('}').map_or(part, |(_, rest)| rest));
    let text = outside.collect::<Vec<_>>().join(" ");
    let mut words = text
        .split_whitespace()
        .filter(|word| !matches!(*word, "server" | ":" | "id" | "check"))
        .peekable();
    let mut options = Vec::new();
    while let Some(word) = words.next() {
        let is_amount =
            |next: &&str| is_word(next, "") && next.starts_with(|c: char| c.is_ascii_digit());
        options.push(match word {
            "ssl" | "check-ssl" | "send-proxy" | "send-proxy-v2" | "check-send-proxy" => {
                word.to_owned()
            }
            "verify" if words.next_if_eq(&"none").is_some() => "verify none".to_owned(),
            "maxconn" | "maxqueue" | "rise" | "fall" if words.peek().is_some_and(is_amount) => {
                format!("{word} {}", words.next().unwrap_or_default())
            }
            // A semicolon would end the command that adds the server.
            _ if allows_raw && !word.contains(';') => word.to_owned(),
            _ => {
                return Err(needs_raw(&format!(
                    "the option {:?}",
                    word.chars().take(40).collect::<String>()
                )));
            }
        });
    }
    Ok(options)
}
