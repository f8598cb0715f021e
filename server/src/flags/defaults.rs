//! Takes flags from the files of variables in `/etc/default`.
//!
//! The start script of the Mesos packages runs these files, and turns a few short names into flags. systemd only puts
//! their plain lines into the environment.
//! Source: apache/mesos: support/packaging/common/mesos-init-wrapper.

use std::io::ErrorKind;
use std::path::Path;

use host::settings_file;

use super::layers::{Layers, Origin};
use super::shell_file::{self, Line, Surroundings};
use super::{AGENT, MARATHON, MASTER, Program, security};

/// Files below `/etc`, each with the programs that it configures. Later files win.
pub(super) type Files = [(&'static str, &'static [&'static Program])];

pub(super) static OF_THE_ORIGINALS: &Files = &[
    ("default/mesos", &[&MASTER, &AGENT]),
    ("default/mesos-master", &[&MASTER]),
    ("default/mesos-agent", &[&AGENT]),
    ("default/mesos-slave", &[&AGENT]),
    ("default/marathon", &[&MASTER, &MARATHON]),
    ("sysconfig/marathon", &[&MASTER, &MARATHON]),
];

pub(super) static OUR_OWN: &Files =
    &[("default/ekiden-master", &[&MASTER]), ("default/ekiden-agent", &[&AGENT])];

/// The start script's names, with the flag that each sets in a master and in an agent.
const SHORT_NAMES: [(&str, Option<&str>, Option<&str>); 7] = [
    ("ZK", Some("zk"), None),
    ("MASTER", None, Some("master")),
    ("IP", Some("ip"), Some("ip")),
    ("PORT", Some("port"), None),
    ("CLUSTER", Some("cluster"), None),
    ("LOGS", Some("log_dir"), Some("log_dir")),
    ("ISOLATION", None, Some("isolation")),
];

struct Outside<'a> {
    root: &'a Path,
    environment: &'a [(String, String)],
}

impl Surroundings for Outside<'_> {
    fn variable(&self, name: &str) -> Option<String> {
        self.environment.iter().find(|(set, _)| set == name).map(|(_, value)| value.clone())
    }

    fn file(&self, path: &str) -> Option<String> {
        let text = settings_file::text(&self.root.join(path.strip_prefix('/')?)).ok()?;
        Some(settings_file::settings(&text).collect::<Vec<_>>().join("\n"))
    }
}

/// Reads those of `files` that configure the program. Returns their variables that are not in `environment`.
pub(super) fn read(
    layers: &mut Layers,
    files: &Files,
    environment: &[(String, String)],
) -> Vec<(String, String)> {
    let (root, program, mut variables) = (layers.root.clone(), layers.program.name, Vec::new());
    let outside = Outside { root: &root, environment };
    for (file, _) in
        files.iter().filter(|(_, programs)| programs.iter().any(|it| it.name == program))
    {
        let path = root.join("etc").join(file);
        let text = settings_file::read(&path).unwrap_or_else(|error| {
            let message = format!("could not read `{}`: {error}", path.display());
            match error.kind() {
                ErrorKind::NotFound | ErrorKind::NotADirectory => {}
                // systemd reads the file as root, and may start the program as another user.
                ErrorKind::PermissionDenied => layers.warnings.push(message),
                _ => layers.problems.push(message),
            }
            String::new()
        });
        for Line { number, name, value, text: written } in shell_file::parse(&text, &outside) {
            let place = format!("line {number} of {}", path.display());
            let name = name.unwrap_or_default();
            let short = SHORT_NAMES
                .iter()
                .find(|(short, ..)| *short == name && !file.ends_with("marathon"));
            if short.is_none() && outside.variable(&name).is_some() {
                continue;
            }
            let Some(value) = value else {
                let cure = "only a shell could evaluate it; write `NAME=VALUE`, or start the program from a script";
                let mut words = written.split(|c: char| !c.is_ascii_alphanumeric());
                match words.any(security::is_about_security) {
                    true => layers.problems.push(format!("{place} cannot be honoured: {cure}")),
                    false => layers.warnings.push(format!("{place} has no effect: {cure}")),
                }
                continue;
            };
            // The limit of open files is raised anyway.
            let is_settled =
                (name == "ULIMIT" && value.starts_with("-n ")) || is_used(&text, &name);
            let origin = Origin::Line { name: name.clone(), place: place.clone() };
            let flag = short.and_then(
                |(_, master, agent)| if program == MASTER.name { *master } else { *agent },
            );
            if let Some((flag, _)) = flag.and_then(|name| layers.program.groups[0].find(name)) {
                if !value.is_empty() {
                    layers.set_value(0, flag, value, origin);
                }
                continue;
            }
            let variable = [(name, value)];
            layers.apply_variables(&variable, |_| origin.clone());
            let [(name, value)] = variable;
            // `/etc/default/mesos` is for both programs, so each skips what is meant for the other.
            let is_for_another = short.is_some() && *file == "default/mesos";
            if !is_settled && !is_for_another && !security::names_a_flag(layers.program, &name) {
                layers
                    .warnings
                    .push(format!("{place} has no effect: {name} is not a setting of `{program}`"));
            }
            variables.push((name, value));
        }
    }
    variables
}

/// Whether another line refers to the variable.
fn is_used(text: &str, name: &str) -> bool {
    text.contains(&format!("${name}")) || text.contains(&format!("${{{name}}}"))
}
