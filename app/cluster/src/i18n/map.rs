//! Strings for the map of the agents.

use console_data::{AgentMap, Bar, Group};
use kit::boot::Lang;
use kit::i18n::attention::amount;
use kit::{format, say, words};
use wire::attention::Resource;

words! {
    /// Strings for the map of the agents.
    MapWords {
        view: "View", "视图";
        table: "Table", "表格";
        map: "Map", "分布图";
        find: "Find an app or an agent", "查找应用或节点";
        all_agents: "All agents", "全部节点";
        resource: "Resource", "资源";
        memory: "Memory", "内存";
        cpu: "CPU", "CPU";
        disk: "Disk", "磁盘";
        ungrouped: "Not grouped", "不分组";
        about_bars: "One bar each, as high as the agent is large", "每个节点一根柱，高度表示其容量";
        about_lanes: "Blocks show what is allocated, and their lines what is used", "色块宽度表示分配量，底线表示实际用量";
        about_disk_lanes: "Blocks show what is allocated", "色块宽度表示分配量";
        used: "Used", "实际使用";
        allocated: "Allocated", "已分配";
        free: "Free", "空闲";
        would_take: "Would take instances", "将接收实例";
        percentages: "Percentages show how much is allocated", "百分比为分配率";
        choose_agent: "Choose an agent to see what happens if it goes away.", "选择一个节点，查看它宕机后会怎样。";
        show_whole: "Show whole agents", "显示完整节点";
        enlarge: "Enlarge what is allocated", "放大已分配部分";
        maintenance: "In maintenance", "维护中";
        hidden: "Others", "其他";
    }
}

/// "200 agents · 6.8 TiB of 9.6 TiB allocated"
pub fn summary(lang: Lang, map: &AgentMap) -> String {
    let (count, noun) =
        (format::count(map.agents), if map.agents == 1 { "agent" } else { "agents" });
    let resource = map.query.resource();
    let (part, whole) = (bare(resource, map.allocated), amount(lang, resource, map.total));
    say!(
        lang,
        "{count} {noun} · {part} of {whole} allocated",
        "{count} 个节点 · 已分配 {part} / {whole}"
    )
}

/// An amount without the word for CPUs.
pub fn bare(resource: Resource, value: f64) -> String {
    if resource == Resource::Cpus { format::number(value) } else { format::mebibytes(value) }
}

/// "node-1: 38 GiB allocated of 48 GiB, 20 GiB used"
pub fn agent(lang: Lang, resource: Resource, bar: &Bar) -> String {
    let (host, part) = (&bar.host, bare(resource, bar.allocated));
    let (whole, used) = (amount(lang, resource, bar.total), used(lang, resource, bar.used));
    say!(lang, "{host}: {part} of {whole} allocated{used}", "{host}：已分配 {part} / {whole}{used}")
}

/// "/web × 2: 64 MiB, 20 MiB used"
pub fn block(
    lang: Lang,
    resource: Resource,
    name: &str,
    allocated: f64,
    in_use: Option<f64>,
) -> String {
    let (allocated, used) = (amount(lang, resource, allocated), used(lang, resource, in_use));
    say!(lang, "{name}: {allocated}{used}", "{name}：{allocated}{used}")
}

fn used(lang: Lang, resource: Resource, used: Option<f64>) -> String {
    let used = used.map(|used| bare(resource, used));
    used.map(|used| say!(lang, ", {used} used", "，实际使用 {used}")).unwrap_or_default()
}

/// "4 more" beside larger blocks; "4 small ones" on their own.
pub fn several(lang: Lang, count: usize, is_alone: bool) -> String {
    if is_alone {
        say!(lang, "{count} small ones", "{count} 个小项")
    } else {
        say!(lang, "{count} more", "另外 {count} 个")
    }
}

pub fn group_by(lang: Lang, attribute: &str) -> String {
    say!(lang, "Group by {attribute}", "按 {attribute} 分组")
}

/// The name of a group in full: "rack r08", or "node-1 – node-10" if no attribute groups the agents.
pub fn group(lang: Lang, attribute: Option<&str>, group: &Group) -> String {
    match (attribute, &group.value, &group.hosts) {
        (Some(attribute), Some(value), _) => format!("{attribute} {value}{}", part(group)),
        (Some(attribute), None, _) => {
            say!(lang, "No {attribute}", "未设置 {attribute}") + &part(group)
        }
        (None, _, (first, last)) if first == last => first.clone(),
        (None, _, (first, last)) => format!("{first} – {last}"),
    }
}

/// The name of a group below its bars.
pub fn tile(lang: Lang, attribute: Option<&str>, of: &Group) -> String {
    match (attribute, &of.value) {
        (_, Some(value)) => format!("{value}{}", part(of)),
        (Some(_), None) => group(lang, attribute, of),
        (None, None) => format!("{} …", of.hosts.0),
    }
}

fn part(group: &Group) -> String {
    let (number, parts) = group.part;
    if parts > 1 { format!(" ({number}/{parts})") } else { String::new() }
}

pub fn lost(lang: Lang, count: usize) -> String {
    say!(lang, "{count} lost", "{count} 个失联")
}

/// For agents that an operator has drained or deactivated, and those in maintenance.
pub fn closed(lang: Lang, count: usize) -> String {
    say!(lang, "{count} closed", "{count} 个停用")
}

/// Says that the lanes are cut off at `span`.
pub fn enlarged(lang: Lang, resource: Resource, span: f64) -> String {
    let span = amount(lang, resource, span);
    say!(lang, "Enlarged: the lanes end at {span}.", "已放大：只显示到 {span}。")
}
