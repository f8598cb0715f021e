//! The "Debug" tab of an app: why its instances are waiting, when it last changed, and its last task failure.

use console_data::{AppDetail, Tally};
use kit::boot::Boot;
use kit::components::{Icon, TaskStatus, TimeAgo, Tone, exact_and_ago, fix_button};
use kit::format::{self, mebibytes};
use kit::i18n::attention;
use leptos::prelude::*;
use wire::attention::Subject;
use wire::marathon::QueueItem;

use crate::waiting::{blocking, offered};
use apps_kit::i18n::AppWords;
use apps_kit::i18n::phrases;
use apps_kit::urls;

/// The "Debug" tab.
#[component]
pub(super) fn Debug(detail: Memo<AppDetail>) -> impl IntoView {
    let is_waiting = Memo::new(move |_| detail.with(|detail| detail.no_place.is_some()));
    let is_placed = Memo::new(move |_| detail.with(|detail| detail.queue.is_none()));
    let item = Memo::new(move |last: Option<&QueueItem>| {
        detail.with(|detail| detail.queue.clone()).or_else(|| last.cloned()).unwrap_or_default()
    });
    move || {
        if is_waiting.get() {
            view! {
                <section class="panel" data-testid="explain"><Sentence item=item detail=detail/></section>
                <div class="exp">
                    <div class="lcol"><Funnel item=item/><Changes detail=detail/><Failure detail=detail/></div>
                    <section class="panel"><Agents item=item detail=detail/><WhatHelps detail=detail/></section>
                </div>
            }
            .into_any()
        } else {
            let words = AppWords::here();
            let placed = move || {
                is_placed.get().then(|| view! {
                <section class="panel" data-testid="explain">
                    <div class="panel-head"><h2>{words.placement}</h2><span class="muted">{words.not_waiting}</span></div>
                </section>
            })
            };
            view! { <div class="two-up"><Failure detail=detail/><Changes detail=detail/></div>{placed} }
                .into_any()
        }
    }
}

/// Says how many instances are waiting, and for what.
#[component]
fn Sentence(item: Memo<QueueItem>, detail: Memo<AppDetail>) -> impl IntoView {
    let lang = Boot::here().lang;
    let explanation = move || {
        detail.with(|detail| {
            let Tally { running, wanted, .. } = detail.row.tally;
            let sentence =
                phrases::waiting_sentence(lang, running, wanted, item.with(|it| it.count));
            let reason = detail.no_place.as_ref().map(|(why, _)| attention::shortage(lang, why));
            view! { <b>{sentence}</b>" "{reason} }
        })
    };
    let since = Signal::derive(move || detail.with(|detail| detail.waiting_since_ms));
    let seen = move || {
        item.with(|item| {
            let offers = &item.processed_offers_summary;
            phrases::offers_seen(lang, offers.processed_offers_count, offers.unused_offers_count)
        })
    };
    view! {
        <div class="why">
            <Icon name="clock"/>
            <p class="say" data-testid="why">{explanation}</p>
            <p class="meta"><TimeAgo at=since/>" · "{seen}</p>
        </div>
    }
}

/// Shows two numbers for each of the app's placement requirements: how many offers were checked against the
/// requirement, and how many met it. Only the latest offer from each agent is counted.
#[component]
fn Funnel(item: Memo<QueueItem>) -> impl IntoView {
    let words = AppWords::here();
    let lang = Boot::here().lang;
    let stages = move || {
        let steps =
            item.with(|item| item.processed_offers_summary.reject_summary_last_offers.clone());
        let stop = blocking(&steps).map(|step| step.reason.clone());
        let stages =
            steps.into_iter().filter(|step| step.reason != "DeclinedScarceResources").map(|step| {
                let matched = step.processed.saturating_sub(step.declined);
                let width =
                    format!("--v:{}%", (100 * matched).checked_div(step.processed).unwrap_or(0));
                let is_stop = stop.as_ref() == Some(&step.reason);
                let numbers = if step.processed == 0 {
                    "–".to_owned()
                } else {
                    format!("{matched} / {}", step.processed)
                };
                view! {
                    <li class:stop=is_stop class:na=step.processed == 0>
                        <span>{phrases::funnel_stage(lang, &step.reason)}</span>
                        <span class="fb"><i style=width></i></span>
                        <span class="n">{numbers}</span>
                    </li>
                }
            });
        stages.collect_view()
    };
    view! {
        <section class="panel">
            <div class="panel-head"><h2>{words.offers}</h2><span class="muted">{words.matched_seen}</span></div>
            <ol class="funnel">{stages}</ol>
        </section>
    }
}

/// Compares each agent's latest offer with what one instance needs.
#[component]
fn Agents(item: Memo<QueueItem>, detail: Memo<AppDetail>) -> impl IntoView {
    let words = AppWords::here();
    let lang = Boot::here().lang;
    let needs = Memo::new(move |_| detail.with(|it| (it.each.cpus, it.each.mem)));
    let enough = |is_enough: bool, text: String| {
        let tone = if is_enough { Tone::OK } else { Tone::DANGER };
        view! { <span class=format!("status {}", tone.class)><Icon name=tone.icon/><span class:tx=is_enough>{text}</span></span> }
    };
    let rows = move || {
        let (cpus, mem) = needs.get();
        let offers = item.with(|item| item.last_unused_offers.clone().unwrap_or_default());
        let rows = offers.into_iter().map(|unused| {
            let amounts = (offered(&unused.offer, "cpus"), offered(&unused.offer, "mem"));
            let is_enough = (amounts.0 >= cpus, amounts.1 >= mem);
            let reasons: Vec<String> =
                unused.reason.iter().map(|reason| phrases::reject_reason(lang, reason)).collect();
            let cpus_text = phrases::offered(lang, &format::number(amounts.0));
            let mem_text = phrases::offered(lang, &mebibytes(amounts.1));
            view! {
                <tr>
                    <td class="head"><span class="name">{unused.offer.hostname}</span></td>
                    <td data-l=words.cpu class:no=!is_enough.0>{enough(is_enough.0, cpus_text)}</td>
                    <td data-l=words.memory class:no=!is_enough.1>{enough(is_enough.1, mem_text)}</td>
                    <td data-l=words.reason>{reasons.join("; ")}</td>
                    <td data-l=words.seen_at class="nowrap dim"><TimeAgo at=Signal::derive(move || format::from_iso(&unused.timestamp))/></td>
                </tr>
            }
        });
        rows.collect_view()
    };
    let is_empty = move || {
        item.with(|item| item.last_unused_offers.as_ref().is_none_or(Vec::is_empty))
            .then(|| view! { <p class="empty sm">{words.no_offers}</p> })
    };
    view! {
        <div class="panel-head"><h2>{words.agents}</h2><span class="muted">{words.what_it_meets}</span></div>
        <div class="scroll" tabindex="0">
            <table class="tbl mx to-cards" data-testid="table-offers">
                <caption class="sr">{words.what_it_meets}</caption>
                <thead>
                    <tr>
                        <th scope="col" class="head">{words.agent}</th>
                        <th scope="col">{words.cpu}<small>{move || phrases::needs(lang, &format::number(needs.get().0))}</small></th>
                        <th scope="col">{words.memory}<small>{move || phrases::needs(lang, &mebibytes(needs.get().1))}</small></th>
                        <th scope="col">{words.reason}</th>
                        <th scope="col">{words.seen_at}</th>
                    </tr>
                </thead>
                <tbody>{rows}</tbody>
            </table>
        </div>
        {is_empty}
    }
}

/// Suggests ways to get the waiting instances launched, smallest change first.
#[component]
fn WhatHelps(detail: Memo<AppDetail>) -> impl IntoView {
    let lang = Boot::here().lang;
    let found = Memo::new(move |_| {
        detail.with(|it| (it.row.id.clone(), it.no_place.clone().map(|(_, fixes)| fixes)))
    });
    let list = move || {
        let (app, fixes) = found.get();
        let subject = Subject::App { id: app, running: 0, wanted: 0 };
        let steps = fixes.into_iter().flatten().enumerate().map(|(index, fix)| {
            let effect = attention::effect(lang, &fix);
            view! { <li><span class="k">{index + 1}</span><div>{effect}</div>{fix_button(&subject, &fix, "btn")}</li> }
        });
        steps.collect_view()
    };
    view! {
        <div class="panel-head ruled"><h2>{AppWords::here().what_helps}</h2></div>
        <ol class="fixes" data-testid="what-helps">{list}</ol>
    }
}

#[component]
fn Changes(detail: Memo<AppDetail>) -> impl IntoView {
    let words = AppWords::here();
    let times = Memo::new(move |_| {
        detail.with(|detail| (detail.last_scaling_ms, detail.last_config_change_ms))
    });
    let scaling = move || {
        let (scaling, configuration) = times.get();
        if scaling == configuration {
            view! { <span class="muted">{words.no_scaling}</span> }.into_any()
        } else {
            exact_and_ago(scaling)
        }
    };
    let configuration = move || exact_and_ago(times.get().1);
    view! {
        <section class="panel">
            <div class="panel-head"><h2>{words.last_changes}</h2></div>
            <dl class="facts panel-body">
                <dt>{words.scale_or_restart}</dt><dd>{scaling}</dd>
                <dt>{words.configuration}</dt><dd>{configuration}</dd>
            </dl>
        </section>
    }
}

#[component]
fn Failure(detail: Memo<AppDetail>) -> impl IntoView {
    let words = AppWords::here();
    let failure = Memo::new(move |_| detail.with(|detail| detail.last_failure.clone()));
    let content = move || match failure.get() {
        None => view! { <p class="panel-body muted">{words.no_failure}</p> }.into_any(),
        Some(failure) => {
            let log = |file: &'static str| {
                let url = urls::view(&failure.task_id, file);
                view! { <a href=url rel="external">{file}</a>" " }
            };
            let logs = view! { {log("stderr")}{log("stdout")} };
            view! {
                <dl class="facts panel-body" data-testid="last-failure">
                    <dt>{words.task_id}</dt><dd class="mono">{failure.task_id.clone()}</dd>
                    <dt>{words.state}</dt><dd><TaskStatus state=failure.state/></dd>
                    <dt>{words.message}</dt><dd>{failure.message}</dd>
                    <dt>{words.host}</dt><dd>{failure.host}</dd>
                    <dt>{words.timestamp}</dt><dd>{failure.timestamp}</dd>
                    <dt>{words.version}</dt><dd>{failure.version}</dd>
                    <dt>{words.sandbox}</dt><dd>{logs}</dd>
                </dl>
            }
            .into_any()
        }
    };
    view! { <section class="panel"><div class="panel-head"><h2>{words.last_failure}</h2></div>{content}</section> }
}
