//! The paths that the field for a secret offers.

use leptos::prelude::*;

use super::FormState;
use app_definition::{Field, Place};
use apps_common::api::batch::parent_of;
use apps_common::api::secrets;

/// The id of the list.
pub(super) const CHOICES: &str = "secret-choices";

/// Lists the secrets that the app may use. If they cannot be loaded, the path can still be typed.
pub(super) fn choices(state: FormState) -> AnyView {
    let paths = RwSignal::new(Vec::<String>::new());
    Effect::new(move |_| {
        leptos::task::spawn_local(async move {
            if let Ok(list) = secrets::list(()).await {
                paths.try_set(list.secrets.into_iter().map(|it| it.path).collect());
            }
        });
    });
    let app = Memo::new(move |_| state.form.with(|it| it.text(Place::Field(Field::Id)).to_owned()));
    let options = move || {
        let app = app.get();
        let usable = paths.get().into_iter().filter(|path| is_offered(path, &app));
        usable.map(|path| view! { <option value=path></option> }).collect_view()
    };
    view! { <datalist id=CHOICES>{options}</datalist> }.into_any()
}

/// An app without an id could still be in any group.
fn is_offered(path: &str, app: &str) -> bool {
    let group = parent_of(path).trim_matches('/');
    app.is_empty()
        || group.is_empty()
        || app.trim_start_matches('/').starts_with(&format!("{group}/"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_app_is_offered_the_secrets_of_the_groups_above_it() {
        let offered = ["shop/web", "/shop/eu/web", "", "/shopping/web"]
            .map(|app| is_offered("/shop/db", app));
        assert_eq!(offered, [true, true, true, false]);
        assert!(is_offered("/db", "web"));
    }
}
