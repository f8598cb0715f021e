//! The deployment that is changing an app, above the content of its tabs.

use apps_kit::i18n::phrases;
use apps_kit::step_bar::StepBar;
use apps_kit::urls;
use console_data::{AppDetail, AppPart, DeploymentRow};
use kit::boot::Boot;
use kit::lazy_view;
use leptos::prelude::*;

use crate::deployments::{Controls, Waits};
use crate::overview::RolloutPanel;

#[component]
pub(super) fn CurrentDeployment(detail: Memo<AppDetail>) -> impl IntoView {
    let deployment = Memo::new(move |_| detail.with(|detail| detail.deployment.clone()));
    let row = Memo::new(move |last: Option<&_>| {
        deployment.get().or_else(|| last.cloned()).unwrap_or_default()
    });
    // The app, and whether its versions stand side by side.
    let shape = Memo::new(move |_| {
        detail.with(|it| {
            it.deployment
                .as_ref()
                // The logs need the height, and the head says what the deployment is doing.
                .filter(|_| it.part != AppPart::Logs)
                .map(|_| (it.row.id.clone(), it.rollout.is_some() && it.part == AppPart::Overview))
        })
    });
    move || {
        let (app, is_compared) = shape.get()?;
        Some(lazy_view!(
            Inline,
            rollout,
            deployment_panel(
                detail: Memo<AppDetail>,
                row: Memo<DeploymentRow>,
                app: String,
                is_compared: bool,
            )
        ))
    }
}

fn deployment_panel(
    detail: Memo<AppDetail>,
    row: Memo<DeploymentRow>,
    app: String,
    is_compared: bool,
) -> AnyView {
    if is_compared {
        return view! { <RolloutPanel detail=detail row=row/> }.into_any();
    }
    let lang = Boot::here().lang;
    let text = move || row.with(|row| phrases::deployment(lang, urls::short(&row.id)));
    view! {
        <section class="panel strip-dep" data-testid="app-deployment">
            <a href=move || row.with(|row| urls::deployment(&row.id))>{text}</a>
            <StepBar deployment=row/>
            <div class="row controls"><Controls row=row app=app/></div>
            <Waits row=row/>
        </section>
    }
    .into_any()
}
