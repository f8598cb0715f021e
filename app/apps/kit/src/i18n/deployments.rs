//! Strings about deployments: what they changed, how they ended, and what a rollback does.

use console_data::{AppChange, ChangeKind, FieldChange};
use kit::boot::Lang;
use kit::words;

words! {
    /// Strings about deployments.
    DeploymentWords {
        title: "Deployments", "部署";
        held_up: "What holds it up", "受阻原因";
        none_running: "No Deployments", "没有部署";
        ended: "Ended", "结束";
        result: "Result", "结果";
        changes: "What changed", "更改内容";
        took: "Took", "用时";
        id: "Deployment ID", "部署 ID";
        succeeded: "Succeeded", "成功";
        cancelled: "Cancelled", "已取消";
        unseen: "Ended", "已结束";
        unseen_text: "Its result was not recorded.", "没有记录说明它如何结束。";
        by: "Requested by", "发起方";
        ordered: "Started", "开始";
        all: "All Deployments", "全部部署";
        unknown: "There is no record of this deployment", "没有此部署的记录";
        unknown_text: "It ended too long ago, or never existed.", "它早已结束，或从未存在。";
    }
}

/// The title of a deployment's page: "Deployment 97c136bf".
pub fn title(lang: Lang, short: &str) -> String {
    match lang {
        Lang::En => format!("Deployment {short}"),
        Lang::ZhCn => format!("部署 {short}"),
    }
}

/// The effect of a deployment on one app: "created", "instances 1 → 3, memory 32 → 64 MiB".
pub fn change(lang: Lang, change: &AppChange) -> String {
    let (en, zh) = match change.kind {
        ChangeKind::Created => ("created", "新建"),
        ChangeKind::Removed => ("removed", "已移除"),
        ChangeKind::Restarted => ("restarted", "重启"),
        ChangeKind::Changed => {
            let fields: Vec<String> = change.fields.iter().map(|it| field(lang, it)).collect();
            return fields.join(if lang == Lang::En { ", " } else { "，" });
        }
    };
    match lang {
        Lang::En => en,
        Lang::ZhCn => zh,
    }
    .to_owned()
}

/// Formats a changed field: "memory 32 → 64 MiB". Only amounts are translated; other fields keep their names in the
/// JSON. A missing value is shown as "–".
pub fn field(lang: Lang, field: &FieldChange) -> String {
    let amount = match field.path.as_str() {
        "instances" | "scaling.instances" => Some(("instances", "实例数", "")),
        "cpus" => Some(("CPUs", "CPU", "")),
        "mem" => Some(("memory", "内存", " MiB")),
        "resourceLimits.cpus" => Some(("CPU limit", "CPU 上限", "")),
        "resourceLimits.mem" => Some(("memory limit", "内存上限", " MiB")),
        "disk" => Some(("disk", "磁盘", " MiB")),
        _ => None,
    };
    let value = |value: &Option<String>| {
        let text = value.as_deref().unwrap_or("–");
        text.strip_suffix(".0").filter(|_| amount.is_some()).unwrap_or(text).to_owned()
    };
    let (en, zh, unit) = amount.unwrap_or((&field.path, &field.path, ""));
    let name = if lang == Lang::En { en } else { zh };
    if [&field.from, &field.to].iter().all(|it| it.as_deref().is_some_and(wire::hidden::is_mask)) {
        return format!("{name} {}", if lang == Lang::En { "changed" } else { "已更改" });
    }
    format!("{name} {} → {}{unit}", value(&field.from), value(&field.to))
}

/// The name of an action in a deployment's step: "Scale" for `ScaleApplication`.
pub fn action(lang: Lang, action: &str) -> String {
    let (en, zh) = match action {
        "StartApplication" => ("Create", "创建"),
        "ScaleApplication" => ("Scale", "扩缩容"),
        "RestartApplication" => ("Update", "更新"),
        "StopApplication" => ("Remove", "移除"),
        other => (other, other),
    };
    if lang == Lang::En { en } else { zh }.to_owned()
}

/// Explains what rolling back a deployment will do. If the deployment created apps, the text starts with a warning that
/// they will be deleted.
pub fn rollback_question(lang: Lang, apps: &[String], created: &[String]) -> String {
    let reverted: Vec<String> = apps.iter().filter(|app| !created.contains(app)).cloned().collect();
    let deletion_warning = (!created.is_empty()).then(|| {
        let names = names(lang, created);
        match lang {
            Lang::En if created.len() == 1 => format!(
                "{names} did not exist before this deployment: rolling back deletes it with all its instances."
            ),
            Lang::En => format!(
                "{names} did not exist before this deployment: rolling back deletes them with all their instances."
            ),
            Lang::ZhCn => {
                format!("{names} 是此部署新建的：回滚会将其删除，包括全部实例。")
            }
        }
    });
    let revert_text =
        (!reverted.is_empty() || created.is_empty()).then(|| match (lang, &reverted[..]) {
            (Lang::En, []) => {
                "The deployment stops, and its applications return to their previous versions."
                    .to_owned()
            }
            (Lang::En, [one]) => format!("{one} returns to its previous version."),
            (Lang::En, several) => {
                format!("{} return to their previous versions.", names(lang, several))
            }
            (Lang::ZhCn, []) => "此部署会停止，其应用会恢复到之前的版本。".to_owned(),
            (Lang::ZhCn, several) => format!("{} 会恢复到之前的版本。", names(lang, several)),
        });
    deletion_warning.into_iter().chain(revert_text).collect::<Vec<_>>().join(" ")
}

/// Formats an abbreviated list of apps: "/a, /b and 3 more".
pub fn names(lang: Lang, apps: &[String]) -> String {
    /// Number of apps that are listed by name.
    const NAMED: usize = 4;
    let named = apps.iter().take(NAMED).cloned().collect::<Vec<_>>();
    let more = apps.len().saturating_sub(NAMED);
    match (lang, more) {
        (Lang::En, 0) => named.join(", "),
        (Lang::En, more) => format!("{} and {more} more", named.join(", ")),
        (Lang::ZhCn, 0) => named.join("、"),
        (Lang::ZhCn, more) => format!("{} 等 {} 个应用", named.join("、"), named.len() + more),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn apps(names: &[&str]) -> Vec<String> {
        names.iter().map(|name| (*name).to_owned()).collect()
    }

    #[test]
    fn the_rollback_prompt_warns_that_newly_created_apps_are_deleted() {
        let nginx = apps(&["/nginx"]);
        assert_eq!(
            rollback_question(Lang::En, &nginx, &nginx),
            "/nginx did not exist before this deployment: rolling back deletes it with all its instances."
        );
        assert!(rollback_question(Lang::ZhCn, &nginx, &nginx).contains("删除"));
        assert_eq!(
            rollback_question(Lang::En, &nginx, &[]),
            "/nginx returns to its previous version."
        );
        let both = rollback_question(Lang::En, &apps(&["/a", "/b"]), &apps(&["/b"]));
        assert!(
            both.starts_with("/b did not exist")
                && both.ends_with("/a returns to its previous version.")
        );
    }

    #[test]
    fn a_change_is_described_field_by_field() {
        let field = |path: &str, from: &str, to: Option<&str>| FieldChange {
            path: path.to_owned(),
            from: Some(from.to_owned()),
            to: to.map(str::to_owned),
        };
        let fields = vec![field("instances", "1", Some("3")), field("cmd", "a", None)];
        let change = AppChange { app: "/a".to_owned(), kind: ChangeKind::Changed, fields };
        assert_eq!(super::change(Lang::En, &change), "instances 1 → 3, cmd a → –");
        let fields = vec![field("mem", "32.0", Some("64.5")), field("env.V", "1.0", Some("2.0"))];
        let change = AppChange { fields, ..change };
        assert_eq!(super::change(Lang::ZhCn, &change), "内存 32 → 64.5 MiB，env.V 1.0 → 2.0");
    }

    #[test]
    fn long_app_lists_are_abbreviated() {
        assert_eq!(
            names(Lang::En, &apps(&["/a", "/b", "/c", "/d", "/e"])),
            "/a, /b, /c, /d and 1 more"
        );
    }
}
