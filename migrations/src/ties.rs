//! Up to format 25, a service that wrote to paths of its machine had a record with the host's name. Each such path becomes
//! the request for a volume of the service's group. The core makes that where the path is, without a copy or a restart.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

use model::stored::from_record;
use model::{AppId, Attributes, RecordWrite, VolumePath};
use serde::{Deserialize, Serialize};

use crate::Damaged;

const TIES: &str = "/marathon/volumes/ties/";
const REQUESTS: &str = "/marathon/volumes/requests/";

#[derive(Deserialize)]
struct Tie {
    site: Site,
    paths: BTreeSet<PathBuf>,
}

#[derive(Deserialize)]
struct Site {
    host: String,
    attributes: Attributes,
}

#[derive(Serialize, Deserialize)]
struct Request {
    size: u32,
    host: String,
    role: String,
    folder: Folder,
}

#[derive(Serialize, Deserialize)]
struct Folder {
    path: PathBuf,
    attributes: Attributes,
    writers: BTreeSet<AppId>,
}

/// Whether [`convert`] needs this record.
pub(crate) fn is_concerned(path: &str) -> bool {
    path.starts_with(TIES) || path.starts_with(REQUESTS)
}

/// `records` are of format 25. The ties go last, so that an interrupted run has either all of them or all requests.
pub(crate) fn convert(records: &BTreeMap<&str, &[u8]>) -> Result<Vec<RecordWrite>, Damaged> {
    // One that has no folder is a person's, and only takes up its name.
    let mut requests: BTreeMap<String, Option<Request>> = records
        .iter()
        .filter(|(path, _)| path.starts_with(REQUESTS))
        .map(|(path, value)| ((*path).to_owned(), from_record(value).ok()))
        .collect();
    let mut deletions = Vec::new();
    for (path, value) in records {
        let Some(id) = path.strip_prefix(TIES) else { continue };
        let damaged = |reason: String| Damaged { path: (*path).to_owned(), reason };
        let app = AppId::parse(&format!("/{}", id.replace('_', "/")))
            .map_err(|it| damaged(it.to_string()))?;
        let Tie { site, paths } = from_record(value).map_err(|it| damaged(it.to_string()))?;
        paths.into_iter().for_each(|path| add(&mut requests, &app, &site, path));
        deletions.push(RecordWrite::delete(*path));
    }
    let requests = requests.iter().filter(|_| !deletions.is_empty());
    let puts =
        Vec::from_iter(requests.filter_map(|(path, it)| Some(RecordWrite::of(path, it.as_ref()?))));
    Ok([puts, deletions].concat())
}

fn add(requests: &mut BTreeMap<String, Option<Request>>, app: &AppId, site: &Site, path: PathBuf) {
    let group = app.parent().unwrap_or_else(AppId::root);
    for name in VolumePath::for_host_path(&group, &path) {
        let encoded = String::from_iter(name.to_string().bytes().map(|it| format!("{it:02x}")));
        let request = requests.entry(format!("{REQUESTS}{encoded}")).or_insert_with(|| {
            let folder = Folder {
                path: path.clone(),
                attributes: site.attributes.clone(),
                writers: BTreeSet::new(),
            };
            Some(Request { size: 1, host: site.host.clone(), role: "marathon".to_owned(), folder })
        });
        if let Some(request) =
            request.as_mut().filter(|it| it.host == site.host && it.folder.path == path)
        {
            request.folder.writers.insert(app.clone());
            return;
        }
    }
}
