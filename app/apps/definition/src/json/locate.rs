//! Maps the JSON path in a validation error to a line number.

use serde_json::Value;
use wire::json_text::{self, Mistake, MistakeKind};

use super::tree::{Node, parse};

/// Maps JSON paths in the current definition format to their equivalents in the older format.
const LEGACY_PATHS: [(&str, &str); 3] = [
    ("/container/portMappings", "/container/docker/portMappings"),
    ("/networks(0)/mode", "/container/docker/network"),
    ("/portDefinitions", "/ports"),
];

/// One step of a path.
#[derive(Debug, PartialEq, Eq)]
enum Step<'a> {
    Key(&'a str),
    Index(usize),
}

/// Splits a path such as `/container/portMappings(0)/hostPort` into steps.
fn steps(path: &str) -> Vec<Step<'_>> {
    // The name of a config file has slashes of its own.
    if let Some((owner, file)) = path.split_once("/configFiles/") {
        return steps(owner).into_iter().chain(["configFiles", file].map(Step::Key)).collect();
    }
    let mut steps = Vec::new();
    for part in path.split('/').filter(|part| !part.is_empty()) {
        let (key, indices) = part.split_once('(').map_or((part, ""), |(key, rest)| (key, rest));
        if !key.is_empty() {
            match key.parse() {
                Ok(index) => steps.push(Step::Index(index)),
                Err(_) => steps.push(Step::Key(key)),
            }
        }
        let indices = indices.split(['(', ')']).filter_map(|index| index.parse().ok());
        steps.extend(indices.map(Step::Index));
    }
    steps
}

/// Follows the path as far as possible. Returns the number of steps taken and the byte offset reached.
fn follow(root: &Node, steps: &[Step<'_>]) -> (usize, usize) {
    let (mut node, mut offset) = (root, root.span.start);
    for (steps_taken, step) in steps.iter().enumerate() {
        let next = match step {
            Step::Key(key) => node.member(key).map(|member| (member.key_span.start, &member.value)),
            Step::Index(index) => node.items().get(*index).map(|item| (item.span.start, item)),
        };
        let Some((start, inner)) = next else { return (steps_taken, offset) };
        (node, offset) = (inner, start);
    }
    (steps.len(), offset)
}

/// The 1-based line number of the value at `path`. If that value is missing, uses the closest enclosing value. `None`
/// if `text` is not valid JSON.
pub fn line_of(text: &str, path: &str) -> Option<usize> {
    let root = parse(text)?;
    let direct = follow(&root, &steps(path));
    let older = LEGACY_PATHS.iter().filter_map(|(new, old)| {
        let rest = path.strip_prefix(new)?;
        let path = format!("{old}{rest}");
        let found = follow(&root, &steps(&path));
        Some(found)
    });
    let (_, offset) = older.fold(direct, |best, found| if found.0 > best.0 { found } else { best });
    Some(text[..offset].matches('\n').count() + 1)
}

/// The value at `path` exactly as written in the text.
pub fn text_at_path<'a>(text: &'a str, path: &str) -> Option<&'a str> {
    let root = parse(text)?;
    let node = steps(path).iter().try_fold(&root, |node, step| match step {
        Step::Key(key) => node.member(key).map(|member| &member.value),
        Step::Index(index) => node.items().get(*index),
    })?;
    text.get(node.span.clone())
}

/// Returns the first error if `text` is not a valid JSON object.
pub fn problem(text: &str) -> Option<Mistake> {
    match json_text::read(text.as_bytes()) {
        Err(mistake) => Some(mistake),
        Ok(value) if value.is_object() => None,
        Ok(_) => {
            let kind = MistakeKind::Syntax("expected an object".to_owned());
            Some(Mistake { kind, line: 1, column: 1 })
        }
    }
}

/// The value at `keys` exactly as written in the text.
pub fn text_at<'a>(text: &'a str, keys: &[&str]) -> Option<&'a str> {
    text.get(parse(text)?.at(keys)?.span.clone())
}

/// The parsed value at `keys`.
pub fn value_at(text: &str, keys: &[&str]) -> Option<Value> {
    serde_json::from_str(text_at(text, keys)?).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_path_of_a_config_file_is_one_step() {
        let text = r#"{"containers": [{"configFiles": {"/etc/1(2)": "a"}}]}"#;
        assert_eq!(text_at_path(text, "/containers(0)/configFiles//etc/1(2)"), Some("\"a\""));
    }

    const NGINX: &str = r#"{
  "id": "nginx",
  "constraints": [["hostname", "UNIQUE", ""]],
  "container": {
    "docker": {
      "image": "docker.io/nginx",
      "network": "BRIDGE",
      "portMappings": [
        { "containerPort": 80 },
        {
          "containerPort": 81,
          "hostPort": 310300
        }
      ]
    }
  }
}"#;

    #[test]
    fn error_paths_map_to_line_numbers() {
        for (path, line) in [
            ("/id", 2),
            ("/constraints(0)", 3),
            ("/container/docker/image", 6),
            ("/container/docker/portMappings(1)/hostPort", 12),
            ("/container/portMappings(1)/hostPort", 12),
            ("/networks(0)/mode", 7),
        ] {
            assert_eq!(line_of(NGINX, path), Some(line), "{path}");
        }
    }

    #[test]
    fn a_missing_path_maps_to_the_line_of_its_closest_ancestor() {
        assert_eq!(line_of(NGINX, "/cpus"), Some(1));
        assert_eq!(line_of(NGINX, "/container/docker/portMappings(0)/hostPort"), Some(9));
        assert_eq!(line_of(NGINX, "/"), Some(1));
        assert_eq!(line_of("{", "/id"), None);
    }

    #[test]
    fn syntax_errors_have_a_line_number() {
        let mistake = problem("{\n  \"id\": \"a\"\n  \"cpus\": 1\n}").unwrap();
        assert_eq!(mistake.line, 3);
        assert!(mistake.to_string().contains("expected `,` or `}`"), "{mistake}");
        assert!(problem("[{\"id\": \"a\"}]").is_some(), "a definition must be an object");
        assert_eq!(problem(NGINX), None);
    }
}
