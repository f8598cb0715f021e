//! Strings for the charts of use.

use console_data::{Advice, Mark, MarkedEvent, Operation};
use wire::attention::{Fix, Resource};

use super::attention::{amount, brief, roughly};
use crate::boot::Lang;
use crate::say;

crate::words! {
    /// Strings for the charts of use.
    UseWords {
        title: "Use", "实际用量";
        of_sum: "All tasks together, against what the agents offer", "全部任务的合计，对比节点提供的资源";
        of_app: "The line is the busiest instance; the band reaches to the quietest", "曲线为最忙的实例，色带延伸至最闲的实例";
        of_versions: "Each line is the busiest instance of its version", "每条曲线为该版本中最忙的实例";
        old: "Old", "旧";
        new: "New", "新";
        period: "Period", "时间范围";
        hour: "Hour", "1 小时";
        day: "Day", "1 天";
        week: "Week", "1 周";
        now: "now", "现在";
        cpu: "CPU", "CPU";
        memory: "Memory", "内存";
        disk: "Disk", "磁盘";
        network: "Network", "网络";
        used: "Used", "已用";
        allocated: "Allocated", "已分配";
        received: "In", "接收";
        sent: "Out", "发送";
        cpu_used: "CPU used", "CPU 用量";
        memory_used: "Memory used", "内存用量";
        no_figures_yet: "No figures. A task must run for up to 45 s to be measured.", "暂无数据。任务需运行至多 45 秒才会被测量。";
        no_figures: "No figures in this period", "此时间范围内没有数据";
        shares_network: "It uses the machine's network. See its agent.", "使用所在机器的网络，请查看其节点。";
        problem: "Some figures are missing:", "部分数据缺失：";
    }
}

/// What the dashed line of a chart stands for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Bound {
    Total,
    Limit,
    /// An amount that the kernel need not enforce.
    Asked,
}

pub(crate) fn bound(lang: Lang, bound: Bound, resource: Resource, value: f64) -> String {
    let amount = amount(lang, resource, value);
    match bound {
        Bound::Total => say!(lang, "Total {amount}", "总量 {amount}"),
        Bound::Limit => say!(lang, "Limit {amount}", "上限 {amount}"),
        Bound::Asked => say!(lang, "Asks for {amount}", "申请 {amount}"),
    }
}

pub(crate) fn as_of(lang: Lang, time: &str) -> String {
    say!(lang, "Last figures: {time}", "最后的数据：{time}")
}

pub(crate) fn mark(lang: Lang, mark: &Mark) -> String {
    let count = mark.count;
    match &mark.event {
        MarkedEvent::Failure(_) if count > 1 => say!(lang, "{count} failures", "{count} 次失败"),
        MarkedEvent::Deployment(_) if count > 1 => {
            say!(lang, "{count} deployments", "{count} 次部署")
        }
        MarkedEvent::Scaling(to) => say!(lang, "Scaled to {to}", "扩缩容到 {to} 个"),
        MarkedEvent::Failure(Some(cause)) => brief(lang, cause),
        MarkedEvent::Failure(None) => say!(lang, "Failure", "失败"),
        MarkedEvent::Deployment(Some(Operation::Create)) => say!(lang, "Created", "创建"),
        MarkedEvent::Deployment(Some(Operation::Update)) => say!(lang, "Updated", "更新"),
        MarkedEvent::Deployment(Some(Operation::Scale)) => say!(lang, "Scaled", "扩缩容"),
        MarkedEvent::Deployment(Some(Operation::Restart)) => say!(lang, "Restarted", "重启"),
        MarkedEvent::Deployment(Some(Operation::Rollback | Operation::AutomaticRollback)) => {
            say!(lang, "Rolled back", "回滚")
        }
        MarkedEvent::Deployment(Some(Operation::Delete) | None) => say!(lang, "Deployment", "部署"),
    }
}

/// The finding, and its evidence.
pub(crate) fn advice(lang: Lang, advice: &Advice) -> (String, String) {
    let [has, peak] = [advice.has, advice.peak].map(|it| amount(lang, advice.resource, it));
    let span = roughly(lang, advice.observed_ms);
    let finding = match (&advice.fix, advice.resource) {
        (Fix::Raise { .. }, _) => {
            say!(
                lang,
                "Memory is tight: uses {peak} of {has}.",
                "内存紧张：上限 {has}，已用 {peak}。"
            )
        }
        (_, Resource::Cpus | Resource::Mem | Resource::Disk) => {
            say!(lang, "Asks for {has}, uses {peak}.", "申请 {has}，实际使用 {peak}。")
        }
    };
    (
        finding,
        say!(
            lang,
            "No instance used more in {span} of figures.",
            "在 {span}的数据中，没有实例用得更多。"
        ),
    )
}
