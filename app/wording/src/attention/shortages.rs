//! The sentences for instances that wait for a place.

use wire::attention::{Resource, Shortage};

use super::{amount, volumes};
use crate::Lang;
use crate::format;

/// An amount of the resource that Mesos calls `name`: "2 CPUs", "64 MiB of memory", "1 GPU".
pub fn named_amount(lang: Lang, name: &str, value: f64) -> String {
    let number = format::number(value);
    let resource = match name {
        "cpus" => Resource::Cpus,
        "mem" => Resource::Mem,
        "disk" => Resource::Disk,
        "gpus" if number == "1" => return say!(lang, "1 GPU", "1 个 GPU"),
        "gpus" => return say!(lang, "{number} GPUs", "{number} 个 GPU"),
        _ => return format!("{number} {name}"),
    };
    amount(lang, resource, value) + &lacking(lang, resource, &[]).0
}

/// Why no agent takes an instance.
pub fn shortage(lang: Lang, why: &Shortage) -> String {
    match why {
        Shortage::TooLittle { resource, needed, most, host, also } => {
            let (needed, most) = (amount(lang, *resource, *needed), amount(lang, *resource, *most));
            let (of, also) = lacking(lang, *resource, also);
            say!(
                lang,
                "It needs {needed}{of}. The most that is free is {most}, on {host}.{also}",
                "需要 {needed}{of}，而空闲最多的 {host} 只有 {most}。{also}"
            )
        }
        Shortage::PortOutside { port, offered: (low, high) } => {
            say!(
                lang,
                "Port {port} is outside {low}–{high}.",
                "端口 {port} 不在 {low}–{high} 范围内。"
            )
        }
        Shortage::PortTaken { port } => {
            say!(
                lang,
                "Port {port} is in use on every available agent.",
                "端口 {port} 在每个可用节点上都已被占用。"
            )
        }
        Shortage::KeptVolumes { host, size } => volumes::kept(lang, host, *size),
        Shortage::WithData { host, why } => volumes::with_data(lang, host, why.as_deref()),
        Shortage::MissingOn { host, why: None } => say!(
            lang,
            "{host} needs one, but has nothing to offer.",
            "{host} 需要一个实例，但没有可提供的资源。"
        ),
        Shortage::MissingOn { host, why: Some(why) } => {
            let why = match &**why {
                Shortage::TooLittle { resource, needed, most, also, .. } => {
                    let (needed, most) =
                        (amount(lang, *resource, *needed), amount(lang, *resource, *most));
                    let (of, also) = lacking(lang, *resource, also);
                    say!(
                        lang,
                        "It needs {needed}{of}, and finds {most}.{also}",
                        "需要 {needed}{of}，而空闲的只有 {most}。{also}"
                    )
                }
                Shortage::PortTaken { port } => {
                    say!(lang, "Port {port} is in use.", "端口 {port} 已被占用。")
                }
                other => shortage(lang, other),
            };
            say!(lang, "It cannot start on {host}. {why}", "无法在 {host} 上启动。{why}")
        }
        Shortage::NoDisk => say!(
            lang,
            "No free disk has the type and size that its volumes need.",
            "没有类型和大小都符合其卷要求的空闲磁盘。"
        ),
        Shortage::Ports => say!(lang, "Too few ports are free.", "空闲端口不足。"),
        Shortage::OnEveryHost => {
            say!(
                lang,
                "Every available agent already runs one (hostname:UNIQUE).",
                "每个可用节点上都已有一个实例（hostname:UNIQUE）。"
            )
        }
        Shortage::Constraints { constraints } => {
            let all = constraints.join(", ");
            say!(lang, "No available agent meets {all}.", "没有满足 {all} 的可用节点。")
        }
        Shortage::Role => {
            say!(lang, "No agent has resources of its role.", "没有节点提供其角色的资源。")
        }
        Shortage::QuotaLimit { role, resource, needed, limit } => {
            let [needed, limit] = [needed, limit].map(|it| named_amount(lang, resource, *it));
            say!(
                lang,
                "The quota of the role {role} allows {limit}, which leaves less than the {needed} of another instance. Raise the limit, or free some in that role.",
                "角色 {role} 的配额上限为 {limit}，剩余部分不足以再提供一个实例所需的 {needed}。请提高上限，或释放该角色的部分资源。"
            )
        }
        Shortage::RoleRefused { role } => say!(
            lang,
            "The master does not let Marathon use the role {role}. Allow it in the master's --roles and ACLs, or choose another role.",
            "主节点不允许 Marathon 使用角色 {role}。请在主节点的 --roles 和 ACL 中允许它，或改用其他角色。"
        ),
        Shortage::Gpus => {
            say!(lang, "No agent has enough free GPUs.", "没有节点有足够的空闲 GPU。")
        }
        Shortage::SparesGpus => say!(
            lang,
            "Its label GPU_SCHEDULING_BEHAVIOR keeps it off the agents with free GPUs.",
            "其标签 GPU_SCHEDULING_BEHAVIOR 不允许它使用有空闲 GPU 的节点。"
        ),
        Shortage::NoDockerEngine => {
            say!(lang, "No available agent has a Docker engine.", "没有带 Docker 引擎的可用节点。")
        }
        Shortage::NoMesosContainerizer => say!(
            lang,
            "No available agent runs commands without an image.",
            "没有能运行无镜像命令的可用节点。"
        ),
        Shortage::NoVolume { app } => {
            say!(
                lang,
                "It waits for the volume {app}, which does not exist, finds no free disk, or is apart from its other volumes.",
                "正在等待卷 {app}：该卷不存在、没有空闲磁盘，或与其他卷不在同一节点。"
            )
        }
        Shortage::NoNetworkOf { app } => {
            say!(
                lang,
                "It waits for {app}, whose namespaces it uses.",
                "正在等待 {app}：它使用该应用的命名空间。"
            )
        }
        Shortage::AgentTooOld => say!(
            lang,
            "The available agents are too old for it. Upgrade them.",
            "可用节点的版本过旧。请升级节点。"
        ),
        Shortage::NoClusterNetwork => say!(
            lang,
            "An agent that it might use cannot join the cluster's network.",
            "它可能用到的节点无法加入集群网络。"
        ),
        Shortage::RemoteRegion => say!(
            lang,
            "The available agents are in another region. Name it in a constraint on @region.",
            "可用节点位于其他区域。请在 @region 约束中指定该区域。"
        ),
        Shortage::Maintenance => {
            say!(
                lang,
                "The agents that fit are due for maintenance.",
                "符合条件的节点即将进行维护。"
            )
        }
        Shortage::NoOffer => {
            say!(lang, "No agent has anything to offer.", "没有节点能提供资源。")
        }
    }
}

/// What follows the amount that is needed, and the sentences about `others` that are short too.
pub fn lacking(lang: Lang, resource: Resource, others: &[Resource]) -> (String, String) {
    let of = match resource {
        Resource::Cpus => String::new(),
        Resource::Mem => say!(lang, " of memory", " 内存"),
        Resource::Disk => say!(lang, " of disk", " 磁盘"),
    };
    let also = others.iter().map(|other| match other {
        Resource::Cpus => say!(lang, " CPUs are short too.", "CPU 也不足。"),
        Resource::Mem => say!(lang, " Memory is short too.", "内存也不足。"),
        Resource::Disk => say!(lang, " Disk is short too.", "磁盘也不足。"),
    });
    (of, also.collect())
}
