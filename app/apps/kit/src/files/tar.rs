//! Puts the user's files into a tar archive, without reading them. The crate `tar` would need their bytes in memory.

use js_sys::Uint8Array;
use leptos::wasm_bindgen::JsValue;

use super::{blob, js};

const BLOCK: usize = 512;
const MAX_NAME: usize = 100;

/// What an archive says about a file or a folder. The name of a folder ends in a slash.
#[derive(Debug, Clone, Copy, Default)]
pub struct Member<'a> {
    pub name: &'a str,
    pub mode: u32,
    /// In seconds since 1970.
    pub modified: u64,
}

/// An archive that is being put together.
#[derive(Debug, Default)]
pub struct Archive(Vec<JsValue>);

impl Archive {
    /// `content` is a `Blob`.
    pub fn add(&mut self, member: Member<'_>, content: &JsValue) {
        let size = js::size(content, "size");
        self.0.extend([array(&header(member, size)), content.clone(), array(&padding(size))]);
    }

    /// The whole of it as a `Blob`.
    pub fn finish(mut self) -> JsValue {
        self.0.push(array(&[0; 2 * BLOCK]));
        blob(&self.0)
    }
}

fn array(bytes: &[u8]) -> JsValue {
    Uint8Array::from(bytes).into()
}

/// In GNU's format, which has room for any name and size.
fn header(member: Member<'_>, size: u64) -> Vec<u8> {
    let (name, mut all) = (member.name.as_bytes(), Vec::new());
    if name.len() > MAX_NAME {
        let length = name.len() as u64 + 1;
        all.extend(block(Member { name: "././@LongLink", ..member }, length, b'L'));
        all.extend([name, &[0], &padding(length)].concat());
    }
    all.extend(block(member, size, if name.ends_with(b"/") { b'5' } else { b'0' }));
    all
}

fn block(Member { name, mode, modified }: Member<'_>, size: u64, kind: u8) -> [u8; BLOCK] {
    let mut block = [0; BLOCK];
    let mut put = |at: usize, bytes: &[u8]| block[at..][..bytes.len()].copy_from_slice(bytes);
    put(0, &name.as_bytes()[..name.len().min(MAX_NAME)]);
    put(100, format!("{mode:07o}\0{0:07o}\0{0:07o}", 0).as_bytes());
    for (at, number) in [(124, size), (136, modified)] {
        if number < 1 << 33 {
            put(at, format!("{number:011o}").as_bytes());
        } else {
            put(at, &[&[0x80, 0, 0, 0][..], &number.to_be_bytes()].concat());
        }
    }
    // The checksum counts itself as spaces.
    put(148, b"        ");
    put(156, &[kind]);
    put(257, b"ustar  ");
    let sum: u32 = block.iter().copied().map(u32::from).sum();
    block[148..155].copy_from_slice(format!("{sum:06o}\0").as_bytes());
    block
}

fn padding(size: u64) -> Vec<u8> {
    vec![0; usize::try_from(size.wrapping_neg() % BLOCK as u64).unwrap_or_default()]
}

#[cfg(test)]
mod tests {
    use std::io::Read as _;

    use super::*;

    #[test]
    fn the_crate_tar_reads_long_names_folders_and_huge_sizes() {
        let long = format!("dumps/{}.sql", "名".repeat(40));
        let member = |name| Member { name, mode: 0o644, modified: 1_800_000_000 };
        let mut bytes = header(member("dumps/"), 0);
        bytes.extend([header(member(&long), 3), b"one".to_vec(), padding(3)].concat());
        bytes.extend(header(member("huge"), 20 << 30));
        let mut archive = ::tar::Archive::new(&bytes[..]);
        let found = archive.entries().unwrap().take(3).map(|it| {
            let (mut entry, mut text) = (it.unwrap(), String::new());
            entry.read_to_string(&mut text).unwrap();
            assert_eq!(entry.header().mtime().unwrap(), 1_800_000_000);
            let name = entry.path().unwrap().display().to_string();
            (name, entry.header().entry_type().is_dir(), entry.size(), text)
        });
        let expected =
            [("dumps/", true, 0, ""), (&long, false, 3, "one"), ("huge", false, 20 << 30, "")];
        assert_eq!(
            Vec::from_iter(found),
            expected.map(|(a, b, c, d)| (a.to_owned(), b, c, d.to_owned()))
        );
    }
}
