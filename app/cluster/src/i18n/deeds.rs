//! An audit entry as a sentence: "ann destroyed /big (2,000 apps)".

use kit::boot::Lang;
use kit::i18n::AccountWords;
use kit::{format, say};
use wire::audit::{Entry, Outcome};

use self::Noun::{App, Group, Other};
use crate::audit::Deed;

/// How many subjects a sentence names.
const MAX_NAMES: usize = 3;

/// What kind of thing an action concerns.
#[derive(Clone, Copy, PartialEq)]
enum Noun {
    App,
    Group,
    /// In English with its article, and in Chinese.
    Other(&'static str, &'static str),
}

const AGENT: Noun = Other("an agent", "节点");
const CERTIFICATE: Noun = Other("a certificate", "证书");
const FRAMEWORK: Noun = Other("a framework", "框架");
const JOB: Noun = Other("a job", "作业");
const JOIN_TOKEN: Noun = Other("a join token", "加入令牌");
const MACHINE: Noun = Other("a machine", "机器");
const MASTER: Noun = Other("a master", "主节点");
const ROLE: Noun = Other("a role", "角色");
const SECRET: Noun = Other("a secret", "密钥");
const USER: Noun = Other("a user", "用户");
const VOLUME: Noun = Other("a volume", "存储卷");

/// Each action, what it concerns, the past tense of its verb, and its phrase in both languages.
#[rustfmt::skip]
const PHRASES: &[(&str, Noun, &str, &str, &str)] = &[
    ("CREATE_APP", App, "created", "create {}", "创建{}"),
    ("UPDATE_APP", App, "changed", "change {}", "更改{}"),
    ("UPDATE_APPS", App, "changed", "change {}", "更改{}"),
    ("SCALE_APP", App, "scaled", "scale {}", "扩缩容{}"),
    ("RESTART_APP", App, "restarted", "restart {}", "重启{}"),
    ("DELETE_APP", App, "destroyed", "destroy {}", "销毁{}"),
    ("CREATE_GROUP", Group, "created", "create {}", "创建{}"),
    ("UPDATE_GROUP", Group, "changed", "change {}", "更改{}"),
    ("SCALE_GROUP", Group, "scaled", "scale {}", "扩缩容{}"),
    ("DELETE_GROUP", Group, "destroyed", "destroy {}", "销毁{}"),
    ("ROLL_BACK", Group, "rolled", "roll back {}", "回滚{}"),
    ("PAUSE_DEPLOYMENT", App, "paused", "pause the deployment of {}", "暂停{}的部署"),
    ("RESUME_DEPLOYMENT", App, "resumed", "resume the deployment of {}", "继续{}的部署"),
    ("PROMOTE_DEPLOYMENT", App, "promoted", "promote the upgrade of {}", "推进{}的升级"),
    ("CANCEL_DEPLOYMENT", App, "cancelled", "cancel the deployment of {}", "取消{}的部署"),
    ("KILL_TASKS", App, "killed", "kill instances of {}", "终止{}的实例"),
    ("SET_STRATEGY", App, "changed", "change the strategy of {}", "更改{}的策略"),
    ("CREATE_JOB", JOB, "created", "create {}", "创建{}"),
    ("UPDATE_JOB", JOB, "changed", "change {}", "更改{}"),
    ("DELETE_JOB", JOB, "removed", "remove {}", "删除{}"),
    ("RUN_JOB", JOB, "ran", "run {}", "运行{}"),
    ("STOP_JOB", JOB, "stopped", "stop runs of {}", "停止{}的运行"),
    ("MARK_JOB_SUCCEEDED", JOB, "marked", "mark {} as succeeded", "标记{}为成功"),
    ("CREATE_VOLUME", App, "created", "create the volume {}", "创建卷{}"),
    ("KEEP_FOLDER", App, "changed", "keep the files in a folder of {} at each deploy", "部署时保留{}的文件夹中的文件"),
    ("SYNC_FOLDER", App, "changed", "let deploys change a folder of {}", "允许部署更改{}的文件夹"),
    ("OVERWRITE_FOLDER", App, "changed", "overwrite files in a folder of {}", "覆盖{}的文件夹中的文件"),
    ("IMPORT_VOLUME", App, "imported", "import files into a volume of {}", "向{}的卷导入文件"),
    ("EXPORT_VOLUME", App, "exported", "export a volume of {}", "导出{}的卷"),
    ("WIPE_VOLUME", App, "wiped", "wipe a volume of {}", "弃用{}的卷"),
    ("GIVE_VOLUME", App, "handed", "hand over a volume of {}", "移交{}的卷"),
    ("DELETE_VOLUME", App, "deleted", "delete a volume of {}", "删除{}的卷"),
    ("SNAPSHOT_VOLUME", App, "took", "take a snapshot of {}", "为{}创建快照"),
    ("RESTORE_VOLUME", App, "restored", "restore a snapshot of {}", "恢复{}的快照"),
    ("MOVE_VOLUME", App, "moved", "move a volume of {}", "迁移{}的卷"),
    ("CANCEL_TRANSFER", App, "cancelled", "cancel a move or restore of {}", "取消{}的迁移或恢复"),
    ("EXPORT_SNAPSHOT_KEY", App, "exported", "export the snapshot key of {}", "导出{}的快照密钥"),
    ("RELEASE_MACHINE", App, "released", "release the machine of {}", "解除{}与机器的绑定"),
    ("SET_PROTECTION", App, "changed", "change the snapshot schedule of {}", "更改{}的快照计划"),
    ("RESET_DELAY", App, "reset", "reset the delay of {}", "重置{}的延迟"),
    ("LAUNCH_NESTED_CONTAINER_SESSION", App, "opened", "open a terminal or command in {}", "在{}中打开终端或运行命令"),
    ("RUN_CONTAINER", App, "ran", "run a one-off container of {}", "运行{}的一次性容器"),
    ("ATTACH_TO_CONTAINER", App, "attached", "attach to {}", "连接到{}"),
    ("LOOK_INTO_CONTAINER", App, "looked", "look up a path in {}", "在{}中查找路径"),
    ("CONNECT_TO_CONTAINER", App, "connected", "connect to a port of {}", "连接{}的端口"),
    ("COPY_FROM_CONTAINER", App, "copied", "copy files from {}", "从{}复制文件"),
    ("COPY_TO_CONTAINER", App, "copied", "copy files to {}", "向{}复制文件"),
    ("KILL_NESTED_CONTAINER", App, "signalled", "signal a command in {}", "向{}中的命令发送信号"),
    ("KILL_CONTAINER", App, "signalled", "signal a command in {}", "向{}中的命令发送信号"),
    ("SET_SECRET", SECRET, "set", "set {}", "设置{}"),
    ("REMOVE_SECRET", SECRET, "deleted", "delete {}", "删除{}"),
    ("SET_CERTIFICATE", CERTIFICATE, "stored", "store {}", "保存{}"),
    ("REMOVE_CERTIFICATE", CERTIFICATE, "deleted", "delete {}", "删除{}"),
    ("SET_WEBHOOK", App, "added", "add a webhook", "添加 Webhook"),
    ("REMOVE_WEBHOOK", App, "removed", "remove a webhook", "删除 Webhook"),
    ("ABDICATE", App, "made", "make Marathon's leader step down", "让 Marathon 的主节点退位"),
    ("SET_DOMAIN", App, "set", "set a domain of {}", "设置{}的域名"),
    ("REMOVE_DOMAIN", App, "removed", "remove a domain of {}", "移除{}的域名"),
    ("SET_DOMAIN_SETTINGS", CERTIFICATE, "changed", "change the settings of domains", "更改域名设置"),
    ("ENCRYPT_NETWORK", Group, "encrypted", "encrypt the cluster's network", "加密集群网络"),
    ("DECRYPT_NETWORK", Group, "decrypted", "stop encrypting the cluster's network", "停止加密集群网络"),
    ("ISOLATE_NETWORK", Group, "closed", "close projects to each other", "将各项目彼此隔离"),
    ("OPEN_NETWORK", Group, "opened", "open projects to each other", "取消各项目之间的隔离"),
    ("SIGN_IN", USER, "signed", "sign in", "登录"),
    ("ADD_SIGN_IN_CODE", USER, "made", "make a code for signing in", "生成登录验证码"),
    ("ADOPT_REVOCATIONS", USER, "brought", "bring back the revocations that an agent has kept", "恢复节点保存的吊销记录"),
    ("SIGN_OUT", USER, "signed", "sign out", "退出登录"),
    ("ADD_USER", USER, "added", "add {}", "添加{}"),
    ("REMOVE_USER", USER, "removed", "remove {}", "删除{}"),
    ("OPEN_CLUSTER", USER, "opened", "open the cluster to everybody by removing {}", "删除{}并向所有人开放集群"),
    ("SET_ROLE", USER, "gave", "give a new role to {}", "授予新角色给{}"),
    ("SET_PASSWORD", USER, "changed", "change the password of {}", "修改{}的密码"),
    ("ADD_TOKEN", USER, "created", "create a token for {}", "为{}创建令牌"),
    ("REVOKE_TOKEN", USER, "revoked", "revoke a token of {}", "吊销{}的令牌"),
    ("DRAIN_AGENT", AGENT, "began", "begin to drain {}", "开始排空{}"),
    ("DRAIN_AGENT with mark_gone", AGENT, "began", "begin to drain and remove {}", "开始排空并移除{}"),
    ("CANCEL_DRAIN", AGENT, "cancelled", "cancel the drain of {}", "取消排空{}"),
    ("DEACTIVATE_AGENT", AGENT, "deactivated", "deactivate {}", "停用{}"),
    ("REACTIVATE_AGENT", AGENT, "reactivated", "reactivate {}", "重新启用{}"),
    ("MARK_AGENT_GONE", AGENT, "marked", "mark {} as gone", "永久移除{}"),
    ("UPDATE_MAINTENANCE_SCHEDULE", MACHINE, "replaced", "replace the maintenance schedule", "替换维护计划"),
    ("ADD_MAINTENANCE_WINDOW", MACHINE, "scheduled", "schedule maintenance of {}", "安排{}的维护"),
    ("CANCEL_MAINTENANCE", MACHINE, "cancelled", "cancel the maintenance of {}", "取消{}的维护"),
    ("START_MAINTENANCE", MACHINE, "took", "take down {}", "下线{}"),
    ("STOP_MAINTENANCE", MACHINE, "brought", "bring up {}", "上线{}"),
    ("UPDATE_WEIGHTS", ROLE, "set", "set the weight of {}", "设置{}的权重"),
    ("UPDATE_QUOTA", ROLE, "changed", "change the quota of {}", "更改{}的配额"),
    ("SET_QUOTA", ROLE, "set", "set the quota of {}", "设置{}的配额"),
    ("REMOVE_QUOTA", ROLE, "removed", "remove the quota of {}", "删除{}的配额"),
    ("RESERVE_RESOURCES", ROLE, "reserved", "reserve resources for {}", "为{}预留资源"),
    ("UNRESERVE_RESOURCES", ROLE, "removed", "remove a reservation of {}", "取消{}的预留"),
    ("CREATE_VOLUMES", VOLUME, "created", "create {}", "创建{}"),
    ("DESTROY_VOLUMES", VOLUME, "destroyed", "destroy {}", "销毁{}"),
    ("ACCEPT with DESTROY", VOLUME, "sent", "send a framework's request to destroy {}", "通过框架请求销毁{}"),
    ("GROW_VOLUME", VOLUME, "enlarged", "enlarge {}", "扩大{}"),
    ("SHRINK_VOLUME", VOLUME, "shrank", "shrink {}", "缩小{}"),
    ("AUTHENTICATE", FRAMEWORK, "authenticated", "authenticate {}", "认证{}"),
    ("SUBSCRIBE", FRAMEWORK, "connected", "connect {}", "连接{}"),
    ("UPDATE_FRAMEWORK", FRAMEWORK, "changed", "change {}", "更改{}"),
    ("TEARDOWN", FRAMEWORK, "tore", "tear down {}", "注销{}"),
    ("ADD_JOIN_TOKEN", JOIN_TOKEN, "created", "create {}", "创建{}"),
    ("REVOKE_JOIN_TOKEN", JOIN_TOKEN, "revoked", "revoke {}", "吊销{}"),
    ("ADD_MACHINE", MACHINE, "added", "add {}", "添加{}"),
    ("REMOVE_MACHINE", MACHINE, "removed", "remove {}", "移除{}"),
    ("RENEW_CERTIFICATE", MACHINE, "renewed", "renew the certificate of {}", "续期{}的证书"),
    ("ADD_MASTER", MASTER, "added", "add {}", "添加{}"),
    ("REPLACE_MASTER", MASTER, "replaced", "replace {}", "替换{}"),
    ("MOVE_MASTER", MASTER, "moved", "move {}", "迁移{}"),
    ("REMOVE_MASTER", MASTER, "removed", "remove {}", "移除{}"),
    ("SET_LOGGING_LEVEL", MASTER, "changed", "change the log level", "更改日志级别"),
    ("SET_OFFSITE", MASTER, "set", "set the off-site repository", "设置异地仓库"),
    ("REMOVE_OFFSITE", MASTER, "removed", "remove the off-site repository", "移除异地仓库"),
    ("BACK_UP_OFFSITE", MASTER, "made", "make an off-site backup", "创建异地备份"),
    ("END_REHEARSAL", MASTER, "confirmed", "confirm that the old cluster is gone", "确认旧集群已不存在"),
    ("DOWNLOAD_BACKUP", MASTER, "downloaded", "download a backup", "下载备份"),
];

/// Who has sent the request.
pub(crate) fn actor(lang: Lang, entry: &Entry) -> String {
    match entry.user.as_deref() {
        Some("(cluster)") => say!(lang, "The operator token", "集群令牌"),
        Some(user) => user.to_owned(),
        None => say!(lang, "Somebody", "匿名用户"),
    }
}

/// The rest of the sentence.
pub(crate) fn predicate(lang: Lang, entry: &Entry) -> String {
    let deed = Deed::of(entry);
    if deed.action == "TOO_MANY_FAILURES" {
        let count = format::count(deed.count);
        return say!(
            lang,
            "failed more often than is listed here ({count} more)",
            "另有 {count} 次失败的请求未列出"
        );
    }
    if let ("SIGN_IN", None, [name]) = (deed.action, &entry.user, &deed.names[..]) {
        return say!(lang, "tried to sign in as {name}", "尝试以 {name} 的身份登录");
    }
    let Some(&(_, noun, past, en, zh)) = PHRASES.iter().find(|it| it.0 == deed.action) else {
        let request = entry.action.as_ref().unwrap_or(&entry.request);
        return say!(lang, "sent {request}", "发送了请求 {request}");
    };
    let phrase = match entry.outcome {
        Outcome::Done => {
            let rest = en.split_once(' ').map_or("", |(_, rest)| rest);
            say!(lang, "{past} {rest}", "已{zh}")
        }
        Outcome::Refused | Outcome::Failed => say!(lang, "tried to {en}", "尝试{zh}"),
        Outcome::Unknown => say!(lang, "asked to {en}", "请求{zh}"),
    };
    let token = deed.token.as_ref().map(|label| say!(lang, ": {label}", "：{label}"));
    phrase.replace("{}", &object(lang, noun, &deed)).trim_end().to_owned()
        + &token.unwrap_or_default()
}

/// In Chinese, names have spaces around them.
fn object(lang: Lang, noun: Noun, deed: &Deed<'_>) -> String {
    let names = listed(lang, deed);
    match (noun, deed.names.first()) {
        (App, None) => say!(lang, "an application", "应用"),
        (Group, None) => say!(lang, "a group", "应用组"),
        (Other(en, zh), None) => say!(lang, "{en}", "{zh}"),
        (Group, Some(group)) if deed.count > 1 => {
            let (count, apps) =
                (format::count(deed.count - 1), if deed.count == 2 { "app" } else { "apps" });
            say!(lang, "{group} ({count} {apps})", " {group}（{count} 个应用）")
        }
        (App | Group, Some(_)) => say!(lang, "{names}", " {names} "),
        (Other(en, zh), Some(first)) => {
            let (en, plural) =
                (en.rsplit(' ').next().unwrap_or(en), if deed.count > 1 { "s" } else { "" });
            let names = with_role(lang, first).filter(|_| noun == USER).unwrap_or(names);
            say!(lang, "{en}{plural} {names}", "{zh} {names} ")
        }
    }
}

fn listed(lang: Lang, deed: &Deed<'_>) -> String {
    let shown = &deed.names[..deed.names.len().min(MAX_NAMES)];
    let names = shown.join(&say!(lang, ", ", "、"));
    match deed.count - shown.len() as u64 {
        0 => names,
        more => {
            let more = format::count(more);
            say!(lang, "{names} and {more} more", "{names} 及另外 {more} 个")
        }
    }
}

/// Translates a subject such as "dan (deployer of /shop)".
fn with_role(lang: Lang, subject: &str) -> Option<String> {
    let (name, role) = subject.strip_suffix(')')?.rsplit_once(" (").filter(|_| lang != Lang::En)?;
    let words = AccountWords::of(lang);
    Some(match role.strip_prefix("deployer of ") {
        Some(groups) => format!("{name}（{} · {groups}）", words.deployer),
        None => format!("{name}（{}）", words.role(role)),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const UUID: &str = "4b0c8e5e-6c0f-4d55-9c3a-2f0d1f5a7c10";

    fn done(action: &str, subjects: &[&str], omitted: u32) -> Entry {
        let subjects = subjects.iter().map(|it| it.replace("UUID", UUID)).collect();
        Entry {
            action: Some(action.to_owned()),
            subjects,
            omitted,
            outcome: Outcome::Done,
            ..refused("")
        }
    }

    fn refused(request: &str) -> Entry {
        let (id, at_ms, user, client_ip, action, subjects, changes, omitted, status) =
            Default::default();
        let (request, outcome) = (request.to_owned(), Outcome::Refused);
        Entry {
            id,
            at_ms,
            user,
            client_ip,
            request,
            action,
            subjects,
            changes,
            omitted,
            outcome,
            status,
        }
    }

    #[test]
    fn a_sentence_names_what_matters_and_counts_the_rest() {
        for (entry, en, zh) in [
            (
                done("DELETE_GROUP", &["/big", "/big/a"], 1_999),
                "destroyed /big (2,000 apps)",
                "已销毁 /big（2,000 个应用）",
            ),
            (
                done("RESTART_APP", &["/a", "/b", "/c", "/d"], 1),
                "restarted /a, /b, /c and 2 more",
                "已重启 /a、/b、/c 及另外 2 个",
            ),
            (
                done("KILL_TASKS", &["/a", "a.instance-UUID._app.1"], 200),
                "killed instances of /a",
                "已终止 /a 的实例",
            ),
            (
                done("MARK_AGENT_GONE", &["UUID-S1", "node-1"], 0),
                "marked agent node-1 as gone",
                "已永久移除节点 node-1",
            ),
            (
                done("ADD_USER", &["dan (deployer of /a)"], 0),
                "added user dan (deployer of /a)",
                "已添加用户 dan（部署人员 · /a）",
            ),
            (
                done("ADD_TOKEN", &["label=ci", "vic"], 0),
                "created a token for user vic: ci",
                "已为用户 vic 创建令牌：ci",
            ),
            (done("NOVELTY", &[], 0), "sent NOVELTY", "发送了请求 NOVELTY"),
        ] {
            assert_eq!([Lang::En, Lang::ZhCn].map(|lang| predicate(lang, &entry)), [en, zh]);
        }
        assert!(predicate(Lang::En, &done("DRAIN_AGENT", &["UUID-S1"], 0)).contains(UUID));
    }

    #[test]
    fn a_request_that_was_turned_away_early_is_read_from_its_path() {
        for (request, sentence) in [
            ("POST /v2/apps", "tried to create an application"),
            ("DELETE /v2/apps//shop/web/?force=true", "tried to destroy /shop/web"),
            ("DELETE /v2/apps/web/tasks/web.1", "tried to kill instances of /web"),
            ("POST /v2/apps/a%2Fb/restart", "tried to restart /a/b"),
            ("PUT /ekiden/v1/users/ann/role", "tried to give a new role to user ann"),
            ("PUT /ekiden/v1/protection/db", "tried to change the snapshot schedule of /db"),
            ("POST /api/v1", "sent POST /api/v1"),
        ] {
            assert_eq!(predicate(Lang::En, &refused(request)), sentence);
        }
    }
}
