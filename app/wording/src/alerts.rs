//! The sentences for alerts, which pages, the command line and messages share.

use wire::alerts::{Alert, Effect, Kind, Target};
use wire::attention::Severity;

use crate::Lang;
use crate::attention::{predicate, roughly, subject};
use crate::format::count;

/// The most effects that a sentence names.
const NAMED: usize = 5;

/// "/shop/api exits with status 1"
pub fn headline(lang: Lang, alert: &Alert, now_ms: u64) -> String {
    let then = alert.ended_ms.map_or(now_ms, |_| alert.opened_ms);
    let concern = &alert.concern;
    format!("{} {}", subject(lang, &concern.subject), predicate(lang, &concern.cause, then))
}

/// "Critical"
pub fn severity(lang: Lang, severity: Severity) -> String {
    match severity {
        Severity::Critical => say!(lang, "Critical", "严重"),
        Severity::Warning => say!(lang, "Warning", "警告"),
        Severity::Notice => say!(lang, "Notice", "提示"),
    }
}

/// "Over after 7 min", or the severity of an alert that is open.
pub fn state(lang: Lang, alert: &Alert) -> String {
    let Some(ended_ms) = alert.ended_ms else { return severity(lang, alert.concern.severity) };
    let span = roughly(lang, ended_ms.saturating_sub(alert.opened_ms));
    say!(lang, "Over after {span}", "已恢复，持续 {span}")
}

/// "6 times."; nothing for once.
pub fn times(lang: Lang, alert: &Alert) -> Option<String> {
    let shown = count(alert.count.into());
    (alert.count > 1).then(|| say!(lang, "{shown} times.", "共 {shown} 次。"))
}

/// "/shop/db has its data on node-2, which does not answer"
pub fn effect(lang: Lang, effect: &Effect, now_ms: u64) -> String {
    let name = subject(lang, &effect.subject);
    let Some(cause) = &effect.cause else {
        return say!(lang, "{name} had instances there", "{name} 曾有实例在该节点上");
    };
    let what = predicate(lang, cause, now_ms);
    if effect.is_over {
        say!(lang, "{name} {what} (over)", "{name} {what}（已恢复）")
    } else {
        format!("{name} {what}")
    }
}

/// The effects of a lost machine in a few sentences, those that last first.
pub fn effects(lang: Lang, alert: &Alert, now_ms: u64) -> Vec<String> {
    let (mut suffered, replaced): (Vec<_>, Vec<_>) =
        alert.effects.iter().partition(|it| it.cause.is_some());
    suffered.sort_by_key(|it| it.is_over);
    let stop = say!(lang, ".", "。");
    let mut all: Vec<_> =
        suffered.iter().take(NAMED).map(|it| effect(lang, it, now_ms) + &stop).collect();
    if let Some(rest) = suffered.len().checked_sub(NAMED).filter(|it| *it > 0) {
        all.push(say!(lang, "{rest} more are affected.", "另有 {rest} 项受到影响。"));
    }
    if !replaced.is_empty() {
        let names = Vec::from_iter(replaced.iter().map(|it| subject(lang, &it.subject)));
        let names = crate::attention::some(lang, &names);
        all.push(say!(lang, "It had instances of {names}.", "其上曾有 {names} 的实例。"));
    }
    all
}

/// The first line of a message about several alerts.
pub fn summary(lang: Lang, open: usize, over: usize) -> String {
    match (open, over) {
        (_, 0) => say!(lang, "{open} alerts", "{open} 条告警"),
        (0, _) => say!(lang, "{over} alerts are over", "{over} 条告警已恢复"),
        _ => say!(lang, "{open} open, {over} over", "{open} 条告警，{over} 条已恢复"),
    }
}

/// What stands before the link of a message that is cut short.
pub fn omitted(lang: Lang, rest: usize) -> String {
    say!(lang, "{rest} more:", "另有 {rest} 条：")
}

/// The title and the text of a test.
pub fn test(lang: Lang, receiver: &str) -> [String; 2] {
    [
        say!(lang, "This is a test", "这是一条测试消息"),
        say!(
            lang,
            "Alerts for “{receiver}” arrive here. This test is padded to the length of the longest message.",
            "发给“{receiver}”的告警会出现在这里。本测试已填充到最长消息的长度。"
        ),
    ]
}

/// "DingTalk"
pub fn kind(lang: Lang, kind: Kind) -> String {
    match kind {
        Kind::Webhook => "Webhook".to_owned(),
        Kind::Mail => say!(lang, "E-mail", "邮件"),
        Kind::Slack => "Slack".to_owned(),
        Kind::Discord => "Discord".to_owned(),
        Kind::Telegram => "Telegram".to_owned(),
        Kind::Teams => "Microsoft Teams".to_owned(),
        Kind::Ntfy => "ntfy".to_owned(),
        Kind::Gotify => "Gotify".to_owned(),
        Kind::DingTalk => say!(lang, "DingTalk", "钉钉"),
        Kind::Feishu => say!(lang, "Feishu", "飞书"),
        Kind::WeCom => say!(lang, "WeCom", "企业微信"),
        Kind::Heartbeat => say!(lang, "Heartbeat", "心跳"),
    }
}

/// What a mute covers.
pub fn target(lang: Lang, target: &Target) -> String {
    match target {
        Target::Alert { id, subject: about, .. } => {
            let name = subject(lang, about);
            say!(lang, "Alert {id} of {name}", "{name} 的告警 {id}")
        }
        Target::App { id } if id == "/" => say!(lang, "Everything", "全部"),
        Target::App { id } => id.clone(),
        Target::Host { host } => say!(lang, "Machine {host}", "机器 {host}"),
    }
}
