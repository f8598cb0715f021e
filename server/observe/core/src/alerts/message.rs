//! Puts alerts into words, as plain text that fits the receiver.
//!
//! Invariant: what users and tasks have written never begins a line, so it cannot pass for another alert.

use wire::alerts::{Alert, Kind, PAGE, Receiver};
use wire::attention::{Fix, Severity};
use wording::attention::{evidence, label};
use wording::format::clipped;
use wording::{Lang, alerts, say};

const MAX_TITLE_CHARS: usize = 150;
const MAX_LINE_CHARS: usize = 300;
/// How many of a task's last lines a chat gets. Mail gets all.
const CHAT_LINES: usize = 5;
/// The bytes of a shortened text. The service with the least room that we know of, Pushover, takes 1,024.
const SHORT_ROOM: usize = 1_000;
/// The length of a line that pads a test.
const PADDING_WIDTH: usize = 80;

/// What a receiver is told.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Message {
    /// One line, which begins with `Ekiden`. That can be the keyword which DingTalk and Feishu ask for.
    pub title: String,
    /// The whole text, with the title.
    pub text: String,
    /// The address of the Alerts page.
    pub url: String,
    /// Each with its sentence; empty in a test, and in a shortened message.
    pub alerts: Vec<(Alert, String)>,
    /// How many alerts it is about; 0 for a test.
    pub count: usize,
    /// Whether something is down.
    pub is_critical: bool,
    /// What takes the place of `text` if the receiver refuses that. A message that has been shortened has none.
    pub short_text: Option<String>,
}

impl Message {
    /// `console` is the address of the application console, unless the receiver has its own.
    pub fn new(receiver: &Receiver, alerts: Vec<Alert>, console: &str, now_ms: u64) -> Self {
        let (lang, url) = (language(receiver), page(receiver, console));
        let over = alerts.iter().filter(|it| it.ended_ms.is_some()).count();
        let writer = Writer { lang, kind: receiver.kind, url: &url, now_ms };
        let (title, heading) = match &alerts[..] {
            [one] => (format!("Ekiden: {}", writer.heading(one)), "Ekiden".to_owned()),
            _ => {
                let title = format!("Ekiden: {}", alerts::summary(lang, alerts.len() - over, over));
                (title.clone(), title)
            }
        };
        let [text, short_text] =
            [room(receiver.kind), SHORT_ROOM].map(|it| writer.text(heading.clone(), &alerts, it));
        let (count, is_critical) = (
            alerts.len(),
            alerts
                .iter()
                .any(|it| it.ended_ms.is_none() && it.concern.severity == Severity::Critical),
        );
        let with_sentence = |it: Alert| {
            let sentence = alerts::headline(lang, &it, now_ms);
            (it, sentence)
        };
        let alerts = alerts.into_iter().map(with_sentence).collect();
        let (title, short_text) = (clipped(&title, MAX_TITLE_CHARS), Some(short_text));
        Self { title, text, url, alerts, count, is_critical, short_text }
    }

    /// What "Send a test" sends. It is as long as a real message can be, so that it meets the same limits.
    pub fn test(receiver: &Receiver, console: &str) -> Self {
        let [title, text] = alerts::test(language(receiver), &receiver.name);
        let (title, url) = (format!("Ekiden: {title}"), page(receiver, console));
        let short = format!("{title}\n{text}\n{url}");
        // Chats cut spaces off before they measure.
        let filler = if matches!(receiver.kind, Kind::Mail | Kind::Webhook) { ' ' } else { '.' };
        let places = 0..room(receiver.kind).saturating_sub(short.len());
        let padding = places.map(|it| if it % PADDING_WIDTH == 0 { '\n' } else { filler });
        let text = short.chars().chain(padding).collect();
        Self { title, text, url, short_text: Some(short), ..Self::default() }
    }

    /// What to try in turn if the receiver refuses this message: its beginning, and then only its title and the link.
    pub fn shorter(&self) -> [Self; 2] {
        let Self { title, url, count, is_critical, .. } = self;
        let bare = format!("{title}\n{url}");
        [self.short_text.clone().unwrap_or_else(|| bare.clone()), bare].map(|text| Self {
            title: title.clone(),
            text,
            url: url.clone(),
            count: *count,
            is_critical: *is_critical,
            ..Self::default()
        })
    }

    /// The text for a service that shows the title itself.
    pub(super) fn body(&self) -> &str {
        self.text.split_once('\n').map_or(&self.text, |(_, rest)| rest.trim_start_matches('\n'))
    }
}

/// The most bytes of a text. WeCom, Discord and Telegram refuse more, ntfy makes a file of it, and Slack splits it.
fn room(kind: Kind) -> usize {
    match kind {
        Kind::Discord => 2_000,
        Kind::WeCom => 2_048,
        Kind::Slack
        | Kind::DingTalk
        | Kind::Feishu
        | Kind::Telegram
        | Kind::Teams
        | Kind::Ntfy
        | Kind::Gotify => 4_000,
        Kind::Mail | Kind::Webhook | Kind::Heartbeat => 100_000,
    }
}

/// The link to one alert, with its fixes.
pub(super) fn link(page: &str, alert: &Alert) -> String {
    format!("{page}?alert={}", alert.id)
}

fn language(receiver: &Receiver) -> Lang {
    Lang::from_tag(&receiver.language).unwrap_or_default()
}

fn page(receiver: &Receiver, console: &str) -> String {
    format!("{}{PAGE}", receiver.console_url.as_deref().unwrap_or(console).trim_end_matches('/'))
}

struct Writer<'a> {
    lang: Lang,
    kind: Kind,
    url: &'a str,
    now_ms: u64,
}

impl Writer<'_> {
    fn text(&self, mut text: String, all: &[Alert], room: usize) -> String {
        let omitted = |rest| format!("\n\n{} {}", alerts::omitted(self.lang, rest), self.url);
        let room = room.saturating_sub(omitted(all.len()).len());
        for (at, alert) in all.iter().enumerate() {
            let (heading, link) = (self.heading(alert), link(self.url, alert));
            let mut left = room.saturating_sub(text.len());
            let Some(spare) = left.checked_sub(heading.len() + link.len() + "\n\n\n  ".len())
            else {
                return text + &omitted(all.len() - at);
            };
            (text, left) = (format!("{text}\n\n{heading}"), spare);
            for line in self.details(alert).iter().map(|it| format!("\n  {}", self.inert(it))) {
                let Some(spare) = left.checked_sub(line.len()) else { break };
                (text, left) = (text + &line, spare);
            }
            text = format!("{text}\n  {link}");
        }
        text
    }

    fn heading(&self, alert: &Alert) -> String {
        let state = alerts::state(self.lang, alert);
        format!("[{state}] {}", self.inert(&alerts::headline(self.lang, alert, self.now_ms)))
    }

    fn details(&self, alert: &Alert) -> Vec<String> {
        let (lang, concern) = (self.lang, &alert.concern);
        let is_open = alert.ended_ms.is_none();
        let mut lines = Vec::from_iter(is_open.then(|| evidence(lang, concern, self.now_ms)));
        lines.extend(alerts::times(lang, alert));
        lines.extend(alerts::effects(lang, alert, self.now_ms));
        let output = concern.task.iter().filter_map(|it| it.output.as_deref());
        let output = Vec::from_iter(output.flat_map(str::lines));
        let most = if self.kind == Kind::Mail { output.len() } else { CHAT_LINES };
        lines
            .extend(output[output.len().saturating_sub(most)..].iter().map(|it| format!("| {it}")));
        lines.extend(concern.fixes.first().filter(|_| is_open).and_then(|fix| {
            let label = label(lang, fix);
            let label = label.trim_end_matches('…');
            Some(match fix {
                // The link says as much.
                Fix::Edit => return None,
                Fix::Run { command } => format!("$ {command}"),
                Fix::MarkGone => say!(
                    lang,
                    "→ {label}, if it will never return",
                    "→ 若该节点不会再恢复：{label}"
                ),
                _ => format!("→ {label}"),
            })
        }));
        lines.retain(|it| !it.is_empty());
        lines
    }

    /// One line, in which the service finds no markup and no mention.
    fn inert(&self, text: &str) -> String {
        let is_break = |c: char| c.is_control() || matches!(c, '\u{2028}' | '\u{2029}');
        let line = clipped(text, MAX_LINE_CHARS).replace(is_break, " ");
        match self.kind {
            // Servers that imitate Slack look for mentions in any text.
            Kind::Slack => line
                .replace('&', "&amp;")
                .replace('<', "&lt;")
                .replace('>', "&gt;")
                .replace('@', "@\u{200b}"),
            // These have tags and links even in plain text, and no way to escape them.
            Kind::Feishu | Kind::WeCom | Kind::DingTalk => {
                line.replace('<', "<\u{200b}").replace("](", "]\u{200b}(").replace('@', "@\u{200b}")
            }
            // It reads Markdown in any text. The request turns mentions off, but they would still look like some.
            Kind::Discord => {
                let escape = |c| r"\*_~`|<>[]#@".contains(c).then_some('\\');
                line.chars().flat_map(|c| escape(c).into_iter().chain([c])).collect()
            }
            Kind::Telegram => line.replace('@', "@\u{200b}"),
            Kind::Mail
            | Kind::Webhook
            | Kind::Heartbeat
            | Kind::Teams
            | Kind::Ntfy
            | Kind::Gotify => line,
        }
    }
}
