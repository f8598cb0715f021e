//! Values of the flags that govern roles and the removal of agents.

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroU32;
use std::time::Duration;

use allocator::Weight;
use host::duration::FlagDuration;
use model::Role;

use crate::flags::value::FromText;

/// A rate such as `1/10mins`, kept as the time between two events.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Rate {
    pub(super) interval: Duration,
}

impl FromText for Rate {
    fn from_text(text: &str) -> Result<Self, String> {
        let expected = "expected a number above 0 and a duration, such as 1/10mins";
        let (count, period) = text.split_once('/').ok_or(expected)?;
        let count: NonZeroU32 = count.parse().map_err(|_| expected)?;
        Ok(Self { interval: period.parse::<FlagDuration>()?.0 / count.get() })
    }
}

impl FromText for BTreeSet<Role> {
    fn from_text(text: &str) -> Result<Self, String> {
        // The text may be the content of the wrong file, so it is not quoted.
        let invalid = |number| {
            format!(
                "role number {number} is not valid; separate names such as `web` or `eng/web` with commas"
            )
        };
        items(text).zip(1..).map(|(name, number)| role(name).map_err(|_| invalid(number))).collect()
    }
}

impl FromText for BTreeMap<Role, Weight> {
    fn from_text(text: &str) -> Result<Self, String> {
        items(text).map(weighted_role).collect()
    }
}

fn items(text: &str) -> impl Iterator<Item = &str> {
    text.split(',').map(str::trim).filter(|item| !item.is_empty())
}

fn role(name: &str) -> Result<Role, String> {
    Role::checked(name).map_err(|error| error.to_string())
}

fn weighted_role(item: &str) -> Result<(Role, Weight), String> {
    let invalid = || format!("`{item}` is not a role with a weight, such as web=2");
    let (name, weight) = item.rsplit_once('=').ok_or_else(invalid)?;
    let weight = Weight::from_f64(weight.parse().map_err(|_| invalid())?);
    Ok((role(name)?, weight.map_err(|error| error.to_string())?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_rate_spreads_its_events_evenly() {
        assert_eq!(Rate::from_text("4/1mins").unwrap().interval, Duration::from_secs(15));
        for bad in ["1", "0/1mins", "-1/1mins", "1/soon"] {
            assert!(Rate::from_text(bad).is_err(), "{bad}");
        }
    }

    #[test]
    fn weights_are_valid_roles_with_positive_numbers() {
        let read = BTreeMap::<Role, Weight>::from_text;
        assert_eq!(read("a=1, b/c=2.5").unwrap()[&Role::from("b/c")].thousandths(), 2_500);
        for bad in ["a", "a=0", "a=x", "a//b=1"] {
            assert!(read(bad).is_err(), "{bad}");
        }
    }
}
