//! Tells compose files and `docker run` lines from definitions, even while they have mistakes.

/// Whether `text` is meant as one of the two.
pub fn is_meant(text: &str) -> bool {
    let text = text.trim_start_matches('\u{feff}');
    let indent = |line: &str| line.len() - line.trim_start().len();
    let lines = || {
        text.split(['\n', '\r']).filter(|it| it.contains(':') && !it.trim_start().starts_with('#'))
    };
    let outermost = lines().map(indent).min();
    let has = |key: &str| {
        let mut top = lines().filter(|it| Some(indent(it)) == outermost);
        top.any(|it| {
            it.split(':')
                .next()
                .is_some_and(|it| it.trim_matches([' ', '\t', '{', '"', '\'']) == key)
        })
    };
    let has_jobs = has("jobs") && text.contains("triggers:");
    run_arguments(text).is_some() || ((has("services") || has("include") || has_jobs) && !has("id"))
}

/// What copying from a web page leaves in YAML. A parser notices it only later, if at all.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Damage {
    /// A line of three backticks.
    CodeFence,
    /// In the indentation, or after a key.
    NoBreakSpace,
}

/// The first, with the number of its line.
pub fn damage(text: &str) -> Option<(Damage, usize)> {
    text.lines().zip(1..).find_map(|(line, number)| {
        let has_space =
            line.contains(":\u{a0}") || line.trim_start_matches([' ', '-']).starts_with('\u{a0}');
        let fence = line.starts_with("```").then_some(Damage::CodeFence);
        Some((fence.or(has_space.then_some(Damage::NoBreakSpace))?, number))
    })
}

/// What follows `docker run`, as it is copied from a guide.
pub fn run_arguments(text: &str) -> Option<&str> {
    let mut rest = text.trim_start_matches('\u{feff}');
    for (word, is_optional) in
        [("$", true), ("sudo", true), ("docker", false), ("container", true), ("run", false)]
    {
        let after = rest
            .trim_start()
            .strip_prefix(word)
            .filter(|it| it.chars().next().is_none_or(char::is_whitespace));
        rest = after.or(is_optional.then_some(rest))?;
    }
    Some(rest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_definition_is_taken_for_a_compose_file() {
        for text in [
            "services:",
            "include: [db/compose.yaml]",
            "\u{feff}# A: b\r\n  name: a\r\n  services: [",
            "{\"services\": {}}",
            "$ sudo docker run x",
        ] {
            assert!(is_meant(text), "{text}");
        }
        for text in [
            "",
            "id: a\nservices: b",
            "name: a\nlabels:\n  services: b",
            "{\"id\": \"a\"}",
            "docker runs",
        ] {
            assert!(!is_meant(text), "{text}");
        }
    }
}
