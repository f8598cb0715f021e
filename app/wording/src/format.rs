//! Formats numbers, sizes and times. All functions are pure and depend on neither the clock nor the system locale.

mod time;

pub use time::{ago, from_iso, iso, local_iso};
pub use time::{clock_time, day};

/// A number with thousands separators, at most 3 decimals and no trailing zeros: "1,234.5".
pub fn number(value: f64) -> String {
    decimals(value, 3)
}

/// A number with at most 4 decimals and no trailing zeros, for the sidebar: "23.3".
pub fn precise(value: f64) -> String {
    decimals(value, 4)
}

/// A whole number with thousands separators: "1,205".
pub fn count(value: u64) -> String {
    group(&value.to_string())
}

/// A fraction as a percentage: "21%", "2.5%".
pub fn share(value: f64) -> String {
    format!("{}%", percent(value, 1.0))
}

/// Formats `part` as a percentage of `whole`, without the `%` sign. Values below 10 get one decimal ("4.4"), and larger
/// values get none ("57"). Returns "0" if `whole` is 0.
pub fn percent(part: f64, whole: f64) -> String {
    if whole <= 0.0 {
        return "0".to_owned();
    }
    let value = 100.0 * part / whole;
    decimals(value, if value < 10.0 { 1 } else { 0 })
}

/// Width of a bar segment in CSS: a percentage from 0 to 100 with 2 decimals.
pub fn bar(part: f64, whole: f64) -> String {
    let value = if whole <= 0.0 { 0.0 } else { (100.0 * part / whole).clamp(0.0, 100.0) };
    format!("{}%", decimals(value, 2))
}

/// Formats bytes with three significant digits: "512 MiB", "1.25 GiB".
pub fn bytes(value: f64) -> String {
    const UNITS: [&str; 6] = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"];
    let (mut value, mut step) = (value.max(0.0), 0);
    while value >= 1024.0 && step + 1 < UNITS.len() {
        value /= 1024.0;
        step += 1;
    }
    let places = usize::from(value < 100.0) + usize::from(value < 10.0);
    format!("{} {}", decimals(value, places), UNITS[step])
}

/// Formats a size that is given in MiB.
pub fn mebibytes(value: f64) -> String {
    bytes(value * 1_048_576.0)
}

/// Shortens a Mesos id for the cluster console by keeping only the part after the fourth dash: "…7d3507a6f0ca-S9".
pub fn short_id(id: &str) -> String {
    match id.match_indices('-').nth(3) {
        Some((dash, _)) if dash + 1 < id.len() => format!("…{}", &id[dash + 1..]),
        _ => id.to_owned(),
    }
}

/// Maximum number of characters displayed for the name part of a task id. A longer name is shortened.
const MAX_TASK_NAME_CHARS: usize = 20;

/// Shortens a task id to the parts that distinguish the tasks of one app: the start of the UUID, the container name,
/// and the attempt number (if above 1). Example: "nginx.instance-f1a121be….2".
pub fn short_task(id: &str) -> String {
    let suffix = id.find(".instance-").map(|dot| dot + ".instance-".len()).or_else(|| {
        let dot = id.rfind('.')?;
        (id.len() - dot > 30).then_some(dot + 1)
    });
    let Some(start) = suffix else { return id.to_owned() };
    let Some(dash) = id[start..].find('-') else { return id.to_owned() };
    let name_end = id[..start].rfind('.').unwrap_or(start);
    let mut text = clipped(&id[..name_end], MAX_TASK_NAME_CHARS);
    text.push_str(&id[name_end..start + dash]);
    text.push('…');
    let rest = id[start..].split('.').skip(1);
    for part in rest.filter(|part| !matches!(*part, "_app" | "1")) {
        text.push('.');
        text.push_str(part);
    }
    text
}

/// What tells a task from the others of its app: "f1a121be", and "f1a121be.2" for the instance's second run. In a pod
/// it has the name of the container: "f1a121be.nginx".
pub fn task_tag(id: &str) -> String {
    // The run of a job goes by its due time.
    if let Some((_, run)) = id.rsplit_once(".job-").filter(|_| !id.contains(".instance-")) {
        return run.chars().take(14).collect();
    }
    let rest = id.rsplit_once(".instance-").map_or(id, |(_, rest)| rest);
    let start = rest.split(['-', '.']).next().unwrap_or(rest);
    let (container, run) = container_and_run(id).unzip();
    let parts = [Some(start), container.filter(|it| *it != "_app"), run.filter(|it| *it != "1")];
    parts.into_iter().flatten().collect::<Vec<_>>().join(".")
}

/// The name of the container that a task of a pod runs.
pub fn container_of(id: &str) -> Option<&str> {
    container_and_run(id).map(|(name, _)| name).filter(|name| *name != "_app")
}

fn container_and_run(id: &str) -> Option<(&str, &str)> {
    id.rsplit_once(".instance-")?.1.split_once('.')?.1.split_once('.')
}

/// Shortens `text` to at most `max_chars` characters by removing its middle: "legacy-monolit…red-to-rename".
pub fn clipped(text: &str, max_chars: usize) -> String {
    let length = text.chars().count();
    if length <= max_chars {
        return text.to_owned();
    }
    let (first, last) = (max_chars / 2, (max_chars - 1) / 2);
    let head = text.chars().take(first);
    head.chain(['…']).chain(text.chars().skip(length - last)).collect()
}

/// A task state without `TASK_`: "RUNNING".
pub fn short_state(state: &str) -> &str {
    state.trim_prefix("TASK_")
}

fn decimals(value: f64, places: usize) -> String {
    let text = format!("{value:.places$}");
    let (whole, fraction) = text.split_once('.').unwrap_or((&text, ""));
    let fraction = fraction.trim_end_matches('0');
    let whole = if whole == "-0" && fraction.is_empty() { "0" } else { whole };
    if fraction.is_empty() { group(whole) } else { format!("{}.{fraction}", group(whole)) }
}

fn group(digits: &str) -> String {
    let (sign, digits) = digits.strip_prefix('-').map_or(("", digits), |rest| ("-", rest));
    let mut text = String::from(sign);
    for (index, digit) in digits.chars().enumerate() {
        if index > 0 && (digits.len() - index).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_have_thousands_separators_and_no_trailing_zeros() {
        assert_eq!(number(0.2), "0.2");
        assert_eq!(number(1234.5), "1,234.5");
        assert_eq!(number(12.0), "12");
        assert_eq!(number(-0.0001), "0");
        assert_eq!(precise(0.1 + 0.2), "0.3");
        assert_eq!(count(1_234_567), "1,234,567");
        assert_eq!(number(-1234.0), "-1,234");
    }

    #[test]
    fn fractions_are_formatted_as_percentages() {
        assert_eq!([share(0.211_67), share(0.025)], ["21%", "2.5%"]);
        assert_eq!(percent(6.8, 12.0), "57");
        assert_eq!(percent(916.0, 20889.6), "4.4");
        assert_eq!(percent(1.0, 0.0), "0");
        assert_eq!(bar(3.0, 2.0), "100%");
    }

    #[test]
    fn sizes_have_binary_units_and_three_digits() {
        assert_eq!(bytes(0.0), "0 B");
        assert_eq!(mebibytes(900.0), "900 MiB");
        assert_eq!(mebibytes(1024.0), "1 GiB");
        assert_eq!(mebibytes(1280.0), "1.25 GiB");
        assert_eq!(mebibytes(366.7 * 1024.0), "367 GiB");
        assert_eq!(mebibytes(2.5 * 1024.0 * 1024.0), "2.5 TiB");
    }

    #[test]
    fn short_ids_keep_the_part_after_the_fourth_dash() {
        assert_eq!(short_id("6bc17bcc-433c-425e-b85e-232ffa42fe4f-S9"), "…232ffa42fe4f-S9");
        assert_eq!(short_id("S9"), "S9");
        assert_eq!(short_id("a-b-c-d-"), "a-b-c-d-");
    }

    #[test]
    fn short_task_ids_keep_their_distinguishing_parts() {
        let uuid = "f1a121be-2e6d-11ed-9b0c-0242c0a80a03";
        for (rest, short) in [
            ("._app.1", "nginx.instance-f1a121be…"),
            ("._app.2", "nginx.instance-f1a121be….2"),
            ("._app.11", "nginx.instance-f1a121be….11"),
            (".web.1", "nginx.instance-f1a121be….web"),
        ] {
            assert_eq!(short_task(&format!("nginx.instance-{uuid}{rest}")), short);
        }
        assert_eq!(short_task(&format!("nginx.{uuid}")), "nginx.f1a121be…");
        assert_eq!(short_task("job-1"), "job-1");
    }

    #[test]
    fn long_names_are_truncated_in_the_middle() {
        let name = "legacy-monolith-that-nobody-ever-dared-to-rename";
        let id = format!("{name}.instance-4d938785-2e6d-11ed-9b0c-0242c0a80a03._app.3");
        assert_eq!(short_task(&id), "legacy-mon…to-rename.instance-4d938785….3");
        assert_eq!(clipped("日志日志日志", 5), "日志…日志");
        assert_eq!(clipped("short", 5), "short");
    }
}
