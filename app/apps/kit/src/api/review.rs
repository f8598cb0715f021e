//! Previews an app update before it is sent.

use console_data::{Review, escape};
use kit::api::FailedChange;

use app_definition::Update;

/// Returns the definition before and after an update, without applying it. With an empty `app`, the update is a new
/// definition.
///
/// # Errors
///
/// When Marathon would reject the update or cannot be reached.
pub async fn review(app: &str, update: &Update) -> Result<Review, FailedChange> {
    let path = format!("/ui/api/v1/app/review?id={}&whole={}", escape(app), update.is_whole);
    super::dry_run(&path, &update.body).await
}
