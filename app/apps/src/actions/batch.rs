//! Dialogs that act on a group or on the selected apps. If a request fails, the dialog stays open and shows the error.

mod parts;

use console_data::{AppRow, AppsQuery, GroupRow, Read as _};
use kit::boot::{Boot, Lang};
use kit::components::{Dialog, FormFields, Modal, Toasts, focus_on};
use kit::lazy_dialog;
use leptos::ev::SubmitEvent;
use leptos::prelude::*;
use leptos_router::NavigateOptions;
use leptos_router::hooks::{use_location, use_navigate};

use super::announce;
use apps_kit::announce::done;
use apps_kit::api::Change;
use apps_kit::api::batch::{Batch, Down, Operation, Report};
use apps_kit::api::send;
use apps_kit::fit::WhereItFits;
use parts::{Buttons, Commands, Failures, Input, Subjects, title_and_question};
use volume_pages::DataOfDestroyed;

/// Renders the dialog that the URL names, if any.
#[component]
pub(crate) fn BatchDialogs(
    /// The query for the app list on the underlying page.
    list: Memo<AppsQuery>,
    /// The group being viewed and its listed subgroups.
    groups: Memo<Vec<GroupRow>>,
    /// The listed apps and pods.
    rows: Memo<Vec<AppRow>>,
    /// Called with the id of each app or group whose request was accepted.
    on_accepted: Callback<String>,
) -> impl IntoView {
    let close = Modal::here().closing();
    let search = use_location().search;
    let navigate = use_navigate();
    let requested = Memo::new(move |_| {
        let folder = list.get().group.unwrap_or_else(|| "/".to_owned());
        search.with(|search| Batch::from_query(search.trim_start_matches('?'), &folder))
    });
    let group = Memo::new(move |_| {
        let batch = requested.get()?;
        groups.with(|groups| groups.iter().find(|group| group.id == batch.group()).cloned())
    });
    // For an operation on an existing group, do not show the dialog until the group's data is available.
    let shown = Memo::new(move |_| {
        requested.get().filter(|Batch { operation, .. }| {
            operation.is_bulk() || *operation == Operation::NewGroup || group.with(Option::is_some)
        })
    });
    let finish = Callback::new(move |batch: Batch| {
        // Navigate only if this dialog is still open. The user may have left it while the requests were in flight.
        if requested
            .get_untracked()
            .is_some_and(|it| it.operation == batch.operation && it.subjects == batch.subjects)
        {
            // Only these two leave the page or its tab.
            if !matches!(batch.operation, Operation::NewGroup | Operation::DestroyGroup) {
                return close.run(());
            }
            let options =
                NavigateOptions { replace: true, scroll: false, ..NavigateOptions::default() };
            navigate(&batch.success_url(list.get_untracked()), options);
        }
    });
    move || {
        let mut batch = shown.get()?;
        rows.with_untracked(|rows| {
            let pods = rows.iter().filter(|row| row.is_pod && batch.subjects.contains(&row.id));
            batch.pods.extend(pods.map(|row| row.id.clone()));
        });
        let state = State::new(batch, on_accepted, finish);
        let props = BatchDialogProps { state, list, group, close };
        Some(lazy_dialog!(dialogs, BatchDialog(props: BatchDialogProps)))
    }
}

/// The state of an open dialog.
#[derive(Clone, Copy)]
struct State {
    lang: Lang,
    toasts: Toasts,
    operation: Operation,
    batch: StoredValue<Batch>,
    typed: RwSignal<String>,
    down: RwSignal<Down>,
    report: RwSignal<Report>,
    is_busy: RwSignal<bool>,
    on_accepted: Callback<String>,
    finish: Callback<Batch>,
}

impl State {
    fn new(batch: Batch, on_accepted: Callback<String>, finish: Callback<Batch>) -> Self {
        Self {
            lang: Boot::here().lang,
            toasts: Toasts::here(),
            operation: batch.operation,
            batch: StoredValue::new(batch),
            typed: RwSignal::new(String::new()),
            down: RwSignal::default(),
            report: RwSignal::new(Report::default()),
            is_busy: RwSignal::new(false),
            on_accepted,
            finish,
        }
    }

    fn changes(self) -> Result<Vec<(String, Change)>, String> {
        let batch = Batch { down: self.down.get(), ..self.batch.get_value() };
        batch.changes(self.lang, &self.typed.get())
    }

    /// Sends the remaining requests one at a time. Sending continues even if the dialog is closed.
    fn submit(self) {
        let Ok(mut changes) = untrack(|| self.changes()) else { return };
        if self.is_busy.get_untracked() {
            return;
        }
        self.is_busy.set(true);
        let (batch, mut report) = (self.batch.get_value(), self.report.get_untracked());
        let force = report.is_locked();
        changes.retain(|(subject, _)| report.is_due(subject));
        leptos::task::spawn_local(async move {
            for (subject, change) in changes {
                let notification = done(&change);
                let result = send(change, force).await;
                if let Ok(outcome) = &result {
                    self.on_accepted.try_run(subject.clone());
                    if !self.operation.is_bulk() {
                        announce(self.lang, self.toasts, &notification, outcome);
                    }
                }
                report.record(subject, result);
            }
            self.conclude(batch, report);
        });
    }

    fn conclude(self, batch: Batch, report: Report) {
        let text = report.text(self.lang, self.operation);
        if !report.has_failures() {
            if self.operation.is_bulk() {
                self.toasts.show(text, None);
            }
            self.finish.try_run(batch);
        } else if self.report.is_disposed() {
            self.toasts.show(text, None);
        } else {
            self.report.set(report);
            self.is_busy.set(false);
            focus_on("[data-testid=form-errors]");
        }
    }
}

#[component]
fn BatchDialog(
    state: State,
    list: Memo<AppsQuery>,
    group: Memo<Option<GroupRow>>,
    close: Callback<()>,
) -> impl IntoView {
    let (title, question) = title_and_question(state.operation);
    let url = format!("/ui/do/{}", state.operation.name());
    let mut fields = vec![("list".to_owned(), list.with_untracked(AppsQuery::to_query))];
    fields
        .extend(state.batch.get_value().subjects.into_iter().map(|id| ("subject".to_owned(), id)));
    fields.extend(state.batch.get_value().pods.into_iter().map(|id| ("pod".to_owned(), id)));
    let submit = move |event: SubmitEvent| {
        event.prevent_default();
        state.submit();
    };
    let subjects = Vec::from_iter(state.batch.get_value().subjects);
    let fates = match state.operation {
        Operation::DestroyApps => view! { <DataOfDestroyed within=subjects/> }.into_any(),
        Operation::DestroyGroup => {
            let attempts = Signal::derive(move || state.report.with(|it| it.refusals().count()));
            project_pages::fates(subjects.concat(), state.down, attempts)
        }
        _ => ().into_any(),
    };
    let scales = matches!(state.operation, Operation::ScaleGroup | Operation::ScaleApps);
    let changes =
        Signal::derive(move || state.changes().into_iter().flatten().map(|(_, it)| it).collect());
    view! {
        <Dialog title=title.to_owned() size="small" on_close=close>
            <form class="dialog-form batch" method="post" action=url on:submit=submit>
                <FormFields fields=fields/>
                <div class="body">
                    <Failures state=state/>
                    <p>{question}</p>
                    <Subjects state=state group=group/>
                    {fates}
                    <Input state=state/>
                    {scales.then(|| view! { <WhereItFits changes=changes/> })}
                    <Commands state=state/>
                </div>
                <Buttons state=state title=title close=close/>
            </form>
        </Dialog>
    }
}
