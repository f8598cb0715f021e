//! The credentials that a user has given, whatever the cluster.

use std::path::{Path, PathBuf};

use anyhow::{Context as _, Result};
use web::auth::Login;

use super::variable;

/// Those in the variables, or else those in the default file.
pub(crate) fn of_user() -> Result<Option<Login>> {
    match of_variables()? {
        None => default_file().as_deref().map(Login::read).transpose(),
        login => Ok(login),
    }
}

pub(super) fn default_file() -> Option<PathBuf> {
    Some(Path::new(&variable("HOME")?).join(".config/ekiden/credentials")).filter(|it| it.exists())
}

pub(super) fn of_variables() -> Result<Option<Login>> {
    if let Some(token) = variable("EKIDEN_TOKEN") {
        return Login::token(&token).context("EKIDEN_TOKEN is not a valid token").map(Some);
    }
    if let Some(name) = variable("EKIDEN_USER") {
        let password = match variable("EKIDEN_PASSWORD") {
            Some(password) => password,
            None => rpassword::prompt_password(format!("Password for {name}: "))
                .context("cannot ask for the password; set EKIDEN_PASSWORD")?,
        };
        return Ok(Some(Login::password(&name, &password)));
    }
    variable("EKIDEN_CREDENTIALS_FILE").map(|path| Login::read(Path::new(&path))).transpose()
}

/// The variable from which they come, if any.
pub(crate) fn variable_in_use() -> Option<&'static str> {
    ["EKIDEN_TOKEN", "EKIDEN_USER", "EKIDEN_CREDENTIALS_FILE"]
        .into_iter()
        .find(|it| variable(it).is_some())
}

/// Whether reading them would ask for a password.
pub(crate) fn would_ask() -> bool {
    variable("EKIDEN_USER").is_some()
        && variable("EKIDEN_TOKEN").or_else(|| variable("EKIDEN_PASSWORD")).is_none()
}
