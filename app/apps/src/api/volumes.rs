//! Lists persistent volumes, and builds the changes that their dialogs ask for.

use console_data::{VolumeList, VolumesQuery};
use kit::api::Pending;
use kit::boot::Lang;
use wire::volumes::Give;

use super::Change;
use crate::i18n::volumes::VolumeWords;

/// Name of the dialog and form that take a volume from its app.
pub const WIPE: &str = "wipe-volume";
/// Of those that give a kept volume to an app.
pub const GIVE: &str = "give-volume";
/// Of those that delete a kept volume.
pub const DELETE: &str = "delete-volume";

/// What happens to a volume.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step {
    Wipe,
    Give(Give),
    Delete,
}

/// Lists the volumes that the current user may see.
pub fn list(query: VolumesQuery) -> Pending<VolumeList> {
    #[cfg(feature = "hydrate")]
    return kit::api::fetch::json(format!("/ui/api/v1/volumes?{}", query.to_query()));
    #[cfg(not(feature = "hydrate"))]
    kit::api::ask::<dyn kit::backend::AppsBackend, _, _>(move |backend| backend.volumes(query))
}

/// The beginning of an id, which tells the volumes of an app apart.
pub(crate) fn tag(id: &str) -> &str {
    id.split('-').next().unwrap_or(id)
}

/// The change for the form `action`. `typed` confirms a deletion, or is an app and perhaps, after a space, its volume.
pub fn change(lang: Lang, action: &str, id: &str, typed: &str) -> Result<Change, &'static str> {
    let (words, mut typed) = (VolumeWords::of(lang), typed.split_whitespace().map(str::to_owned));
    // It goes into a URL.
    if id.is_empty() || !id.chars().all(|c| c.is_ascii_hexdigit() || c == '-') {
        return Err(words.gone);
    }
    let step = match action {
        GIVE => Step::Give(Give { app: typed.next().ok_or(words.choose)?, replace: typed.next() }),
        DELETE if typed.eq([tag(id)]) => Step::Delete,
        DELETE => return Err(words.not_confirmed),
        _ => Step::Wipe,
    };
    Ok(Change::Volume { id: id.to_owned(), step })
}

impl Step {
    pub(super) fn request(&self, id: &str) -> (&'static str, String, Option<String>) {
        let path = format!("{}/{id}", wire::volumes::PATH);
        match self {
            Self::Wipe => ("POST", path + "/wipe", None),
            Self::Give(give) => ("POST", path + "/give", serde_json::to_string(give).ok()),
            Self::Delete => ("DELETE", path, None),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_deletion_needs_its_confirmation_and_a_gift_its_app() {
        let request = |action, id, typed| {
            change(Lang::En, action, id, typed).ok().map(|it| it.request(false))
        };
        for (action, id, typed) in
            [(DELETE, "ab-1", ""), (DELETE, "ab-1", "a"), (GIVE, "ab-1", ""), (WIPE, "../x", "")]
        {
            assert_eq!(request(action, id, typed), None, "{action} {id} {typed}");
        }
        assert_eq!(
            request(DELETE, "ab-1", " ab "),
            Some(("DELETE", "/ekiden/v1/volumes/ab-1".to_owned(), None))
        );
        assert_eq!(
            request(GIVE, "ab-1", "/db cd-2").unwrap().2.unwrap(),
            r#"{"app":"/db","replace":"cd-2"}"#
        );
    }
}
