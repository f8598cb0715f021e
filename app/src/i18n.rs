//! All UI strings, in both languages.
//!
//! Each string is defined once, with its translations side by side, so a missing translation is a compile error. A
//! string that contains numbers or names is a function in [`phrases`], and is never assembled from fragments. API terms
//! and JSON keys stay in English.

pub mod account;
pub mod apps;
pub mod audit;
pub mod cluster;
pub mod definition;
pub mod phrases;
pub mod secrets;
pub mod shell;
pub mod zookeeper;

pub use account::AccountWords;
pub use apps::{AppWords, DeploymentWords, InstanceWords};
pub use cluster::ClusterWords;
pub use definition::FormWords;
pub use secrets::SecretWords;
pub use shell::ShellWords;
pub use zookeeper::ZnodeWords;

/// Defines a set of strings: `field: "English", "中文";`.
macro_rules! words {
    ($(#[$doc:meta])* $name:ident { $($field:ident: $en:literal, $zh:literal;)* }) => {
        $(#[$doc])*
        #[derive(Debug)]
        pub struct $name {
            $(#[doc = $en] pub $field: &'static str,)*
        }

        impl $name {
            const EN: Self = Self { $($field: $en,)* };
            const ZH_CN: Self = Self { $($field: $zh,)* };

            /// The strings in `lang`.
            pub fn of(lang: $crate::boot::Lang) -> &'static Self {
                match lang {
                    $crate::boot::Lang::En => &Self::EN,
                    $crate::boot::Lang::ZhCn => &Self::ZH_CN,
                }
            }

            /// The strings in the page's language.
            pub fn here() -> &'static Self {
                Self::of($crate::boot::Boot::here().lang)
            }

            /// All strings as (name, English, Chinese).
            #[cfg(test)]
            pub(crate) const ALL: &'static [(&'static str, &'static str, &'static str)] =
                &[$((stringify!($field), $en, $zh),)*];
        }
    };
}
pub(crate) use words;

#[cfg(test)]
mod tests {
    use super::*;

    /// Every string from every set.
    fn all() -> impl Iterator<Item = &'static (&'static str, &'static str, &'static str)> {
        let pages = AppWords::ALL.iter().chain(InstanceWords::ALL).chain(DeploymentWords::ALL);
        let pages = pages.chain(apps::traffic::TrafficWords::ALL);
        let pages = pages.chain(AccountWords::ALL).chain(SecretWords::ALL);
        let pages = pages.chain(apps::folders::FolderWords::ALL);
        let pages = pages.chain(apps::timeline::TimelineWords::ALL);
        let pages = pages.chain(audit::AuditWords::ALL);
        let pages = pages.chain(cluster::switches::SwitchWords::ALL);
        let consoles = ShellWords::ALL.iter().chain(ClusterWords::ALL).chain(pages);
        consoles.chain(FormWords::ALL).chain(ZnodeWords::ALL)
    }

    #[test]
    fn no_string_is_empty_in_any_language() {
        for (name, en, zh) in all() {
            assert!(
                !en.trim().is_empty() && !zh.trim().is_empty(),
                "the text `{name}` is empty in one of the languages"
            );
        }
    }

    #[test]
    fn chinese_strings_use_chinese_punctuation() {
        let is_chinese = |c: char| ('\u{4e00}'..='\u{9fff}').contains(&c);
        for (name, _, zh) in all() {
            let mut pairs = zh.chars().zip(zh.chars().skip(1));
            let has_latin_punctuation =
                pairs.any(|(letter, mark)| is_chinese(letter) && ",;:!?".contains(mark));
            assert!(
                !has_latin_punctuation,
                "`{name}` has Latin punctuation after a Chinese character: {zh}"
            );
        }
    }

    #[test]
    fn english_strings_contain_no_chinese() {
        let is_chinese = |c: char| ('\u{4e00}'..='\u{9fff}').contains(&c);
        for (name, en, _) in all() {
            assert!(
                name == &"other_language" || !en.contains(is_chinese),
                "`{name}` is not English: {en}"
            );
        }
    }
}
