//! Relative or exact timestamps. Clicking any timestamp switches the format of all of them, and the browser remembers
//! the choice.

use console_data::Zone;
use leptos::prelude::*;

use crate::boot::{Boot, Now};
use crate::format;
use crate::live::transient::unsubscribe_when_disposed;

/// Whether the page shows exact times.
#[derive(Debug, Clone, Copy)]
pub struct Times(RwSignal<bool>);

impl Times {
    /// Provides the choice between relative and exact times as a leptos context. At first, times are relative even if
    /// the user has chosen exact times. This is because the browser's first render must match the server's, and the
    /// server does not know the user's choice.
    pub fn provide() {
        let times = Self(RwSignal::new(false));
        provide_context(times);
        #[cfg(feature = "hydrate")]
        browser::restore_and_listen(times.0);
    }

    /// Switches between relative and exact times.
    #[cfg(feature = "hydrate")]
    pub(super) fn toggle(self) {
        self.0.update(|is_exact| *is_exact = !*is_exact);
        browser::remember(self.0.get_untracked());
    }

    /// The page's time format, from the leptos context.
    pub(super) fn here() -> Self {
        expect_context::<Self>()
    }
}

/// Shows a timestamp as "4 minutes ago" or as the exact time. Shows "-" if there is no timestamp.
#[component]
pub fn TimeAgo(#[prop(into)] at: Signal<Option<u64>>) -> impl IntoView {
    let lang = Boot::here().lang;
    let now = Now::here();
    let is_exact = Times::here().0;
    let text = Memo::new(move |_| {
        unsubscribe_when_disposed();
        let text =
            |at| if is_exact.get() { exact_time(at) } else { format::ago(lang, now.get(), at) };
        at.get().map(text).unwrap_or_default()
    });
    move || match at.get() {
        Some(at) => {
            let exact = format::iso(at);
            view! { <time datetime=exact.clone() title=exact>{text}</time> }.into_any()
        }
        None => view! { <span class="muted">"-"</span> }.into_any(),
    }
}

/// The exact time in the user's zone, and how long ago that is.
pub fn exact_and_ago(at: u64) -> AnyView {
    let zone = zone();
    let exact = move || zone.get().map_or_else(|| format::iso(at), |_| exact_time(at));
    view! { <span class="nowrap">{exact}</span>" "<span class="nowrap">"("<TimeAgo at=Some(at)/>")"</span> }.into_any()
}

/// By how many minutes the user's time zone is east of UTC; `None` until the browser has taken over the page.
pub fn zone() -> Signal<Option<i64>> {
    let minutes = RwSignal::new(None);
    #[cfg(feature = "hydrate")]
    Effect::new(move |_| minutes.set(Some(browser::minutes_east(crate::boot::browser_clock()))));
    minutes.into()
}

/// Like [`zone`], with UTC until it is known.
pub fn zone_or_utc() -> Memo<Zone> {
    let minutes = zone();
    Memo::new(move |_| minutes.get().and_then(Zone::east).unwrap_or_default())
}

/// The name of the user's time zone, such as `Asia/Shanghai`. Only the browser knows it.
pub fn zone_name() -> Signal<Option<String>> {
    let name = RwSignal::new(None);
    #[cfg(feature = "hydrate")]
    Effect::new(move |_| {
        let options = js_sys::Intl::DateTimeFormat::default().resolved_options();
        name.set(
            js_sys::Reflect::get(&options, &"timeZone".into()).ok().and_then(|it| it.as_string()),
        );
    });
    name.into()
}

/// The exact time in the user's time zone.
#[cfg(feature = "hydrate")]
fn exact_time(at: u64) -> String {
    format::local_iso(at, browser::minutes_east(at))
}

#[cfg(not(feature = "hydrate"))]
fn exact_time(at: u64) -> String {
    format::iso(at)
}

#[cfg(feature = "hydrate")]
mod browser {
    use leptos::prelude::*;
    use leptos::wasm_bindgen::JsCast;

    use super::Times;

    /// Browser storage key for the time format. The original Mesos web UI uses the same key.
    const KEY: &str = "longDate";

    /// Restores the saved time format, and toggles it whenever a timestamp is clicked.
    pub(super) fn restore_and_listen(is_exact: RwSignal<bool>) {
        Effect::new(move |_| {
            let saved = storage().and_then(|storage| storage.get_item(KEY).ok().flatten());
            if saved.as_deref() == Some("true") {
                is_exact.set(true);
            }
        });
        let clicked = window_event_listener(leptos::ev::click, move |event| {
            let target = event.target().and_then(|node| node.dyn_into::<web_sys::Element>().ok());
            // Ignore timestamps inside links and buttons, which have their own click action.
            let is_time = |element: web_sys::Element| {
                element.closest("time").ok().flatten().is_some()
                    && element.closest("a, button, summary").ok().flatten().is_none()
            };
            if target.is_some_and(is_time) {
                Times(is_exact).toggle();
            }
        });
        on_cleanup(move || clicked.remove());
    }

    pub(super) fn remember(is_exact: bool) {
        if let Some(storage) = storage() {
            // If the browser cannot store the choice, it applies to this page only.
            let _ = storage.set_item(KEY, if is_exact { "true" } else { "false" });
        }
    }

    fn storage() -> Option<web_sys::Storage> {
        window().local_storage().ok().flatten()
    }

    /// Offset of the user's time zone from UTC at the given time, in minutes.
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_precision_loss,
        reason = "time zone offsets and milliseconds since 1970 fit into 53 bits"
    )]
    pub(super) fn minutes_east(at: u64) -> i64 {
        let date = js_sys::Date::new(&(at as f64).into());
        -(date.get_timezone_offset() as i64)
    }
}
