//! Strings for drains, maintenance and roles.

use console_data::{Period, RunningDrain, Zone};
use kit::boot::Lang;
use kit::i18n::phrases::duration;
use kit::{format, say, words};

words! {
    /// Strings for drains, maintenance and roles.
    SwitchWords {
        actions: "Actions", "操作";
        drain: "Drain", "排空";
        drain_effect: "The agent gets no new tasks, and its running tasks are moved or killed.", "该节点不再接收新任务，其上的任务将被迁移或终止。";
        drain_done: "The drain has started.", "已开始排空。";
        grace: "Maximum grace period in seconds", "最长宽限期（秒）";
        grace_hint: "How long a task may take to stop. If empty, each task keeps its own grace period.", "任务停止前最多等待的时间。留空则使用各任务自己的宽限期。";
        gone_afterwards: "Mark the agent gone afterwards. This cannot be undone.", "排空后永久移除该节点（无法撤销）";
        cancel_drain: "Cancel Drain", "取消排空";
        cancel_drain_effect: "The agent gets new tasks again. Tasks that have moved or are being killed do not come back.", "该节点将重新接收任务。已迁移或正在终止的任务不会恢复。";
        deactivate: "Deactivate", "停用";
        deactivate_effect: "The agent gets no new tasks. Its existing tasks keep running.", "该节点不再接收新任务，现有任务继续运行。";
        deactivate_done: "The agent has been deactivated.", "节点已停用。";
        reactivate: "Reactivate", "重新启用";
        reactivate_effect: "The agent gets new tasks again.", "该节点将重新接收任务。";
        reactivate_done: "The agent has been reactivated.", "节点已重新启用。";
        mark_gone: "Mark Gone", "永久移除";
        mark_gone_effect: "The agent is shut down and cannot return under this ID. If it is unreachable, first make sure that its machine is off: frameworks will replace its tasks. Any persistent volumes stay on its disk, and are not offered until an agent starts there again. Their instances wait for that, unless you wipe them.", "该节点将被关闭，且不能再以此 ID 注册。如果节点已失联，请先确认机器已关机，因为框架会重建其任务。持久卷会保留在其磁盘上，该机器上的节点重新启动后才能再次使用；除非弃用这些卷，其实例会一直等待。";
        mark_gone_done: "The agent has been marked gone.", "节点已永久移除。";
        has_window: "An agent with a maintenance window cannot be drained. Cancel the window first.", "已安排维护窗口的节点无法排空，请先取消该窗口。";
        confirm: "I understand that any remaining tasks will be killed.", "我已了解剩余任务将被终止。";
        add_window: "Schedule Maintenance", "安排维护";
        add_window_effect: "Frameworks are asked to leave these machines. The machines stay up until you take them down.", "框架将收到撤离这些机器的通知。在手动下线之前，机器保持在线。";
        add_window_done: "The maintenance is scheduled.", "已安排维护。";
        cancel_window: "Cancel Window", "取消维护";
        cancel_window_effect: "The selected machines are removed from the schedule.", "所选机器将从维护计划中移除。";
        cancel_window_done: "The machines have been removed from the schedule.", "已从维护计划中移除所选机器。";
        take_down: "Take Down", "下线";
        take_down_effect: "The agents on these machines are shut down now. They cannot register until you bring the machines up.", "这些机器上的节点将立即关闭，机器重新上线前无法注册。";
        take_down_done: "The machines are down.", "机器已下线。";
        bring_up: "Bring Up", "上线";
        bring_up_effect: "This ends the maintenance of these machines. Start their agents afterwards.", "结束这些机器的维护。之后请启动其上的节点。";
        bring_up_done: "The machines are up.", "机器已上线。";
        start: "Start", "开始时间";
        hours: "Duration in hours", "时长（小时）";
        hours_hint: "If empty, the window lasts until further notice.", "留空表示不设结束时间。";
        machine: "Machine", "机器";
        machines: "Machines", "机器";
        no_machines: "There are no machines to choose from.", "没有可选的机器。";
        more_machines: "Not all machines are listed. Use the page's filter to find the others.", "未列出全部机器，可用页面上的筛选框查找其余机器。";
        window: "Window", "维护窗口";
        no_windows: "No maintenance is scheduled.", "没有维护计划。";
        scheduled: "Scheduled", "已安排";
        window_open: "Window in progress", "维护窗口内";
        window_over: "Window has ended", "窗口已结束";
        down: "Down", "已下线";
        no_agent: "No registered agent has both this host name and this IP address.", "没有主机名和 IP 地址均匹配的已注册节点。";
        answers: "Framework responses", "框架的答复";
        accepted: "Accepted", "已同意";
        declined: "Declined", "已拒绝";
        unanswered: "No response yet", "尚未答复";
        previous_month: "Previous month", "上个月";
        this_month: "Today", "今天";
        next_month: "Next month", "下个月";
        weekdays: "Mon Tue Wed Thu Fri Sat Sun", "周一 周二 周三 周四 周五 周六 周日";
        months: "January February March April May June July August September October November December", "1 2 3 4 5 6 7 8 9 10 11 12";
        columns: "Columns:", "显示列：";
        weight: "Weight", "权重";
        weight_hint: "A number above 0. The default is 1.", "须大于 0，默认为 1。";
        set_weight: "Set Weight", "设置权重";
        set_weight_effect: "When roles compete, one with twice the weight is entitled to twice the share. Running tasks are not affected.", "多个角色竞争资源时，应得份额与权重成正比。运行中的任务不受影响。";
        set_weight_done: "The weight has been saved.", "权重已保存。";
        quotas: "Quota and Reservations", "配额与预留";
        resource: "Resource", "资源";
        consumed: "Used or Reserved", "已用或已预留";
        reserved: "Reserved", "已预留";
        guarantee: "Guarantee", "保障量";
        quota_limit: "Limit", "上限";
        beyond_limit: "Beyond the limit", "已超出上限";
        reservations: "Resource Reservations", "资源预留";
        volumes: "Volumes", "存储卷";
        no_quotas: "None of these roles has a quota or reservations.", "这些角色都没有配额或预留。";
        set_quota: "Set Quota", "设置配额";
        set_quota_effect: "A guarantee is kept free for the role, and a limit is the most that it gets. This replaces its whole quota; an empty field means none. Running tasks are not affected.", "保障量是为该角色留出的资源，上限是它最多能获得的资源。保存后将替换其全部配额，留空表示不设置。运行中的任务不受影响。";
        set_quota_done: "The quota has been saved.", "配额已保存。";
        force_quota: "Save anyway, even if the cluster is too small or the role is already beyond a limit", "仍然保存，即使集群容量不足或该角色已超出上限";
        no_roles: "No roles were found.", "没有找到角色。";
        settings: "Settings", "设置";
        allowed_roles: "Allowed roles", "允许的角色";
        any_role: "Any", "不限";
        offer_timeout: "Offer timeout", "Offer 答复时限";
        removal_interval: "Shortest time between marking two agents unreachable", "将节点标记为失联的最短间隔";
        no_limit: "No limit", "不限";
    }
}

/// "2026-11-22 14:02".
fn minute(ms: u64, zone: Zone) -> String {
    format::iso(zone.local(ms))[..16].replace('T', " ")
}

/// "2026-11-22 14:00 – 2026-11-22 16:00 UTC".
pub fn period(lang: Lang, period: Period, zone: Zone) -> String {
    let start = minute(period.start_ms, zone);
    match (period.end_ms, lang) {
        (Some(end), _) => format!("{start} – {} {zone}", minute(end, zone)),
        (None, Lang::En) => format!("{start} {zone} until further notice"),
        (None, Lang::ZhCn) => format!("{start} {zone} 起，无结束时间"),
    }
}

/// "Maintenance of node1 is scheduled for 2026-12-27 06:00 UTC+8."
pub fn scheduled_notice(lang: Lang, machines: &[&str], start: &str, zone: Zone) -> String {
    let count = format::count(machines.len() as u64);
    let subject = match machines {
        [one] => (*one).to_owned(),
        _ => say!(lang, "{count} machines", "{count} 台机器"),
    };
    say!(
        lang,
        "Maintenance of {subject} is scheduled for {start} {zone}.",
        "已安排在 {start} {zone} 维护 {subject}。"
    )
}

/// Names the calendar's time zone and gives the current time in that zone.
pub fn time_zone(lang: Lang, now_ms: u64, zone: Zone) -> String {
    match lang {
        Lang::En => format!("All times are in {zone}, where it is now {}.", minute(now_ms, zone)),
        Lang::ZhCn => format!("时间均为 {zone}，当前为 {}。", minute(now_ms, zone)),
    }
}

/// "November 2026". Months count from 1.
pub fn month(lang: Lang, year: usize, month: usize) -> String {
    let name = SwitchWords::of(lang).months.split(' ').nth(month - 1).unwrap_or_default();
    match lang {
        Lang::En => format!("{name} {year}"),
        Lang::ZhCn => format!("{year} 年 {name} 月"),
    }
}

/// Describes a drain in progress, for example "3 tasks left · deadline 2026-11-22 14:12 UTC", followed by the drain's
/// settings.
pub fn draining(lang: Lang, tasks: u64, drain: RunningDrain, zone: Zone) -> String {
    let deadline = minute(drain.deadline_ms, zone);
    let grace = drain.max_grace_ms.map(|ms| duration(lang, ms));
    let noun = if tasks == 1 { "task" } else { "tasks" };
    let parts = match lang {
        Lang::En => [
            Some(format!("{tasks} {noun} left · deadline {deadline} {zone}")),
            grace.map(|grace| format!("grace period up to {grace}")),
            drain.mark_gone.then(|| "marked gone afterwards".to_owned()),
        ],
        Lang::ZhCn => [
            Some(format!("剩余 {tasks} 个任务 · 截止 {deadline} {zone}")),
            grace.map(|grace| format!("宽限期最长 {grace}")),
            drain.mark_gone.then(|| "排空后永久移除".to_owned()),
        ],
    };
    parts.into_iter().flatten().collect::<Vec<_>>().join(" · ")
}

/// Formats a time limit, or says that there is no limit if `ms` is `None`.
pub fn limit(lang: Lang, ms: Option<u64>) -> String {
    match ms {
        None => SwitchWords::of(lang).no_limit.to_owned(),
        Some(ms) if ms.is_multiple_of(1_000) => duration(lang, ms),
        Some(ms) => format!("{} ms", format::count(ms)),
    }
}
