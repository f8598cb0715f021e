//! Turns YAML into JSON. A scalar stays as it was typed until it is known which member it belongs to, so `1.10` is a
//! number as `cpus` and that very text as a label. No message quotes a value, which may be a password.

use std::collections::BTreeMap;

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use base64::prelude::{BASE64_STANDARD, Engine as _};
use granit_parser::{Event, Parser, ScalarStyle};
use serde_json::{Map, Value};
use wire::compose::Damage;

/// The members whose own members have the user's names, and are text.
const DICTIONARIES: [&str; 6] = ["args", "env", "environment", "labels", "configFiles", "options"];
/// The members that are text, or lists of it, in any kind of definition.
const TEXTS: &str = "acceptedResourceRoles after args arguments argv at attribute build cmd command constraints containerPath \
    context cron dependencies description destPath dockerfile endpoint every executor fieldName file groups host hostPath id image \
    key mode mountPath name networkName networkNames owner ownerName parents path portName principal profileName role runAsUser \
    secret shell source target timezone uri uris user value";
const MAX_DEPTH: usize = 64;
/// How much memory the copies of anchors may take.
const MAX_COPIED_BYTES: usize = 256 << 20;

#[derive(Clone, Default)]
struct Node {
    line: usize,
    content: Content,
}

#[derive(Clone, Default)]
enum Content {
    #[default]
    Null,
    Plain(String),
    Quoted(String),
    List(Vec<Node>),
    /// Keys and values in turn.
    Map(Vec<Node>),
}

/// The documents that are not empty.
pub(super) fn documents(text: &str) -> Result<Vec<Value>> {
    let read = || -> Result<Vec<Value>> {
        let all = parse(text)?.into_iter().filter(|it| !matches!(it.content, Content::Null));
        all.map(|it| it.into_json("", false)).collect()
    };
    match (read(), damage(text)) {
        (Ok(all), _) if all.iter().all(Value::is_object) => Ok(all),
        (_, Some(cause)) => bail!(cause),
        (outcome, None) => outcome,
    }
}

fn damage(text: &str) -> Option<String> {
    Some(match wire::compose::damage(text)? {
        (Damage::CodeFence, line) => {
            format!("line {line}: remove the Markdown code fence: the lines with ```")
        }
        (Damage::NoBreakSpace, line) => {
            format!("line {line} has a no-break space; replace it with a plain one")
        }
    })
}

fn parse(text: &str) -> Result<Vec<Node>> {
    let (mut anchors, mut copied) = (BTreeMap::<usize, Node>::new(), 0);
    // What has begun and not ended, each with its line, its anchor and its earlier siblings.
    let (mut open, mut siblings) = (Vec::new(), Vec::new());
    for event in Parser::new_from_str(text) {
        let (event, span) = event
            .map_err(|it| syntax_error(text, it.marker().line(), it.marker().col(), &it.info()))?;
        let (mut line, mut anchor) = (span.start.line(), event.anchor_id());
        let kind = event.tag().map(|tag| {
            tag.suffix_in_namespace("tag:yaml.org,2002:").with_context(|| {
                format!("line {line}: the tag `!{}` is not supported; write the value itself, or {{file: PATH}} for a config file", tag.suffix())
            })
        });
        let content = match (&event, kind.transpose()?.as_deref()) {
            (Event::Scalar { value, style, .. }, kind) => {
                scalar(value, matches!(style, ScalarStyle::Plain { .. }), kind)
                    .with_context(|| format!("line {line}"))?
            }
            (Event::Alias { anchor_id, .. }, _) => anchors
                .get(anchor_id)
                .with_context(|| format!("line {line}: an alias is inside its own anchor"))?
                .content
                .clone(),
            (Event::SequenceStart { .. } | Event::MappingStart { .. }, _) => {
                open.push((line, anchor, std::mem::take(&mut siblings)));
                continue;
            }
            (Event::SequenceEnd { .. } | Event::MappingEnd { .. }, _) => {
                let items = siblings;
                (line, anchor, siblings) = open.pop().unwrap_or_default();
                if matches!(event, Event::MappingEnd { .. }) {
                    Content::Map(items)
                } else {
                    Content::List(items)
                }
            }
            _ => continue,
        };
        let node = Node { line, content };
        let (bytes, depth) =
            if event.is_alias() || anchor.is_some() { node.extent() } else { (0, 0) };
        copied += bytes;
        ensure!(
            open.len() + depth <= MAX_DEPTH,
            "line {line} is nested more than {MAX_DEPTH} deep"
        );
        ensure!(
            copied <= MAX_COPIED_BYTES,
            "line {line}: the aliases repeat more than {} MiB",
            MAX_COPIED_BYTES >> 20
        );
        anchors.extend(anchor.map(|it| (it, node.clone())));
        siblings.push(node);
    }
    Ok(siblings)
}

fn syntax_error(text: &str, line: usize, column: usize, words: &str) -> anyhow::Error {
    let found = text.lines().nth(line.saturating_sub(1)).unwrap_or_default();
    match found.chars().nth(column) {
        Some(first @ ('*' | '@' | '%' | '`')) => {
            anyhow!(
                "line {line}: a value begins with {first}, which YAML does not take for text; put it in quotes"
            )
        }
        _ if found.trim_start_matches(' ').starts_with('\t') => {
            anyhow!("line {line} is indented with a tab; use spaces")
        }
        Some(':') if found.chars().take(column).any(|it| it == ':') => anyhow!(
            "line {line}: a value has a colon before a space, which YAML takes for a key; put it in quotes"
        ),
        _ => anyhow!("{words} at line {line}, column {}", column + 1),
    }
}

fn scalar(text: &str, is_plain: bool, kind: Option<&str>) -> Result<Content> {
    Ok(match kind {
        Some("binary") => {
            let bytes = BASE64_STANDARD.decode(text.split_whitespace().collect::<String>())?;
            Content::Quoted(String::from_utf8(bytes)?)
        }
        _ if kind.map_or(!is_plain, |it| it == "str") => Content::Quoted(text.to_owned()),
        _ if matches!(text, "" | "~" | "null" | "Null" | "NULL") => Content::Null,
        _ => Content::Plain(text.to_owned()),
    })
}

impl Node {
    /// Its memory and its depth.
    fn extent(&self) -> (usize, usize) {
        let own = size_of::<Self>();
        match &self.content {
            Content::Null => (own, 0),
            Content::Plain(text) | Content::Quoted(text) => (own + text.len(), 0),
            Content::List(all) | Content::Map(all) => all
                .iter()
                .map(Self::extent)
                .fold((own, 0), |sum, it| (sum.0 + it.0, sum.1.max(it.1 + 1))),
        }
    }

    fn into_json(self, member: &str, is_text: bool) -> Result<Value> {
        Ok(match self.content {
            Content::Null => Value::Null,
            Content::Plain(text) if !is_text => typed(&text).unwrap_or(Value::String(text)),
            Content::Plain(text) | Content::Quoted(text) => Value::String(text),
            Content::List(all) => {
                all.into_iter().map(|it| it.into_json(member, is_text)).collect::<Result<_>>()?
            }
            Content::Map(all) => object(member, all)?.into(),
        })
    }
}

fn object(member: &str, keys_and_values: Vec<Node>) -> Result<Map<String, Value>> {
    let (mut members, mut inherited, mut all) =
        (Map::new(), Vec::new(), keys_and_values.into_iter());
    let (is_dictionary, mut before) = (DICTIONARIES.contains(&member), (String::new(), 0));
    while let Some((Node { line, content }, value)) = all.next().zip(all.next()) {
        let (Content::Plain(name) | Content::Quoted(name)) = content else {
            bail!("line {line}: a key must be text; put a value with {{{{…}}}} in quotes");
        };
        ensure!(
            !name.starts_with('\u{a0}') && !name.contains(":\u{a0}"),
            "line {line} has a no-break space"
        );
        if matches!(value.content, Content::Null) {
            let is_rest = before.1 == line && (before.0 == "cron" || name.contains(' '));
            ensure!(
                !is_rest,
                "line {line}: inside {{…}}, a comma ends the value of `{}`; put it in quotes",
                before.0
            );
            ensure!(
                !is_dictionary,
                "line {line}: `{name}` has no value; write \"\" for an empty one, and put text such as null, ~ or #1 in quotes"
            );
        }
        before = (name.clone(), line);
        if name == "<<" {
            match value.into_json(member, false)? {
                Value::Array(several) => inherited.extend(several),
                one => inherited.push(one),
            }
            ensure!(
                inherited.iter().all(|it| it.is_object() || it.is_null()),
                "line {line}: `<<` must name a mapping"
            );
        } else {
            ensure!(
                !members.contains_key(&name),
                "line {line}: `{name}` is there twice; remove one"
            );
            let json =
                value.into_json(&name, is_dictionary || TEXTS.split(' ').any(|it| it == name))?;
            members.insert(name, json);
        }
    }
    for (name, value) in inherited.iter_mut().filter_map(Value::as_object_mut).flatten() {
        members.entry(name).or_insert_with(|| value.take());
    }
    Ok(members)
}

/// By YAML 1.2, in which `NO` is a country.
fn typed(text: &str) -> Option<Value> {
    let digits = text.replace('_', "");
    let mut bases = [("0x", 16), ("0o", 8), ("0b", 2), ("", 10)].into_iter();
    let whole = bases
        .find_map(|(prefix, base)| i64::from_str_radix(digits.strip_prefix(prefix)?, base).ok());
    let fraction = || digits.parse::<f64>().ok().filter(|it| it.is_finite()).map(Value::from);
    let truth = || text.to_lowercase().parse::<bool>().ok().map(Value::from);
    whole.map(Value::from).or_else(fraction).or_else(truth)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_scalar_is_what_its_member_wants() {
        let text = "id: 007\ncpus: &n 1.10\ntty: true\nuser: 1000\nargs: [sleep, 1e3]\nconstraints: [[rack, IS, 007]]
labels: &l {STICKY: true, mem: 0x10}\nenv: {<<: *l, V: *n, mem: 8080, S: {secret: 1}}\nschedules:\n";
        let expected = json!({
            "id": "007", "cpus": 1.1, "tty": true, "user": "1000", "args": ["sleep", "1e3"],
            "constraints": [["rack", "IS", "007"]], "labels": {"STICKY": "true", "mem": "0x10"},
            "env": {"STICKY": "true", "V": "1.10", "mem": "8080", "S": {"secret": "1"}}, "schedules": null,
        });
        assert_eq!(documents(text).unwrap(), [expected]);
    }

    #[test]
    fn a_mode_keeps_its_octal_digits() {
        let expected = json!({"filePermissions": {"/k": {"mode": "0600", "uid": 70}}});
        assert_eq!(documents("filePermissions: {/k: {mode: 0600, uid: 70}}").unwrap(), [expected]);
    }

    #[test]
    fn a_mistake_gets_the_advice_that_fits() {
        for (text, advice) in [
            ("configFiles: {a.conf: !include a.conf}", "`!include`"),
            ("env: {Q: !vault other}", "`!vault`"),
            ("cron: */5 * * * *", "put it in quotes"),
            ("cron: * * * * *", "put it in quotes"),
            ("cmd: echo a: b", "put it in quotes"),
            ("env:\n\tA: b", "line 2 is indented with a tab"),
            ("cron: @daily", "put it in quotes"),
            ("{cron: 0 9,17 * * *}", "`cron`; put it in quotes"),
            ("{cron: 0 9 * * mon,fri}", "`cron`; put it in quotes"),
            ("env:\n  A: #1\n", "line 2: `A` has no value"),
            ("```yaml\nid: a\n```", "code fence"),
            ("id: a\ncmd:\u{a0}b\nmem: 1", "line 2 has a no-break space"),
            ("env:\n\u{a0}\u{a0}A: b", "line 2 has a no-break space"),
            (&format!("{}a", "- ".repeat(70)), "64 deep"),
        ] {
            let error = documents(text).unwrap_err().to_string();
            assert!(error.contains(advice), "{text}: {error}");
        }
    }
}
