//! Copies blocks between masters. Each asks the others for what is newer than its own newest block of each tier, so it
//! need not know who leads, and remembers nothing.

use std::ops::Range;

use bytes::Bytes;
use console_data::UsePeriod;
use model::stored;
use store::Block;

use super::{BATCH_BYTES, Usage, layout};

impl Usage {
    /// Tells the queries for these series from others.
    pub(crate) fn prefix(&self) -> &'static [u8] {
        self.0.kind.prefix
    }

    /// Answers a query of another master, given without its prefix.
    pub(crate) async fn export(&self, query: &[u8]) -> Option<Bytes> {
        let mut blocks = Vec::new();
        for ids in stored::decode::<[Range<i64>; 3]>(query).ok()? {
            blocks.extend(self.0.blocks.first(ids, BATCH_BYTES).await.ok()?);
        }
        postcard::to_vec(&blocks).ok().map(Bytes::from)
    }

    /// Whether asking is worthwhile. The leader adds blocks only once in a step.
    pub(crate) fn lacks_present_step(&self) -> bool {
        *self.0.added.borrow() != self.slot(UsePeriod::Hour)
    }

    /// Copies from the master that answers `ask`, until it has nothing newer.
    pub(crate) async fn copy<F>(&self, ask: impl Fn(Bytes) -> F) -> anyhow::Result<()>
    where
        F: Future<Output = anyhow::Result<Bytes>>,
    {
        loop {
            // Steps of the future are left out, or one master with a wrong clock would stop the copying.
            let mut wanted =
                UsePeriod::ALL.map(|tier| layout::ids(tier, layout::kept(tier, self.slot(tier))));
            for ids in &mut wanted {
                if let Some((_, newest)) = self.0.blocks.ends(ids.clone()).await? {
                    ids.start = newest + 1;
                }
            }
            let mut query = self.prefix().to_vec();
            postcard::to_extend(&wanted, &mut query)?;
            let answer = ask(query.into()).await?;
            let blocks: Vec<Block> = stored::decode(&answer)?;
            if blocks.is_empty() {
                return Ok(());
            }
            self.add(blocks).await?;
        }
    }
}
