//! UI text for an app's logs.

use kit::boot::Lang;
use kit::{format, say, words};
use wire::logs::Unanswered;

words! {
    /// Strings of the Logs tab.
    LogWords {
        no_lines_of_run: "It has written nothing, or its sandbox has been removed.", "没有输出，或其沙箱已被清理。";
        logs: "Logs", "日志";
        last_lines: "Last log lines", "最新日志";
        all_logs: "All logs", "全部日志";
        lines: "Log lines, oldest first", "日志行，按时间先后排列";
        search: "Search all lines", "搜索全部日志";
        stream: "Stream", "输出流";
        both: "Both", "全部";
        since_deployment: "Since this deployment", "自本次部署起";
        last_quarter: "Last 15 min", "最近 15 分钟";
        last_hour: "Last hour", "最近 1 小时";
        last_day: "Last day", "最近 1 天";
        all_kept: "All that is kept", "保留的全部日志";
        from: "From", "开始时间";
        to: "To", "结束时间";
        show: "Show", "显示";
        follow: "Follow", "跟随";
        download: "Download all lines that match", "下载所有符合条件的行";
        instances: "Instances", "实例";
        all_instances: "All instances", "全部实例";
        running: "Running", "运行中";
        ended: "Ended", "已结束";
        around: "Link to this line, with the lines around it", "链接到此行并显示其上下文";
        older: "Older lines", "较早的日志";
        search_older: "No match so far. Search older lines", "尚无匹配，继续搜索较早的日志";
        newer: "Newer lines", "较新的日志";
        following: "Following. Scrolling up stops it.", "跟随中，向上滚动即停止。";
        paused: "Not following.", "未跟随。";
        latest: "Jump to latest", "跳到最新";
        copy_link: "Copy link", "复制链接";
        no_lines_for_viewer: "No app has written anything that is still kept. A viewer cannot read what jobs print.", "没有应用的输出，或输出已被清理。只读用户不能读取作业的输出。";
        no_lines: "No instance has written anything that is still kept.", "没有实例的输出，或输出已被清理。";
        no_match: "No line matches.", "没有符合条件的行。";
        search_all: "Search all that is kept", "搜索保留的全部日志";
        show_all: "Show all lines", "显示全部日志";
        failed: "The lines could not be loaded.", "无法加载日志。";
        omitted: "Some ended instances are left out. Choose a shorter period to see them.", "部分已结束的实例未包含在内。请缩短时间范围后查看。";
        line_gone: "The linked line is no longer kept. These are the nearest lines.", "链接指向的行已被清理，以下是时间上最接近的行。";
    }
}

/// Names the first few agents that do not answer.
pub fn unanswered(lang: Lang, agents: &[Unanswered]) -> String {
    let named: Vec<_> = agents.iter().take(5).map(|it| it.host.as_str()).collect();
    let (hosts, more) = (named.join(", "), agents.len() - named.len());
    match agents.len() {
        1 => say!(
            lang,
            "No lines from {hosts}: its agent does not answer.",
            "缺少来自 {hosts} 的日志：其节点没有应答。"
        ),
        _ if more == 0 => say!(
            lang,
            "No lines from {hosts}: their agents do not answer.",
            "缺少来自 {hosts} 的日志：这些节点没有应答。"
        ),
        _ => say!(
            lang,
            "No lines from {hosts} and {more} more: their agents do not answer.",
            "缺少来自 {hosts} 及另外 {more} 台主机的日志：这些节点没有应答。"
        ),
    }
}

/// How many lines a search has found.
pub fn matches(lang: Lang, count: usize, has_more: bool) -> String {
    let (number, noun) = (format::count(count as u64), if count == 1 { "line" } else { "lines" });
    if has_more {
        say!(lang, "{number} {noun} so far", "已找到 {number} 行")
    } else {
        say!(lang, "{number} {noun}", "共 {number} 行")
    }
}

/// How many instances are chosen.
pub fn chosen(lang: Lang, count: usize) -> String {
    match count {
        0 => LogWords::of(lang).all_instances.to_owned(),
        1 => say!(lang, "1 instance", "1 个实例"),
        _ => say!(lang, "{count} instances", "{count} 个实例"),
    }
}

/// How far back a search has come.
pub fn reading(lang: Lang, (date, time): &(String, String)) -> String {
    say!(lang, "Reading before {date} {time:.8}…", "正在读取 {date} {time:.8} 之前的日志…")
}

/// The zone of the times, given in minutes east of UTC.
pub fn zone(lang: Lang, minutes: i64) -> String {
    let offset = match (minutes / 60, minutes.abs() % 60) {
        (0, 0) => String::new(),
        (hours, 0) => format!("{hours:+}"),
        (hours, minutes) => format!("{hours:+}:{minutes:02}"),
    };
    say!(lang, "Times in UTC{offset}", "时区 UTC{offset}")
}

impl LogWords {
    /// What an empty log means, which for a viewer has no lines of jobs.
    pub(crate) fn nothing_written(&self) -> &'static str {
        if kit::viewer::may_deploy_any() { self.no_lines } else { self.no_lines_for_viewer }
    }
}
