//! The project in the current folder, and the ids that the names of its services stand for.

use std::convert::Infallible;
use std::sync::OnceLock;

use anyhow::{Context as _, Result};
use compose::id_of;
use host::text::inert;
use model::PathId;

use crate::apps::compose::{Outline, outline_here};
use crate::apps::finding::NoComposeFile;

/// The files are read only if a name needs them, and only once.
fn read() -> &'static Result<Outline> {
    static FOUND: OnceLock<Result<Outline>> = OnceLock::new();
    FOUND.get_or_init(outline_here)
}

fn project() -> Option<&'static Outline> {
    read().as_ref().ok()
}

/// The group that a plain `ekiden deploy` would change.
pub(crate) fn group() -> Result<PathId> {
    Ok(outline_here().context("name an app or a group, or run this in a project's folder")?.group)
}

/// Reads an argument that names an app, a job or a group.
pub(crate) fn id(text: &str) -> Result<PathId, String> {
    if text.contains('/') {
        return resolve(text, None);
    }
    match read() {
        Ok(project) => resolve(text, Some(project)),
        Err(error) if error.is::<NoComposeFile>() => resolve(text, None),
        // The name may be that of a service, and the app of that name at the top is another.
        Err(error) => Err(format!(
            "the project in this folder cannot be read: {}; correct it, or give an id that begins with `/`",
            inert(&format!("{error:#}"))
        )),
    }
}

/// Reads an argument that names an app or something else, such as a volume.
#[expect(clippy::unnecessary_wraps, reason = "clap wants a parser")]
pub(crate) fn app_or_other(text: &str) -> Result<String, Infallible> {
    let own = (!text.contains('/')).then(|| service(text, project()?)).flatten();
    Ok(own.map_or_else(|| text.to_owned(), |it| it.to_string()))
}

/// Whether the project has a service of this name.
pub(crate) fn is_service(text: &str) -> bool {
    text != "-" && project().is_some_and(|it| service(text, it).is_some())
}

fn service(text: &str, project: &Outline) -> Option<PathId> {
    let (name, _) =
        project.services.iter().find(|(name, _)| name == text || id_of(name) == text)?;
    PathId::resolve(&id_of(name), &project.group).ok()
}

fn resolve(text: &str, project: Option<&Outline>) -> Result<PathId, String> {
    if let Some(id) = project.and_then(|it| service(text, it)) {
        return Ok(id);
    }
    // A compose file has more letters for its names, and its instructions use them.
    PathId::parse(text).or_else(|error| {
        let is_name = |it: char| it.is_ascii_alphanumeric() || "/_-.".contains(it);
        let (group, name) = text.rsplit_once('/').unwrap_or(("", text));
        let mapped = format!("{}/{}", group.to_ascii_lowercase().replace('_', "-"), id_of(name));
        PathId::parse(&mapped)
            .ok()
            .filter(|it| text.chars().all(is_name) && !id_of(name).is_empty() && !it.is_root())
            .ok_or(error.to_string())
    })
}

/// The name of the service in a profile that `id` stands for.
pub(crate) fn tool(id: &PathId) -> Option<&'static str> {
    let project = project().filter(|it| id.parent().as_ref() == Some(&it.group))?;
    let found = project
        .services
        .iter()
        .find(|(name, has_profile)| *has_profile && id.name() == Some(&id_of(name)));
    found.map(|it| it.0.as_str())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_service_is_found_by_the_name_in_its_file() {
        let services = ["Mail_Worker", "tasks"].map(|it| (it.to_owned(), false)).into();
        let shop = Outline { group: PathId::parse("/team/shop").unwrap(), services };
        for (text, project, expected) in [
            ("Mail_Worker", Some(&shop), "/team/shop/mail-worker"),
            ("mail-worker", Some(&shop), "/team/shop/mail-worker"),
            ("tasks", Some(&shop), "/team/shop/tasks-service"),
            ("blog", Some(&shop), "/blog"),
            ("/My_Shop/Mail_Worker", None, "/my-shop/mail-worker"),
            ("/", None, "/"),
        ] {
            assert_eq!(resolve(text, project).unwrap().as_str(), expected);
        }
        assert!(["/shop/a b", "/shop/_"].iter().all(|it| resolve(it, None).is_err()));
    }
}
