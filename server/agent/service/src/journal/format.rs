//! The format of a journal file, and how a reader handles data that is not a valid record.
//!
//! A file starts with a header: [`MAGIC`], the length of the initial records (those written when the file was created),
//! and a checksum of both. Each record consists of a 12-byte header followed by the body. The record header holds the
//! body length, the body checksum, and a checksum of those two fields. All numbers are little endian.
//!
//! Header checksums distinguish an interrupted write from corruption. A record is *torn* if it runs past the end of the
//! file, or if the file ends in the zeros that a power loss leaves behind. Only appended records can be torn, because
//! the initial ones were synced when the file was created. Any other invalid data counts as damage. A torn record was
//! never acknowledged, so it is dropped. A damaged record may describe a running container, so it is not dropped; the
//! whole file is rejected instead.

use std::ops::Range;

use agent_core::Record;
use migrations::journal::{self, Headless};

/// The first bytes of a file in the current format. Legacy files start with a record length instead. The two cannot be
/// confused: read as a length, these bytes far exceed the maximum record size.
pub(super) const MAGIC: &[u8; 8] =
    &[b'E', b'k', b'i', b'd', b'e', b'n', b'J', model::formats::AGENT_JOURNAL];

/// Size of the file header: magic, length of the initial records, checksum.
const FILE_HEADER: usize = MAGIC.len() + 8 + 4;

/// Size of a record header: the body length, the body checksum, and a checksum of those two fields.
const RECORD_HEADER: usize = 12;

/// The contents of a file.
#[derive(Debug, PartialEq)]
pub(super) struct Content {
    pub(super) records: Vec<Record>,
    /// Where the last complete record ends; anything after it is torn.
    pub(super) valid_length: usize,
}

/// Why a file is rejected, and at which offset.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Unreadable {
    /// The data at `offset` is corrupt.
    Damaged { offset: usize },
    /// The record at `offset` is intact, but this version cannot read it.
    Unknown { offset: usize, reason: String },
}

/// Encodes a whole file that contains these records, to be written and synced in one go.
pub(super) fn encode_file(records: &[Record]) -> Vec<u8> {
    let records = encode(records);
    let length = u64::try_from(records.len()).expect("a file fits into 64 bits");
    let mut bytes = MAGIC.to_vec();
    bytes.extend_from_slice(&length.to_le_bytes());
    bytes.extend_from_slice(&crc32fast::hash(&bytes).to_le_bytes());
    bytes.extend_from_slice(&records);
    bytes
}

/// Encodes records for appending to a file.
pub(super) fn encode(records: &[Record]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for record in records {
        let body = record.to_bytes();
        let length = u32::try_from(body.len()).expect("a record is far below 4 GiB");
        let start = bytes.len();
        bytes.extend_from_slice(&length.to_le_bytes());
        bytes.extend_from_slice(&crc32fast::hash(&body).to_le_bytes());
        let checksum = crc32fast::hash(&bytes[start..]);
        bytes.extend_from_slice(&checksum.to_le_bytes());
        bytes.extend_from_slice(&body);
    }
    bytes
}

/// Whether the file has a complete header in the current format, so that records can be appended.
pub(super) fn is_current_format(bytes: &[u8]) -> bool {
    bytes.starts_with(MAGIC) && bytes.len() >= FILE_HEADER
}

/// Decodes a journal in the current or the legacy format. An empty file has no records.
pub(super) fn decode(bytes: &[u8]) -> Result<Content, Unreadable> {
    if bytes.is_empty() {
        return Ok(Content { records: Vec::new(), valid_length: 0 });
    }
    if bytes.starts_with(&MAGIC[..4]) || MAGIC.starts_with(bytes) {
        return decode_current(bytes);
    }
    let Headless { records, valid_length } =
        Headless::read(bytes).map_err(|offset| Unreadable::Damaged { offset })?;
    let records = records.into_iter().map(|(offset, body)| read(body, offset));
    Ok(Content { records: records.collect::<Result<_, _>>()?, valid_length })
}

fn decode_current(bytes: &[u8]) -> Result<Content, Unreadable> {
    let header = bytes.get(..FILE_HEADER).ok_or(Unreadable::Damaged { offset: 0 })?;
    let (fields, checksum) = header.split_at(FILE_HEADER - 4);
    if !fields.starts_with(MAGIC) || crc32fast::hash(fields) != read_u32(checksum, 0) {
        return Err(Unreadable::Damaged { offset: 0 });
    }
    let synced = fields[MAGIC.len()..].try_into().map_or(0, u64::from_le_bytes);
    let synced = FILE_HEADER.saturating_add(usize::try_from(synced).unwrap_or(usize::MAX));
    let (mut records, mut at) = (Vec::new(), FILE_HEADER);
    while let Some(body) = current_format_record(bytes, at)? {
        records.push(read(body, at)?);
        at += RECORD_HEADER + body.len();
    }
    if at < synced {
        return Err(Unreadable::Damaged { offset: at });
    }
    Ok(Content { records, valid_length: at })
}

/// The body of the record at `at`; `None` if the file ends there or the record is torn.
fn current_format_record(bytes: &[u8], at: usize) -> Result<Option<&[u8]>, Unreadable> {
    let Some(header) = bytes.get(at..at + RECORD_HEADER) else {
        return Ok(None);
    };
    let is_header_valid = crc32fast::hash(&header[..8]) == read_u32(header, 8);
    let end = at + RECORD_HEADER + read_u32(header, 0) as usize;
    match bytes.get(at + RECORD_HEADER..end) {
        None if is_header_valid => Ok(None),
        Some(body) if is_header_valid && crc32fast::hash(body) == read_u32(header, 4) => {
            Ok(Some(body))
        }
        Some(_) if is_header_valid && is_unwritten(bytes, at..end) => Ok(None),
        Some(_) | None if is_unwritten(bytes, at..at + RECORD_HEADER) => Ok(None),
        Some(_) | None => Err(Unreadable::Damaged { offset: at }),
    }
}

fn read(body: &[u8], offset: usize) -> Result<Record, Unreadable> {
    journal::record(body)
        .and_then(|body| Record::from_bytes(&body).map_err(|error| error.to_string()))
        .map_err(|reason| Unreadable::Unknown { offset, reason })
}

/// Whether the `invalid` bytes never reached the disk: the file ends in zeros from somewhere among them.
/// Zeros that begin later do not explain what is wrong with these bytes.
fn is_unwritten(bytes: &[u8], invalid: Range<usize>) -> bool {
    let zeros_from = bytes.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
    zeros_from <= invalid.start || zeros_from < invalid.end.min(bytes.len())
}

fn read_u32(bytes: &[u8], at: usize) -> u32 {
    let four = bytes.get(at..at + 4).and_then(|four| four.try_into().ok());
    four.map_or(0, u32::from_le_bytes)
}

#[cfg(test)]
mod tests;
