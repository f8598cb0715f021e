//! Parses the `fetch` field and its older form, `uris`.

use model::content::Digest;
use wire::marathon::PostedApp;

use crate::{Fetch, Violations};

/// Longest URI in characters.
const MAX_URI: usize = 1_024;

/// File extensions that are unpacked automatically when listed in `uris`.
const ARCHIVES: [&str; 9] =
    [".tar", ".tar.gz", ".tar.bz2", ".tar.xz", ".gz", ".tgz", ".tbz2", ".txz", ".zip"];

/// Parses the files to fetch; adds any violations to `errors`.
pub(super) fn parse(posted: &PostedApp, errors: &mut Violations) -> Vec<Fetch> {
    let fetch = posted.fetch.as_deref().unwrap_or_default();
    let mut uris = posted.uris.as_deref().unwrap_or_default();
    // Compat: Marathon 1.4 lists the same files in both `fetch` and `uris`, and its clients send both fields back.
    // Ignore `uris` if it only repeats `fetch`.
    if fetch.iter().map(|given| given.uri.as_ref()).eq(uris.iter().map(Some)) {
        uris = &[];
    }
    let error = "may not be set in conjunction with fetch";
    errors.forbid(!fetch.is_empty() && !uris.is_empty(), "/uris", error);
    let mut all = Vec::with_capacity(fetch.len() + uris.len());
    for (index, given) in fetch.iter().enumerate() {
        let path = format!("/fetch({index})");
        let uri = given.uri.clone().unwrap_or_default();
        check_uri(&uri, &format!("{path}/uri"), errors);
        if let Some(name) = &given.dest_path {
            let error = "must be a relative path inside the sandbox without '..'";
            errors.forbid(!stays_inside(name), format!("{path}/destPath"), error);
        }
        all.push(Fetch {
            uri,
            extract: given.extract.unwrap_or(true),
            executable: given.executable.unwrap_or(false),
            cache: given.cache.unwrap_or(false),
            dest_path: given.dest_path.clone(),
        });
    }
    for uri in uris {
        check_uri(uri, "/uris", errors);
        let file = Digest::split(uri).0.split(['?', '#']).next().unwrap_or_default();
        all.push(Fetch {
            uri: uri.clone(),
            extract: ARCHIVES.iter().any(|extension| file.ends_with(extension)),
            executable: false,
            cache: false,
            dest_path: None,
        });
    }
    all
}

fn check_uri(uri: &str, path: &str, errors: &mut Violations) {
    errors.forbid(uri.chars().count() > MAX_URI, path, "must not be longer than 1024 characters");
    let is_invalid = |c: char| c.is_control() || c.is_whitespace() || matches!(c, '\'' | '\\');
    let is_blank = uri.trim().is_empty();
    errors.forbid(is_blank || uri.contains(is_invalid), path, "URI has invalid syntax.");
    super::content::check_uri(uri, path, errors);
}

/// Whether a relative path stays inside its folder.
fn stays_inside(path: &str) -> bool {
    path != "." && path.split('/').all(|part| !matches!(part, "" | ".."))
}
