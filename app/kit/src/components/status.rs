//! Status indicators. A state is always shown as an icon and a label, never by colour alone.

use leptos::prelude::*;

use crate::boot::Boot;
use crate::components::Icon;
use crate::format;
use crate::i18n::{ShellWords, task_state};

/// Colour class and icon of a state.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Tone {
    /// CSS class, such as `is-ok`.
    pub class: &'static str,
    /// Name of the icon.
    pub icon: &'static str,
}

impl Tone {
    /// Healthy, finished, active.
    pub const OK: Self = Self { class: "is-ok", icon: "ok" };
    /// Running.
    pub const INFO: Self = Self { class: "is-info", icon: "run" };
    /// In transition.
    pub const WARN: Self = Self { class: "is-warn", icon: "half" };
    /// Failed, unhealthy.
    pub const DANGER: Self = Self { class: "is-danger", icon: "bad" };
    /// Killed, suspended, disabled.
    pub const NEUTRAL: Self = Self { class: "is-neutral", icon: "dash" };
    /// Unreachable.
    pub const VIOLET: Self = Self { class: "is-violet", icon: "unlink" };
}

/// Colour and icon of a Mesos task state.
pub fn tone_of_task(state: &str) -> Tone {
    match format::short_state(state) {
        "STAGING" | "STARTING" | "KILLING" => Tone::WARN,
        "RUNNING" => Tone::INFO,
        "FINISHED" => Tone::OK,
        "KILLED" => Tone::NEUTRAL,
        "UNREACHABLE" | "UNKNOWN" => Tone::VIOLET,
        _ => Tone::DANGER,
    }
}

/// Shows a state as an icon and a label.
#[component]
pub fn Status(
    /// Colour and icon.
    #[prop(into)]
    tone: Signal<Tone>,
    #[prop(into)] word: Signal<String>,
) -> impl IntoView {
    view! {
        <span class=move || format!("status {}", tone.get().class)>
            <Icon name=Signal::derive(move || tone.get().icon)/>
            {word}
        </span>
    }
}

/// Shows a Mesos task state.
#[component]
pub fn TaskStatus(
    /// The full name, such as `TASK_RUNNING`.
    #[prop(into)]
    state: Signal<String>,
) -> impl IntoView {
    let lang = Boot::here().lang;
    view! {
        <Status
            tone=Signal::derive(move || state.with(|state| tone_of_task(state)))
            word=Signal::derive(move || state.with(|state| task_state(lang, state)))
        />
    }
}

/// Shows the latest health status.
#[component]
pub fn Health(
    /// `None` if no health status has been reported.
    #[prop(into)]
    healthy: Signal<Option<bool>>,
) -> impl IntoView {
    let words = ShellWords::here();
    move || match healthy.get() {
        None => view! { <span class="muted">"-"</span> }.into_any(),
        Some(true) => view! { <Status tone=Tone::OK word=words.healthy.to_owned()/> }.into_any(),
        Some(false) => {
            view! { <Status tone=Tone::DANGER word=words.unhealthy.to_owned()/> }.into_any()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn task_states_map_to_their_tones() {
        for (state, tone) in [
            ("TASK_STAGING", Tone::WARN),
            ("TASK_RUNNING", Tone::INFO),
            ("TASK_FINISHED", Tone::OK),
            ("TASK_KILLED", Tone::NEUTRAL),
            ("TASK_FAILED", Tone::DANGER),
            ("TASK_GONE_BY_OPERATOR", Tone::DANGER),
            ("TASK_UNREACHABLE", Tone::VIOLET),
        ] {
            assert_eq!(tone_of_task(state), tone, "{state}");
        }
    }
}
