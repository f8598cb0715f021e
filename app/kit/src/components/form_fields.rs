//! Hidden fields for forms that the browser submits without JavaScript.

use leptos::prelude::*;

use crate::boot::Boot;

/// Renders hidden inputs for `fields` and for the CSRF token, which proves that this server issued the form.
#[component]
pub fn FormFields(
    /// Names and values.
    fields: Vec<(String, String)>,
) -> impl IntoView {
    let token = ("token".to_owned(), Boot::here().form_token);
    let others = fields.into_iter().filter(|(name, _)| name != "token");
    std::iter::once(token)
        .chain(others)
        .map(|(name, value)| view! { <input type="hidden" name=name value=value/> })
        .collect_view()
}
