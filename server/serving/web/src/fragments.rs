//! Builds JSON responses, plain or gzipped, from fragments that are shared between many responses.
//!
//! Each fragment is compressed once and independently, into deflate blocks that end on a byte boundary. Such blocks can
//! be joined in any order to form a single gzip member (RFC 1951, RFC 1952).

use std::sync::{Arc, OnceLock};

use axum::http::header::{CONTENT_ENCODING, CONTENT_TYPE, VARY};
use axum::http::{HeaderMap, HeaderValue};
use axum::response::{IntoResponse as _, Response};
use bytes::Bytes;
use crc32fast::Hasher;
use flate2::{Compress, Compression, FlushCompress};

use super::query::Query;
use super::site::{accepts, is_large};
use super::{bulk, jsonp};

/// The gzip header: deflate, with no file name, time or operating system.
const GZIP_HEADER: &[u8] = &[0x1f, 0x8b, 8, 0, 0, 0, 0, 0, 0, 0xff];
/// An empty deflate block that is marked as the last one.
const LAST_BLOCK: &[u8] = &[3, 0];

/// A piece of a body. Clones share the text and its compressed form.
#[derive(Debug, Clone, Default)]
pub struct Fragment(Arc<Forms>);

#[derive(Debug, Default)]
struct Forms {
    text: Bytes,
    /// The compressed text, and the checksum of the uncompressed text.
    deflated: OnceLock<(Bytes, Hasher)>,
}

impl From<Vec<u8>> for Fragment {
    fn from(text: Vec<u8>) -> Self {
        Self(Arc::new(Forms { text: text.into(), deflated: OnceLock::new() }))
    }
}

impl AsRef<[u8]> for Fragment {
    fn as_ref(&self) -> &[u8] {
        &self.0.text
    }
}

/// Like [`super::json`], for pre-rendered text. This function may compress the text, so call it from a thread that may
/// block.
pub fn json(query: &Query, request: &HeaderMap, mut body: Vec<Fragment>) -> Response {
    let content_type = match jsonp::function(query) {
        Ok(None) => "application/json",
        Ok(Some(function)) => {
            body.insert(0, format!("{function}(").into_bytes().into());
            body.push(b");".to_vec().into());
            "text/javascript"
        }
        Err(refusal) => return refusal.into_response(),
    };
    let length: u64 = body.iter().map(|fragment| fragment.0.text.len() as u64).sum();
    let mut response = if is_large(length) && accepts(request, "gzip") {
        let headers = [(CONTENT_ENCODING, "gzip"), (VARY, "accept-encoding")];
        (headers, bulk::response(gzip(&body, length))).into_response()
    } else {
        bulk::response(body.iter().map(|fragment| fragment.0.text.clone()).collect())
    };
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(content_type));
    response
}

fn gzip(body: &[Fragment], length: u64) -> Vec<Bytes> {
    let (mut pieces, mut total) = (vec![Bytes::from_static(GZIP_HEADER)], Hasher::new());
    for Fragment(forms) in body {
        let (blocks, checksum) = forms.deflated.get_or_init(|| {
            let mut checksum = Hasher::new();
            checksum.update(&forms.text);
            (deflate(&forms.text), checksum)
        });
        pieces.push(blocks.clone());
        total.combine(checksum);
    }
    let (checksum, length) = (total.finalize().to_le_bytes(), length.to_le_bytes());
    pieces.push([LAST_BLOCK, checksum.as_slice(), &length[..4]].concat().into());
    pieces
}

fn deflate(text: &[u8]) -> Bytes {
    let mut compressor = Compress::new(Compression::fast(), false);
    // Allocate for the worst case, so that a single compressor call consumes all input and completes the flush.
    let mut blocks = Vec::with_capacity(2 * text.len() + 1_024);
    compressor
        .compress_vec(text, &mut blocks, FlushCompress::Sync)
        .expect("a new compressor accepts any bytes");
    Bytes::copy_from_slice(&blocks)
}

#[cfg(test)]
mod tests {
    use std::io::Read as _;

    use super::*;

    #[test]
    fn fragments_are_compressed_once_and_form_one_gzip_member() {
        let noise = |length: usize| (0..length).map(|_| rand::random()).collect::<Vec<u8>>();
        let texts = [noise(1), b"task".repeat(100_000), noise(200_000), noise(300)];
        let whole = texts.concat();
        let body = texts.map(Fragment::from);
        let (first, second) = (gzip(&body, whole.len() as u64), gzip(&body, whole.len() as u64));
        assert_eq!(first[2].as_ptr(), second[2].as_ptr());
        let mut decompressed = Vec::new();
        flate2::read::GzDecoder::new(first.concat().as_slice())
            .read_to_end(&mut decompressed)
            .unwrap();
        assert!(decompressed == whole);
    }
}
