//! Strings for groups and for actions on several apps.

use console_data::GroupRow;
use kit::boot::Lang;
use kit::words;

use super::phrases::counted;

words! {
    /// Strings for groups and for actions on several apps.
    FolderWords {
        create_group: "Create Group", "创建应用组";
        create_group_text: "The new group will be created in:", "新应用组将创建在：";
        scale_group: "Scale Group", "扩缩容应用组";
        scale_group_text: "Multiply the instances of every application in this group by a factor. Results are rounded up, and suspended applications stay at 0.", "将该应用组中每个应用的实例数乘以一个倍数。结果向上取整，已停用的应用仍为 0。";
        suspend_group: "Suspend Group", "停用应用组";
        suspend_group_text: "Scale every application in this group to 0 instances?", "要将该应用组中的所有应用缩容到 0 个实例吗？";
        destroy_group: "Destroy Group", "销毁应用组";
        destroy_group_text: "Destroy this group?", "要销毁该应用组吗？";
        factor: "Factor", "倍数";
        factor_invalid: "Enter a number, 0 or more, such as 2 or 0.5", "请输入 0 或更大的数字，例如 2 或 0.5";
        history: "History", "历史";
        empty: "This group is empty", "该应用组为空";
        empty_text: "Create an application or a group in it.", "可以在其中创建应用或应用组。";
        gone: "This group does not exist", "该应用组不存在";
        clear_filters: "Clear Filters", "清除筛选";

        select_all: "Select all", "全选";
        restart_apps: "Restart Applications", "批量重启应用";
        restart_apps_text: "Replace all instances of these applications?", "要替换这些应用的所有实例吗？";
        scale_apps: "Scale Applications", "批量扩缩容应用";
        scale_apps_text: "How many instances should each of these applications have?", "要将这些应用各自扩缩容到多少个实例？";
        suspend_apps: "Suspend Applications", "批量停用应用";
        suspend_apps_text: "Scale these applications to 0 instances?", "要将这些应用缩容到 0 个实例吗？";
        destroy_apps: "Destroy Applications", "批量销毁应用";
        destroy_apps_text: "Destroy these applications and stop all their instances?", "要销毁这些应用并停止其所有实例吗？";
        incomplete: "Not all applications were changed", "未能更改全部应用";
        locked: "A running deployment blocks this change.", "正在进行的部署阻止了此更改。";
        force: "Stop Blocking Deployments and Retry", "停止相关部署并重试";
        retry: "Retry Failed Applications", "重试失败的应用";
    }
}

/// "12 applications, 2 subgroups, 30 running instances".
pub fn contents(lang: Lang, group: &GroupRow) -> String {
    let (apps, groups, running) = (group.apps, group.groups, u64::from(group.tally.running));
    match lang {
        Lang::En => format!(
            "{}, {}, {}",
            counted(apps, "application"),
            counted(groups, "subgroup"),
            counted(running, "running instance")
        ),
        Lang::ZhCn => format!("{apps} 个应用，{groups} 个子应用组，{running} 个运行中的实例"),
    }
}

/// The label of an app's checkbox.
pub fn select(lang: Lang, app: &str) -> String {
    match lang {
        Lang::En => format!("Select {app}"),
        Lang::ZhCn => format!("选择 {app}"),
    }
}

/// "Accepted for 2 of 3 applications."
pub fn accepted(lang: Lang, accepted: usize, total: usize) -> String {
    match lang {
        Lang::En => format!("Accepted for {accepted} of {}.", counted(total as u64, "application")),
        Lang::ZhCn => format!("共 {total} 个应用，已受理 {accepted} 个。"),
    }
}

/// The error shown when the selection is empty or contains too many apps.
pub fn wrong_selection(lang: Lang, count: usize, max: usize) -> String {
    match lang {
        Lang::En => format!("{count} rows are selected. Select at least 1 and at most {max}."),
        Lang::ZhCn => format!("已选择 {count} 行。请至少选择 1 行，最多 {max} 行。"),
    }
}

/// The error message for an invalid id. The message lists the allowed characters.
pub fn invalid_id(lang: Lang, id: &str) -> String {
    match lang {
        Lang::En => format!(
            "{id} is not a valid ID. Use lower-case letters and digits, with hyphens or dots between them."
        ),
        Lang::ZhCn => format!("{id} 不是有效的 ID。请使用小写字母和数字，中间可以有连字符或点。"),
    }
}
