//! Puts alerts into words, as plain text that fits the receiver.
//!
//! Invariant: what users and tasks have written never begins a line, so it cannot pass for another alert.

use wire::alerts::{Alert, Kind, PAGE, Receiver};
use wire::attention::Fix;
use wording::attention::{evidence, label};
use wording::format::clipped;
use wording::{Lang, alerts, say};

const MAX_TITLE_CHARS: usize = 150;
const MAX_LINE_CHARS: usize = 300;
/// How many of a task's last lines a chat gets. Mail gets all.
const CHAT_LINES: usize = 5;

/// What a receiver is told.
#[derive(Debug, Clone, PartialEq)]
pub struct Message {
    /// One line, which begins with `Ekiden`. That can be the keyword which DingTalk and Feishu ask for.
    pub title: String,
    /// The whole text, with the title.
    pub text: String,
    /// The address of the Alerts page.
    pub url: String,
    /// Each with its sentence; empty in a test.
    pub alerts: Vec<(Alert, String)>,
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
        let text = writer.text(heading, &alerts);
        let with_sentence = |it: Alert| {
            let sentence = alerts::headline(lang, &it, now_ms);
            (it, sentence)
        };
        let alerts = alerts.into_iter().map(with_sentence).collect();
        Self { title: clipped(&title, MAX_TITLE_CHARS), text, url, alerts }
    }

    /// What "Send a test" sends.
    pub fn test(receiver: &Receiver, console: &str) -> Self {
        let [title, text] = alerts::test(language(receiver), &receiver.name);
        let (title, url) = (format!("Ekiden: {title}"), page(receiver, console));
        Self { text: format!("{title}\n{text}\n{url}"), title, url, alerts: Vec::new() }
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
    /// The most bytes of a text. WeCom refuses more, and Slack splits longer ones.
    fn room(&self) -> usize {
        match self.kind {
            Kind::WeCom => 2_048,
            Kind::Slack | Kind::DingTalk | Kind::Feishu => 4_000,
            Kind::Mail | Kind::Webhook | Kind::Heartbeat => 100_000,
        }
    }

    fn text(&self, mut text: String, all: &[Alert]) -> String {
        let omitted = |rest| format!("\n\n{} {}", alerts::omitted(self.lang, rest), self.url);
        let room = self.room().saturating_sub(omitted(all.len()).len());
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
            Kind::Mail | Kind::Webhook | Kind::Heartbeat => line,
        }
    }
}
