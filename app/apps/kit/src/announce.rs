//! The notification that says what a change has done.

use kit::boot::Lang;
use kit::components::Toasts;

use crate::api::{Change, Outcome, send};
use crate::i18n::phrases::{self, Done};
use crate::urls;

/// Shows a notification about the action, with a link to its deployment.
pub fn announce(lang: Lang, toasts: Toasts, notification: &Done, outcome: &Outcome) {
    let link = outcome
        .deployment
        .as_ref()
        .map(|id| (urls::deployment(id), phrases::deployment(lang, urls::short(id))));
    toasts.show(phrases::done(lang, notification), link);
}

/// Sends a change that needs no dialog, and reports success or failure in a notification.
pub fn act(lang: Lang, toasts: Toasts, change: Change) {
    leptos::task::spawn_local(async move {
        let notification = done(&change);
        match send(change, false).await {
            Ok(outcome) => announce(lang, toasts, &notification, &outcome),
            Err(refusal) => toasts.show(refusal.reason(), None),
        }
    });
}

/// The notification to show after a change has succeeded.
pub fn done(change: &Change) -> Done {
    match change {
        Change::Create { .. } => Done::Created(String::new()),
        Change::Scale { app, instances, .. } => Done::Scaled(app.clone(), *instances),
        Change::Restart { app, .. } => Done::Restarted(app.clone()),
        Change::Destroy { app, .. } => Done::Destroyed(app.clone()),
        Change::CreateGroup { group } => Done::Created(group.clone()),
        Change::ScaleGroup { group, .. } => Done::GroupScaled(group.clone()),
        Change::DestroyGroup { group, .. } => Done::Destroyed(group.clone()),
        Change::ResetDelay { app } => Done::DelayReset(app.clone()),
        Change::SetStrategy { app, .. } => Done::StrategySet(app.clone()),
        Change::Apply { app, .. } => Done::Applied(app.clone()),
        Change::Rollback { .. } | Change::Restore { .. } => Done::RolledBack,
        Change::Control { control, .. } => Done::Controlled(*control),
        Change::SetSecret { path, .. } => Done::SecretSet(path.clone()),
        Change::DeleteSecret { path } => Done::SecretDeleted(path.clone()),
        Change::Volume { step, .. } => Done::Volume(step.done.clone()),
        Change::Kill { tasks, .. } => Done::Killed(tasks.len()),
    }
}
