//! The line in a dialog that says where a change fits, before it is sent. It never keeps the change from being sent.

use std::time::Duration;

use console_data::Fit;
use kit::api::FailedChange;
use kit::boot::{Boot, Lang, Now};
use kit::components::Icon;
use kit::i18n::ShellWords;
use kit::i18n::attention::volumes::may_leave;
use kit::i18n::forecast::gap;
use leptos::prelude::*;

use crate::api::Change;
use crate::api::fit::{Request, fit, request};
use crate::i18n::fit::sentences;

/// How long typing must pause before the server is asked.
pub const PAUSE: Duration = Duration::from_millis(250);

/// Follows `changes`, which are what the dialog would send now, and the cluster.
#[component]
pub fn WhereItFits(changes: Signal<Vec<Change>>) -> impl IntoView {
    let (lang, ticks) = (Boot::here().lang, Now::ticks());
    let wanted = Memo::new(move |_| changes.with(|changes| request(changes)));
    let answer = RwSignal::new(None::<(Request, Result<Fit, FailedChange>)>);
    Effect::new(move |_| {
        // Tracking alone would never compute the memo, which then follows nothing.
        ticks.get();
        let Some(request) = wanted.get() else { return answer.set(None) };
        let is_wanted = move |it: &Request| {
            wanted.try_with_untracked(|now| now.as_ref() == Some(it)) == Some(true)
        };
        let ask = async move {
            if is_wanted(&request) {
                let result = fit(&request).await;
                if is_wanted(&request) {
                    answer.try_set(Some((request, result)));
                }
            }
        };
        set_timeout(move || leptos::task::spawn_local(ask), PAUSE);
    });
    // The last answer stays, dimmed, so that the dialog does not jump with every key.
    let is_outdated = move || {
        wanted
            .with(|now| answer.with(|it| it.as_ref().is_some_and(|it| Some(&it.0) != now.as_ref())))
    };
    let result =
        Memo::new(move |_| answer.with(|it| it.as_ref().map(|(_, result)| result.clone())));
    view! {
        <div class="fit scripted" role="status" aria-busy=move || is_outdated().then_some("true") data-testid="fit">
            {move || result.with(|result| result.as_ref().map(|it| line(lang, it)))}
        </div>
    }
}

pub fn line(lang: Lang, result: &Result<Fit, FailedChange>) -> AnyView {
    let (tone, icon) = match result {
        Ok(fit) if fit.beyond.is_some() || fit.placed < fit.needed => ("is-warn", "warn"),
        Ok(fit) if fit.needed > 0 => ("is-ok", "ok"),
        Ok(_) => ("muted", "info"),
        Err(_) => ("muted refusal", "info"),
    };
    let (verdict, rest) = match result {
        Ok(fit) => sentences(lang, fit),
        // The usual words for that speak of a change, but none was sent.
        Err(FailedChange { status: 0, .. }) => {
            (ShellWords::of(lang).offline.to_owned(), Vec::new())
        }
        Err(failure) => (failure.reason(), Vec::new()),
    };
    let rest = rest.into_iter().map(|text| view! { {gap(lang)}<span>{text}</span> }).collect_view();
    let movable = result.as_ref().ok().and_then(|it| it.movable.as_deref());
    let warning = movable.map(|path| view! { <br/><span class="is-warn" data-testid="movable">{may_leave(lang, path)}</span> });
    let kept = result.as_ref().ok().and_then(|it| it.kept.as_ref()).map(|(owner, id)| {
        let text = kit::say!(lang, "It starts empty, although data of {owner} is kept. Afterwards you can give it that data.", "{owner} 的数据仍被保留，但应用将以空卷启动。之后可以把这些数据交给它。");
        view! { <br/><a class="is-warn" data-testid="kept-data" target="_blank" href=format!("/ui/volumes?q={id}")>{text}</a> }
    });
    view! { <span class=tone><Icon name=icon/></span><p><b class=tone>{verdict}</b>{rest}{warning}{kept}</p> }
        .into_any()
}
