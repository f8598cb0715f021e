//! Previews an app update before it is sent.

use console_data::{Review, escape};
use kit::api::FailedChange;

use crate::definition::Update;

/// Returns the definition before and after an update, without applying it.
///
/// # Errors
///
/// When Marathon would reject the update or cannot be reached.
pub async fn review(app: &str, update: &Update) -> Result<Review, FailedChange> {
    let path = format!("/ui/api/v1/app/review?id={}&whole={}", escape(app), update.is_whole);
    #[cfg(feature = "hydrate")]
    {
        let response = kit::api::fetch::send("POST", &path, Some(&update.body)).await;
        let (status, text) =
            response.map_err(|message| FailedChange { message, ..FailedChange::default() })?;
        let refused = || FailedChange::from_body(status, &text);
        if status == 200 {
            serde_json::from_str(&text).map_err(|_| refused())
        } else {
            Err(refused())
        }
    }
    #[cfg(not(feature = "hydrate"))]
    {
        // Never called on the server: only a click in the browser leads here.
        let _ = path;
        Err(FailedChange::default())
    }
}
