//! Small dialogs for actions that take a single request: scale, restart, suspend, destroy, kill and roll back.

mod action;
mod autoscale;
mod batch;
mod preview;

use console_data::RollbackPreview;
use kit::api::FailedChange;
use kit::boot::Boot;
use kit::components::{Command, Dialog, FormFields, Icon, Modal, Toasts};
use kit::{format, lazy_dialog, viewer};
use leptos::html;
use leptos::prelude::*;
use leptos_router::NavigateOptions;
use leptos_router::hooks::{use_location, use_navigate};

use action::{Action, last_part};
use app_definition::MAX_INSTANCES;
use apps_kit::announce::{announce, done};
use apps_kit::api::Change;
use apps_kit::api::batch::parent_of;
use apps_kit::api::curl;
use apps_kit::api::scaling;
use apps_kit::api::send;
use apps_kit::fit::WhereItFits;
use apps_kit::i18n::AppWords;
use apps_kit::i18n::FormWords;
use apps_kit::i18n::phrases;
use apps_kit::i18n::timeline::TimelineWords;
use apps_kit::urls;
use preview::{Preview, allows};
use volume_pages::DataOfDestroyed;

pub(super) use action::Facts;
pub(super) use batch::BatchDialogs;

/// Renders the action dialog named in the URL, if any.
#[component]
pub(super) fn ActionDialogs(
    /// Id of the app that the page shows; if empty, the id is read from the URL.
    #[prop(into)]
    app: Signal<String>,
    /// Looks up the details that a dialog needs about an app or deployment.
    facts: Callback<String, Facts>,
    /// Preview of the rollback named in the URL, once loaded.
    #[prop(optional, into)]
    preview: Signal<Option<RollbackPreview>>,
) -> impl IntoView {
    let modal = Modal::here();
    let app_param = modal.value("app");
    let search = use_location().search;
    let subject = Memo::new(move |_| {
        let app_param = app_param.get();
        if app_param.is_empty() { app.get() } else { app_param }
    });
    let is_allowed = viewer::may_deploy_any();
    // Read the details of the app or deployment only once, when the dialog opens. Otherwise live updates would change
    // the dialog while it is open.
    let action = Memo::new(move |_| {
        let subject = subject.get();
        let mut facts = untrack(|| facts.run(subject.clone()));
        let autoscale = facts.autoscale.take();
        let Facts { is_pod, is_on_every_agent, .. } = facts;
        let action =
            search.with(|query| Action::from_query(query.trim_start_matches('?'), facts))?;
        (is_allowed && !subject.is_empty()).then_some((
            action,
            subject,
            is_pod,
            is_on_every_agent,
            autoscale,
        ))
    });
    move || {
        let (action, subject, is_pod, is_on_every_agent, autoscale) = action.get()?;
        let props = ActionDialogProps {
            action,
            subject,
            is_pod,
            is_on_every_agent,
            autoscale,
            close: modal.closing(),
            preview,
        };
        Some(lazy_dialog!(dialogs, ActionDialog(props: ActionDialogProps)))
    }
}

#[component]
fn ActionDialog(
    action: Action,
    /// Id of the app or the deployment.
    subject: String,
    is_pod: bool,
    is_on_every_agent: bool,
    autoscale: Option<serde_json::Value>,
    close: Callback<()>,
    preview: Signal<Option<RollbackPreview>>,
) -> impl IntoView {
    let words = AppWords::here();
    let boot = Boot::here();
    let lang = boot.lang;
    let toasts = Toasts::here();
    let navigate = use_navigate();
    let typed = RwSignal::new(match &action {
        Action::Scale(instances) => instances.to_string(),
        _ => String::new(),
    });
    let draft = match action {
        Action::Scale(instances) if !is_pod && !is_on_every_agent => {
            Some(autoscale::Draft::new(autoscale.as_ref(), instances))
        }
        _ => None,
    };
    let refused = RwSignal::new(None::<FailedChange>);
    let is_busy = RwSignal::new(false);
    let (is_rollback, is_scale) = (action.is_rollback(), matches!(action, Action::Scale(_)));
    let leaves_data = RwSignal::new(false);
    let change = {
        let (action, subject) = (action.clone(), subject.clone());
        Memo::new(move |_| {
            let mut change = typed.with(|typed| {
                let number = typed.trim().parse().ok();
                let ruled =
                    draft.and_then(|it| scaling::change(&subject, number, &|name| it.get(name)));
                ruled.or_else(|| action.change(&subject, is_pod, typed))
            });
            if let Some(Change::Restore { leaves_data: chosen, .. }) = &mut change {
                *chosen = leaves_data.get();
            }
            change.filter(|_| !is_rollback || allows(preview, leaves_data.get()))
        })
    };
    let is_locked = Memo::new(move |_| {
        refused
            .with(|refused| refused.as_ref().is_some_and(|refusal| !refusal.locked_by.is_empty()))
    });
    let submit = {
        move |event: leptos::ev::SubmitEvent| {
            event.prevent_default();
            let Some(change) = change.get_untracked().filter(|_| !is_busy.get_untracked()) else {
                return;
            };
            let force = is_locked.get_untracked();
            let navigate = navigate.clone();
            is_busy.set(true);
            leptos::task::spawn_local(async move {
                let notification = done(&change);
                let folder = match &change {
                    Change::Destroy { app, .. } => Some(urls::group(parent_of(app))),
                    _ => None,
                };
                let result = send(change, force).await;
                is_busy.try_set(false);
                match result {
                    Ok(outcome) => {
                        announce(lang, toasts, &notification, &outcome);
                        if let Some(folder) = folder {
                            navigate(&folder, NavigateOptions::default());
                        } else {
                            // Use `try_run` because the user may have left the page in the meantime, in which case the
                            // `close` callback has been disposed of.
                            close.try_run(());
                        }
                    }
                    Err(refusal) => {
                        refused.try_set(Some(refusal));
                    }
                }
            });
        }
    };
    let (title, forced, is_dangerous) =
        (action.title(lang), action.forced(lang), action.is_dangerous());
    let command = {
        let (action, subject, origin) = (action.clone(), subject.clone(), boot.origin);
        Signal::derive(move || {
            let previewed = change.get().or_else(|| match action {
                Action::Destroy => Some(Change::Destroy { app: subject.clone(), is_pod }),
                _ => None,
            });
            previewed.map(|change| curl(&origin, &change)).unwrap_or_default()
        })
    };
    let problem = move || {
        let refusal = refused.get()?;
        let text =
            if refusal.locked_by.is_empty() { refusal.reason() } else { words.locked.to_owned() };
        Some(view! {
            <div class="banner danger" role="alert" data-testid="form-errors"><Icon name="warn"/><div class="grow">{text}</div></div>
        })
    };
    let label = move || if is_locked.get() { forced } else { title };
    let is_red = move || is_dangerous || is_locked.get();
    let url = format!("/ui/do/{}", Modal::here().value("modal").get_untracked());
    // Never disable the submit button before JavaScript is running. Without JavaScript, nothing would enable the button
    // again, and the user could not submit the form.
    let has_script = RwSignal::new(false);
    Effect::new(move |_| has_script.set(true));
    let mut fields = vec![("subject".to_owned(), subject.clone())];
    fields.extend(is_pod.then(|| ("pod".to_owned(), subject.clone())));
    if let Action::Kill { tasks, .. } = &action {
        fields.extend(tasks.iter().map(|task| ("task".to_owned(), task.clone())));
    }
    if let Action::Restore(_, version) = &action {
        fields.push(("version".to_owned(), version.clone()));
    }
    let is_disabled = move || has_script.get() && (change.with(Option::is_none) || is_busy.get());
    view! {
        <Dialog title=title.to_owned() size="small" on_close=close>
            <form class="dialog-form" method="post" action=url on:submit=submit>
                <FormFields fields=fields/>
                <div class="body">
                    {problem}
                    <p>{action.question(lang, &subject)}</p>
                    {(is_scale && is_on_every_agent).then(|| view! { <p>{FormWords::of(lang).scale_per_agent}</p> })}
                    {(action == Action::Destroy).then(|| view! { <DataOfDestroyed within=vec![subject.clone()]/> })}
                    {is_rollback.then(|| view! { <Preview preview=preview leaves_data=leaves_data/> })}
                    <ActionInput action=action.clone() subject=subject.clone() typed=typed/>
                    {draft.map(autoscale::fields)}
                    {is_scale.then(|| view! { <WhereItFits changes=Signal::derive(move || change.get().into_iter().collect())/> })}
                    <details class="by-command">
                        <summary>{words.by_command}</summary>
                        <Command text=command/>
                    </details>
                </div>
                <footer>
                    <span class="grow"></span>
                    <button type="button" class="btn scripted" data-testid="dialog-cancel" on:click=move |_| close.run(())>{words.cancel}</button>
                    <button
                        type="submit"
                        class="btn"
                        class:primary=move || !is_red()
                        class:danger=is_red
                        class:solid=is_red
                        data-testid="dialog-confirm"
                        disabled=is_disabled
                    >
                        {label}
                    </button>
                </footer>
            </form>
        </Dialog>
    }
}

/// Renders and focuses the action's input field, if it has one.
#[component]
fn ActionInput(action: Action, subject: String, typed: RwSignal<String>) -> impl IntoView {
    let words = AppWords::here();
    let lang = Boot::here().lang;
    let input_ref = NodeRef::<html::Input>::new();
    #[cfg(feature = "hydrate")]
    Effect::new(move |_| {
        if let Some(input) = input_ref.get() {
            let _ = input.focus();
            // The next key must not replace what was typed before hydration.
            if input.value() == input.default_value() {
                input.select();
            }
        }
    });
    let label = match &action {
        Action::Scale(_) => words.instances.to_owned(),
        Action::Destroy => phrases::type_to_confirm(lang, last_part(&subject)),
        Action::Restore(..) if subject == "/" => {
            phrases::type_to_confirm(lang, TimelineWords::of(lang).everything)
        }
        Action::Kill { tasks, .. } => return task_list(tasks).into_any(),
        Action::Restart | Action::Suspend | Action::Rollback { .. } | Action::Restore(..) => {
            return ().into_any();
        }
    };
    let is_number = matches!(action, Action::Scale(_));
    let is_count = |text: &String| text.trim().parse().is_ok_and(|it: u32| it <= MAX_INSTANCES);
    let is_invalid = move || is_number && !typed.with(is_count);
    view! {
        <div class="field">
            <label for="dialog-input">{label}</label>
            <input
                node_ref=input_ref
                name="typed"
                id="dialog-input"
                class="in"
                data-testid="dialog-input"
                autofocus=true
                autocomplete="off"
                inputmode=if is_number { "numeric" } else { "text" }
                aria-invalid=move || is_invalid().then_some("true")
                prop:value=typed
                value=typed.get_untracked()
                on:input=move |event| typed.set(event_target_value(&event))
            />
            <span class="help">{move || is_invalid().then_some(words.scale_invalid)}</span>
        </div>
    }
    .into_any()
}

/// Lists the tasks that will be killed.
fn task_list(tasks: &[String]) -> impl IntoView + use<> {
    let rows = tasks.iter().map(|task| {
        view! { <li title=task.clone()>{format::short_task(task)}</li> }
    });
    view! { <ul class="mono killed" data-testid="killed">{rows.collect_view()}</ul> }
}
