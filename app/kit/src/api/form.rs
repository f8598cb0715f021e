//! Submits a form under `/ui/do` without leaving the page.

use console_data::forms::{Accepted, Rejected};
use leptos::ev::SubmitEvent;

use crate::boot::Lang;
use crate::i18n::ShellWords;

/// Submits the form that fired `event`.
pub async fn submit(event: SubmitEvent, lang: Lang) -> Result<Accepted, Rejected> {
    // An answer that is not JSON is a page, such as the one for an outdated form.
    let stale = || Rejected::from(ShellWords::of(lang).stale_form.to_owned());
    match send(event).await.ok_or_else(stale)?? {
        (200, body) => wire::lean::from_str(&body).map_err(|_| stale()),
        (_, body) => Err(wire::lean::from_str(&body).unwrap_or_else(|_| stale())),
    }
}

#[cfg(feature = "hydrate")]
async fn send(event: SubmitEvent) -> Option<Result<(u16, String), String>> {
    let form = leptos::prelude::event_target::<web_sys::HtmlFormElement>(&event);
    let data = web_sys::FormData::new_with_form(&form).ok()?;
    let fields = web_sys::UrlSearchParams::new_with_str_sequence_sequence(&data).ok()?;
    let (path, body) = (form.action(), fields.to_string().as_string()?);
    Some(
        super::fetch::send_as("application/x-www-form-urlencoded", "POST", &path, Some(&body))
            .await,
    )
}

/// The server has no events.
#[cfg(not(feature = "hydrate"))]
async fn send(_event: SubmitEvent) -> Option<Result<(u16, String), String>> {
    None
}
