//! A schedule in words, and what is doubtful about it.

mod fields;

use wire::jobs::Schedule;

pub use self::fields::{Days, Fields, Unit};
use crate::Lang;

/// "Every day at 02:30"
pub fn words(lang: Lang, Schedule { cron, at, every, times, .. }: &Schedule) -> String {
    let at = at.as_deref().unwrap_or_default();
    match (cron, every.as_ref().map(|it| period(lang, it).unwrap_or_else(|| it.clone())), times) {
        (Some(line), ..) => Fields::of(line).map_or_else(|| line.clone(), |it| of_line(lang, &it)),
        (None, _, Some(0)) => say!(lang, "On demand", "按需运行"),
        (None, None, _) | (None, _, Some(1)) => say!(lang, "Once at {at}", "在 {at} 运行一次"),
        (None, Some(period), Some(times)) => {
            say!(lang, "Every {period}, {times} times", "每 {period}，共 {times} 次")
        }
        (None, Some(period), None) => say!(lang, "Every {period}", "每 {period}"),
    }
}

/// "1 month" for `P1M`, and "1 minute" for `PT1M` or `1m`.
fn period(lang: Lang, text: &str) -> Option<String> {
    let (mut parts, mut is_time) = (Vec::new(), true);
    for piece in text.to_ascii_lowercase().split_inclusive(|it: char| !it.is_ascii_digit()) {
        let (number, unit) = piece.split_at_checked(piece.len() - 1)?;
        let (english, chinese) = match unit {
            "p" | "t" | " " if number.is_empty() => {
                is_time = unit != "p";
                continue;
            }
            "y" => ("year", "年"),
            "m" if !is_time => ("month", "个月"),
            "w" => ("week", "周"),
            "d" => ("day", "天"),
            "h" => ("hour", "小时"),
            "m" => ("minute", "分钟"),
            "s" => ("second", "秒"),
            _ => return None,
        };
        let plural = if number.parse::<u64>().ok()? == 1 { "" } else { "s" };
        parts.push(say!(lang, "{number} {english}{plural}", "{number} {chinese}"));
    }
    Some(parts.join(" "))
}

/// "Next runs: 2030-01-01T02:30:00Z, …"
pub fn upcoming(lang: Lang, times: &[String]) -> String {
    match times.join(&say!(lang, ", ", "、")).as_str() {
        "" => say!(lang, "No run is ahead.", "今后不会运行。"),
        times => say!(lang, "Next runs: {times}", "接下来的运行：{times}"),
    }
}

/// Lines with seconds nearly always begin with 0 or a step, so any other has a field too many at its end.
fn six_fields(lang: Lang, line: &str) -> String {
    let fields = Vec::from_iter(line.split_whitespace());
    let [without_last, without_first] =
        [0, 1].map(|from| fields.iter().skip(from).take(5).copied().collect::<Vec<_>>().join(" "));
    if fields.first().is_some_and(|it| *it == "0" || it.contains('/')) {
        say!(
            lang,
            "The first field is the minute, and the sixth is the year. If the first means seconds, write {without_first}, and otherwise {without_last}.",
            "第一个字段是分钟，第六个是年份。如果第一个字段指秒，请写成 {without_first}，否则写成 {without_last}。"
        )
    } else {
        say!(
            lang,
            "The first field is the minute, and the sixth is the year. If you mean every year, write {without_last}.",
            "第一个字段是分钟，第六个是年份。如果指每一年，请写成 {without_last}。"
        )
    }
}

/// Why a valid cron line may not mean what its author thinks.
pub fn doubt(lang: Lang, line: &str) -> Option<String> {
    let it = Fields::of(line)?;
    let uneven = |field, whole: u8| step(field).filter(|it| !whole.is_multiple_of(*it));
    let weekday = it.weekday;
    Some(if it.year.is_some_and(|year| year.parse().map_or(year == "*", |it: u16| it < 8)) {
        six_fields(lang, line)
    } else if it.days() == Days::Either {
        say!(
            lang,
            "Either the day or the weekday is enough for a run. To require both, write the weekday as +{weekday}.",
            "日期和星期满足其一即会运行。若要求同时满足，请把星期写成 +{weekday}。"
        )
    } else if it.minute == "*" && (Unit::Hour.value(it.hour).or(step(it.hour))).is_some() {
        say!(
            lang,
            "The job runs 60 times in such an hour. For one run, write 0 as the minute.",
            "作业会在该小时内运行 60 次。若只需一次，请把分钟写成 0。"
        )
    } else if it.month == "*" && matches!(it.day, "29" | "30" | "31") {
        say!(
            lang,
            "A month without this day has no run. For the last day of each month, write L.",
            "没有这一天的月份不会运行。若指每月最后一天，请写 L。"
        )
    } else {
        let days = step(it.day).filter(|it| *it > 1);
        let step =
            uneven(it.minute, 60).or(uneven(it.hour, 24)).or(days).or(uneven(it.month, 12))?;
        say!(
            lang,
            "*/{step} begins anew in each hour, day, month or year. For a fixed period, use `every`.",
            "*/{step} 在每小时、每天、每月或每年都会重新计数。若需固定间隔，请使用 `every`。"
        )
    })
}

/// All that is doubtful about a schedule, each with the line or the zone that it is about.
pub fn doubts(lang: Lang, Schedule { cron, timezone, .. }: &Schedule) -> Vec<String> {
    let of_line = cron.as_ref().and_then(|it| Some(format!("`{it}`: {}", doubt(lang, it)?)));
    of_line.into_iter().chain(timezone.as_ref().and_then(|it| doubt_of_zone(lang, it))).collect()
}

/// The names `Etc/GMT+N` have POSIX's sign, which is the opposite of the usual one.
pub fn doubt_of_zone(lang: Lang, zone: &str) -> Option<String> {
    let hours = -i16::from(zone.strip_prefix("Etc/GMT")?.parse::<i8>().ok().filter(|it| *it != 0)?);
    Some(say!(lang, "{zone} means UTC{hours:+}.", "{zone} 指的是 UTC{hours:+}。"))
}

fn step(field: &str) -> Option<u8> {
    field.strip_prefix("*/")?.parse().ok()
}

fn of_line(lang: Lang, it: &Fields<'_>) -> String {
    let [minutes, hours, months] =
        [(it.minute, Unit::Minute), (it.hour, Unit::Hour), (it.month, Unit::Month)]
            .map(|(field, unit)| list(lang, field, unit));
    let clock = Unit::Hour.value(it.hour).zip(Unit::Minute.value(it.minute));
    let rhythm = match (it.minute, step(it.minute)) {
        ("*" | "*/1", _) => Some(say!(lang, "every minute", "每分钟")),
        (_, Some(step)) if 60_u8.is_multiple_of(step) => {
            Some(say!(lang, "every {step} minutes", "每 {step} 分钟"))
        }
        _ => None,
    };
    let time = match (clock, rhythm, it.hour) {
        (Some((hour, minute)), ..) => {
            say!(lang, "at {hour:02}:{minute:02}", "{hour:02}:{minute:02}")
        }
        (None, Some(rhythm), "*") => rhythm,
        (None, None, "*") if it.minute == "0" => say!(lang, "every hour", "每小时"),
        (None, None, "*") => {
            say!(lang, "every hour at minute {minutes}", "每小时第 {minutes} 分钟")
        }
        (None, Some(rhythm), _) => {
            say!(lang, "{rhythm} during hour {hours}", "{hours} 点内{rhythm}")
        }
        (None, None, _) => {
            say!(lang, "at minute {minutes} of hour {hours}", "{hours} 点的第 {minutes} 分钟")
        }
    };
    let days = days(lang, it).or_else(|| clock.map(|_| say!(lang, "every day", "每天")));
    let mut text = Vec::from_iter(days.into_iter().chain([time])).join(" ");
    text.extend((it.month != "*").then(|| say!(lang, ", in {months}", "，限 {months} 月")));
    text.extend(
        it.year
            .filter(|it| *it != "*")
            .map(|year| say!(lang, ", in the year {year}", "，限 {year} 年")),
    );
    text.get_mut(..1).into_iter().for_each(str::make_ascii_uppercase);
    text
}

fn days(lang: Lang, it: &Fields<'_>) -> Option<String> {
    let (numbers, weekdays) =
        (list(lang, it.day, Unit::Day), list(lang, it.weekday, Unit::Weekday));
    let days = match (it.day, it.days_before_last(), it.day.strip_suffix(['W', 'w'])) {
        ("*" | "*/1", ..) => {
            return (it.weekday != "*").then(|| say!(lang, "{weekdays}", "每{weekdays}"));
        }
        ("L" | "l", ..) => say!(lang, "on the last day of the month", "每月最后一天"),
        (_, Some(days), _) => {
            say!(lang, "{days} days before the last of the month", "每月最后一天之前 {days} 天")
        }
        (.., Some("L" | "l")) => {
            say!(lang, "on the last working day of the month", "每月最后一个工作日")
        }
        (.., Some(day)) => {
            say!(lang, "on the working day nearest to day {day}", "每月离 {day} 日最近的工作日")
        }
        _ => say!(lang, "on day {numbers} of the month", "每月 {numbers} 日"),
    };
    Some(match it.days() {
        Days::Plain => days,
        Days::Both => say!(lang, "{days}, but only on {weekdays},", "{days}且逢{weekdays}"),
        Days::Either => say!(lang, "{days}, and also on {weekdays},", "{days}以及每{weekdays}"),
    })
}

fn list(lang: Lang, field: &str, unit: Unit) -> String {
    let items = field.split(',').map(|it| item(lang, it, unit).unwrap_or_else(|| it.to_owned()));
    Vec::from_iter(items).join(&say!(lang, ", ", "、"))
}

fn item(lang: Lang, text: &str, unit: Unit) -> Option<String> {
    let name = |text| Some(unit.name(lang, unit.value(text)?));
    if let Some((range, step)) = text.split_once('/') {
        let (step, all) = (step.parse().ok().filter(|it| *it > 0)?, unit.values());
        let values = match range.split_once('-') {
            Some((from, to)) => unit.value(from)?..=unit.value(to)?,
            None if range == "*" => all,
            None if unit == Unit::Weekday => unit.value(range)?..=7,
            None => unit.value(range)?..=*all.end(),
        };
        let mut names = Vec::from_iter(values.step_by(step).map(|it| unit.name(lang, it)));
        if names.len() > 4 {
            names.splice(2..names.len() - 1, ["…".to_owned()]);
        }
        return (!names.is_empty()).then(|| names.join(&say!(lang, ", ", "、")));
    }
    if let Some((from, to)) = text.split_once('-') {
        let (from, to, space) =
            (name(from)?, name(to)?, if unit == Unit::Weekday { "" } else { " " });
        return Some(say!(lang, "{from} to {to}", "{from}{space}至{space}{to}"));
    }
    name(text).or_else(|| {
        let (day, nth) =
            text.split_once('#').or_else(|| Some((text.strip_suffix(['L', 'l'])?, "L")))?;
        let day = name(day)?;
        let ordinal = nth.parse::<usize>().ok();
        Some(
            match ordinal.and_then(|it| {
                ["first", "second", "third", "fourth", "fifth"].get(it.checked_sub(1)?)
            }) {
                Some(ordinal) => say!(lang, "{ordinal} {day} of the month", "月第 {nth} 个{day}"),
                None => say!(lang, "last {day} of the month", "月最后一个{day}"),
            },
        )
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_kind_of_line_is_put_into_words() {
        for (line, english, chinese) in [
            ("*/5 * * * *", "Every 5 minutes", "每 5 分钟"),
            ("@daily", "Every day at 00:00", "每天 00:00"),
            ("0 4 * * 7", "Sundays at 04:00", "每周日 04:00"),
            (
                "* 3 * * mon-fri",
                "Mondays to Fridays every minute during hour 3",
                "每周一至周五 3 点内每分钟",
            ),
            ("*/7 * * * *", "Every hour at minute 0, 7, …, 56", "每小时第 0、7、…、56 分钟"),
            (
                "0 9 1-7 * +1",
                "On day 1 to 7 of the month, but only on Mondays, at 09:00",
                "每月 1 至 7 日且逢周一 09:00",
            ),
            (
                "0 9 13 * 5",
                "On day 13 of the month, and also on Fridays, at 09:00",
                "每月 13 日以及每周五 09:00",
            ),
            (
                "0 6 ? jul 1#2",
                "Second Mondays of the month at 06:00, in July",
                "每月第 2 个周一 06:00，限 7 月",
            ),
        ] {
            let said = [Lang::En, Lang::ZhCn].map(|lang| of_line(lang, &Fields::of(line).unwrap()));
            assert_eq!(said, [english, chinese]);
        }
    }

    #[test]
    fn the_usual_misunderstandings_get_a_warning() {
        for (line, words) in [
            ("0 0 4 * * *", "seconds"),
            ("0 9 1-7 * 1", "+1"),
            ("*/45 * * * *", "`every`"),
            ("0 0 */7 * *", "`every`"),
            ("0 0 1 */5 *", "`every`"),
            ("* 9 * * *", "60 times"),
            ("0 0 31 * *", "write L"),
        ] {
            assert!(doubt(Lang::En, line).unwrap().contains(words), "{line}");
        }
        for line in ["0 4 * * * 2030", "0 9 1-7 * +1", "*/15 */6 * * 1", "@weekly"] {
            assert_eq!(doubt(Lang::En, line), None, "{line}");
        }
    }

    #[test]
    fn months_are_told_from_minutes_and_east_from_west() {
        for (every, said) in [
            ("P1M", "1 month"),
            ("P1DT2M", "1 day 2 minutes"),
            ("1h 30m", "1 hour 30 minutes"),
            ("2mo", "2mo"),
        ] {
            let schedule = Schedule { every: Some(every.to_owned()), ..Schedule::default() };
            assert_eq!(words(Lang::En, &schedule), format!("Every {said}"));
        }
        assert_eq!(doubt_of_zone(Lang::En, "Etc/GMT+8").unwrap(), "Etc/GMT+8 means UTC-8.");
    }
}
