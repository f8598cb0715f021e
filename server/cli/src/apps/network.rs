//! `ekiden network`, and what other commands say about the borders in the cluster's network.

mod encryption;

use std::collections::BTreeMap;

use anyhow::Result;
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
    let isolated = match command {
        NetworkCommand::Status(format) => {
            return print(&format.show(&api.get::<Value>(PATH).await?, status)?);
        }
        NetworkCommand::Encrypt(it) => return encryption::switch(api, true, !it.detach).await,
        NetworkCommand::Decrypt(it) => return encryption::switch(api, false, !it.detach).await,
        NetworkCommand::Isolate => true,
        NetworkCommand::Open => false,
    };
    let wanted = serde_json::to_vec(&Isolation { isolated })?;
    api.client.read::<Isolation>(Method::PUT, ISOLATION_PATH, wanted).await?;
    if !isolated {
        return print(&format!("{OPEN}\n"));
    }
    texts(&api.get::<Value>(PATH).await?["problems"]).for_each(warn);
    print(&format!("{CLOSED} Open connections stay, and `ekiden network open` takes this back.\n"))
}

fn texts(list: &Value) -> impl Iterator<Item = &str> {
    list.as_array().into_iter().flatten().filter_map(Value::as_str)
}

fn status(network: &Value) -> String {
    let mut zones = BTreeMap::<_, Vec<_>>::new();
    for app in network["apps"].as_array().into_iter().flatten() {
        texts(&app["zones"]).for_each(|it| zones.entry(it).or_default().extend(app["id"].as_str()));
    }
    let mut text = format!("{}\n", if network["isolated"] == true { CLOSED } else { OPEN });
    text += &encryption::describe(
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

/// Docker would close a project to all others, so its user has to hear if the cluster does not.
pub(super) async fn mention_if_open(api: &Api, group: &PathId) {
    if api.get::<Isolation>(ISOLATION_PATH).await.is_ok_and(|it| !it.isolated) {
        note(&format!(
            "{group} is open to the cluster's other projects; an operator closes them to each other with `ekiden network isolate`."
        ));
    }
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
