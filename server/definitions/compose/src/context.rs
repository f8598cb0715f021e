//! What one translation draws on, and what it has noticed so far.

use std::collections::{BTreeMap, BTreeSet};

use indexmap::IndexSet;
use model::content::Permissions;
use model::text::decode_whole;

use crate::lending::Lending;
use crate::load::PROJECT_NAME;
use crate::node::Node;

use crate::{Input, Layout, Place, Problem, Project, Remark, Result, Summary, Translation};

pub(crate) const MAX_SERVICES: usize = 500;
/// Each service follows all of them once.
pub(crate) const MAX_DEPENDENCIES: usize = 10_000;
pub(crate) const MAX_DEPTH: usize = 32;
/// Aliases, variables and files are copied to wherever they are used, so a small input could fill the memory.
pub(crate) const MAX_MIB: usize = 32;

pub(crate) struct Context<'a> {
    pub(crate) input: &'a Input<'a>,
    pub(crate) layout: Layout,
    /// Those of `.env`.
    pub(crate) variables: BTreeMap<String, String>,
    /// The value of `$COMPOSE_PROJECT_NAME`: the name as Compose spells it.
    pub(crate) project_name: Option<String>,
    /// The first required variable without a value. Reading goes on, to find the others.
    pub(crate) lack: Option<Remark>,
    /// The value of `$PWD`, once that has been used.
    pub(crate) working_directory: Option<String>,
    /// The values to store, by their names within the group.
    pub(crate) secrets: BTreeMap<String, Vec<u8>>,
    /// For the name of each volume, what the file calls it.
    pub(crate) volumes: BTreeMap<String, String>,
    pub(crate) lending: Lending,
    /// The values that the env files of an `include` have for its secrets and configs, by where those name them.
    pub(crate) included_values: BTreeMap<Place, String>,
    pub(crate) files: IndexSet<String>,
    pub(crate) compose_files: IndexSet<String>,
    pub(crate) asked: IndexSet<String>,
    pub(crate) warnings: BTreeSet<Remark>,
    /// The ids of the services that only `ekiden run` starts.
    pub(crate) tools: BTreeSet<String>,
    /// The services whose builds are being read for another's.
    pub(crate) bases: Vec<String>,
    spent: usize,
}

impl<'a> Context<'a> {
    pub(crate) fn new(input: &'a Input<'a>) -> Self {
        let (variables, secrets, volumes, files, asked, warnings) = Default::default();
        Self {
            input,
            layout: Layout::default(),
            variables,
            project_name: None,
            lack: None,
            working_directory: None,
            secrets,
            volumes,
            lending: Lending::default(),
            included_values: BTreeMap::new(),
            files,
            compose_files: IndexSet::new(),
            asked,
            warnings,
            tools: BTreeSet::new(),
            bases: Vec::new(),
            spent: 0,
        }
    }

    pub(crate) fn finish(mut self, project: Result<Project>) -> Translation {
        if let Some(Problem::Required { variable, .. }) = self.lack.as_ref().map(|it| &it.problem) {
            self.warnings
                .retain(|it| !matches!(&it.problem, Problem::Unset(name) if name == variable));
        }
        Translation {
            project: self.lack.map_or(project, Err),
            warnings: Vec::from_iter(self.warnings),
            variables: Vec::from_iter(self.asked),
            files: Vec::from_iter(self.files),
            compose_files: Vec::from_iter(self.compose_files),
        }
    }

    /// This warning stands for everything below `node`.
    pub(crate) fn skip(&mut self, node: &Node, problem: Problem) {
        node.pass_over();
        self.warn(node, problem);
    }

    pub(crate) fn warn(&mut self, node: &Node, problem: Problem) {
        self.warnings.insert(node.place.has(problem));
    }

    pub(crate) fn spend(&mut self, bytes: usize, place: &Place) -> Result<()> {
        self.spent += bytes;
        if self.spent > MAX_MIB << 20 { Err(place.has(Problem::TooLarge)) } else { Ok(()) }
    }

    pub(crate) fn variable(&self, name: &str) -> Option<&String> {
        let Input { answers, environment, .. } = self.input;
        let project = self.project_name.as_ref().filter(|_| name == PROJECT_NAME);
        project.or(answers.get(name)).or(environment.get(name)).or(self.variables.get(name))
    }

    /// Like [`Self::variable`], for one that has no default.
    pub(crate) fn ask(&mut self, name: &str, place: &Place) -> Option<String> {
        let value = self.variable(name).cloned();
        let is_open = value.is_none() || self.input.answers.contains_key(name);
        if is_open && self.asked.insert(name.to_owned()) && value.is_none() {
            self.warnings.insert(place.has(Problem::Unset(name.to_owned())));
        }
        value
    }

    pub(crate) fn is_typed_password(&self, name: &str) -> bool {
        self.input.answers.contains_key(name) && wire::secrets::is_proposed_for(name)
    }

    /// A file that may be missing.
    pub(crate) fn file(&mut self, path: &str, place: &Place) -> Result<Option<Vec<u8>>> {
        let unreadable = |reason| place.has(Problem::Unreadable { path: path.to_owned(), reason });
        let bytes = self.input.disk.read(tidied(path)).map_err(unreadable)?;
        self.spend(bytes.as_ref().map_or(0, Vec::len), place).map(|()| bytes)
    }

    pub(crate) fn tree(&self, path: &str, top: Option<Permissions>, at: &Place) -> Result<Summary> {
        let unreadable = |reason| at.has(Problem::Unreadable { path: path.to_owned(), reason });
        self.input.disk.tree(tidied(path), top).map_err(unreadable)
    }

    pub(crate) fn tree_around(&self, path: &str, inner: &[String], at: &Place) -> Result<Summary> {
        let unreadable = |reason| at.has(Problem::Unreadable { path: path.to_owned(), reason });
        self.input.disk.tree_around(tidied(path), inner).map_err(unreadable)
    }

    /// A file that has to exist.
    pub(crate) fn bytes(&mut self, path: &str, place: &Place) -> Result<Vec<u8>> {
        self.files.insert(tidied(path).to_owned());
        self.file(path, place)?.ok_or_else(|| place.has(Problem::MissingFile(path.to_owned())))
    }

    pub(crate) fn text(&mut self, path: &str, place: &Place) -> Result<String> {
        decode_whole(&self.bytes(path, place)?)
            .ok_or_else(|| place.has(Problem::NotText(path.to_owned())))
    }
}

/// The one spelling of `./data/` and `data`.
pub(crate) fn tidied(path: &str) -> &str {
    path.trim_end_matches('/').trim_start_matches("./")
}
