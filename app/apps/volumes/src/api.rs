//! Builds the changes that the forms about persistent volumes ask for.

use console_data::escape;
use kit::boot::Lang;
use wire::volumes::{Create, Give, Move, PATH, Protection, Restore};

use crate::i18n::copies::CopyWords;
use crate::i18n::{self as say, VolumeWords};
use apps_kit::api::batch::is_id;
use apps_kit::api::{Change, VolumeStep};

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
/// Of those that create a named volume, or let it grow.
pub const CREATE: &str = "create-volume";
/// Of those that end a named volume.
pub const REMOVE: &str = "remove-volume";
/// All forms that [`change`] reads.
pub const FORMS: [&str; 12] =
    [WIPE, GIVE, DELETE, RESTORE, MOVE, PROTECT, SNAPSHOT, CANCEL, VERIFY, ACCEPT, CREATE, REMOVE];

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
    if matches!(action, CREATE | REMOVE) {
        return Ok(Change::Volume { id, step: by_path(words, action, field)? });
    }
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
            let path = format!("{PATH}/{id}/protection");
            (("PUT", path, json(&protection(copy, field)?)), copy.protected.to_owned())
        }
        SNAPSHOT => (post("snapshots", None), copy.taking.to_owned()),
        VERIFY => (post("verify", None), copy.verifying.to_owned()),
        ACCEPT => (post("accept", None), copy.accepted.to_owned()),
        CANCEL => (post("cancel", None), copy.cancelled.to_owned()),
        _ => return Err(words.gone),
    };
    Ok(Change::Volume { id, step: VolumeStep { request, done } })
}

/// These name the volume by its path, so that a form which is sent twice cannot delete the data that is kept.
fn by_path(
    words: &VolumeWords,
    action: &str,
    field: Field<'_>,
) -> Result<VolumeStep, &'static str> {
    let path = format!("/{}", field("path").trim().trim_start_matches('/'));
    let url = format!("{PATH}/{}", escape(&path).replace('/', "%2F"));
    if action == REMOVE {
        return Ok(VolumeStep { request: ("DELETE", url, None), done: words.removed.to_owned() });
    }
    let size = field("size").trim().parse().ok().filter(|it| *it > 0).ok_or(words.bad_size)?;
    Ok(VolumeStep {
        request: ("PUT", url, json(&Create { size, host: host(field) })),
        done: words.creating.to_owned(),
    })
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
    let to = (field("place") == "name").then(|| field("into").trim().to_owned());
    let app = if is_in_place || to.is_some() {
        None
    } else {
        Some(app(&field("into")).ok_or(words.bad_app)?)
    };
    let machine_is_off = is_in_place && field("machine_is_off") == "true";
    if is_in_place && field("may_run") == "true" && !machine_is_off {
        return Err(words.confirm_off);
    }
    Ok(Restore { snapshot, app, to, together: false, host: host(field), machine_is_off })
}

/// The value of the field `every` for snapshots by hand only.
pub(crate) const MANUAL: &str = "never";

fn protection(words: &CopyWords, field: Field<'_>) -> Result<Protection, &'static str> {
    let (number, is_on) = (|name| field(name).trim().parse().ok(), |name| field(name) == "true");
    let pause = number("pause").filter(|it| Protection::PAUSE_SECONDS.contains(it));
    let protection = Protection {
        every_seconds: number("every"),
        manual_only: field("every") == MANUAL,
        copies: number("copies").unwrap_or(0),
        offsite: is_on("offsite"),
        onsite_only: field("offsite") == "false",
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
    fn a_named_volume_is_created_and_removed_by_its_path() {
        assert_eq!(
            request(CREATE, "path=shop/a%3Fb&size=64").unwrap(),
            r#"PUT /%2Fshop%2Fa%3Fb {"size":64}"#
        );
        assert_eq!(request(REMOVE, "path=/shop/data").unwrap(), "DELETE /%2Fshop%2Fdata ");
        assert_eq!(request(CREATE, "path=/a&size=1G"), Err(VolumeWords::of(Lang::En).bad_size));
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
        let protect = |form| request(PROTECT, &format!("{form}&copies=1&pause=10"));
        assert_eq!(protect("copies=0"), Err(words.needs_place));
        assert_eq!(protect("restore_on_loss=true"), Err(words.needs_schedule));
        assert_eq!(protect("pause=0"), Err(words.bad_pause));
        let sent = protect("every=60&move_on_drain=true").unwrap();
        let body = sent.strip_prefix("PUT /ab-1/protection ").unwrap();
        let expected =
            Protection { every_seconds: Some(60), move_on_drain: true, ..Protection::default() };
        assert_eq!(serde_json::from_str::<Protection>(body).unwrap(), expected);
        let chosen = |form| {
            let sent = protect(form).unwrap();
            let it: Protection = serde_json::from_str(&sent[sent.find('{').unwrap()..]).unwrap();
            (it.is_automatic(), it.offsite, it.onsite_only)
        };
        assert_eq!(chosen("every=&offsite="), (true, false, false));
        assert_eq!(chosen("every=never&offsite=false"), (false, false, true));
    }
}
