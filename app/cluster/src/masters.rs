//! The masters, `/ui/masters`.

use console_data::{Overview, OverviewQuery, Topic};
use kit::components::{Crumb, Crumbs, Masters, PageTitle};
use kit::live::{Live, live_page};
use leptos::prelude::*;

use crate::i18n::ClusterWords;

#[component]
pub fn MastersPage() -> impl IntoView {
    live_page(
        Memo::new(|_| ()),
        &[Topic::Leader, Topic::Metrics],
        |()| kit::read(OverviewQuery),
        page,
    )
}

fn page(live: Live<Overview>) -> AnyView {
    let words = ClusterWords::here();
    let (masters, server) = (live.pick(|it| it.masters.clone()), live.pick(|it| it.server.clone()));
    let note = move || {
        if masters.with(Vec::is_empty) {
            view! { <section class="panel empty"><h2>{server}</h2><p>{words.only_master}</p></section> }.into_any()
        } else {
            view! { <p class="muted">{words.elections}</p> }.into_any()
        }
    };
    view! {
        <PageTitle text=words.masters/>
        <div class="shell solo">
            <main class="main" id="main">
                <Crumbs steps=vec![Crumb::link(words.master, "/"), Crumb::here(words.masters)]/>
                <div class="page-head">
                    <h1>{words.masters}</h1>
                    <span class="grow"></span>
                    <a class="btn" href="/ui/manual/masters" rel="external">{words.about_masters}</a>
                </div>
                <Masters masters=masters leads=|master| master.leads_mesos is_open=true/>
                {note}
            </main>
        </div>
    }
    .into_any()
}
