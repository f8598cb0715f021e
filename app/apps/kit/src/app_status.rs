//! Shows an app's status as an icon and a label.

use console_data::AppStatus;
use kit::components::Tone;

use crate::i18n::AppWords;

/// Colour and icon of a status.
pub fn tone_of_app(status: AppStatus) -> Tone {
    match status {
        AppStatus::Running => Tone::INFO,
        AppStatus::Deploying => Tone::WARN,
        AppStatus::Suspended | AppStatus::Ended => Tone::NEUTRAL,
        AppStatus::Asleep => Tone { icon: "moon", ..Tone::NEUTRAL },
        AppStatus::Delayed | AppStatus::Unscheduled => Tone::DANGER,
        AppStatus::Waiting => Tone { icon: "clock", ..Tone::WARN },
    }
}

/// The translated label for a status.
pub fn app_status_label(status: AppStatus) -> &'static str {
    let words = AppWords::here();
    match status {
        AppStatus::Running => words.running,
        AppStatus::Deploying => words.deploying,
        AppStatus::Suspended => words.suspended,
        AppStatus::Asleep => words.asleep,
        AppStatus::Ended => words.has_ended,
        AppStatus::Delayed => words.delayed,
        AppStatus::Waiting => words.waiting,
        AppStatus::Unscheduled => words.down,
    }
}
