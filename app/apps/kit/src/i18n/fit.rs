//! The sentences that say where a change fits.

use console_data::{AppFit, Fit};
use kit::api::FailedChange;
use kit::boot::Lang;
use kit::i18n::forecast::{landings, no_place, unforeseen};
use kit::{format, say};
use wire::attention::Leader;

/// How many apps without a place are explained.
const EXPLAINED_APPS: usize = 3;
/// How many characters of a refusal are shown. Sending the change shows all.
const MAX_REASON: usize = 200;

/// The verdict, and what explains it.
pub fn sentences(lang: Lang, fit: &Fit) -> (String, Vec<String>) {
    if let Some(why) = fit.unforeseen {
        return (unforeseen(lang, why, Leader::Mesos), Vec::new());
    }
    if let Some(beyond) = &fit.beyond {
        return (super::deployer::beyond(lang, beyond), Vec::new());
    }
    if let Some(refusal) = fit.refusal.clone() {
        let verdict = say!(
            lang,
            "No forecast, because this would be refused.",
            "无法预测，因为此更改会被拒绝。"
        );
        let refusal = FailedChange::of(422, refusal);
        let path = refusal
            .violations
            .first()
            .filter(|it| it.path != "/")
            .map(|it| format!("{}: ", it.path));
        return (
            verdict,
            vec![format::clipped(&(path.unwrap_or_default() + &refusal.reason()), MAX_REASON)],
        );
    }
    match &fit.apps[..] {
        _ if fit.needed == 0 => {
            (say!(lang, "No new instance needs a place.", "没有需要安置的新实例。"), Vec::new())
        }
        [only] => of_one(lang, fit.agents, only),
        several => {
            let unplaced =
                several.iter().filter_map(|it| Some((&it.outlook, it.outlook.why.as_ref()?)));
            let explained = unplaced.take(EXPLAINED_APPS).map(|(it, why)| {
                let (app, why) = (&it.app, no_place(lang, why));
                let [placed, needed] = [it.placed, it.needed].map(format::count);
                say!(
                    lang,
                    "{app} has room for {placed} of {needed}. {why}",
                    "{app} 的 {needed} 个中只能容纳 {placed} 个。{why}"
                )
            });
            let rest = fit.short.saturating_sub(EXPLAINED_APPS as u64);
            let rest = (rest > 0).then(|| {
                say!(
                    lang,
                    "Other apps without enough room: {rest}.",
                    "另有 {rest} 个应用空间不足。"
                )
            });
            (places(lang, fit.placed, fit.needed), explained.chain(rest).collect())
        }
    }
}

fn of_one(lang: Lang, agents: u64, fit: &AppFit) -> (String, Vec<String>) {
    let outlook = &fit.outlook;
    let hosts = landings(lang, outlook);
    let Some(why) = &outlook.why else {
        let [takers, all, needed] =
            [fit.takers.unwrap_or(outlook.agents), agents, outlook.needed].map(format::count);
        let noun = if agents == 1 { "agent" } else { "agents" };
        let verdict = say!(
            lang,
            "Fits on {takers} of {all} {noun}.",
            "可部署到 {all} 个节点中的 {takers} 个。"
        );
        let example = match outlook.needed {
            1 => say!(lang, "The new instance could go to {hosts}.", "新实例可以运行在 {hosts}。"),
            _ => say!(
                lang,
                "The {needed} new instances could go to {hosts}.",
                "{needed} 个新实例可以运行在 {hosts}。"
            ),
        };
        return (verdict, vec![example]);
    };
    let mut verdict = places(lang, outlook.placed, outlook.needed);
    if fit.is_down {
        verdict = say!(
            lang,
            "The app would be down: its old instances stop first. {verdict}",
            "应用将停止服务：旧实例会先被停止。{verdict}"
        );
    } else if fit.is_upgrade {
        verdict =
            say!(lang, "The upgrade would not finish. {verdict}", "升级将无法完成。{verdict}");
    }
    let cure = fit.is_blocked_by_old.then(|| {
        say!(
            lang,
            "They fit once the old instances have stopped. A rolling upgrade with a lower minimumHealthCapacity stops those first.",
            "旧实例停止后即可容纳。使用滚动升级并调低 minimumHealthCapacity，可先停止旧实例。"
        )
    });
    (verdict, [no_place(lang, why)].into_iter().chain(cure).collect())
}

fn places(lang: Lang, placed: u64, needed: u64) -> String {
    let (some, all) = (format::count(placed), format::count(needed));
    let has = if placed == 1 { "has" } else { "have" };
    match (placed, needed) {
        (0, 1) => say!(lang, "The new instance has no place.", "新实例无处运行。"),
        (1, 1) => say!(lang, "The new instance has a place.", "新实例可以运行。"),
        (0, _) => {
            say!(lang, "No new instance has a place ({all} needed).", "{all} 个新实例都无处运行。")
        }
        _ if placed == needed => {
            say!(lang, "All {all} new instances have a place.", "{all} 个新实例都可以运行。")
        }
        _ => say!(
            lang,
            "Only {some} of {all} new instances {has} a place.",
            "{all} 个新实例中只有 {some} 个可以运行。"
        ),
    }
}

#[cfg(test)]
mod tests {
    use console_data::{Landing, Outlook};
    use wire::attention::Shortage;

    use super::*;

    fn app(name: &str, placed: u64, needed: u64) -> AppFit {
        let landings =
            vec![Landing { agent: "S1".to_owned(), host: "node-1".to_owned(), instances: placed }];
        let why = (placed < needed).then_some(Shortage::Ports);
        let outlook = Outlook {
            app: name.to_owned(),
            needed,
            placed,
            agents: 1,
            landings,
            why,
            ..Outlook::default()
        };
        AppFit { outlook, takers: Some(2), ..AppFit::default() }
    }

    fn text(apps: Vec<AppFit>) -> String {
        let (needed, placed) = apps
            .iter()
            .fold((0, 0), |sum, it| (sum.0 + it.outlook.needed, sum.1 + it.outlook.placed));
        let (verdict, rest) =
            sentences(Lang::En, &Fit { agents: 3, needed, placed, apps, ..Fit::default() });
        format!("{verdict} {}", rest.join(" ")).replace('\u{a0}', " ")
    }

    #[test]
    fn a_verdict_names_the_agents_or_the_cause() {
        assert_eq!(
            text(vec![app("/a", 2, 2)]),
            "Fits on 2 of 3 agents. The 2 new instances could go to node-1 × 2."
        );
        assert_eq!(
            text(vec![app("/a", 1, 3)]),
            "Only 1 of 3 new instances has a place. Too few ports are free."
        );
        assert_eq!(
            text(vec![app("/a", 0, 1), app("/b", 2, 2)]),
            "Only 2 of 3 new instances have a place. /a has room for 0 of 1. Too few ports are free."
        );
        let blocked =
            text(vec![AppFit { is_upgrade: true, is_blocked_by_old: true, ..app("/a", 0, 2) }]);
        assert!(blocked.starts_with("The upgrade would not finish. No new instance"), "{blocked}");
        assert!(blocked.contains("minimumHealthCapacity"), "{blocked}");
        let down = text(vec![AppFit { is_upgrade: true, is_down: true, ..app("/a", 0, 1) }]);
        assert!(down.starts_with("The app would be down"), "{down}");
    }

    #[test]
    fn a_refusal_gives_its_reason_and_a_long_list_says_that_it_is_cut() {
        let refusal = Some(wire::marathon::ErrorBody {
            message: "one at most".to_owned(),
            ..Default::default()
        });
        assert_eq!(sentences(Lang::En, &Fit { refusal, ..Fit::default() }).1, ["one at most"]);
        let many = Fit { needed: 9, short: 9, apps: vec![app("/a", 0, 1); 9], ..Fit::default() };
        assert_eq!(sentences(Lang::En, &many).1[3..], ["Other apps without enough room: 6."]);
    }
}
