//! Names as text, and as they are in messages.

use hickory_proto::rr::Name;

pub const MAX_LABEL: usize = 63;
const MAX_NAME: usize = 253;

/// Whether `name`, given without the trailing dot, is a valid DNS name.
pub fn is_valid(name: &str) -> bool {
    name.len() <= MAX_NAME && name.split('.').all(|label| is_label(label.as_bytes()))
}

fn is_label(label: &[u8]) -> bool {
    (1..=MAX_LABEL).contains(&label.len())
        && label.iter().all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(byte))
}

/// Converts a name to the form used in DNS messages.
pub fn parse(name: &str) -> Option<Name> {
    Name::from_labels(name.split_terminator('.').map(str::as_bytes)).ok()
}

/// Converts a DNS name to lower-case text with a final dot. An invalid label is replaced with `?`. Such a label might
/// contain dots, which would be mistaken for label separators.
pub fn text(name: &Name) -> String {
    let labels = name.iter().map(|label| if is_label(label) { label } else { b"?" });
    let bytes = labels.flat_map(|label| label.iter().chain(b"."));
    bytes.map(|byte| char::from(byte.to_ascii_lowercase())).collect()
}
