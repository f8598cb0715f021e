//! The form for the definition of an app or a job.

mod blur;
mod files;
mod input;
mod outlook;
mod rows;
mod secrets;

use kit::components::Icon;
use leptos::prelude::*;

use app_definition::{Field, Form, List, Place};
use apps_kit::i18n::FormWords;
use apps_kit::i18n::traffic::TrafficWords;
use apps_kit::json_editor::JsonLines;
use blur::Click;
use input::Input;
use rows::Rows;
pub(super) use secrets::NewSecrets;

use crate::strategy;

/// An error in the definition.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Issue {
    /// The form field, if there is one.
    pub(super) place: Option<Place>,
    /// The path in the JSON.
    pub(super) path: String,
    /// The message in the page's language.
    pub(super) text: String,
}

/// The state of the form while it is being filled in.
#[derive(Clone, Copy)]
pub(super) struct FormState {
    /// The current values.
    pub(super) form: RwSignal<Form>,
    /// Fields whose errors are shown.
    pub(super) flagged: RwSignal<Vec<Place>>,
    /// The errors to show.
    pub(super) issues: Memo<Vec<Issue>>,
    new_secrets: NewSecrets,
    click: StoredValue<Option<Click>>,
}

impl FormState {
    pub(super) fn new(
        form: RwSignal<Form>,
        flagged: RwSignal<Vec<Place>>,
        issues: Memo<Vec<Issue>>,
        new_secrets: NewSecrets,
    ) -> Self {
        Self { form, flagged, issues, new_secrets, click: StoredValue::new(None) }
    }

    /// Sets a field's value. If the new value fixes the field's error, the field is treated as untouched again. This
    /// keeps a new error from appearing while the user is still typing.
    fn put(self, place: Place, text: String) {
        self.form.update(|form| form.put(place, text));
        if self.flagged.with_untracked(|flagged| flagged.contains(&place))
            && !self.has_problem(place)
        {
            self.flagged.update(|flagged| flagged.retain(|other| *other != place));
        }
    }

    fn show_problem(self, place: Place) {
        // Closing the dialog also blurs the field, which calls this function. By then the form's signals
        // may have been disposed, so read them with a `try_` method.
        let is_flagged = self.flagged.try_with_untracked(|flagged| flagged.contains(&place));
        if is_flagged == Some(false) && self.has_problem(place) {
            self.flagged.update(|flagged| flagged.push(place));
        }
    }

    fn has_problem(self, place: Place) -> bool {
        self.form.with_untracked(|form| form.problems().iter().any(|(other, _)| *other == place))
    }
}

/// A section of the form.
struct Section {
    name: &'static str,
    title: &'static str,
    /// The section's fields, each with its width on a 12-column grid.
    fields: &'static [(Field, u8)],
    lists: &'static [List],
}

impl Section {
    fn has(&self, place: Place) -> bool {
        match place {
            Place::Field(field) => self.fields.iter().any(|(candidate, _)| *candidate == field),
            Place::Cell(list, ..) => self.lists.contains(&list),
        }
    }
}

const GENERAL: &[(Field, u8)] = &[
    (Field::Id, 12),
    (Field::Cpus, 3),
    (Field::Mem, 3),
    (Field::Disk, 3),
    (Field::Instances, 3),
    (Field::OnEveryAgent, 12),
    (Field::Cmd, 12),
];
const GENERAL_OF_JOB: &[(Field, u8)] =
    &[(Field::Id, 12), (Field::Cpus, 4), (Field::Mem, 4), (Field::Disk, 4), (Field::Cmd, 12)];
const RUNS: &[(Field, u8)] =
    &[(Field::After, 6), (Field::Overlap, 6), (Field::Retries, 6), (Field::Deadline, 6)];

/// The form's sections. They match the sections of the original Marathon form, in the same order. There are extra
/// sections for config files, secrets, and the schedule of a job.
fn sections(words: &FormWords, is_job: bool) -> Vec<Section> {
    let section = |name, title, fields, lists| Section { name, title, fields, lists };
    let mut all = vec![
        section("general", words.general, if is_job { GENERAL_OF_JOB } else { GENERAL }, &[]),
        section("schedule", words.schedule, RUNS, &[List::Schedules]),
        section(
            "container",
            words.docker,
            &[
                (Field::Image, 8),
                (Field::Network, 4),
                (Field::NetworkName, 12),
                (Field::ForcePull, 6),
                (Field::Privileged, 6),
            ],
            &[List::Parameters],
        ),
        section(
            "ports",
            words.ports,
            &[(Field::RequirePorts, 12)],
            &[List::Mappings, List::Definitions],
        ),
        section("env", words.environment, &[], &[List::Env]),
        section("labels", words.labels, &[], &[List::Labels]),
        section("health", words.health_checks, &[], &[List::Checks]),
        section(
            "volumes",
            words.volumes,
            &[],
            &[List::Named, List::Persistent, List::Volumes, List::External],
        ),
        section("files", words.config_files, &[], &[List::Files]),
        section("secrets", words.secrets, &[], &[List::Secrets]),
        section(
            "optional",
            words.optional,
            &[
                (Field::Constraints, 12),
                (Field::Roles, 4),
                (Field::User, 4),
                (Field::Executor, 4),
                (Field::MinimumHealthCapacity, 6),
                (Field::MaximumOverCapacity, 6),
            ],
            &[List::Fetch],
        ),
    ];
    all.retain(|it| it.name != if is_job { "health" } else { "schedule" });
    all
}

/// The form, with links to its sections on the left and the JSON on the right.
#[component]
pub(super) fn AppForm(
    form_state: FormState,
    /// The JSON definition that the form's current values produce.
    definition: Memo<String>,
    /// Whether the app exists, in which case its id cannot be changed.
    is_running: bool,
    /// That of an app which exists.
    strategy: Option<strategy::Draft>,
) -> impl IntoView {
    #[cfg(feature = "hydrate")]
    form_state.follow_clicks();
    let words = FormWords::here();
    let is_job = form_state.form.with_untracked(|it| it.is_job);
    let strategy_section = strategy.map(|draft| {
        let title = TrafficWords::here().strategy;
        view! {
            <fieldset class="form-sec" id="section-strategy" data-testid="form-section-strategy">
                <legend class="sr">{title}</legend><h3>{title}</h3><div class="strategy">{strategy::fields(draft)}</div>
            </fieldset>
        }
    });
    let shown = Memo::new(move |_| definition.with(|it| app_definition::masked(it)));
    let section = move |section: Section| {
        let fields = section.fields.iter().map(|(field, width)| {
            let is_read_only = is_running && *field == Field::Id;
            let has_focus = *field == if is_running { Field::Cpus } else { Field::Id };
            let place = Place::Field(*field);
            view! {
                <Input form_state=form_state place=place width=*width is_read_only=is_read_only has_focus=has_focus/>
            }
        });
        let lists =
            section.lists.iter().map(|list| view! { <Rows form_state=form_state list=*list/> });
        let (fields, lists) = (
            view! { <div class="grid">{fields.collect_view()}</div> }.into_any(),
            lists.collect_view().into_any(),
        );
        let content = if section.name == "schedule" { [lists, fields] } else { [fields, lists] };
        view! {
            <fieldset class="form-sec" id=format!("section-{}", section.name) data-testid=format!("form-section-{}", section.name)>
                <legend class="sr">{section.title}</legend>
                <h3>{section.title}</h3>
                {content}
            </fieldset>
        }
    };
    view! {
        <div class="cols edit">
            <Sections form_state=form_state is_job=is_job has_strategy=strategy.is_some()/>
            <div class="form">
                {sections(words, is_job).into_iter().map(section).collect_view()}
                {strategy_section}
                {apps_kit::images::choices()}
                <p class="fitline"><Icon name="info"/>{words.json_only}</p>
            </div>
            <aside class="aside" aria-label="JSON"><h3>"JSON"</h3><div class="code" tabindex="0" role="group" aria-label="JSON"><JsonLines text=shown/></div></aside>
        </div>
    }
}

/// Links to the sections. Each link shows the section's row count, and is marked if the section has errors.
#[component]
fn Sections(form_state: FormState, is_job: bool, has_strategy: bool) -> impl IntoView {
    let FormState { form, issues, .. } = form_state;
    let words = FormWords::here();
    let link = move |section: Section| {
        let (name, title, lists) = (section.name, section.title, section.lists);
        let count = Memo::new(move |_| {
            form.with(|form| {
                let shown = lists.iter().filter(|list| form.has(**list));
                shown.map(|list| form.keys(*list).len()).sum::<usize>()
            })
        });
        let has_errors = Memo::new(move |_| {
            let is_here = |issue: &Issue| issue.place.is_some_and(|place| section.has(place));
            issues.with(|issues| issues.iter().any(is_here))
        });
        let mark = move || has_errors.get().then(|| view! { <Icon name="warn"/> });
        let number = move || Some(count.get()).filter(|count| *count > 0);
        view! {
            <button type="button" class:bad=has_errors on:click=move |_| show(name)>
                {title}<span class="n">{number}</span>{mark}
            </button>
        }
    };
    view! {
        <nav class="sec-nav" aria-label=words.sections>
            {sections(words, is_job).into_iter().map(link).collect_view()}
            {has_strategy.then(|| view! { <button type="button" on:click=|_| show("strategy")>{TrafficWords::here().strategy}</button> })}
        </nav>
    }
}

/// Scrolls to a section and moves the focus there.
#[cfg(feature = "hydrate")]
fn show(section: &str) {
    if let Some(section) = document().get_element_by_id(&format!("section-{section}")) {
        section.scroll_into_view();
        kit::components::focus_on(format!(
            "#{} :is(input, select, textarea, button)",
            section.id()
        ));
    }
}

#[cfg(not(feature = "hydrate"))]
fn show(_section: &str) {}

#[cfg(all(test, feature = "ssr"))]
mod tests {
    use kit::boot::{Boot, ConsoleKind};

    use super::*;

    /// The form for a definition, as HTML.
    fn render(definition: &str) -> String {
        Owner::new().with(|| {
            provide_context(Boot::sample(ConsoleKind::Apps));
            let form = Form::read(definition).expect("the definition must be a JSON object");
            let form_state = FormState::new(
                RwSignal::new(form),
                RwSignal::new(Vec::new()),
                Memo::new(|_| Vec::new()),
                NewSecrets::default(),
            );
            let definition = definition.to_owned();
            let definition = Memo::new(move |_| definition.clone());
            view! { <AppForm form_state=form_state definition=definition is_running=false strategy=None/> }
                .to_html()
        })
    }

    #[test]
    fn a_section_without_rows_still_has_content_below_its_heading() {
        for mode in ["host", "container/bridge", "container"] {
            let form = render(&format!(
                r#"{{"portDefinitions": [], "networks": [{{"mode": "{mode}"}}]}}"#
            ));
            let sections = form.split("</fieldset>").filter(|part| part.contains("<fieldset"));
            let sections: Vec<_> = sections.collect();
            assert_eq!(sections.len(), 10);
            for section in sections {
                let (heading, content) = section.split_once("</h3>").unwrap();
                let mut texts = content.split('>').filter_map(|part| part.split('<').next());
                assert!(texts.any(|text| !text.trim().is_empty()), "{mode}: {heading}");
            }
            assert!(form.contains("Add Port"), "{mode}");
        }
    }

    #[test]
    fn a_job_has_a_schedule_and_nothing_that_only_apps_have() {
        let parts = ["section-schedule", "section-secrets", "section-health", "field-instances"];
        let has = |text| parts.map(|it| render(text).contains(it));
        assert_eq!(has(r#"{"task": {}}"#), [true, true, false, false]);
        assert_eq!(has("{}"), [false, true, true, true]);
    }

    #[test]
    fn a_value_is_veiled_in_its_field_and_hidden_in_the_json_beside_it() {
        let form = render(r#"{"env": {"STAGE": "test", "URL": "postgres://a:tiger@db"}}"#);
        assert_eq!(form.matches("data-veiled").count(), 2);
        assert!(!form.split_once("<aside").unwrap().1.contains("tiger"));
    }

    #[test]
    fn a_reference_to_a_secret_is_read_only() {
        let form = render(r#"{"env": {"STAGE": "test", "PASSWORD": {"secret": "db"}}}"#);
        assert_eq!(form.matches(" readonly").count(), 1);
        assert_eq!(form.matches("Refers to a secret").count(), 1);
    }
}
