//! The list of domains.

use apps_kit::urls;
use console_data::domains::{Answers, DomainRow};
use kit::boot::Boot;
use kit::components::{ListLinks, Pager, Status, Tone};
use kit::format;
use kit::i18n::ShellWords;
use kit::live::Rows;
use leptos::prelude::*;
use wire::domains::checks::{CertificateCheck, Leg};
use wording::domains as say;

use crate::i18n::{self, DomainWords};
use crate::page::{Page, href};
use crate::way::tone;

pub(crate) fn panel(page: Page) -> AnyView {
    let words = DomainWords::here();
    let (rows, numbers) =
        (page.live.pick(|it| it.page.rows.clone()), page.live.pick(|it| it.page.numbers()));
    let excuse = page.live.pick(move |it| {
        it.page.rows.is_empty().then_some(if it.page.total == 0 {
            words.none
        } else {
            words.none_found
        })
    });
    let none = move || {
        excuse.get().map(|title| view! { <div class="empty" data-testid="empty"><h2>{title}</h2><p>{words.about}</p></div> })
    };
    let pager = move || {
        numbers.with(|it| it.pages > 1).then(|| view! { <div class="panel-foot"><span></span><Pager links=ListLinks::here("") numbers=numbers/></div> })
    };
    let key = |row: &DomainRow| format!("{} {} {}", row.name, row.app, row.source as u8);
    view! {
        <section class="panel">
            <div class="scroll">
                <table class="tbl to-cards listing" data-testid="table-domains">
                    <caption class="sr">{ShellWords::here().domains}</caption>
                    <thead>
                        <tr>
                            <th scope="col">{words.domain}</th>
                            <th scope="col">{words.leads_to}</th>
                            <th scope="col">"HTTPS"</th>
                            <th scope="col" class="num" title=words.lately>{words.rate}</th>
                            <th scope="col" class="num" title=words.lately>{words.errors}</th>
                        </tr>
                    </thead>
                    <tbody><Rows rows=rows key=key cells=move |row| cells(page, row)/></tbody>
                </table>
            </div>
            {none}
            {pager}
        </section>
    }
    .into_any()
}

fn cells(page: Page, row: Memo<DomainRow>) -> AnyView {
    let (words, lang) = (DomainWords::here(), Boot::here().lang);
    let DomainRow { name, app, .. } = row.get_untracked();
    let (own, link, list) = (name.clone(), name.clone(), ListLinks::here("").query());
    let current = move || {
        page.shown.with(|it| it.as_ref().is_some_and(|it| it.name == own)).then_some("true")
    };
    let obstacle = move || {
        let text = row.with(|it| say::obstacle(lang, &it.checks))?;
        Some(
            view! { <span class="sub" data-testid="obstacle"><Status tone=Tone::DANGER word=text/></span> },
        )
    };
    let origin = move || {
        let CertificateCheck::Present { source, .. } = row.with(|it| it.checks.certificate.clone())
        else {
            return None;
        };
        Some(view! { <span class="sub">{say::origin(lang, source)}</span> })
    };
    let https = Signal::derive(move || row.with(|it| say::https(lang, &it.checks.certificate)));
    let https_tone =
        Signal::derive(move || row.with(|it| tone(it.checks.verdict(Leg::Certificate))));
    let figure = move |show: fn(Answers) -> String| {
        move || match row.with(|it| it.answers).filter(|it| it.requests > 0) {
            Some(answers) => show(answers).into_any(),
            None => view! { <span class="muted">"-"</span> }.into_any(),
        }
    };
    let rate = figure(|it| format::number((it.requests as f64 / 3.0).ceil() / 100.0));
    let errors = figure(|it| {
        format!(
            "{} %",
            format::number((f64::from(it.errors) * 1_000.0 / it.requests as f64).round() / 10.0)
        )
    });
    view! {
        <td class="head"><a class="name" href=move || href(list, &link) aria-current=current>{name}</a>{obstacle}</td>
        <td data-l=words.leads_to><div><a href=urls::app(&app)>{app.clone()}</a><span class="sub">{move || row.with(|it| i18n::port_and_instances(lang, it))}</span></div></td>
        <td data-l="HTTPS" data-testid="cell-https"><div><Status tone=https_tone word=https/>{origin}</div></td>
        <td class="num" data-l=words.rate data-testid="cell-rate">{rate}</td>
        <td class="num" data-l=words.errors>{errors}</td>
    }
    .into_any()
}
