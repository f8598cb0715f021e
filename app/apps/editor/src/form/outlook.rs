//! What the schedule in the form means, while it is being typed.

use app_definition::{Form, List, Place};
use console_data::UpcomingRunsQuery;
use kit::boot::Boot;
use kit::components::zone_name;
use leptos::prelude::*;
use wire::jobs::Schedule;
use wording::say;
use wording::schedules::{doubt, doubt_of_zone, upcoming, words};

/// Columns of a row.
const CRON: usize = 0;
const TIME_ZONE: usize = 3;

/// Follows the row `key` of the schedules.
pub(super) fn outlook(form: RwSignal<Form>, key: u32) -> AnyView {
    let (lang, lines) = (Boot::here().lang, RwSignal::new(<[String; 3]>::default()));
    let text = move |column| {
        form.with(|it| it.text(Place::Cell(List::Schedules, key, column)).trim().to_owned())
    };
    let asked = Memo::new(move |_| [CRON, TIME_ZONE].map(text));
    Effect::new(move |_| {
        let now = asked.get();
        if now[0].is_empty() {
            return lines.set(Default::default());
        }
        leptos::task::spawn_local(async move {
            let [cron, timezone] = &now;
            let times = kit::read(UpcomingRunsQuery::new(cron, timezone)).await.ok().flatten();
            let schedule = Schedule { cron: Some(cron.clone()), ..Schedule::default() };
            let said = times.map(|it| {
                let runs = Vec::from_iter(it.iter().map(|it| unbroken(it)));
                let doubts = doubt(lang, cron).into_iter().chain(doubt_of_zone(lang, timezone));
                let doubt = Vec::from_iter(doubts).join(" ");
                let zone = if timezone.is_empty() { "UTC" } else { timezone };
                let meaning = format!("{} ({zone})", words(lang, &schedule));
                [meaning, upcoming(lang, &runs), doubt.replace('`', "\"")]
            });
            // Answers may overtake each other.
            if asked.try_get_untracked() == Some(now) {
                lines.set(said.unwrap_or_default());
            }
        });
    });
    let line = move |at: usize| move || lines.with(|it| it[at].clone());
    let own_zone = zone_name();
    let offer = move || {
        let zone = own_zone.get().filter(|it| {
            it != "UTC" && asked.with(|[cron, zone]| !cron.is_empty() && zone.is_empty())
        })?;
        let label = say!(lang, "Use your time zone, {zone}", "使用你的时区 {zone}");
        let choose =
            move |_| form.write().put(Place::Cell(List::Schedules, key, TIME_ZONE), zone.clone());
        Some(
            view! { <button type="button" class="btn sm" data-testid="use-zone" on:click=choose>{label}</button> },
        )
    };
    view! {
        <div class="field outlook" style="--c:12" aria-live="polite" data-testid="job-outlook">
            <strong>{line(0)}</strong><span class="help">{line(1)}</span><span class="help wrong">{line(2)}</span>{offer}
        </div>
    }
    .into_any()
}

/// "2030-01-31 02:30", with joiners that keep it on one line.
fn unbroken(time: &str) -> String {
    time.get(..16).unwrap_or(time).replace('T', "\u{a0}").replace('-', "-\u{2060}")
}
