//! Makes new sequential nodes sort after the imported ones, and lets data versions that serve as counters go on.
//!
//! A new node's sequence number comes from its parent's counter, which is the number of children that the parent has
//! ever had. The counter cannot be set directly, so it is raised by repeatedly creating and deleting a child. Each
//! create is in the same transaction as its delete, so no temporary child is left behind.

use anyhow::Result;
use zookeeper_client::{Acls, Client, CreateMode, Error, Stat};

use crate::zk::failure::failure;
use crate::zk::reads::child;
use crate::zk::stdio;

/// Maximum number of sequence counters to raise concurrently.
pub(super) const IN_FLIGHT: usize = 8;
const DIGITS: usize = 10;
/// Encoded size of one write of no data, excluding its path.
const SET_BYTES: usize = 21;
/// Size of one transaction, well below the usual `jute.maxbuffer`.
const BATCH_BYTES: usize = 128 << 10;
/// Encoded size of one create and one delete, excluding their paths.
const PAIR_BYTES: usize = 65;
/// If a sequence counter has to be raised by at least this much, the import prints a notice, because raising it will
/// take a while.
const LARGE_GAP: u32 = 100_000;

/// The sequence number of the node's next sequential child, which equals the number of children ever created.
/// `cversion` counts child creations plus deletions, and `num_children` equals creations minus deletions. Half their
/// sum is therefore the number of creations.
pub(super) fn of(stat: &Stat) -> u32 {
    stat.cversion.wrapping_add(stat.num_children).cast_unsigned() / 2
}

/// Returns the sequence number at the end of a znode path. Returns `None` if the number is at or above the parent
/// znode's sequence counter. The parent cannot have issued such a number, so it must be something else, such as a
/// timestamp.
pub(super) fn number(path: &str, parent_counter: u32) -> Option<u32> {
    let digits = path.get(path.len().checked_sub(DIGITS)?..)?;
    digits.parse().ok().filter(|number| *number < parent_counter)
}

/// Raises the counter of the node at `path` to at least `next`.
pub(super) async fn raise(client: &Client, path: &str, next: u32) -> Result<()> {
    fill_gap(client, path, next)
        .await
        .map_err(|error| failure("raise the sequence counter of", path, &error))
}

async fn fill_gap(client: &Client, path: &str, next: u32) -> Result<(), Error> {
    let current = of(&client.check_stat(path).await?.ok_or(Error::NoNode)?);
    if next.saturating_sub(current) >= LARGE_GAP {
        stdio::note(&format!("raising the sequence counter of {path} from {current} to {next}"));
    }
    let filler = child(path, ".ekiden-import");
    let options = CreateMode::Persistent.with_acls(Acls::anyone_all());
    let batch = BATCH_BYTES.div_ceil(2 * filler.len() + PAIR_BYTES);
    for start in (current..next).step_by(batch) {
        let mut multi = client.new_multi_writer();
        for _ in (start..next).take(batch) {
            multi.add_create(&filler, &[], &options)?;
            multi.add_delete(&filler, None)?;
        }
        multi.commit().await?;
    }
    Ok(())
}

/// Raises the data version of the empty node at `path` to at least `version`, by writing it again and again. Kafka
/// takes the id of a new broker from the version of `/brokers/seqid`.
pub(super) async fn raise_version(client: &Client, path: &str, version: i32) -> Result<()> {
    let raise = async {
        let current = client.check_stat(path).await?.ok_or(Error::NoNode)?.version;
        if version.saturating_sub(current) >= LARGE_GAP.cast_signed() {
            stdio::note(&format!("raising the data version of {path} from {current} to {version}"));
        }
        let batch = BATCH_BYTES.div_ceil(path.len() + SET_BYTES);
        for start in (current..version).step_by(batch) {
            let mut multi = client.new_multi_writer();
            for expected in (start..version).take(batch) {
                multi.add_set_data(path, &[], Some(expected))?;
            }
            multi.commit().await?;
        }
        Ok(())
    };
    raise.await.map_err(|error| failure("raise the data version of", path, &error))
}
