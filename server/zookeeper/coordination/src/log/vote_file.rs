//! The file that holds the vote. It has two slots. Each new vote is written over the older slot and then synced.
//!
//! A vote is valid as soon as its slot is durable. The other slot still holds the previous vote, so a torn
//! write loses nothing that was acknowledged.

use std::fs::File;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use openraft::type_config::alias::VoteOf;

use super::format::Seed;
use super::segment::open_or_create;
use super::{Disk, LogError};
use crate::raft::TypeConfig;

const SLOT: usize = 4096;
/// Size of a slot's header in bytes: sequence (u64), length (u32) and CRC (u32).
const HEADER: usize = 16;

/// The open vote file. The sequence number of the newest vote determines which slot is written next.
#[derive(Debug)]
pub(crate) struct VoteFile {
    path: PathBuf,
    file: File,
    seed: Seed,
    sequence: u64,
}

#[derive(Debug, PartialEq)]
enum Slot {
    Empty,
    Bad,
    Valid { sequence: u64, vote: VoteOf<TypeConfig> },
}

impl VoteFile {
    /// Opens the vote file, or creates it, and reads the newest vote.
    ///
    /// The caller passes false for `may_lack_vote` if the log has entries from a leader, because a vote must then have
    /// been stored. In that case a file without a vote is rejected. The file is also rejected if its newest vote is
    /// older than the last acknowledged vote, whose sequence number is `acknowledged`.
    pub(crate) fn open(
        folder: &Path,
        cluster: u64,
        may_lack_vote: bool,
        acknowledged: u64,
    ) -> Result<(Self, Option<VoteOf<TypeConfig>>), LogError> {
        let path = folder.join("vote");
        let file = open_or_create(folder, "vote", 2 * SLOT)?;
        let mut bytes = vec![0; 2 * SLOT];
        file.read_exact_at(&mut bytes, 0)
            .map_err(|_| damaged(path.clone(), "it is shorter than two slots"))?;
        let seed = Seed { cluster, segment: 0 };
        let (first, second) = (read_slot(seed, &bytes[..SLOT]), read_slot(seed, &bytes[SLOT..]));
        let newest = match (first, second) {
            (Slot::Valid { sequence: a, vote: one }, Slot::Valid { sequence: b, vote: other }) => {
                Some(if a > b { (a, one) } else { (b, other) })
            }
            (Slot::Valid { sequence, vote }, Slot::Empty | Slot::Bad)
            | (Slot::Empty | Slot::Bad, Slot::Valid { sequence, vote }) => Some((sequence, vote)),
            (Slot::Bad, Slot::Bad) => return Err(damaged(path, "neither slot holds a valid vote")),
            (Slot::Empty | Slot::Bad, Slot::Empty | Slot::Bad) if may_lack_vote => None,
            (Slot::Empty | Slot::Bad, Slot::Empty | Slot::Bad) => {
                return Err(damaged(
                    path,
                    "there is no vote, but the log has entries written by a leader",
                ));
            }
        };
        let found = newest.as_ref().map_or(0, |(sequence, _)| *sequence);
        if found < acknowledged {
            let what =
                format!("vote {acknowledged} was acknowledged, but the newest one here is {found}");
            return Err(damaged(path, what));
        }
        let (sequence, vote) = newest.map_or((0, None), |(sequence, vote)| (sequence, Some(vote)));
        Ok((Self { path, file, seed, sequence }, vote))
    }

    /// The sequence number of the newest vote.
    pub(crate) fn sequence(&self) -> u64 {
        self.sequence
    }

    /// Writes a vote into the older slot and makes it durable.
    pub(crate) fn save(
        &mut self,
        disk: &mut impl Disk,
        vote: &VoteOf<TypeConfig>,
    ) -> Result<(), LogError> {
        // The file's two slots are written alternately. After a failed write, the next attempt uses the same slot
        // again, because the other slot holds the previous vote and must not be overwritten.
        let sequence = self.sequence + 1;
        let body = postcard::to_vec(vote).map_err(|error| damaged(self.path.clone(), error))?;
        let mut slot = Vec::with_capacity(SLOT);
        slot.extend(sequence.to_le_bytes());
        slot.extend(u32::try_from(body.len()).unwrap_or(u32::MAX).to_le_bytes());
        let crc = self.seed.checksum(&[&slot, &body]);
        slot.extend(crc.to_le_bytes());
        slot.extend(body);
        if slot.len() > SLOT {
            return Err(damaged(self.path.clone(), "the vote does not fit into a slot"));
        }
        slot.resize(SLOT, 0);
        let offset = if sequence % 2 == 1 { 0 } else { SLOT as u64 };
        disk.write_at(&self.file, &slot, offset).map_err(LogError::io("write", &self.path))?;
        disk.sync(&self.file).map_err(LogError::sync(&self.path))?;
        self.sequence = sequence;
        Ok(())
    }
}

fn damaged(path: PathBuf, what: impl std::fmt::Display) -> LogError {
    LogError::Damaged { path, offset: 0, what: what.to_string() }
}

fn read_slot(seed: Seed, slot: &[u8]) -> Slot {
    if slot.iter().all(|byte| *byte == 0) {
        return Slot::Empty;
    }
    parse_slot(seed, slot).unwrap_or(Slot::Bad)
}

fn parse_slot(seed: Seed, slot: &[u8]) -> Option<Slot> {
    let sequence = u64::from_le_bytes(*slot.first_chunk()?);
    let length = u32::from_le_bytes(*slot.get(8..)?.first_chunk()?) as usize;
    let crc = u32::from_le_bytes(*slot.get(12..)?.first_chunk()?);
    let body = slot.get(HEADER..)?.get(..length)?;
    if seed.checksum(&[&slot[..12], body]) != crc {
        return None;
    }
    Some(Slot::Valid { sequence, vote: postcard::from_bytes(body).ok()? })
}
