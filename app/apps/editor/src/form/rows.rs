//! A list in the form: rows that can be removed, and a button to add another one.

use kit::components::{Icon, focus_on};
use leptos::prelude::*;

use super::FormState;
use super::input::Input;
use app_definition::{List, Place};
use apps_kit::i18n::FormWords;

/// Widths of a row's fields on a 12-column grid. The last column is reserved for the remove button.
fn widths(list: List) -> &'static [u8] {
    match list {
        List::Parameters | List::Env | List::Labels => &[4, 7],
        List::Mappings => &[3, 2, 2, 2, 2],
        List::Schedules => &[3, 2, 3, 3],
        List::Definitions => &[4, 3, 4],
        List::Checks => &[4, 7, 7, 3, 3, 3, 3, 3, 3, 6, 6],
        List::Persistent => &[3, 3, 5],
        List::Volumes => &[4, 4, 3],
        List::External | List::Named => &[3, 2, 3, 3],
        List::Files => &[11, 12],
        List::Fetch => &[5, 2, 2, 2],
        List::Secrets => &[4, 3, 4],
    }
}

/// Renders the list if it applies to the selected network mode.
#[component]
pub(super) fn Rows(form_state: FormState, list: List) -> impl IntoView {
    let form = form_state.form;
    let words = FormWords::here();
    let is_visible = Memo::new(move |_| form.with(|form| form.has(list)));
    let keys = Memo::new(move |_| form.with(|form| form.keys(list)));
    let has_secrets = Memo::new(move |_| list == List::Secrets && !keys.get().is_empty());
    let (title, help, add) = words.list(list);
    let add_row = move |_| {
        if let Some(key) = form.try_update(|form| form.add(list)) {
            focus_on(format!("#{}", Place::Cell(list, key, 0).id()));
        }
    };
    let button = format!("add-{}", list.name());
    let row = move |key: u32| {
        let fields = widths(list).iter().enumerate().map(|(column, width)| {
            let place = Place::Cell(list, key, column);
            view! { <Input form_state=form_state place=place width=*width/> }
        });
        let below = match list {
            List::Schedules => Some(super::outlook::outlook(form, key)),
            List::Secrets => Some(super::secrets::value(form_state, key)),
            _ => None,
        };
        let remove = move |_| {
            form.update(|form| form.take(list, key));
            focus_on(format!("#add-{}", list.name()));
        };
        view! {
            <div class="grid list-row">
                {fields.collect_view()}
                <button type="button" class="btn icon take" aria-label=words.remove title=words.remove on:click=remove>
                    <Icon name="minus"/>
                </button>
                {below}
            </div>
        }
    };
    move || {
        is_visible.get().then(|| {
            let title = (!title.is_empty()).then(|| view! { <h4>{title}</h4> });
            let help = (!help.is_empty())
                .then(|| view! { <p class="fitline"><Icon name="info"/>{help}</p> });
            view! {
                <div class="list-rows" data-testid=format!("rows-{}", list.name())>
                    {title}
                    <For each=move || keys.get() key=|key| *key children=row/>
                    <div>
                        <button type="button" class="btn sm" id=button.clone() data-testid=button.clone() on:click=add_row>
                            <Icon name="plus"/>
                            {add}
                        </button>
                    </div>
                    {(list == List::Env).then(|| super::files::dotenv(form))}
                    {(list == List::Files).then(|| super::files::config_files(form))}
                    {help}
                    {move || has_secrets.get().then(|| super::secrets::choices(form_state))}
                </div>
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_column_has_a_width() {
        for list in List::ALL {
            assert_eq!(widths(list).len(), list.columns().len(), "{list:?}");
        }
    }
}
