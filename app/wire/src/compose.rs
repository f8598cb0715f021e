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
    run_arguments(text).is_some() || ((has("services") || has("include")) && !has("id"))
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
