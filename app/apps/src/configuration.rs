//! The definition of an app, on its "Configuration" tab.

use console_data::{AppDetail, Definition, shortened, with_short_digests};
use kit::boot::{Boot, Lang};
use kit::components::{CopyButton, Icon, Modal, TimeAgo};
use kit::format;
use kit::viewer::ForDeployers;
use leptos::prelude::*;
use serde_json::Value;
use wire::marathon::additions::FILE_PERMISSIONS;
use wire::marathon::{App, HealthCheck};
use wire::secrets::is_proposed_for;
use wire::strategy::Upgrade;

use app_definition::without_files;
use apps_kit::api::secrets::MOVE;
use apps_kit::definition_text::text as json;
use apps_kit::i18n::AppWords;
use apps_kit::i18n::FormWords;
use apps_kit::i18n::InstanceWords;
use apps_kit::i18n::PodWords;
use apps_kit::i18n::SecretWords;
use apps_kit::i18n::history::HistoryWords;
use apps_kit::i18n::phrases;
use apps_kit::i18n::scaling::ScalingWords;
use apps_kit::i18n::traffic::TrafficWords;
use apps_kit::json_editor::JsonLines;
use apps_kit::pod::{self, Facts};
use apps_kit::urls::{self, Tab};
use secret_pages::MoveToSecret;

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

/// The volumes, such as "/data ← /srv/data RW", one per line.
fn volumes(app: &App, form: &FormWords) -> String {
    let volumes = app.container.iter().flat_map(|container| &container.volumes);
    let lines = volumes.filter(|it| it.secret.is_none()).map(|it| {
        let source = match (&it.persistent, &it.external) {
            (Some(own), _) => {
                let name =
                    if it.host_path.is_empty() { form.persistent_volume } else { &it.host_path };
                format!("{name} ({} MiB)", own.size.unwrap_or_default())
            }
            (_, Some(own)) => {
                format!("{} ({})", form.external_volume, own.name.as_deref().unwrap_or_default())
            }
            (None, None) => it.host_path.clone(),
        };
        format!("{} ← {} {}", it.container_path, with_short_digests(&source), it.mode)
    });
    lines.collect::<Vec<_>>().join("\n")
}

/// The custom executor, such as "/opt/run (0.1 CPU, 32 MiB)".
fn executor(app: &App) -> String {
    let Some(own) = app.executor_resources else { return app.executor.clone() };
    format!("{} ({} CPU, {} MiB)", app.executor, format::number(own.cpus), format::number(own.mem))
}

/// A health check, such as "HTTP $PORT0 /health".
fn health_check(check: &HealthCheck) -> String {
    let port = check
        .port
        .map(|port| format!(":{port}"))
        .or(check.port_index.map(|index| format!("$PORT{index}")));
    let command = check.command.as_ref().map(|command| command.value.clone());
    let parts = [
        Some(check.protocol.clone()),
        port.filter(|_| command.is_none()),
        check.path.clone(),
        command,
    ];
    parts.into_iter().flatten().collect::<Vec<_>>().join(" ")
}

/// A definition's settings as label-value pairs, in the same order as in the original Marathon console.
fn facts(lang: Lang, app: &App) -> Facts {
    let (words, form) = (AppWords::of(lang), FormWords::of(lang));
    let container = app.container.as_ref();
    let image = container
        .and_then(|container| container.docker.as_ref())
        .map(|docker| with_short_digests(&docker.image));
    let mappings = container.and_then(|container| container.port_mappings.as_ref());
    let mappings = mappings.into_iter().flatten().map(|mapping| {
        let ports = [mapping.container_port, mapping.host_port.unwrap_or(0), mapping.service_port];
        phrases::port_mapping(lang, ports, &mapping.protocol)
    });
    let definitions = app.port_definitions.iter().flatten();
    let definitions = definitions.map(|port| format!("{} {}", port.port, port.protocol));
    let env =
        app.env.iter().filter_map(|(name, value)| Some(format!("{name}={}", value.as_str()?)));
    let labels = app.labels.iter().map(|(key, value)| format!("{key}={}", shortened(value)));
    let instances = if app.on_every_agent && app.instances > 0 {
        form.on_every_agent.to_owned()
    } else {
        app.instances.to_string()
    };
    let command = app.cmd.clone().or_else(|| {
        (!app.args.is_empty())
            .then(|| app_definition::arguments::line(app.args.iter().map(String::as_str)))
    });
    vec![
        (words.id, app.id.clone()),
        (words.command, command.unwrap_or_default()),
        (words.constraints, constraints(app)),
        (form.dependencies, app.dependencies.join("\n")),
        (words.labels, labels.collect::<Vec<_>>().join("\n")),
        (words.image, image.unwrap_or_default()),
        (words.cpus, format::number(app.cpus)),
        (words.environment, env.collect::<Vec<_>>().join("\n")),
        (form.executor, executor(app)),
        (words.instances, instances),
        (words.memory, format!("{} MiB", format::number(app.mem))),
        (
            words.network,
            app.networks.iter().map(|network| network.mode.clone()).collect::<Vec<_>>().join("\n"),
        ),
        (words.ports, mappings.chain(definitions).collect::<Vec<_>>().join("\n")),
        (
            form.health_checks,
            app.health_checks.iter().map(health_check).collect::<Vec<_>>().join("\n"),
        ),
        (form.volumes, volumes(app, form)),
        (form.secrets, secrets(app)),
    ]
}

/// The settings that few apps have, if `app` has them.
fn rare_facts(lang: Lang, app: &App) -> Facts {
    let (words, json) = (PodWords::of(lang), serde_json::to_value(app).unwrap_or_default());
    let (container, docker) = (&json["container"], &json["container"]["docker"]);
    let login =
        &json["secrets"][docker["pullConfig"]["secret"].as_str().unwrap_or_default()]["source"];
    let all = [
        (InstanceWords::of(lang).role, &json["role"], json["role"] != "*"),
        (words.gpus, &json["gpus"], json["gpus"].as_f64() > Some(0.0)),
        (
            words.containerizer,
            &container["type"],
            container["type"] == "MESOS" && docker.is_object(),
        ),
        (words.pull_secret, login, true),
        (
            words.file_permissions,
            &json[FILE_PERMISSIONS],
            json[FILE_PERMISSIONS] != serde_json::json!({}),
        ),
        ("linuxInfo", &container["linuxInfo"], true),
        ("tty", &json["tty"], true),
    ];
    let set = all.into_iter().filter(|(_, value, is_rare)| *is_rare && !value.is_null());
    let service = app.service.as_ref().map(|it| (words.service, lines("", it).join("\n")));
    let scaling = app
        .autoscale
        .as_ref()
        .map(|it| (ScalingWords::here().scales_itself, lines("", it).join("\n")));
    set.map(|(label, value, _)| (label, plain(value))).chain(scaling).chain(service).collect()
}

fn plain(value: &Value) -> String {
    value.as_str().map_or_else(|| value.to_string(), str::to_owned)
}

/// A line for each setting below `value`, such as "mounts › /data › subpath: uploads".
fn lines(path: &str, value: &Value) -> Vec<String> {
    let below =
        |name: &str| if path.is_empty() { name.to_owned() } else { format!("{path} › {name}") };
    match value {
        Value::Object(members) if !members.is_empty() => {
            members.iter().flat_map(|(name, it)| lines(&below(name), it)).collect()
        }
        Value::Array(items) if items.iter().any(Value::is_object) => {
            (1_usize..).zip(items).flat_map(|(at, it)| lines(&below(&at.to_string()), it)).collect()
        }
        Value::Array(items) => {
            vec![format!("{path}: {}", Vec::from_iter(items.iter().map(plain)).join(", "))]
        }
        other => vec![format!("{path}: {}", plain(other))],
    }
}

/// The "Configuration" tab.
#[component]
pub(super) fn Configuration(detail: Memo<AppDetail>) -> impl IntoView {
    let words = AppWords::here();
    let modal = Modal::here();
    let current =
        Memo::new(move |_| detail.with(|it| it.versions.first().cloned().unwrap_or_default()));
    let (lang, real) = (Boot::here().lang, Memo::new(move |_| current.get().definition));
    let is_revealed = RwSignal::new(false);
    let shown = Memo::new(move |_| {
        real.with(|it| if is_revealed.get() { it.clone() } else { it.masked(it) })
    });
    let (text, copied) =
        (Signal::derive(move || shown.with(json)), Signal::derive(move || real.with(json)));
    let list = move || {
        let facts = shown.with(|it| match it {
            Definition::App(app) => [facts(lang, app), rare_facts(lang, app)].concat(),
            Definition::Pod(pod) => pod::of_pod(lang, pod),
        });
        let facts = facts.into_iter().map(|(name, value)| {
            let value = match value.as_str() {
                "" => view! { <span class="muted">{words.unspecified}</span> }.into_any(),
                _ => value.into_any(),
            };
            view! { <dt>{name}</dt><dd class="lines">{value}</dd> }
        });
        facts.collect_view()
    };
    let containers = move || {
        shown.with(|it| match it {
            Definition::App(_) => None,
            Definition::Pod(pod) => Some(pod::containers(pod, true)),
        })
    };
    // Only the variables of an app can be moved into secrets.
    let app = Memo::new(move |_| match real.get() {
        Definition::App(app) => *app,
        Definition::Pod(_) => App::default(),
    });
    let strategy_page = move || detail.with(|it| urls::tab(&it.row.id, Tab::Strategy));
    let strategy = move || {
        let words = TrafficWords::of(lang);
        detail.with(|it| match it.strategy.upgrade {
            Upgrade::Rolling {} => words.rolling,
            Upgrade::Canary { .. } => words.canary,
            Upgrade::BlueGreen { .. } => words.blue_green,
        })
    };
    let has_older = Memo::new(move |_| detail.with(|detail| detail.versions.len() > 1));
    let history =
        move || detail.with(|it| format!("{}?kind=changes", urls::tab(&it.row.id, Tab::History)));
    let older = move || {
        match has_older.get() {
        true => view! { <a href=history data-testid="older-versions">{HistoryWords::of(lang).older_versions}</a> }.into_any(),
        false => words.no_older.into_any(),
    }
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
                <dl class="facts panel-body" data-testid="configuration">
                    {list}
                    <dt>{TrafficWords::here().strategy}</dt><dd><a href=strategy_page data-testid="strategy-link">{strategy}</a></dd>
                </dl>
                {containers}
                <ForDeployers><Hidden definition=real app=app is_revealed=is_revealed/></ForDeployers>
                <div class="panel-foot">{older}</div>
            </section>
            <section class="panel">
                <div class="panel-head">
                    <h2>"JSON"</h2>
                    <span class="grow"></span>
                    <span class="copy-as"><CopyButton text=copied label=words.copy_json/>{words.copy_json}</span>
                </div>
                <div class="code" tabindex="0" role="group" aria-label="JSON" data-testid="definition"><JsonLines text=text/></div>
            </section>
        </div>
        {move || shown.with(config_files)}
        <ForDeployers><MoveToSecret app=app/></ForDeployers>
    }
}

/// The text of each config file. Of several, none is unfolded at first.
fn config_files(definition: &Definition) -> Option<AnyView> {
    let (_, files) = without_files(definition.json());
    let count = files.len();
    let file = |(path, text): (String, String)| {
        let label = path.clone();
        view! { <details open=count == 1><summary class="file-name">{path}</summary><pre tabindex="0" role="group" aria-label=label>{text}</pre></details> }
    };
    (count > 0).then(|| {
        view! {
            <section class="panel config-files" data-testid="config-files">
                <div class="panel-head"><h2>{FormWords::here().config_files}</h2></div>
                {files.into_iter().map(file).collect_view()}
            </section>
        }
        .into_any()
    })
}

/// Offers to show the values, and to move those that may be passwords into secrets.
#[component]
fn Hidden(
    definition: Memo<Definition>,
    app: Memo<App>,
    is_revealed: RwSignal<bool>,
) -> impl IntoView {
    let (words, modal) = (SecretWords::here(), Modal::here());
    let link = move |name: String| {
        let variable = name.clone();
        let href = move || modal.href_with(MOVE, "secret", &variable);
        view! { <a class="btn sm" href=href data-noscroll="" data-testid="btn-move-to-secret">{words.move_to_secret}" "<code>{name}</code></a> }
    };
    let label = move || if is_revealed.get() { words.hide } else { words.reveal };
    move || {
        let app = app.get();
        definition.with(|it| it.masked(it) != *it).then(|| {
            // By the convention of many images, `PASSWORD_FILE` only says where one is.
            let plain = app.env.into_iter().filter(|(name, value)| value.is_string() && is_proposed_for(name) && !name.ends_with("_FILE"));
            view! {
                <p class="row panel-body scripted hidden-values">
                    <button type="button" class="btn sm" data-testid="btn-reveal" on:click=move |_| is_revealed.update(|it| *it = !*it)>{label}</button>
                    {plain.map(|(name, _)| link(name)).collect_view()}
                </p>
            }
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_member_service_is_shown_as_a_line_for_each_setting() {
        let service = serde_json::json!({
            "hooks": {"preStop": [{"command": ["nginx", "-s"]}]},
            "mounts": {"/data": {"subpath": "uploads"}},
        });
        let app = App { service: Some(service), ..App::default() };
        let lines = "hooks › preStop › 1 › command: nginx, -s\nmounts › /data › subpath: uploads";
        assert!(rare_facts(Lang::En, &app).contains(&("As a Service", lines.to_owned())));
    }

    #[test]
    fn a_definition_is_shown_as_labelled_values() {
        let app: App = serde_json::from_value(serde_json::json!({
            "id": "/nginx", "cpus": 0.2, "mem": 32.0, "instances": 2, "dependencies": ["/db"],
            "constraints": [["hostname", "UNIQUE", ""]],
            "healthChecks": [{"protocol": "HTTP", "portIndex": 0, "path": "/health"}],
            "container": {"type": "DOCKER", "docker": {"image": "docker.io/nginx"},
                "volumes": [{"containerPath": "/data", "hostPath": "/srv", "mode": "RW"}],
                "portMappings": [{"containerPort": 80, "hostPort": 31030, "servicePort": 33180, "protocol": "tcp"}]},
            "env": {"A": "1", "DB": {"secret": "db"}}, "secrets": {"db": {"source": "/db"}},
            "networks": [{"mode": "container/bridge"}],
        }))
        .unwrap();
        let facts = facts(Lang::En, &app);
        let value_of = |name| &facts.iter().find(|(label, _)| *label == name).unwrap().1;
        assert_eq!(value_of("Constraints"), "hostname:UNIQUE");
        assert_eq!(value_of("Ports"), "container 80 ← host port 31030; service port 33180 (tcp)");
        assert_eq!(secrets(&app), "$DB ← /db");
        assert_eq!(value_of("Volumes"), "/data ← /srv RW");
        assert_eq!(value_of("Health Checks"), "HTTP $PORT0 /health");
        assert_eq!(value_of("Command"), "");
        assert_eq!(value_of("Dependencies"), "/db");
        assert_eq!(value_of("Memory"), "32 MiB");
    }
}
