//! Strings that contain numbers or names. Each string has its own function.

use crate::Lang;

/// "1-50 of 120".
pub fn range_of(lang: Lang, first: u64, last: u64, total: u64) -> String {
    let [first, last, total] = [first, last, total].map(crate::format::count);
    match lang {
        Lang::En => format!("{first}-{last} of {total}"),
        Lang::ZhCn => format!("第 {first}-{last} 项，共 {total} 项"),
    }
}

/// Names the user who built the program, shown after the build time: "by ci".
pub fn built_by(lang: Lang, user: &str) -> String {
    match lang {
        Lang::En => format!("by {user}"),
        Lang::ZhCn => format!("由 {user} 构建"),
    }
}

/// "There is no agent “S1”." `what` is worded for the API, such as "agent `S1`" or "Task 'a'".
pub fn not_found(lang: Lang, what: &str) -> String {
    let quoted =
        ['`', '\''].into_iter().find_map(|quote| what.strip_suffix(quote)?.split_once(quote));
    let (kind, name) = quoted.unwrap_or(("", what));
    match kind.to_ascii_lowercase().as_str() {
        "agent " => say!(lang, "There is no agent “{name}”.", "节点“{name}”不存在。"),
        "task " => say!(lang, "There is no task “{name}”.", "任务“{name}”不存在。"),
        _ => say!(lang, "“{name}” does not exist.", "“{name}”不存在。"),
    }
}

/// "Searching… 37%", while a search is in progress.
pub fn searching(lang: Lang, percent: u8) -> String {
    match lang {
        Lang::En => format!("Searching… {percent}%"),
        Lang::ZhCn => format!("正在搜索… {percent}%"),
    }
}

/// "The search failed: …".
pub fn search_failed(lang: Lang, reason: &str) -> String {
    match lang {
        Lang::En => format!("The search failed: {reason}"),
        Lang::ZhCn => format!("搜索失败：{reason}"),
    }
}

/// A language-independent relative time, such as 4 minutes ago.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ago {
    /// Under 42 seconds, or in the future.
    JustNow,
    /// One or more minutes.
    Minutes(u64),
    /// One or more hours.
    Hours(u64),
    /// Between 24 and 48 hours.
    Yesterday,
    /// Two or more days.
    Days(u64),
    /// One or more weeks.
    Weeks(u64),
    /// One or more months.
    Months(u64),
    /// One or more years.
    Years(u64),
}

/// "just now", "a minute ago", "4 minutes ago", "yesterday" …
pub fn ago(lang: Lang, ago: Ago) -> String {
    match lang {
        Lang::En => match ago {
            Ago::JustNow => "just now".to_owned(),
            Ago::Minutes(1) => "a minute ago".to_owned(),
            Ago::Minutes(n) => format!("{n} minutes ago"),
            Ago::Hours(1) => "an hour ago".to_owned(),
            Ago::Hours(n) => format!("{n} hours ago"),
            Ago::Yesterday => "yesterday".to_owned(),
            Ago::Days(n) => format!("{n} days ago"),
            Ago::Weeks(1) => "a week ago".to_owned(),
            Ago::Weeks(n) => format!("{n} weeks ago"),
            Ago::Months(1) => "a month ago".to_owned(),
            Ago::Months(n) => format!("{n} months ago"),
            Ago::Years(1) => "a year ago".to_owned(),
            Ago::Years(n) => format!("{n} years ago"),
        },
        Lang::ZhCn => match ago {
            Ago::JustNow => "刚刚".to_owned(),
            Ago::Minutes(n) => format!("{n} 分钟前"),
            Ago::Hours(n) => format!("{n} 小时前"),
            Ago::Yesterday => "昨天".to_owned(),
            Ago::Days(n) => format!("{n} 天前"),
            Ago::Weeks(n) => format!("{n} 周前"),
            Ago::Months(n) => format!("{n} 个月前"),
            Ago::Years(n) => format!("{n} 年前"),
        },
    }
}

/// "2 running deployments", the label of the badge.
pub fn running_deployments(lang: Lang, count: u64) -> String {
    match (lang, count) {
        (Lang::En, 1) => "1 running deployment".to_owned(),
        (Lang::En, _) => format!("{count} running deployments"),
        (Lang::ZhCn, _) => format!("{count} 个正在进行的部署"),
    }
}

/// Formats a duration: "48 s", "2 min 5 s", "10 min", "3 h 20 min".
pub fn duration(lang: Lang, ms: u64) -> String {
    let all = ms.div_ceil(1_000);
    match (lang, all / 3_600, all / 60 % 60, all % 60) {
        (Lang::En, 0, 0, seconds) => format!("{seconds} s"),
        (Lang::En, 0, minutes, 0) => format!("{minutes} min"),
        (Lang::En, 0, minutes, seconds) => format!("{minutes} min {seconds} s"),
        (Lang::En, hours, 0, _) => format!("{hours} h"),
        (Lang::En, hours, minutes, _) => format!("{hours} h {minutes} min"),
        (Lang::ZhCn, 0, 0, seconds) => format!("{seconds} 秒"),
        (Lang::ZhCn, 0, minutes, 0) => format!("{minutes} 分钟"),
        (Lang::ZhCn, 0, minutes, seconds) => format!("{minutes} 分 {seconds} 秒"),
        (Lang::ZhCn, hours, 0, _) => format!("{hours} 小时"),
        (Lang::ZhCn, hours, minutes, _) => format!("{hours} 小时 {minutes} 分"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_missing_is_told_in_a_sentence_without_backticks() {
        assert_eq!(not_found(Lang::ZhCn, "agent `S1`"), "节点“S1”不存在。");
        assert_eq!(not_found(Lang::En, "Task 'a'"), "There is no task “a”.");
        assert_eq!(not_found(Lang::En, "`it's`"), "“it's” does not exist.");
    }

    #[test]
    fn durations_have_two_units_at_most() {
        assert_eq!(duration(Lang::En, 900), "1 s");
        assert_eq!(duration(Lang::En, 125_000), "2 min 5 s");
        assert_eq!(duration(Lang::En, 600_000), "10 min");
        assert_eq!(duration(Lang::En, 12_000_000), "3 h 20 min");
    }
}
