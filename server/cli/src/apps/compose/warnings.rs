//! Gives each kind of warning once, so that a common one does not hide the rare ones.

use std::mem::discriminant;

use compose::{Problem, Remark};
use wording::format::clipped;

/// The most characters for the further cases of a kind.
const MAX_LISTED: usize = 200;

pub(super) fn by_kind(all: &[Remark]) -> Vec<String> {
    let mut kinds: Vec<(&Remark, Vec<&str>)> = Vec::new();
    for remark in all {
        match kinds.iter_mut().find(|it| is_alike(&it.0.problem, &remark.problem)) {
            Some((first, others)) => {
                let own = subject(remark);
                others.extend((own != subject(first) && !others.contains(&own)).then_some(own));
            }
            None => kinds.push((remark, Vec::new())),
        }
    }
    let line = |(first, others): (&Remark, Vec<&str>)| match others.len() {
        0 => first.to_string(),
        count => format!("{first} ({count} more: {})", clipped(&others.join(", "), MAX_LISTED)),
    };
    kinds.into_iter().map(line).collect()
}

/// Warnings with a cure of their own, or about a change to what runs, are alike only if they are the same.
fn is_alike(a: &Problem, b: &Problem) -> bool {
    a == b || (discriminant(a) == discriminant(b) && name(a).is_some())
}

fn name(problem: &Problem) -> Option<&str> {
    use Problem::{
        BecomesFolder, EmptyFolder, NoHealthCheck, NotSecret, OnAgent, OptionIgnored, Undeclared,
        Unset, Writable,
    };
    match problem {
        BecomesFolder(name) | EmptyFolder(name) | NoHealthCheck(name) | NotSecret(name)
        | OnAgent(name) | OptionIgnored(name) | Undeclared(name) | Unset(name) | Writable(name) => {
            Some(name)
        }
        _ => None,
    }
}

fn subject(remark: &Remark) -> &str {
    name(&remark.problem).unwrap_or(&remark.place.key)
}

#[cfg(test)]
mod tests {
    use compose::{Input, translate};

    use super::*;
    use crate::apps::content::Trees;

    #[test]
    fn a_kind_of_warning_is_given_once_and_names_its_other_cases() {
        let text = "name: shop
services:
  a: {image: i, environment: [A=$ONE, B=$TWO, C=$ONE], tomato: 1}
  b: {image: i, environment: [A=$TWO, B=$THREE], tomato: 1}";
        let disk = Trees::new(".".into());
        let mut lines = by_kind(
            &translate(&Input::new(vec![(String::new(), text.to_owned())], &disk)).warnings,
        );
        lines.sort_by_key(|it| it.contains("tomato"));
        let [unset, unknown] = &lines[..] else { panic!("{lines:?}") };
        assert!(
            unset.contains("(2 more: ")
                && ["ONE", "TWO", "THREE"].iter().all(|it| unset.contains(it)),
            "{unset}"
        );
        assert!(unknown.ends_with("(1 more: services.b.tomato)"), "{unknown}");
    }
}
