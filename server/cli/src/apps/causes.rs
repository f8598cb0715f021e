//! What needs attention, in the sentences of the consoles, with commands in place of their buttons.

use host::clock::Clock;
use host::text::inert;
use wire::attention::{Attention, Cause, Concern, Fix, Severity, Subject};
use wire::volumes::{Activity, Doubt};
use wording::Lang::En;
use wording::attention::{evidence, label, predicate, subject, unanswered};

use crate::output::{DIM, RED, YELLOW, paint, visible};

pub(super) fn now_ms() -> u64 {
    Clock.wall().as_millis().unsigned_abs()
}

pub(super) fn all(attention: &Attention, now_ms: u64) -> String {
    let mut text: String =
        attention.concerns.iter().map(|it| one(it, now_ms) + &cure(it)).collect();
    text.extend(attention.unanswered.map(|it| paint(YELLOW, &unanswered(En, it)) + "\n"));
    if text.is_empty() { "Nothing needs attention.\n".to_owned() } else { text }
}

/// The exit status of `status --check`, as monitoring programs read it: 2 is critical, and 1 a warning. A list that lacks
/// a leader's part counts as a warning.
pub(super) fn check(attention: &Attention) -> u8 {
    match attention.concerns.iter().map(|it| it.severity).min() {
        Some(Severity::Critical) => 2,
        Some(Severity::Warning) => 1,
        Some(Severity::Notice) | None => attention.unanswered.is_some().into(),
    }
}

/// The sentence, its evidence, and the task's last lines.
pub(super) fn one(concern: &Concern, now_ms: u64) -> String {
    let severity = match concern.severity {
        Severity::Critical => paint(RED, "critical:"),
        Severity::Warning => paint(YELLOW, "warning:"),
        Severity::Notice => paint(DIM, "notice:"),
    };
    let sentence =
        format!("{} {}", subject(En, &concern.subject), predicate(En, &concern.cause, now_ms));
    let mut text = format!("{severity} {}\n", inert(&sentence));
    text.extend(evidence(En, concern, now_ms).lines().map(|it| format!("  {}\n", inert(it))));
    if let (Cause::VolumeLost { .. }, Some(path)) = (&concern.cause, &concern.raw) {
        text += &format!("  This is about the volume {}.\n", inert(path));
    }
    let output = concern.task.iter().filter_map(|it| it.output.as_deref()).flat_map(str::lines);
    text.extend(output.map(|it| format!("  {} {}\n", paint(DIM, "|"), visible(it))));
    text
}

/// The command for a decision about data. The consoles have those buttons on the page of the volumes.
fn decision(cause: &Cause, app: &str) -> Option<String> {
    Some(match cause {
        Cause::VolumeDoubted { doubt: Doubt::Outdated | Doubt::Superseded, .. } => {
            format!(
                "ekiden deploy, with the newest definition, if `ekiden volume list` shows the newer data under another name; if that is gone, ekiden volume restore {app}, or ekiden volume accept {app}"
            )
        }
        Cause::CopyFailed { of: Activity::Check, .. } => {
            format!(
                "ekiden volume verify {app}, and if that fails too, ekiden volume snapshot {app} --new_repository"
            )
        }
        Cause::VolumeLeftOver { volume: Some(id), .. } => {
            format!(
                "ekiden volume give {id:.8} with the name of a volume or an app, or ekiden volume remove {id:.8}"
            )
        }
        Cause::VolumeLeftOver { volume: None, .. } => {
            format!(
                "ekiden volume accept {app}, if the first copy is lost; or else move the second out of that agent's volumes/data"
            )
        }
        _ => return None,
    })
}

pub(super) fn cure(concern: &Concern) -> String {
    let id = match &concern.subject {
        Subject::App { id, .. } | Subject::Agent { id, .. } => id.as_str(),
        Subject::Job { id } if concern.cause == Cause::Rescheduled => {
            return format!("  Try: ekiden job get {} | ekiden deploy -\n", inert(id));
        }
        Subject::Job { id } => {
            return format!("  Try: ekiden job list {0}, and ekiden job logs {0}\n", inert(id));
        }
        _ => "",
    };
    if let Some(step) = decision(&concern.cause, id) {
        return format!("  Try: {}\n", inert(&step));
    }
    let step = concern.fixes.iter().find_map(|fix| {
        Some(match fix {
            Fix::Scale { to } => format!("ekiden app scale {id} {to} --force"),
            Fix::Allow { to } => format!("ekiden app scale {id} --max {to}"),
            Fix::RollBack { .. } => format!("ekiden app rollback {id}"),
            Fix::SeeChange { .. } => format!("ekiden app history {id}"),
            Fix::SeeVolumes { .. } | Fix::SeeKeptVolumes { .. } => "ekiden volume list".to_owned(),
            Fix::Move { .. } => "ekiden volume list, and then ekiden volume move VOLUME".to_owned(),
            Fix::Restore { volume } => format!(
                "ekiden volume restore {volume}, with --machine_is_off once you are sure of that"
            ),
            Fix::SeeQuota { .. } => "ekiden roles list".to_owned(),
            Fix::MarkGone => format!("ekiden agents gone {id}, if it will never return"),
            Fix::CancelDrain => format!("ekiden agents cancel-drain {id}"),
            Fix::Edit | Fix::AddAgent => return None,
            _ => label(En, fix).trim_end_matches('…').to_owned(),
        })
    });
    step.map(|it| format!("  Try: {}\n", inert(&it))).unwrap_or_default()
}
