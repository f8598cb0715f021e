//! Strings for the snapshots, moves and restores of volumes.

use kit::boot::Lang;
use kit::i18n::attention::roughly;
use kit::i18n::phrases::duration;
use kit::{say, words};
use wire::volumes::{Activity, Doubt, LEASE_SECONDS, Snapshot, Step, Transfer, Volume};

words! {
    /// Strings for the snapshots, moves and restores of volumes.
    CopyWords {
        snapshot: "Snapshot", "快照";
        snapshots: "Snapshots", "快照";
        last_snapshot: "Last snapshot", "最近快照";
        copies_on: "Copies on", "副本位置";
        added: "Added", "新增数据";
        taken_by: "Taken by", "创建者";
        none: "None", "无";
        no_copy: "No copy", "没有副本";
        offsite: "off-site", "异地";
        overdue: "Overdue", "已逾期";
        no_answer: "Does not answer", "没有响应";
        holds_agent: "Holds up its drain", "正在阻碍排空";
        no_snapshot: "There is no snapshot yet.", "还没有快照。";
        thinning: "Kept are the newest 5, the newest 10 taken by hand, and the newest of each of the last 24 hours, 7 days and 4 weeks that have one.", "保留规则：最新的 5 个、最新的 10 个手动快照，以及最近有快照的 24 个小时、7 天和 4 周中各自最新的一个。";
        take: "Take snapshot", "创建快照";
        taking: "Taking a snapshot…", "正在创建快照…";
        verify: "Verify", "校验";
        verifying: "Reading all snapshots…", "正在读取所有快照…";
        checked: "Last checked", "上次校验";
        accept: "Accept…", "接受…";
        accept_title: "Accept Older Data", "接受较旧的数据";
        accept_help: "The instance starts on this volume, and so without the newer writes. If those turn up later, they are kept aside.", "实例将使用此卷启动，不包含较新的写入。若这些数据日后出现，会另行保留。";
        accepted: "The instance goes on with this data.", "实例将使用这些数据继续运行。";
        restore_after: "Before that, wait for the machine", "自动恢复前等待机器的时间";
        at_once: "Only until its lease has ended", "仅等到租约结束";
        max_loss: "Most writes that this may lose", "自动恢复最多可丢失的写入时长";
        max_loss_help: "If the latest snapshot is older, a person decides.", "若最近的快照更旧，则由人工决定。";
        no_limit: "No limit", "不限";
        cancel_move: "Cancel move", "取消迁移";
        cancel_restore: "Cancel restore", "取消恢复";
        cancelled: "Cancelled. The instance keeps its present data.", "已取消，实例继续使用现有数据。";
        any_agent: "Any that has room", "任何有空间的节点";
        to_agent: "To the agent (optional)", "目标节点（可选）";
        move_: "Move…", "迁移…";
        move_title: "Move Volume", "迁移卷";
        move_help: "The data is copied while the instance runs. Then the instance stops, the rest is copied, and it starts on the other agent, with a new address. Nothing is lost, and the old volume is kept for a while.", "先在实例运行时复制数据，然后停止实例、复制剩余部分，再在另一个节点上以新地址启动。数据不会丢失，旧卷会保留一段时间。";
        moving: "Moving the volume.", "正在迁移该卷。";
        restore: "Restore…", "恢复…";
        restore_title: "Restore Snapshot", "恢复快照";
        restore_loses: "What was written after this snapshot is not in the restored data.", "该快照之后写入的内容不在恢复的数据中。";
        restore_where: "Restore it", "恢复到";
        in_place: "In place", "原实例";
        in_place_help: "The instance runs during the copy, and then restarts with the restored data. Its present data is kept until you delete it.", "复制期间实例继续运行，随后使用恢复的数据重启。现有数据会保留至手动删除。";
        in_place_lost: "The instance starts on another agent. If the lost machine returns, its data is kept aside.", "实例将在另一个节点上启动。若失联的机器恢复，其上的数据会另行保留。";
        other_app: "Into another application", "另一个应用";
        other_app_help: "One that does not exist is created as a copy with 0 instances; scale it up to run it. If all instances have data already, the result is a kept volume that you can give.", "若应用不存在，会复制出一个实例数为 0 的应用，扩容后即可运行。若其所有实例都已有数据，结果将是一个保留的卷，可再交给应用。";
        restore_agent: "By default, a restore in place stays on its agent unless that is lost. Otherwise any agent with room is taken.", "默认情况下，恢复到原实例时仍使用原节点（失联时除外），其他情况使用任何有空间的节点。";
        bad_app: "Enter the id of an application, such as /shop/db.", "请输入应用 ID，例如 /shop/db。";
        confirm_off: "Confirm that the machine is off. Nothing was restored.", "请确认该机器已关机。未执行恢复。";
        restoring: "Restoring the snapshot.", "正在恢复快照。";
        automatic: "When it has changed", "有变更时";
        automatic_help: "By default, a volume is copied within a minute of its first write, and then every 15 minutes if it has changed.", "默认情况下，卷在首次写入后一分钟内被复制，之后如有变更则每 15 分钟复制一次。";
        own_agent: "Only on its own agent", "仅在本节点";
        not_copied: "No automatic snapshots", "没有自动快照";
        edit_schedule: "Edit schedule…", "编辑计划…";
        protect_title: "Set Schedule", "设置快照计划";
        protect_help: "This applies to all its volumes, and restarts nothing.", "此设置适用于该应用的所有卷，不会重启任何实例。";
        by_hand_only: "By hand only", "仅手动";
        copies: "Copies on other agents", "其他节点上的副本数";
        keep_offsite: "A copy off-site", "异地副本";
        if_possible: "If the cluster has a repository", "集群有异地仓库时";
        always: "Always", "始终";
        never: "Never", "从不";
        offsite_help: "Choose Always if only the agents have a --snapshot_repository.", "若只有节点设置了 --snapshot_repository，请选择“始终”。";
        pause: "Longest pause, in seconds", "最长暂停时间（秒）";
        pause_help: "A snapshot pauses the instance briefly, and fails if that would take longer. Without a schedule, the limit is one second.", "创建快照时实例会短暂暂停；若需要更久，快照将失败。没有定时计划时，上限为一秒。";
        move_on_drain: "Move on drain", "排空时迁移";
        move_on_drain_help: "An instance moves with its data when its agent is drained. Otherwise it holds the agent until the drain's deadline.", "节点排空时，实例连同数据一起迁移。否则它会占住节点，直到排空期限。";
        restore_on_loss: "Restore by itself when the machine is lost", "机器失联时自动恢复";
        bad_pause: "The longest pause must be 1 to 600 seconds.", "最长暂停时间必须在 1 到 600 秒之间。";
        needs_place: "A snapshot needs a place: at least one other agent, or off-site.", "快照需要存放位置：至少一个其他节点，或异地仓库。";
        needs_schedule: "To restore by itself, the application needs snapshots on a schedule.", "要自动恢复，必须设置定时快照。";
        protected: "Saved the schedule.", "已保存快照计划。";
    }
}

/// "Every 6 h"
pub fn every(lang: Lang, seconds: u32) -> String {
    let time = match seconds {
        86_400 => return say!(lang, "Every day", "每天"),
        3_600 => return say!(lang, "Every hour", "每小时"),
        _ if seconds.is_multiple_of(86_400) => roughly(lang, u64::from(seconds) * 1_000),
        _ => duration(lang, u64::from(seconds) * 1_000),
    };
    say!(lang, "Every {time}", "每 {time}")
}

pub fn taken_by(lang: Lang, snapshot: &Snapshot) -> String {
    match &snapshot.user {
        Some(user) => user.clone(),
        None if snapshot.is_manual => say!(lang, "By hand", "手动"),
        None => say!(lang, "Automatic", "自动"),
    }
}

/// "Move: copying, 64 %"
pub fn progress(lang: Lang, transfer: &Transfer, volume: &Volume) -> String {
    let (app, own_app) = (&transfer.app, volume.path.as_ref().unwrap_or(&volume.app));
    let what = match transfer.snapshot {
        None if transfer.is_import => say!(lang, "Import", "导入"),
        None => say!(lang, "Move", "迁移"),
        Some(_) if app == own_app => say!(lang, "Restore", "恢复"),
        Some(_) => say!(lang, "Restore into {app}", "恢复到 {app}"),
    };
    let step = match transfer.step {
        Step::Placing => say!(lang, "looking for room", "正在寻找空间"),
        Step::Copying => say!(lang, "copying", "正在复制"),
        Step::Stopping => say!(lang, "stopping the instance", "正在停止实例"),
        Step::Finishing => say!(lang, "copying the rest", "正在复制剩余部分"),
    };
    let percent = transfer.percent.map(|it| say!(lang, ", {it} %", "，{it}%")).unwrap_or_default();
    say!(lang, "{what}: {step}{percent}", "{what}：{step}{percent}")
}

pub fn failed(lang: Lang, activity: Activity) -> String {
    match activity {
        Activity::Snapshot => say!(lang, "Snapshot failed", "快照失败"),
        Activity::Thinning => say!(lang, "Thinning failed", "清理快照失败"),
        Activity::Move => say!(lang, "Move failed", "迁移失败"),
        Activity::Restore => say!(lang, "Restore failed", "恢复失败"),
        Activity::Lease => say!(lang, "Lease failed", "租约失败"),
        Activity::Check => say!(lang, "Check failed", "校验失败"),
        Activity::Listing => say!(lang, "Off-site snapshots unknown", "异地快照未知"),
    }
}

pub fn doubt(lang: Lang, doubt: Doubt) -> String {
    match doubt {
        Doubt::Unheard => say!(lang, "Not heard since the restore", "恢复备份后尚无响应"),
        Doubt::Missing => say!(lang, "Folder missing", "目录丢失"),
        Doubt::Outdated => say!(lang, "Disk outdated", "磁盘数据已过时"),
        Doubt::Superseded => say!(lang, "Superseded", "已被取代"),
    }
}

/// What follows a volume's name in the heading of its panel.
pub fn whose(lang: Lang, Volume { app, host, .. }: &Volume) -> String {
    say!(lang, "of {app}, on {host}", "属于 {app}，位于 {host}")
}

pub fn lost(lang: Lang, Volume { app, name, host, .. }: &Volume) -> String {
    say!(
        lang,
        "{app} has its volume {name} on {host}, which does not answer.",
        "{app} 的卷 {name} 位于 {host}，该节点没有响应。"
    )
}

pub fn machine_is_off(lang: Lang, host: &str) -> String {
    say!(lang, "{host} is switched off", "{host} 已关机")
}

pub fn two_writers(lang: Lang, host: &str) -> String {
    say!(
        lang,
        "If {host} is only cut off, the instance still runs there, and two would accept writes.",
        "若 {host} 只是网络中断，实例仍在其上运行，届时会有两个实例同时接受写入。"
    )
}

/// The price of restoring without anybody's word that the machine is off.
pub fn lease_warning(lang: Lang) -> String {
    say!(
        lang,
        "Such an instance is killed {LEASE_SECONDS} s after its agent loses the masters, so a lost quorum stops the application too. Writes since the last snapshot are lost.",
        "节点与主节点失去联系 {LEASE_SECONDS} 秒后，此类实例即被终止，因此主节点失去法定人数时应用也会停止。最近一次快照之后写入的数据会丢失。"
    )
}

/// The name of a snapshot: "2 Jan 04:43:54".
pub fn moment(lang: Lang, zone: console_data::Zone, at_ms: u64) -> String {
    let local = zone.local(at_ms);
    format!("{} {}", kit::format::day(lang, local), kit::format::clock_time(local, true))
}
