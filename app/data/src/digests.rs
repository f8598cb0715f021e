//! Shortens the digests in the names of images and files for display.

const MARK: &str = "@sha256:";
const DIGITS: usize = 64;
/// As many as Docker and the command line show.
const SHOWN: usize = 12;

/// `text` with only the first digits of each digest, and "…" for the rest.
pub fn with_short_digests(text: &str) -> String {
    let mut parts = text.split(MARK);
    let mut short = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        short += MARK;
        if part.bytes().take_while(u8::is_ascii_hexdigit).count() == DIGITS {
            short.extend([&part[..SHOWN], "…", &part[DIGITS..]]);
        } else {
            short += part;
        }
    }
    short
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_digests_are_shortened() {
        let digest = "0123456789abcdef".repeat(4);
        assert_eq!(
            with_short_digests(&format!("a@sha256:{digest} 和 b@sha256:{digest}")),
            "a@sha256:0123456789ab… 和 b@sha256:0123456789ab…"
        );
        for text in ["", "nginx", "a@sha256:", "a@sha256:12图", &digest] {
            assert_eq!(with_short_digests(text), text);
        }
    }
}
