//! Decides which chunks of a split program are sent together.
//!
//! There is a chunk for each combination of parts that share some code: hundreds, most of them tiny. One at a time
//! they would cost a request each and hardly compress.

/// How many bytes that it does not need a part may load to save a request.
const WORTH_OF_A_REQUEST: usize = 8_000;

/// How much more often than the others these parts are loaded. Packs are cut to suit them first.
const VISITS: [(&str, usize); 2] = [("app", 8), ("project", 2)];

/// A set of parts, with a bit for each.
pub(crate) type Parts = u32;

/// Chunks in one file.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Pack {
    /// Positions in the list that was given to [`plan`].
    pub(crate) chunks: Vec<usize>,
    needed_by: Parts,
    bytes: usize,
}

/// Puts each chunk, given by the parts that need it and its size, into exactly one pack. `names` has that of each bit.
pub(crate) fn plan(names: &[String], chunks: impl Iterator<Item = (Parts, usize)>) -> Vec<Pack> {
    let bit = |name| names.iter().position(|it| it == name).map_or(0, |at| 1 << at);
    let visits = VISITS.map(|(name, visits)| (bit(name), visits));
    let alone = |(at, (needed_by, bytes))| Pack { chunks: vec![at], needed_by, bytes };
    let mut packs: Vec<_> = chunks.enumerate().map(alone).collect();
    loop {
        let pairs = (0..packs.len()).flat_map(|b| (0..b).map(move |a| (a, b)));
        let best =
            pairs.filter_map(|(a, b)| Some((waste(&packs[a], &packs[b], &visits)?, a, b))).min();
        let Some((..=WORTH_OF_A_REQUEST, a, b)) = best else { return packs };
        let other = packs.remove(b);
        packs[a].chunks.extend(other.chunks);
        packs[a].needed_by |= other.needed_by;
        packs[a].bytes += other.bytes;
    }
}

/// The bytes that joining two packs wastes for each request that it saves; `None` if it saves none.
fn waste(a: &Pack, b: &Pack, visits: &[(Parts, usize)]) -> Option<usize> {
    let count = |parts: Parts| {
        let more = visits.iter().filter(|(bit, _)| parts & bit != 0).map(|(_, it)| it - 1);
        parts.count_ones() as usize + more.sum::<usize>()
    };
    let unwanted =
        |pack: &Pack, other: &Pack| pack.bytes * count(other.needed_by & !pack.needed_by);
    (unwanted(a, b) + unwanted(b, a)).checked_div(count(a.needed_by & b.needed_by))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_small_chunk_joins_a_pack_that_its_parts_load_anyway_and_large_ones_stay_apart() {
        let chunks = [(0b001, 90_000), (0b111, 90_000), (0b011, 100), (0b010, 90_000), (0b1000, 1)];
        let packs: Vec<_> = plan(&[], chunks.into_iter()).into_iter().map(|it| it.chunks).collect();
        assert_eq!(packs, [vec![0], vec![1, 2], vec![3], vec![4]]);
    }

    #[test]
    fn a_part_that_is_loaded_often_saves_requests_at_the_cost_of_others() {
        let count = |name: &str| {
            plan(&[name.to_owned()], [(0b011, 20_000), (0b101, 20_000)].into_iter()).len()
        };
        assert_eq!([count("app"), count("jobs")], [1, 2]);
    }
}
