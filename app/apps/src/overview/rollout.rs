//! An upgrade in progress: its stages, its buttons, and the old and the new version side by side.

use console_data::{AppDetail, Cohort, DeploymentRow, Rollout};
use kit::boot::{Boot, Lang};
use kit::components::{Status, TimeAgo, Tone};
use kit::format;
use leptos::prelude::*;

use crate::deployments::{Controls, Waits};
use apps_kit::i18n::deployments;
use apps_kit::i18n::overview::{self, OverviewWords};
use apps_kit::i18n::timeline;
use apps_kit::step_bar::StepBar;
use apps_kit::timeline::deployment_link;
use apps_kit::urls;

#[component]
pub(crate) fn RolloutPanel(detail: Memo<AppDetail>, row: Memo<DeploymentRow>) -> impl IntoView {
    let lang = Boot::here().lang;
    let app = detail.with_untracked(|detail| detail.row.id.clone());
    let rollout = Memo::new(move |last: Option<&Rollout>| {
        detail.with(|detail| detail.rollout.clone()).or_else(|| last.cloned()).unwrap_or_default()
    });
    let promotion = Signal::derive(move || rollout.with(|it| overview::promotion(lang, it)));
    let progress = move || match rollout.with(|it| it.stages.is_empty()) {
        true => view! { <StepBar deployment=row/> }.into_any(),
        false => rollout.with(|it| stages(lang, it)),
    };
    let change = Memo::new(move |_| rollout.with(|it| it.change.clone()));
    let scope = app.clone();
    let foot = move || {
        let change = change.get()?;
        let by = change.client.as_deref().map(|client| timeline::by(lang, client));
        let fields = change.apps.first().map(|app| deployments::change(lang, app));
        Some(view! {
            <TimeAgo at=Some(change.started_ms)/><span>{by}</span><span class="changes">{fields}</span>
            <a href=urls::change(&change.version, &scope) data-testid="rollout-compare">{OverviewWords::of(lang).compare}</a>
            {change.deployment.as_deref().map(deployment_link)}
        })
    };
    view! {
        <section class="panel rollout" data-testid="rollout">
            <div class="panel-head">
                <div class="what"><h2>{move || rollout.with(|it| overview::title(lang, it))}</h2><Waits row=row app=app.clone()/></div>
                <div class="row controls"><Controls row=row app=app promotion=promotion/></div>
            </div>
            <div class="stages">{progress}</div>
            <div class="versions">{move || rollout.with(|it| [version(lang, it, false), version(lang, it, true)])}</div>
            <div class="panel-foot">{foot}</div>
        </section>
    }
}

fn stages(lang: Lang, rollout: &Rollout) -> AnyView {
    let all = || rollout.stages.iter().enumerate();
    let legs = all().map(|(at, _)| {
        let class = if at < rollout.current {
            "done"
        } else if at == rollout.current {
            "cur"
        } else {
            ""
        };
        view! { <i class=class style=format!("--v:{}%", rollout.percent.max(2))></i> }
    });
    let names = all().map(|(at, stage)| {
        let (name, length) = overview::stage(lang, stage, at + 1 == rollout.stages.len());
        view! { <li aria-current=(at == rollout.current).then_some("step")><b>{name}</b>" "<span>{length}</span></li> }
    });
    view! { <div class="legs" aria-hidden="true">{legs.collect_view()}</div><ol class="steps">{names.collect_view()}</ol> }.into_any()
}

fn version(lang: Lang, rollout: &Rollout, is_new: bool) -> AnyView {
    let (cohort, hook) =
        if is_new { (&rollout.new, "version-new") } else { (&rollout.old, "version-old") };
    let tone = match cohort.instances {
        0 => Tone::NEUTRAL,
        all if all == cohort.healthy => Tone::OK,
        _ => Tone::WARN,
    };
    let figure = |(hook, name, value, unit): Figure| {
        view! { <div data-testid=hook><dt>{name}</dt><dd>{value}<small>{unit}</small></dd></div> }
    };
    let figures = figures(lang, cohort).into_iter().map(figure).collect_view();
    let (name, runs, health) = (
        overview::side(lang, rollout, is_new),
        cohort.runs.clone(),
        overview::health(lang, cohort),
    );
    view! {
        <div data-testid=hook>
            <header><h3>{name}</h3><span class="mono dim" title=cohort.runs.clone()>{runs}</span><Status tone=tone word=health/></header>
            <dl>{figures}</dl>
        </div>
    }
    .into_any()
}

/// The hook for tests, the name, the value and its unit.
type Figure = (&'static str, &'static str, String, &'static str);

/// A figure without a source is left out. One that has a source but no value yet is a dash.
fn figures(lang: Lang, cohort: &Cohort) -> Vec<Figure> {
    let words = OverviewWords::of(lang);
    let figure = |hook, name, value: Option<String>, unit| match value {
        Some(value) => (hook, name, value, unit),
        None => (hook, name, "–".to_owned(), ""),
    };
    let mut all = Vec::from_iter(
        cohort.share.map(|share| ("share", words.traffic, format::percent(share, 1.0), "%")),
    );
    if let Some(traffic) = cohort.traffic {
        let requests = (traffic.requests > 0).then_some(traffic.requests as f64);
        let errors = requests.map(|all| match format::percent(traffic.errors as f64, all) {
            none if none == "0" && traffic.errors > 0 => "< 0.1".to_owned(),
            percent => percent,
        });
        let mean = traffic.total_ms.checked_div(traffic.requests);
        let mean = mean.map(|ms| if ms == 0 { "< 1".to_owned() } else { format::count(ms) });
        let rate = format::number((traffic.per_minute as f64 / 6.0).round() / 10.0);
        all.push(("rate", words.requests, rate, words.per_second));
        all.push(figure("errors", words.errors, errors, "%"));
        all.push(figure("response-time", words.response_time, mean, "ms"));
    }
    all.push(figure("cpu", words.cpu, cohort.cpus.map(format::precise), ""));
    all.push(figure("memory", words.memory, cohort.mem.map(format::mebibytes), ""));
    all
}
