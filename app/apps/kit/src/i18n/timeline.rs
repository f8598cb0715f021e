//! UI text for change records, timelines and rollbacks, and for explaining what a deployment is waiting for.

use console_data::{
    ChangeKind, ChangedGroup, Effect, InstanceCounts, Operation, Side, StagePhase, StageSplit,
    WaitCause,
};
use kit::boot::Lang;
use kit::i18n::phrases::duration;
use kit::words;

use crate::i18n::definition;

words! {
    /// Strings about change records and about pausing, resuming and promoting deployments.
    TimelineWords {
        unknown: "There is no record of this change", "没有此变更的记录";
        unknown_text: "Only the newest changes are kept.", "只保留最近的变更。";
        everything: "Everything", "全部";
        instance_failed: "Instance failed", "实例失败";
        instance_ended: "Instance ended", "实例已退出";
        instance_lost: "Instance lost", "实例丢失";
        instance_moved: "Instance moved", "实例已迁移";
        running: "In progress", "进行中";
        paused: "Paused", "已暂停";
        crashing: "Deployed, but failing", "已部署，但运行失败";
        stopped: "Stopped", "已停止";
        superseded: "Superseded", "已被取代";
        rolled_back: "Rolled back", "已回滚";
        failed: "Failed", "失败";
        steps: "Steps", "步骤";
        open_change: "Diff and rollback", "差异与回滚";
        before: "Before", "变更前";
        after: "After", "变更后";
        restore: "Roll back", "回滚";
        restore_force: "Stop deployments and roll back", "停止部署并回滚";
        to_before: "To before this change", "到此变更之前";
        to_after: "To after this change", "到此变更之后";
        loading: "Loading the preview…", "正在加载预览…";
        nothing_to_do: "Nothing would change: these definitions are already in place.", "不会有任何变化：当前已是这些定义。";
        locked: "These deployments would have to be stopped:", "需要先停止以下部署：";
        pause: "Pause", "暂停部署";
        resume: "Resume", "继续";
        promote: "Promote", "推进";
        paused_text: "Paused. The applications keep running, but the deployment waits until you resume it.", "已暂停。应用照常运行，部署在继续之前不会推进。";
        has_paused: "Deployment paused.", "部署已暂停。";
        has_resumed: "Deployment resumed.", "部署已继续。";
        has_promoted: "Upgrade promoted.", "升级已推进。";
    }
}

/// The name of a kind of change.
pub fn operation(lang: Lang, operation: Operation) -> &'static str {
    let (en, zh) = match operation {
        Operation::Create => ("Creation", "创建"),
        Operation::Update => ("Update", "更新"),
        Operation::Scale => ("Scaling", "扩缩容"),
        Operation::Restart => ("Restart", "重启"),
        Operation::Delete => ("Removal", "移除"),
        Operation::Rollback => ("Rollback", "回滚"),
        Operation::AutomaticRollback => ("Automatic rollback", "自动回滚"),
    };
    if lang == Lang::En { en } else { zh }
}

/// Names the client that made a change: "by 10.0.0.7".
pub fn by(lang: Lang, client: &str) -> String {
    match lang {
        Lang::En => format!("by {client}"),
        Lang::ZhCn => format!("由 {client} 发起"),
    }
}

/// "took 48 s".
pub fn took(lang: Lang, ms: u64) -> String {
    match lang {
        Lang::En => format!("took {}", duration(lang, ms)),
        Lang::ZhCn => format!("用时 {}", duration(lang, ms)),
    }
}

/// "and 3 more"; `None` for 0.
pub fn more(lang: Lang, count: u32) -> Option<String> {
    (count > 0).then(|| match lang {
        Lang::En => format!("and {count} more"),
        Lang::ZhCn => format!("另有 {count} 项"),
    })
}

/// Explains an automatic rollback.
pub fn rollback_reason(lang: Lang, reason: &str, chinese: Option<&str>) -> String {
    match lang {
        Lang::En => format!("Rolled back automatically because {reason}"),
        Lang::ZhCn => format!("自动回滚的原因：{}", chinese.unwrap_or(reason)),
    }
}

/// Describes a change to a group: "group created", "dependencies [] → [/db]".
pub fn group(lang: Lang, group: &ChangedGroup) -> String {
    let ((before, after), (was, is)) = (&group.dependencies, group.enforces_role);
    let what = match (lang, group.kind) {
        (Lang::En, ChangeKind::Created) => Some("group created".to_owned()),
        (Lang::En, ChangeKind::Removed) => Some("group removed".to_owned()),
        (Lang::ZhCn, ChangeKind::Created) => Some("新建应用组".to_owned()),
        (Lang::ZhCn, ChangeKind::Removed) => Some("移除应用组".to_owned()),
        (_, ChangeKind::Changed | ChangeKind::Restarted) => (before != after)
            .then(|| format!("dependencies [{}] → [{}]", before.join(", "), after.join(", "))),
    };
    let role = (was != is).then(|| format!("enforceRole {was} → {is}"));
    what.into_iter().chain(role).collect::<Vec<_>>().join(", ")
}

/// Whether a rollback of `scope` is confirmed. That of everything needs the word for it, in either language.
pub fn confirms_restore(scope: &str, typed: &str) -> bool {
    let is_word = |lang| typed.trim().eq_ignore_ascii_case(TimelineWords::of(lang).everything);
    scope != "/" || is_word(Lang::En) || is_word(Lang::ZhCn)
}

/// The confirmation prompt for rolling back to the state before or after a change.
pub fn restore_question(lang: Lang, scope: &str, side: Side, version: &str) -> String {
    let scope = if scope == "/" { TimelineWords::of(lang).everything } else { scope };
    match (lang, side) {
        (Lang::En, _) => {
            format!(
                "{scope} returns to how it was just {} the change of {version}. Later changes are undone.",
                side.name()
            )
        }
        (Lang::ZhCn, Side::Before) => {
            format!("将 {scope} 恢复到 {version} 的变更之前的状态。此后的变更都会撤销。")
        }
        (Lang::ZhCn, Side::After) => {
            format!("将 {scope} 恢复到 {version} 的变更之后的状态。此后的变更都会撤销。")
        }
    }
}

/// "1 instance restarts. 2 instances keep running."
pub fn effect(lang: Lang, counts: InstanceCounts) -> String {
    let InstanceCounts { kept, restarted, started, stopped } = counts;
    let changed = definition::phrases::effect(lang, Effect { restarted, started, stopped });
    match (lang, kept) {
        (_, 0) => changed,
        (Lang::En, 1) => format!("{changed} 1 instance keeps running."),
        (Lang::En, _) => format!("{changed} {kept} instances keep running."),
        (Lang::ZhCn, _) => format!("{changed}{kept} 个实例保持运行。"),
    }
}

/// Describes what an app is waiting for. `elapsed_ms` is the time since the server reported the wait.
pub fn wait(lang: Lang, cause: &WaitCause, elapsed_ms: u64) -> String {
    match (lang, cause) {
        (Lang::En, WaitCause::Draining { instances }) => {
            let noun = if *instances == 1 { "instance" } else { "instances" };
            format!("Draining {instances} {noun}: the load balancers are finishing open requests.")
        }
        (Lang::ZhCn, WaitCause::Draining { instances }) => {
            format!("正在排空 {instances} 个实例：等待负载均衡器处理完现有请求。")
        }
        (_, WaitCause::Job { id }) => {
            kit::say!(lang, "Waiting for the job {id} to succeed.", "正在等待作业 {id} 成功完成。")
        }
        (_, WaitCause::Stage { number, of, split, phase }) => {
            let (name, progress) = (stage_name(lang, split), progress(lang, *phase, elapsed_ms));
            match lang {
                Lang::En => format!("{name}, stage {number} of {of}. {progress}"),
                Lang::ZhCn => format!("{name}，第 {number} / {of} 阶段。{progress}"),
            }
        }
    }
}

fn stage_name(lang: Lang, split: &StageSplit) -> String {
    match (lang, split) {
        (Lang::En, StageSplit::Canary(share)) => format!("Canary at {share}"),
        (Lang::En, StageSplit::Blue) => "Blue/green with traffic on the old instances".to_owned(),
        (Lang::En, StageSplit::Green) => "Blue/green with traffic on the new instances".to_owned(),
        (Lang::ZhCn, StageSplit::Canary(share)) => format!("金丝雀发布 {share}"),
        (Lang::ZhCn, StageSplit::Blue) => "蓝绿发布，流量在旧实例".to_owned(),
        (Lang::ZhCn, StageSplit::Green) => "蓝绿发布，流量在新实例".to_owned(),
    }
}

fn progress(lang: Lang, phase: StagePhase, elapsed_ms: u64) -> String {
    let left = |ms: u64| duration(lang, ms.saturating_sub(elapsed_ms));
    match (lang, phase) {
        (_, StagePhase::Pending) => String::new(),
        (Lang::En, StagePhase::Starting { left_ms }) => {
            format!("The new instances are starting, and must be ready within {}.", left(left_ms))
        }
        (Lang::En, StagePhase::Holding { left_ms }) => {
            format!("The stage ends in {} if the new instances stay healthy.", left(left_ms))
        }
        (Lang::En, StagePhase::AwaitingPromotion) => "Waiting for promotion.".to_owned(),
        (Lang::ZhCn, StagePhase::Starting { left_ms }) => {
            format!("新实例正在启动，须在 {}内就绪。", left(left_ms))
        }
        (Lang::ZhCn, StagePhase::Holding { left_ms }) => {
            format!("若新实例保持健康，此阶段将在 {}后结束。", left(left_ms))
        }
        (Lang::ZhCn, StagePhase::AwaitingPromotion) => "等待手动推进。".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_remaining_time_counts_down_to_zero() {
        let after = |ms| progress(Lang::En, StagePhase::Holding { left_ms: 90_000 }, ms);
        assert!(after(5_000).contains(" in 1 min 25 s "), "{}", after(5_000));
        assert!(after(99_000).contains(" in 0 s "), "{}", after(99_000));
    }
}
