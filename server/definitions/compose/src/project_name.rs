//! Keeps apart two projects whose names give one group, as `my_shop` and `my-shop` do.

use model::PathId;
use wire::marathon::additions::SERVICE;

use crate::context::Context;
use crate::load::PROJECT_NAME;
use crate::{Place, Problem, Result, task_of};

/// Two such names and a number make a domain name.
pub(crate) const MAX_NAME: usize = 119;

/// The name with which the group's project was first deployed.
pub(crate) fn deployed<'a>(cx: &Context<'a>) -> Option<&'a str> {
    cx.input.members().find_map(|it| task_of(it)[SERVICE]["identity"]["project"].as_str())
}

/// The name as Compose writes it.
///
/// Source: compose-spec/compose-go: loader/loader.go (`NormalizeProjectName`).
pub(crate) fn written(cx: &Context<'_>) -> String {
    let given = cx.variables.get(PROJECT_NAME).map(|it| it.to_ascii_lowercase());
    let kept = given.iter().flat_map(|it| it.chars());
    let kept = kept.filter(|c| c.is_ascii_alphanumeric() || "_-".contains(*c));
    let name = String::from_iter(kept.skip_while(|c| "_-".contains(*c)).take(MAX_NAME));
    // The root group has no name.
    if name.is_empty() { "default".to_owned() } else { name }
}

/// Whoever names the group means the project that is there, whatever it is called.
pub(crate) fn check(group: &PathId, cx: &Context<'_>) -> Result<()> {
    let name = written(cx);
    match deployed(cx) {
        Some(other) if other != name && cx.input.group.is_none() => {
            let (other, group) = (other.to_owned(), group.to_string());
            Err(Place::default().has(Problem::GroupTaken { name, other, group }))
        }
        _ => Ok(()),
    }
}
