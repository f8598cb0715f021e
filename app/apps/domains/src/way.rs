//! The way of a request to one domain, leg by leg, and what mends a broken leg.

use apps_kit::urls;
use console_data::domains::{DomainRow, Record};
use kit::boot::Boot;
use kit::components::{Command, CopyButton, Icon, Modal, Tone};
use kit::viewer;
use leptos::prelude::*;
use wire::certificates::Source as Origin;
use wire::domains::checks::{CertificateCheck, Checks, Leg, NameCheck, Verdict};
use wire::domains::{Https, Source};
use wording::domains as say;

use crate::Form;
use crate::dialog::opener;
use crate::i18n::{self, DomainWords};
use crate::page::Page;

pub(crate) fn tone(verdict: Verdict) -> Tone {
    match verdict {
        Verdict::Good => Tone::OK,
        Verdict::Skipped => Tone::NEUTRAL,
        Verdict::Pending => Tone { icon: "clock", ..Tone::NEUTRAL },
        Verdict::Warning => Tone { icon: "warn", ..Tone::WARN },
        Verdict::Broken => Tone::DANGER,
    }
}

/// Names the balancers that have fallen silent, or leads to a first one.
pub(crate) fn no_balancer(page: Page) -> AnyView {
    let (words, is_missing) = (DomainWords::here(), page.live.pick(|it| it.balancers.is_empty()));
    let silent = page.live.pick(|it| it.silent.join(", "));
    let ways = move || {
        if !viewer::may_operate() {
            return view! { <p>{words.ask_for_balancer}</p> }.into_any();
        }
        let by_hand = format!(
            "ekiden lb --marathon={} --ip=:: --cluster_secret_file=cluster_secret",
            Boot::here().origin
        );
        view! {
            <p>{words.on_founder}</p>
            <Command text="apt install haproxy && ekiden init --lb".to_owned()/>
            <details>
                <summary>{words.other_ways}</summary>
                <p>{words.on_joined}</p>
                <p>{words.on_local}</p>
                <p>{words.by_hand}</p>
                <Command text=by_hand/>
            </details>
        }
        .into_any()
    };
    let panel = move || {
        if let Some(names) = Some(silent.get()).filter(|it| !it.is_empty()) {
            return view! { <p class="banner danger" data-testid="silent-balancers"><Icon name="bad"/><span>{words.silent}" "<b>{names}</b></span></p> }.into_any();
        }
        is_missing.get().then(|| view! {
            <section class="banner warn no-balancer" data-testid="no-balancer">
                <Icon name="warn"/>
                <div class="grow"><p><b>{words.no_balancer}</b>" "{words.no_balancer_text}</p>{ways()}</div>
            </section>
        }).into_any()
    };
    panel.into_any()
}

pub(crate) fn panel(page: Page) -> AnyView {
    let words = DomainWords::here();
    // Its traffic changes all the time, and would take the focus from the links.
    let row = Memo::new(move |_| {
        page.shown.get().map(|it| DomainRow { traffic: None, answers: None, ..it })
    });
    let (exists, wanted) =
        (Memo::new(move |_| row.with(Option::is_some)), Modal::here().value("domain"));
    let part = move |of: fn(&DomainRow) -> AnyView| move || row.with(|it| it.as_ref().map(of));
    let panel = move || {
        if !exists.get() {
            let is_asked = wanted.with(|it| !it.is_empty());
            return is_asked
                .then(|| view! { <p class="banner" role="status">{words.missing}</p> })
                .into_any();
        }
        view! {
            <section class="panel" id="way" tabindex="-1" data-testid="way">
                <div class="panel-head">
                    {part(title)}
                    <span class="grow"></span>
                    {part(actions)}
                    <button type="button" class="btn sm scripted" data-testid="check-again" on:click=move |_| page.check_again()><Icon name="refresh"/>{words.check_again}</button>
                </div>
                <ol class="way" aria-label=words.way>{part(|it| Vec::from(Leg::ALL.map(|at| leg(&it.checks, at))).into_any())}</ol>
                {part(records)}
                {part(certificate)}
                {part(crate::route::summary)}
                {part(source)}
            </section>
        }
        .into_any()
    };
    panel.into_any()
}

fn title(row: &DomainRow) -> AnyView {
    let link = row.url.clone().map(|url| {
        let text = url.clone();
        view! { <a class="mono" href=url target="_blank" rel="external noopener" data-testid="domain-url">{text}</a> }
    });
    view! { <h2>{row.name.clone()}</h2>{link} }.into_any()
}

fn may_change(row: &DomainRow) -> bool {
    row.source == Source::Added && row.alias_of.is_none() && viewer::may_deploy(&row.app)
}

fn actions(row: &DomainRow) -> AnyView {
    let words = DomainWords::here();
    let all = [(Form::Change, words.change_open), (Form::Remove, words.remove_open)];
    let all = all.into_iter().filter(|_| may_change(row));
    Vec::from_iter(all.map(|(form, text)| opener(form, row.name.clone(), "btn sm", text)))
        .into_any()
}

fn leg(checks: &Checks, leg: Leg) -> AnyView {
    let (lang, verdict) = (Boot::here().lang, checks.verdict(leg));
    let Tone { class, icon } = tone(verdict);
    view! {
        <li class=class data-testid=format!("leg-{}", leg.name())>
            <h3><Icon name=icon/>{say::title(lang, leg)}<span class="sr">": "{DomainWords::here().verdict(verdict)}</span></h3>
            <p>{say::finding(lang, checks, leg)}</p>
        </li>
    }
    .into_any()
}

fn hint(text: AnyView, buttons: Vec<AnyView>) -> AnyView {
    view! { <div class="advice" data-testid="domain-hint"><Icon name="info"/><p>{text}</p>{buttons}</div> }.into_any()
}

fn records(row: &DomainRow) -> AnyView {
    let words = DomainWords::here();
    if !matches!(row.checks.name, NameCheck::Unknown | NameCheck::Elsewhere { .. })
        || row.records.is_empty()
    {
        return ().into_any();
    }
    let host = row.name.split([':', '/']).next().unwrap_or_default();
    let record = |Record { address, balancer }: &Record| {
        let (kind, value) = (if address.is_ipv4() { "A" } else { "AAAA" }, address.to_string());
        view! {
            <tr>
                <td class="mono" data-l=words.record_type>{kind}</td>
                <td class="mono" data-l=words.record_name>{host.to_owned()}</td>
                <td data-l=words.record_value><span class="mono">{value.clone()}</span><CopyButton text=value label=words.copy_address/></td>
                <td data-l=words.balancer>{balancer.clone().unwrap_or_else(|| words.public_address.to_owned())}</td>
            </tr>
        }
    };
    let skip =
        may_change(row).then(|| opener(Form::Change, row.name.clone(), "btn sm", words.skip_open));
    let public = viewer::may_operate()
        .then(|| opener(Form::Settings, String::new(), "btn sm", words.public_open));
    let heads = [words.record_type, words.record_name, words.record_value, words.balancer];
    view! {
        {hint(view! { <b>{words.set_records}</b>" "{words.or_proxy} }.into_any(), public.into_iter().chain(skip).collect())}
        <table class="tbl to-cards records" data-testid="records">
            <caption class="sr">{words.set_records}</caption>
            <thead><tr>{Vec::from(heads.map(|it| view! { <th scope="col">{it}</th> }))}</tr></thead>
            <tbody>{row.records.iter().map(record).collect_view()}</tbody>
        </table>
    }
    .into_any()
}

fn certificate(row: &DomainRow) -> AnyView {
    let (words, boot) = (DomainWords::here(), Boot::here());
    let open = |form, text| {
        (form == Form::Change || viewer::may_operate())
            .then(|| opener(form, row.name.clone(), "btn sm", text))
    };
    let change = |text| open(Form::Change, text).filter(|_| may_change(row));
    let (upload, set_up) =
        (|| open(Form::Upload, words.upload_open), || open(Form::Settings, words.order_open));
    let failure = |error: &str| view! { <samp>{error.to_owned()}</samp> }.into_any();
    let (text, buttons) = match &row.checks.certificate {
        CertificateCheck::Off if row.source == Source::Label => {
            (words.no_https.into_any(), [set_up(), upload()])
        }
        CertificateCheck::Off => (words.no_https.into_any(), [change(words.turn_on_open), None]),
        CertificateCheck::NoAuthority => (words.needs_authority.into_any(), [set_up(), upload()]),
        CertificateCheck::NotUploaded => (words.needs_upload.into_any(), [upload(), None]),
        CertificateCheck::Failed { error, next_ms } => {
            let next = i18n::next_order(boot.lang, *next_ms);
            (
                view! { <b>{next}</b>" "{failure(error)} }.into_any(),
                [open(Form::Order, words.again_open), open(Form::Settings, words.authority_open)],
            )
        }
        CertificateCheck::Present { error: Some(error), .. } => (failure(error), [None, None]),
        CertificateCheck::Present { is_due: true, source: Origin::Upload, .. } => {
            let renew = if row.https == Https::Own { change(words.renew_open) } else { set_up() };
            (words.replace_soon.into_any(), [upload(), renew])
        }
        _ => return ().into_any(),
    };
    hint(text, buttons.into_iter().flatten().collect())
}

/// Says where a domain is changed that was not added here.
fn source(row: &DomainRow) -> AnyView {
    let words = DomainWords::here();
    let text = match row.source {
        Source::Added => return ().into_any(),
        Source::Definition => words.from_definition,
        Source::Label => words.from_label,
    };
    view! { <p class="panel-foot" data-testid="domain-source"><span>{text}" "<a href=urls::app(&row.app)>{row.app.clone()}</a></span></p> }.into_any()
}
