//! A file on the user's machine. The browser reads it only when, and as far as, it is asked to.

use std::ops::Range;

use js_sys::Uint8Array;
use kit::boot::Lang;
use leptos::wasm_bindgen::JsValue;
use send_wrapper::SendWrapper;

use super::js;
use crate::i18n::files as say;

/// A file that the user has chosen or dropped. Its errors are sentences for the user.
#[derive(Debug, Clone)]
pub struct Chosen {
    /// Its name, after those of the folders that came with it: `shop/html/index.html`.
    pub path: String,
    /// In bytes.
    pub size: u64,
    file: SendWrapper<JsValue>,
}

impl Chosen {
    pub(super) fn new(path: String, file: JsValue) -> Self {
        Self { path, size: js::size(&file, "size"), file: SendWrapper::new(file) }
    }

    /// The browser's `File`.
    pub fn blob(&self) -> &JsValue {
        &self.file
    }

    /// When it was last changed, in seconds since 1970.
    pub fn modified(&self) -> u64 {
        js::size(&self.file, "lastModified") / 1_000
    }

    /// A part of it.
    pub async fn read(&self, lang: Lang, part: Range<u64>) -> Result<Vec<u8>, String> {
        let read = async {
            let ends = [part.start, part.end].map(|it| JsValue::from(it as f64));
            let part = js::call(&self.file, "slice", &ends)?;
            js::settled(js::call(&part, "arrayBuffer", &[])?).await
        };
        let buffer = read.await.map_err(|_| say::unreadable(lang, &self.path))?;
        Ok(Uint8Array::new(&buffer).to_vec())
    }

    /// All of it, unless it has more than `most` bytes.
    pub async fn bytes(&self, lang: Lang, most: usize) -> Result<Vec<u8>, String> {
        if self.size > most as u64 {
            return Err(say::too_large(lang, &self.path, self.size, most as u64));
        }
        self.read(lang, 0..self.size).await
    }

    /// The same as text.
    pub async fn text(&self, lang: Lang, most: usize) -> Result<String, String> {
        decoded(&self.bytes(lang, most).await?).ok_or_else(|| say::not_text(lang, &self.path))
    }
}

/// Whether a file that begins so is meant to be run. Browsers do not tell its mode.
pub fn is_program(start: &[u8]) -> bool {
    start.starts_with(b"#!") || start.starts_with(b"\x7fELF")
}

/// UTF-8, or what a byte-order mark says. `None` if it is not text.
pub fn decoded(bytes: &[u8]) -> Option<String> {
    let wide = |rest: &[u8], unit: fn([u8; 2]) -> u16| match rest.as_chunks() {
        (pairs, []) => {
            char::decode_utf16(pairs.iter().copied().map(unit)).map(Result::ok).collect()
        }
        _ => None,
    };
    let text: Option<String> = match bytes {
        [0xff, 0xfe, rest @ ..] => wide(rest, u16::from_le_bytes),
        [0xfe, 0xff, rest @ ..] => wide(rest, u16::from_be_bytes),
        [0xef, 0xbb, 0xbf, rest @ ..] | rest => String::from_utf8(rest.to_vec()).ok(),
    };
    text.filter(|it| !it.contains('\0'))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_read_as_editors_save_it_and_nothing_else_is_text() {
        for bytes in [
            "a中".as_bytes(),
            "\u{feff}a中".as_bytes(),
            b"\xff\xfea\0\x2d\x4e",
            b"\xfe\xff\0a\x4e\x2d",
        ] {
            assert_eq!(decoded(bytes).as_deref(), Some("a中"), "{bytes:?}");
        }
        for bytes in [b"\x89PNG".as_slice(), b"a\0b", b"\xff\xfea", b"\xff\xfe\0\xd8"] {
            assert_eq!(decoded(bytes), None, "{bytes:?}");
        }
    }
}
