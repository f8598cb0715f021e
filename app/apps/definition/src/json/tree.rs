//! Parses JSON into a tree that records the byte range of every value.

use std::ops::Range;

/// Maximum nesting depth, close to the limit of other JSON parsers.
const MAX_DEPTH: usize = 120;

/// A value with its position.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Node {
    /// Byte range of the value.
    pub span: Range<usize>,
    /// The kind of value, with its content.
    pub kind: Kind,
}

/// The kind of value, with its content.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Kind {
    /// `{…}`.
    Object(Vec<Member>),
    /// `[…]`.
    Array(Vec<Node>),
    /// A string, number, boolean or null.
    Scalar,
}

/// One member of an object.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Member {
    /// The key without quotes, unescaped.
    pub key: String,
    /// Byte range of the key, including its quotes.
    pub key_span: Range<usize>,
    pub value: Node,
}

impl Node {
    /// The members of an object; empty for other values.
    pub fn members(&self) -> &[Member] {
        match &self.kind {
            Kind::Object(members) => members,
            Kind::Array(_) | Kind::Scalar => &[],
        }
    }

    /// The items of an array; empty for other values.
    pub fn items(&self) -> &[Self] {
        match &self.kind {
            Kind::Array(items) => items,
            Kind::Object(_) | Kind::Scalar => &[],
        }
    }

    pub fn member(&self, key: &str) -> Option<&Member> {
        self.members().iter().find(|member| member.key == key)
    }

    /// The value at a path of keys.
    pub fn at(&self, keys: &[&str]) -> Option<&Self> {
        keys.iter().try_fold(self, |node, key| Some(&node.member(key)?.value))
    }

    pub fn is_object(&self) -> bool {
        matches!(self.kind, Kind::Object(_))
    }
}

/// Parses a JSON text; `None` if it is invalid.
pub fn parse(text: &str) -> Option<Node> {
    let mut reader = Reader { text, at: 0 };
    let node = reader.value(0)?;
    reader.skip_whitespace();
    (reader.at == text.len()).then_some(node)
}

struct Reader<'a> {
    text: &'a str,
    at: usize,
}

impl Reader<'_> {
    fn peek(&self) -> Option<u8> {
        self.text.as_bytes().get(self.at).copied()
    }

    fn skip_whitespace(&mut self) {
        while matches!(self.peek(), Some(b' ' | b'\t' | b'\n' | b'\r')) {
            self.at += 1;
        }
    }

    fn eat(&mut self, byte: u8) -> bool {
        self.skip_whitespace();
        let is_match = self.peek() == Some(byte);
        self.at += usize::from(is_match);
        is_match
    }

    fn value(&mut self, depth: usize) -> Option<Node> {
        self.skip_whitespace();
        let start = self.at;
        let kind = match self.peek()? {
            _ if depth > MAX_DEPTH => return None,
            b'{' => self.object(depth)?,
            b'[' => self.array(depth)?,
            b'"' => {
                self.string()?;
                Kind::Scalar
            }
            _ => {
                while matches!(
                    self.peek(),
                    Some(b'a'..=b'z' | b'A'..=b'Z' | b'0'..=b'9' | b'+' | b'-' | b'.')
                ) {
                    self.at += 1;
                }
                let word = &self.text[start..self.at];
                serde_json::from_str::<serde_json::Value>(word).ok()?;
                Kind::Scalar
            }
        };
        Some(Node { span: start..self.at, kind })
    }

    fn string(&mut self) -> Option<Range<usize>> {
        let start = self.at;
        self.at += 1;
        loop {
            match self.peek()? {
                b'"' => break,
                b'\\' => self.at += 2,
                b'\n' => return None,
                _ => self.at += 1,
            }
        }
        self.at += 1;
        Some(start..self.at)
    }

    fn object(&mut self, depth: usize) -> Option<Kind> {
        self.at += 1;
        let mut members = Vec::new();
        if self.eat(b'}') {
            return Some(Kind::Object(members));
        }
        loop {
            self.skip_whitespace();
            if self.peek() != Some(b'"') {
                return None;
            }
            let key_span = self.string()?;
            let key = serde_json::from_str(self.text.get(key_span.clone())?).ok()?;
            if !self.eat(b':') {
                return None;
            }
            let value = self.value(depth + 1)?;
            members.push(Member { key, key_span, value });
            if self.eat(b'}') {
                return Some(Kind::Object(members));
            }
            if !self.eat(b',') {
                return None;
            }
        }
    }

    fn array(&mut self, depth: usize) -> Option<Kind> {
        self.at += 1;
        let mut items = Vec::new();
        if self.eat(b']') {
            return Some(Kind::Array(items));
        }
        loop {
            items.push(self.value(depth + 1)?);
            if self.eat(b']') {
                return Some(Kind::Array(items));
            }
            if !self.eat(b',') {
                return None;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_record_their_byte_ranges() {
        let text = "{ \"a\": [1, {\"b\\\"\": \"x\"}] }";
        let root = parse(text).unwrap();
        let array = &root.member("a").unwrap().value;
        assert_eq!(&text[array.span.clone()], "[1, {\"b\\\"\": \"x\"}]");
        let inner = array.items()[1].member("b\"").unwrap();
        assert_eq!(&text[inner.value.span.clone()], "\"x\"");
    }

    #[test]
    fn invalid_or_too_deeply_nested_json_is_rejected() {
        for text in
            ["", "{", "{\"a\"}", "[1,]", "{\"a\": 1,}", "nul", "\"a", "1 2", "\"\\", "{\"a\": 日}"]
        {
            assert_eq!(parse(text), None, "{text}");
        }
        assert_eq!(parse(&"[".repeat(5000)), None);
    }
}
