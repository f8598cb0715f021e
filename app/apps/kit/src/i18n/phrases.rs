//! Application console strings that contain numbers or names.

use console_data::Activity;
use console_data::{ActionRow, CheckRow};
use kit::boot::Lang;
use kit::format;
use kit::i18n::phrases::duration;
use kit::say;

use super::timeline::TimelineWords;
use crate::api::Control;

/// Formats running versus desired instances: "1 of 2". Surplus instances are shown separately: "3 of 3 +2".
pub fn of_instances(lang: Lang, running: u32, wanted: u32) -> String {
    let (present, surplus) = (running.min(wanted), running.saturating_sub(wanted));
    let surplus = if surplus > 0 { format!(" +{surplus}") } else { String::new() };
    let [present, wanted] = counts([present, wanted]);
    match lang {
        Lang::En => format!("{present} of {wanted}{surplus}"),
        Lang::ZhCn => format!("{present} / {wanted}{surplus}"),
    }
}

/// Formats instance counts in brackets, such as "(1 of 2 instances)" or "(3 of 3 instances, 2 more are stopping)".
pub fn instances_in_brackets(lang: Lang, running: u32, wanted: u32) -> String {
    let (present, surplus) = (running.min(wanted), running.saturating_sub(wanted));
    let [present, wanted] = counts([present, wanted]);
    match (lang, surplus) {
        (Lang::En, 0) => format!("({present} of {wanted} instances)"),
        (Lang::En, 1) => format!("({present} of {wanted} instances, 1 more is stopping)"),
        (Lang::En, _) => format!("({present} of {wanted} instances, {surplus} more are stopping)"),
        (Lang::ZhCn, 0) => format!("（{present} / {wanted} 个实例）"),
        (Lang::ZhCn, _) => format!("（{present} / {wanted} 个实例，另有 {surplus} 个即将结束）"),
    }
}

/// "10 applications, 2 groups".
pub fn apps_in_groups(lang: Lang, apps: u64, groups: u64) -> String {
    match (lang, groups) {
        (Lang::En, 0) => counted(apps, "application"),
        (Lang::En, _) => {
            format!("{}, {}", counted(apps, "application"), counted(groups, "group"))
        }
        (Lang::ZhCn, 0) => format!("{apps} 个应用"),
        (Lang::ZhCn, _) => format!("{apps} 个应用，{groups} 个应用组"),
    }
}

/// Formats the totals line: "Requested: CPU 6.8, memory 916 MiB. 3 of 4 instances are running."
pub fn totals(lang: Lang, cpus: &str, mem: &str, running: u64, wanted: u64) -> String {
    let [running, wanted] = [running, wanted].map(format::count);
    match lang {
        Lang::En => {
            format!(
                "Requested: CPU {cpus}, memory {mem}. {running} of {wanted} instances are running."
            )
        }
        Lang::ZhCn => format!("需求：CPU {cpus}，内存 {mem}。{running} / {wanted} 个实例运行中。"),
    }
}

/// "Check: exit code 3", the latest result of an app's check.
pub fn check_result(lang: Lang, found: CheckRow) -> String {
    match (lang, found) {
        (Lang::En, CheckRow::Command(Some(code))) => format!("Check: exit code {code}"),
        (Lang::En, CheckRow::Http(Some(status))) => format!("Check: HTTP status {status}"),
        (Lang::En, CheckRow::Tcp(Some(true))) => "Check: TCP succeeded".to_owned(),
        (Lang::En, CheckRow::Tcp(Some(false))) => "Check: TCP failed".to_owned(),
        (Lang::En, CheckRow::Command(None) | CheckRow::Http(None) | CheckRow::Tcp(None)) => {
            "Check: no response".to_owned()
        }
        (Lang::ZhCn, CheckRow::Command(Some(code))) => format!("检查：退出码 {code}"),
        (Lang::ZhCn, CheckRow::Http(Some(status))) => format!("检查：HTTP 状态 {status}"),
        (Lang::ZhCn, CheckRow::Tcp(Some(true))) => "检查：TCP 成功".to_owned(),
        (Lang::ZhCn, CheckRow::Tcp(Some(false))) => "检查：TCP 失败".to_owned(),
        (Lang::ZhCn, CheckRow::Command(None) | CheckRow::Http(None) | CheckRow::Tcp(None)) => {
            "检查：无应答".to_owned()
        }
    }
}

/// "Next attempt in 1 min 12 s".
pub fn retry_in(lang: Lang, seconds: u64) -> String {
    let time = duration(lang, seconds.saturating_mul(1_000));
    match lang {
        Lang::En => format!("Next attempt in {time}"),
        Lang::ZhCn => format!("{time}后重试"),
    }
}

/// "container 80 ← any host port; service port 10001 (tcp)".
pub fn port_mapping(lang: Lang, [container, host, service]: [u16; 3], protocol: &str) -> String {
    match (lang, host) {
        (Lang::En, 0) => {
            format!("container {container} ← any host port; service port {service} ({protocol})")
        }
        (Lang::En, _) => {
            format!("container {container} ← host port {host}; service port {service} ({protocol})")
        }
        (Lang::ZhCn, 0) => {
            format!("容器 {container} ← 任意主机端口；服务端口 {service}（{protocol}）")
        }
        (Lang::ZhCn, _) => {
            format!("容器 {container} ← 主机端口 {host}；服务端口 {service}（{protocol}）")
        }
    }
}

/// What a deployment is doing to an app: "starting 1 instance".
pub fn activity(lang: Lang, activity: Activity) -> String {
    let (Activity::Starting(count) | Activity::Stopping(count) | Activity::Replacing(count)) =
        activity
    else {
        return match activity {
            Activity::AwaitingPromotion => say!(lang, "waiting for promotion", "等待推进"),
            Activity::AwaitingJob => say!(lang, "waiting for a job", "等待作业完成"),
            Activity::Paused => say!(lang, "paused", "已暂停"),
            _ => say!(lang, "waiting for other apps", "等待其他应用"),
        };
    };
    let instances = counted(count.into(), "instance");
    match activity {
        Activity::Starting(_) => say!(lang, "starting {instances}", "正在启动 {count} 个实例"),
        Activity::Stopping(_) => say!(lang, "stopping {instances}", "正在停止 {count} 个实例"),
        _ => say!(lang, "replacing {instances}", "正在替换 {count} 个实例"),
    }
}

/// "How many instances would you like to scale /nginx to?"
pub fn scale_question(lang: Lang, app: &str) -> String {
    say!(
        lang,
        "How many instances would you like to scale {app} to?",
        "要将 {app} 扩缩容到多少个实例？"
    )
}

/// "Actions for nginx".
pub fn actions_for(lang: Lang, name: &str) -> String {
    match lang {
        Lang::En => format!("Actions for {name}"),
        Lang::ZhCn => format!("{name} 的操作"),
    }
}

/// "Are you sure you want to restart /nginx?"
pub fn restart_question(lang: Lang, app: &str) -> String {
    match lang {
        Lang::En => format!("Are you sure you want to restart {app}?"),
        Lang::ZhCn => format!("确定要重启 {app} 吗？"),
    }
}

/// "Are you sure you want to suspend /nginx by scaling to 0 instances?"
pub fn suspend_question(lang: Lang, app: &str) -> String {
    match lang {
        Lang::En => format!("Are you sure you want to suspend {app} by scaling to 0 instances?"),
        Lang::ZhCn => format!("确定要将 {app} 缩容到 0 个实例以停用它吗？"),
    }
}

/// Asks whether to destroy an app, and says what can be undone.
pub fn destroy_question(lang: Lang, app: &str) -> String {
    match lang {
        Lang::En => format!(
            "Destroy {app}? Its instances stop. The definition can be restored from History."
        ),
        Lang::ZhCn => format!("要销毁 {app} 吗？其实例将停止。定义可从“历史”中恢复。"),
    }
}

/// "Type nginx to confirm".
pub fn type_to_confirm(lang: Lang, name: &str) -> String {
    match lang {
        Lang::En => format!("Type {name} to confirm"),
        Lang::ZhCn => format!("输入 {name} 以确认"),
    }
}

/// A completed action to announce in a notification.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Done {
    /// An app was created.
    Created(String),
    /// The number of instances was changed.
    Scaled(String, u32),
    /// A group was scaled.
    GroupScaled(String),
    /// A restart was started.
    Restarted(String),
    /// An app was destroyed.
    Destroyed(String),
    /// The back-off was reset.
    DelayReset(String),
    /// The strategy was saved.
    StrategySet(String),
    /// A secret was stored.
    SecretSet(String),
    /// A secret was deleted.
    SecretDeleted(String),
    /// Something was done with a volume, which this text says.
    Volume(String),
    /// The definition was changed.
    Applied(String),
    /// A rollback was started.
    RolledBack,
    /// A deployment was paused, resumed or promoted.
    Controlled(Control),
    /// Tasks were killed. Holds their count.
    Killed(usize),
}

/// "Scaling /tomcat to 2 instances."
pub fn done(lang: Lang, done: &Done) -> String {
    match (lang, done) {
        (_, Done::Killed(count)) => super::instances::killing(lang, *count),
        (Lang::En, Done::Created(app)) => format!("Creating {app}."),
        (Lang::En, Done::GroupScaled(group)) => format!("Scaling the applications in {group}."),
        (Lang::En, Done::Scaled(app, 1)) => format!("Scaling {app} to 1 instance."),
        (Lang::En, Done::Scaled(app, n)) => format!("Scaling {app} to {n} instances."),
        (Lang::En, Done::Restarted(app)) => format!("Restarting {app}."),
        (Lang::En, Done::Destroyed(app)) => format!("Destroying {app}."),
        (Lang::En, Done::DelayReset(app)) => format!("Retrying {app} now."),
        (Lang::En, Done::SecretSet(path)) => format!("Saved the secret {path}."),
        (Lang::ZhCn, Done::SecretSet(path)) => format!("已保存密钥 {path}。"),
        (Lang::En, Done::SecretDeleted(path)) => format!("Deleted the secret {path}."),
        (Lang::ZhCn, Done::SecretDeleted(path)) => format!("已删除密钥 {path}。"),
        (_, Done::Volume(text)) => text.clone(),
        (_, Done::StrategySet(app)) => super::traffic::saved(lang, app),
        (Lang::En, Done::Applied(app)) => format!("Changing the configuration of {app}."),
        (Lang::En, Done::RolledBack) => "Rolling back.".to_owned(),
        (_, Done::Controlled(Control::Pause)) => TimelineWords::of(lang).has_paused.to_owned(),
        (_, Done::Controlled(Control::Resume)) => TimelineWords::of(lang).has_resumed.to_owned(),
        (_, Done::Controlled(Control::Promote)) => TimelineWords::of(lang).has_promoted.to_owned(),
        (Lang::ZhCn, Done::Created(app)) => format!("正在创建 {app}。"),
        (Lang::ZhCn, Done::GroupScaled(group)) => format!("正在扩缩容 {group} 中的应用。"),
        (Lang::ZhCn, Done::Scaled(app, n)) => format!("正在将 {app} 扩缩容到 {n} 个实例。"),
        (Lang::ZhCn, Done::Restarted(app)) => format!("正在重启 {app}。"),
        (Lang::ZhCn, Done::Destroyed(app)) => format!("正在销毁 {app}。"),
        (Lang::ZhCn, Done::DelayReset(app)) => format!("{app} 正在立即重试。"),
        (Lang::ZhCn, Done::Applied(app)) => format!("正在更改 {app} 的配置。"),
        (Lang::ZhCn, Done::RolledBack) => "正在回滚。".to_owned(),
    }
}

/// "Deployment 97c136bf", as the text of a link.
pub fn deployment(lang: Lang, short: &str) -> String {
    match lang {
        Lang::En => format!("Deployment {short}"),
        Lang::ZhCn => format!("部署 {short}"),
    }
}

/// "Line 17, column 30".
pub fn line_column(lang: Lang, line: usize, column: usize) -> String {
    match lang {
        Lang::En => format!("Line {line}, column {column}"),
        Lang::ZhCn => format!("第 {line} 行，第 {column} 列"),
    }
}

/// Formats the instance count and the resources per instance: "1 × 0.2 CPUs, 32 MiB".
pub fn each(lang: Lang, instances: &str, cpus: &str, mem: &str) -> String {
    match lang {
        Lang::En if cpus == "1" => format!("{instances} × 1 CPU, {mem} MiB"),
        Lang::En => format!("{instances} × {cpus} CPUs, {mem} MiB"),
        Lang::ZhCn => format!("{instances} × {cpus} CPU，{mem} MiB"),
    }
}

/// "3 of 4 instances are running. One cannot be placed yet."
pub fn waiting_sentence(lang: Lang, running: u32, wanted: u32, waiting: u32) -> String {
    let [running, wanted, waiting] = counts([running, wanted, waiting]);
    match lang {
        Lang::En if waiting == "1" => {
            format!("{running} of {wanted} instances are running. One cannot be placed yet.")
        }
        Lang::En => {
            format!("{running} of {wanted} instances are running. {waiting} cannot be placed yet.")
        }
        Lang::ZhCn => format!("{running} / {wanted} 个实例运行中，{waiting} 个暂时无法调度。"),
    }
}

/// "18 offers seen, 18 declined".
pub fn offers_seen(lang: Lang, seen: u64, declined: u64) -> String {
    match lang {
        Lang::En => format!("{} seen, {declined} declined", counted(seen, "offer")),
        Lang::ZhCn => format!("收到 {seen} 个 Offer，拒绝 {declined} 个"),
    }
}

/// Translates the reason why an offer was declined.
pub fn reject_reason(lang: Lang, reason: &str) -> String {
    let (en, zh) = match reason {
        "UnfulfilledRole" => ("no resources of its role", "没有该角色的资源"),
        "UnfulfilledConstraint" => ("does not meet a constraint", "不满足约束"),
        "NoCorrespondingReservationFound" => ("no matching reservation", "没有匹配的预留"),
        "AgentMaintenance" => ("the agent is in maintenance", "节点正在维护"),
        "InsufficientCpus" => ("too few CPUs", "CPU 不足"),
        "InsufficientMemory" => ("too little memory", "内存不足"),
        "InsufficientDisk" => ("too little disk", "磁盘不足"),
        "InsufficientGpus" => ("too few GPUs", "GPU 不足"),
        "NoDockerEngine" => ("it has no Docker engine", "没有 Docker 引擎"),
        "NoMesosContainerizer" => ("it runs only images", "只能运行镜像"),
        "AgentTooOld" => ("its version is too old", "版本过旧"),
        "NoClusterNetwork" => ("it cannot join the cluster's network", "无法加入集群网络"),
        "RemoteRegion" => ("it is in another region", "位于其他区域"),
        "InsufficientPorts" => ("lacks the ports", "没有所需的端口"),
        "DeclinedScarceResources" => {
            ("its scarce resources are kept for tasks that need them", "稀缺资源需保留")
        }
        other => return other.to_owned(),
    };
    match lang {
        Lang::En => en,
        Lang::ZhCn => zh,
    }
    .to_owned()
}

/// Short label for a placement requirement in the funnel chart of declined offers.
pub fn funnel_stage(lang: Lang, reason: &str) -> String {
    let (en, zh) = match reason {
        "UnfulfilledRole" => ("Role", "角色"),
        "UnfulfilledConstraint" => ("Constraint", "约束"),
        "NoCorrespondingReservationFound" => ("Reservation", "预留"),
        "AgentMaintenance" => ("Maintenance", "维护"),
        "InsufficientCpus" => ("CPU", "CPU"),
        "InsufficientMemory" => ("Memory", "内存"),
        "InsufficientDisk" => ("Disk", "磁盘"),
        "InsufficientGpus" => ("GPU", "GPU"),
        "InsufficientPorts" => ("Ports", "端口"),
        "DeclinedScarceResources" => ("Scarce", "稀缺资源"),
        other => return other.to_owned(),
    };
    match lang {
        Lang::En => en,
        Lang::ZhCn => zh,
    }
    .to_owned()
}

/// The amount of a resource that an instance requires, shown below a column header: "needs 64".
pub fn needs(lang: Lang, amount: &str) -> String {
    match lang {
        Lang::En => format!("needs {amount}"),
        Lang::ZhCn => format!("需要 {amount}"),
    }
}

/// The amount of a resource in an offer: "2 offered".
pub fn offered(lang: Lang, amount: &str) -> String {
    match lang {
        Lang::En => format!("{amount} offered"),
        Lang::ZhCn => format!("提供 {amount}"),
    }
}

/// Progress of an action: "1 of 3 new instances are ready".
pub fn action_progress(lang: Lang, action: &ActionRow) -> String {
    let (ready, (from, to)) = (action.ready, action.instances);
    let [arrived, ready, from, to] = counts([ready.min(to), ready, from, to]);
    match (lang, action.action.as_str()) {
        (Lang::En, "RestartApplication") => format!("{ready} of {to} new instances are ready"),
        (Lang::ZhCn, "RestartApplication") => format!("{ready} / {to} 个新实例已就绪"),
        (Lang::En, "StopApplication") => format!("{ready} of {from} instances are left"),
        (Lang::ZhCn, "StopApplication") => format!("还剩 {ready} / {from} 个实例"),
        (Lang::En, _) if from != to => {
            format!("instances {from} → {to}, {arrived} of {to} ready")
        }
        (Lang::ZhCn, _) if from != to => {
            format!("实例 {from} → {to}，{arrived} / {to} 已就绪")
        }
        (Lang::En, _) => format!("{ready} of {to} instances are ready"),
        (Lang::ZhCn, _) => format!("{ready} / {to} 个实例已就绪"),
    }
}

/// "Progress 1 / 3".
pub fn progress(lang: Lang, done: u32, steps: u32) -> String {
    match lang {
        Lang::En => format!("Progress {done} / {steps}"),
        Lang::ZhCn => format!("进度 {done} / {steps}"),
    }
}

/// "Step 2 of 3, 50% done", for screen readers.
pub fn progress_label(lang: Lang, step: u32, steps: u32, percent: u32) -> String {
    match lang {
        Lang::En => format!("Step {step} of {steps}, {percent}% done"),
        Lang::ZhCn => format!("第 {step} 步，共 {steps} 步，完成 {percent}%"),
    }
}

fn counts<const N: usize>(numbers: [u32; N]) -> [String; N] {
    numbers.map(|number| format::count(number.into()))
}

pub(super) fn counted(number: u64, word: &str) -> String {
    if number == 1 { format!("1 {word}") } else { format!("{} {word}s", format::count(number)) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn singular_and_plural_forms_follow_the_count() {
        assert_eq!(each(Lang::En, "1", "1", "32"), "1 × 1 CPU, 32 MiB");
        assert_eq!(each(Lang::En, "2", "0.5", "32"), "2 × 0.5 CPUs, 32 MiB");
        assert!(waiting_sentence(Lang::En, 0, 1, 1).contains("One cannot be placed yet"));
        assert!(waiting_sentence(Lang::En, 0, 2, 2).contains("2 cannot be placed yet"));
        assert_eq!(instances_in_brackets(Lang::En, 1_000, 2_000), "(1,000 of 2,000 instances)");
    }
}
