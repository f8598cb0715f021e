//! A case as its file has it: a description, marks, the project's files, and steps with what they print.

use std::fs;
use std::path::Path;

use anyhow::{Context as _, Result, bail, ensure};

/// The words with which a line is kept to one side.
const SIDES: [&str; 2] = ["compose", "ekiden"];

/// What a case says about where it runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Mark {
    /// It has well-known ports, so no other case with this mark runs beside it.
    Serial,
    /// The cluster has no balancer.
    NoBalancer,
    /// Its steps run Compose on Ekiden's side too.
    NeedsCompose,
}

/// One case.
#[derive(Debug)]
pub struct Case {
    /// The name of its file, and of its project.
    pub name: String,
    marks: Vec<Mark>,
    /// Each path with its text.
    pub(super) files: Vec<(String, String)>,
    /// The lines of the steps, each with its number.
    script: Vec<(usize, String)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// `$`: it succeeds, and prints exactly what is wanted.
    Once,
    /// `?`: the same, in the end.
    Repeated,
    /// `!`: it fails, and each wanted line is part of its output or its errors.
    Refused,
}

#[derive(Debug)]
pub(super) struct Step {
    pub(super) number: usize,
    pub(super) kind: Kind,
    pub(super) line: String,
    wanted: Vec<String>,
}

impl Case {
    pub(super) fn read(path: &Path) -> Result<Self> {
        let name = path.file_stem().unwrap_or_default().to_string_lossy();
        let case = fs::read_to_string(path).map_err(Into::into);
        case.and_then(|text| Self::parse(&name, &text))
            .with_context(|| format!("could not read {}", path.display()))
    }

    fn parse(name: &str, text: &str) -> Result<Self> {
        let mut case = Self { name: name.to_owned(), marks: vec![], files: vec![], script: vec![] };
        let (mut differs, mut is_script) = (false, false);
        for (number, line) in (1..).zip(text.lines()) {
            if is_script {
                case.script.push((number, line.to_owned()));
            } else if line == "--- steps" {
                is_script = true;
            } else if let Some(path) = line.strip_prefix("--- ") {
                case.files.push((path.to_owned(), String::new()));
            } else if let Some((_, text)) = case.files.last_mut() {
                text.extend([line, "\n"]);
            } else if let Some(words) = line.strip_prefix("marks: ") {
                case.marks = words.split(' ').map(mark).collect::<Result<_>>()?;
            } else {
                differs |= line.starts_with("differs: ");
            }
        }
        let has_sides = case.script.iter().any(|(_, line)| side_of(line).is_some());
        ensure!(differs == has_sides, "`differs: WHY` and lines for one side need each other");
        for side in SIDES {
            ensure!(!case.steps(side)?.is_empty(), "it has no steps for {side}");
        }
        Ok(case)
    }

    /// Whether it has this mark.
    pub fn has(&self, mark: Mark) -> bool {
        self.marks.contains(&mark)
    }

    pub(super) fn steps(&self, side: &str) -> Result<Vec<Step>> {
        let mut steps: Vec<Step> = Vec::new();
        for (number, line) in &self.script {
            let (only, line) = side_of(line).unwrap_or((side, line.as_str()));
            if only != side || line.starts_with("# ") {
                continue;
            }
            let (kind, line) = match line.split_once(' ') {
                Some(("$", rest)) => (Kind::Once, rest),
                Some(("?", rest)) => (Kind::Repeated, rest),
                Some(("!", rest)) => (Kind::Refused, rest),
                _ => {
                    let step = steps.last_mut();
                    let step = step.with_context(|| format!("line {number} follows no step"))?;
                    step.wanted.push(line.to_owned());
                    continue;
                }
            };
            steps.push(Step { number: *number, kind, line: line.to_owned(), wanted: Vec::new() });
        }
        // Docker takes out its rule between networks for a moment whenever another case creates one. Ekiden gets no second try.
        for step in steps.iter_mut().filter(|it| side == SIDES[0] && it.kind == Kind::Once) {
            if step.wanted.iter().any(|it| it == "closed") {
                step.kind = Kind::Repeated;
            }
        }
        Ok(steps)
    }
}

fn side_of(line: &str) -> Option<(&str, &str)> {
    line.split_once(": ").filter(|(side, _)| SIDES.contains(side))
}

fn mark(word: &str) -> Result<Mark> {
    Ok(match word {
        "serial" => Mark::Serial,
        "no-balancer" => Mark::NoBalancer,
        "needs-compose" => Mark::NeedsCompose,
        _ => bail!("`{word}` is none of serial, no-balancer and needs-compose"),
    })
}

impl Step {
    pub(super) fn judge(&self, is_success: bool, output: &str, errors: &str) -> Result<()> {
        let (wanted, output) = (self.wanted.join("\n"), output.trim());
        let (is_right, want) = if self.kind == Kind::Refused {
            let is_said = |it: &String| output.contains(it) || errors.contains(it);
            (!is_success && self.wanted.iter().all(is_said), "a failure that mentions")
        } else {
            (is_success && output == wanted.trim(), "success with")
        };
        let have = if is_success { "success" } else { "a failure" };
        ensure!(is_right, "\n  want {want} {wanted:?}\n  have {have} with {output:?}\n{errors}");
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "What it shows.\nmarks: serial\ndiffers: Why.\n--- a/b\ntext\n--- steps\n\
        # Why.\n? one\nboth\nekiden: ours\ncompose: ! two\ncompose: words\n";

    #[test]
    fn each_side_is_judged_by_its_own_lines() {
        let case = Case::parse("name", TEXT).unwrap();
        assert!(case.has(Mark::Serial) && !case.has(Mark::NeedsCompose));
        assert_eq!(case.files, [("a/b".to_owned(), "text\n".to_owned())]);
        let (ours, theirs) = (case.steps("ekiden").unwrap(), case.steps("compose").unwrap());
        assert_eq!((ours.len(), ours[0].kind, ours[0].number), (1, Kind::Repeated, 8));
        for (step, is_success, output, is_right) in [
            (&ours[0], true, "both\nours\n", true),
            (&ours[0], false, "both\nours\n", false),
            (&ours[0], true, "both\n", false),
            (&theirs[0], true, "both\n", true),
            (&theirs[1], false, "some words", true),
            (&theirs[1], true, "some words", false),
            (&theirs[1], false, "others", false),
        ] {
            assert_eq!(step.judge(is_success, output, "").is_ok(), is_right, "{step:?} {output}");
        }
    }

    #[test]
    fn a_difference_needs_its_reason() {
        let error = Case::parse("name", &TEXT.replace("differs: ", "")).unwrap_err();
        assert!(error.to_string().contains("differs: WHY"), "{error}");
    }
}
