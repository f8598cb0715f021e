//! The strings that both consoles share, and the macro with which every crate defines its own.
//!
//! Each string is defined once, with its translations side by side, so a missing translation is a compile error. A
//! string that contains numbers or names is a function in [`phrases`], and is never assembled from fragments. API terms
//! and JSON keys stay in English.

/// Formats the English or the Chinese text.
#[macro_export]
macro_rules! say {
    ($lang:expr, $en:literal, $zh:literal) => {
        match $lang {
            $crate::boot::Lang::En => std::fmt::format(format_args!($en)),
            $crate::boot::Lang::ZhCn => std::fmt::format(format_args!($zh)),
        }
    };
}

pub mod account;
pub mod attention;
pub mod forecast;
pub mod masters;
pub(crate) mod palette;
pub mod phrases;
pub mod shell;
mod states;
pub mod usage;

pub use account::AccountWords;
pub use shell::ShellWords;
pub use states::task_state;

/// Defines a set of strings: `field: "English", "中文";`.
#[macro_export]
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
        }

        #[test]
        fn the_strings_are_well_formed_in_both_languages() {
            $(assert_eq!($crate::i18n::flaw(stringify!($field), $en, $zh), None, "{}", stringify!($field));)*
        }
    };
}

/// What is wrong with a string and its translation. Every set of strings has a test that asks this.
pub fn flaw(name: &str, en: &str, zh: &str) -> Option<&'static str> {
    let is_chinese = |c: char| ('\u{4e00}'..='\u{9fff}').contains(&c);
    let mut pairs = zh.chars().zip(zh.chars().skip(1));
    if en.trim().is_empty() || zh.trim().is_empty() {
        Some("it is empty in one of the languages")
    } else if pairs.any(|(letter, mark)| is_chinese(letter) && ",;:!?".contains(mark)) {
        Some("it has Latin punctuation after a Chinese character")
    } else if name != "other_language" && en.contains(is_chinese) {
        Some("its English contains Chinese")
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn empty_and_mixed_strings_are_flawed() {
        for (en, zh) in [(" ", "好"), ("Good", ""), ("Good", "好,"), ("好", "好")] {
            assert!(flaw("good", en, zh).is_some(), "{en} {zh}");
        }
        assert_eq!(flaw("good", "Good,", "好，"), None);
    }
}
