//! The strings that both consoles share, and the macro with which every crate defines its own.
//!
//! Each string is defined once, with its translations side by side, so a missing translation is a compile error. A
//! string that contains numbers or names is a function in [`phrases`], and is never assembled from fragments. API terms
//! and JSON keys stay in English.

pub mod account;
pub mod attention;
pub mod forecast;
pub mod masters;
pub(crate) mod palette;
pub mod shell;
mod states;
pub mod usage;

pub use account::AccountWords;
pub use shell::ShellWords;
pub use states::task_state;
pub use wording::{flaw, phrases};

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
