//! Strings for what happens if agents go away.

use console_data::{Course, Fate, Group, OtherTasks, WhatIf};
use kit::boot::Lang;
use kit::i18n::forecast::{gap, landings, no_place};
use kit::i18n::phrases::duration;
use kit::{format, say, words};
use wire::attention::Shortage;

words! {
    /// Strings for what happens if agents go away.
    WhatIfWords {
        ask: "What if it goes away?", "如果它宕机会怎样？";
        asking: "Looking for other places…", "正在寻找其他位置…";
        nothing: "Nothing runs there.", "那里没有运行中的任务。";
        nothing_own: "None of your apps runs there.", "那里没有运行你的应用。";
        only_own: "Only your own apps are counted.", "只统计了你的应用。";
        compete: "These apps compete for the last room, so others among them may lose instead.", "这些应用在争夺最后的空间，实际落空的可能是其中的其他应用。";
        silent: "This agent does not answer, so it has gone away already. The start page says which apps lack instances.", "该节点没有响应，已经失联。首页会列出缺少实例的应用。";
        unknown: "The agent that this address names is not in the cluster.", "地址中指定的节点不在集群中。";
        stranded: "No other place", "没有其他位置";
        gap: "Moves, with a gap", "可以迁移，但服务会中断";
        smooth: "Moves, and keeps serving", "可以迁移，服务不中断";
        others: "Tasks without a forecast", "无法预测的任务";
        note: "This is only a forecast, made by the scheduler's own matching on the present state.", "这只是预测，是调度器根据当前状态匹配的结果。";
        agent_page: "Open the agent", "打开节点页面";
    }
}

pub fn title(lang: Lang, name: &str) -> String {
    say!(lang, "What if {name} goes away?", "如果 {name} 宕机会怎样？")
}

pub fn group_title(lang: Lang, attribute: Option<&str>, group: &Group) -> String {
    let name = super::map::group(lang, attribute, group);
    match (attribute, &group.value) {
        (Some(attribute), None) => {
            say!(
                lang,
                "What if all agents without {attribute} go away?",
                "如果未设置 {attribute} 的节点全部宕机会怎样？"
            )
        }
        (None, _) if group.hosts.0 != group.hosts.1 => {
            say!(lang, "What if {name} go away?", "如果 {name} 全部宕机会怎样？")
        }
        _ => title(lang, &name),
    }
}

/// "5 of 7 instances find a new place. 2 do not."
pub fn verdict(lang: Lang, what_if: &WhatIf) -> String {
    let WhatIf { instances, stranded, .. } = *what_if;
    let [all, rest, moved] = [instances, stranded, instances - stranded].map(format::count);
    let finds = if instances - stranded == 1 { "finds" } else { "find" };
    let does = if stranded == 1 { "does" } else { "do" };
    match (instances, stranded) {
        (1, 0) => say!(lang, "The instance finds a new place.", "唯一的实例能找到新位置。"),
        (1, _) => say!(lang, "The instance finds no new place.", "唯一的实例找不到新位置。"),
        (_, 0) => {
            say!(lang, "All {all} instances find a new place.", "{all} 个实例都能找到新位置。")
        }
        _ if stranded == instances => {
            say!(
                lang,
                "No instance finds a new place ({all} needed).",
                "{all} 个实例都找不到新位置。"
            )
        }
        _ => say!(
            lang,
            "{moved} of {all} instances {finds} a new place. {rest} {does} not.",
            "{all} 个实例中有 {moved} 个能找到新位置，{rest} 个找不到。"
        ),
    }
}

/// What the verdict means: which apps are down, which wait for the end of a drain, and what is killed at once.
pub fn consequences(lang: Lang, what_if: &WhatIf) -> Vec<String> {
    let stranded = || what_if.fates.iter().filter(|it| it.course() == Course::Stranded);
    let mut all = Vec::new();
    if what_if.down > 0 {
        let apps = some(lang, stranded().filter(|it| it.left() == 0), what_if.down);
        all.push(say!(lang, "{apps} would be down.", "{apps} 将无法提供服务。"));
    }
    let waiting = || stranded().filter(|it| what_if.is_drain && it.down_first < it.leaving);
    if waiting().next().is_some() {
        let apps = some(lang, waiting(), waiting().count() as u64);
        let timeout = duration(lang, what_if.drain_timeout_ms);
        all.push(say!(
            lang,
            "Killed after {timeout} for lack of a place: {apps}.",
            "{apps} 未迁走的实例将在 {timeout}后被终止。"
        ));
    }
    if what_if.fates.iter().any(|it| it.course() == Course::Gap) {
        let apps =
            some(lang, what_if.fates.iter().filter(|it| it.course() == Course::Gap), what_if.gaps);
        all.push(say!(
            lang,
            "{apps} would be down until replaced.",
            "{apps} 在被替换之前无法提供服务。"
        ));
    }
    let lacks_room =
        stranded().any(|it| matches!(it.outlook.why, Some(Shortage::TooLittle { .. })));
    if lacks_room && what_if.fates.len() > 1 && what_if.stranded < what_if.instances {
        all.push(WhatIfWords::of(lang).compete.to_owned());
    }
    let killed: u64 = what_if.others.iter().filter(|it| !it.are_moved).map(|it| it.tasks).sum();
    if killed > 0 {
        let (tasks, are) = (tasks(lang, killed), if killed == 1 { "is" } else { "are" });
        all.push(if what_if.is_drain {
            say!(
                lang,
                "{tasks} of other frameworks {are} killed at once.",
                "其他框架的 {tasks}将立即终止。"
            )
        } else {
            say!(lang, "{tasks} of other frameworks would be lost.", "其他框架的 {tasks}将会丢失。")
        });
    }
    all
}

/// Names the first of `count` apps.
fn some<'a>(lang: Lang, fates: impl Iterator<Item = &'a Fate>, count: u64) -> String {
    let named: Vec<&str> = fates.take(3).map(|it| it.outlook.app.as_str()).collect();
    let rest = count.saturating_sub(named.len() as u64);
    let (named, more) =
        (named.join(if lang == Lang::En { ", " } else { "、" }), format::count(rest));
    if rest == 0 {
        named
    } else {
        say!(lang, "{named} and {more} more", "{named} 及另外 {more} 个应用")
    }
}

pub fn tasks(lang: Lang, count: u64) -> String {
    let (shown, noun) = (format::count(count), if count == 1 { "task" } else { "tasks" });
    say!(lang, "{shown} {noun}", "{shown} 个任务")
}

/// What stands beside an app's name: how many instances are left, or where they go.
pub fn brief(lang: Lang, fate: &Fate) -> String {
    if fate.course() == Course::Stranded {
        let [left, all] = [fate.left(), fate.wanted.max(fate.left())].map(format::count);
        return say!(lang, "{left} of {all} left", "剩余 {left} / {all}");
    }
    if fate.follows_data {
        return say!(lang, "with its data", "连同数据");
    }
    if fate.outlook.placed == 0 {
        return say!(lang, "replaced already", "已有替代实例");
    }
    let hosts = landings(lang, &fate.outlook);
    say!(lang, "to {hosts}", "迁往 {hosts}")
}

/// Why an app finds no place, or has a gap. Empty if all is well.
pub fn explanation(lang: Lang, fate: &Fate, is_drain: bool) -> String {
    if fate.home.is_some() {
        return about_data(lang, fate.follows_data, is_drain);
    }
    if fate.waits_for_return {
        return say!(
            lang,
            "It waits for the agent to return, because its unreachableStrategy is disabled.",
            "其 unreachableStrategy 为 disabled，因此会一直等待节点恢复。"
        );
    }
    let course = fate.course();
    let hosts = landings(lang, &fate.outlook);
    let sentences = [
        (course == Course::Stranded && fate.outlook.placed > 0)
            .then(|| say!(lang, "Some go to {hosts}.", "部分实例迁往 {hosts}。")),
        fate.outlook.why.as_ref().map(|why| no_place(lang, why)),
        (is_drain && fate.down_first > 0 && course != Course::Smooth).then(|| {
            say!(
                lang,
                "Its upgrade strategy stops instances before it starts new ones.",
                "其升级策略会先停止实例，再启动新实例。"
            )
        }),
        (!is_drain && course == Course::Gap).then(|| {
            say!(
                lang,
                "No other instance serves until it has been replaced.",
                "在被替换之前，没有其他实例提供服务。"
            )
        }),
    ];
    sentences.into_iter().flatten().collect::<Vec<_>>().join(gap(lang))
}

fn about_data(lang: Lang, follows_data: bool, is_drain: bool) -> String {
    match (follows_data, is_drain) {
        (true, true) => say!(
            lang,
            "It is set to move on drain, so it stops briefly and loses nothing. Whether another agent has room is not forecast.",
            "已设置排空时迁移，因此只会短暂停止，不会丢失数据。此处不预测其他节点是否有空间。"
        ),
        (true, false) => say!(
            lang,
            "Its latest snapshot is restored elsewhere, and later writes are lost. Whether another agent has room is not forecast.",
            "其最近的快照将在别处恢复，此后写入的数据会丢失。此处不预测其他节点是否有空间。"
        ),
        (false, true) => say!(
            lang,
            "Its data is on that agent. Move it, or choose “Move on drain” in its snapshot schedule. Otherwise it holds the agent until the deadline, is killed, and waits for the agent to return.",
            "其数据在该节点上。请迁移它，或在其快照计划中选择“排空时迁移”。否则它会占住节点直到期限，随后被终止并等待节点恢复。"
        ),
        (false, false) => say!(
            lang,
            "Its data is on that agent, so it waits until the agent returns or somebody restores a snapshot.",
            "其数据在该节点上，因此会一直等待，直到节点恢复或有人恢复快照。"
        ),
    }
}

/// What happens to tasks without a forecast.
pub fn others(lang: Lang, others: &OtherTasks, what_if: &WhatIf) -> String {
    let timeout = duration(lang, what_if.drain_timeout_ms);
    match (what_if.is_drain, others.are_moved) {
        (true, true) => say!(
            lang,
            "The framework moves them. What is still there after {timeout} is killed.",
            "由框架迁移，{timeout}后仍未迁走则终止。"
        ),
        (true, false) => say!(
            lang,
            "Killed at once, because the framework does not move tasks.",
            "该框架不支持迁移，任务将立即终止。"
        ),
        (false, _) => say!(
            lang,
            "The framework decides whether they run again.",
            "是否重新运行由该框架决定。"
        ),
    }
}

pub fn unlisted(lang: Lang, count: u64) -> String {
    let (shown, noun) = (format::count(count), if count == 1 { "app" } else { "apps" });
    say!(
        lang,
        "Not listed: {shown} more {noun}, none worse off than the last above.",
        "另有 {shown} 个应用未列出，其情况不比上面最后一个差。"
    )
}
