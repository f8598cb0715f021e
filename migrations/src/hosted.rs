//! The records of the cores of volumes, content and the network.

use std::net::{SocketAddr, SocketAddrV4};

use model::stored::{self, Mark, to_record};

use crate::earlier::{Outcome, Time, json, same, with_rest};

earlier! {
    struct Era { era: u64 }
    struct Discard { until: Time, #[serde(skip_deserializing)] known_parts: Option<Vec<String>> }

    struct Item {
        bytes: u64, kind: Kind, names: Vec<Name>, holders: Vec<String>, saved: Option<Saved>,
        unneeded_since: Option<Time>,
    }
    enum Kind { Unknown, Tree, Image(ImageFacts) }
    struct ImageFacts { platform: String, volumes: Vec<String> }
    struct Name { group: String, text: String, is_pushed: bool, source: Option<String>, at: Time }
    struct Saved { location: String, is_whole: bool }
    struct Leftover { location: String }
    struct Unwritten { era: u64, volumes: Vec<String> }

    pub(crate) struct Ranges { containers: String, apps: String }
    struct Encryption { is_wanted: bool, stage: Stage }
    pub(crate) enum Stage { Plain, Preparing, Moving, Encrypted }
    struct Key { key: String }
    struct Socket { socket: SocketAddr }
    struct Claim<H> { holder: H, freed_at: Option<Time> }
    pub(crate) enum Service { App(String), Vip(String), Fixed(SocketAddrV4) }
}

/// The record at `path` in Marathon's second tree, with its place in the first.
pub(crate) fn convert(path: &str, value: &[u8]) -> Outcome<Option<(String, Vec<u8>)>> {
    let new = match Vec::from_iter(path.split('/'))[..] {
        ["residences", label] => return Ok(Some((format!("volumes/sets/{label}"), json(value)?))),
        ["protections", _] => return Ok(Some((format!("volumes/app-{path}"), json(value)?))),
        ["discards", _, _] => {
            // Before 0.23.0, there was only the time.
            let (discard, rest) = with_rest(value)?;
            let discard = Discard { known_parts: stored::decode(rest).ok().flatten(), ..discard };
            return Ok(Some((format!("volumes/{path}"), to_record(&discard))));
        }
        ["volumes", "protections" | "requests" | "ties", _] | ["volumes", "default-protection"] => {
            json(value)?
        }
        ["volumes", "aliases", _] | ["network", "isolation"] => to_record(&Mark {}),
        ["volumes", "era"] => same::<Era>(value)?,
        ["content", "items", _] => same::<Item>(value)?,
        ["content", "leftovers", _] => same::<Leftover>(value)?,
        ["content", "unwritten", _] => same::<Unwritten>(value)?,
        ["network", "ranges"] => same::<Ranges>(value)?,
        ["network", "encryption"] => same::<Encryption>(value)?,
        ["network", "keys", _] => same::<Key>(value)?,
        ["network", "sockets", _] => same::<Socket>(value)?,
        ["network", "subnets", _] => same::<Claim<SocketAddr>>(value)?,
        ["network", "addresses", _] => same::<Claim<Service>>(value)?,
        _ => return Ok(None),
    };
    Ok(Some((path.to_owned(), new)))
}
