//! Asks where the instances of a change would go.

use console_data::{Fit, FitQuery};
use kit::api::FailedChange;

use super::Change;

/// The query and the body of a request for a forecast.
pub type Request = (FitQuery, String);

/// The request for `changes`, which are one change or the same for several apps. `None` if they start nothing.
pub fn request(changes: &[Change]) -> Option<Request> {
    let first = changes.first()?;
    let ids = changes.iter().filter_map(|change| match change {
        Change::Scale { app, .. } | Change::Apply { app, .. } => Some(app.clone()),
        _ => None,
    });
    let query = match first {
        Change::Create { .. } => FitQuery::New,
        Change::Scale { .. } => FitQuery::Apps { ids: ids.collect(), is_whole: false },
        Change::Apply { update, .. } => {
            FitQuery::Apps { ids: ids.collect(), is_whole: update.is_whole }
        }
        Change::ScaleGroup { group, .. } => FitQuery::Group(group.clone()),
        _ => return None,
    };
    let body = match first {
        // One body has to serve for apps and pods.
        Change::Scale { instances, .. } => Some(format!("{{\"instances\": {instances}}}")),
        _ => first.request(false).2,
    };
    Some((query, body?))
}

/// Changes nothing.
///
/// # Errors
/// When Marathon cannot be reached.
pub async fn fit((query, body): &Request) -> Result<Fit, FailedChange> {
    super::dry_run(&format!("/ui/api/v1/fit?{}", query.to_query()), body).await
}
