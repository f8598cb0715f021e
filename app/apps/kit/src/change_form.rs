//! A small dialog whose form sends changes to Marathon, and shows why one was refused.

use std::pin::Pin;

use kit::boot::Boot;
use kit::components::{Dialog, FormFields, Icon, Modal, Toasts};
use leptos::ev::SubmitEvent;
use leptos::prelude::*;

use crate::announce::announce;
use crate::announce::done;
use crate::api::Change;
use crate::api::secrets;
use crate::api::send;
use crate::i18n::AppWords;

/// Sends files, and ends with what has been done, or with why it has not.
pub type Upload = Pin<Box<dyn Future<Output = Result<String, String>>>>;

#[component]
pub fn ChangeForm(
    action: &'static str,
    title: &'static str,
    /// Reads the form and returns the changes to make, in order, or a validation error.
    read: Callback<(), Result<Vec<Change>, &'static str>>,
    #[prop(optional)] is_dangerous: bool,
    /// Takes the place of `read` if it returns something.
    #[prop(optional)]
    upload: Option<Callback<(), Option<Upload>>>,
    children: Children,
) -> impl IntoView {
    let (lang, toasts, close) = (Boot::here().lang, Toasts::here(), Modal::here().closing());
    let (problem, is_busy) = (RwSignal::new(None::<String>), RwSignal::new(false));
    let submit = move |event: SubmitEvent| {
        event.prevent_default();
        if let Some(upload) = upload.and_then(|it| it.run(())) {
            if !std::mem::replace(&mut *is_busy.write(), true) {
                problem.set(None);
                leptos::task::spawn_local(async move {
                    match upload.await {
                        Ok(done) => {
                            toasts.show(done, None);
                            close.try_run(());
                        }
                        Err(why) => {
                            is_busy.try_set(false);
                            problem.try_set(Some(why));
                        }
                    }
                });
            }
            return;
        }
        let changes = match read.run(()) {
            Ok(_) if is_busy.get_untracked() => return,
            Ok(changes) => changes,
            Err(text) => return problem.set(Some(text.to_owned())),
        };
        is_busy.set(true);
        leptos::task::spawn_local(async move {
            for change in changes {
                let notification = done(&change);
                match send(change, false).await {
                    Ok(outcome) => announce(lang, toasts, &notification, &outcome),
                    Err(refusal) => {
                        is_busy.try_set(false);
                        problem.try_set(Some(secrets::explain(lang, &refusal)));
                        return;
                    }
                }
            }
            close.try_run(());
        });
    };
    let banner = move || {
        problem.get().map(|text| view! { <div class="banner danger" role="alert" data-testid="form-errors"><Icon name="warn"/><div class="grow">{text}</div></div> })
    };
    let class = if is_dangerous { "btn danger solid" } else { "btn primary" };
    view! {
        <Dialog title=title.to_owned() size="small" on_close=close>
            <form class="dialog-form" method="post" action=format!("/ui/do/{action}") on:submit=submit>
                <FormFields fields=Vec::new()/>
                <div class="body">{banner}{children()}</div>
                <footer>
                    <span class="grow"></span>
                    <button type="button" class="btn scripted" data-testid="dialog-cancel" on:click=move |_| close.run(())>{AppWords::here().cancel}</button>
                    <button type="submit" class=class data-testid="dialog-confirm">{title}</button>
                </footer>
            </form>
        </Dialog>
    }
    .into_any()
}
