//! The errands that only read repositories, and the tags by which a repository says what it has.

use std::collections::BTreeMap;

use anyhow::{Result, ensure};
use model::copying::{Listed, Outcome, Place, Stamp, Tags};

use super::Work;
use super::restic::Part;

/// So much is read in seconds, and most repositories are smaller.
const LEAST_READ: u64 = 256 << 20;
const MANUAL: &str = "manual";

impl Work<'_> {
    pub(super) async fn list(&self, places: &[Place], count: usize) -> Outcome {
        let mut answers = Vec::new();
        for place in places {
            let parts = async { self.restic(place).await?.parts().await }.await;
            let listed = parts.map(|it| whole_snapshots(it, count));
            answers.push((place.clone(), listed.map_err(|error| format!("{error:#}"))));
        }
        Outcome::Listed(answers)
    }

    pub(super) async fn check(&self, places: &[Place], slice: (u32, u32)) -> Result<()> {
        let mut problems = Vec::new();
        for place in places {
            let checked = async { self.restic(place).await?.check(slice).await }.await;
            problems.extend(checked.err().map(|error| format!("{place}: {error:#}")));
        }
        ensure!(problems.is_empty(), problems.join("; "));
        Ok(())
    }
}

/// A slice of a repository of `bytes` that has at least [`LEAST_READ`] of them, or all.
///
/// The new number of slices divides the old one, so that a round of checks still reads everything.
pub(super) fn widened((slice, slices): (u32, u32), bytes: u64) -> (u32, u32) {
    let suits =
        |count: &u32| slices.is_multiple_of(*count) && bytes / u64::from(*count) >= LEAST_READ;
    let count = (1..=slices).rfind(suits).unwrap_or(1);
    (slice.saturating_sub(1) % count + 1, count)
}

/// The options of `restic backup` for a part of a snapshot.
pub(super) fn options(snapshot: i64, Tags { app, generation, is_manual }: &Tags) -> Vec<String> {
    let Stamp { era, number } = generation;
    let tags = [snapshot.to_string(), format!("app={app}"), format!("generation={era}.{number}")];
    let tags = tags.into_iter().chain(is_manual.then(|| MANUAL.to_owned()));
    tags.map(|it| format!("--tag={it}")).collect()
}

fn tags_of(part: &Part) -> Tags {
    let value = |name| part.tags.iter().find_map(|it| it.strip_prefix(name));
    let generation = value("generation=").and_then(|it| {
        let (era, number) = it.split_once('.')?;
        Some(Stamp { era: era.parse().ok()?, number: number.parse().ok()? })
    });
    Tags {
        app: value("app=").unwrap_or_default().to_owned(),
        generation: generation.unwrap_or_default(),
        is_manual: part.tags.iter().any(|it| it == MANUAL),
    }
}

/// Groups parts, which come oldest first, into snapshots of `count` volumes.
///
/// An agent that is interrupted begins again with the first volume, after another pause. Parts of different attempts show
/// different moments, and so are never combined.
fn whole_snapshots(parts: Vec<Part>, count: usize) -> Vec<Listed> {
    let mut by_snapshot = BTreeMap::<i64, Vec<Part>>::new();
    for part in parts {
        if let Some(snapshot) = part.tags.iter().find_map(|it| it.parse().ok()) {
            by_snapshot.entry(snapshot).or_default().push(part);
        }
    }
    let whole = |(snapshot, all): (i64, Vec<Part>)| {
        let first = all.first()?;
        let attempt =
            all.chunk_by(|_, next| next.paths != first.paths).rfind(|it| it.len() == count)?;
        let parts = attempt.iter().map(|it| it.id.clone()).collect();
        Some(Listed { snapshot, tags: tags_of(first), parts })
    };
    by_snapshot.into_iter().filter_map(whole).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_small_repository_is_read_whole_and_any_within_a_round() {
        for (mebibytes, count) in [(0, 1), (511, 1), (1_024, 3), (5_000, 15), (1 << 20, 30)] {
            let round = (1..=30).map(|slice| widened((slice, 30), mebibytes << 20));
            let all = (1..=count).map(|slice| (slice, count));
            assert_eq!(BTreeMap::from_iter(round), BTreeMap::from_iter(all), "{mebibytes} MiB");
        }
    }

    #[test]
    fn a_snapshot_is_listed_with_its_tags_and_only_from_one_whole_attempt() {
        let tags = Tags {
            app: "/db".to_owned(),
            generation: Stamp { era: 7, number: 2 },
            is_manual: true,
        };
        let part = |(snapshot, id): (i64, &str)| Part {
            id: id.to_owned(),
            paths: vec![id[..1].to_owned()],
            tags: options(snapshot, &tags).iter().map(|it| it.replace("--tag=", "")).collect(),
        };
        let parts = [(5, "a1"), (5, "a2"), (5, "b2"), (5, "a3"), (6, "a4")].map(part);
        let whole = Listed { snapshot: 5, tags, parts: vec!["a2".to_owned(), "b2".to_owned()] };
        assert_eq!(whole_snapshots(parts.into(), 2), [whole]);
    }
}
