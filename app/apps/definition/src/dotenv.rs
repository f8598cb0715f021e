//! Reads a pasted `.env` file as Docker Compose would, but without a shell whose variables it could refer to.

use std::collections::BTreeMap;

use wire::variables::{Assignment, Scope, assignments, fill};

/// The most bytes of a file, and of all that is filled into its values.
pub const MAX_BYTES: usize = 256 << 10;

/// Why a file cannot be read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Mistake {
    /// This line is no `NAME=value`, or leaves a quote or a brace open.
    Malformed(usize),
    /// This line needs a variable that no earlier line has set. Compose would take it from the shell.
    Unset(usize, String),
    /// See [`MAX_BYTES`].
    TooLarge,
}

/// The names and values, in the order of the file. A name that comes again keeps its place, and gets the later value.
pub fn read(text: &str) -> Result<Vec<(String, String)>, Mistake> {
    let (mut earlier, mut names) = (Earlier::default(), Vec::new());
    if text.len() > MAX_BYTES {
        return Err(Mistake::TooLarge);
    }
    let all =
        assignments(text.trim_start_matches('\u{feff}'), false).map_err(Mistake::Malformed)?;
    for Assignment { line, name, value } in all {
        earlier.line = line;
        let value = match value {
            Some(template) => fill(&mut earlier, &template)?,
            None => earlier.value(&name, true)?.unwrap_or_default(),
        };
        if earlier.values.insert(name.clone(), value).is_none() {
            names.push(name);
        }
    }
    Ok(names.iter().filter_map(|it| earlier.values.remove_entry(it)).collect())
}

#[derive(Default)]
struct Earlier {
    values: BTreeMap<String, String>,
    line: usize,
    spent: usize,
}

impl Scope for Earlier {
    type Error = Mistake;

    fn value(&mut self, name: &str, is_needed: bool) -> Result<Option<String>, Mistake> {
        match self.values.get(name) {
            None if is_needed => Err(Mistake::Unset(self.line, name.to_owned())),
            value => Ok(value.cloned()),
        }
    }

    fn lacks(&mut self, name: &str, _: &str) -> Result<(), Mistake> {
        Err(Mistake::Unset(self.line, name.to_owned()))
    }

    fn spend(&mut self, bytes: usize) -> Result<(), Mistake> {
        self.spent += bytes;
        if self.spent > MAX_BYTES { Err(Mistake::TooLarge) } else { Ok(()) }
    }

    fn malformed(&self) -> Mistake {
        Mistake::Malformed(self.line)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_is_read_as_people_save_it() {
        let text = "\u{feff}# Shop\r\nexport B = one # why\r\nA=\"x\r\ny\"\r\n\r\nC='$B'\r\nD=${B}-${E:-two}\r\nB=\r\n";
        let expected = [("B", ""), ("A", "x\ny"), ("C", "$B"), ("D", "one-two")];
        assert_eq!(read(text).unwrap(), expected.map(|(name, it)| (name.into(), it.into())));
    }

    #[test]
    fn a_mistake_has_its_line() {
        for (text, mistake) in [
            ("A=1\nnot a variable", Mistake::Malformed(2)),
            ("\nA=\"open\nB=2", Mistake::Malformed(2)),
            ("A=${B", Mistake::Malformed(1)),
            ("A=1\nPASSWORD=pa$word", Mistake::Unset(2, "word".to_owned())),
            ("HOME", Mistake::Unset(1, "HOME".to_owned())),
            (&format!("A=x\n{}", "A=$A$A\n".repeat(64)), Mistake::TooLarge),
        ] {
            assert_eq!(read(text), Err(mistake), "{text}");
        }
    }
}
