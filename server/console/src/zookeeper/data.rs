//! Formats the data of a znode as text, as JSON or as a hex dump.

use console_data::{DataFormat, ZnodeData};

/// Maximum number of bytes shown. Kept small, because an open page may reload the data every second.
const MAX_SHOWN: usize = 32 * 1024;
/// Bytes per line of a hex dump.
const LINE: usize = 16;

/// Formats the beginning of `data`. Without a `format`, printable UTF-8 is shown as text and anything else as hex.
pub(super) fn excerpt(data: &[u8], format: Option<DataFormat>) -> ZnodeData {
    let head = head(data);
    let is_text = str::from_utf8(head).is_ok_and(|text| !text.contains(is_unprintable));
    let format = format.unwrap_or(if is_text { DataFormat::Text } else { DataFormat::Hex });
    let text = match format {
        DataFormat::Text => String::from_utf8_lossy(head).replace(is_unprintable, "\u{fffd}"),
        DataFormat::Hex => head.chunks(LINE).enumerate().map(hex_line).collect(),
    };
    let is_lossy = format == DataFormat::Text && !is_text;
    let json = if is_text && head == data { indented(data) } else { None };
    ZnodeData { format, text, json, shown: head.len() as u64, length: data.len() as u64, is_lossy }
}

/// Deep nesting can make the result a hundred times as long, and then there is none.
fn indented(data: &[u8]) -> Option<String> {
    let text = str::from_utf8(data).ok().filter(|it| it.trim_start().starts_with(['{', '[']))?;
    serde_json::from_str::<serde::de::IgnoredAny>(text).ok()?;
    app_definition::json::pretty(text).filter(|it| it.len() <= 4 * MAX_SHOWN)
}

/// Truncates `data` to `MAX_SHOWN` bytes. Never splits a UTF-8 character, because that would make text look binary.
fn head(data: &[u8]) -> &[u8] {
    if data.len() <= MAX_SHOWN {
        return data;
    }
    match str::from_utf8(&data[..MAX_SHOWN]) {
        Err(error) if error.error_len().is_none() => &data[..error.valid_up_to()],
        Ok(_) | Err(_) => &data[..MAX_SHOWN],
    }
}

fn is_unprintable(character: char) -> bool {
    character.is_control() && !matches!(character, '\n' | '\r' | '\t')
}

fn hex_line((index, bytes): (usize, &[u8])) -> String {
    let digits: Vec<_> = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
    let ascii = |&byte: &u8| if matches!(byte, b' '..=b'~') { char::from(byte) } else { '.' };
    let text: String = bytes.iter().map(ascii).collect();
    format!("{:04x}  {:width$} {text}\n", index * LINE, digits.join(" "), width = 3 * LINE)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn binary_data_is_shown_as_hex_unless_text_is_requested() {
        let data = b"0123456789abcdef\0\xff";
        let lines = [
            "0000  30 31 32 33 34 35 36 37 38 39 61 62 63 64 65 66  0123456789abcdef\n",
            "0010  00 ff                                            ..\n",
        ];
        assert_eq!(excerpt(data, None).text, lines.concat());
        let text = excerpt(data, Some(DataFormat::Text));
        assert_eq!((&*text.text, text.is_lossy), ("0123456789abcdef\u{fffd}\u{fffd}", true));
    }

    #[test]
    fn json_is_also_offered_indented_with_its_order_and_its_numbers_as_written() {
        let data = excerpt(br#"{"z":1.50,"a":12345678901234567890123}"#, None);
        assert_eq!(data.json.unwrap(), "{\n  \"z\": 1.50,\n  \"a\": 12345678901234567890123\n}\n");
        assert!(!data.text.contains('\n'));
        let deep = format!("{}{}0{}", "[".repeat(100), "0,".repeat(2_000), "]".repeat(100));
        for other in ["12", "{\"a\":", "[a]", &deep] {
            assert_eq!(excerpt(other.as_bytes(), None).json, None);
        }
    }

    #[test]
    fn long_text_is_cut_between_characters() {
        let data = excerpt("配".repeat(20_000).as_bytes(), None);
        assert_eq!((data.format, data.shown, data.length), (DataFormat::Text, 32_766, 60_000));
        assert_eq!(data.text, "配".repeat(10_922));
    }
}
