//! The format of all files that the agent and the executor share: alternating names and values. Each name and value is
//! terminated by NUL, so it cannot contain NUL.

/// A file whose content is invalid.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Malformed(pub(crate) String);

impl std::fmt::Display for Malformed {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for Malformed {}

/// Names and values, in order.
#[derive(Debug, Default)]
pub(crate) struct Pairs(Vec<(String, String)>);

impl Pairs {
    pub(crate) fn push(&mut self, name: &str, value: impl ToString) {
        self.0.push((name.to_owned(), value.to_string()));
    }

    pub(crate) fn to_bytes(&self) -> Vec<u8> {
        let mut bytes = Vec::new();
        for (name, value) in &self.0 {
            for part in [name, value] {
                // Drop any NUL bytes, because an embedded NUL would truncate the name or value. Callers should already
                // have rejected such values.
                bytes.extend(part.bytes().filter(|byte| *byte != 0));
                bytes.push(0);
            }
        }
        bytes
    }

    pub(crate) fn from_bytes(bytes: &[u8]) -> Result<Self, Malformed> {
        let text = std::str::from_utf8(bytes).map_err(|error| Malformed(error.to_string()))?;
        let Some(text) = text.strip_suffix('\0') else {
            return Err(Malformed("the file does not end with a complete value".to_owned()));
        };
        let parts: Vec<&str> = text.split('\0').collect();
        let (pairs, []) = parts.as_chunks() else {
            return Err(Malformed("the last name has no value".to_owned()));
        };
        Ok(Self(pairs.iter().map(|&[name, value]| (name.to_owned(), value.to_owned())).collect()))
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (&str, &str)> {
        self.0.iter().map(|(name, value)| (name.as_str(), value.as_str()))
    }

    pub(crate) fn get(&self, name: &str) -> Option<&str> {
        self.iter().find(|(found, _)| *found == name).map(|(_, value)| value)
    }

    pub(crate) fn require(&self, name: &str) -> Result<&str, Malformed> {
        self.get(name).ok_or_else(|| Malformed(format!("`{name}` is missing")))
    }

    pub(crate) fn number<N: std::str::FromStr>(&self, name: &str) -> Result<N, Malformed> {
        let text = self.require(name)?;
        text.parse().map_err(|_| Malformed(format!("`{name}` should be a number, but is `{text}`")))
    }
}
