//! The fields of a cron line. The scheduler reads them here too, so that the words cannot differ from the runs.

use std::ops::RangeInclusive;

use crate::Lang;

const NICKNAMES: [(&str, &str); 7] = [
    ("@yearly", "0 0 1 1 *"),
    ("@annually", "0 0 1 1 *"),
    ("@monthly", "0 0 1 * *"),
    ("@weekly", "0 0 * * 0"),
    ("@daily", "0 0 * * *"),
    ("@midnight", "0 0 * * *"),
    ("@hourly", "0 * * * *"),
];
const WEEKDAYS: [&str; 7] =
    ["Sundays", "Mondays", "Tuesdays", "Wednesdays", "Thursdays", "Fridays", "Saturdays"];
const MONTHS: [&str; 12] = [
    "January",
    "February",
    "March",
    "April",
    "May",
    "June",
    "July",
    "August",
    "September",
    "October",
    "November",
    "December",
];

/// A line that has been split, but not checked.
#[derive(Debug, Clone, Copy)]
pub struct Fields<'a> {
    /// The first field.
    pub minute: &'a str,
    /// The second field.
    pub hour: &'a str,
    /// Of the month; `*` for `?`.
    pub day: &'a str,
    /// The fourth field.
    pub month: &'a str,
    /// Without its `+`; `*` for `?`.
    pub weekday: &'a str,
    /// The sixth field.
    pub year: Option<&'a str>,
    has_plus: bool,
}

/// How the day and the weekday go together.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Days {
    /// One of the two is `*`.
    Plain,
    /// One of the two has to fit.
    Either,
    /// Both have to fit.
    Both,
}

/// What a field counts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Unit {
    /// 0 to 59.
    Minute,
    /// 0 to 23.
    Hour,
    /// 1 to 31.
    Day,
    /// 1 to 12.
    Month,
    /// 0 to 6, from Sunday, which is also 7.
    Weekday,
}

impl<'a> Fields<'a> {
    /// `None` unless the line has five or six fields, or is a name such as `@daily`.
    pub fn of(line: &'a str) -> Option<Self> {
        let named = NICKNAMES.iter().find(|(name, _)| name.eq_ignore_ascii_case(line.trim()));
        let all = Vec::from_iter(named.map_or(line, |it| it.1).split_whitespace());
        let [minute, hour, day, month, weekday, ref rest @ ..] = all[..] else { return None };
        let (has_plus, year) = (weekday.starts_with('+'), rest.first().copied());
        let [day, weekday] =
            [day, &weekday[usize::from(has_plus)..]].map(|it| if it == "?" { "*" } else { it });
        (rest.len() < 2).then_some(Self { minute, hour, day, month, weekday, year, has_plus })
    }

    /// Compat: Vixie's cron looks only at the first character of each field.
    pub fn days(&self) -> Days {
        let both = [self.day, self.weekday];
        if both.contains(&"*") {
            Days::Plain
        } else if self.has_plus || both.iter().any(|it| it.starts_with('*')) {
            Days::Both
        } else {
            Days::Either
        }
    }

    /// The `N` of a day `L-N`.
    pub fn days_before_last(&self) -> Option<u8> {
        self.day.strip_prefix(['L', 'l'])?.strip_prefix('-')?.parse().ok()
    }
}

impl Unit {
    /// Each of its values once.
    pub fn values(self) -> RangeInclusive<u8> {
        match self {
            Self::Minute => 0..=59,
            Self::Hour => 0..=23,
            Self::Day => 1..=31,
            Self::Month => 1..=12,
            Self::Weekday => 0..=6,
        }
    }

    /// Reads a number, or a name such as `mon`.
    pub fn value(self, text: &str) -> Option<u8> {
        let mut named = self.names().iter().zip(self.values());
        let value = named.find(|(name, _)| name[..3].eq_ignore_ascii_case(text)).map(|it| it.1);
        let exists = |it: &u8| self.values().contains(it) || (self, *it) == (Self::Weekday, 7);
        value.or_else(|| text.parse().ok().filter(exists))
    }

    fn names(self) -> &'static [&'static str] {
        match self {
            Self::Month => &MONTHS,
            Self::Weekday => &WEEKDAYS,
            Self::Minute | Self::Hour | Self::Day => &[],
        }
    }

    pub(super) fn name(self, lang: Lang, value: u8) -> String {
        let at = usize::from(value);
        match (self, lang) {
            (Self::Weekday, Lang::En) => WEEKDAYS[at % 7].to_owned(),
            (Self::Weekday, _) => {
                format!("周{}", ["日", "一", "二", "三", "四", "五", "六"][at % 7])
            }
            (Self::Month, Lang::En) => MONTHS[at - 1].to_owned(),
            _ => value.to_string(),
        }
    }
}
