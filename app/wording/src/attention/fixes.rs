//! The labels of fixes, and what they do.

use wire::attention::Fix;

use super::amount;
use crate::Lang;
use crate::format::mebibytes;

/// The label of a fix's button. It ends in an ellipsis if a dialog follows.
pub fn label(lang: Lang, fix: &Fix) -> String {
    match fix {
        Fix::Raise { resource, to } => {
            let to = amount(lang, *resource, *to);
            say!(lang, "Raise to {to}…", "提高到 {to}…")
        }
        Fix::Lower { resource, to } => {
            let to = amount(lang, *resource, *to);
            say!(lang, "Ask for {to}…", "改为 {to}…")
        }
        Fix::Grow { to, .. } => {
            let to = mebibytes(f64::from(*to));
            say!(lang, "Grow to {to}…", "扩大到 {to}…")
        }
        Fix::Pin { host } => say!(lang, "Pin to {host}…", "固定到 {host}…"),
        Fix::SeeVolumes { .. } | Fix::SeeKeptVolumes { .. } => say!(lang, "See volumes", "查看卷"),
        Fix::SeeQuota { .. } => say!(lang, "See the quota", "查看配额"),
        Fix::Restore { .. } => say!(lang, "Restore…", "恢复…"),
        Fix::Move { .. } => say!(lang, "Move…", "迁移…"),
        Fix::AnyPort => say!(lang, "Use any port…", "使用任意端口…"),
        Fix::Scale { to } => say!(lang, "Scale to {to}…", "缩容到 {to} 个…"),
        Fix::Allow { to } => say!(lang, "Raise to {to}…", "提高到 {to}…"),
        Fix::RollBack { .. } => say!(lang, "Roll back…", "回滚…"),
        Fix::Edit => say!(lang, "Edit…", "编辑…"),
        Fix::SeeChange { .. } => say!(lang, "See the change", "查看更改"),
        Fix::AddAgent => say!(lang, "See agents", "查看节点列表"),
        Fix::MarkGone => say!(lang, "Mark Gone…", "永久移除…"),
        Fix::CancelDrain => say!(lang, "Cancel Drain…", "取消排空…"),
        Fix::Run { command } => command.clone(),
    }
}

/// What a fix for waiting instances does.
pub fn effect(lang: Lang, fix: &Fix) -> String {
    match fix {
        Fix::Scale { .. } => say!(
            lang,
            "Keep the instances that run. Nothing restarts.",
            "保留正在运行的实例，不会重启任何实例。"
        ),
        Fix::Lower { .. } => say!(
            lang,
            "Ask for no more than is free. Instances restart.",
            "把需求降到空闲资源以内。实例会重启。"
        ),
        Fix::AnyPort => say!(
            lang,
            "Let the agent give each instance a free port. Instances restart.",
            "由节点为每个实例分配空闲端口。实例会重启。"
        ),
        Fix::Edit => say!(
            lang,
            "Loosen what the app asks for. Instances restart.",
            "放宽应用的要求。实例会重启。"
        ),
        Fix::AddAgent => say!(
            lang,
            "Add an agent that fits. Its first offer is used right away.",
            "添加符合条件的节点，它的第一个 Offer 会立即被使用。"
        ),
        Fix::RollBack { .. } => {
            say!(lang, "Go back to the version that runs.", "回到正在运行的版本。")
        }
        Fix::SeeVolumes { host, .. } | Fix::SeeKeptVolumes { host } => say!(
            lang,
            "Decide what becomes of the volumes on {host}.",
            "决定如何处理 {host} 上的卷。"
        ),
        Fix::SeeQuota { role } => say!(
            lang,
            "Have an operator raise the limit of {role}. Nothing restarts.",
            "请运维人员提高 {role} 的配额上限，不会重启任何实例。"
        ),
        _ => label(lang, fix),
    }
}
