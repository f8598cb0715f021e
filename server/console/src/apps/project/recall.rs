//! Finds the values that the variables of a compose file had, since the cluster keeps the file but not them.
//!
//! The file is translated with a mark in the place of each, and the result is laid over the deployed definitions.

use std::collections::BTreeMap;

use serde_json::Value;

/// Stand-ins for variables, by their names. No mark is a part of another.
pub(super) struct Marks(pub(super) BTreeMap<String, String>);

impl Marks {
    /// Marks that no file has by chance.
    pub(super) fn words<'a>(names: impl Iterator<Item = &'a String>) -> Self {
        Self(names.enumerate().map(|(at, it)| (it.clone(), format!("zq{at}recalled"))).collect())
    }

    /// Marks that also pass for a port.
    pub(super) fn numbers<'a>(names: impl Iterator<Item = &'a String>) -> Self {
        Self(
            names
                .zip(61_301..65_000)
                .map(|(it, number)| (it.clone(), number.to_string()))
                .collect(),
        )
    }

    /// The variables whose marks are in `text`.
    pub(super) fn within<'a>(&'a self, text: &'a str) -> impl Iterator<Item = &'a String> {
        self.0.iter().filter(move |(_, mark)| text.contains(*mark)).map(|(name, _)| name)
    }

    /// Adds what `deployed` has where `marked` has one mark. A variable keeps the first value that is found.
    pub(super) fn read(
        &self,
        marked: &Value,
        deployed: &Value,
        found: &mut BTreeMap<String, String>,
    ) {
        match (marked, deployed) {
            (Value::Object(all), _) => {
                all.iter().for_each(|(key, it)| self.read(it, &deployed[key], found))
            }
            (Value::Array(all), Value::Array(others)) => {
                all.iter().zip(others).for_each(|(it, other)| self.read(it, other, found));
            }
            _ => {
                if let Some((name, value)) = self.value_in(marked, deployed) {
                    found.entry(name).or_insert(value);
                }
            }
        }
    }

    fn value_in(&self, marked: &Value, deployed: &Value) -> Option<(String, String)> {
        let text =
            |it: &Value| it.as_str().map(str::to_owned).or(it.as_u64().map(|it| it.to_string()));
        let (marked, deployed) = (text(marked)?, text(deployed)?);
        let [name] = Vec::from_iter(self.within(&marked))[..] else { return None };
        let (before, after) = marked.split_once(&self.0[name])?;
        Some((name.clone(), deployed.strip_circumfix(before, after)?.to_owned()))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_value_is_recalled_only_where_it_stands_alone_and_its_surroundings_are_the_same() {
        let names = ["A", "B", "C", "D", "E"].map(str::to_owned);
        let marks = Marks::words(names.iter());
        let [a, b, c, d, e] = names.each_ref().map(|it| &marks.0[it]);
        let marked = json!({"image": format!("web:{a}"), "args": ["-p", e],
            "env": {"TWO": format!("{b}-{c}"), "EDITED": format!("x{c}"), "SECRET": d}});
        let deployed = json!({"image": "web:1.2", "args": ["-p", 80],
            "env": {"TWO": "1-2-3", "EDITED": "y", "SECRET": {"secret": "d"}}});
        let mut found = BTreeMap::new();
        marks.read(&marked, &deployed, &mut found);
        assert_eq!(json!(found), json!({"A": "1.2", "E": "80"}));
    }
}
