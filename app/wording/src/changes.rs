//! Why a change has failed.

use wire::attention::Cause;
use wire::changes::{Failure, FailureKind};

use crate::Lang;
use crate::attention::brief;

/// The Chinese for a change's `reason`, which is English. `because` is why its task has ended.
pub fn reason_zh(failure: &Failure, because: Option<&Cause>) -> Option<String> {
    let id = &failure.id;
    let on = failure.host.as_ref().map(|it| format!("在 {it} 上")).unwrap_or_default();
    let run = failure.run.map(|it| format!("第 {it} 次")).unwrap_or_default();
    let what = match (failure.kind, failure.seconds) {
        (FailureKind::InstanceEnded, _) => format!("{id} 的一个新实例{on}未能持续运行"),
        (FailureKind::Unhealthy, _) => format!("{id} 的一个新实例{on}变得不健康"),
        (FailureKind::NotReady, Some(seconds)) => format!("{id} 的新实例未能在 {seconds} 秒内就绪"),
        (FailureKind::NotReady, None) => format!("{id} 的新实例未能按时就绪"),
        (FailureKind::Job, _) => format!("作业 {id} {run}运行未成功"),
        (FailureKind::JobAfterApps, _) => format!("应用更新后，作业 {id} {run}运行未成功"),
        (FailureKind::Unknown, _) => return None,
    };
    Some(match because {
        Some(cause) => format!("{what}（{}）", brief(Lang::ZhCn, cause)),
        None => what,
    })
}
