//! The rules for an app's protection.

use run_spec::InvalidDefinition;
use wire::volumes::Protection;

/// Checks what a client has sent.
///
/// # Errors
/// With the first field that is wrong.
pub fn check_protection(it: &Protection) -> Result<(), InvalidDefinition> {
    let within = |path: &str, value: u32, range: std::ops::RangeInclusive<u32>| {
        let problem = format!("must be from {} to {}, but is {value}", range.start(), range.end());
        if range.contains(&value) { Ok(()) } else { Err(InvalidDefinition::rule(path, problem)) }
    };
    for (path, seconds) in [
        ("/every_seconds", it.every_seconds),
        ("/restore_after_seconds", it.restore_after_seconds),
        ("/max_loss_seconds", it.max_loss_seconds),
    ] {
        seconds.map_or(Ok(()), |it| within(path, it, Protection::EVERY_SECONDS))?;
    }
    within("/copies", it.copies, 0..=Protection::MAX_COPIES)?;
    within("/max_pause_seconds", it.max_pause_seconds, Protection::PAUSE_SECONDS)?;
    if it.manual_only && it.every_seconds.is_some() {
        return Err(InvalidDefinition::rule(
            "/manual_only",
            "contradicts `every_seconds`; leave one of them out",
        ));
    }
    if it.onsite_only && it.offsite {
        return Err(InvalidDefinition::rule(
            "/onsite_only",
            "contradicts `offsite`; leave one of them out",
        ));
    }
    if it.copies == 0 && !it.offsite {
        return Err(InvalidDefinition::rule(
            "/copies",
            "is 0, so snapshots would go nowhere; raise it, or set `offsite`",
        ));
    }
    if it.restore_on_loss && it.every_seconds.is_none() {
        return Err(InvalidDefinition::rule(
            "/restore_on_loss",
            "needs recent snapshots; set `every_seconds` too",
        ));
    }
    Ok(())
}
