//! Reads scalars as switches, numbers, sizes, times and command lines.

use crate::node::{Node, Value};
use crate::{Problem, Result, words};

impl Node {
    pub(crate) fn parsed<T>(
        &self,
        example: &'static str,
        parse: impl FnOnce(&str) -> Option<T>,
    ) -> Result<T> {
        self.text().ok().and_then(parse).ok_or_else(|| self.expected(example))
    }

    pub(crate) fn switch(&self) -> Result<bool> {
        self.parsed("true", |text| match &*text.to_ascii_lowercase() {
            "true" | "yes" | "y" | "on" => Some(true),
            "false" | "no" | "n" | "off" => Some(false),
            _ => None,
        })
    }

    pub(crate) fn count(&self) -> Result<u32> {
        self.parsed("2", |text| text.parse().ok())
    }

    /// As in YAML, it is octal only with a leading `0` or `0o`.
    pub(crate) fn mode(&self) -> Result<u32> {
        self.mode_up_to(0o777)
    }

    pub(crate) fn mode_up_to(&self, most: u32) -> Result<u32> {
        self.parsed("0440", |text| {
            let (digits, base) =
                (text.trim_prefix("0o"), if text.starts_with('0') { 8 } else { 10 });
            u32::from_str_radix(digits, base).ok().filter(|it| *it <= most)
        })
    }

    /// The number of a user or a group. To `chown`, the highest means none.
    pub(crate) fn owner(&self) -> Result<u32> {
        self.parsed("1000", |text| text.parse().ok().filter(|it| *it != u32::MAX))
    }

    pub(crate) fn cpus(&self) -> Result<f64> {
        self.parsed("0.5", |text| text.parse().ok().filter(|it: &f64| it.is_finite() && *it >= 0.0))
    }

    pub(crate) fn mebibytes(&self) -> Result<u32> {
        self.parsed("512m", |text| {
            let (amount, unit) = leading_number(text)?;
            let unit = unit.trim().to_ascii_lowercase();
            let unit = unit.strip_suffix("ib").or(unit.strip_suffix('b')).unwrap_or(&unit);
            let (power, _) = (-2..).zip(["", "k", "m", "g", "t"]).find(|it| it.1 == unit)?;
            // Less than a mebibyte means that the unit is missing.
            Some(amount * 1024_f64.powi(power))
                .filter(|it| *it <= 0.0 || *it >= 1.0)
                .and_then(rounded_up)
        })
    }

    pub(crate) fn seconds(&self) -> Result<u32> {
        self.duration(1.0)
    }

    /// A bare number has this unit already.
    pub(crate) fn microseconds(&self) -> Result<u32> {
        self.count().or_else(|_| self.duration(1e6))
    }

    fn duration(&self, per_second: f64) -> Result<u32> {
        const UNITS: [(&str, f64); 6] =
            [("ns", 1e-9), ("us", 1e-6), ("ms", 1e-3), ("s", 1.0), ("m", 60.0), ("h", 3_600.0)];
        self.parsed("1m30s", |mut rest| {
            let mut sum = 0.0;
            while !matches!(rest, "" | "0") {
                let (amount, after) = leading_number(rest)?;
                let (unit, factor) = UNITS.iter().find(|it| after.starts_with(it.0))?;
                (sum, rest) = (sum + amount * (factor * per_second), &after[unit.len()..]);
            }
            rounded_up(sum)
        })
    }

    /// A list of words, or a line that is split much as a shell would, but is not run by one.
    pub(crate) fn words(&self) -> Result<Vec<String>> {
        if let Value::List(items) = &self.value {
            return items.iter().map(|it| it.text().map(str::to_owned)).collect();
        }
        self.parsed("sh -c 'echo hello'", |line| Some(words::split(line)?.0))
    }

    /// The sign of the shell at which [`Self::words`] has stopped.
    pub(crate) fn shell_sign(&self) -> Option<char> {
        words::split(self.text().ok()?)?.1.chars().next()
    }

    /// The value that two keys share, such as `mem_limit` and its long form. Compose refuses two different ones too.
    pub(crate) fn either<T: PartialEq>(
        &self,
        [key, other]: [&'static str; 2],
        read: impl Fn(&Self) -> Result<Option<T>>,
    ) -> Result<Option<T>> {
        let value = |key| self.at(key)?.map_or(Ok(None), &read);
        match (value(key)?, value(other)?, self.at(key)?) {
            (Some(one), Some(another), Some(node)) if one != another => {
                Err(node.place.has(Problem::Disagrees(other)))
            }
            (one, another, _) => Ok(one.or(another)),
        }
    }
}

fn leading_number(text: &str) -> Option<(f64, &str)> {
    let rest = text.trim_start_matches(|c: char| c.is_ascii_digit() || c == '.');
    Some((text.strip_suffix(rest)?.parse().ok()?, rest))
}

#[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the range is checked")]
pub(crate) fn rounded_up(amount: f64) -> Option<u32> {
    (0.0..=f64::from(i32::MAX)).contains(&amount).then(|| amount.ceil() as u32)
}

/// FNV-1a. Names and definitions depend on it, so it must be the same in every version.
pub(crate) fn fnv(text: &str) -> u64 {
    let step = |hash: u64, byte| (hash ^ u64::from(byte)).wrapping_mul(0x100_0000_01b3);
    text.bytes().fold(0xcbf2_9ce4_8422_2325, step)
}
