//! What a new database consists of: the service of its compose file, its secrets, and the change to the app that gets it.

use std::collections::BTreeMap;

use compose::{Input, Project, translate};
use console_data::forms::Rejected;
use editor_pages::database::{DEFAULT_SIZE, Engine};
use kit::boot::Lang;
use kit::say;
use model::PathId;
use serde_json::{Value, json};
use wire::projects::Deployed;

use crate::apps::UserFiles;

/// Leaves room for `-root-password` in a label of DNS.
const MAX_NAME: usize = 40;

/// What the form asks for.
#[derive(Debug)]
pub(super) struct Wish {
    engine: Engine,
    pub(super) id: PathId,
    pub(super) group: PathId,
    name: String,
    /// It is in the same group.
    pub(super) app: Option<PathId>,
    variable: String,
    image: String,
    size: u32,
}

/// It has no `Debug`, since it has passwords.
pub(super) struct Plan {
    /// Values by their paths.
    pub(super) secrets: BTreeMap<String, String>,
    /// The body of `PUT /v2/apps`: the database, and then the change to its app.
    pub(super) apps: Vec<Value>,
}

pub(super) fn mistake(field: &str, message: String) -> Rejected {
    Rejected { message, field: Some(field.to_owned()) }
}

impl Wish {
    pub(super) fn read<'a>(lang: Lang, field: impl Fn(&str) -> &'a str) -> Result<Self, Rejected> {
        let text = |name| Some(field(name).trim()).filter(|it| !it.is_empty());
        let id = |text: &str| PathId::parse(&format!("/{}", text.trim_start_matches('/'))).ok();
        let engine = Engine::ALL.into_iter().find(|it| text("engine") == Some(it.name()));
        let engine = engine.ok_or_else(|| {
            say!(lang, "Choose postgres, mysql or redis.", "请选择 postgres、mysql 或 redis。")
        })?;
        let is_name = |it: &&str| {
            it.len() <= MAX_NAME && it.starts_with(char::is_alphabetic) && !it.contains('.')
        };
        let own = text("subject").and_then(id);
        let parts =
            own.and_then(|it| Some((it.parent()?, it.name().filter(is_name)?.to_owned(), it)));
        let (group, name, own) = parts.ok_or_else(|| {
            mistake("subject", say!(
                lang,
                "Enter an ID such as /shop/db. Its last part begins with a letter, and has up to {MAX_NAME} lowercase letters, digits and hyphens.",
                "请填写 /shop/db 这样的 ID。最后一段须以字母开头，最多 {MAX_NAME} 个小写字母、数字或连字符。"
            ))
        })?;
        let app = text("app").map(|it| {
            id(it).filter(|it| it.parent().as_ref() == Some(&group)).ok_or_else(|| {
                mistake(
                    "app",
                    say!(lang, "Choose an application in {group}.", "请选择 {group} 中的应用。"),
                )
            })
        });
        let variable = text("variable").unwrap_or(engine.variable());
        if variable.starts_with(char::is_numeric)
            || !variable.chars().all(|it| it.is_ascii_alphanumeric() || it == '_')
        {
            return Err(mistake(
                "variable",
                say!(
                    lang,
                    "Use letters, digits and _, as in DATABASE_URL.",
                    "请使用字母、数字和 _，例如 DATABASE_URL。"
                ),
            ));
        }
        let size =
            text("size").map_or(Some(DEFAULT_SIZE), |it| it.parse().ok()).filter(|it| *it > 0);
        let size = size.ok_or_else(|| {
            mistake(
                "size",
                say!(lang, "Enter a whole number of MiB, 1 or more.", "请填写正整数，单位为 MiB。"),
            )
        })?;
        let image = text("image").unwrap_or_default();
        if image.contains(char::is_whitespace) {
            let example = engine.image();
            return Err(mistake(
                "image",
                say!(
                    lang,
                    "Enter one image, such as {example}.",
                    "请填写一个镜像，例如 {example}。"
                ),
            ));
        }
        let (variable, image) = (variable.to_owned(), image.to_owned());
        Ok(Self { engine, id: own, group, name, app: app.transpose()?, variable, image, size })
    }

    /// The path of its volume.
    pub(super) fn volume(&self) -> String {
        format!("{}-data", self.id)
    }

    /// That of the secret with its address.
    pub(super) fn address(&self) -> String {
        format!("{}-url", self.id)
    }

    /// `app` is the present definition of [`Self::app`].
    pub(super) fn plan(
        &self,
        lang: Lang,
        passwords: [String; 2],
        app: Option<&Value>,
        deployed: &Deployed,
    ) -> Result<Plan, Rejected> {
        let (user, rest) = match self.engine {
            Engine::Postgres => ("postgres", "5432/postgres"),
            Engine::Mysql => ("app", "3306/app"),
            Engine::Redis => ("default", "6379/0"),
        };
        let url = format!("{}://{user}:{}@{}:{rest}", self.engine.name(), passwords[0], self.name);
        let Project { members, secrets, .. } = self.translate(lang, passwords, deployed)?;
        let secrets =
            secrets.into_iter().map(|(path, it)| (path, String::from_utf8_lossy(&it).into_owned()));
        let mut apps = Vec::from_iter(members.into_iter().map(|it| it.definition));
        if let Some(app) = app {
            let change = self.hand_over(lang, app)?;
            meet(&mut apps[0], app);
            apps.push(change);
        }
        Ok(Plan { secrets: secrets.chain([(self.address(), url)]).collect(), apps })
    }

    /// The files call everything after `db`. Passwords that are answers become secrets, named after their variables.
    fn translate(
        &self,
        lang: Lang,
        [own, root]: [String; 2],
        deployed: &Deployed,
    ) -> Result<Project, Rejected> {
        let file = match self.engine {
            Engine::Postgres => include_str!("../../../../docs/examples/databases/postgres.yaml"),
            Engine::Mysql => include_str!("../../../../docs/examples/databases/mysql.yaml"),
            Engine::Redis => include_str!("../../../../docs/examples/databases/redis.yaml"),
        };
        let (name, prefix) = (&self.name, self.name.to_uppercase().replace('-', "_"));
        let text = file
            .replace("db-data", &format!("{name}-data"))
            .replace("  db:", &format!("  '{name}':"));
        let text = text.replace("${DB_", &format!("${{{prefix}_"));
        let no_files = UserFiles::default();
        let input = Input {
            group: Some(self.group.clone()),
            answers: [
                (format!("{prefix}_PASSWORD"), own),
                (format!("{prefix}_ROOT_PASSWORD"), root),
            ]
            .into(),
            environment: [
                ("IMAGE".to_owned(), self.image.clone()),
                ("SIZE".to_owned(), format!("{}m", self.size)),
            ]
            .into(),
            ..Input::new(vec![(String::new(), text)], &no_files)
        };
        translate(&input.with_deployed(deployed)).project.map_err(|it| it.problem.text(lang).into())
    }

    /// The members of `app` that change. It starts anew only when the database is healthy.
    fn hand_over(&self, lang: Lang, app: &Value) -> Result<Value, Rejected> {
        let (id, variable) = (app["id"].as_str().unwrap_or_default(), &self.variable);
        if !app["env"][variable].is_null() {
            return Err(mistake(
                "variable",
                say!(
                    lang,
                    "{id} has {variable} already. Enter another name.",
                    "{id} 已有 {variable}，请换一个名称。"
                ),
            ));
        }
        let mut change = json!({"id": id, "env": app["env"], "secrets": app["secrets"], "service": app["service"]});
        let network = &app["networks"][0];
        if network["mode"] == "container/bridge" {
            change["networks"] = json!([{"mode": "container", "name": "ekiden"}]);
            // An update with another kind of network drops the ports that it does not name.
            change["container"] = app["container"].clone();
        } else if network["name"] != "ekiden" {
            return Err(mistake(
                "app",
                say!(
                    lang,
                    "{id} would not find the database by its name. Edit it first: choose the network User, and name it ekiden.",
                    "{id} 无法按名称找到数据库。请先编辑它：网络选择“自定义”，名称填写 ekiden。"
                ),
            ));
        }
        let mut name = format!("{}-url", self.name);
        while !app["secrets"][&name].is_null() {
            name.push('_');
        }
        change["secrets"][&name] = json!({"source": self.address()});
        change["env"][variable] = json!({"secret": name});
        let others = app["dependencies"]
            .as_array()
            .into_iter()
            .flatten()
            .filter(|it| *it != self.id.as_str());
        change["dependencies"] = others.cloned().chain([self.id.as_str().into()]).collect();
        change["service"]["lifetime"]["dependsOn"][&self.name] = "healthy".into();
        Ok(change)
    }
}

/// An app with zones finds only those that share one with it. An internal one suits a database best.
fn meet(database: &mut Value, app: &Value) {
    let all = app["service"]["network"]["zones"].as_object().into_iter().flatten();
    let own = &mut database["service"]["network"]["zones"];
    if !all.clone().any(|(name, _)| own.get(name).is_some())
        && let Some((name, zone)) = all.min_by_key(|(_, it)| it["internal"] != true)
    {
        own[name] = if zone["internal"] == true { json!({"internal": true}) } else { json!({}) };
    }
}

#[cfg(test)]
mod tests {
    use marathon_core::run_spec::RunSpec;

    use super::*;

    fn wish(changes: &[(&'static str, &'static str)]) -> Result<Wish, Rejected> {
        let all = [changes, &[("engine", "postgres"), ("subject", "shop/my-db")]].concat();
        Wish::read(Lang::En, |name| all.iter().find(|it| it.0 == name).map_or("", |it| it.1))
    }

    fn plan(wish: &Wish, app: Option<Value>) -> Result<Plan, Rejected> {
        wish.plan(
            Lang::En,
            ["tiger", "lion"].map(str::to_owned),
            app.as_ref(),
            &Deployed::default(),
        )
    }

    #[test]
    fn each_file_gives_a_volume_and_a_check_and_keeps_its_passwords_in_secrets() {
        for (engine, url) in Engine::ALL.into_iter().zip([
            "postgres://postgres:tiger@my-db:5432/postgres",
            "mysql://app:tiger@my-db:3306/app",
            "redis://default:tiger@my-db:6379/0",
        ]) {
            let Plan { secrets, apps } =
                plan(&wish(&[("engine", engine.name()), ("size", "64")]).unwrap(), None).unwrap();
            let [app] = &apps[..] else { panic!("{apps:?}") };
            assert_eq!(
                [&secrets["/shop/my-db-url"], &secrets["/shop/my-db-password"]],
                [url, "tiger"]
            );
            assert_eq!(
                [&app["id"], &app["container"]["docker"]["image"]],
                ["/shop/my-db", engine.image()]
            );
            let volume = &app["container"]["volumes"][0];
            assert!(
                volume["hostPath"] == "volume:my-db-data" && volume["persistent"]["size"] == 64,
                "{volume}"
            );
            assert_eq!(app["service"]["database"], engine.name());
            assert!(app["healthChecks"][0].is_object(), "{app}");
            assert!(!["tiger", "lion"].iter().any(|it| app.to_string().contains(it)), "{app}");
        }
    }

    #[test]
    fn the_migration_recognises_each_database_that_is_not_declared_yet() {
        #[derive(serde::Deserialize)]
        struct Stored<'a> {
            json: &'a [u8],
        }
        for engine in Engine::ALL {
            let mut app =
                plan(&wish(&[("engine", engine.name())]).unwrap(), None).unwrap().apps.remove(0);
            app["service"].as_object_mut().unwrap().remove("database");
            let spec = RunSpec::parse(serde_json::from_value(app).unwrap()).unwrap();
            let record = postcard::to_vec(&(0_u32, spec.to_record(), [0_i64; 3])).unwrap().into();
            let records = [("/marathon/apps/shop_my-db/versions/1", &record)];
            let (_, record) = migrations::as_today(records.into_iter()).pop_first().unwrap();
            let Stored { json } = model::stored::from_record(&record).unwrap();
            assert_eq!(json!(RunSpec::restore(json).unwrap().database()), engine.name());
        }
    }

    #[test]
    fn a_database_belongs_to_the_project_in_its_group() {
        let web = json!({"service": {"identity": {"project": "my_shop"}}});
        let deployed = Deployed { apps: [("web".to_owned(), web)].into(), ..Deployed::default() };
        let wish = wish(&[("subject", "/my-shop/db")]).unwrap();
        let passwords = ["tiger", "lion"].map(str::to_owned);
        let Plan { apps, .. } = wish.plan(Lang::En, passwords, None, &deployed).unwrap();
        assert_eq!(apps[0]["service"]["identity"]["project"], "my_shop");
    }

    #[test]
    fn a_mistake_names_its_field() {
        for change @ (field, _) in [
            ("subject", "/"),
            ("subject", "/shop/a.b"),
            ("subject", "/shop/1st"),
            ("subject", "/shop/a': {}"),
            ("app", "/blog/web"),
            ("variable", "A=B"),
            ("size", "1G"),
            ("image", "a b"),
        ] {
            assert_eq!(wish(&[change]).unwrap_err().field.as_deref(), Some(field), "{change:?}");
        }
    }

    #[test]
    fn an_app_keeps_what_it_has_and_comes_to_where_it_finds_the_database() {
        let wish = wish(&[]).unwrap();
        let mut app = json!({"id": "/shop/web", "env": {"A": "1"}, "dependencies": ["/a"], "networks": [{"mode": "container/bridge"}],
            "container": {"portMappings": [{"containerPort": 80, "hostPort": 0}]}});
        let expected = json!({"id": "/shop/web", "env": {"A": "1", "DATABASE_URL": {"secret": "my-db-url"}},
            "secrets": {"my-db-url": {"source": "/shop/my-db-url"}}, "dependencies": ["/a", "/shop/my-db"],
            "service": {"lifetime": {"dependsOn": {"my-db": "healthy"}}}, "container": app["container"],
            "networks": [{"mode": "container", "name": "ekiden"}]});
        assert_eq!(plan(&wish, Some(app.clone())).unwrap().apps[1], expected);
        app["service"] =
            json!({"network": {"zones": {"a_front": {}, "b_back": {"internal": true}}}});
        let zones = &plan(&wish, Some(app.clone())).unwrap().apps[0]["service"]["network"]["zones"];
        assert_eq!(*zones, json!({"b_back": {"internal": true}, "shop_default": {}}));
        let refused = |app: &Value| plan(&wish, Some(app.clone())).err().unwrap().field.unwrap();
        app["networks"] = json!([{"mode": "host"}]);
        assert_eq!(refused(&app), "app");
        app["env"]["DATABASE_URL"] = "mine".into();
        assert_eq!(refused(&app), "variable");
    }
}
