//! The "Configuration" tab of an app: its definition and earlier versions.

use console_data::{AppDetail, VersionRow};
use kit::components::{CopyButton, Icon, Modal, TimeAgo};
use kit::format;
use kit::viewer::ForDeployers;
use leptos::prelude::*;
use wire::marathon::App;

use super::new::text as json;
use super::review::Comparison;
use crate::i18n::{AppWords, FormWords};
use crate::json_editor::JsonLines;

/// Constraints such as "hostname:UNIQUE", one per line.
fn constraints(app: &App) -> String {
    let to_text = |words: &Vec<String>| {
        words.iter().filter(|word| !word.is_empty()).cloned().collect::<Vec<_>>().join(":")
    };
    app.constraints.iter().map(to_text).collect::<Vec<_>>().join("\n")
}

/// The variables and files that hold secrets, such as "$DB ← /shop/db", one per line.
fn secrets(app: &App) -> String {
    let line = |target: &str, name: Option<&str>| {
        Some(format!("{target} ← {}", app.secrets.get(name?)?["source"].as_str()?))
    };
    let variables = app
        .env
        .iter()
        .filter_map(|(name, value)| line(&format!("${name}"), value["secret"].as_str()));
    let volumes = app.container.iter().flat_map(|container| &container.volumes);
    let files = volumes.filter_map(|volume| line(&volume.container_path, volume.secret.as_deref()));
    variables.chain(files).collect::<Vec<_>>().join("\n")
}

/// A definition's settings as label-value pairs, in the same order as in the original Marathon console.
fn facts(words: &AppWords, app: &App) -> Vec<(&'static str, String)> {
    let container = app.container.as_ref();
    let image = container
        .and_then(|container| container.docker.as_ref())
        .map(|docker| docker.image.clone());
    let mappings = container.and_then(|container| container.port_mappings.as_ref());
    let mappings = mappings.into_iter().flatten().map(|mapping| {
        let host = mapping.host_port.unwrap_or(0);
        format!(
            "{} → {host} (service {}) {}",
            mapping.container_port, mapping.service_port, mapping.protocol
        )
    });
    let definitions = app.port_definitions.iter().flatten();
    let definitions = definitions.map(|port| format!("{} {}", port.port, port.protocol));
    let env =
        app.env.iter().filter_map(|(name, value)| Some(format!("{name}={}", value.as_str()?)));
    let labels = app.labels.iter().map(|(key, value)| format!("{key}={value}"));
    let command = app.cmd.clone().or_else(|| (!app.args.is_empty()).then(|| app.args.join(" ")));
    vec![
        (words.id, app.id.clone()),
        (words.command, command.unwrap_or_default()),
        (words.constraints, constraints(app)),
        (words.labels, labels.collect::<Vec<_>>().join("\n")),
        (words.image, image.unwrap_or_default()),
        (words.cpus, format::number(app.cpus)),
        (words.environment, env.collect::<Vec<_>>().join("\n")),
        (words.instances, app.instances.to_string()),
        (words.memory, format!("{} MiB", format::number(app.mem))),
        (
            words.network,
            app.networks.iter().map(|network| network.mode.clone()).collect::<Vec<_>>().join("\n"),
        ),
        (words.ports, mappings.chain(definitions).collect::<Vec<_>>().join("\n")),
    ]
}

/// The "Configuration" tab.
#[component]
pub(super) fn Configuration(detail: Memo<AppDetail>) -> impl IntoView {
    let words = AppWords::here();
    let modal = Modal::here();
    let running = Memo::new(move |_| detail.with(|detail| detail.row.tally.running));
    let versions = Memo::new(move |_| detail.with(|detail| detail.versions.clone()));
    let current =
        Memo::new(move |_| versions.with(|versions| versions.first().cloned().unwrap_or_default()));
    let text = Signal::derive(move || current.with(|current| json(&current.definition)));
    let list = move || {
        let mut facts = current.with(|current| facts(words, &current.definition));
        facts.push((
            FormWords::here().secrets,
            current.with(|current| secrets(&current.definition)),
        ));
        let facts = facts.into_iter().map(|(name, value)| {
            let value = match value.as_str() {
                "" => view! { <span class="muted">{words.unspecified}</span> }.into_any(),
                _ => value.into_any(),
            };
            view! { <dt>{name}</dt><dd class="lines">{value}</dd> }
        });
        facts.collect_view()
    };
    let older = move || {
        let rows = versions.with(|versions| versions.iter().skip(1).cloned().collect::<Vec<_>>());
        if rows.is_empty() {
            return view! { <p class="panel-body muted">{words.no_older}</p> }.into_any();
        }
        let rows =
            rows.into_iter().map(|row| view! { <Older row=row current=current running=running/> });
        rows.collect_view().into_any()
    };
    view! {
        <div class="two-up conf">
            <section class="panel">
                <div class="panel-head">
                    <h2>{words.current_version}</h2>
                    <span class="muted"><TimeAgo at=Signal::derive(move || current.with(|current| Some(current.version_ms)))/></span>
                    <span class="grow"></span>
                    <ForDeployers><a class="btn sm" href=move || modal.href("edit", "") data-noscroll="" data-testid="btn-edit"><Icon name="edit"/>{FormWords::here().edit}</a></ForDeployers>
                </div>
                <dl class="facts panel-body" data-testid="configuration">{list}</dl>
            </section>
            <section class="panel">
                <div class="panel-head">
                    <h2>"JSON"</h2>
                    <span class="grow"></span>
                    <span class="copy-as"><CopyButton text=text label=words.copy_json/>{words.copy_json}</span>
                </div>
                <div class="code" data-testid="definition"><JsonLines text=text/></div>
            </section>
        </div>
        <section class="panel">
            <div class="panel-head"><h2>{words.older_versions}</h2></div>
            {older}
        </section>
    }
}

/// An earlier version: its date, its differences from the current version, and links to restore it.
#[component]
fn Older(row: VersionRow, current: Memo<VersionRow>, running: Memo<u32>) -> impl IntoView {
    let words = FormWords::here();
    let modal = Modal::here();
    let when = row.version_ms;
    let name = row.version.clone();
    let version = StoredValue::new(row.version.clone());
    let href = move |kind: &'static str| {
        move || version.with_value(|version| modal.href_of_version(kind, version))
    };
    let is_open = RwSignal::new(false);
    let definition = row.definition;
    let comparison = move || {
        // Render a version's diff only when it is expanded. Rendering all twenty versions would slow the page down.
        is_open.get().then(|| {
            let before = current.with(|current| current.definition.clone());
            view! { <Comparison before=before after=definition.clone() running=running.get()/> }
        })
    };
    view! {
        <details
            class="older"
            data-testid="version-row"
            data-key=row.version
            on:toggle=move |_| is_open.update(|is_open| *is_open = !*is_open)
        >
            <summary>
                <span class="mono">{name}</span>
                " "
                <span class="muted"><TimeAgo at=Some(when)/></span>
            </summary>
            <p class="row panel-body">
                <ForDeployers>
                    <a class="btn sm" href=href("apply") data-noscroll="" data-testid="btn-apply-version"><Icon name="ok"/>{words.apply}</a>
                    <a class="btn sm" href=href("edit") data-noscroll="" data-testid="btn-edit-version"><Icon name="edit"/>{words.edit}</a>
                </ForDeployers>
                <span class="muted">{words.compared}</span>
            </p>
            {comparison}
        </details>
    }
}

#[cfg(test)]
mod tests {
    use kit::boot::Lang;

    use super::*;

    #[test]
    fn a_definition_is_shown_as_labelled_values() {
        let app: App = serde_json::from_value(serde_json::json!({
            "id": "/nginx", "cpus": 0.2, "mem": 32.0, "instances": 2,
            "constraints": [["hostname", "UNIQUE", ""]],
            "container": {"type": "DOCKER", "docker": {"image": "docker.io/nginx"},
                "portMappings": [{"containerPort": 80, "hostPort": 31030, "servicePort": 33180, "protocol": "tcp"}]},
            "env": {"A": "1", "DB": {"secret": "db"}}, "secrets": {"db": {"source": "/db"}},
            "networks": [{"mode": "container/bridge"}],
        }))
        .unwrap();
        let facts = facts(AppWords::of(Lang::En), &app);
        let value_of = |name| &facts.iter().find(|(label, _)| *label == name).unwrap().1;
        assert_eq!(value_of("Constraints"), "hostname:UNIQUE");
        assert_eq!(value_of("Ports"), "80 → 31030 (service 33180) tcp");
        assert_eq!(secrets(&app), "$DB ← /db");
        assert_eq!(value_of("Command"), "");
        assert_eq!(value_of("Memory"), "32 MiB");
    }
}
