//! What needs attention about an app's data.

use wire::attention::Shortage;
use wire::volumes::{Activity, Doubt};

use super::{amount, lacking, roughly, shortage};
use crate::Lang;
use crate::format::{iso, mebibytes};

pub(super) fn nearly_full(lang: Lang, host: &str, size: f64) -> String {
    let size = mebibytes(size);
    say!(
        lang,
        "It has {size} on {host}. Beyond that, it takes disk that others count on.",
        "它在 {host} 上预留了 {size}，超出后会占用其他应用的磁盘。"
    )
}

pub(super) fn paused(lang: Lang, host: &str, size: f64) -> String {
    let size = mebibytes(size);
    say!(
        lang,
        "It has {size} on {host}, and has grown into the room of other volumes. It goes on once it is larger, or that disk has more room.",
        "它在 {host} 上预留了 {size}，现已占用其他卷的空间。扩大该卷或腾出磁盘空间后，它会继续运行。"
    )
}

/// The warning about a writable `hostPath`, with its cures.
pub fn may_leave(lang: Lang, path: &str) -> String {
    say!(
        lang,
        "What it writes to {path} stays behind if it restarts on another agent. Create it with a persistent volume instead, or pin it with the constraint hostname:IS:NAME. If all agents share that folder, add the label EKIDEN_MAY_MOVE=true.",
        "若在其他节点上重启，写入 {path} 的数据不会跟随。请改用持久卷创建该应用，或用约束 hostname:IS:主机名 固定节点。若所有节点共享该目录，请添加标签 EKIDEN_MAY_MOVE=true。"
    )
}

pub(super) fn holds_agent(lang: Lang, apps: &str, left: &str) -> String {
    say!(
        lang,
        "It has the data of {apps}, which holds it until moved. What is left is killed in {left}, and waits until the agent is active again.",
        "{apps} 的数据在该节点上，迁移之前会占住该节点。剩余任务将在 {left}后被终止，并等待节点重新启用。"
    )
}

pub(super) fn failed(lang: Lang, of: Activity, host: &str) -> String {
    let what = match of {
        Activity::Snapshot => say!(lang, "take a snapshot", "创建快照"),
        Activity::Thinning => say!(lang, "delete old snapshots", "删除旧快照"),
        Activity::Move => say!(lang, "move", "迁移"),
        Activity::Restore => say!(lang, "restore a snapshot", "恢复快照"),
        Activity::Lease => say!(lang, "get its lease", "获得租约"),
        Activity::Check | Activity::Listing => say!(lang, "read its snapshots", "读取快照"),
    };
    say!(lang, "could not {what} (volume on {host})", "未能{what}（卷位于 {host}）")
}

pub(super) fn latest(lang: Lang, snapshot_ms: Option<u64>, now_ms: u64) -> String {
    match snapshot_ms.map(|at| roughly(lang, now_ms.saturating_sub(at))) {
        Some(age) => say!(lang, "The latest snapshot is {age} old.", "最近的快照创建于 {age}前。"),
        None => say!(lang, "There is no snapshot.", "没有快照。"),
    }
}

/// What can be done about a volume whose machine is lost.
pub fn after_loss(lang: Lang, snapshot_ms: Option<u64>, now_ms: u64) -> String {
    let latest = latest(lang, snapshot_ms, now_ms);
    match snapshot_ms {
        Some(_) => say!(
            lang,
            "{latest} Bring the agent back, or restore that snapshot elsewhere and lose what was written since.",
            "{latest}请恢复该节点，或在别处恢复快照，但此后写入的数据会丢失。"
        ),
        None => say!(
            lang,
            "{latest} Bring the agent back, or wipe the volume to go on without this data.",
            "{latest}请恢复该节点，或弃用此卷，放弃这些数据继续运行。"
        ),
    }
}

/// The same, once the machine has joined again without its volumes.
pub fn after_reinstallation(lang: Lang, snapshot_ms: Option<u64>, now_ms: u64) -> String {
    let latest = latest(lang, snapshot_ms, now_ms);
    match snapshot_ms {
        Some(_) => say!(
            lang,
            "{latest} Put the agent's earlier folder `volumes` back and restart it, or restore that snapshot and lose what was written since.",
            "{latest}请放回该节点原来的 `volumes` 目录并重启节点，或恢复快照，但此后写入的数据会丢失。"
        ),
        None => say!(
            lang,
            "{latest} Put the agent's earlier folder `volumes` back and restart it, or wipe the volume to go on without this data.",
            "{latest}请放回该节点原来的 `volumes` 目录并重启节点，或弃用此卷，放弃这些数据继续运行。"
        ),
    }
}

/// Why no instance may start on a volume, with the cures.
pub fn doubted(lang: Lang, doubt: Doubt) -> String {
    match doubt {
        Doubt::Unheard => say!(
            lang,
            "The masters were restored, and wait to hear from all agents and the repositories, since any may have newer data. Start the absent agents or mark them gone, or accept the volume as it is.",
            "主节点已从备份恢复，正在等待所有节点和仓库的响应，因为其中任何一个都可能有更新的数据。请启动缺席的节点或将其标记为永久移除，也可以直接接受该卷。"
        ),
        Doubt::Missing => say!(
            lang,
            "The volume's folder cannot be found. Mount its disk, restore a snapshot, or wipe the volume to go on without this data.",
            "找不到卷的目录。请挂载其磁盘、恢复快照，或弃用此卷，放弃这些数据继续运行。"
        ),
        Doubt::Outdated | Doubt::Superseded => say!(
            lang,
            "Newer data has existed. Bring back its disk or agent, deploy the definition that mounts it, restore a snapshot, or accept the older data.",
            "曾有更新的数据。请找回其磁盘或节点、部署挂载它的定义、恢复快照，或接受较旧的数据。"
        ),
    }
}

pub(super) fn left_over(lang: Lang, volume: Option<&str>, period: Option<(u64, u64)>) -> String {
    let Some(volume) = volume.and_then(|it| it.split('-').next()) else {
        return say!(
            lang,
            "That agent has a second copy of the volume, which may have writes that the first lacks. If the first is lost, accept the second.",
            "该节点上有此卷的另一份副本，可能包含独有的写入。若原卷已丢失，请接受此副本。"
        );
    };
    let writes = match period.map(|(from, to)| (iso(from), iso(to))) {
        Some((from, to)) => {
            say!(lang, "Writes from {from} to {to} are", "{from} 至 {to} 写入的数据")
        }
        None => say!(lang, "Some writes may be", "部分数据可能"),
    };
    say!(
        lang,
        "{writes} only on the volume {volume}. Give it to an application, or delete it.",
        "{writes}只在卷 {volume} 上。请将其交给应用或删除。"
    )
}

pub(super) fn kept(lang: Lang, host: &str, size: f64) -> String {
    let size = mebibytes(size);
    say!(
        lang,
        "It needs disk that kept volumes take: {size} on {host}. They stay until their time is up, unless an operator deletes them.",
        "所需磁盘被保留的卷占用：{host} 上共 {size}。除非运维人员删除，它们会保留到期满。"
    )
}

pub(super) fn with_data(lang: Lang, host: &str, why: Option<&Shortage>) -> String {
    let why = match why {
        Some(Shortage::TooLittle { resource, needed, most, also, .. }) => {
            let [needed, most] = [needed, most].map(|it| amount(lang, *resource, *it));
            let (of, also) = lacking(lang, *resource, also);
            say!(
                lang,
                "It needs {needed}{of}, and can have {most} there.{also}",
                "需要 {needed}{of}，而该节点最多能提供 {most}。{also}"
            )
        }
        Some(Shortage::Constraints { constraints }) => {
            let all = constraints.join(", ");
            say!(lang, "That agent does not meet {all}.", "该节点不满足 {all}。")
        }
        Some(Shortage::PortTaken { port }) => {
            say!(lang, "Port {port} is in use there.", "端口 {port} 在该节点上已被占用。")
        }
        Some(Shortage::NoOffer) => say!(
            lang,
            "That agent takes no task now. Bring it back, or go on without its paths.",
            "该节点目前不接受任务。请恢复该节点，或放弃其上的路径继续运行。"
        ),
        Some(why) => shortage(lang, why),
        None => say!(
            lang,
            "That agent does not offer it now. Bring the agent back or end its drain. Or restore a snapshot, or wipe the volume to go on without this data.",
            "该节点目前无法提供这些数据。请恢复该节点或结束排空。也可以恢复快照，或弃用此卷，放弃这些数据继续运行。"
        ),
    };
    say!(lang, "Its data is on {host}. {why}", "其数据在 {host} 上。{why}")
}
