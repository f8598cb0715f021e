//! Alerts: concerns that are kept after they have ended, who is told of them, and for how long nobody is.
//!
//! Times are in milliseconds since the Unix epoch. All routes are on Marathon's port.

use std::ops::RangeInclusive;

use serde::{Deserialize, Serialize};

use crate::attention::{Cause, Concern, Severity, Subject};
use crate::machines::Secret;

/// `GET` returns a [`List`], narrowed by `app`, `state` (`open` or `ended`), `since_ms`, `limit` and `cursor`. Below
/// it, an id gives one [`Alert`].
pub const PATH: &str = "/ekiden/v1/alerts";
/// `GET` returns [`Mutes`], and `POST` takes a [`MuteRequest`]. Below it, `DELETE` with an id ends a mute.
pub const MUTES_PATH: &str = "/ekiden/v1/mutes";
/// `GET` returns [`Receivers`]. Below it, a name takes `PUT` with [`Settings`], and `DELETE`. `POST NAME/test` tries
/// the receiver with such settings, stores none of them, and returns an [`Answer`].
pub const RECEIVERS_PATH: &str = "/ekiden/v1/receivers";
/// The page of the application console. `?alert=ID` opens one alert.
pub const PAGE: &str = "/ui/alerts";

/// How long a mute may last.
pub const MUTE_SECONDS: RangeInclusive<u32> = 1..=30 * 86_400;

/// A concern that has lasted.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Alert {
    /// Later alerts have higher ids.
    pub id: u64,
    /// The concern as it was last seen, with the highest severity that it has had.
    pub concern: Concern,
    /// When it was first seen.
    pub opened_ms: u64,
    /// Since when it has been gone.
    pub ended_ms: Option<u64>,
    /// How many tasks or runs have failed, or else how often it has come back.
    pub count: u32,
    /// What a lost machine has taken with it.
    pub effects: Vec<Effect>,
    /// What each receiver was last told.
    pub sent: Vec<Sent>,
    /// Until when it is muted, or was when it ended.
    pub muted_until_ms: Option<u64>,
}

/// Something that was on a lost machine.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Effect {
    /// An app, a master or a balancer.
    pub subject: Subject,
    /// What it has suffered; `None` for an app whose instances were simply replaced.
    pub cause: Option<Cause>,
    /// Whether it has recovered.
    pub is_over: bool,
}

/// A message that a receiver has accepted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sent {
    /// Its name.
    pub receiver: String,
    /// When.
    pub at_ms: u64,
    /// The severity that the message gave.
    pub severity: Severity,
    /// Whether the message said that the alert is over.
    pub is_over: bool,
}

/// A page of alerts: the open ones with the most urgent first, then those that have ended, the latest first.
#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
pub struct List {
    /// The alerts of this page.
    pub alerts: Vec<Alert>,
    /// How many are open on all pages.
    pub open: usize,
    /// How many of those are neither notices nor muted.
    pub ringing: usize,
    /// The `cursor` of the next page.
    pub next: Option<String>,
    /// Why alerts that have ended may be missing.
    pub problem: Option<String>,
}

/// Mutes one of three things.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MuteRequest {
    /// The id of an alert. The mute also holds if its concern ends and comes back.
    pub alert: Option<u64>,
    /// An app, a job or a group. `/` mutes everything, machines too.
    pub app: Option<String>,
    /// The host name of a machine.
    pub host: Option<String>,
    /// For how long.
    pub seconds: u32,
}

/// A time in which no receiver hears of something new.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mute {
    /// Its id.
    pub id: u64,
    /// What it is about.
    pub target: Target,
    /// When it ends.
    pub until_ms: u64,
    /// The user who has set it.
    pub by: Option<String>,
}

/// What is muted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self", rename_all = "snake_case")]
pub enum Target {
    /// One concern.
    Alert {
        /// The alert by which it was named.
        id: u64,
        /// What it is about.
        subject: Subject,
        /// What all alerts of this concern have in common.
        key: String,
    },
    /// An app, a job, or everything in a group.
    App {
        /// Its id.
        id: String,
    },
    /// A machine.
    Host {
        /// Its host name.
        host: String,
    },
}
crate::tagged!(Target, "type");

/// The mutes that are in force.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Mutes {
    /// The oldest first.
    pub mutes: Vec<Mute>,
}

/// How a receiver is told.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Kind {
    /// The alerts as JSON.
    Webhook,
    /// Through an SMTP server.
    Mail,
    /// An incoming webhook of Slack.
    Slack,
    /// A custom robot of DingTalk.
    DingTalk,
    /// A custom bot of Feishu or Lark.
    Feishu,
    /// A group robot of WeCom.
    WeCom,
    /// A webhook of a channel of Discord.
    Discord,
    /// A bot of Telegram.
    Telegram,
    /// A workflow of Microsoft Teams.
    Teams,
    /// A topic of an ntfy server.
    Ntfy,
    /// An application of a Gotify server.
    Gotify,
    /// Gets no alerts, but a request every minute while the cluster watches itself.
    Heartbeat,
}

impl Kind {
    /// Every kind.
    pub const ALL: [Self; 12] = [
        Self::Webhook,
        Self::Mail,
        Self::Slack,
        Self::Discord,
        Self::Telegram,
        Self::Teams,
        Self::Ntfy,
        Self::Gotify,
        Self::DingTalk,
        Self::Feishu,
        Self::WeCom,
        Self::Heartbeat,
    ];

    /// Its name in JSON.
    pub fn name(self) -> &'static str {
        match self {
            Self::Webhook => "webhook",
            Self::Mail => "mail",
            Self::Slack => "slack",
            Self::DingTalk => "dingtalk",
            Self::Feishu => "feishu",
            Self::WeCom => "wecom",
            Self::Discord => "discord",
            Self::Telegram => "telegram",
            Self::Teams => "teams",
            Self::Ntfy => "ntfy",
            Self::Gotify => "gotify",
            Self::Heartbeat => "heartbeat",
        }
    }

    /// Whether it can have a key, a token or a password beside its address.
    pub fn takes_secret(self) -> bool {
        match self {
            Self::Webhook
            | Self::Mail
            | Self::DingTalk
            | Self::Feishu
            | Self::Ntfy
            | Self::Gotify => true,
            Self::Slack
            | Self::WeCom
            | Self::Discord
            | Self::Telegram
            | Self::Teams
            | Self::Heartbeat => false,
        }
    }
}

/// Makes or changes a receiver. What is left out stays as it is, and an empty text or list clears a setting.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct Settings {
    /// A URL. For mail it is `smtp://USER:PASSWORD@HOST:PORT`, which requires STARTTLS, or the same with `smtps`.
    pub address: Option<Secret<String>>,
    /// By default it follows from the address.
    pub kind: Option<Kind>,
    /// The key that signs requests, a token, or the SMTP password. It is dropped when the address gets another host.
    pub secret: Option<Secret<String>>,
    /// Further headers of each request, as `Name: value`. They are dropped as the secret is.
    pub headers: Option<Secret<Vec<String>>>,
    /// The server's own certificate, or that of a private authority which has signed it, as PEM.
    pub ca: Option<String>,
    /// The sender of mail. By default it is the SMTP user.
    pub from: Option<String>,
    /// The recipients of mail.
    pub to: Option<Vec<String>>,
    /// Only alerts that touch these groups, apps or jobs. Without any, the receiver gets all alerts.
    pub groups: Option<Vec<String>>,
    /// The least severity that is sent. At first it is `warning`.
    pub severity: Option<Severity>,
    /// `en` or `zh-CN`.
    pub language: Option<String>,
    /// Whether messages have the last lines of a task. At first they do not.
    pub logs: Option<bool>,
    /// The address under which the readers reach the application console. By default it is that of the leader.
    pub console_url: Option<String>,
}

/// A receiver, without its secrets.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Receiver {
    /// Its name.
    pub name: String,
    /// How it is told.
    pub kind: Kind,
    /// The host of its address. The rest of the address is a secret.
    pub host: String,
    /// Whether it has a key or a password beside its address.
    pub has_secret: bool,
    /// Whether it has a certificate of its own to trust.
    pub has_ca: bool,
    /// The names of its further headers.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub headers: Vec<String>,
    /// The sender of mail.
    pub from: Option<String>,
    /// The recipients of mail.
    pub to: Vec<String>,
    /// What its alerts must touch; empty for all alerts.
    pub groups: Vec<String>,
    /// The least severity that is sent.
    pub severity: Severity,
    /// `en` or `zh-CN`.
    pub language: String,
    /// Whether messages have the last lines of a task.
    pub logs: bool,
    /// Where links lead, if not to the leader.
    pub console_url: Option<String>,
    /// When it was made. It is told nothing that had ended by then.
    pub created_ms: u64,
    /// When it last accepted a message.
    pub delivered_ms: Option<u64>,
    /// Why the latest message has not arrived, or not whole.
    pub problem: Option<String>,
    /// Since when messages have failed more than once in a row, which needs attention.
    pub failing_since_ms: Option<u64>,
}

/// All receivers.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Receivers {
    /// By name.
    pub receivers: Vec<Receiver>,
}

/// What became of a message.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Answer {
    /// Whether the receiver has accepted it.
    pub is_delivered: bool,
    /// What the receiver has answered, or why it could not be reached.
    pub answer: String,
    /// What was refused of a message that has arrived: a recipient, or its whole length.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub problem: Option<String>,
}
