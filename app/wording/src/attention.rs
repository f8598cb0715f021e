//! The sentences for what needs attention.

mod fixes;
mod shortages;
pub mod volumes;

use wire::attention::{Cause, Concern, Fix, Leader, Resource, Shortage, Subject};

pub use self::fixes::{effect, label};
pub use self::shortages::lacking;
pub use self::shortages::{named_amount, shortage};
use super::phrases::duration;
use crate::Lang;
use crate::format::{self, mebibytes};

/// An amount with its unit: "2 CPUs", "64 MiB".
pub fn amount(lang: Lang, resource: Resource, value: f64) -> String {
    let number = format::number(value);
    match resource {
        Resource::Cpus if number == "1" => say!(lang, "1 CPU", "1 个 CPU"),
        Resource::Cpus => say!(lang, "{number} CPUs", "{number} 个 CPU"),
        Resource::Mem | Resource::Disk => mebibytes(value),
    }
}

fn kept_free(lang: Lang, resource: Resource, value: f64, apps: &[String]) -> String {
    let (kept, apps) =
        (amount(lang, resource, value) + &lacking(lang, resource, &[]).0, some(lang, apps));
    say!(
        lang,
        "Its quota keeps {kept} free, so too little is left for {apps}.",
        "其配额留出了 {kept}，剩余资源不足以运行 {apps}。"
    )
}

fn instances(lang: Lang, count: u32) -> String {
    let shown = format::count(count.into());
    match count {
        1 => say!(lang, "1 instance", "1 个实例"),
        _ => say!(lang, "{shown} instances", "{shown} 个实例"),
    }
}

/// A span of time in its largest unit: "40 s", "4 min", "12 days".
pub fn roughly(lang: Lang, ms: u64) -> String {
    let (minutes, hours, days) = ((ms + 30_000) / 60_000, ms / 3_600_000, ms / 86_400_000);
    match ms {
        ..90_000 => {
            let seconds = ms.div_ceil(1_000);
            say!(lang, "{seconds} s", "{seconds} 秒")
        }
        90_000..3_600_000 => say!(lang, "{minutes} min", "{minutes} 分钟"),
        3_600_000..7_200_000 => duration(lang, ms),
        7_200_000..172_800_000 => say!(lang, "{hours} h", "{hours} 小时"),
        _ => say!(lang, "{days} days", "{days} 天"),
    }
}

/// The first few of many apps.
pub(crate) fn some(lang: Lang, apps: &[String]) -> String {
    let (named, rest) = apps.split_at(apps.len().min(3));
    let (named, rest) = (named.join(if lang == Lang::En { ", " } else { "、" }), rest.len());
    if rest == 0 {
        named
    } else {
        say!(lang, "{named} and {rest} more", "{named} 及另外 {rest} 个应用")
    }
}

/// The name with which a concern's sentence begins.
pub fn subject(lang: Lang, subject: &Subject) -> String {
    match subject {
        Subject::App { id, .. } => id.clone(),
        Subject::Job { id } => say!(lang, "Job {id}", "作业 {id}"),
        Subject::Agent { host, name: Some(name), .. } => {
            say!(lang, "Agent {name} ({host})", "节点 {name}（{host}）")
        }
        Subject::Agent { host, .. } => say!(lang, "Agent {host}", "节点 {host}"),
        Subject::Master { host, .. } => say!(lang, "Master {host}", "主节点 {host}"),
        Subject::Balancer { name } => say!(lang, "Balancer {name}", "负载均衡器 {name}"),
        Subject::Role { name } => say!(lang, "Role {name}", "角色 {name}"),
        Subject::Receiver { name } => say!(lang, "Receiver {name}", "接收方 {name}"),
        Subject::Certificate { name } => say!(lang, "Certificate {name}", "证书 {name}"),
        Subject::Token { name } => say!(lang, "Token {name}", "令牌 {name}"),
    }
}

/// The rest of that sentence: "runs out of memory at 32 MiB".
pub fn predicate(lang: Lang, cause: &Cause, now_ms: u64) -> String {
    match cause {
        Cause::OutOfMemory { limit: Some(limit) } => {
            let limit = mebibytes(*limit);
            say!(lang, "runs out of memory at {limit}", "内存不足，上限为 {limit}")
        }
        Cause::OutOfMemory { limit: None } => say!(lang, "runs out of memory", "内存不足"),
        Cause::ExitStatus { status } => {
            say!(lang, "exits with status {status}", "以状态码 {status} 退出")
        }
        Cause::Signal { signal } => {
            say!(lang, "is ended by the signal “{signal}”", "被信号“{signal}”终止")
        }
        Cause::EndedWithZero => say!(
            lang,
            "ends with status 0 and is started again",
            "以状态码 0 结束，随后又被重新启动"
        ),
        Cause::ImageNotFound { image } => {
            say!(lang, "cannot find its image {image}", "找不到镜像 {image}")
        }
        Cause::PullLimited { image } => say!(
            lang,
            "cannot pull its image {image}, since the registry's rate limit is reached",
            "无法拉取镜像 {image}，已达到镜像仓库的速率限制"
        ),
        Cause::PullFailed { image } => {
            say!(lang, "cannot pull its image {image}", "无法拉取镜像 {image}")
        }
        Cause::FetchFailed { uri } => say!(lang, "cannot fetch {uri}", "无法下载 {uri}"),
        Cause::LaunchFailed => say!(lang, "cannot be started", "无法启动"),
        Cause::Failed => say!(lang, "has failed", "运行失败"),
        Cause::CheckFailing { instances: 0, .. } => {
            say!(lang, "was killed for failing its health check", "因健康检查失败被终止")
        }
        Cause::CheckFailing { instances: count, .. } => {
            let count = instances(lang, *count);
            say!(lang, "fails its health check on {count}", "有 {count}未通过健康检查")
        }
        Cause::CheckInGrace { .. } => {
            say!(
                lang,
                "is starting, and has not passed its health check yet",
                "正在启动，尚未通过健康检查"
            )
        }
        Cause::NoPlace { instances: count, .. } => {
            let count = instances(lang, *count);
            say!(lang, "has no place for {count}", "有 {count}无处放置")
        }
        Cause::AtMaximum { .. } => say!(lang, "is held at its maximum", "已达到实例数上限"),
        Cause::LoadUnknown { .. } => {
            say!(lang, "lacks figures to scale by", "缺少扩缩容所需的数据")
        }
        Cause::Unreachable { instances: count } => {
            let count = instances(lang, *count);
            say!(lang, "has {count} on a lost agent", "有 {count}位于失联的节点上")
        }
        Cause::AgentLost { .. } | Cause::MasterDown { .. } => {
            say!(lang, "does not answer", "没有响应")
        }
        Cause::Rehearsal => {
            say!(lang, "has been restored, and only rehearses", "已从备份恢复，目前仅为演练")
        }
        Cause::BackupFailed => say!(lang, "has a problem with its backups", "的备份有问题"),
        Cause::KeptFree { .. } => say!(lang, "has an unused guarantee", "有未使用的保障量"),
        Cause::DrainStuck { .. } => say!(lang, "cannot finish its drain", "无法完成排空"),
        Cause::RolledBack { .. } => {
            say!(lang, "had its last change rolled back", "最近的更改已被自动回滚")
        }
        Cause::TimedOut => say!(lang, "has exceeded its deadline", "运行超时"),
        Cause::Missed => say!(lang, "has missed a run", "错过了一次运行"),
        Cause::Rescheduled => {
            say!(lang, "runs at other times since an upgrade", "的运行时间已随升级改变")
        }
        Cause::OutputDeleted { .. } => {
            say!(lang, "deletes old output for lack of disk", "因磁盘不足正在删除旧输出")
        }
        Cause::BalancerSilent => say!(lang, "is out of contact", "已失去联系"),
        Cause::ReceiverFailing => say!(lang, "does not get its messages", "收不到消息"),
        Cause::BalancerFailing => say!(lang, "cannot follow the apps", "无法同步应用的路由"),
        Cause::ProtectionsLost { .. } => say!(
            lang,
            "keeps protections that a restore has lost",
            "保留着恢复备份时丢失的访问限制"
        ),
        Cause::DomainBroken { domain, .. } => {
            say!(lang, "is not served properly as {domain}", "的域名 {domain} 无法正常访问")
        }
        Cause::RequestsFailing { domain, percent } => {
            say!(
                lang,
                "fails {percent} % of the requests to {domain}",
                "对 {domain} 的请求有 {percent} % 失败"
            )
        }
        Cause::CertificateExpiring { expires_ms } | Cause::TokenExpiring { expires_ms }
            if *expires_ms <= now_ms =>
        {
            say!(lang, "has expired", "已过期")
        }
        Cause::CertificateExpiring { expires_ms } | Cause::TokenExpiring { expires_ms } => {
            let left = roughly(lang, expires_ms - now_ms);
            say!(lang, "expires in {left}", "将在 {left}后过期")
        }
        Cause::VolumeNearlyFull { volume, is_paused: true, .. } => {
            say!(
                lang,
                "is paused, because its volume {volume} is full",
                "已被暂停，因为它的卷 {volume} 已满"
            )
        }
        Cause::VolumeNearlyFull { volume, used_percent, .. } => {
            say!(
                lang,
                "has used {used_percent} % of its volume {volume}",
                "的卷 {volume} 已使用 {used_percent}%"
            )
        }
        Cause::VolumeLost { host, has_new_agent: true, .. } => say!(
            lang,
            "has its data on an earlier installation of {host}",
            "的数据位于 {host} 重装之前的系统上"
        ),
        Cause::VolumeLost { host, .. } => {
            say!(
                lang,
                "has its data on {host}, which does not answer",
                "的数据位于 {host}，该节点没有响应"
            )
        }
        Cause::CopyFailed { of, host } => volumes::failed(lang, *of, host),
        Cause::VolumeDoubted { host, .. } => {
            say!(lang, "cannot use its data on {host}", "无法使用 {host} 上的数据")
        }
        Cause::VolumeLeftOver { host, .. } => {
            say!(lang, "has unused data on {host}", "在 {host} 上有未使用的数据")
        }
        Cause::SnapshotOverdue { .. } => say!(lang, "is overdue for a snapshot", "的快照已逾期"),
        Cause::Moving { host, .. } => say!(lang, "is moving away from {host}", "正在迁出 {host}"),
        Cause::MayLeaveData { .. } => {
            say!(lang, "could restart away from its data", "重启后可能找不到自己的数据")
        }
        Cause::NetworkFailing { .. } => {
            say!(lang, "has a problem with the cluster's network", "的集群网络有问题")
        }
        Cause::DiskNearlyFull { used_percent } => {
            say!(lang, "has used {used_percent} % of its disk", "的磁盘已使用 {used_percent}%")
        }
    }
}

/// A cause without its subject, for lists and for what is past: "Out of memory at 32 MiB".
pub fn brief(lang: Lang, cause: &Cause) -> String {
    match cause {
        Cause::OutOfMemory { limit: Some(limit) } if lang == Lang::En => {
            format!("Out of memory at {}", mebibytes(*limit))
        }
        Cause::OutOfMemory { limit: None } => say!(lang, "Out of memory", "内存不足"),
        Cause::ExitStatus { status } => say!(lang, "Exit status {status}", "退出状态码 {status}"),
        Cause::Signal { signal } => {
            say!(lang, "Ended by the signal “{signal}”", "被信号“{signal}”终止")
        }
        Cause::EndedWithZero => say!(lang, "Ended with status 0", "以状态码 0 结束"),
        Cause::ImageNotFound { image } => {
            say!(lang, "Image not found: {image}", "找不到镜像：{image}")
        }
        Cause::PullLimited { image } => {
            say!(lang, "Rate limit reached: {image}", "已达速率限制：{image}")
        }
        Cause::PullFailed { image } => say!(lang, "Pull failed: {image}", "拉取镜像失败：{image}"),
        Cause::FetchFailed { uri } => say!(lang, "Fetch failed: {uri}", "下载失败：{uri}"),
        Cause::LaunchFailed => say!(lang, "Could not be started", "无法启动"),
        Cause::Failed => say!(lang, "Failed", "运行失败"),
        Cause::CheckFailing { finding, .. } if finding.is_empty() => {
            say!(lang, "Failed its health check", "健康检查失败")
        }
        Cause::CheckFailing { finding, .. } => {
            say!(lang, "Failed its health check: {finding}", "健康检查失败：{finding}")
        }
        Cause::CheckInGrace { check, .. } => {
            say!(lang, "Starting: waits for {check}", "正在启动：等待 {check}")
        }
        Cause::NoPlace { why, .. } => shortage(lang, why),
        Cause::RolledBack { because } => {
            let because = rollback_reason(lang, because.as_deref());
            say!(lang, "Rolled back. {because}", "已回滚。{because}")
        }
        _ => {
            // In Chinese a predicate may begin with the particle that joins it to its subject.
            let text = predicate(lang, cause, 0);
            let mut letters = text.trim_start_matches('的').chars();
            letters.next().into_iter().flat_map(char::to_uppercase).chain(letters).collect()
        }
    }
}

fn rollback_reason(lang: Lang, because: Option<&Cause>) -> String {
    match because {
        Some(cause) => brief(lang, cause),
        None => say!(lang, "Not ready in time", "未能按时就绪"),
    }
}

/// What is known beyond the sentence, and what follows from it.
pub fn evidence(lang: Lang, concern: &Concern, now_ms: u64) -> String {
    let host = concern.task.as_ref().map_or("", |task| &task.host);
    let left = |until_ms: &u64| roughly(lang, until_ms.saturating_sub(now_ms));
    match &concern.cause {
        Cause::CheckFailing { check: Some(check), finding, .. } => {
            say!(lang, "{check} on {host}: {finding}", "{host} 上的 {check}：{finding}")
        }
        Cause::CheckFailing { finding, .. } => {
            let attempts = attempts(lang, concern, now_ms);
            say!(lang, "{attempts} The check found: {finding}", "{attempts}检查结果：{finding}")
        }
        Cause::CheckInGrace { check, finding, until_ms } => {
            let found =
                finding.as_ref().map(|it| say!(lang, ": {it}", "：{it}")).unwrap_or_default();
            let left = left(until_ms);
            say!(
                lang,
                "{check} on {host}{found}. Failures count in {left}.",
                "{host} 上的 {check}{found}。宽限期还剩 {left}。"
            )
        }
        Cause::EndedWithZero => {
            let attempts = attempts(lang, concern, now_ms);
            say!(lang, "Applications must keep running. {attempts}", "应用必须持续运行。{attempts}")
        }
        Cause::NoPlace { why, .. } => shortage(lang, why),
        Cause::Unreachable { .. } if matches!(concern.fixes[..], [Fix::SeeVolumes { .. }]) => {
            volumes::with_data(lang, host, None)
        }
        Cause::AtMaximum { needed } => {
            say!(lang, "Its load needs {needed} instances.", "其负载需要 {needed} 个实例。")
        }
        Cause::LoadUnknown { balancer: Some(name) } => {
            say!(
                lang,
                "The balancer {name} does not report them.",
                "负载均衡器 {name} 未上报数据。"
            )
        }
        Cause::LoadUnknown { .. } if matches!(concern.fixes[..], [Fix::Edit]) => {
            say!(lang, "No balancer serves it.", "没有负载均衡器为其转发流量。")
        }
        Cause::LoadUnknown { .. } => say!(lang, "Its CPU is not measured.", "未测得其 CPU 用量。"),
        Cause::Unreachable { .. } => {
            say!(
                lang,
                "{host} does not answer, and the app's unreachableStrategy waits for it.",
                "{host} 没有响应，应用的 unreachableStrategy 仍在等待它恢复。"
            )
        }
        Cause::KeptFree { resource, amount, apps, .. } => kept_free(lang, *resource, *amount, apps),
        Cause::VolumeNearlyFull { host, size, is_paused: true, .. } => {
            volumes::paused(lang, host, *size)
        }
        Cause::VolumeNearlyFull { host, size, .. } => volumes::nearly_full(lang, host, *size),
        Cause::VolumeLost { is_restoring: true, .. } => {
            say!(lang, "A snapshot is being restored.", "正在恢复快照。")
        }
        Cause::VolumeLost { snapshot_ms, has_new_agent: true, .. } => {
            volumes::after_reinstallation(lang, *snapshot_ms, now_ms)
        }
        Cause::VolumeLost { snapshot_ms, .. } => volumes::after_loss(lang, *snapshot_ms, now_ms),
        Cause::VolumeDoubted { doubt, .. } => volumes::doubted(lang, *doubt),
        Cause::VolumeLeftOver { volume, snapshot_ms, .. } => {
            volumes::left_over(lang, volume.as_deref(), snapshot_ms.zip(concern.since_ms))
        }
        Cause::SnapshotOverdue { snapshot_ms, .. } => volumes::latest(lang, *snapshot_ms, now_ms),
        Cause::Moving { to: Some(to), .. } => say!(lang, "It goes to {to}.", "目标节点为 {to}。"),
        Cause::Moving { .. } => {
            say!(lang, "It waits for an agent with room.", "正在等待有空间的节点。")
        }
        Cause::MayLeaveData { path } => volumes::may_leave(lang, path),
        Cause::DrainStuck { deadline_ms, apps, why: Some(Shortage::WithData { .. }) } => {
            volumes::holds_agent(lang, &some(lang, apps), &left(deadline_ms))
        }
        Cause::AgentLost { tasks, apps } => lost_agent(lang, *tasks, apps),
        Cause::DrainStuck { deadline_ms, apps, why } => {
            let (left, all) = (left(deadline_ms), some(lang, apps));
            match (apps.first(), why) {
                (None, _) => say!(
                    lang,
                    "Its deadline has passed, and tasks are still there.",
                    "已超过期限，但仍有任务未结束。"
                ),
                (Some(first), Some(why)) => {
                    let why = shortage(lang, why);
                    let why = if apps.len() > 1 {
                        say!(lang, "{first}: {why}", "{first}：{why}")
                    } else {
                        why
                    };
                    say!(
                        lang,
                        "No other place for {all}. {why} What is left is killed in {left}.",
                        "{all} 没有其他位置可用。{why}剩余任务将在 {left}后被终止。"
                    )
                }
                (Some(_), None) => {
                    say!(
                        lang,
                        "No replacement comes up for {all}. What is left is killed in {left}.",
                        "{all} 的替代实例无法启动。剩余任务将在 {left}后被终止。"
                    )
                }
            }
        }
        Cause::RolledBack { because } => {
            let because = rollback_reason(lang, because.as_deref());
            say!(
                lang,
                "The version before it runs. The new one: {because}.",
                "正在运行的是之前的版本。新版本：{because}。"
            )
        }
        Cause::BalancerSilent => {
            say!(
                lang,
                "It may still send traffic by old routes. Start it again; if it is gone for good, forget it.",
                "它可能仍按旧路由转发流量。请重新启动它；若已永久下线，可将其移除。"
            )
        }
        Cause::BalancerFailing => {
            say!(
                lang,
                "It sends traffic by the last routes that worked. Its log says more.",
                "它仍按最后一次有效的路由转发流量。详情见它的日志。"
            )
        }
        Cause::ProtectionsLost { names } => {
            let names = names.join(", ");
            say!(
                lang,
                "The backup lacks the password or the allowed networks of {names}. Set them again, since a new balancer would not know them.",
                "备份中缺少 {names} 的密码或允许的网络。请重新设置，否则新的负载均衡器不会知道这些限制。"
            )
        }
        Cause::DomainBroken { leg, .. } => {
            let leg = crate::domains::title(lang, *leg);
            say!(lang, "The check “{leg}” of the domain fails.", "该域名的“{leg}”检查未通过。")
        }
        Cause::RequestsFailing { .. } => say!(
            lang,
            "Visitors get a status from 500 on. The requests to the domain and the app's logs say more.",
            "访客收到了 5xx 状态码。详情见该域名的请求记录和应用日志。"
        ),
        Cause::TokenExpiring { .. } => say!(
            lang,
            "Whatever uses it will be refused. Give that a new token, and revoke this one.",
            "使用它的程序将被拒绝。请换用新令牌，并吊销此令牌。"
        ),
        Cause::CertificateExpiring { .. } => {
            say!(
                lang,
                "Browsers refuse a host whose certificate has expired. Renew or replace it.",
                "证书过期后，浏览器将拒绝访问该主机。请续期或更换证书。"
            )
        }
        Cause::Rescheduled => say!(
            lang,
            "The rules for a day with a weekday and for a start's offset were corrected. Check its next runs, and save or deploy it again.",
            "日期与星期的组合规则及起始时间的时区规则已更正。请核对接下来的运行时间，然后重新保存或部署。"
        ),
        Cause::OutputDeleted { task } => {
            say!(lang, "The task {task} has written the most.", "任务 {task} 的输出最多。")
        }
        Cause::ReceiverFailing => concern.raw.clone().unwrap_or_default(),
        Cause::NetworkFailing { reason } => reason.clone(),
        Cause::DiskNearlyFull { .. } if matches!(concern.subject, Subject::Master { .. }) => {
            say!(
                lang,
                "A leader with a full disk refuses changes. Free some space there.",
                "Leader 的磁盘写满后将拒绝更改。请在该机器上释放空间。"
            )
        }
        Cause::DiskNearlyFull { .. } if let Some(task) = &concern.raw => {
            say!(
                lang,
                "Free some space there. The task {task} has the largest sandbox.",
                "请在该机器上释放空间。任务 {task} 的沙箱最大。"
            )
        }
        Cause::DiskNearlyFull { .. } => {
            say!(
                lang,
                "An agent with a full disk starts no tasks. Free some space there.",
                "节点的磁盘写满后将无法启动任务。请在该机器上释放空间。"
            )
        }
        Cause::MasterDown { in_service, needed } => {
            say!(
                lang,
                "Masters in service: {in_service}; the cluster needs {needed}. Start it again on its machine.",
                "正常的主节点有 {in_service} 个，集群至少需要 {needed} 个。请在该机器上重新启动它。"
            )
        }
        Cause::Rehearsal => say!(
            lang,
            "`ekiden volume restore --all` brings back lost volumes. Jobs, webhooks, external volumes and off-site backups wait until you confirm that the old cluster is gone.",
            "`ekiden volume restore --all` 可恢复丢失的存储卷。在你确认旧集群已不存在之前，作业、Webhook、外部卷和异地备份均暂停。"
        ),
        // These sentences name no reason, so the beginning of the message has to.
        Cause::LaunchFailed | Cause::Failed | Cause::CopyFailed { .. } | Cause::BackupFailed => {
            let message =
                concern.raw.as_deref().and_then(|raw| raw.lines().next()).unwrap_or_default();
            let message = message.trim_start_matches("Failed to launch container: ");
            let attempts = attempts(lang, concern, now_ms);
            format!("{attempts} {}", format::clipped(message, 160)).trim().to_owned()
        }
        _ => attempts(lang, concern, now_ms),
    }
}

fn lost_agent(lang: Lang, tasks: usize, short: &[String]) -> String {
    let had = match tasks {
        0 => return say!(lang, "No task is known to be on it.", "其上没有已知的任务。"),
        1 => say!(lang, "It had 1 task.", "其上曾有 1 个任务。"),
        _ => say!(lang, "It had {tasks} tasks.", "其上曾有 {tasks} 个任务。"),
    };
    let apps = some(lang, short);
    match short {
        [] => had,
        _ => say!(lang, "{had} Still short of instances: {apps}.", "{had}仍缺少实例：{apps}。"),
    }
}

/// "Attempt 4; 0 of 1 running. Next attempt in 40 s."
fn attempts(lang: Lang, concern: &Concern, now_ms: u64) -> String {
    let (Subject::App { running, wanted, .. }, Some(task)) = (&concern.subject, &concern.task)
    else {
        return String::new();
    };
    let attempt = task.attempt;
    let container =
        format::container_of(&task.id).map(|it| say!(lang, "Container {it}. ", "容器 {it}。"));
    let container = container.unwrap_or_default();
    let so_far = say!(
        lang,
        "{container}Attempt {attempt}; {running} of {wanted} running.",
        "{container}第 {attempt} 次启动；运行中 {running} / {wanted}。"
    );
    match task.next_attempt_ms.filter(|at| *at > now_ms).map(|at| roughly(lang, at - now_ms)) {
        Some(left) => say!(lang, "{so_far} Next attempt in {left}.", "{so_far}{left}后再次尝试。"),
        None => so_far,
    }
}

/// "12 more"
pub fn more(lang: Lang, count: usize) -> String {
    let count = format::count(count as u64);
    say!(lang, "{count} more", "还有 {count} 项")
}

/// What stands below a list that is cut short.
pub fn unlisted(lang: Lang, count: usize) -> String {
    let count = format::count(count as u64);
    say!(
        lang,
        "{count} more are not listed here. The list of applications has them all, each with its cause.",
        "另有 {count} 项未列出。应用列表中有全部应用及各自的原因。"
    )
}

/// Says which part of the list is missing.
pub fn unanswered(lang: Lang, leader: Leader) -> String {
    match leader {
        Leader::Mesos => say!(
            lang,
            "The Mesos master has not answered, so agents are missing here.",
            "Mesos 主节点尚未响应，因此这里缺少节点的问题。"
        ),
        Leader::Marathon => say!(
            lang,
            "Marathon has not answered, so applications are missing here.",
            "Marathon 尚未响应，因此这里缺少应用的问题。"
        ),
    }
}

#[cfg(test)]
mod tests;
