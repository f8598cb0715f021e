//! The part of the dialog Destroy Group that says what happens to each app, job, domain, volume and secret.

use console_data::project::{Fates, FatesQuery, PartFate};
use kit::boot::Boot;
use kit::components::Icon;
use leptos::prelude::*;

use crate::i18n::{self as say, ProjectWords};
use apps_kit::api::batch::Down;

/// Keeps in `down` what the user has chosen, and the revision of what is listed. It looks again whenever `attempts` changes.
pub fn fates(group: String, down: RwSignal<Down>, attempts: Signal<usize>) -> AnyView {
    let (lang, words) = (Boot::here().lang, ProjectWords::here());
    let found = RwSignal::new(None::<Fates>);
    let with_volumes = Memo::new(move |_| down.with(|it| it.with_volumes));
    let prefix = format!("{group}/");
    Effect::new(move |_| {
        let (wanted, _) = (with_volumes.get(), attempts.get());
        let loading = kit::read(FatesQuery { group: group.clone(), with_volumes: wanted });
        leptos::task::spawn_local(async move {
            let loaded = loading.await;
            if with_volumes.try_get_untracked() == Some(wanted) {
                let fates = loaded.unwrap_or_else(|it| Fates {
                    refusal: Some(it.to_string()),
                    ..Fates::default()
                });
                down.write().revision.clone_from(&fates.revision);
                found.set(Some(fates));
            }
        });
    });
    let list = move || {
        // The general sentence stays if there is no script to ask.
        let Some(Fates { parts, keep_ms, refusal, .. }) = found.get() else {
            return view! { <p>{words.fates_in_general}</p> }.into_any();
        };
        let part = |(fate, ids): (PartFate, Vec<String>)| {
            let names = Vec::from_iter(ids.iter().map(|it| it.trim_prefix(&prefix))).join(", ");
            let (icon, goes) = match fate {
                PartFate::AppStops => ("app", true),
                PartFate::JobGoes => ("clock", true),
                PartFate::DomainGoes => ("globe", true),
                PartFate::DomainStays => ("globe", false),
                PartFate::VolumeGoes => ("volume", true),
                PartFate::VolumeStays | PartFate::VolumeIsShared => ("volume", false),
                PartFate::SecretGoes => ("role", true),
                PartFate::SecretStaysWithData | PartFate::SecretStays => ("role", false),
            };
            view! { <li class:goes=goes><Icon name=icon/><b>{names}</b><span>{say::fate(lang, fate, keep_ms)}</span></li> }
        };
        let refusal = refusal.map(|it| view! { <p class="banner danger" role="alert">{it}</p> });
        view! { {refusal}<ul>{parts.into_iter().map(part).collect_view()}</ul> }.into_any()
    };
    let has_choice = move || {
        let is_named = |it: &Fates| it.parts.iter().any(|(fate, _)| *fate == PartFate::VolumeStays);
        with_volumes.get() || found.with(|it| it.as_ref().is_none_or(is_named))
    };
    view! {
        <div class="destroyed" data-testid="data-fate">
            {list}
            <label class="check" hidden=move || !has_choice()>
                <input type="checkbox" name="volumes" value="true" data-testid="with-volumes" on:change=move |event| down.write().with_volumes = event_target_checked(&event)/>
                {words.delete_volumes}
            </label>
        </div>
    }
    .into_any()
}
