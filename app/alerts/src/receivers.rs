//! "Who is told": the receivers with their states. Only operators see it.

use kit::components::Icon;
use kit::say;
use leptos::prelude::*;
use wire::alerts::{Kind, Receiver};

use crate::clock::Clock;
use crate::i18n::{self, AlertWords};
use crate::page::Page;
use crate::{Form, dialog};

pub(crate) fn panel(page: Page) -> AnyView {
    let (words, receivers) = (AlertWords::here(), page.live.pick(|it| it.receivers.clone()));
    let view = move || {
        let (all, clock) = (receivers.get()?, page.clock.get());
        // A heartbeat gets no alerts.
        let is_silent = all.iter().all(|it| it.kind == Kind::Heartbeat);
        let silence = is_silent.then(|| {
            view! { <p class="banner warn" data-testid="nobody-is-told"><Icon name="warn"/><span class="grow">{words.no_receivers}</span></p> }
        });
        let class = if is_silent { "btn sm primary" } else { "btn sm" };
        let add = dialog::opener(Form::Set, String::new(), class, words.add.to_owned(), "");
        Some(view! {
            <section class="panel" data-testid="receivers">
                <div class="panel-head"><h2>{words.receivers}</h2><span class="grow"></span>{add}</div>
                {silence}
                <ul class="told">{all.iter().map(|it| row(clock, it)).collect_view()}</ul>
            </section>
        })
    };
    view.into_any()
}

fn row(clock: Clock, receiver: &Receiver) -> AnyView {
    let (words, lang, name) = (AlertWords::here(), clock.lang, &receiver.name);
    let (class, icon, state) =
        match (&receiver.problem, receiver.delivered_ms.map(|it| clock.at(it))) {
            (Some(problem), _) => {
                let failing = words.failing;
                ("is-danger", "bad", say!(lang, "{failing}: {problem}", "{failing}：{problem}"))
            }
            (None, Some(time)) => {
                ("is-ok", "ok", say!(lang, "Delivered at {time}", "{time} 已送达"))
            }
            (None, None) => ("muted", "dash", words.unused.to_owned()),
        };
    let place = if receiver.to.is_empty() {
        receiver.host.clone()
    } else {
        i18n::listed(lang, &receiver.to)
    };
    let links = [
        (Form::Test, words.test.to_owned()),
        (Form::Set, format!("{}…", words.edit)),
        (Form::Remove, format!("{}…", words.remove)),
    ];
    let links = links.map(|(form, text)| dialog::opener(form, name.clone(), "btn sm", text, name));
    view! {
        <li data-testid="receiver">
            <h3>{name.clone()}" "<span class="label">{wording::alerts::kind(lang, receiver.kind)}</span></h3>
            <p>{format!("{} · {place}", i18n::interest(lang, receiver))}</p>
            <span class=format!("status {class}")><Icon name=icon/>{state}</span>
            <div class="row">{Vec::from(links)}</div>
        </li>
    }
    .into_any()
}
