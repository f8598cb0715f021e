//! The sentences for apps that scale themselves.

use serde_json::Value;
use wire::scaling::{MAX, MIN, Metric, Reason, Step};

use crate::Lang;
use crate::format::number;

/// "2 to 10 instances, at 70 % CPU each"; `None` if this is no `autoscale`.
pub fn rule(lang: Lang, autoscale: &Value) -> Option<String> {
    let (metric, target) = Metric::of(autoscale)?;
    let (min, max) = (autoscale[MIN].as_u64().unwrap_or(1), autoscale[MAX].as_u64()?);
    let target = load(lang, metric, &target.to_string());
    Some(say!(
        lang,
        "{min} to {max} instances, at {target} each",
        "{min} 至 {max} 个实例，目标为每个实例 {target}"
    ))
}

/// "Scaled up from 2 to 8"
pub fn step(lang: Lang, from: u32, to: u32) -> String {
    if to == 0 {
        say!(lang, "Went to sleep", "进入休眠")
    } else if from == 0 {
        say!(lang, "Woke up", "已唤醒")
    } else if to > from {
        say!(lang, "Scaled up from {from} to {to}", "从 {from} 个扩容到 {to} 个")
    } else {
        say!(lang, "Scaled down from {from} to {to}", "从 {from} 个缩容到 {to} 个")
    }
}

/// Why a step was taken; empty for one that a change has made.
pub fn reason(lang: Lang, step: &Step) -> String {
    let Some(Reason { metric, load: had, target }) = step.reason else { return String::new() };
    if step.to == 0 {
        return say!(lang, "No request had come.", "一直没有请求。");
    } else if step.from == 0 {
        return say!(
            lang,
            "A request, a run or a drain needed it.",
            "有请求到来、有作业要运行，或其机器正在排空。"
        );
    }
    let had = load(lang, metric, &number(had));
    let had =
        if step.to > step.from { had } else { say!(lang, "at most {had}", "不超过 {had}") };
    let target = match metric {
        Metric::CpuPercent => say!(lang, "{target} %", "{target}%"),
        Metric::RequestsInFlight => target.to_string(),
    };
    say!(
        lang,
        "Each instance had {had}; the target is {target}.",
        "每个实例的负载：{had}；目标为 {target}。"
    )
}

fn load(lang: Lang, metric: Metric, amount: &str) -> String {
    match metric {
        Metric::CpuPercent => say!(lang, "{amount} % CPU", "{amount}% CPU"),
        Metric::RequestsInFlight if amount == "1" => {
            say!(lang, "1 request in flight", "1 个并发请求")
        }
        Metric::RequestsInFlight => {
            say!(lang, "{amount} requests in flight", "{amount} 个并发请求")
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_step_names_its_numbers_its_load_and_its_target_in_both_languages() {
        let because = |metric, load, target| Some(Reason { metric, load, target });
        for (from, to, why, expected) in [
            (
                2,
                8,
                because(Metric::RequestsInFlight, 39.5, 10),
                "Scaled up from 2 to 8. Each instance had 39.5 requests in flight; the target is 10.",
            ),
            (
                8,
                3,
                because(Metric::CpuPercent, 21.0, 70),
                "Scaled down from 8 to 3. Each instance had at most 21 % CPU; the target is 70 %.",
            ),
            (1, 0, Some(Reason::SLEEP), "Went to sleep. No request had come."),
            (0, 1, Some(Reason::SLEEP), "Woke up. A request, a run or a drain needed it."),
        ] {
            let taken = Step { at_ms: 0, version: String::new(), from, to, reason: why };
            let [en, zh] = [Lang::En, Lang::ZhCn]
                .map(|it| format!("{}. {}", step(it, from, to), reason(it, &taken)));
            assert_eq!((en.as_str(), crate::flaw("", &en, &zh)), (expected, None));
        }
        let given = json!({"max": 4, "requestsInFlight": 1});
        assert_eq!(
            rule(Lang::En, &given).unwrap(),
            "1 to 4 instances, at 1 request in flight each"
        );
    }
}
