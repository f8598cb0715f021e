//! Carries what was given to the dialog for a new project to the page of that project, if it exists already.
//!
//! It stays in memory, since the files may have passwords.

use std::cell::RefCell;
use std::collections::BTreeMap;

use console_data::compose::Folder;
use wire::projects::Source;

/// What the dialog had.
#[derive(Debug)]
pub struct Handover {
    pub group: String,
    /// The main compose file.
    pub text: String,
    /// The texts of other files, by their paths.
    pub others: BTreeMap<String, String>,
    /// The folder that the text has come from, with all its compose files.
    pub folder: Option<(Folder, Source)>,
}

thread_local! {
    static LEFT: RefCell<Option<Handover>> = const { RefCell::new(None) };
}

impl Handover {
    pub fn leave(self) {
        LEFT.set(Some(self));
    }

    pub fn take(group: &str) -> Option<Self> {
        LEFT.take().filter(|it| it.group == group)
    }
}
