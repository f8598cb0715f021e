//! What the schedule in the form means, while it is being typed.

use kit::boot::Boot;
use kit::components::dialog_field;
use leptos::prelude::*;
use wire::jobs::Schedule;
use wording::schedules::{doubt, doubt_of_zone, upcoming, words};

/// `typed` fires after each change to an input.
pub(super) fn outlook(typed: Trigger) -> AnyView {
    let (lang, lines) = (Boot::here().lang, RwSignal::new(<[String; 3]>::default()));
    let asked = StoredValue::new(<[String; 2]>::default());
    Effect::new(move |_| {
        typed.track();
        let now = ["cron", "timezone"].map(|it| dialog_field(it).trim().to_owned());
        if asked.get_value() == now {
            return;
        }
        asked.set_value(now.clone());
        leptos::task::spawn_local(async move {
            let [cron, timezone] = &now;
            let times = apps_common::api::upcoming_runs(cron, timezone).await.ok().flatten();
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
            if asked.try_get_value() == Some(now) {
                lines.set(said.unwrap_or_default());
            }
        });
    });
    let line = move |at: usize| move || lines.with(|it| it[at].clone());
    view! {
        <div class="field outlook" style="--c:12" aria-live="polite" data-testid="job-outlook">
            <strong>{line(0)}</strong><span class="help">{line(1)}</span><span class="help wrong">{line(2)}</span>
        </div>
    }
    .into_any()
}

/// "2030-01-31 02:30", with joiners that keep it on one line.
fn unbroken(time: &str) -> String {
    time.get(..16).unwrap_or(time).replace('T', "\u{a0}").replace('-', "-\u{2060}")
}
