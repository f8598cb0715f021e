//! Merges values from packaged files, the environment and the command line; later sources override earlier ones.
//!
//! All problems are collected, so that a single start reports everything that needs to be fixed.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::path::{Path, PathBuf};

use host::address::split_credentials;

use super::file::NOT_UTF8;
use super::flag::{Flag, Group, Program, State};
use super::value::FlagValue;
use super::{command_line, defaults, file, packaged};

/// Name of the flag whose value replaces `/` as the root directory for configuration files.
pub(super) const ROOT_FLAG: &str = "config_root";
/// Environment variables that set [`ROOT_FLAG`].
const ROOT_VARIABLES: [&str; 3] =
    ["MESOS_CONFIG_ROOT", "MARATHON_CONFIG_ROOT", "EKIDEN_CONFIG_ROOT"];
/// Prefix of the variables that Marathon sets for its tasks. If Marathon itself runs as a task, these variables must
/// not be reported as misspelt flags.
pub(super) const TASK_PREFIX: &str = "MARATHON_APP_";

/// Arguments and environment of a process.
#[derive(Debug, Clone, Default)]
pub(crate) struct Sources {
    /// Command line after the subcommand.
    pub(crate) args: Vec<String>,
    /// Environment variables.
    pub(crate) variables: Vec<(String, String)>,
}

impl Sources {
    /// Combines `args` with the environment of this process.
    pub(crate) fn of_process(args: Vec<String>) -> Self {
        let text = |text: std::ffi::OsString| text.to_string_lossy().into_owned();
        let variables = std::env::vars_os().map(|(name, value)| (text(name), text(value)));
        Self { args, variables: variables.collect() }
    }
}

/// Where a value was set.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Origin {
    File(PathBuf),
    /// Set by a variable in a file. `place` names the file and the line.
    Line {
        name: String,
        place: String,
    },
    Variable(String),
    /// Set on the command line. Holds the flag's name as the user wrote it, which may be an old name.
    CommandLine(String),
}

/// A value that was set explicitly.
#[derive(Debug, Clone)]
pub(super) struct Given {
    pub(super) text: String,
    pub(super) origin: Origin,
}

impl Given {
    /// The value and its source as the user wrote them; secrets are masked.
    fn label(&self, flag: &Flag) -> String {
        self.labelled(flag.is_secret)
    }

    /// Like [`Self::label`], for a value that is wrong. Whatever is in a guard's file may be another file's secret.
    fn label_in_problem(&self, flag: &Flag) -> String {
        let is_path = self.text.starts_with("file://") || Path::new(&self.text).exists();
        self.labelled(flag.is_secret || (flag.is_guard && !is_path && !self.text.is_empty()))
    }

    fn labelled(&self, is_masked: bool) -> String {
        let text = if is_masked { "***".to_owned() } else { without_password(&self.text) };
        match &self.origin {
            Origin::File(path) if self.text.is_empty() => path.display().to_string(),
            Origin::File(path) => format!("`{text}` in {}", path.display()),
            Origin::Line { name, place } => format!("`{name}={text}` in {place}"),
            Origin::Variable(name) => format!("`{name}={text}`"),
            Origin::CommandLine(name) => format!("`--{name}={text}`"),
        }
    }
}

/// `zk://user:password@host/path` with the password masked.
fn without_password(text: &str) -> String {
    let masked = || {
        let (scheme, rest) = text.split_once("://")?;
        let (credentials, rest) = split_credentials(rest);
        let (user, _) = credentials?.split_once(':')?;
        Some(format!("{scheme}://{user}:***@{rest}"))
    };
    masked().unwrap_or_else(|| text.to_owned())
}

/// Holds each flag's value, taken from the source with the highest precedence. Also holds the problems that were found
/// while reading the sources.
#[derive(Debug)]
pub(crate) struct Layers {
    pub(super) program: &'static Program,
    /// Keyed by the index of the group and the name of the flag.
    given: BTreeMap<(usize, &'static str), Given>,
    pub(crate) root: PathBuf,
    /// The environment, followed by the variables that are only in files.
    pub(super) variables: Vec<(String, String)>,
    pub(crate) problems: Vec<String>,
    pub(crate) warnings: Vec<String>,
}

impl Layers {
    /// Reads all sources.
    pub(crate) fn read(program: &'static Program, sources: &Sources) -> Self {
        let mut layers = Self {
            program,
            given: BTreeMap::new(),
            root: PathBuf::from("/"),
            variables: sources.variables.clone(),
            problems: Vec::new(),
            warnings: Vec::new(),
        };
        let args = command_line::read(program, &sources.args, &mut layers.problems);
        let root_flag = args.iter().find(|arg| arg.flag.name == ROOT_FLAG).map(|arg| &arg.text);
        let variable = ROOT_VARIABLES.iter().find_map(|wanted| {
            let mut variables = sources.variables.iter();
            variables.find(|(name, root)| name == wanted && !root.is_empty()).map(|(_, root)| root)
        });
        if let Some(root) = root_flag.or(variable) {
            layers.root = PathBuf::from(root);
        }
        packaged::read_zk(&mut layers);
        let theirs = defaults::read(&mut layers, defaults::OF_THE_ORIGINALS, &sources.variables);
        packaged::read_folders(&mut layers);
        let ours = defaults::read(&mut layers, defaults::OUR_OWN, &sources.variables);
        layers.variables.extend(ours.into_iter().chain(theirs));
        layers.apply_variables(&sources.variables, |name| Origin::Variable(name.to_owned()));
        for arg in args {
            layers.set_value(arg.group, arg.flag, arg.text, Origin::CommandLine(arg.name));
        }
        layers.report_unsupported();
        layers
    }

    /// Returns the value that is replaced.
    pub(super) fn set_value(
        &mut self,
        group: usize,
        flag: &'static Flag,
        text: String,
        origin: Origin,
    ) -> Option<Given> {
        let text = match text.as_str() {
            "1" if flag.is_switch => true.to_string(),
            "0" if flag.is_switch => false.to_string(),
            _ => text,
        };
        self.given.insert((group, flag.name), Given { text, origin })
    }

    pub(super) fn apply_variables(
        &mut self,
        variables: &[(String, String)],
        origin: impl Fn(&str) -> Origin,
    ) {
        let program = self.program;
        for (at, group) in program.groups.iter().enumerate() {
            // Apply aliases such as `LIBPROCESS_IP` first, so that the variable named after the flag overrides them.
            for flag in group.flags() {
                // If several of a flag's alias variables are set, the first one in its list wins.
                let lookup = |wanted: &&str| variables.iter().find(|(name, _)| name == wanted);
                for (name, value) in flag.variables.iter().rev().filter_map(lookup) {
                    self.apply_variable(at, flag, false, (name, value), origin(name));
                }
            }
            for (name, value) in variables {
                let Some(rest) = name.strip_prefix(group.variables) else { continue };
                let rest = rest.to_lowercase();
                if let Some((flag, is_negated)) = group.find(&rest) {
                    self.apply_variable(at, flag, is_negated, (name, value), origin(name));
                } else if !name.starts_with(TASK_PREFIX)
                    && matches!(origin(name), Origin::Variable(_))
                    && let Some(nearest) = similar_flag(group, &rest)
                {
                    let suggestion = format!("{}{}", group.variables, nearest.to_uppercase());
                    self.warnings.push(format!(
                        "the variable {name} does not match any flag of `{}`; did you mean {suggestion}?",
                        program.name
                    ));
                }
            }
        }
    }

    fn apply_variable(
        &mut self,
        group: usize,
        flag: &'static Flag,
        is_negated: bool,
        (name, value): (&str, &str),
        origin: Origin,
    ) {
        let text = match (flag.is_switch, value) {
            (true, value) => switch_value(is_negated, value),
            // An empty variable counts as unset: start scripts often leave variables empty. libprocess itself reads
            // its variables so.
            (false, "")
                if !flag.is_guard
                    || name.starts_with("SSL_")
                    || name.starts_with("LIBPROCESS_") =>
            {
                return;
            }
            (false, value) => value.to_owned(),
        };
        self.set_value(group, flag, text, origin);
    }

    /// Reports the flags that are not supported.
    fn report_unsupported(&mut self) {
        for ((group, name), given) in &self.given {
            let Some(flag) = self.program.groups[*group].flags().find(|flag| flag.name == *name)
            else {
                continue;
            };
            if flag.state == State::Works || flag.default == Some(given.text.as_str()) {
                continue;
            }
            let (label, why) = (given.label(flag), flag.sentence());
            if flag.state == State::Ignored {
                self.warnings.push(format!("{label} has no effect: {why}"));
            } else {
                self.problems.push(format!("{label} cannot be honoured: {why}"));
            }
        }
    }

    /// Returns a reader for the flag values of one group.
    pub(super) fn reader(&mut self, group: usize) -> Reader<'_> {
        let flags = &self.program.groups[group];
        let (problems, warnings) = (&mut self.problems, &mut self.warnings);
        Reader { at: group, group: flags, given: &self.given, problems, warnings }
    }

    /// Whether any source has set a flag of this group.
    pub(super) fn is_given(&self, group: usize, name: &'static str) -> bool {
        self.given.contains_key(&(group, name))
    }

    /// Gives the flag `name` a file of `--node_dir` as its value.
    pub(super) fn replace_by_node_dir(
        &mut self,
        name: &str,
        flag: &mut Option<PathBuf>,
        file: PathBuf,
    ) {
        if flag.replace(file).is_some() {
            self.warnings.push(format!("`--{name}` has no effect beside `--node_dir`; remove it"));
        }
    }

    /// Log lines that list the flags' effective values. There is one line for each source (files, environment, command
    /// line) and one line for the defaults.
    pub(crate) fn effective_values(&self) -> Vec<String> {
        let mut lines: BTreeMap<String, String> = BTreeMap::new();
        let mut defaults = String::new();
        for (at, group) in self.program.groups.iter().enumerate() {
            for flag in group.flags().filter(|flag| flag.state == State::Works) {
                match self.given.get(&(at, flag.name)) {
                    Some(given) => {
                        let source = match &given.origin {
                            Origin::File(_) | Origin::Line { .. } => "files",
                            Origin::Variable(_) => "the environment",
                            Origin::CommandLine(_) => "the command line",
                        };
                        let line = lines.entry(source.to_owned()).or_default();
                        let _ = write!(line, " {}", given.label(flag));
                    }
                    None if !flag.is_hidden => {
                        if let Some(default) = flag.default.filter(|default| !default.is_empty()) {
                            let _ = write!(defaults, " --{}={default}", flag.name);
                        }
                    }
                    None => {}
                }
            }
        }
        let given = lines.into_iter().map(|(source, flags)| format!("flags from {source}:{flags}"));
        given.chain([format!("flags at their defaults:{defaults}")]).collect()
    }
}

/// Normalises the value of a boolean flag that was set in an environment variable or a file. If `is_negated` is true,
/// the flag was set under its negated name, so the value is inverted.
pub(super) fn switch_value(is_negated: bool, value: &str) -> String {
    match value {
        "" | "true" | "1" => (!is_negated).to_string(),
        "false" | "0" => is_negated.to_string(),
        other => other.to_owned(),
    }
}

/// The flag of this group whose name differs from `name` by one or two letters.
fn similar_flag(group: &Group, name: &str) -> Option<&'static str> {
    let known = group.flags().filter(|flag| !flag.is_hidden).map(|flag| flag.name);
    known.filter(|known| name.len() > 4 && strsim::osa_distance(name, known) <= 2).min()
}

/// Reads the flags of one group. Invalid values are recorded, and reading continues.
#[derive(Debug)]
pub(crate) struct Reader<'a> {
    at: usize,
    group: &'static Group,
    given: &'a BTreeMap<(usize, &'static str), Given>,
    problems: &'a mut Vec<String>,
    warnings: &'a mut Vec<String>,
}

impl Reader<'_> {
    /// The value of a flag, or its default; `None` if the value is invalid or missing.
    pub(super) fn read<T: FlagValue>(&mut self, name: &'static str) -> Option<T> {
        let flag = self.group.flags().find(|flag| flag.name == name)?;
        let given = self.given.get(&(self.at, name));
        let outcome = match (given, flag.default) {
            (Some(given), _) => text_of::<T>(flag, &given.text).and_then(|text| {
                if text.contains(char::REPLACEMENT_CHARACTER) {
                    self.warnings.push(format!("{}: {NOT_UTF8}", given.label(flag)));
                }
                T::parse(&text)
            }),
            (None, Some(default)) => T::parse(default),
            (None, None) => T::absent().ok_or_else(|| flag.sentence()),
        };
        let describe = |why: String| match given {
            Some(given) => format!("{}: {why}", given.label_in_problem(flag)),
            None => format!("`--{name}` is missing: {why}"),
        };
        outcome.map_err(|why| self.problems.push(describe(why))).ok()
    }
}

/// Replaces `file://PATH` with the content of that file; other values stay as they are.
fn text_of<T: FlagValue>(flag: &Flag, text: &str) -> Result<String, String> {
    let text = match text.strip_prefix("file://") {
        Some(path) if !T::IS_PATH => file::value(Path::new(path), flag)?,
        Some(_) | None => text.to_owned(),
    };
    if flag.is_guard && text.trim().is_empty() {
        return Err(file::EMPTY.to_owned());
    }
    if (flag.is_guard || flag.is_secret) && text.contains(char::REPLACEMENT_CHARACTER) {
        return Err(NOT_UTF8.to_owned());
    }
    Ok(text)
}
