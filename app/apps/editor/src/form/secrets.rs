//! The paths that the field for a secret offers, and the values of the secrets that do not exist yet.

use std::collections::BTreeMap;

use console_data::SecretsQuery;
use kit::api::FailedChange;
use kit::boot::{Boot, Lang};
use leptos::prelude::*;

use super::FormState;
use crate::i18n::{EditorWords, new_secret};
use app_definition::{Field, Form, List, Place};
use apps_kit::api::batch::parent_of;
use apps_kit::api::{secrets, send};

/// The id of the list.
pub(super) const CHOICES: &str = "secret-choices";

/// What has been typed for secrets that do not exist. It never becomes part of the definition.
#[derive(Clone, Copy, Default)]
pub(crate) struct NewSecrets {
    /// The paths of those that exist, once they are known.
    existing: RwSignal<Option<Vec<String>>>,
    /// By the keys of their rows.
    values: RwSignal<BTreeMap<u32, String>>,
}

impl NewSecrets {
    /// The path in the row `key`, if no secret has it.
    fn path(self, lang: Lang, form: &Form, key: u32) -> Option<String> {
        let path = secrets::parse_path(lang, form.text(Place::Cell(List::Secrets, key, 0))).ok()?;
        self.existing.with(|all| (!all.as_ref()?.contains(&path)).then_some(path))
    }

    async fn load(self) -> Result<(), FailedChange> {
        let list = kit::read(SecretsQuery).await.map_err(|it| failure(it.to_string()))?;
        self.existing.try_set(Some(list.secrets.into_iter().map(|it| it.path).collect()));
        Ok(())
    }

    /// Stores them. One that somebody has set meanwhile keeps its value.
    pub(crate) async fn store(self, lang: Lang, form: Form) -> Result<(), FailedChange> {
        for (key, value) in self.values.try_get_untracked().unwrap_or_default() {
            self.load().await?;
            if self.values.is_disposed() {
                break;
            }
            if let Some(path) =
                untrack(|| self.path(lang, &form, key)).filter(|_| !value.is_empty())
            {
                let change = secrets::set(lang, &path, &value, false)
                    .map_err(|it| failure(it.to_owned()))?;
                send(change, false).await?;
                self.existing.try_update(|all| all.get_or_insert_default().push(path));
                self.values.try_update(|all| all.remove(&key));
            }
        }
        Ok(())
    }
}

fn failure(message: String) -> FailedChange {
    FailedChange { status: 422, message, ..FailedChange::default() }
}

/// The field for the value, while the row `key` names a secret that does not exist.
pub(super) fn value(FormState { form, new_secrets, .. }: FormState, key: u32) -> AnyView {
    let (lang, id) = (Boot::here().lang, format!("secrets-{key}-value"));
    let path = Memo::new(move |_| form.with(|it| new_secrets.path(lang, it, key)));
    let typed = move || new_secrets.values.with(|all| all.get(&key).cloned().unwrap_or_default());
    let keep = move |event| {
        new_secrets.values.update(|all| drop(all.insert(key, event_target_value(&event))))
    };
    view! {
        <div class="field" style="--c:11" data-below="" hidden=move || path.with(Option::is_none)>
            <label for=id.clone()>{move || path.get().map(|it| new_secret(lang, &it))}</label>
            <input class="in" type="password" id=id.clone() autocomplete="new-password" aria-describedby=format!("{id}-note") data-testid="new-secret" prop:value=typed on:input=keep/>
            <span class="help" id=format!("{id}-note")>{EditorWords::of(lang).new_secret_help}</span>
        </div>
    }
    .into_any()
}

/// Lists the secrets that the app may use. If they cannot be loaded, the path can still be typed.
pub(super) fn choices(state: FormState) -> AnyView {
    let new = state.new_secrets;
    Effect::new(move |_| leptos::task::spawn_local(async move { drop(new.load().await) }));
    let app = Memo::new(move |_| state.form.with(|it| it.text(Place::Field(Field::Id)).to_owned()));
    let options = move || {
        let app = app.get();
        let usable = new.existing.get().into_iter().flatten().filter(|path| is_offered(path, &app));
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
