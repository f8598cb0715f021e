//! The sentences that forecasts have in both consoles.

use console_data::{Outlook, Unforeseen};
use wire::attention::{Leader, Shortage};

use super::attention::{amount, lacking, shortage};
use crate::boot::Lang;
use crate::format;
use crate::say;

/// How many agents a sentence names.
const NAMED_AGENTS: usize = 3;

/// Where an app's instances would go: "node-1 × 2, node-3 and 4 more agents".
pub fn landings(lang: Lang, outlook: &Outlook) -> String {
    let named = outlook.landings.iter().take(NAMED_AGENTS).map(|it| times(&it.host, it.instances));
    let named = named.collect::<Vec<_>>().join(if lang == Lang::En { ", " } else { "、" });
    let rest = outlook.agents.saturating_sub(NAMED_AGENTS as u64);
    let more = format::count(rest);
    match rest {
        0 => named,
        1 => say!(lang, "{named} and 1 more agent", "{named} 及另外 1 个节点"),
        _ => say!(lang, "{named} and {more} more agents", "{named} 及另外 {more} 个节点"),
    }
}

/// "web × 3", or only the name for one.
pub fn times(name: &str, count: u64) -> String {
    if count > 1 {
        format!("{name}\u{a0}×\u{a0}{}", format::count(count))
    } else {
        name.to_owned()
    }
}

/// Why an instance would find no place. What is free is what the others would leave, and not what is free now.
pub fn no_place(lang: Lang, why: &Shortage) -> String {
    let Shortage::TooLittle { resource, needed, most, host, also } = why else {
        return shortage(lang, why);
    };
    let [needed, most] = [needed, most].map(|it| amount(lang, *resource, *it));
    let (of, also) = lacking(lang, *resource, also);
    say!(
        lang,
        "An instance needs {needed}{of}, and at most {most} would be left, on {host}.{also}",
        "每个实例需要 {needed}{of}，而届时剩余最多的 {host} 只有 {most}。{also}"
    )
}

/// What stands between two sentences.
pub fn gap(lang: Lang) -> &'static str {
    if lang == Lang::En { " " } else { "" }
}

/// Why there is no forecast. `other` is the leader that was asked.
pub fn unforeseen(lang: Lang, why: Unforeseen, other: Leader) -> String {
    match (why, other) {
        (Unforeseen::NoAnswer, Leader::Mesos) => {
            say!(
                lang,
                "No forecast: the leading Mesos master does not answer.",
                "无法预测：Mesos 主节点没有响应。"
            )
        }
        (Unforeseen::NoAnswer, Leader::Marathon) => {
            say!(lang, "No forecast: Marathon does not answer.", "无法预测：Marathon 没有响应。")
        }
        (Unforeseen::Unsupported, _) => say!(
            lang,
            "No forecast: that needs Ekiden 0.11 or later on the leading masters.",
            "无法预测：当前主节点须为 Ekiden 0.11 或更高版本。"
        ),
        (Unforeseen::TooLarge, _) => say!(
            lang,
            "No forecast: there are too many instances and agents to try.",
            "无法预测：需要尝试的实例和节点太多。"
        ),
    }
}
