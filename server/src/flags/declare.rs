//! The `flags!` macro, which lets each supported flag be declared in one place.
//!
//! Each entry in the macro generates both the struct field that holds the flag's value and the flag's row in the flag
//! table. So a flag can never have a field without a row, or a row without a field.

use std::collections::BTreeMap;

use super::{Flag, Reader};

/// The supported flags of one of the original programs.
pub(crate) trait FlagSet: Sized {
    /// The flag table's rows for this set of flags.
    const FLAGS: &'static [Flag];

    /// Reads all flags. Returns `None` if any is invalid; the errors are recorded in `reader`.
    fn read(reader: &mut Reader<'_>) -> Option<Self>;

    /// The effective values, excluding secrets and hidden flags.
    fn shown(&self) -> BTreeMap<String, String>;
}

/// Declares a struct of flags. On each field, the doc comment becomes the help text, `=` sets the default value, and
/// `=>` calls methods of `Flag`.
macro_rules! flags {
    (
        $(#[doc = $about:literal])+
        pub(crate) struct $struct:ident {
            $(
                $(#[doc = $text:literal])+
                $field:ident: $type:ty $(= $default:literal)?
                $(=> $($mark:ident($($argument:expr),*)),+)?;
            )+
        }
    ) => {
        $(#[doc = $about])+
        #[derive(Debug, Clone)]
        pub(crate) struct $struct {
            $($(#[doc = $text])+ pub(crate) $field: $type,)+
        }

        impl $crate::flags::FlagSet for $struct {
            const FLAGS: &'static [$crate::flags::Flag] = &[$(
                $crate::flags::Flag::working(
                    stringify!($field),
                    &[$($text),+],
                    <$type as $crate::flags::value::FlagValue>::IS_SWITCH,
                )
                $(.default($default))?
                $($(.$mark($($argument),*))+)?
            ),+];

            fn read(reader: &mut $crate::flags::Reader<'_>) -> Option<Self> {
                $(let $field = reader.read::<$type>(stringify!($field));)+
                Some(Self { $($field: $field?),+ })
            }

            fn shown(&self) -> std::collections::BTreeMap<String, String> {
                let values = [$($crate::flags::value::FlagValue::shown(&self.$field)),+];
                let shown = Self::FLAGS.iter().zip(values);
                shown
                    .filter(|(flag, value)| {
                        !flag.is_secret && !flag.is_hidden && !value.is_empty()
                    })
                    .map(|(flag, value)| (flag.name.to_owned(), value))
                    .collect()
            }
        }
    };
}

pub(super) use flags;
