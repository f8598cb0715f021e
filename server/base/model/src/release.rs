//! Which releases of Ekiden work together: one with the one before it. Each release raises the minor version by one.

use std::cmp::Ordering;

/// The version of this program.
pub const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Whether `other` is older or newer than this program, if the two are more than one release apart. `None` also for a
/// text that is no version.
pub fn too_far(other: &str) -> Option<Ordering> {
    distant(other, VERSION)
}

/// Whether `other` is of an earlier release than this program.
pub fn is_older(other: &str) -> bool {
    number(other).is_some_and(|it| Some(it) < number(VERSION))
}

fn distant(other: &str, own: &str) -> Option<Ordering> {
    let (other, own) = (number(other)?, number(own)?);
    let (older, newer) = (other.min(own), other.max(own));
    // The first release of a major version follows whichever was the last of the one before.
    let are_neighbours = newer <= (older.0, older.1 + 1) || newer == (older.0 + 1, 0);
    (!are_neighbours).then(|| other.cmp(&own))
}

fn number(version: &str) -> Option<(u32, u32)> {
    let mut parts = version.split('.').map(|it| it.parse::<u16>().ok().map(u32::from));
    Some((parts.next()??, parts.next()??))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_earlier_release_is_older() {
        assert_eq!(["0.32.9", VERSION, "99.0.0", ""].map(is_older), [true, false, false, false]);
    }

    #[test]
    fn only_neighbouring_releases_work_together() {
        for near in ["0.39.0", "0.40.7", "0.41.0+3.gabc", "1.0.0", "unknown"] {
            assert_eq!(distant(near, "0.40.0"), None, "{near}");
        }
        assert_eq!(distant("0.38.9", "0.40.0"), Some(Ordering::Less));
        assert_eq!(distant("0.42.0", "0.40.0"), Some(Ordering::Greater));
        assert_eq!(distant("1.1.0", "0.40.0"), Some(Ordering::Greater));
    }
}
