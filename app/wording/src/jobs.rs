//! The words for schedules and runs.

use wire::jobs::{Job, Schedule, State, UNREACHABLE};

use crate::Lang;

/// "Succeeded"
pub fn state(lang: Lang, state: State) -> &'static str {
    let (en, zh) = match state {
        State::Queued => ("Queued", "排队中"),
        State::Waiting => ("Waiting", "等待资源"),
        State::Starting => ("Starting", "启动中"),
        State::Running => ("Running", "运行中"),
        State::Retrying => ("Retrying", "等待重试"),
        State::Stopping => ("Stopping", "停止中"),
        State::Succeeded => ("Succeeded", "成功"),
        State::Failed => ("Failed", "失败"),
        State::TimedOut => ("Timed out", "超时"),
        State::Missed => ("Missed", "已错过"),
        State::Skipped => ("Skipped", "已跳过"),
        State::Stopped => ("Stopped", "已停止"),
    };
    if lang == Lang::En { en } else { zh }
}

/// Why a run is in this state, unless only its task can say.
pub fn reason(lang: Lang, state: State, obstacle: Option<&str>) -> Option<String> {
    Some(match state {
        State::Queued => say!(lang, "An earlier run has not ended", "更早的运行尚未结束"),
        State::TimedOut => say!(lang, "It exceeded its deadline", "超过了运行时限"),
        State::Missed => {
            say!(lang, "It could not start within its starting deadline", "未能在启动期限内启动")
        }
        State::Skipped => {
            say!(lang, "It would have overlapped with another run", "否则会与另一次运行重叠")
        }
        State::Stopped => say!(lang, "It was stopped or replaced", "已被停止或被新的运行替换"),
        _ => match obstacle? {
            UNREACHABLE => say!(lang, "Its agent cannot be reached", "无法连接其所在的节点"),
            "InsufficientCpus" => {
                say!(lang, "No agent has enough free CPUs", "没有节点有足够的空闲 CPU")
            }
            "InsufficientMemory" => {
                say!(lang, "No agent has enough free memory", "没有节点有足够的空闲内存")
            }
            "InsufficientDisk" => {
                say!(lang, "No agent has enough free disk", "没有节点有足够的空闲磁盘")
            }
            "UnfulfilledConstraint" => say!(
                lang,
                "No agent with room meets its constraints",
                "有空闲资源的节点都不满足其约束"
            ),
            "NoDockerEngine" => {
                say!(lang, "No agent has a Docker engine", "没有节点装有 Docker 引擎")
            }
            other => say!(lang, "No agent takes it: {other}", "没有节点能运行它：{other}"),
        },
    })
}

/// All that makes a job run: "Every day at 02:30; After /shop/export".
pub fn when(lang: Lang, job: &Job) -> String {
    let after = crate::format::clipped(&job.after.join(", "), 100);
    let after = (!after.is_empty()).then(|| say!(lang, "After {after}", "在 {after} 之后"));
    let all = Vec::from_iter(job.schedules.iter().map(|it| schedule(lang, it)).chain(after));
    if all.is_empty() {
        say!(lang, "On demand", "按需运行")
    } else {
        all.join(&say!(lang, "; ", "；"))
    }
}

fn schedule(lang: Lang, Schedule { cron, at, every, times, .. }: &Schedule) -> String {
    let at = at.as_deref().unwrap_or_default();
    match (cron, every, times) {
        (Some(line), ..) => usual(lang, line).unwrap_or_else(|| line.clone()),
        (None, _, Some(0)) => say!(lang, "On demand", "按需运行"),
        (None, None, _) | (None, _, Some(1)) => say!(lang, "Once at {at}", "在 {at} 运行一次"),
        (None, Some(period), Some(times)) => {
            say!(lang, "Every {period}, {times} times", "每 {period}，共 {times} 次")
        }
        (None, Some(period), None) => say!(lang, "Every {period}", "每 {period}"),
    }
}

/// Puts the usual cron lines into words.
fn usual(lang: Lang, line: &str) -> Option<String> {
    const DAYS: [(&str, &str); 7] = [
        ("Sundays", "日"),
        ("Mondays", "一"),
        ("Tuesdays", "二"),
        ("Wednesdays", "三"),
        ("Thursdays", "四"),
        ("Fridays", "五"),
        ("Saturdays", "六"),
    ];
    let number = |text: &str| text.parse::<usize>().ok();
    let [minute, hour, day, "*", weekday] = Vec::from_iter(line.split_whitespace())[..] else {
        return None;
    };
    if [hour, day, weekday] == ["*"; 3] {
        return Some(match (minute, minute.strip_prefix("*/").and_then(number)) {
            ("*" | "*/1", _) => say!(lang, "Every minute", "每分钟"),
            ("0", _) => say!(lang, "Every hour", "每小时"),
            (_, Some(step)) if 60_usize.is_multiple_of(step) => {
                say!(lang, "Every {step} minutes", "每 {step} 分钟")
            }
            _ => number(minute)
                .map(|it| say!(lang, "Every hour at minute {it}", "每小时第 {it} 分钟"))?,
        });
    }
    let time = format!("{:02}:{:02}", number(hour)?, number(minute)?);
    match (day, weekday) {
        ("*", "*") => Some(say!(lang, "Every day at {time}", "每天 {time}")),
        ("*", "1-5") => Some(say!(lang, "Mondays to Fridays at {time}", "周一至周五 {time}")),
        ("*", _) => number(weekday)
            .map(|it| DAYS[it % 7])
            .map(|(en, zh)| say!(lang, "{en} at {time}", "每周{zh} {time}")),
        (_, "*") => number(day)
            .map(|it| say!(lang, "On day {it} of the month at {time}", "每月 {it} 日 {time}")),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cron_line_is_put_into_words_only_if_they_are_exact() {
        assert_eq!(usual(Lang::En, "*/5 * * * *").unwrap(), "Every 5 minutes");
        assert_eq!(usual(Lang::En, "30 2 * * *").unwrap(), "Every day at 02:30");
        assert_eq!(usual(Lang::ZhCn, "0 4 * * 7").unwrap(), "每周日 04:00");
        for line in ["*/7 * * * *", "0 4 1 * 1", "0 4 * 6 *", "0 4 * * * 2030", "0,30 4 * * *"] {
            assert_eq!(usual(Lang::En, line), None, "{line}");
        }
    }
}
