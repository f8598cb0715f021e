//! A dialog around a form under `/ui/do`. It can be submitted with or without JavaScript.

use console_data::forms::{Accepted, Rejected};
use leptos::ev::SubmitEvent;
use leptos::prelude::*;

use crate::api;
use crate::boot::Boot;
use crate::components::{Dialog, FormFields, Icon, focus_on};

#[component]
pub fn FormDialog(
    /// Also the label of the button that submits.
    title: &'static str,
    /// The form's name below `/ui/do`.
    action: &'static str,
    /// The label of the button that closes.
    leave: &'static str,
    is_dangerous: bool,
    /// As for [`Dialog`].
    #[prop(default = "small")]
    size: &'static str,
    /// The latest refusal. One that names a field is shown by that field, and any other at the top.
    #[prop(optional)]
    rejected: RwSignal<Option<Rejected>>,
    /// Also called if the dialog was closed while the form was under way.
    on_accepted: impl Fn(Accepted) + Copy + Send + 'static,
    on_close: Callback<()>,
    children: Children,
) -> impl IntoView {
    let (lang, is_busy) = (Boot::here().lang, RwSignal::new(false));
    let submit = move |event: SubmitEvent| {
        event.prevent_default();
        if is_busy.get_untracked() {
            return;
        }
        is_busy.set(true);
        leptos::task::spawn_local(async move {
            match api::form::submit(event, lang).await {
                Ok(accepted) => on_accepted(accepted),
                Err(why) => {
                    if let Some(field) = &why.field {
                        focus_on(format!("dialog [name={field}]"));
                    }
                    rejected.try_set(Some(why));
                    is_busy.try_set(false);
                }
            }
        });
    };
    let problem = move || {
        let text = rejected.get().filter(|it| it.field.is_none())?.message;
        Some(view! { <div class="banner danger" role="alert" data-testid="form-errors"><Icon name="warn"/><div class="grow">{text}</div></div> }.into_any())
    };
    let class = if is_dangerous { "btn danger solid" } else { "btn primary" };
    view! {
        <Dialog title=title.to_owned() size=size on_close=on_close>
            <form class="dialog-form" method="post" action=format!("/ui/do/{action}") on:submit=submit>
                <FormFields fields=Vec::new()/>
                <div class="body">{problem}{children()}</div>
                <footer>
                    <span class="grow"></span>
                    <button type="button" class="btn scripted" data-testid="dialog-cancel" on:click=move |_| on_close.run(())>{leave}</button>
                    <button type="submit" class=class autofocus=true data-testid="dialog-confirm" aria-disabled=move || is_busy.get().then_some("true")>{title}</button>
                </footer>
            </form>
        </Dialog>
    }
}
