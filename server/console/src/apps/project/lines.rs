//! Reads from definitions which member waits for which, and which has the address of which. Nothing is guessed from traffic.

use std::collections::{BTreeMap, BTreeSet};

use console_data::project::WireKind;
use marathon_core::Snapshot;
use marathon_core::run_spec::{Command, RunSpec};
use model::PathId;

use super::members::{Defined, Definitions};
use crate::apps::AppsConsole;

/// A variable with one of these in its name may have a bare host name as its value.
const OF_HOSTS: [&str; 8] =
    ["HOST", "ADDR", "SERVER", "URL", "URI", "ENDPOINT", "UPSTREAM", "BACKEND"];
/// So much of each value and config file is searched.
const MAX_SEARCHED: usize = 16 << 10;

/// What a line means, by the places of its two ends among the members.
pub(super) type Lines = BTreeMap<(usize, usize), WireKind>;

impl AppsConsole {
    pub(super) fn lines(&self, snapshot: &Snapshot, all: &Definitions<'_>) -> Lines {
        let framework = self.observer.marathon.framework_name();
        between(all.shown(), |spec| {
            let mut names = snapshot.network.addresses_of(spec);
            names.push(dns::app_name(spec.id(), &framework));
            // It has this name even before it has an address.
            names.extend(spec.id().name().filter(|_| spec.is_attached()).map(str::to_owned));
            names
        })
    }
}

/// `names_of` gives the addresses of an app, perhaps with ports.
fn between(all: &[Defined<'_>], names_of: impl Fn(&RunSpec) -> Vec<String>) -> Lines {
    let mut hosts = BTreeMap::<String, BTreeSet<usize>>::new();
    for (at, app) in all.iter().enumerate().filter(|(_, it)| matches!(it, Defined::App(_))) {
        for name in names_of(app.spec()) {
            let host = name.split(':').next().unwrap_or_default().to_ascii_lowercase();
            hosts.entry(host).or_default().insert(at);
        }
    }
    let mut lines = Lines::new();
    for (from, member) in all.iter().enumerate() {
        let awaited = awaited_by(*member);
        let depends = |id: &PathId| awaited.iter().any(|it| id.is_within(it));
        for (to, other) in all.iter().enumerate().filter(|(_, it)| depends(it.id())) {
            let is_job = matches!(other, Defined::Job(_));
            // A dependency on a group is one on its apps.
            if !is_job || awaited.contains(other.id()) {
                lines.insert((from, to), if is_job { WireKind::Waits } else { WireKind::Uses });
            }
        }
        for host in hosts_in(member.spec()) {
            // A name without a dot means something only within one group.
            let is_near =
                |to: &&usize| host.contains('.') || all[**to].id().parent() == member.id().parent();
            for to in hosts.get(&host).into_iter().flatten().filter(is_near) {
                lines.entry((from, *to)).or_insert(WireKind::Uses);
            }
        }
    }
    lines.retain(|(from, to), _| from != to);
    lines
}

fn awaited_by(member: Defined<'_>) -> BTreeSet<PathId> {
    let spec = member.spec();
    let needed = spec.lifetime().into_iter().flat_map(|it| it.needs(member.id())).map(|it| it.0);
    let of_job = match member {
        Defined::Job(job) => Some(job.definition.dependencies.iter().chain(&job.definition.after)),
        Defined::App(_) => None,
    };
    let listed = spec.dependencies().iter().chain(of_job.into_iter().flatten());
    listed.cloned().chain(needed).collect()
}

/// What looks like a host in its variables, commands and config files.
fn hosts_in(spec: &RunSpec) -> BTreeSet<String> {
    let mut all = BTreeSet::new();
    for workload in spec.workloads() {
        for (name, value) in &workload.env {
            let name = name.to_ascii_uppercase();
            all.extend(hosts_of(value, OF_HOSTS.iter().any(|it| name.contains(it))));
        }
        let words = match &workload.command {
            Command::Shell(line) => std::slice::from_ref(line),
            Command::Arguments(words) | Command::Program(words) => words,
            Command::ImageDefault => &[],
        };
        let files = workload.config_files.iter().map(|(_, text)| text);
        let texts = words.iter().map(String::as_str).chain(files);
        all.extend(texts.flat_map(|it| hosts_of(it, false)));
    }
    all
}

/// A word is a host if it has dots, follows `//` or `@`, or has a port. In a list of hosts, each item is one.
fn hosts_of(text: &str, is_list: bool) -> Vec<String> {
    let is_inner = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
    let (mut all, mut rest) = (Vec::new(), &text[..text.floor_char_boundary(MAX_SEARCHED)]);
    while let Some(start) = rest.find(is_inner) {
        let (gap, from_word) = rest.split_at(start);
        let (word, after) =
            from_word.split_at(from_word.find(|c| !is_inner(c)).unwrap_or(from_word.len()));
        // In `//web:secret@db`, `web` is a user.
        let authority = after.split(['/', ' ', ',', '\n']).next().unwrap_or_default();
        let has_port =
            after.strip_prefix(':').is_some_and(|it| it.starts_with(|c: char| c.is_ascii_digit()));
        let is_item = is_list
            && matches!(gap.trim(), "" | ",")
            && (after.is_empty() || after.starts_with([',', ' ']));
        let is_host = word.contains('.') || gap.ends_with("//") || gap.ends_with('@') || has_port;
        if (is_host || is_item) && !authority.contains('@') {
            all.push(word.trim_end_matches('.').to_ascii_lowercase());
        }
        rest = after;
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_is_a_host_only_where_an_address_would_stand() {
        for (text, is_list, hosts) in [
            ("postgres://web:1234@db/cache", true, &["db"][..]),
            ("redis://Cache", false, &["cache"]),
            ("proxy_pass http://api:8080/web;", false, &["api"]),
            ("nc db:5432", false, &["db"]),
            ("db", true, &["db"]),
            ("one, two:9092,three", true, &["one", "two", "three"]),
            ("db", false, &[]),
            ("/srv/web", true, &[]),
            ("ping db.shop.internal.", false, &["db.shop.internal"]),
            ("日志 @db", false, &["db"]),
        ] {
            assert_eq!(hosts_of(text, is_list), hosts, "{text}");
        }
    }
}
