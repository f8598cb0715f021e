//! What the consoles and the command line both tell people: causes, amounts, times, differences, and misspelt names.
//!
//! **Invariant.** It knows neither pages nor terminals, and never reads the clock.
#![forbid(unsafe_code)]

/// Formats the English or the Chinese text.
#[macro_export]
macro_rules! say {
    ($lang:expr, $en:literal, $zh:literal) => {
        match $lang {
            $crate::Lang::En => std::fmt::format(format_args!($en)),
            $crate::Lang::ZhCn => std::fmt::format(format_args!($zh)),
        }
    };
}

pub mod alerts;
pub mod attention;
pub mod changes;
pub mod diff;
pub mod domains;
pub mod format;
pub mod jobs;
mod lang;
pub mod left_behind;
pub mod phrases;
pub mod scaling;
pub mod schedules;
pub mod unknown;

pub use self::lang::{Lang, flaw};
