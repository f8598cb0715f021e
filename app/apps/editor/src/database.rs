//! The dialog that adds a database. The server carries its form out, so that the password never reaches a browser.

use apps_kit::api::batch::{is_id, parent_of};
use apps_kit::i18n::{AppWords, FormWords};
use apps_kit::{api, images};
use console_data::forms::{Accepted, Rejected};
use console_data::{AppsQuery, MAX_PAGE_SIZE, escape};
use kit::components::{FormDialog, Icon, Toasts};
use kit::words;
use leptos::prelude::*;
use leptos_router::NavigateOptions;
use leptos_router::hooks::use_navigate;

/// The form below `/ui/do`. Its fields are `engine`, `subject`, `app`, `variable`, `size` and `image`.
pub const FORM: &str = "add-database";
/// Of the volume, in MiB.
pub const DEFAULT_SIZE: u32 = 1_024;

/// A kind of database.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Engine {
    Postgres,
    Mysql,
    Redis,
}

impl Engine {
    pub const ALL: [Self; 3] = [Self::Postgres, Self::Mysql, Self::Redis];

    /// As in the form, and at the start of its address.
    pub fn name(self) -> &'static str {
        ["postgres", "mysql", "redis"][self as usize]
    }

    fn title(self) -> &'static str {
        ["PostgreSQL", "MySQL", "Redis"][self as usize]
    }

    /// The one that its compose file has.
    pub fn image(self) -> &'static str {
        ["postgres:17", "mysql:8.4", "redis:7"][self as usize]
    }

    /// Where programs usually look for its address.
    pub fn variable(self) -> &'static str {
        if self == Self::Redis { "REDIS_URL" } else { "DATABASE_URL" }
    }
}

words! {
    /// Strings for a new database.
    DatabaseWords {
        title: "Create Database", "创建数据库";
        kind: "Kind", "类型";
        id_help: "Applications of its group reach it by the last part", "同一应用组的应用可通过最后一段名称访问它";
        app: "Hand Its Address To", "把地址提供给";
        nobody: "No application", "不提供给应用";
        app_help: "That application restarts, on the cluster's network", "该应用将重启，并使用集群网络";
        variable: "In the Variable", "使用的环境变量";
        size: "Volume (MiB)", "卷大小（MiB）";
        not_in_file: "This group has a compose file. Deploying that again takes the variable away, and ekiden deploy also removes the database, though not its data. Copy both into the file to keep them.", "此应用组有 Compose 文件。再次部署该文件会移除这个环境变量，ekiden deploy 还会移除数据库（数据保留）。如需保留，请把两者写入文件。";
        how: "How?", "操作方法";
        gets: "It gets a volume, a health check, and a generated password that is kept as a secret.", "它将获得一个卷、一项健康检查，以及一个自动生成并保存为密钥的密码。";
        snapshots: "A snapshot goes to another agent within a minute, and then every 15 minutes.", "一分钟内会把快照保存到另一个节点，之后每 15 分钟一次。";
    }
}

/// `has_file` says that the group was deployed from a compose file.
pub(crate) fn dialog(group: &str, has_file: bool, close: Callback<()>) -> AnyView {
    let (words, form, toasts) = (DatabaseWords::here(), FormWords::here(), Toasts::here());
    let (engine, rejected) = (RwSignal::new(Engine::Postgres), RwSignal::new(None::<Rejected>));
    let id = RwSignal::new(format!("{}/db", if is_id(group) { group } else { "" }));
    let (next, navigate) = (RwSignal::new(None::<String>), use_navigate());
    Effect::new(move |_| {
        next.get().map(|it| {
            navigate(&it, NavigateOptions { replace: true, ..NavigateOptions::default() })
        })
    });
    let accepted = move |it: Accepted| {
        toasts.show(it.notice.unwrap_or_default(), None);
        next.try_set(it.next);
    };
    let kind = move |it: Engine| {
        view! { <label><input type="radio" name="engine" value=it.name() checked=it == Engine::Postgres data-testid=it.name() on:change=move |_| engine.set(it)/><b>{it.title()}</b></label> }
    };
    let problem = move |name: &str| {
        rejected.get().filter(|it| it.field.as_deref() == Some(name)).map(|it| it.message)
    };
    let field = move |name: &'static str,
                      label: &'static str,
                      help: &'static str,
                      control: AnyView| {
        let note = move || {
            problem(name).map_or_else(
                || help.into_any(),
                |it| view! { <span class="err"><Icon name="warn"/>{it}</span> }.into_any(),
            )
        };
        view! {
            <div class="field" style=if name == "subject" { "--c:12" } else { "--c:6" } on:input=move |_| rejected.set(None)>
                <label for=format!("database-{name}")>{label}</label>{control}<span class="help" id=format!("database-{name}-note") aria-live="polite">{note}</span>
            </div>
        }
    };
    let input = move |name: &'static str, default: fn(Engine) -> String| {
        let is_id = name == "subject";
        view! {
            <input class="in" id=format!("database-{name}") name=name value=is_id.then(|| id.get_untracked()) placeholder=move || default(engine.get()) required=is_id autofocus=is_id
                list=(name == "image").then_some(images::CHOICES) autocomplete="off" autocapitalize="off" spellcheck="false" aria-describedby=format!("database-{name}-note")
                aria-invalid=move || problem(name).map(|_| "true") on:input=move |event| if is_id { id.set(event_target_value(&event)) }/>
        }
        .into_any()
    };
    view! {
        <FormDialog title=words.title action=FORM leave=AppWords::here().cancel is_dangerous=false size="database" rejected=rejected on_accepted=accepted on_close=close>
            <fieldset class="field"><legend class="sr">{words.kind}</legend><div class="upgrade-kinds">{Engine::ALL.map(kind)}</div></fieldset>
            <div class="grid">
                {field("subject", form.id, words.id_help, input("subject", |_| "/shop/db".to_owned()))}
                {field("app", words.app, words.app_help, neighbours(id))}
                {field("variable", words.variable, "", input("variable", |it| it.variable().to_owned()))}
                {field("image", form.image, "", input("image", |it| it.image().to_owned()))}
                {field("size", words.size, "", input("size", |_| DEFAULT_SIZE.to_string()))}
            </div>
            <p class="fitline"><Icon name="info"/><span>{words.gets}" "{words.snapshots}</span></p>
            {has_file.then(|| view! { <p class="banner warn" data-testid="not-in-file"><Icon name="warn"/><span>{words.not_in_file}" "<a href="/ui/manual/databases#in-a-compose-project" target="_blank" rel="external">{words.how}</a></span></p> })}
            {images::choices()}
        </FormDialog>
    }
    .into_any()
}

/// The apps in the group of `id`. None is chosen at first, since the choice restarts it.
fn neighbours(id: RwSignal<String>) -> AnyView {
    let group = Memo::new(move |_| {
        parent_of(&format!("/{}", id.get().trim().trim_start_matches('/'))).to_owned()
    });
    let apps = RwSignal::new(Vec::<String>::new());
    Effect::new(move |_| {
        let asked = group.get();
        leptos::task::spawn_local(async move {
            let query =
                AppsQuery::from_query(&format!("group={}&size={MAX_PAGE_SIZE}", escape(&asked)));
            let rows = if asked == "/" || is_id(&asked) {
                api::apps(query).await.map(|it| it.page.rows).ok()
            } else {
                None
            };
            let own =
                rows.into_iter().flatten().filter(|it| !it.is_pod && parent_of(&it.id) == asked);
            if group.try_get_untracked().as_ref() == Some(&asked) {
                apps.set(own.map(|it| it.id).collect());
            }
        });
    });
    view! {
        <select class="in" id="database-app" name="app" aria-describedby="database-app-note">
            <option value="">{DatabaseWords::here().nobody}</option>
            <For each=move || apps.get() key=String::clone children=|it: String| { let value = it.clone(); view! { <option value=value>{it}</option> } }/>
        </select>
    }
    .into_any()
}
