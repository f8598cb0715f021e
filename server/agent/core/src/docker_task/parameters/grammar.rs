//! Parses the values of options: sizes, durations, lists of fields, devices, limits.
//!
//! Source: docker/cli: opts/ and cli/command/container/opts.go.

use crate::engine_options::{Device, DeviceRate, Gpus, Ulimit};

/// Parses a size as `docker run` does: a number with the unit `b`, `k`, `m`, `g` or `t`. Each unit is 1024 times the
/// previous one.
pub(super) fn bytes(text: &str) -> Option<i64> {
    let lower = text.trim().to_ascii_lowercase();
    let digits = lower.find(|c: char| !c.is_ascii_digit() && c != '.').unwrap_or(lower.len());
    let (number, unit) = lower.split_at(digits);
    let shift = match unit.trim_start() {
        "" | "b" => 0,
        "k" | "kb" | "kib" => 10,
        "m" | "mb" | "mib" => 20,
        "g" | "gb" | "gib" => 30,
        "t" | "tb" | "tib" => 40,
        _ => return None,
    };
    // Keep three decimal places, as for Mesos scalar resources.
    let amount = model::Scalar::from_f64(number.parse().ok()?).ok()?.thousandths();
    Some(amount.checked_mul(1_i64 << shift)? / 1_000)
}

/// Parses a duration such as `1m30s` or `500ms` into nanoseconds.
pub(super) fn nanoseconds(text: &str) -> Option<i64> {
    if text == "0" {
        return Some(0);
    }
    let (mut rest, mut sum) = (text, 0_i64);
    while !rest.is_empty() {
        let digits = rest.find(|c: char| !c.is_ascii_digit() && c != '.')?;
        let (number, after) = rest.split_at(digits);
        let letters = after.find(|c: char| c.is_ascii_digit() || c == '.').unwrap_or(after.len());
        let (unit, next) = after.split_at(letters);
        let unit_nanos: i64 = match unit {
            "ns" => 1,
            "us" | "µs" => 1_000,
            "ms" => 1_000_000,
            "s" => 1_000_000_000,
            "m" => 60_000_000_000,
            "h" => 3_600_000_000_000,
            _ => return None,
        };
        let amount = model::Scalar::from_f64(number.parse().ok()?).ok()?.thousandths();
        sum = sum.checked_add(amount.checked_mul(unit_nanos)? / 1_000)?;
        rest = next;
    }
    (!text.is_empty()).then_some(sum)
}

/// Splits a value at its commas, as in a line of CSV; a quoted field may contain commas.
pub(super) fn fields(value: &str) -> Option<Vec<String>> {
    let (mut fields, mut field) = (Vec::new(), String::new());
    let mut is_quoted = false;
    let mut characters = value.chars().peekable();
    while let Some(character) = characters.next() {
        match character {
            '"' if is_quoted && characters.peek() == Some(&'"') => {
                characters.next();
                field.push('"');
            }
            '"' if is_quoted || field.is_empty() => is_quoted = !is_quoted,
            ',' if !is_quoted => fields.push(std::mem::take(&mut field)),
            other => field.push(other),
        }
    }
    fields.push(field);
    (!is_quoted).then_some(fields)
}

pub(super) fn device(value: &str) -> Result<Device, &'static str> {
    let is_mode = |text: &str| !text.is_empty() && text.chars().all(|c| "rwm".contains(c));
    let parts: Vec<&str> = value.split(':').collect();
    let (host, container, permissions) = match parts.as_slice() {
        [host] => (*host, *host, "rwm"),
        [host, mode] if is_mode(mode) => (*host, *host, *mode),
        [host, container] => (*host, *container, "rwm"),
        [host, container, mode] if is_mode(mode) => (*host, *container, *mode),
        _ => return Err("expected HOST[:CONTAINER][:rwm]"),
    };
    if !host.starts_with('/') || !container.starts_with('/') {
        return Err("the path must be absolute");
    }
    Ok(Device {
        host_path: host.to_owned(),
        container_path: container.to_owned(),
        permissions: permissions.to_owned(),
    })
}

/// Parses `PATH:NUMBER`; `rate` parses the number.
pub(super) fn device_rate(
    value: &str,
    rate: impl FnOnce(&str) -> Option<i64>,
) -> Result<DeviceRate, &'static str> {
    let parsed = value.split_once(':').and_then(|(path, text)| Some((path, rate(text)?)));
    match parsed {
        Some((path, rate)) if path.starts_with("/dev/") && rate >= 0 => {
            Ok(DeviceRate { path: path.to_owned(), rate })
        }
        Some(_) | None => Err("expected /dev/DEVICE:NUMBER"),
    }
}

/// The limit names that `docker run --ulimit` accepts.
const ULIMITS: [&str; 16] = [
    "core",
    "cpu",
    "data",
    "fsize",
    "locks",
    "memlock",
    "msgqueue",
    "nice",
    "nofile",
    "nproc",
    "rss",
    "rtprio",
    "rttime",
    "sigpending",
    "stack",
    "as",
];

pub(super) fn ulimit(value: &str) -> Result<Ulimit, &'static str> {
    const GRAMMAR: &str = "expected NAME=SOFT[:HARD]";
    let (name, limits) = value.split_once('=').ok_or(GRAMMAR)?;
    if !ULIMITS.contains(&name) {
        return Err("unknown limit");
    }
    let (soft, hard) = limits.split_once(':').unwrap_or((limits, limits));
    let number = |text: &str| text.parse::<i64>().ok().filter(|limit| *limit >= -1).ok_or(GRAMMAR);
    let (soft, hard) = (number(soft)?, number(hard)?);
    if hard != -1 && (soft > hard || soft == -1) {
        return Err("the soft limit exceeds the hard limit");
    }
    Ok(Ulimit { name: name.to_owned(), soft, hard })
}

/// Parses `all`, a number, or fields such as `"device=0,1",capabilities=utility`.
pub(super) fn gpus(value: &str) -> Result<Gpus, &'static str> {
    const GRAMMAR: &str =
        "expected `all`, a number, or the fields count=, device=, driver= and capabilities=";
    let mut gpus = Gpus::default();
    let list = |text: &str| text.split(',').map(str::to_owned).collect::<Vec<_>>();
    let count = |text: &str| match text {
        "all" => Ok(Some(-1)),
        number => number.parse().map(Some).map_err(|_| GRAMMAR),
    };
    for field in fields(value).ok_or(GRAMMAR)? {
        match field.split_once('=') {
            None => gpus.count = count(&field)?,
            Some(("count", text)) => gpus.count = count(text)?,
            Some(("device", text)) => gpus.devices = list(text),
            Some(("driver", text)) => gpus.driver = Some(text.to_owned()),
            Some(("capabilities", text)) => gpus.capabilities = list(text),
            Some(_) => return Err(GRAMMAR),
        }
    }
    match (gpus.count, gpus.devices.is_empty()) {
        (Some(_), false) => Err("expected either devices or a count, not both"),
        (None, true) => Ok(Gpus { count: Some(1), ..gpus }),
        _ => Ok(gpus),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn durations_are_parsed_as_in_go() {
        for (text, expected) in [
            ("1m30s", Some(90_000_000_000)),
            ("1.5s", Some(1_500_000_000)),
            ("500ms", Some(500_000_000)),
            ("2h", Some(7_200_000_000_000)),
            ("0", Some(0)),
            ("", None),
            ("5", None),
            ("s", None),
            ("5 s", None),
            ("-5s", None),
        ] {
            assert_eq!(nanoseconds(text), expected, "{text:?}");
        }
    }

    #[test]
    fn a_quoted_comma_is_not_a_separator() {
        assert_eq!(fields(r#""device=0,1",driver=x"#).unwrap(), ["device=0,1", "driver=x"]);
        assert_eq!(fields(r#"a="b",c"#).unwrap(), [r#"a="b""#, "c"]);
        assert_eq!(fields(r#""a""b""#).unwrap(), [r#"a"b"#]);
        assert_eq!(fields(r#""a,b"#), None);
    }

    #[test]
    fn gpus_are_counted_or_named() {
        assert_eq!(gpus("all").unwrap().count, Some(-1));
        assert_eq!(gpus("2").unwrap().count, Some(2));
        let named = gpus(r#""device=0,1","capabilities=utility,compute",driver=nvidia"#).unwrap();
        assert_eq!((named.count, named.devices), (None, vec!["0".to_owned(), "1".to_owned()]));
        assert_eq!(named.capabilities, ["utility", "compute"]);
        assert_eq!(gpus("capabilities=utility").unwrap().count, Some(1));
        assert!(gpus("some").is_err() && gpus("2,device=0").is_err());
    }
}
