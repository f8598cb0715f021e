//! Checks the settings of a receiver, and parts them into what is shown and what is sealed.
//!
//! Invariant: no refusal repeats an address or a secret.

use model::PathId;
use percent_encoding::percent_decode_str;
use serde::{Deserialize, Serialize};
use url::Url;
use wire::alerts::{Kind, Receiver, Settings};
use wire::attention::Severity;
use wire::machines::Secret;
use wording::Lang;

use super::requests::SIGNATURE;

const MAX_NAME_CHARS: usize = 64;
const MAX_LIST: usize = 100;
/// For an address, a secret or a URL.
const MAX_TEXT: usize = 4_096;
const MAX_HEADERS: usize = 20;
/// The client decides these, or the signature would be none.
const OWN_HEADERS: [&str; 5] =
    ["connection", "content-length", "host", "transfer-encoding", SIGNATURE];

/// The hosts of the chat services. One that begins with a dot stands for all hosts below it.
const SERVICES: [(&str, Kind); 13] = [
    ("discord.com", Kind::Discord),
    (".discord.com", Kind::Discord),
    ("discordapp.com", Kind::Discord),
    ("api.telegram.org", Kind::Telegram),
    (".api.powerplatform.com", Kind::Teams),
    (".webhook.office.com", Kind::Teams),
    ("ntfy.sh", Kind::Ntfy),
    ("hooks.slack.com", Kind::Slack),
    ("hooks.slack-gov.com", Kind::Slack),
    ("oapi.dingtalk.com", Kind::DingTalk),
    ("open.feishu.cn", Kind::Feishu),
    ("open.larksuite.com", Kind::Feishu),
    ("qyapi.weixin.qq.com", Kind::WeCom),
];

/// How a receiver is reached. A field may be added, but never changed.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Access {
    pub address: Secret<String>,
    pub secret: Option<Secret<String>>,
    pub ca: Option<String>,
    #[serde(default)]
    pub headers: Vec<(String, Secret<String>)>,
}

/// An SMTP server.
#[derive(Debug, Clone)]
pub struct Smtp {
    pub host: String,
    pub port: u16,
    pub security: Security,
    /// The user and the password.
    pub login: Option<(String, Secret<String>)>,
}

/// How the connection to an SMTP server is protected.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Security {
    StartTls,
    Tls,
    None,
}

impl Access {
    /// # Errors
    /// If the address is no URL that a receiver can have.
    pub fn url(&self) -> Result<Url, String> {
        let text = &self.address.0;
        let url =
            Url::parse(text).ok().filter(|it| it.has_host() && !text.contains(char::is_whitespace));
        match url.filter(|it| ["http", "https", "smtp", "smtps"].contains(&it.scheme())) {
            Some(url) if url.fragment().is_none() => Ok(url),
            None if text.contains('@') && !text.contains("://") => Err(
                "mail needs a server: give `smtp://USER@HOST` as the address, and the recipient as `to`".to_owned(),
            ),
            Some(_) | None => Err(
                "the address must be a URL that begins with https://, http://, smtp:// or smtps://; give a password with `#`, `/`, `?` or a space as the secret".to_owned(),
            ),
        }
    }

    /// # Errors
    /// If the address is not that of an SMTP server, or a password would be sent in the clear.
    pub fn smtp(&self) -> Result<Smtp, String> {
        let url = self.url()?;
        let (security, port) = match (url.scheme(), url.query(), url.path()) {
            ("smtp", None | Some("tls=required"), "" | "/") if url.port() == Some(465) => {
                return Err("port 465 speaks TLS from the start; begin the address with smtps://".to_owned());
            }
            ("smtp", None | Some("tls=required"), "" | "/") => (Security::StartTls, 587),
            ("smtp", Some("tls=none"), "" | "/") => (Security::None, 25),
            ("smtps", None, "" | "/") => (Security::Tls, 465),
            _ => return Err(
                "the address of mail must be smtp://USER@HOST:PORT for STARTTLS, smtps://… for TLS, or smtp://HOST:PORT?tls=none".to_owned(),
            ),
        };
        let decoded = |text: &str| percent_decode_str(text).decode_utf8_lossy().into_owned();
        let password = self.secret.clone().or(url.password().map(|it| Secret(decoded(it))));
        let login = match (decoded(url.username()), password) {
            (user, None) if user.is_empty() => None,
            (user, Some(_)) if user.is_empty() => {
                return Err("a password needs a user: smtp://USER@HOST".to_owned());
            }
            (_, None) => {
                return Err("the SMTP user needs a password; give it as the secret".to_owned());
            }
            _ if security == Security::None => {
                return Err(
                    "a password is not sent without TLS; remove `tls=none` or the user".to_owned()
                );
            }
            (user, Some(password)) => Some((user, password)),
        };
        let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']).to_owned();
        Ok(Smtp { host, port: url.port().unwrap_or(port), security, login })
    }
}

/// The receiver `name` after `new`. `old` is what it was, with its access if that can still be read.
///
/// # Errors
/// What is wrong with the settings.
pub fn settle(
    name: &str,
    old: Option<(&Receiver, Option<Access>)>,
    new: Settings,
    now_ms: u64,
) -> Result<(Receiver, Access), String> {
    check_name(name)?;
    let (old, old_access) = old.map_or((None, None), |(shown, access)| (Some(shown), access));
    // A kind that was chosen by hand outlasts a new address.
    let old_url = old_access.as_ref().and_then(|it| it.url().ok());
    let chosen = old.map(|it| it.kind).filter(|it| old_url.as_ref().map(kind_of) != Some(*it));
    let access = access(old_access, &new)?;
    let url = access.url()?;
    let kind = new.kind.or(old.map(|it| it.kind).filter(|_| new.address.is_none()));
    let kind = kind.or(chosen.filter(|_| kind_of(&url) == Kind::Webhook));
    let kind = kind.unwrap_or_else(|| kind_of(&url));
    check_fields(kind, &url, &new)?;
    check_address(kind, &url)?;
    let mail = old.filter(|_| kind == Kind::Mail);
    let language = new.language.or(old.map(|it| it.language.clone())).unwrap_or("en".to_owned());
    let language = Lang::from_tag(&language)
        .ok_or_else(|| format!("the language must be `en` or `zh-CN`, not `{language:.20}`"))?;
    let mut receiver = Receiver {
        name: name.to_owned(),
        kind,
        host: url.host_str().unwrap_or_default().to_owned(),
        has_secret: access.secret.is_some(),
        has_ca: access.ca.is_some(),
        headers: access.headers.iter().map(|(name, _)| name.clone()).collect(),
        from: text(new.from, mail.and_then(|it| it.from.clone())),
        to: new.to.or(mail.map(|it| it.to.clone())).unwrap_or_default(),
        groups: groups(new.groups.or(old.map(|it| it.groups.clone())).unwrap_or_default())?,
        severity: new.severity.or(old.map(|it| it.severity)).unwrap_or(Severity::Warning),
        language: language.tag().to_owned(),
        logs: new.logs.or(old.map(|it| it.logs)).unwrap_or(false),
        console_url: console_url(text(new.console_url, old.and_then(|it| it.console_url.clone())))?,
        created_ms: old.map_or(now_ms, |it| it.created_ms),
        delivered_ms: old.and_then(|it| it.delivered_ms),
        problem: None,
        failing_since_ms: None,
    };
    if kind == Kind::Mail {
        complete_mail(&mut receiver, &access)?;
    }
    Ok((receiver, access))
}

fn check_name(name: &str) -> Result<(), String> {
    let is_plain = |c: char| c.is_alphanumeric() || " -_.".contains(c);
    let is_valid = name.starts_with(char::is_alphanumeric)
        && !name.ends_with(' ')
        && name.chars().all(is_plain)
        && name.chars().count() <= MAX_NAME_CHARS;
    is_valid.then_some(()).ok_or_else(|| {
        format!("the name of a receiver has 1 to {MAX_NAME_CHARS} letters, digits, spaces and `-_.`, and begins with a letter or a digit; `{name:.80}` does not")
    })
}

/// An empty text clears the setting.
fn text(new: Option<String>, old: Option<String>) -> Option<String> {
    new.map(|it| it.trim().to_owned()).or(old).filter(|it| !it.is_empty())
}

fn access(old: Option<Access>, new: &Settings) -> Result<Access, String> {
    let given = |it: &Option<Secret<String>>| it.as_ref().map(|it| it.0.clone());
    let address = text(given(&new.address), old.as_ref().map(|it| it.address.0.clone()));
    let address = Secret(address.ok_or("the receiver needs an address")?);
    let ca = text(new.ca.clone(), old.as_ref().and_then(|it| it.ca.clone()));
    let mut access = Access { address, secret: None, ca, headers: Vec::new() };
    let url = access.url()?;
    // Otherwise a new address would be a way to read the password.
    let kept = old.filter(|it| it.url().is_ok_and(|it| it.host() == url.host()));
    access.headers = match &new.headers {
        Some(lines) => headers(&lines.0)?,
        None if kind_of(&url) == Kind::Mail => Vec::new(),
        None => kept.as_ref().map(|it| it.headers.clone()).unwrap_or_default(),
    };
    let kept = kept.filter(|_| new.address.is_none() || url.password().is_none());
    access.secret = text(given(&new.secret), kept.and_then(|it| Some(it.secret?.0))).map(Secret);
    if access.address.0.len().max(access.secret.as_ref().map_or(0, |it| it.0.len())) > MAX_TEXT {
        return Err(format!("the address and the secret may have {MAX_TEXT} bytes each"));
    }
    Ok(access)
}

fn headers(lines: &[String]) -> Result<Vec<(String, Secret<String>)>, String> {
    if lines.len() > MAX_HEADERS {
        return Err(format!("a receiver has at most {MAX_HEADERS} headers, not {}", lines.len()));
    }
    let header = |(at, line): (usize, &String)| {
        let (name, value) = line.split_once(':').unwrap_or_default();
        let (name, value) = (name.trim(), value.trim());
        let is_valid = !name.is_empty()
            && name.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c))
            && value.chars().all(|c| c == ' ' || c.is_ascii_graphic())
            && line.len() <= MAX_TEXT;
        if !is_valid {
            // The line may be nothing but a token.
            return Err(format!(
                "header {} must be like `Authorization: Bearer TOKEN`, in at most {MAX_TEXT} characters of ASCII",
                at + 1
            ));
        } else if OWN_HEADERS.iter().any(|it| it.eq_ignore_ascii_case(name)) {
            return Err(format!("the header `{name}` is set by Ekiden; leave it out"));
        }
        Ok((name.to_owned(), Secret(value.to_owned())))
    };
    lines.iter().filter(|it| !it.trim().is_empty()).enumerate().map(header).collect()
}

fn kind_of(url: &Url) -> Kind {
    let host = url.host_str().unwrap_or_default();
    let is_its = |it: &str| if it.starts_with('.') { host.ends_with(it) } else { host == it };
    match SERVICES.iter().find(|it| is_its(it.0)) {
        _ if url.scheme().starts_with("smtp") => Kind::Mail,
        // Under this path, Discord imitates Slack.
        Some((_, Kind::Discord)) if url.path().ends_with("/slack") => Kind::Slack,
        Some((_, kind)) => *kind,
        None => Kind::Webhook,
    }
}

/// Refuses an address under which the service would take no message.
fn check_address(kind: Kind, url: &Url) -> Result<(), String> {
    let has_chat = url.query_pairs().any(|(name, value)| name == "chat_id" && !value.is_empty());
    let wanted = match kind {
        Kind::Telegram if !(has_chat && url.path().ends_with("/sendMessage")) => {
            "https://api.telegram.org/botTOKEN/sendMessage?chat_id=CHAT"
        }
        Kind::Ntfy if url.path() == "/" => "https://ntfy.sh/TOPIC",
        Kind::Gotify if !url.path().ends_with("/message") => "https://HOST/message?token=TOKEN",
        _ => return Ok(()),
    };
    Err(format!("the address of a {} receiver must be like {wanted}", kind.name()))
}

/// Refuses what the kind would ignore.
fn check_fields(kind: Kind, url: &Url, new: &Settings) -> Result<(), String> {
    let (name, is_mail, is_beat) = (kind.name(), kind == Kind::Mail, kind == Kind::Heartbeat);
    if is_mail != (kind_of(url) == Kind::Mail) {
        let wanted = if is_mail { "smtp:// or smtps://" } else { "https:// or http://" };
        return Err(format!("the address of a {name} receiver must begin with {wanted}"));
    }
    let has_text = |it: Option<&String>| it.is_some_and(|it| !it.trim().is_empty());
    let has_items = |it: &Option<Vec<String>>| it.as_ref().is_some_and(|it| !it.is_empty());
    let unused = [
        ("secret", !kind.takes_secret() && has_text(new.secret.as_ref().map(|it| &it.0))),
        (
            "headers",
            is_mail && new.headers.iter().flat_map(|it| &it.0).any(|it| has_text(Some(it))),
        ),
        ("from", !is_mail && has_text(new.from.as_ref())),
        ("to", !is_mail && has_items(&new.to)),
        ("groups", is_beat && has_items(&new.groups)),
        ("logs", is_beat && new.logs == Some(true)),
        ("severity", is_beat && new.severity.is_some_and(|it| it != Severity::Warning)),
    ];
    match unused.into_iter().find(|(_, is_given)| *is_given) {
        Some((field, _)) => Err(format!("a {name} receiver has no `{field}`; leave it out")),
        None => Ok(()),
    }
}

/// `/` among them means all alerts, as no group does.
fn groups(all: Vec<String>) -> Result<Vec<String>, String> {
    if all.len() > MAX_LIST {
        return Err(format!("a receiver has at most {MAX_LIST} groups, not {}", all.len()));
    }
    let parse = |it: &String| {
        PathId::parse(it.trim()).map_err(|error| format!("`{it:.80}` is no group: {error}"))
    };
    let all = all.iter().map(parse).collect::<Result<Vec<_>, _>>()?;
    let is_all = all.iter().any(PathId::is_root);
    Ok(all.iter().filter(|_| !is_all).map(ToString::to_string).collect())
}

fn console_url(text: Option<String>) -> Result<Option<String>, String> {
    let Some(text) = text else { return Ok(None) };
    let url = Url::parse(&text).ok().filter(|it| {
        it.scheme().starts_with("http") && it.username().is_empty() && text.len() <= 200
    });
    let url = url.ok_or("`console_url` must be like https://ekiden.example.com:8080")?;
    // People paste the address of the page that they have open.
    let prefix = url.path().split("/ui").next().unwrap_or_default().trim_end_matches('/');
    Ok(Some(url.origin().ascii_serialization() + prefix))
}

fn complete_mail(receiver: &mut Receiver, access: &Access) -> Result<(), String> {
    let user = access.smtp()?.login.map(|(user, _)| user).filter(|it| it.contains('@'));
    receiver.from = receiver.from.take().or(user);
    match (receiver.to.len(), &receiver.from) {
        (0, _) => Err("mail needs at least one recipient in `to`".to_owned()),
        (_, None) => Err("mail needs a sender in `from`".to_owned()),
        (1..=MAX_LIST, _) => Ok(()),
        (count, _) => Err(format!("mail has at most {MAX_LIST} recipients, not {count}")),
    }
}
