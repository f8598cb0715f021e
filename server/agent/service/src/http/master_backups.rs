//! Keeps encrypted backups of the masters, from which `ekiden init --from` can make new ones.

use std::fs;
use std::path::Path;

use axum::extract::Request;
use axum::response::{IntoResponse as _, Response};
use host::durable;
use http::{Method, StatusCode};
use web::auth::Caller;
use web::auth::policy::Action;
use web::offsite::SealedBackup;
use web::operator::transport::Rejection;
use web::query::Query;
use wire::offsite::AGENT_FOLDER;

use super::Api;
use crate::room::check_room;

/// Of each key. The second is for the case that the newest is damaged.
const KEPT: usize = 2;
/// Twice what clients may store in the masters' tree by default.
const MAX_BYTES: usize = 2 << 30;

pub(super) async fn answer(api: &Api, request: Request) -> Result<Response, Rejection> {
    Caller::of(request.extensions()).check(Action::Administer, None)?;
    let query = Query::of(request.uri());
    let name = query.get("name").filter(|it| SealedBackup::parse_name(it).is_some());
    let name = name.map(str::to_owned).ok_or_else(|| {
        Rejection::new(
            StatusCode::BAD_REQUEST,
            "`name` must be that of a backup, such as masters-1a2b.5",
        )
    })?;
    // A master names the agent for which it has signed the request.
    if api.snapshot().id.as_ref().map(|it| it.as_str()) != query.get("agent_id") {
        return Err(Rejection::new(StatusCode::NOT_FOUND, "`agent_id` must name this agent"));
    }
    let content = match *request.method() {
        Method::PUT => {
            web::allow_long_body(request.extensions());
            let content = axum::body::to_bytes(request.into_body(), MAX_BYTES).await;
            Some(content.map_err(|it| Rejection::new(StatusCode::BAD_REQUEST, it.to_string()))?)
        }
        Method::DELETE => None,
        _ => return Ok(StatusCode::METHOD_NOT_ALLOWED.into_response()),
    };
    let folder = api.shared.work_dir.join(AGENT_FOLDER);
    let stored =
        tokio::task::spawn_blocking(move || store(&folder, &name, content.as_deref())).await;
    match stored.map_err(anyhow::Error::from).flatten() {
        Ok(()) => Ok(StatusCode::NO_CONTENT.into_response()),
        Err(error) => Err(Rejection::new(StatusCode::INSUFFICIENT_STORAGE, format!("{error:#}"))),
    }
}

/// Without `content`, deletes all backups with the key of `name`. Those of other keys stay: their cluster may be lost, and new
/// masters may have taken its agents over by mistake.
fn store(folder: &Path, name: &str, content: Option<&[u8]>) -> anyhow::Result<()> {
    fs::create_dir_all(folder)?;
    if let Some(content) = content {
        check_room(folder)?;
        durable::replace(&folder.join(name), content, durable::PRIVATE)?;
        folder.parent().map(durable::sync_folder).transpose()?;
    }
    let key = SealedBackup::parse_name(name).map(|(it, _)| it);
    let dated = |entry: fs::DirEntry| {
        let other = entry.file_name();
        let (_, time) = SealedBackup::parse_name(other.to_str()?).filter(|it| Some(it.0) == key)?;
        // The one that has just come counts as the newest, whatever the masters' clocks say.
        Some((std::cmp::Reverse((other == name, time)), entry.path()))
    };
    let mut all = Vec::from_iter(fs::read_dir(folder)?.flatten().filter_map(dated));
    all.sort();
    let kept = if content.is_some() { KEPT } else { 0 };
    Ok(all.iter().skip(kept).try_for_each(|(_, path)| fs::remove_file(path))?)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn the_two_newest_backups_of_each_key_stay() {
        let work_dir = tempfile::tempdir().unwrap();
        let folder = work_dir.path().join(AGENT_FOLDER);
        let after = |name, content| {
            store(&folder, name, content).unwrap();
            let names = fs::read_dir(&folder)
                .unwrap()
                .map(|it| it.unwrap().file_name().display().to_string());
            Vec::from_iter(BTreeSet::from_iter(names)).join(" ")
        };
        for name in ["masters-a.8", "masters-b.1", "masters-a.9"] {
            after(name, Some(&b"x"[..]));
        }
        assert_eq!(after("masters-a.10", Some(b"x")), "masters-a.10 masters-a.9 masters-b.1");
        assert_eq!(after("masters-a.11", None), "masters-b.1");
    }
}
