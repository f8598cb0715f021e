//! A page's boot data: its console, language and theme, and the server's time.
//!
//! The server writes this into `<html data-boot>` and the browser reads it back, so that their initial renders match.

use console_data::Quorum;
use console_data::forms::Accepted;
use leptos::prelude::*;
use serde::{Deserialize, Serialize};
use wire::accounts::Role;
pub use wording::Lang;

use crate::viewer::User;

/// Which of the two consoles a page belongs to.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum ConsoleKind {
    /// The Mesos console on port 5050.
    Cluster,
    /// The Marathon console on port 8080.
    Apps,
}

/// Light, dark, or the system's setting.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Theme {
    /// Follows the browser's `prefers-color-scheme` setting.
    #[default]
    System,
    /// Always light.
    Light,
    /// Always dark.
    Dark,
}

impl Theme {
    /// The theme's name, as used in `<html data-theme>` and in the theme cookie.
    pub fn name(self) -> &'static str {
        match self {
            Self::System => "system",
            Self::Light => "light",
            Self::Dark => "dark",
        }
    }

    /// Parses the value of the theme cookie.
    pub fn from_name(name: &str) -> Option<Self> {
        [Self::System, Self::Light, Self::Dark].into_iter().find(|theme| theme.name() == name)
    }

    /// The theme that the theme toggle switches to next.
    pub fn next(self) -> Self {
        match self {
            Self::System => Self::Light,
            Self::Light => Self::Dark,
            Self::Dark => Self::System,
        }
    }
}

/// Settings available to a page before it loads any data.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Boot {
    /// The console that the page belongs to.
    pub kind: ConsoleKind,
    pub lang: Lang,
    pub theme: Theme,
    /// URL of the cluster console for this browser; `/` on the cluster console itself.
    pub cluster_url: String,
    /// URL at which this browser can reach the application console. On pages of the application console itself, it is
    /// just `/ui/apps`.
    pub apps_url: String,
    /// This console's origin as seen by the browser, such as `http://host:8080`.
    pub origin: String,
    /// The server's clock at the time of rendering, in milliseconds since the Unix epoch.
    pub now_ms: u64,
    /// Number of deployments in progress, for the badge in the navigation. Always 0 on the cluster console.
    pub deployments: u64,
    /// Number of alerts that ring, for the bell; `None` if it is not known.
    pub alerts: Option<u64>,
    /// Whether the server has the WebAssembly bundle. Without it, pages reload themselves periodically.
    pub has_script: bool,
    /// A token that is embedded in this page's forms. The server uses the token to verify that a submitted form came
    /// from one of its own pages.
    pub form_token: String,
    /// The reason for the rejection, if the user just submitted a form and it was rejected.
    pub refused: Option<Refused>,
    /// The address of that form, if it is known.
    pub refused_form: Option<String>,
    /// The answer to a form that the user just submitted, if it has something to show that no other page has.
    pub accepted: Option<Accepted>,
    /// The console that has the pages of the accounts.
    pub accounts_in: ConsoleKind,
    /// Whether the same process serves the other console, which may then be given the session's proof.
    pub serves_both: bool,
    /// The signed-in user; `None` for a caller without an account.
    pub user: Option<User>,
    /// Marathon's `--trust_deployers`.
    pub trusts_deployers: bool,
    /// The shell command that creates the first user account. Once that account exists, users must sign in. This field
    /// is set only while remote clients can change the cluster without signing in.
    pub lock_command: Option<String>,
    /// The origins of this console on all masters; empty if there is only one.
    pub masters: Vec<String>,
    /// Whether enough masters ran when the page was rendered.
    pub quorum: Quorum,
}

/// A form submission that the server rejected.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Refused {
    /// The server's message.
    pub message: String,
    /// The submitted form fields. Set only if the user can resubmit the form to force the change.
    pub again: Option<Vec<(String, String)>>,
}

impl Boot {
    /// The current page's boot data, from the leptos context.
    pub fn here() -> Self {
        expect_context::<Self>()
    }

    /// The user's role. Somebody without an account is treated as an operator.
    pub fn role(&self) -> Role {
        self.user.as_ref().map_or(Role::Operator, |user| user.role.clone())
    }

    /// Sample boot data for an English page of the given console, for tests.
    pub fn sample(kind: ConsoleKind) -> Self {
        Self {
            kind,
            lang: Lang::En,
            theme: Theme::System,
            cluster_url: "/".to_owned(),
            apps_url: "/ui/apps".to_owned(),
            origin: "http://127.0.0.1:8080".to_owned(),
            now_ms: 0,
            deployments: 0,
            alerts: None,
            has_script: true,
            form_token: String::new(),
            refused: None,
            refused_form: None,
            accepted: None,
            accounts_in: ConsoleKind::Cluster,
            serves_both: true,
            user: None,
            trusts_deployers: false,
            lock_command: None,
            masters: Vec::new(),
            quorum: Quorum::default(),
        }
    }
}

/// The current time, as used for rendering. It comes from the server until hydration, and from the browser's clock
/// after that.
#[derive(Debug, Clone, Copy)]
pub struct Now(pub RwSignal<u64>);

impl Now {
    /// The page's clock, from the leptos context.
    pub fn here() -> RwSignal<u64> {
        expect_context::<Self>().0
    }

    /// A value that changes whenever the clock is updated.
    pub fn ticks() -> Memo<u64> {
        let now = Self::here();
        Memo::new(move |_| now.get())
    }
}

#[cfg(feature = "hydrate")]
pub use browser::{browser_clock, read, start_after_hydration};

#[cfg(feature = "hydrate")]
mod browser {
    use std::time::Duration;

    use leptos::prelude::*;

    use super::{Boot, Now};
    use crate::live::Stream;

    /// How often relative times are updated.
    const TICK: Duration = Duration::from_secs(10);

    /// Reads the data that the server wrote into `<html data-boot>`.
    pub fn read() -> Option<Boot> {
        let text = document().document_element()?.get_attribute("data-boot")?;
        wire::lean::from_str(&text).ok()
    }

    /// After the initial render, starts the browser's clock and the event stream, and sets `<html data-hydrated>`.
    pub fn start_after_hydration(stream: Stream) {
        let now = Now::here();
        let masters = Boot::here().masters;
        Effect::new(move |_| {
            let tick = move || now.set(browser_clock());
            tick();
            set_interval(tick, TICK);
            stream.connect();
            stream.watch_contact(masters.clone());
            // The `load` event can fire before hydration, so browser tests wait for this attribute instead.
            if let Some(root) = document().document_element() {
                let _ = root.set_attribute("data-hydrated", "");
            }
        });
    }

    /// The browser's time in milliseconds since the Unix epoch.
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "a time after 1970, in whole milliseconds"
    )]
    pub fn browser_clock() -> u64 {
        js_sys::Date::now() as u64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_supported_language_with_the_highest_weight_wins() {
        assert_eq!(Lang::from_accept_language("zh-CN,zh;q=0.9,en;q=0.8"), Lang::ZhCn);
        assert_eq!(Lang::from_accept_language("de-DE,en;q=0.5,zh;q=0.4"), Lang::En);
        assert_eq!(Lang::from_accept_language("en;q=0.3, zh-TW;q=0.7"), Lang::ZhCn);
        assert_eq!(Lang::from_accept_language("zh;q=0"), Lang::En);
        assert_eq!(Lang::from_accept_language(""), Lang::En);
    }

    #[test]
    fn themes_cycle_and_parse_by_name() {
        let start = Theme::System;
        assert_eq!(start.next().next().next(), start);
        assert_eq!(Theme::from_name("dark"), Some(Theme::Dark));
        assert_eq!(Theme::from_name("sepia"), None);
    }
}
