//! Notifications about the result of an action. They are shown in a corner, and stay visible when the user navigates to
//! another page.

use std::time::Duration;

use leptos::prelude::*;

use crate::components::Icon;
use crate::i18n::ShellWords;

/// How long a notification is shown.
const DISPLAY_TIME: Duration = Duration::from_secs(6);
/// Maximum number of notifications shown at once.
const MAX_SHOWN: usize = 3;

/// A notification.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Toast {
    number: u64,
    text: String,
    link: Option<(String, String)>,
}

/// All notifications.
#[derive(Debug, Clone, Copy)]
pub struct Toasts(RwSignal<(u64, Vec<Toast>)>);

impl Toasts {
    /// Provides an empty list in the leptos context.
    pub fn provide() {
        provide_context(Self(RwSignal::new((0, Vec::new()))));
    }

    /// The page's notifications, from the leptos context.
    pub fn here() -> Self {
        expect_context::<Self>()
    }

    /// Shows a temporary notification, optionally with a link given as (URL, label).
    pub fn show(self, text: String, link: Option<(String, String)>) {
        let number = self.0.with_untracked(|(number, _)| number + 1);
        self.0.update(|(last, toasts)| {
            *last = number;
            toasts.push(Toast { number, text, link });
            let excess = toasts.len().saturating_sub(MAX_SHOWN);
            toasts.drain(..excess);
        });
        set_timeout(move || self.close(number), DISPLAY_TIME);
    }

    fn close(self, number: u64) {
        self.0.try_update(|(_, toasts)| toasts.retain(|toast| toast.number != number));
    }
}

/// Renders the notifications.
#[component]
pub fn ToastHost() -> impl IntoView {
    let words = ShellWords::here();
    let toasts = Toasts::here();
    let row = move |toast: Toast| {
        let number = toast.number;
        let link = toast.link.map(|(href, label)| view! { " "<a href=href>{label}</a> });
        view! {
            <div class="toast" data-testid="toast">
                <Icon name="ok"/>
                <span>{toast.text}{link}</span>
                <button type="button" class="copy" aria-label=words.close on:click=move |_| toasts.close(number)>
                    <Icon name="x"/>
                </button>
            </div>
        }
    };
    view! {
        <div class="toasts" role="status">
            <For each=move || toasts.0.get().1 key=|toast| toast.number children=row/>
        </div>
    }
}
