//! The text in a file that a user has saved.

/// UTF-8, or what a byte-order mark says. Other bytes become U+FFFD, and the flag says whether there were any.
pub fn decode(bytes: &[u8]) -> (String, bool) {
    let (text, _, is_malformed) = encoding_rs::UTF_8.decode(bytes);
    (text.into_owned(), is_malformed)
}

/// The same; `None` unless all of it is text.
pub fn decode_whole(bytes: &[u8]) -> Option<String> {
    let (text, is_malformed) = decode(bytes);
    (!is_malformed && !text.contains('\0')).then_some(text)
}
