//! The numbers in the top bar: the alerts that ring, and the deployments in progress. The server puts them into the page.

use console_data::Topic;
use leptos::prelude::*;

use crate::boot::{Boot, ConsoleKind};
use crate::components::Icon;
use crate::i18n::ShellWords;
use crate::link::Link;

/// The numbers; `None` while one is not known.
#[derive(Debug, Clone, Copy)]
pub(super) struct Badges {
    pub(super) alerts: RwSignal<Option<u64>>,
    pub(super) deployments: RwSignal<Option<u64>>,
}

impl Badges {
    /// Puts them into the leptos context. In a browser, also keeps them up to date.
    pub(super) fn provide() {
        let boot = Boot::here();
        let [alerts, deployments] = [boot.alerts, Some(boot.deployments)].map(RwSignal::new);
        provide_context(Self { alerts, deployments });
        follow(alerts, &[Topic::Alert], "/ui/api/v1/badges/alerts", true);
        if boot.kind == ConsoleKind::Apps {
            follow(deployments, &[Topic::Deployment], "/ui/api/v1/badges/deployments", false);
        }
    }

    pub(super) fn here() -> Self {
        expect_context()
    }
}

/// A hidden page gets no events, so a number that `is_in_title` is then asked for by the clock, as is an unknown one.
#[cfg(feature = "hydrate")]
fn follow(
    count: RwSignal<Option<u64>>,
    topics: &'static [Topic],
    path: &'static str,
    is_in_title: bool,
) {
    let (stream, clock) = (crate::live::Stream::here(), crate::boot::Now::here());
    let changes = stream.changes(topics);
    Effect::new(move |seen: Option<u64>| {
        let now = changes.get();
        clock.track();
        let is_due = count.get_untracked().is_none() || (is_in_title && document().hidden());
        if seen.is_some_and(|seen| seen != now || (is_due && !untrack(|| stream.is_cut_off()))) {
            leptos::task::spawn_local(async move {
                count.try_set(crate::api::fetch::number(path).await);
            });
        }
        now
    });
}

#[cfg(not(feature = "hydrate"))]
fn follow(_: RwSignal<Option<u64>>, _: &[Topic], _: &str, _: bool) {}

/// The link to the alerts. The top bar shows only its icon, and the menu its name too.
pub(super) fn bell(is_in_menu: bool) -> AnyView {
    let (count, name) = (Badges::here().alerts, ShellWords::here().alerts);
    let Link { href, rel } = Link::to(&Boot::here(), ConsoleKind::Apps, "/alerts");
    let text = move || count.get().map_or_else(|| "?".to_owned(), |it| it.to_string());
    let [class, name_class] = if is_in_menu { ["", ""] } else { ["nav-btn bell", "sr"] };
    view! {
        <a class=class href=href rel=rel title=name>
            <Icon name="bell"/>
            <span class=name_class>{name}</span>
            <span class="count" data-n=text>{text}</span>
        </a>
    }
    .into_any()
}
