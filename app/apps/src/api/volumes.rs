//! Lists persistent volumes, and builds the changes that their forms ask for.

use console_data::{VolumeList, VolumesQuery};
use kit::api::Pending;
use kit::boot::Lang;
use wire::volumes::{Give, Move, PATH, PROTECTION_PATH, Protection, Restore};

use super::Change;
use super::batch::is_id;
use crate::i18n::copies::CopyWords;
use crate::i18n::volumes::{self as say, VolumeWords};

/// Name of the dialog and form that take a volume from its app.
pub const WIPE: &str = "wipe-volume";
/// Of those that give a kept volume to an app.
pub const GIVE: &str = "give-volume";
/// Of those that delete a kept volume.
pub const DELETE: &str = "delete-volume";
/// Of those that restore a snapshot.
pub const RESTORE: &str = "restore-volume";
/// Of those that move an instance with its data.
pub const MOVE: &str = "move-volume";
/// Of those that set the protection of a volume's app.
pub const PROTECT: &str = "protect-volume";
/// Name of the form that takes a snapshot.
pub const SNAPSHOT: &str = "snapshot-volume";
/// Of the one that cancels a move or a restore.
pub const CANCEL: &str = "cancel-transfer";
/// Of the one that checks the repositories.
pub const VERIFY: &str = "verify-volume";
/// Of the dialog and form that let an instance go on with older data.
pub const ACCEPT: &str = "accept-volume";
/// All forms that [`change`] reads.
pub const FORMS: [&str; 10] =
    [WIPE, GIVE, DELETE, RESTORE, MOVE, PROTECT, SNAPSHOT, CANCEL, VERIFY, ACCEPT];

/// What happens to a volume. It is complete, so that the start page needs no code to put it together.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Step {
    /// Method, path and body.
    pub(super) request: (&'static str, String, Option<String>),
    /// What to say once it has been accepted.
    pub(crate) done: String,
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

/// Reads the field of a form that has this name.
type Field<'a> = &'a dyn Fn(&str) -> String;

/// The change for the form `action`, which is about the volume in the field `volume`.
///
/// `typed` confirms a deletion, or is an app and perhaps, after a space, its volume.
pub fn change(lang: Lang, action: &str, field: Field<'_>) -> Result<Change, &'static str> {
    let (words, copy) = (VolumeWords::of(lang), CopyWords::of(lang));
    let (id, typed) = (field("volume"), field("typed"));
    // It goes into a URL.
    if id.is_empty() || !id.chars().all(|c| c.is_ascii_hexdigit() || c == '-') {
        return Err(words.gone);
    }
    let mut typed = typed.split_whitespace().map(str::to_owned);
    let post = |verb: &str, body| ("POST", format!("{PATH}/{id}/{verb}"), body);
    let (request, done) = match action {
        WIPE => (post("wipe", None), words.wiped.to_owned()),
        GIVE => {
            let give = Give { app: typed.next().ok_or(words.choose)?, replace: typed.next() };
            (post("give", json(&give)), say::given(lang, &give.app))
        }
        DELETE if typed.eq([tag(&id)]) => {
            (("DELETE", format!("{PATH}/{id}"), None), words.deleted.to_owned())
        }
        DELETE => return Err(words.not_confirmed),
        RESTORE => (post("restore", json(&restore(copy, field)?)), copy.restoring.to_owned()),
        MOVE => (post("move", json(&Move { host: host(field) })), copy.moving.to_owned()),
        PROTECT => {
            let path = PROTECTION_PATH.to_owned() + &app(&field("subject")).ok_or(copy.bad_app)?;
            (("PUT", path, json(&protection(copy, field)?)), copy.protected.to_owned())
        }
        SNAPSHOT => (post("snapshots", None), copy.taking.to_owned()),
        VERIFY => (post("verify", None), copy.verifying.to_owned()),
        ACCEPT => (post("accept", None), copy.accepted.to_owned()),
        CANCEL => (post("cancel", None), copy.cancelled.to_owned()),
        _ => return Err(words.gone),
    };
    Ok(Change::Volume { id, step: Step { request, done } })
}

fn json(body: &impl serde::Serialize) -> Option<String> {
    serde_json::to_string(body).ok()
}

fn app(typed: &str) -> Option<String> {
    Some(format!("/{}", typed.trim().trim_start_matches('/'))).filter(|it| is_id(it))
}

fn host(field: Field<'_>) -> Option<String> {
    Some(field("host").trim().to_owned()).filter(|it| !it.is_empty())
}

fn restore(words: &CopyWords, field: Field<'_>) -> Result<Restore, &'static str> {
    let snapshot = Some(field("snapshot").parse().map_err(|_| words.no_snapshot)?);
    let is_in_place = field("place") == "own";
    let app = if is_in_place { None } else { Some(app(&field("into")).ok_or(words.bad_app)?) };
    let machine_is_off = is_in_place && field("machine_is_off") == "true";
    if is_in_place && field("may_run") == "true" && !machine_is_off {
        return Err(words.confirm_off);
    }
    Ok(Restore { snapshot, app, host: host(field), machine_is_off })
}

fn protection(words: &CopyWords, field: Field<'_>) -> Result<Protection, &'static str> {
    let (number, is_on) = (|name| field(name).trim().parse().ok(), |name| field(name) == "true");
    let pause = number("pause").filter(|it| Protection::PAUSE_SECONDS.contains(it));
    let protection = Protection {
        every_seconds: number("every"),
        copies: number("copies").unwrap_or(0),
        offsite: is_on("offsite"),
        max_pause_seconds: pause.ok_or(words.bad_pause)?,
        move_on_drain: is_on("move_on_drain"),
        restore_on_loss: is_on("restore_on_loss"),
        restore_after_seconds: number("restore_after"),
        max_loss_seconds: number("max_loss"),
    };
    match protection {
        Protection { copies: 0, offsite: false, .. } => Err(words.needs_place),
        Protection { restore_on_loss: true, every_seconds: None, .. } => Err(words.needs_schedule),
        _ => Ok(protection),
    }
}

#[cfg(test)]
mod tests {
    use console_data::query_pairs;

    use super::*;

    fn request(action: &str, form: &str) -> Result<String, &'static str> {
        let form = format!("{form}&volume=ab-1");
        let field = |name: &str| query_pairs(&form).find(|it| it.0 == name).unwrap_or_default().1;
        let (method, path, body) = change(Lang::En, action, &field)?.request(false);
        Ok(format!("{method} {} {}", path.replace(PATH, ""), body.unwrap_or_default()))
    }

    #[test]
    fn a_deletion_needs_its_confirmation_and_a_gift_its_app() {
        for (action, form) in [(DELETE, ""), (DELETE, "typed=a"), (GIVE, ""), (WIPE, "volume=../x")]
        {
            assert!(request(action, form).is_err(), "{action} {form}");
        }
        assert_eq!(request(DELETE, "typed=+ab+").unwrap(), "DELETE /ab-1 ");
        assert_eq!(
            request(GIVE, "typed=/db+cd-2").unwrap(),
            r#"POST /ab-1/give {"app":"/db","replace":"cd-2"}"#
        );
    }

    #[test]
    fn only_a_restore_in_place_needs_the_word_that_the_machine_is_off() {
        let restore = |form| request(RESTORE, &format!("snapshot=5&may_run=true&{form}"));
        assert_eq!(restore("place=own"), Err(CopyWords::of(Lang::En).confirm_off));
        assert_eq!(restore("place=other&into=+"), Err(CopyWords::of(Lang::En).bad_app));
        assert_eq!(
            restore("place=own&into=/b&machine_is_off=true").unwrap(),
            r#"POST /ab-1/restore {"snapshot":5,"machine_is_off":true}"#
        );
        assert_eq!(
            restore("place=other&into=b&host=n2").unwrap(),
            r#"POST /ab-1/restore {"snapshot":5,"app":"/b","host":"n2","machine_is_off":false}"#
        );
    }

    #[test]
    fn a_schedule_is_checked_before_it_is_sent() {
        let words = CopyWords::of(Lang::En);
        let protect = |form| request(PROTECT, &format!("{form}&subject=/db&copies=1&pause=10"));
        assert_eq!(protect("copies=0"), Err(words.needs_place));
        assert_eq!(protect("restore_on_loss=true"), Err(words.needs_schedule));
        assert_eq!(protect("pause=0"), Err(words.bad_pause));
        assert_eq!(protect("subject=/../x"), Err(words.bad_app));
        let sent = protect("every=60&move_on_drain=true").unwrap();
        let body = sent.strip_prefix("PUT /ekiden/v1/protection/db ").unwrap();
        let expected =
            Protection { every_seconds: Some(60), move_on_drain: true, ..Protection::default() };
        assert_eq!(serde_json::from_str::<Protection>(body).unwrap(), expected);
    }
}
