//! The private file in which `ekiden login` remembers clusters.

use std::collections::BTreeMap;
use std::fs::{DirBuilder, File};
use std::os::unix::fs::DirBuilderExt as _;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result, anyhow};
use host::{durable, private, settings_file};
use serde::{Deserialize, Serialize};
use web::auth::Redacted;

use super::{Place, variable};

const FILE: &str = "contexts.json";

#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Contexts {
    pub(crate) current: Option<String>,
    pub(crate) contexts: BTreeMap<String, Context>,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Context {
    #[serde(flatten)]
    pub(crate) place: Place,
    pub(crate) user: Option<String>,
    pub(crate) token: Option<Redacted>,
    /// The label of the token, if it was created for this context and so ends with it.
    pub(crate) label: Option<String>,
}

impl Contexts {
    pub(crate) fn load() -> Result<Self> {
        let Some(path) = folder().map(|it| it.join(FILE)).filter(|it| it.exists()) else {
            return Ok(Self::default());
        };
        let text = settings_file::text(&path).map_err(anyhow::Error::msg)?;
        // The parser's own message might quote a token.
        serde_json::from_str(&text).map_err(|error| {
            anyhow!(
                "{} is damaged in line {}; repair it, or delete it and log in again",
                path.display(),
                error.line()
            )
        })
    }

    /// Changes the file, while other commands that want to do so wait.
    pub(crate) fn change<T>(edit: impl FnOnce(&mut Self) -> Result<T>) -> Result<T> {
        let lock = File::create(created_folder()?.join("contexts.lock"))
            .context("cannot lock the contexts")?;
        lock.lock()?;
        let mut all = Self::load()?;
        let result = edit(&mut all)?;
        write(FILE, &serde_json::to_string_pretty(&all)?)?;
        Ok(result)
    }

    pub(crate) fn get(&self, name: &str) -> Result<&Context> {
        self.contexts
            .get(name)
            .with_context(|| format!("there is no context `{name}`; `ekiden context` lists them"))
    }
}

/// Writes a private file beside the contexts.
pub(crate) fn write(name: &str, text: &str) -> Result<PathBuf> {
    let path = created_folder()?.join(name);
    durable::replace(&path, text.as_bytes(), durable::PRIVATE)
        .with_context(|| format!("cannot write {}", path.display()))?;
    Ok(path)
}

/// Deletes the copy of a place's authority. A file elsewhere is the user's own.
pub(crate) fn discard_authority(place: &Place) {
    if let Some(path) = place.authority.as_ref().filter(|it| it.parent() == folder().as_deref()) {
        let _ = std::fs::remove_file(path);
    }
}

fn folder() -> Option<PathBuf> {
    variable("HOME").map(|home| Path::new(&home).join(".config/ekiden"))
}

fn created_folder() -> Result<PathBuf> {
    let folder = folder()
        .context("contexts are kept below HOME, which is not set; set it, or use EKIDEN_URL")?;
    let created = DirBuilder::new().recursive(true).mode(private::CLOSED).create(&folder);
    created.with_context(|| format!("cannot create {}", folder.display()))?;
    Ok(folder)
}
