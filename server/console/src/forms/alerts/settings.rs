//! Turns the form of a receiver into its settings.
//!
//! A browser also sends the inputs that are hidden for the chosen kind, so those are dropped here.

use alert_pages::i18n::AlertWords;
use console_data::escape;
use kit::boot::Lang;
use serde_json::{Value, json};
use wire::alerts::Kind;

use super::{Failure, Fields, fault, needed};

/// The body for the API. An empty address or secret is left out, which keeps the stored one.
pub(super) fn of(lang: Lang, fields: &Fields) -> Result<Value, Failure> {
    let (text, mut all) = (|name| fields.get(name).trim(), json!({}));
    let (kind, is_new) = (text("kind"), text("existing").is_empty());
    if kind.is_empty() && !is_new {
        return Ok(all);
    }
    let mut set = |name: &str, value: Value| all[name] = value;
    let (address, secret) =
        if kind == "mail" { mail(lang, fields, is_new)? } else { hook(lang, fields, is_new)? };
    let given = |name| Some(text(name)).filter(|it| !it.is_empty());
    let ca = given("ca").or((text("drop_ca") == "true").then_some(""));
    let optional =
        [("address", address.as_deref()), ("secret", secret), ("kind", given("kind")), ("ca", ca)];
    for (name, value) in optional {
        value.into_iter().for_each(|it| set(name, it.into()));
    }
    if kind == "mail" {
        set("from", text("from").into());
        set("to", items(needed(lang, fields, "to")?, ""));
    } else if given("headers").is_some() || text("drop_headers") == "true" {
        set("headers", text("headers").lines().collect());
    }
    let is_beat = kind == "heartbeat";
    set("groups", items(if is_beat { "" } else { text("groups") }, " "));
    set("severity", if is_beat { Some("warning") } else { given("severity") }.into());
    set("logs", (!is_beat && text("logs") == "true").into());
    set("language", given("language").into());
    set("console_url", text("console_url").into());
    Ok(all)
}

/// A list as people type it, in which the characters of `more` separate too.
fn items(text: &str, more: &str) -> Value {
    let all = text.split(|it| ",;，；、".contains(it) || more.contains(it));
    all.map(str::trim).filter(|it| !it.is_empty()).collect()
}

/// The address and the secret, where they change.
type Access<'a> = (Option<String>, Option<&'a str>);

fn hook(lang: Lang, fields: &Fields, is_new: bool) -> Result<Access<'_>, Failure> {
    let address = match needed(lang, fields, "address") {
        Ok(it) if it.starts_with("smtp") || (it.contains('@') && !it.contains("://")) => {
            return Err(fault("address", AlertWords::of(lang).choose_mail));
        }
        Err(missing) if is_new => return Err(missing),
        typed => typed.ok().map(str::to_owned),
    };
    let secret = match fields.get("secret").trim() {
        _ if Kind::ALL.iter().any(|it| it.name() == fields.get("kind") && !it.takes_secret()) => {
            Some("")
        }
        "" => (fields.get("drop_secret") == "true").then_some(""),
        typed => Some(typed),
    };
    Ok((address, secret))
}

fn mail(lang: Lang, fields: &Fields, is_new: bool) -> Result<Access<'_>, Failure> {
    let (words, user, security) =
        (AlertWords::of(lang), fields.get("user").trim(), fields.get("security"));
    let password = Some(fields.get("password")).filter(|it| !it.is_empty());
    let server = match needed(lang, fields, "server") {
        Ok(it) if it.contains(['/', '@', '?', '#', ' ']) => {
            return Err(fault("server", words.bare_server));
        }
        Ok(it) => it,
        Err(missing) if is_new => return Err(missing),
        Err(_) if user.is_empty() && security.is_empty() => return Ok((None, password)),
        Err(_) => return Err(fault("server", words.server_again)),
    };
    let login = if user.is_empty() { String::new() } else { escape(user) + "@" };
    let address = match security {
        "none" => format!("smtp://{login}{server}?tls=none"),
        _ if security == "tls" || server.ends_with(":465") => format!("smtps://{login}{server}"),
        _ => format!("smtp://{login}{server}"),
    };
    // Without a user, a stored password has to go.
    Ok((Some(address), password.or(user.is_empty().then_some(""))))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(body: &str) -> Result<Value, Option<String>> {
        of(Lang::En, &Fields::of(body.as_bytes())).map_err(|(_, why)| why.field)
    }

    #[test]
    fn the_inputs_of_mail_become_one_address() {
        let mail =
            |rest: &str| read(&format!("kind=mail&to=Ann+<a@x.test>，b@x.test&address=h&{rest}"));
        let all = mail("server=x.test:587&user=me%2Bops@x.test&password=p/w%23").unwrap();
        assert_eq!(all["address"], "smtp://me%2Bops%40x.test@x.test:587");
        assert_eq!(
            (&all["secret"], &all["to"]),
            (&json!("p/w#"), &json!(["Ann <a@x.test>", "b@x.test"]))
        );
        assert_eq!(mail("server=x.test:465").unwrap()["address"], "smtps://x.test:465");
        assert_eq!(
            mail("server=x.test&security=none").unwrap()["address"],
            "smtp://x.test?tls=none"
        );
        for wrong in ["server=", "server=smtp://x.test", "existing=a&user=other"] {
            assert_eq!(mail(wrong), Err(Some("server".to_owned())), "{wrong}");
        }
    }

    #[test]
    fn empty_inputs_keep_what_is_stored_and_hidden_ones_are_dropped() {
        assert_eq!(read("existing=a&has_secret="), Ok(json!({})));
        let kept =
            read("existing=a&kind=feishu&address=&secret=&ca=&to=a@x.test&groups=/a+/b").unwrap();
        assert_eq!(["address", "secret", "ca", "to"].map(|it| kept.get(it)), [None; 4]);
        assert_eq!(kept["groups"], json!(["/a", "/b"]));
        let headers =
            |rest| read(&format!("existing=a&kind=ntfy&{rest}")).unwrap()["headers"].take();
        assert_eq!(
            ["headers=", "headers=A:+1%0D%0AB:+2", "drop_headers=true"].map(headers),
            [Value::Null, json!(["A: 1", "B: 2"]), json!([])]
        );
        assert_eq!(read("existing=a&kind=feishu&drop_secret=true").unwrap()["secret"], "");
        let beat =
            read("kind=heartbeat&address=h&secret=s&groups=/a&logs=true&severity=notice").unwrap();
        let shown = json!(["secret", "groups", "logs", "severity"].map(|it| &beat[it]));
        assert_eq!(shown, json!(["", [], false, "warning"]));
        for wrong in ["address=", "address=ops@x.test"] {
            assert_eq!(read(wrong), Err(Some("address".to_owned())), "{wrong}");
        }
    }
}
