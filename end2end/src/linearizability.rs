//! Checks that the history of one register is linearizable. Assumes that no value is written twice.
//!
//! Each write forms a group with the reads that return its value. If one operation in a group ends before another
//! operation in that group begins, the register must have held the group's value for the whole time between them. A
//! history is linearizable if and only if both of these conditions hold:
//! * No read precedes the write whose value it returns.
//! * No two groups would each have to come before the other.

use std::collections::BTreeMap;
use std::time::Duration;

/// One request, with the times at which it was sent and answered.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Operation {
    pub is_write: bool,
    pub value: u64,
    pub start: Duration,
    /// When the request was answered; [`Duration::MAX`] for a write whose outcome is unknown.
    pub end: Duration,
}

#[derive(Debug, Clone, Copy)]
struct Group {
    write: Operation,
    first_end: Duration,
    last_start: Duration,
}

/// Returns what is wrong with the history, if anything.
pub fn check(history: &[Operation]) -> Result<(), String> {
    let writes = history.iter().filter(|operation| operation.is_write);
    let mut groups: BTreeMap<_, _> = writes
        .map(|&write| (write.value, Group { write, first_end: write.end, last_start: write.start }))
        .collect();
    for read in history.iter().filter(|operation| !operation.is_write) {
        let group = groups.get_mut(&read.value).filter(|group| group.write.start <= read.end);
        let group =
            group.ok_or_else(|| format!("{read:?} returned a value that nobody had written"))?;
        group.first_end = group.first_end.min(read.end);
        group.last_start = group.last_start.max(read.start);
    }
    let mut groups: Vec<_> = groups.into_values().collect();
    groups.sort_by_key(|group| group.first_end);
    for (index, one) in groups.iter().enumerate() {
        let mut before_it =
            groups[index + 1..].iter().take_while(|other| other.first_end < one.last_start);
        if let Some(other) = before_it.find(|other| one.first_end < other.last_start) {
            return Err(format!("each of these must come before the other: {one:?}, {other:?}"));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Brute-force check: tries every ordering of the operations that is consistent with their start and end times.
    fn has_valid_order(remaining: &[Operation], value: Option<u64>) -> bool {
        remaining.is_empty()
            || remaining.iter().enumerate().any(|(index, next)| {
                let rest = [&remaining[..index], &remaining[index + 1..]].concat();
                rest.iter().all(|other| other.end >= next.start)
                    && (next.is_write || value == Some(next.value))
                    && has_valid_order(&rest, Some(next.value))
            })
    }

    #[test]
    fn the_checker_agrees_with_brute_force() {
        let mut random = runtime::Seeded::new(1);
        let mut accepted = 0;
        for _ in 0..5_000 {
            let history: Vec<_> = (0..6)
                .map(|index| {
                    let mut below = |end| random.next_u64() % end;
                    let (is_write, start) = (index < 3, Duration::from_secs(below(10) + index));
                    let end = if is_write && below(5) == 0 {
                        Duration::MAX
                    } else {
                        start + Duration::from_secs(below(6))
                    };
                    Operation {
                        is_write,
                        value: if is_write { index } else { below(3) },
                        start,
                        end,
                    }
                })
                .collect();
            assert_eq!(check(&history).is_ok(), has_valid_order(&history, None), "{history:?}");
            accepted += u32::from(check(&history).is_ok());
        }
        assert!((500..4_500).contains(&accepted), "{accepted}");
    }
}
