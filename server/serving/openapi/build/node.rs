//! YAML in, JSON out. Members keep their order, which is that of the consoles' pages.

use std::fmt::{self, Display, Formatter, Write as _};

use granit_parser::{Event, Parser, ScalarStyle};

#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Node {
    /// A number, a boolean or null.
    Literal(String),
    Text(String),
    List(Vec<Node>),
    Map(Vec<(String, Node)>),
}

impl Node {
    pub(crate) fn parse(yaml: &str) -> Result<Self, String> {
        let (mut open, mut siblings) = (Vec::new(), Vec::new());
        for event in Parser::new_from_str(yaml) {
            let (event, span) = event.map_err(|error| error.to_string())?;
            let at = |problem: &str| format!("line {}: {problem}", span.start.line());
            let node = match event {
                Event::Scalar { value, style, .. } => {
                    scalar(&value, matches!(style, ScalarStyle::Plain { .. })).map_err(at)?
                }
                Event::Alias { .. } => return Err(at("use `$ref` in place of an alias")),
                Event::SequenceStart { .. } | Event::MappingStart { .. } => {
                    open.push(std::mem::take(&mut siblings));
                    continue;
                }
                Event::SequenceEnd { .. } | Event::MappingEnd { .. } => {
                    let items = std::mem::replace(&mut siblings, open.pop().unwrap_or_default());
                    if matches!(event, Event::MappingEnd { .. }) {
                        map(items).map_err(|it| at(&it))?
                    } else {
                        Self::List(items)
                    }
                }
                _ => continue,
            };
            siblings.push(node);
        }
        siblings.pop().ok_or_else(|| "the file is empty".to_owned())
    }

    pub(crate) fn get(&self, name: &str) -> Option<&Self> {
        self.members().iter().find(|(key, _)| key == name).map(|(_, value)| value)
    }

    pub(crate) fn members(&self) -> &[(String, Self)] {
        if let Self::Map(members) = self { members } else { &[] }
    }

    pub(crate) fn members_mut(&mut self) -> &mut [(String, Self)] {
        if let Self::Map(members) = self { members } else { &mut [] }
    }

    pub(crate) fn items(&self) -> &[Self] {
        if let Self::List(items) = self { items } else { &[] }
    }

    /// Adds a member to a map, unless the map has one of that name. Returns whether it did.
    pub(crate) fn add(&mut self, name: &str, value: Self) -> bool {
        let is_new = self.get(name).is_none();
        if let Self::Map(members) = self
            && is_new
        {
            members.push((name.to_owned(), value));
        }
        is_new
    }

    /// The member `name` of a map, which is an empty map if it was missing.
    pub(crate) fn entry(&mut self, name: &str) -> &mut Self {
        self.add(name, Self::Map(Vec::new()));
        let found = self.members_mut().iter_mut().find(|(key, _)| key == name);
        &mut found.unwrap_or_else(|| panic!("only a map can have the member `{name}`")).1
    }

    /// The targets of all `$ref`s in it.
    pub(crate) fn references(&self) -> Vec<&str> {
        let of_members = self.members().iter().flat_map(|(key, value)| match value {
            Self::Text(target) if key == "$ref" => vec![target.as_str()],
            _ => value.references(),
        });
        of_members.chain(self.items().iter().flat_map(Self::references)).collect()
    }
}

fn scalar(text: &str, is_plain: bool) -> Result<Node, &'static str> {
    let digits = text.trim_start_matches('-');
    let is_number =
        digits.starts_with(|it: char| it.is_ascii_digit()) && text.parse::<f64>().is_ok();
    match text {
        _ if !is_plain => Ok(Node::Text(text.to_owned())),
        // In `{summary: One, two.}`, YAML takes `two.` for a key without a value.
        "" | "~" => Err("a value is missing; text with a comma needs quotes between braces"),
        "true" | "false" | "null" => Ok(Node::Literal(text.to_owned())),
        _ if is_number => Ok(Node::Literal(text.to_owned())),
        _ => Ok(Node::Text(text.to_owned())),
    }
}

fn map(keys_and_values: Vec<Node>) -> Result<Node, String> {
    let (mut map, mut all) = (Node::Map(Vec::new()), keys_and_values.into_iter());
    while let (Some(key), Some(value)) = (all.next(), all.next()) {
        let (Node::Text(name) | Node::Literal(name)) = key else {
            return Err(format!("the key {key} is no text"));
        };
        if !map.add(&name, value) {
            return Err(format!("`{name}` stands twice"));
        }
    }
    Ok(map)
}

impl Display for Node {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let comma = |at: usize| if at == 0 { "" } else { "," };
        match self {
            Self::Literal(text) => f.write_str(text),
            Self::Text(text) => quote(text, f),
            Self::List(items) => {
                f.write_char('[')?;
                items
                    .iter()
                    .enumerate()
                    .try_for_each(|(at, item)| write!(f, "{}{item}", comma(at)))?;
                f.write_char(']')
            }
            Self::Map(members) => {
                f.write_char('{')?;
                for (at, (name, value)) in members.iter().enumerate() {
                    f.write_str(comma(at))?;
                    quote(name, f)?;
                    write!(f, ":{value}")?;
                }
                f.write_char('}')
            }
        }
    }
}

fn quote(text: &str, f: &mut Formatter<'_>) -> fmt::Result {
    f.write_char('"')?;
    for letter in text.chars() {
        match letter {
            '"' | '\\' => write!(f, "\\{letter}")?,
            ..' ' => write!(f, "\\u{:04x}", u32::from(letter))?,
            _ => f.write_char(letter)?,
        }
    }
    f.write_char('"')
}
