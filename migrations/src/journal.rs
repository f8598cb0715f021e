//! An agent's journal. The agent writes all of it anew when it starts, and that replaces the old file in one step.

mod entries;

use std::borrow::Cow;

use model::stored;

use crate::earlier::same;

/// The length and the checksum of a record in a file without a header.
const FRAME_HEADER: usize = 8;
/// A greater length means that the file is damaged.
const MAX_RECORD: usize = 32 << 20;

/// The body of a record as it is written today.
///
/// # Errors
/// With the reason, if it is of no known format.
pub fn record(body: &[u8]) -> Result<Cow<'_, [u8]>, String> {
    if stored::is_record(body) {
        return Ok(body.into());
    }
    same::<entries::Record>(body).map(Cow::from).map_err(|error| error.to_string())
}

/// The records of a journal in the first form, which had no header and no checksums of lengths.
#[derive(Debug)]
pub struct Headless<'a> {
    /// The offset and the body of each.
    pub records: Vec<(usize, &'a [u8])>,
    /// Where the last one ends. What follows was being written when the agent stopped.
    pub valid_length: usize,
}

impl<'a> Headless<'a> {
    /// Reads such a file.
    ///
    /// # Errors
    /// With the offset of a damaged record.
    pub fn read(bytes: &'a [u8]) -> Result<Self, usize> {
        let (mut records, mut at) = (Vec::new(), 0);
        while let Some(body) = body_at(bytes, at) {
            records.push((at, body));
            at += FRAME_HEADER + body.len();
        }
        // A power loss leaves zeros where the last write should be.
        let written = bytes.iter().rposition(|byte| *byte != 0).map_or(0, |last| last + 1);
        let is_torn = declared_end(bytes, at).is_none_or(|end| {
            written < end.min(bytes.len())
                || (bytes.len() + 1..=at + FRAME_HEADER + MAX_RECORD).contains(&end)
        });
        // A record with a damaged length can look like that too, but only the last one can be torn.
        if is_torn && !(at + 1..bytes.len()).any(|next| body_at(bytes, next).is_some()) {
            Ok(Self { records, valid_length: at })
        } else {
            Err(at)
        }
    }
}

fn declared_end(bytes: &[u8], at: usize) -> Option<usize> {
    let header = bytes.get(at..at + FRAME_HEADER)?;
    Some(at + FRAME_HEADER + u32::from_le_bytes(*header.first_chunk()?) as usize)
}

fn body_at(bytes: &[u8], at: usize) -> Option<&[u8]> {
    let body = bytes.get(at + FRAME_HEADER..declared_end(bytes, at)?)?;
    let checksum = &bytes[at + 4..at + FRAME_HEADER];
    (!body.is_empty() && crc32fast::hash(body).to_le_bytes() == checksum).then_some(body)
}
