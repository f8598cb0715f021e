//! UI text for the filters of a history, and for its entries that are not changes.

use console_data::HistoryKind;
use kit::boot::Lang;
use kit::{say, words};
use wire::audit::{Entry, Outcome};

words! {
    /// Strings about the history.
    HistoryWords {
        title: "History", "历史";
        kinds: "Kind of entry", "记录类型";
        all: "All", "全部";
        changes: "Changes", "变更";
        instances: "Failures and moves", "故障与迁移";
        requests: "Audit", "审计";
        none: "Nothing has been recorded yet.", "还没有记录。";
        no_match: "No entry matches your filter.", "没有符合筛选条件的记录。";
        no_match_yet: "No entry of this period matches. Older ones have not been searched yet.", "这段时间内没有匹配的记录，更早的记录尚未搜索。";
        problem: "Some entries cannot be shown:", "部分记录无法显示：";
        abridged: "Only the 30 newest failures and requests are listed here. Their filters list all.", "此处只列出最近 30 条故障和请求，选择对应的类型可查看全部。";
        older: "Older", "更早";
        newest: "Newest", "最新";
        audit: "Audit trail of the whole cluster", "整个集群的审计记录";
        version: "Stored version", "已保存的版本";
        apply: "Apply this version", "应用此版本";
        edit: "Edit this version", "编辑此版本";
        older_versions: "Older versions are in History", "旧版本见“历史”";
    }
}

/// The label of a filter.
pub fn kind(lang: Lang, kind: HistoryKind) -> &'static str {
    let words = HistoryWords::of(lang);
    [words.all, words.changes, words.instances, words.requests][kind as usize]
}

/// "Replaced on node-5."
pub fn replaced(lang: Lang, host: &str) -> String {
    say!(lang, "Replaced on {host}.", "已在 {host} 上重新启动。")
}

/// "Agent node-3 was lost."
pub fn lost(lang: Lang, host: &str) -> String {
    say!(
        lang,
        "Agent {host} was lost, and the instance with it.",
        "节点 {host} 已失联，其上的实例随之丢失。"
    )
}

/// "Moved from node-3 to node-1: drain or maintenance."
pub fn moved(lang: Lang, from: &str, to: Option<&str>) -> String {
    match to {
        Some(to) => say!(
            lang,
            "Moved from {from} to {to}: drain or maintenance.",
            "因排空或维护，从 {from} 迁移到 {to}。"
        ),
        None => {
            say!(lang, "Moved off {from}: drain or maintenance.", "因排空或维护，已迁离 {from}。")
        }
    }
}

/// What a request asked for. One that was turned away before that was known is named by its method and path.
pub fn request(lang: Lang, entry: &Entry) -> String {
    let (en, zh) = match entry.action.as_deref().unwrap_or_default() {
        "CREATE_APP" | "CREATE_GROUP" => ("Creation", "创建"),
        "UPDATE_APP" | "UPDATE_APPS" | "UPDATE_GROUP" => ("Update", "更新"),
        "SCALE_APP" | "SCALE_GROUP" => ("Scaling", "扩缩容"),
        "RESTART_APP" => ("Restart", "重启"),
        "DELETE_APP" | "DELETE_GROUP" => ("Removal", "移除"),
        "ROLL_BACK" => ("Rollback", "回滚"),
        "PAUSE_DEPLOYMENT" => ("Pause of a deployment", "暂停部署"),
        "RESUME_DEPLOYMENT" => ("Resumption of a deployment", "继续部署"),
        "PROMOTE_DEPLOYMENT" => ("Promotion", "推进升级"),
        "CANCEL_DEPLOYMENT" => ("Stop of a deployment", "停止部署"),
        "KILL_TASKS" => ("Kill of instances", "终止实例"),
        "LAUNCH_NESTED_CONTAINER_SESSION" => ("Terminal or command", "终端或命令"),
        "RUN_CONTAINER" => ("One-off container", "一次性容器"),
        "LOOK_INTO_CONTAINER" => ("Look-up of a path", "查找路径"),
        "CONNECT_TO_CONTAINER" => ("Connect to an instance", "连接实例端口"),
        "COPY_FROM_CONTAINER" => ("Copy from an instance", "从实例复制文件"),
        "COPY_TO_CONTAINER" => ("Copy to an instance", "向实例复制文件"),
        "KILL_NESTED_CONTAINER" | "KILL_CONTAINER" => ("Signal to a command", "向命令发送信号"),
        "SET_STRATEGY" => ("Change of strategy", "更改策略"),
        "SET_DOMAIN" => ("New or changed domain", "添加或更改域名"),
        "REMOVE_DOMAIN" => ("Removal of a domain", "移除域名"),
        "CREATE_JOB" => ("New job", "新建作业"),
        "UPDATE_JOB" => ("Change of a job", "更改作业"),
        "DELETE_JOB" => ("Removal of a job", "删除作业"),
        "RUN_JOB" => ("Run of a job", "运行作业"),
        "STOP_JOB" => ("Stop of a job", "停止作业"),
        "RESET_DELAY" => ("Reset of the delay", "重置延迟"),
        "IMPORT_VOLUME" => ("Import into a volume", "导入卷"),
        "EXPORT_VOLUME" => ("Export of a volume", "导出卷"),
        "WIPE_VOLUME" => ("Wipe of a volume", "弃用卷"),
        "GIVE_VOLUME" => ("Handover of a volume", "移交卷"),
        "SNAPSHOT_VOLUME" => ("Snapshot of a volume", "创建卷快照"),
        "RESTORE_VOLUME" => ("Restore of a volume", "恢复卷"),
        "MOVE_VOLUME" => ("Move of a volume", "迁移卷"),
        "CANCEL_TRANSFER" => ("Stop of a move or restore", "取消迁移或恢复"),
        "EXPORT_SNAPSHOT_KEY" => ("Export of the snapshot key", "导出快照密钥"),
        "SET_PROTECTION" => ("Change of the snapshot schedule", "更改快照计划"),
        "RELEASE_MACHINE" => ("Release of its machine", "解除与机器的绑定"),
        "DELETE_VOLUME" => ("Deletion of a volume", "删除卷"),
        "SET_SECRET" => ("Change of a secret", "设置密钥"),
        "REMOVE_SECRET" => ("Removal of a secret", "删除密钥"),
        _ if entry.request.contains(wire::content::PATH)
            && !entry.request.starts_with("DELETE") =>
        {
            ("Upload of an image or of files", "上传镜像或文件")
        }
        _ => return entry.request.clone(),
    };
    let deed = if lang == Lang::En { en } else { zh };
    // The subject of a request about a domain is its app, so only the path has the name.
    match entry.request.split_once("/ekiden/v1/domains/") {
        Some((_, name)) => say!(lang, "{deed}: {name}", "{deed}：{name}"),
        None => deed.to_owned(),
    }
}

/// How a request ended.
pub fn outcome(lang: Lang, outcome: Outcome) -> String {
    match outcome {
        Outcome::Done => say!(lang, "Done", "已完成"),
        Outcome::Refused => say!(lang, "Not allowed", "无权限"),
        Outcome::Failed => say!(lang, "Not accepted", "未被接受"),
        Outcome::Unknown => say!(lang, "Outcome unknown", "结果未知"),
    }
}
