//! The part of an alert that belongs to some groups, for their deployers and their receivers.

use wire::alerts::Alert;
use wire::attention::{Cause, Concern, Subject};

/// The app or job that `subject` is.
pub(super) fn app_of(subject: &Subject) -> Option<&str> {
    match subject {
        Subject::App { id, .. } | Subject::Job { id } => Some(id),
        _ => None,
    }
}

/// Whether `app` is `group`, or is in it.
pub(super) fn is_within(app: &str, group: &str) -> bool {
    let rest = app.strip_prefix(group.trim_end_matches('/'));
    rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
}

/// Whether the alert is about an app or a job that `sees` accepts, or has an effect on one.
pub fn touches(alert: &Alert, sees: &dyn Fn(&str) -> bool) -> bool {
    let listed = match &alert.concern.cause {
        Cause::AgentLost { apps, .. }
        | Cause::DrainStuck { apps, .. }
        | Cause::KeptFree { apps, .. } => &apps[..],
        _ => &[],
    };
    let subjects = alert.effects.iter().map(|it| &it.subject).chain([&alert.concern.subject]);
    subjects.filter_map(app_of).chain(listed.iter().map(String::as_str)).any(sees)
}

/// The alert without the apps and jobs that `sees` refuses; `None` if it is only about such.
pub fn narrowed(alert: &Alert, sees: &dyn Fn(&str) -> bool) -> Option<Alert> {
    let mut alert = alert.clone();
    alert.effects.retain(|it| app_of(&it.subject).is_none_or(sees));
    match &mut alert.concern.cause {
        Cause::AgentLost { apps, .. } | Cause::KeptFree { apps, .. } => apps.retain(|it| sees(it)),
        Cause::DrainStuck { apps, why, .. } => {
            why.take_if(|_| !apps.first().is_some_and(|it| sees(it)));
            apps.retain(|it| sees(it));
        }
        _ => {}
    }
    if app_of(&alert.concern.subject).is_some_and(|it| !sees(it)) {
        let own = alert.effects.iter().find_map(|it| Some((it.subject.clone(), it.cause.clone()?)));
        let (subject, cause) = own?;
        alert.concern = Concern::new(alert.concern.severity, subject, cause);
    }
    Some(alert)
}
