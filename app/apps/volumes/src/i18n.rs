//! Strings for persistent volumes.

pub mod copies;

use kit::boot::Lang;
use kit::format::{self, mebibytes};
use kit::i18n::attention::roughly;
use kit::{say, words};
use wire::volumes::{NEVER_MS, Reason, State, Volume};

use crate::api::tag;

words! {
    /// Strings for the Volumes page.
    VolumeWords {
        volume: "Volume", "卷";
        app: "Application", "应用";
        used: "Used of size", "已用 / 大小";
        in_use: "In use", "使用中";
        waiting: "Waiting", "等待中";
        suspended: "Suspended", "已停用";
        kept: "Kept", "保留中";
        deleting: "Deleting", "删除中";
        all: "All volumes", "全部卷";
        none: "No volumes yet", "还没有卷";
        none_found: "No volume matches the filter", "没有符合筛选条件的卷";
        about: "A persistent volume keeps an instance's files through restarts and upgrades. Add one under Volumes when you create an application.", "持久卷可让实例的文件在重启和升级后依然保留。创建应用时，可在“卷”中添加。";
        create: "Create Volume", "创建卷";
        path: "Group and name", "应用组和名称";
        path_help: "Such as /shop/data. Applications and jobs of /shop then mount it as data.", "例如 /shop/data。/shop 中的应用和作业可按名称 data 挂载它。";
        size: "Size (MiB)", "大小（MiB）";
        host_help: "Leave it empty for an agent with other volumes of the group, or else with the most free disk.", "留空则选择已有该应用组其他卷的节点，否则选择空闲磁盘最多的节点。";
        bad_size: "The size must be a whole number of MiB.", "大小须为以 MiB 计的正整数。";
        creating: "Reserving the disk.", "正在预留磁盘。";
        grow: "Grow…", "扩大…";
        grow_title: "Grow Volume", "扩大卷";
        removed: "Deleted the volume. Its data is kept for now.", "已删除该卷，其数据暂时保留。";
        unmounted: "Not mounted", "未挂载";
        awaited: "waits for", "等待扩至";
        idle: "Not in use", "未使用";
        unplaced: "It gets an agent when it is needed and one has room", "需要时且有节点有空间，才会分配节点";
        other_name: "As another volume", "恢复为另一个卷";
        other_name_help: "The volume is created, and this one stays as it is.", "将创建新卷，当前卷保持不变。";
        named_stay: "Named volumes stay, with their data, until you delete them under Volumes.", "命名卷及其数据会一直保留，直到您在“卷”页面将其删除。";
        wipe: "Wipe…", "弃用 Wipe…";
        wipe_title: "Wipe Volume", "弃用卷";
        give: "Give…", "交给应用…";
        give_title: "Give Volume", "把卷交给应用";
        give_help: "An instance of the application runs with this data, on the data's agent. A volume that makes way is kept, and its instance is stopped.", "该应用的一个实例将在数据所在的节点上使用这些数据。被替换的卷会保留，其实例将停止。";
        no_taker: "No application has matching persistent volumes. Create one, best with 0 instances, and come back.", "没有持久卷与之匹配的应用。请先创建一个（实例数最好为 0），再回到这里。";
        choose: "Choose an application", "请选择应用";
        delete: "Delete…", "删除…";
        delete_title: "Delete Volume", "删除卷";
        delete_help: "The files are deleted as soon as their agent answers, and so are their snapshots on other agents. They cannot be recovered.", "节点响应后文件即被删除，其他节点上的快照也会一并删除，且无法恢复。";
        wiped: "Wiped the volume. Its data is kept for now.", "已弃用该卷，其数据暂时保留。";
        deleted: "Deleting the volume.", "正在删除该卷。";
        not_confirmed: "That is not the text to confirm with. Nothing was deleted.", "确认文字不正确，未删除任何内容。";
        gone: "This volume does not exist any more.", "该卷已不存在。";
        any_are_kept: "Persistent volumes, if there are any, are kept for a while and listed under Volumes.", "如有持久卷，它们会保留一段时间，并列在“卷”页面中。";
    }
}

/// The word for the state with this name.
pub fn state(lang: Lang, name: &str) -> &'static str {
    let words = VolumeWords::of(lang);
    match name {
        "in_use" => words.in_use,
        "waiting" => words.waiting,
        "suspended" => words.suspended,
        "kept" => words.kept,
        _ => words.deleting,
    }
}

/// What comes next for a volume that is not in use.
pub fn outlook(lang: Lang, volume: &Volume, now_ms: u64) -> String {
    let (is_named, is_lost) = (volume.path.is_some(), volume.copies.is_lost);
    match volume.state {
        _ if volume.id.is_empty() => VolumeWords::of(lang).unplaced.to_owned(),
        State::Suspended if is_named => String::new(),
        State::InUse => String::new(),
        State::Waiting => say!(lang, "Its instance is not known to run", "其实例未在运行或已失联"),
        State::Suspended => say!(lang, "Returns when scaled up", "扩容后恢复使用"),
        State::Deleting => say!(lang, "Waits for its agent", "等待节点执行"),
        State::Kept { reason: Reason::Lost, .. } if is_lost => {
            say!(
                lang,
                "Restored elsewhere; kept until you delete it",
                "已在别处恢复；保留至手动删除"
            )
        }
        State::Kept { reason, until_ms, .. } => {
            let left = until_ms.unsigned_abs().saturating_sub(now_ms);
            // Just after a destruction, 7 days must not read as 6.
            let left = roughly(lang, left + left / 100);
            let reason = match reason {
                Reason::Destroyed if is_named => say!(lang, "Deleted", "已删除"),
                Reason::Destroyed => say!(lang, "Application destroyed", "应用已销毁"),
                Reason::Omitted => say!(lang, "Application removed", "应用已移除"),
                Reason::Wiped => say!(lang, "Wiped", "已弃用"),
                Reason::Replaced => say!(lang, "Replaced", "已被替换"),
                Reason::Found => say!(lang, "Found on its agent", "在节点上发现"),
                Reason::Moved => say!(lang, "Moved to another agent", "已迁移到其他节点"),
                Reason::Lost => say!(lang, "Left on a lost machine", "遗留在失联过的机器上"),
                Reason::Restored => say!(lang, "Restored from a snapshot", "从快照恢复"),
            };
            if until_ms == NEVER_MS {
                return say!(
                    lang,
                    "{reason}; kept until you delete it",
                    "{reason}；保留至手动删除"
                );
            }
            say!(lang, "{reason}; deleted in {left}", "{reason}；{left}后删除")
        }
    }
}

/// "data 3f2a91c0 on node-1, 40 MiB used"
pub fn named(lang: Lang, Volume { name, id, host, used, .. }: &Volume) -> String {
    let (tag, used) = (tag(id), used.map(mebibytes));
    let used = used.map(|it| say!(lang, ", {it} used", "，已用 {it}")).unwrap_or_default();
    say!(lang, "{name} {tag} on {host}{used}", "{host} 上的 {name} {tag}{used}")
}

/// A place that a volume can be given to.
pub fn taker(lang: Lang, app: &str, replaced: Option<&Volume>) -> String {
    let replaced = replaced.map(|it| named(lang, it));
    replaced.map_or_else(
        || app.to_owned(),
        |it| say!(lang, "{app}, in place of {it}", "{app}（替换 {it}）"),
    )
}

pub fn wipe_help(lang: Lang, keep_ms: u64) -> String {
    let time = roughly(lang, keep_ms);
    say!(
        lang,
        "Its instance ends for good. The application goes on with a suspended volume, or else with an empty one. This data is kept for {time}, and can be given back.",
        "其实例将永久结束，应用会改用已停用的卷；若没有，则使用新的空卷。这些数据会保留 {time}，期间可以交还给应用。"
    )
}

/// What wiping or deleting does to a named volume.
pub fn end_help(lang: Lang, is_wipe: bool, keep_ms: u64) -> String {
    let time = roughly(lang, keep_ms);
    let empty = is_wipe.then(|| {
        say!(
            lang,
            "All that mounts the volume restarts on an empty one. ",
            "挂载该卷的应用都将使用空卷重启。"
        )
    });
    empty.unwrap_or_default()
        + &say!(
            lang,
            "This data is kept for {time}, and can be given back.",
            "这些数据会保留 {time}，期间可以交还。"
        )
}

/// What deleting a path of a machine does.
pub fn forget_help(lang: Lang, host: &str) -> String {
    say!(
        lang,
        "The path is no longer a volume. Its files stay on {host} until you delete them there.",
        "该路径将不再是卷。其中的文件会留在 {host} 上，直到你在那里删除它们。"
    )
}

/// What destroying apps does to their volumes.
pub fn after_destroy(lang: Lang, volumes: u64, keep_ms: u64) -> String {
    let (count, time) = (format::count(volumes), roughly(lang, keep_ms));
    let plural = if volumes == 1 { "" } else { "s" };
    say!(
        lang,
        "The data in {count} persistent volume{plural} is kept for {time}, and then deleted with its snapshots on agents. Until then, you can give it to an application under Volumes.",
        "{count} 个持久卷中的数据会保留 {time}，之后连同节点上的快照一起删除。在此之前，可在“卷”页面把它交给应用。"
    )
}

pub fn given(lang: Lang, app: &str) -> String {
    say!(lang, "Gave the volume to {app}.", "已把卷交给 {app}。")
}
