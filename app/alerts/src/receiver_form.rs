//! The form that adds, changes and tests a receiver.
//!
//! A test leaves the form open. Without JavaScript, the answer to it is a page with the same form and what was typed.

use console_data::forms::{Accepted, Rejected};
use kit::boot::{Boot, Lang, Refused};
use kit::components::{Dialog, FormFields, Icon, focus_on};
use kit::i18n::ShellWords;
use leptos::ev::SubmitEvent;
use leptos::prelude::*;
use leptos_router::hooks::use_location;
use wire::alerts::{Kind, PAGE, Receiver};
use wire::attention::Severity;

use crate::fields::{Fields, pairs};
use crate::i18n::AlertWords;
use crate::{Form, page};

/// The state of one open form.
#[derive(Clone, Copy)]
struct Draft {
    fields: Fields,
    /// The answer to a test that has arrived.
    delivered: RwSignal<Option<String>>,
    /// What has been submitted, and is not answered yet.
    awaited: RwSignal<Option<Form>>,
}

impl Draft {
    fn new(values: Vec<(String, String)>) -> Self {
        let (delivered, awaited) = Default::default();
        Self { fields: Fields::new(values), delivered, awaited }
    }

    fn has(self, name: &str) -> bool {
        !self.fields.value(name).is_empty()
    }

    /// Whether it only tests a receiver as that is stored.
    fn is_bare(self) -> bool {
        self.has("existing") && !self.has("kind")
    }

    fn title(self) -> &'static str {
        match AlertWords::here() {
            words if self.is_bare() => words.test,
            words if self.has("existing") => words.edit_title,
            words => words.add,
        }
    }
}

/// What the inputs have at first. A new receiver links to the console as its user has reached it.
fn values(boot: &Boot, form: Form, receiver: Option<&Receiver>) -> Vec<(String, String)> {
    let Some(it) = receiver else {
        let language = boot.lang.tag();
        return pairs(&[
            ("severity", "warning"),
            ("language", language),
            ("console_url", &boot.origin),
        ]);
    };
    if form == Form::Test {
        return pairs(&[("existing", &it.name)]);
    }
    let ticked = |is_set| if is_set { "true" } else { "" };
    let severity = match it.severity {
        Severity::Critical => "critical",
        Severity::Warning => "warning",
        Severity::Notice => "notice",
    };
    pairs(&[
        ("existing", &it.name),
        ("kind", it.kind.name()),
        ("has_secret", ticked(it.has_secret)),
        ("has_ca", ticked(it.has_ca)),
        ("has_headers", ticked(!it.headers.is_empty())),
        ("from", it.from.as_deref().unwrap_or_default()),
        ("to", &it.to.join(", ")),
        ("groups", &it.groups.join(", ")),
        ("severity", severity),
        ("language", &it.language),
        ("logs", ticked(it.logs)),
        ("console_url", it.console_url.as_deref().unwrap_or_default()),
    ])
}

pub(crate) fn dialog(
    form: Form,
    receiver: Option<&Receiver>,
    close: Callback<()>,
    finish: Callback<&'static str>,
) -> AnyView {
    let (words, draft) = (ShellWords::here(), Draft::new(values(&Boot::here(), form, receiver)));
    let (size, text) =
        if draft.is_bare() { ("small", words.close) } else { ("receiver", words.cancel) };
    let leave = view! { <button type="button" class="btn scripted" data-testid="dialog-cancel" on:click=move |_| close.run(())>{text}</button> };
    let form = self::form(draft, leave.into_any(), finish);
    view! { <Dialog title=draft.title().to_owned() size=size on_close=close>{form}</Dialog> }
        .into_any()
}

/// The page that answers a test or a refusal without JavaScript; `None` if this is not one.
pub fn returned_form() -> Option<AnyView> {
    let path = use_location().pathname.get_untracked();
    Form::named(path.rsplit('/').next()?).filter(|it| matches!(it, Form::Set | Form::Test))?;
    let Boot { refused, accepted, .. } = Boot::here();
    let Refused { message, again } = refused?;
    let draft = Draft::new(again?);
    match accepted {
        Some(_) => draft.delivered.set(Some(message)),
        None => {
            let field = Some(draft.fields.value("fault")).filter(|it| !it.is_empty());
            draft.fields.rejected.set(Some(Rejected { message, field }));
        }
    }
    let leave = view! { <a class="btn" href=PAGE>{AlertWords::here().back}</a> };
    let finish = Callback::new(|_| drop(window().location().replace(PAGE)));
    let form = form(draft, leave.into_any(), finish);
    let content = view! { <section class="dialog receiver"><header><h1>{draft.title()}</h1></header>{form}</section> };
    Some(page::frame(draft.title(), vec![content.into_any()]))
}

fn action(form: Form) -> String {
    format!("/ui/do/{}", form.name())
}

fn form(draft: Draft, leave: AnyView, finish: Callback<&'static str>) -> AnyView {
    let (words, lang, is_bare) = (AlertWords::here(), Boot::here().lang, draft.is_bare());
    let main = if is_bare { Form::Test } else { Form::Set };
    let is_busy = move || draft.awaited.get().map(|_| "true");
    let test = (!is_bare).then(|| {
        view! { <button type="submit" class="btn" formaction=action(Form::Test) data-testid="send-test" aria-disabled=is_busy>{words.test}</button> }
    });
    let label = if draft.has("existing") && !is_bare { words.save } else { draft.title() };
    let on_submit = move |event: SubmitEvent| {
        let is_test = event.submitter().is_some_and(|it| it.has_attribute("formaction"));
        submit(draft, event, if is_test { Form::Test } else { main }, lang, finish);
    };
    view! {
        <form class="dialog-form receiver-form" method="post" action=action(main) on:submit=on_submit on:input=move |_| draft.delivered.set(None)>
            // Enter presses the first button, which would otherwise be that of the test.
            <button type="submit" hidden></button>
            <FormFields fields=Vec::new()/>
            <div class="body">{inputs(draft)}</div>
            <div class="answer" role="status" data-testid="answer">{move || answer(draft)}</div>
            <footer>
                {test}
                <span class="grow"></span>
                {leave}
                <button type="submit" class="btn primary" autofocus=is_bare data-testid="dialog-confirm" aria-disabled=is_busy>{label}</button>
            </footer>
        </form>
    }
    .into_any()
}

fn submit(
    draft: Draft,
    event: SubmitEvent,
    form: Form,
    lang: Lang,
    finish: Callback<&'static str>,
) {
    event.prevent_default();
    if draft.awaited.get_untracked().is_some() {
        return;
    }
    // `submit` sends to the form's action, whichever button was pressed.
    let _ = event_target::<web_sys::Element>(&event).set_attribute("action", &action(form));
    draft.awaited.set(Some(form));
    draft.delivered.set(None);
    draft.fields.rejected.set(None);
    leptos::task::spawn_local(async move {
        match kit::api::form::submit(event, lang).await {
            Ok(Accepted { notice, .. }) if form == Form::Test => {
                drop(draft.delivered.try_set(notice))
            }
            Ok(_) => drop(finish.try_run(AlertWords::of(lang).saved)),
            Err(why) => {
                if let Some(field) = &why.field {
                    focus_on(format!(".receiver-form [name={field}]"));
                }
                draft.fields.rejected.try_set(Some(why));
            }
        }
        draft.awaited.try_set(None);
    });
}

/// It stands beside the buttons, since the inputs may scroll.
fn answer(draft: Draft) -> Option<AnyView> {
    let problem = draft.fields.rejected.get().filter(|it| it.field.is_none());
    let (class, icon, text) = match (draft.awaited.get(), problem, draft.delivered.get()) {
        (Some(Form::Test), ..) => ("banner", "clock", AlertWords::here().testing.to_owned()),
        (_, Some(why), _) => ("banner danger", "warn", why.message),
        (_, None, delivered) => ("banner ok", "ok", delivered?),
    };
    Some(view! { <p class=class><Icon name=icon/><span class="grow">{text}</span></p> }.into_any())
}

fn inputs(draft: Draft) -> Vec<AnyView> {
    let (words, lang, fields) = (AlertWords::here(), Boot::here().lang, draft.fields);
    let mut all =
        Vec::from(["existing", "has_secret", "has_ca", "has_headers"].map(|it| fields.hidden(it)));
    let is_new = !draft.has("existing");
    all.push(match is_new {
        true => fields.text("name", words.name, words.name_hint),
        false => view! { <p><b>{fields.value("existing")}</b></p> }.into_any(),
    });
    if draft.is_bare() {
        return all;
    }
    let names = Kind::ALL.map(|it| (it.name(), wording::alerts::kind(lang, it)));
    let kinds = is_new.then_some(("", words.recognised)).into_iter();
    let kinds = Vec::from_iter(kinds.chain(names.iter().map(|(value, text)| (*value, &**text))));
    let hint = |is_stored, otherwise| if is_stored { words.keeps } else { otherwise };
    let securities = [("", words.by_port), ("tls", "TLS"), ("none", words.plain)];
    let severities =
        [("critical", words.critical), ("warning", words.warning), ("notice", words.notice)];
    let [has_secret, has_ca, has_headers] =
        ["has_secret", "has_ca", "has_headers"].map(|it| draft.has(it));
    all.extend([
        fields.select("kind", words.kind, &kinds),
        view! { <p class="muted" data-field="beat">{words.heartbeat}</p> }.into_any(),
        fields.text("address", words.address, hint(!is_new, words.address_hint)),
        fields.text("secret", words.secret, hint(has_secret, words.secret_hint)),
        has_secret.then(|| fields.check("drop_secret", words.drop_secret)).into_any(),
        fields.text(
            "server",
            words.server,
            if is_new { words.server_hint } else { words.server_keeps },
        ),
        fields.select("security", words.security, &securities),
        fields.text("user", words.user, ""),
        fields.text("password", words.password, hint(has_secret, "")),
        fields.text("from", words.from, words.from_hint),
        fields.text("to", words.to, words.to_hint),
        fields.select("severity", words.severity, &severities),
        fields.select("language", words.language, &[("en", "English"), ("zh-CN", "中文")]),
        fields.text("groups", words.groups, words.groups_hint),
        fields.check("logs", words.logs),
    ]);
    let more = vec![
        fields.text("console_url", words.console_url, words.console_url_hint),
        fields.lines("headers", words.headers, hint(has_headers, words.headers_hint)),
        has_headers.then(|| fields.check("drop_headers", words.drop_headers)).into_any(),
        fields.lines("ca", words.ca, hint(has_ca, words.ca_hint)),
        has_ca.then(|| fields.check("drop_ca", words.drop_ca)).into_any(),
    ];
    all.push(view! { <details><summary>{words.more}</summary>{more}</details> }.into_any());
    all
}
