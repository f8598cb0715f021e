//! The words for jobs and runs.

use wire::jobs::{Job, State, Trigger, UNREACHABLE};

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
            "NoCorrespondingReservationFound" => {
                say!(lang, "It waits for the machine with its data", "正在等待其数据所在的机器")
            }
            "DependencyWakes" => {
                say!(lang, "A service that it depends on is not up yet", "它依赖的服务尚未就绪")
            }
            other => say!(lang, "No agent takes it: {other}", "没有节点能运行它：{other}"),
        },
    })
}

/// All that makes a job run: "Every day at 02:30; After /shop/export".
pub fn when(lang: Lang, job: &Job) -> String {
    let after = crate::format::clipped(&job.after.join(", "), 100);
    let after = (!after.is_empty()).then(|| say!(lang, "After {after}", "在 {after} 之后"));
    let all = Vec::from_iter(
        job.schedules.iter().map(|it| crate::schedules::words(lang, it)).chain(after),
    );
    if !all.is_empty() {
        all.join(&say!(lang, "; ", "；"))
    } else if job.runs.iter().any(|it| it.trigger == Trigger::Deployment) {
        say!(lang, "With deployments", "随部署运行")
    } else {
        say!(lang, "On demand", "按需运行")
    }
}

/// The same with the zone of its times, for a page whose other times are the reader's.
pub fn when_and_where(lang: Lang, job: &Job) -> String {
    let zones = job
        .schedules
        .iter()
        .filter(|it| it.cron.is_some())
        .map(|it| it.timezone.as_deref().unwrap_or("UTC"));
    let (when, zones) =
        (when(lang, job), Vec::from_iter(std::collections::BTreeSet::from_iter(zones)).join(", "));
    if zones.is_empty() { when } else { say!(lang, "{when} ({zones})", "{when}（{zones}）") }
}
