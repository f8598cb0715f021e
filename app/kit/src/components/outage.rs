//! The notices of a page that is cut off: its master does not answer, or too few masters run.

use console_data::{Quorum, Voter};
use leptos::prelude::*;
use leptos_router::hooks::use_location;

use crate::boot::Boot;
use crate::components::{Icon, Toasts};
use crate::i18n::masters::{self, MasterWords};
use crate::live::Stream;

/// Says why the page is out of date. The style sheet takes the colours out of the page below the notice.
#[component]
pub(super) fn OutageNotice() -> impl IntoView {
    let stream = Stream::here();
    let is_lost = Memo::new(move |_| stream.lost_for.with(Option::is_some));
    let (toasts, words) = (Toasts::here(), MasterWords::here());
    Effect::new(move |was_cut_off: Option<bool>| {
        let is_cut_off = is_lost.get() || stream.quorum.with(Quorum::is_lost);
        if was_cut_off == Some(true) && !is_cut_off {
            toasts.show(words.reconnected.to_owned(), None);
        }
        is_cut_off
    });
    move || {
        if is_lost.get() {
            Some(no_answer(stream))
        } else {
            stream.quorum.with(|quorum| quorum.is_lost().then(|| no_quorum(quorum)))
        }
    }
}

fn no_answer(stream: Stream) -> AnyView {
    let (Boot { lang, origin: own, masters, .. }, location) = (Boot::here(), use_location());
    let words = MasterWords::of(lang);
    let link = |origin: String| {
        let name = origin.rsplit('/').next().unwrap_or_default().to_owned();
        let href = move || format!("{origin}{}?{}", location.pathname.get(), location.search.get());
        view! { <a class="btn sm" href=href rel="external">{name}</a> }
    };
    let links: Vec<_> = masters.into_iter().filter(|origin| *origin != own).map(link).collect();
    let advice = (!links.is_empty()).then_some(words.other_masters);
    let age = move || masters::age(lang, stream.lost_for.get().unwrap_or_default());
    view! {
        <div class="strip danger with-action outage" data-testid="no-answer">
            <Icon name="warn"/>
            // The age is outside the alert, which would otherwise be read aloud every second.
            <span><b role="alert">{words.no_answer}</b>" "{age}" "{advice}</span>
            {links}
        </div>
    }
    .into_any()
}

fn no_quorum(quorum: &Quorum) -> AnyView {
    let (words, lang) = (MasterWords::here(), Boot::here().lang);
    let row = |voter: &Voter| {
        let (class, state) =
            if voter.answers { ("badge ok", words.runs) } else { ("badge warn", words.silent) };
        let (host, number) = (voter.host.clone(), format!(" #{}", voter.id));
        view! { <tr><th scope="row">{host}<span class="muted">{number}</span></th><td><span class=class>{state}</span></td></tr> }
    };
    let (count, rows) =
        (masters::too_few(lang, quorum), quorum.voters.iter().map(row).collect::<Vec<_>>());
    view! {
        <div class="strip danger outage" data-testid="no-quorum">
            <Icon name="warn"/>
            <div>
                <p role="alert"><b>{count}</b>" "{words.no_quorum_effect}</p>
                <table><caption class="sr">{words.masters}</caption><tbody>{rows}</tbody></table>
                <p>{words.no_quorum_cure}</p>
            </div>
        </div>
    }
    .into_any()
}
