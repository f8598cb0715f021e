//! The page of an ended deployment: its result, duration and changes.

use std::collections::BTreeMap;

use console_data::{AppChange, EndedDeployment};
use kit::boot::{Boot, Lang};
use kit::components::{Status, Tone, exact_and_ago};
use kit::i18n::phrases::duration;
use leptos::prelude::*;

use apps_kit::i18n::DeploymentWords;
use apps_kit::i18n::deployments;
use apps_kit::i18n::timeline::{self, TimelineWords};
use apps_kit::timeline::{named_line, state_label};
use apps_kit::urls;

/// Icon, colour and text of a result.
fn outcome(lang: Lang, deployment: &EndedDeployment) -> (Tone, &'static str) {
    if let Some((_, state)) = &deployment.change {
        return state_label(lang, *state);
    }
    let words = DeploymentWords::of(lang);
    match deployment.outcome.as_str() {
        "succeeded" => (Tone::OK, words.succeeded),
        // Without a change record, `failed` may also mean stopped, replaced or rolled back, so use a neutral label.
        "failed" => (Tone::NEUTRAL, words.cancelled),
        _ => (Tone::NEUTRAL, words.unseen),
    }
}

/// Duration of a deployment; `None` if its end was not recorded.
fn took(lang: Lang, deployment: &EndedDeployment) -> Option<String> {
    let took = deployment.ended_ms?.saturating_sub(deployment.started_ms);
    Some(duration(lang, took))
}

/// The page of an ended deployment.
#[component]
pub(super) fn EndedPage(deployment: EndedDeployment) -> impl IntoView {
    let words = DeploymentWords::here();
    let lang = Boot::here().lang;
    let (tone, word) = outcome(lang, &deployment);
    let explanation = match (&deployment.reason, deployment.outcome.as_str()) {
        (reason, _) if deployment.change.is_some() => reason
            .as_deref()
            .map(|reason| timeline::rollback_reason(lang, reason, deployment.reason_zh.as_deref())),
        (Some(reason), _) => Some(reason.clone()),
        (None, "unseen") => Some(words.unseen_text.to_owned()),
        (None, _) => None,
    };
    let changes: Vec<AppChange> = if deployment.changes.is_empty() {
        deployment
            .apps
            .iter()
            .map(|app| AppChange { app: app.clone(), ..AppChange::default() })
            .collect()
    } else {
        deployment.changes.clone()
    };
    let rest = deployment.apps.len().saturating_sub(changes.len());
    let changes = changes.into_iter().map(|change| {
        let description = deployments::change(lang, &change);
        view! { <li><a class="name" href=urls::app(&change.app)>{change.app.clone()}</a>" "{description}</li> }
    });
    view! {
        <section class="panel" data-testid="ended-deployment">
            <dl class="facts panel-body task-facts">
                <dt>{words.result}</dt>
                <dd data-testid="result"><Status tone=tone word=word.to_owned()/>" "{explanation}</dd>
                <dt>{words.took}</dt>
                <dd>{took(lang, &deployment)}</dd>
                <dt>{words.ordered}</dt>
                <dd>{exact_and_ago(deployment.started_ms)}</dd>
                <dt>{words.ended}</dt>
                <dd>{deployment.ended_ms.map(exact_and_ago)}</dd>
                <dt>{words.by}</dt>
                <dd>{deployment.client.clone().unwrap_or_else(|| "-".to_owned())}</dd>
                <dt>{words.changes}</dt>
                <dd data-testid="changes">
                    <ul class="plain">{changes.collect_view()}</ul>
                    {(rest > 0).then(|| format!("+{rest}"))}
                    {change_link(&deployment)}
                </dd>
                <dt>{TimelineWords::here().steps}</dt>
                <dd>{steps(&deployment)}</dd>
                <dt>{words.id}</dt>
                <dd class="mono">{deployment.id.clone()}</dd>
            </dl>
        </section>
    }
}

fn change_link(deployment: &EndedDeployment) -> Option<AnyView> {
    let (version, _) = deployment.change.as_ref()?;
    let scope = if let [app] = &deployment.apps[..] { app.as_str() } else { "/" };
    let (href, text) = (urls::change(version, scope), TimelineWords::here().open_change);
    Some(view! { <p><a href=href data-testid="open-change">{text}</a></p> }.into_any())
}

/// Renders the deployment's planned steps. Within each step, apps are grouped by action type.
fn steps(deployment: &EndedDeployment) -> AnyView {
    let lang = Boot::here().lang;
    let steps = deployment.steps.iter().map(|step| {
        let mut apps: BTreeMap<&str, Vec<String>> = BTreeMap::new();
        for (action, app) in step {
            apps.entry(action.as_str()).or_default().push(app.clone());
        }
        let lines: Vec<AnyView> = apps
            .into_iter()
            .map(|(action, apps)| {
                named_line(&deployments::action(lang, action), deployments::names(lang, &apps))
            })
            .collect();
        view! { <li>{lines}</li> }.into_any()
    });
    let steps: Vec<AnyView> = steps.collect();
    view! { <ol class="past-steps" data-testid="steps">{steps}</ol> }.into_any()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_deployment_without_a_recorded_end_has_no_duration() {
        let mut deployment = EndedDeployment { started_ms: 1_000, ..EndedDeployment::default() };
        assert_eq!(took(Lang::En, &deployment), None);
        deployment.ended_ms = Some(49_000);
        assert_eq!(took(Lang::En, &deployment).as_deref(), Some("48 s"));
    }
}
