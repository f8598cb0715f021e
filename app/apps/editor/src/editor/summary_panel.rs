//! The "What will run" summary, shown next to the JSON editor.

use console_data::is_pod;
use kit::boot::Boot;
use kit::components::Icon;
use leptos::prelude::*;
use serde_json::Value;

use app_definition::summary;
use apps_kit::i18n::FormWords;
use apps_kit::i18n::phrases;
use apps_kit::pod;

/// Renders a summary of the app definition. While the definition's JSON is invalid, the panel keeps showing the last
/// valid summary.
#[component]
pub(super) fn SummaryPanel(definition: Memo<String>) -> impl IntoView {
    let words = FormWords::here();
    let lang = Boot::here().lang;
    let shown = Memo::new(move |last: Option<&_>| {
        definition.with(|text| summary(text)).or_else(|| last.cloned()).unwrap_or_default()
    });
    let facts = move || {
        let summary = shown.get();
        let (instances, cpus, mem) = &summary.amounts;
        let amounts = phrases::each(lang, instances, cpus, mem);
        let or_dash = |text: String| if text.is_empty() { "–".to_owned() } else { text };
        let network = match summary.network.as_str() {
            "host" => words.host_network,
            "bridge" => words.bridged,
            _ => words.user_network,
        };
        let ports = summary.ports.into_iter().map(|(host, container)| {
            view! {
                <div class="pm">
                    <span>{host}<small>{words.host_port}</small></span>
                    <Icon name="right"/>
                    <span>{container}<small>{words.container_port}</small></span>
                </div>
            }
        });
        let ports = ports.collect::<Vec<_>>();
        let ports =
            (!ports.is_empty()).then(|| view! { <section><h3>{words.ports}</h3>{ports}</section> });
        view! {
            <section>
                <h3>{words.will_run}</h3>
                <dl class="facts">
                    <dt>{words.image}</dt><dd>{or_dash(summary.image)}</dd>
                    <dt>{words.command}</dt><dd>{or_dash(summary.cmd)}</dd>
                    <dt>{words.instances}</dt><dd>{amounts}{summary.is_on_every_agent.then(|| format!(" · {}", words.on_every_agent))}</dd>
                    <dt>{words.network}</dt><dd>{network}</dd>
                    <dt>{words.constraints}</dt><dd>{or_dash(summary.constraints)}</dd>
                </dl>
            </section>
            {ports}
        }
    };
    let pod = Memo::new(move |last: Option<&Option<Value>>| {
        let json = definition.with(|text| serde_json::from_str(text).ok());
        json.map_or_else(|| last.cloned().flatten(), |json| Some(json).filter(is_pod))
    });
    let content = move || match pod.get() {
        Some(pod) => view! { <h3>{words.will_run}</h3>{pod::containers(&pod, false)} }.into_any(),
        None => facts().into_any(),
    };
    view! { <aside class="aside sum" aria-label=words.will_run>{content}</aside> }
}

#[cfg(all(test, feature = "ssr"))]
mod tests {
    use kit::boot::ConsoleKind;

    use super::*;
    use app_definition::template;

    #[test]
    fn ports_have_a_heading_only_if_there_are_any() {
        let has_heading = |name: &'static str| {
            Owner::new().with(|| {
                provide_context(Boot::sample(ConsoleKind::Apps));
                let definition = Memo::new(move |_| template(name).to_owned());
                view! { <SummaryPanel definition=definition/> }.to_html().contains(">Ports<")
            })
        };
        assert!(has_heading("tomcat"));
        assert!(!has_heading(""));
    }
}
