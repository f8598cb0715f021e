//! Keeps a file that records the last write group and the last vote that were acknowledged. Recovery must find at least
//! these on disk.
//!
//! Once a write group or a vote is durable, and before it is acknowledged, its sequence number is written to this file
//! without a sync. The stored number is therefore never too high. It is exact if the process was killed, but may be too
//! low after a power failure. If the end of the log is missing at startup, the number tells whether acknowledged data
//! was lost or only an unfinished write was cut off.
//!
//! The file has two slots, at bytes 0 and 512. The first slot is used for even-numbered groups.
//!
//! ```text
//! slot  group u64 | segment bytes u64 | vote u64 | crc u32
//! ```

use std::fs::File;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use super::LogError;
use super::format::Seed;
use super::segment::open_or_create;

/// A slot is one sector, which the disk writes completely or not at all.
const SLOT: usize = 512;
const BODY: usize = 28;

/// The content of the file.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Acknowledged {
    /// Sequence number of the last write group that may have been acknowledged; zero if there is none.
    pub(crate) sequence: u64,
    /// The size of the log's segments in bytes.
    pub(crate) segment_bytes: u64,
    /// Sequence number of the last vote that may have been acknowledged; zero if there is none.
    pub(crate) vote: u64,
}

/// The open file.
#[derive(Debug)]
pub(crate) struct AcknowledgedFile {
    path: PathBuf,
    /// `None` if the log was created before this file was introduced, and the disk was too full to add the file. The
    /// file is then created at the next start.
    file: Option<File>,
    seed: Seed,
}

enum Slot {
    Empty,
    Bad,
    Valid(Acknowledged),
}

impl AcknowledgedFile {
    /// Opens and reads the `acknowledged` file. Logs written by older versions do not have this file, so it is created
    /// if it is missing.
    pub(crate) fn open(
        folder: &Path,
        cluster: u64,
    ) -> Result<(Self, Option<Acknowledged>), LogError> {
        let path = folder.join("acknowledged");
        let seed = Seed { cluster, segment: u64::MAX };
        let file = match open_or_create(folder, "acknowledged", 2 * SLOT) {
            Err(error) if error.is_disk_full() => {
                tracing::warn!(
                    "{error}: the disk is full; the file will be created at the next start"
                );
                return Ok((Self { path, file: None, seed }, None));
            }
            file => file?,
        };
        let mut bytes = [0; 2 * SLOT];
        let damaged =
            |what: &str| LogError::Damaged { path: path.clone(), offset: 0, what: what.to_owned() };
        file.read_exact_at(&mut bytes, 0).map_err(|_| damaged("it is too short"))?;
        let (first, second) = (read_slot(seed, &bytes[..SLOT]), read_slot(seed, &bytes[SLOT..]));
        let found = match (first, second) {
            (Slot::Valid(first), Slot::Valid(second)) => Some(first.max(second)),
            (Slot::Valid(found), Slot::Empty | Slot::Bad)
            | (Slot::Empty | Slot::Bad, Slot::Valid(found)) => Some(found),
            (Slot::Empty, Slot::Empty) => None,
            (Slot::Bad, Slot::Empty | Slot::Bad) | (Slot::Empty, Slot::Bad) => {
                return Err(damaged("neither slot is valid"));
            }
        };
        Ok((Self { path, file: Some(file), seed }, found))
    }

    /// Records the sequence numbers of the last durable write group and vote.
    pub(crate) fn note(&self, acknowledged: Acknowledged) -> Result<(), LogError> {
        let Some(file) = &self.file else { return Ok(()) };
        let mut slot = [0; BODY];
        slot[..8].copy_from_slice(&acknowledged.sequence.to_le_bytes());
        slot[8..16].copy_from_slice(&acknowledged.segment_bytes.to_le_bytes());
        slot[16..24].copy_from_slice(&acknowledged.vote.to_le_bytes());
        let crc = self.seed.checksum(&[&slot[..24]]);
        slot[24..].copy_from_slice(&crc.to_le_bytes());
        let offset = if acknowledged.sequence.is_multiple_of(2) { 0 } else { SLOT as u64 };
        match file.write_all_at(&slot, offset).map_err(LogError::io("write", &self.path)) {
            // A full disk is not an error here, because the stored sequence numbers are allowed to be out of date.
            Err(error) if error.is_disk_full() => Ok(()),
            result => result,
        }
    }
}

fn read_slot(seed: Seed, slot: &[u8]) -> Slot {
    if slot.iter().all(|byte| *byte == 0) {
        return Slot::Empty;
    }
    let parsed = slot.split_at_checked(BODY).and_then(|(body, rest)| {
        let sequence = u64::from_le_bytes(*body.first_chunk()?);
        let segment_bytes = u64::from_le_bytes(*body.get(8..)?.first_chunk()?);
        let vote = u64::from_le_bytes(*body.get(16..)?.first_chunk()?);
        let crc = u32::from_le_bytes(*body.get(24..)?.first_chunk()?);
        let is_valid = crc == seed.checksum(&[&body[..24]]) && rest.iter().all(|byte| *byte == 0);
        is_valid.then_some(Acknowledged { sequence, segment_bytes, vote })
    });
    parsed.map_or(Slot::Bad, Slot::Valid)
}
