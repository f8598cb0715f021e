//! The fields of the maintenance dialogs. Users select machines from a list, because a mistyped name would match no
//! agent.

use console_data::{MachineName, MaintenancePlan, Zone};
use kit::boot::{Boot, Now};
use kit::components::Modal;
use kit::format;
use leptos::prelude::*;

use crate::dialog::{Action, dialogs, input};
use crate::i18n::switches::{self, SwitchWords};

const HOUR: u64 = 3_600_000;

/// The dialogs of the maintenance page. The URL identifies the machine that a dialog applies to.
pub(super) fn forms(plan: Memo<MaintenancePlan>, zone: Memo<Zone>) -> AnyView {
    let actions = &[Action::AddWindow, Action::CancelWindow, Action::TakeDown, Action::BringUp];
    let fields = move |action, subject: String| {
        let subject = MachineName::from_key(&subject);
        match action {
            Action::AddWindow => Some(new_window(&plan.get(), subject.as_ref(), zone.get())),
            _ => same_window(&plan.get(), action, &subject?, zone.get()),
        }
    };
    // The fields are rendered only once, so they wait for the machines of the subject's window.
    let subject = Modal::here().value("subject");
    let is_loaded = Memo::new(move |_| plan.with(|plan| plan.subject == subject.get()));
    (move || is_loaded.get().then(|| dialogs(actions, fields))).into_any()
}

fn new_window(plan: &MaintenancePlan, subject: Option<&MachineName>, zone: Zone) -> AnyView {
    let (words, now) = (SwitchWords::here(), Now::here().get_untracked());
    let tomorrow = format::iso((zone.local(now) / HOUR + 24) * HOUR)[..16].to_owned();
    let others = plan.unscheduled.iter().filter(|name| Some(*name) != subject);
    let boxes = subject.into_iter().chain(others).map(|name| checkbox(name, Some(name) == subject));
    (
        input(
            "start",
            "datetime-local",
            words.start,
            tomorrow,
            &switches::time_zone(Boot::here().lang, now, zone),
        ),
        view! { <input type="hidden" name="zone" value=zone.minutes_east().to_string()/> },
        input("hours", "number", words.hours, "2".to_owned(), words.hours_hint),
        machines(boxes.collect()),
        plan.has_more.then(|| view! { <p class="muted">{words.more_machines}</p> }),
    )
        .into_any()
}

/// Lists the machines that share a maintenance window with `subject`. Machines other than `subject` are preselected
/// only if the action cancels the window.
fn same_window(
    plan: &MaintenancePlan,
    action: Action,
    subject: &MachineName,
    zone: Zone,
) -> Option<AnyView> {
    let window = plan.same_window.iter().find(|row| row.name == *subject)?.window;
    let is_down = action == Action::BringUp;
    let rows = plan.same_window.iter().filter(|row| row.is_down == is_down);
    let boxes =
        rows.map(|row| checkbox(&row.name, action == Action::CancelWindow || row.name == *subject));
    let period = switches::period(Boot::here().lang, window, zone);
    Some((view! { <b>{period}</b> }, machines(boxes.collect())).into_any())
}

fn machines(boxes: Vec<AnyView>) -> AnyView {
    let words = SwitchWords::here();
    let nothing = boxes.is_empty().then_some(words.no_machines);
    view! {
        <fieldset class="field">
            <legend class="lbl">{words.machines}</legend>
            <div class="machine-choices">{boxes}{nothing}</div>
        </fieldset>
    }
    .into_any()
}

fn checkbox(name: &MachineName, is_checked: bool) -> AnyView {
    view! {
        <label class="check">
            <input type="checkbox" name="machine" value=name.key() checked=is_checked/>
            {name.label().to_owned()}
            <span class="muted mono">{name.detail().to_owned()}</span>
        </label>
    }
    .into_any()
}
