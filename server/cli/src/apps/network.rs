//! `ekiden network`, and what other commands say about the borders in the cluster's network.

mod encryption;

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, ensure};
use http::Method;
use model::PathId;
use serde_json::Value;
use wire::network::{ISOLATION_PATH, Isolation, PATH, REFUSALS_PATH, Refusal, Refusals};
use wording::Lang::En;
use wording::format::ago;

use super::Api;
use super::tables::plain;
use crate::flags::NetworkCommand;
use crate::output::{inert_lines, note, print, warn};
use crate::table::styled;

const CLOSED: &str = "Projects and top-level groups are closed to each other.";
const OPEN: &str = "Projects and top-level groups are open to each other.";

pub(crate) async fn run(api: &Api, command: NetworkCommand) -> Result<()> {
    let (groups, is_opening) = match command {
        NetworkCommand::Status(format) => {
            let (network, isolation) =
                (api.get::<Value>(PATH).await?, api.get(ISOLATION_PATH).await?);
            return print(&format.show(&network, |it| describe(&isolation) + &status(it))?);
        }
        NetworkCommand::Encrypt(it) => return encryption::switch(api, true, !it.detach).await,
        NetworkCommand::Decrypt(it) => return encryption::switch(api, false, !it.detach).await,
        NetworkCommand::Isolate { groups } => (groups, false),
        NetworkCommand::Open { groups } => (groups, true),
    };
    let wanted = if groups.is_empty() {
        Isolation { isolated: !is_opening, open_groups: Vec::new() }
    } else {
        edited(api.get(ISOLATION_PATH).await?, &groups, is_opening)?
    };
    api.client.read::<Isolation>(Method::PUT, ISOLATION_PATH, serde_json::to_vec(&wanted)?).await?;
    if !is_opening {
        texts(&api.get::<Value>(PATH).await?["problems"]).for_each(warn);
        note("Open connections stay, and `ekiden network open` takes this back.");
    }
    print(&describe(&wanted))
}

fn edited(present: Isolation, groups: &[PathId], is_opening: bool) -> Result<Isolation> {
    ensure!(
        present.isolated,
        "all groups are open; run `ekiden network isolate` without a group, and then open those that need each other"
    );
    let mut open = BTreeSet::from_iter(present.open_groups);
    for group in groups.iter().map(ToString::to_string) {
        if is_opening {
            open.insert(group);
        } else {
            ensure!(
                open.remove(&group),
                "{group} is not among the open groups, which `ekiden network status` lists"
            );
        }
    }
    Ok(Isolation { isolated: true, open_groups: Vec::from_iter(open) })
}

fn describe(Isolation { isolated, open_groups }: &Isolation) -> String {
    match (isolated, &open_groups[..]) {
        (false, _) => format!("{OPEN}\n"),
        (true, []) => format!("{CLOSED}\n"),
        (true, open) => inert_lines(&format!(
            "{CLOSED} Only these groups are open to each other: {}.\n",
            open.join(", ")
        )),
    }
}

fn texts(list: &Value) -> impl Iterator<Item = &str> {
    list.as_array().into_iter().flatten().filter_map(Value::as_str)
}

fn status(network: &Value) -> String {
    let mut zones = BTreeMap::<_, Vec<_>>::new();
    for app in network["apps"].as_array().into_iter().flatten() {
        texts(&app["zones"]).for_each(|it| zones.entry(it).or_default().extend(app["id"].as_str()));
    }
    let mut text = encryption::describe(
        &serde_json::from_value(network["encryption"].clone()).unwrap_or_default(),
    );
    let is_told =
        |problem: &&str| problem.split_once(": ").is_some_and(|(_, it)| text.contains(it));
    let problems = Vec::from_iter(texts(&network["problems"]).filter(|it| !is_told(it)));
    text.extend(problems.into_iter().map(|it| inert_lines(&format!("problem: {it}\n"))));
    if !zones.is_empty() {
        let rows = zones.iter().map(|(zone, apps)| [plain(zone), plain(apps.join(", "))]);
        text = text + "\n" + &styled(["NETWORK", "APPS"], rows);
    }
    text
}

/// The refused connections from and to an app.
pub(super) async fn refusals(api: &Api, app: &PathId) -> Result<Vec<Refusal>> {
    Ok(api.get::<Refusals>(&format!("{REFUSALS_PATH}{app}")).await?.refusals)
}

/// Those as a part of `ekiden app status`.
pub(super) fn table(all: &[Refusal], now_ms: u64) -> String {
    if all.is_empty() {
        return String::new();
    }
    let row = |it: &Refusal| {
        let name = |id: &Option<String>| plain(id.as_deref().unwrap_or("(another group)"));
        let (to, why) = match it.outward {
            true => (plain("(outside)"), "its networks are all internal"),
            false => (name(&it.to), "they share no network"),
        };
        [name(&it.from), to, plain(it.count), plain(ago(En, now_ms, it.last_ms)), plain(why)]
    };
    styled(["REFUSED", "TO", "TIMES", "LAST", "BECAUSE"], all.iter().map(row)) + "\n"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_names_the_client_the_target_and_the_reason() {
        let refusal = |to: Option<&str>, outward| Refusal {
            from: Some("/shop/web".to_owned()),
            to: to.map(str::to_owned),
            outward,
            count: 3,
            last_ms: 0,
        };
        let all = [refusal(Some("/shop/db"), false), refusal(None, false), refusal(None, true)];
        let text = table(&all, 0);
        let wanted =
            [["/shop/db", "share no"], ["(another group)", "3"], ["(outside)", "internal"]];
        assert_eq!(text.lines().filter(|it| it.contains("/shop/web")).count(), 3);
        for (line, words) in text.lines().skip(1).zip(wanted) {
            assert!(words.iter().all(|it| line.contains(it)), "{text}");
        }
    }
}
