//! The page of a group, its drafts, and its destruction.

use axum::Extension;
use base64::prelude::{BASE64_STANDARD, Engine as _};
use console_data::project::{
    CardKind, Draft, DraftChange, FatesQuery, Field, FieldEdit, PartFate, ProjectPage,
    ProjectQuery, ProjectTab, Proposal,
};
use jobs_core::{Defaults, Definition, dialect};
use kit::backend::ConsoleError;
use marathon_core::command::{ChangeGroup, GroupChange};
use marathon_core::project::{Amendment, Project};
use marathon_core::secret::SecretPath;
use marathon_core::{parse_group, render, roles};
use serde_json::{Value, json};
use web::auth::policy::samples::deployer;
use web::auth::{self, Caller, Identity};
use wire::projects::{Plan, Posted, Source};

use super::*;
use crate::ForCaller as _;

const SHOP: &str = "
services:
  web:
    image: web:${TAG}
    x-ekiden: {vhost: shop.test, port: 80}
    environment: {DATABASE_URL: 'postgres://cache:${DB_PASSWORD}@db/shop', CACHE_HOST: cache, LEVEL: info, NAME: db}
    depends_on: {migrate: {condition: service_completed_successfully}}
  migrate: {image: 'web:${TAG}', restart: 'no', depends_on: [db]}
  cache: {image: redis}
  db:
    image: postgres
    mem_limit: 32m
    environment: {POSTGRES_PASSWORD: '${DB_PASSWORD}'}
    volumes: ['data:/data']
volumes: {data: }
";

fn shop() -> AppId {
    AppId::parse("/shop").unwrap()
}

pub(super) fn file(text: &str, variables: Value) -> DraftChange {
    let files = [("compose.yaml".to_owned(), text.to_owned())].into();
    let source = Source { files, given: vec!["compose.yaml".to_owned()], profiles: Vec::new() };
    let variables = serde_json::from_value(variables).unwrap();
    DraftChange::File { source, variables, others: [].into(), folder: None }
}

fn edit(member: &str, field: Field, [was, value]: [&str; 2]) -> FieldEdit {
    let [was, value] = [was, value].map(|it| Some(it.to_owned()));
    FieldEdit { member: format!("/shop/{member}"), field, was, value }
}

pub(super) fn draft(change: DraftChange) -> Draft {
    Draft { group: "/shop".to_owned(), change, lang: "en".to_owned() }
}

impl Core {
    async fn with_shop() -> Arc<Self> {
        let core = Self::new();
        core.deploy(file(SHOP, json!({"TAG": "1.2", "DB_PASSWORD": "sesame"}))).await;
        core
    }

    async fn propose(self: &Arc<Self>, change: DraftChange) -> Proposal {
        self.console().propose(draft(change)).await.unwrap()
    }

    /// What Marathon's service makes of a request, but without encrypting secrets.
    fn change_of(&self, proposal: &Proposal) -> GroupChange {
        let (state, now) = (self.snapshot().unwrap(), Timestamp::default());
        let Some((method, body)) = &proposal.request else { panic!("{proposal:?}") };
        if method == "PATCH" {
            let amendment = Amendment::of(&state, &shop(), &json(body), (None, now));
            return GroupChange::Amend(Box::new(amendment.unwrap()));
        }
        let Posted { group, jobs, secrets, source, .. } = json(body);
        let defaults = roles::Defaults { tree: &state.tree, network: None, is_confined: false };
        let group = parse_group(serde_json::from_value(group).unwrap(), &shop(), defaults);
        let Ok((_, GroupChange::Update(group))) = group else { panic!("{group:?}") };
        let job = |it: &Value| {
            let defaults = Defaults { role: Role::any(), network: None };
            Arc::new(Definition::parse(dialect::typed(it).unwrap(), defaults, now).unwrap())
        };
        let secret = |(path, it): (String, String)| {
            (SecretPath::parse(&path).unwrap(), Some(BASE64_STANDARD.decode(it).unwrap().into()))
        };
        let jobs = jobs.map(|it| it.iter().map(job).collect());
        let secrets = secrets.into_iter().map(secret).collect();
        GroupChange::Up(Box::new(Project { group, jobs, secrets, source, ..Project::default() }))
    }

    fn plan(&self, proposal: &Proposal) -> Plan {
        let preview = self.snapshot().unwrap().preview(&shop(), self.change_of(proposal));
        render::project_plan(&preview.unwrap(), proposal.revision.parse().unwrap())
    }

    async fn deploy(self: &Arc<Self>, change: DraftChange) {
        self.send(&self.propose(change).await);
    }

    pub(super) fn send(&self, proposal: &Proposal) {
        let (change, before) = (self.change_of(proposal), self.revision());
        let request = RequestId(1);
        self.apply(Command::ChangeGroup(ChangeGroup {
            request,
            id: shop(),
            change,
            force: true,
            caller: None,
        }));
        assert_ne!(self.revision(), before);
        // No agent would ever finish it, and the next change would inherit its work.
        for deployment in self.snapshot().unwrap().deployments.keys().cloned() {
            self.apply(Command::CancelDeployment {
                request,
                deployment,
                force: true,
                caller: None,
            });
        }
    }

    fn revision(&self) -> String {
        self.snapshot().unwrap().revision_of(&shop()).to_string()
    }

    async fn page(self: &Arc<Self>, query: &str) -> ProjectPage {
        self.console().project_page(ProjectQuery::from_query(query)).await.unwrap().unwrap()
    }
}

/// Each changed field of an app, and whether its change undoes an edit.
fn fields(plan: &Plan, proposal: &Proposal) -> Vec<(String, bool)> {
    let all = plan.apps.iter().flat_map(|app| app.diff.iter().map(|it| (&app.id, &it.path)));
    all.map(|(id, path)| (format!("{id} {path}"), proposal.undoes(id, path))).collect()
}

#[tokio::test]
async fn the_lines_are_those_that_the_definitions_state() {
    let core = Core::with_shop().await;
    let ProjectPage { graph, counts, .. } = core.page("group=/shop").await;
    let wires = graph.wires.iter().map(|it| format!("{} {:?} {}", it.from, it.kind, it.to));
    let mut wires = Vec::from_iter(wires);
    wires.sort();
    // The URL of the database is a secret, and `NAME: db` is no address.
    assert_eq!(
        wires,
        [
            "/shop/migrate Uses /shop/db",
            "/shop/web Uses /shop/cache",
            "/shop/web Waits /shop/migrate",
            "shop.test Requests /shop/web"
        ]
    );
    let card = |id: &str| graph.cards.iter().find(|it| it.id == id).unwrap();
    assert!(
        matches!(&card("shop.test").kind, CardKind::Door(it) if it.broken == Some(wire::domains::checks::Leg::Balancers))
    );
    assert_eq!(card("/shop/db").disks[0].name, "data");
    assert_eq!([counts.jobs, counts.volumes, counts.domains], [1, 1, 1]);
    let page = get(core.router(), "/ui/apps?group=/shop", &[]).await;
    assert_has(
        &page,
        &["3 applications, 1 job, 1 volume, 1 domain", "No snapshot", "Waits for migrate"],
    );
    assert!(!page.body.contains("group-role") && !page.body.contains("sesame"));
}

#[tokio::test]
async fn any_group_has_the_page_and_a_card_names_the_cause_of_its_failure() {
    let core = Core::new();
    let web = json!({"id": "/plain/eu/web", "cmd": "x", "cpus": 99, "dependencies": ["/plain/db"]});
    core.create(&command("/plain/db"), 0);
    core.create(web.to_string().as_bytes(), 1);
    core.run_on("S0");
    core.advance(10);
    let page = get(core.router(), "/ui/apps?group=/plain&part=/plain/eu/web", &[]).await;
    assert_has(
        &page,
        &["Uses db", "0 of 1 · ", "eu/web has no place", "data-testid=\"edit-cpus\""],
    );
}

#[tokio::test]
async fn a_large_group_and_any_filter_open_the_list() {
    let core = Core::new();
    (0..24).for_each(|it| core.create(&command(&format!("/many/app-{it}")), 0));
    assert_eq!(core.page("group=/many").await.tab, ProjectTab::Overview);
    assert_eq!(core.page("group=/many&q=app-7").await.list.unwrap().page.rows.len(), 1);
    core.create(&command("/many/last"), 0);
    assert_eq!(core.page("group=/many").await.tab, ProjectTab::List);
    assert_eq!(core.page("group=/many&tab=overview").await.members.len(), 25);
}

#[tokio::test]
async fn the_address_of_an_app_leads_to_a_group_with_that_id() {
    let core = Core::with_shop().await;
    let answer = get(core.router(), "/ui/apps/shop/-/logs?q=a", &[]).await;
    assert_eq!(answer.headers["location"], "/ui/apps?group=/shop&tab=logs&q=a");
    assert_eq!(get(core.router(), "/ui/apps/shop/web", &[]).await.status, StatusCode::OK);
    core.create(&command("/bank/vault"), 0);
    let hidden = get(core.router().layer(Extension(deployer())), "/ui/apps/bank", &[]).await;
    assert_eq!(hidden.status, StatusCode::NOT_FOUND);
}

#[tokio::test]
async fn the_file_again_keeps_its_variables_and_shows_the_edits_that_it_undoes() {
    let core = Core::with_shop().await;
    let same = core.propose(file(SHOP, json!({}))).await;
    assert_eq!(json!(same.variables), json!([["TAG", true], ["DB_PASSWORD", true]]));
    assert!(core.plan(&same).is_empty, "{:?}", core.plan(&same));

    let level = Field::Variable("LEVEL".to_owned());
    core.deploy(DraftChange::Edits(vec![edit("web", level, ["info", "debug"])])).await;
    core.create(&command("/shop/by-hand"), 0);
    let text = SHOP.replace("NAME: db", "NAME: other");
    let proposal = core.propose(file(&text, json!({}))).await;
    let plan = core.plan(&proposal);
    assert_eq!(
        json!(fields(&plan, &proposal)),
        json!([["/shop/web env.LEVEL", true], ["/shop/web env.NAME", false]])
    );
    assert!(
        plan.secrets.is_empty() && plan.jobs.is_empty() && proposal.staying == ["/shop/by-hand"]
    );

    let without =
        core.propose(file(&SHOP.replace("  cache: {image: redis}\n", ""), json!({}))).await;
    assert!(
        json!(core.plan(&without).apps)
            .to_string()
            .contains(r#""id":"/shop/cache","kind":"delete""#)
    );
}

#[tokio::test]
async fn a_renamed_volume_is_named_as_left_behind() {
    let core = Core::with_shop().await;
    assert!(core.propose(file(SHOP, json!({}))).await.unmounted.is_empty());
    let renamed = core.propose(file(&SHOP.replace("data:", "files:"), json!({}))).await;
    assert_eq!(renamed.unmounted, ["/shop/data"]);
}

#[tokio::test]
async fn a_renamed_service_names_the_volumes_that_only_it_had() {
    let (core, text) = (Core::new(), "services: {one: {image: i, volumes: [/own, 'data:/data']}}");
    core.deploy(file(text, json!({}))).await;
    let renamed = core.propose(file(&text.replace("one", "uno"), json!({}))).await;
    assert_eq!(renamed.unmounted, ["/shop/one.own"]);
}

#[tokio::test]
async fn the_files_that_a_project_refers_to_stay_as_they_are_deployed() {
    let text = "
services:
  a: {image: i, env_file: a.env, environment: {OWN: x}, secrets: [key], volumes: ['./a.conf:/a.conf:ro']}
  b: {image: i, env_file: a.env}
secrets: {key: {file: key.txt}}";
    let (core, mut first) = (Core::new(), file(text, json!({})));
    assert_eq!(core.propose(first.clone()).await.files, ["a.env"]);
    if let DraftChange::File { others, .. } = &mut first {
        let all = json!({"a.env": "OWN=y\nWORDS=a b", "key.txt": "sesame", "a.conf": "listen 80"});
        *others = serde_json::from_value(all).unwrap();
    }
    core.deploy(first).await;
    let same = core.propose(file(text, json!({}))).await;
    assert!(same.files.is_empty() && core.plan(&same).is_empty, "{same:?} {:?}", core.plan(&same));
}

#[tokio::test]
async fn the_files_of_a_project_from_an_earlier_release_become_trees() {
    let (core, text) =
        (Core::new(), "services: {a: {image: db, volumes: ['./site:/s:ro', './data:/d']}}");
    let mut earlier = core.propose(file(text, json!({}))).await;
    let mut posted: Value = json(&earlier.request.unwrap().1);
    let app = &mut posted["group"]["apps"][0];
    app["labels"] = json!({});
    app["configFiles"] = json!({"/s/index.html": "hello"});
    app["container"]["volumes"] = json!([{"containerPath": "/d", "hostPath": "volume:folder.data", "mode": "RW", "persistent": {"size": 1_024}}]);
    earlier.request = Some(("PUT".to_owned(), posted.to_string()));
    core.send(&earlier);
    let (console, _) = images::console(&core, true);
    let Proposal { uploads, unmounted, drift, .. } =
        console.propose(draft(file(text, json!({})))).await.unwrap();
    let all =
        uploads.iter().map(|it| (&*it.name, Vec::from_iter(it.texts.values().map(String::as_str))));
    assert_eq!(Vec::from_iter(all), [("site", vec!["hello"]), ("folder.data", vec![])]);
    assert!(unmounted.is_empty() && drift.is_empty(), "{unmounted:?} {drift:?}");
}

#[tokio::test]
async fn a_password_that_is_needed_in_a_new_place_is_asked_for_again() {
    let core = Core::with_shop().await;
    for text in [
        SHOP.replace("@db/shop", "@db/other"),
        SHOP.replace("image: redis", "image: redis, command: 'x ${DB_PASSWORD}'"),
    ] {
        let proposal = core.propose(file(&text, json!({}))).await;
        assert!(
            proposal.request.is_none()
                && proposal.refusal.unwrap().text.contains("`DB_PASSWORD` again")
        );
        assert!(
            core.propose(file(&text, json!({"DB_PASSWORD": "sesame"}))).await.request.is_some()
        );
    }
}

#[tokio::test]
async fn edits_say_what_others_have_changed_since_and_what_is_wrong_with_them() {
    let core = Core::with_shop().await;
    let image = |member| edit(member, Field::Image, ["web:1.1", "web:2"]);
    let proposal = core.propose(DraftChange::Edits(vec![image("migrate")])).await;
    let [theirs, ours] =
        [&proposal.overtaken, &proposal.jobs].map(|it| it[0].fields[0].to.as_deref());
    assert_eq!([theirs, ours], [Some("web:1.2"), Some("web:2")]);
    let more = core.propose(DraftChange::Edits(vec![edit("db", Field::Mem, ["1", "256"])])).await;
    assert_eq!(
        json!(fields(&core.plan(&more), &more)),
        json!([["/shop/db mem", false], ["/shop/db resourceLimits.mem", false]])
    );
    for (edit, words) in [
        (edit("web", Field::Mem, ["1", "NaN"]), "`NaN` is not a number"),
        (edit("web", Field::Cpus, ["1", "-1"]), "cpus"),
        (edit("migrate", Field::Instances, ["1", "2"]), "cannot be set for a job"),
        (image("gone"), "/shop/gone is gone"),
    ] {
        let Proposal { request, refusal, .. } = core.propose(DraftChange::Edits(vec![edit])).await;
        assert!(request.is_none() && refusal.as_ref().unwrap().text.contains(words), "{refusal:?}");
    }
}

#[tokio::test]
async fn only_those_who_may_deploy_a_group_get_its_file_its_drafts_and_its_fates() {
    let core = Core::with_shop().await;
    let other = auth::Role::Deployer { groups: vec!["/shop/web".to_owned()] };
    let own = auth::Role::Deployer { groups: vec!["/shop".to_owned()] };
    for (role, may) in [(auth::Role::Viewer, false), (other, false), (own, true)] {
        let caller =
            Caller { identity: Identity::User { name: "ann".to_owned(), role }, acls: None };
        let console = Arc::new(core.console()).for_caller(&caller);
        let page =
            console.project_page(ProjectQuery::from_query("group=/shop&tab=file")).await.unwrap();
        assert_eq!(page.and_then(|it| it.source).is_some(), may);
        match console.propose(draft(file(SHOP, json!({})))).await {
            Ok(proposal) => assert!(
                may && proposal.revision == core.revision() && core.plan(&proposal).is_empty
            ),
            Err(error) => assert!(!may && matches!(error, ConsoleError::Forbidden { .. })),
        }
        assert_eq!(
            console
                .fates(FatesQuery { group: "/shop".to_owned(), with_volumes: false })
                .await
                .is_ok(),
            may
        );
    }
}

#[tokio::test]
async fn secrets_stay_while_a_volume_of_the_group_does() {
    let core = Core::with_shop().await;
    let fates = async |core: &Arc<Core>| {
        core.console()
            .fates(FatesQuery { group: "/shop".to_owned(), with_volumes: false })
            .await
            .unwrap()
            .parts
    };
    assert_eq!(
        json!(fates(&core).await),
        json!([
            ["app_stops", ["/shop/cache", "/shop/db", "/shop/web"]],
            ["job_goes", ["/shop/migrate"]],
            ["domain_goes", ["shop.test"]],
            ["volume_stays", ["/shop/data"]],
            ["secret_stays_with_data", ["/shop/db-password", "/shop/web.database-url"]]
        ])
    );
    let core = Core::new();
    let text = "services: {a: {image: i, environment: {PASSWORD: $PASSWORD}}}";
    core.deploy(file(text, json!({"PASSWORD": "x"}))).await;
    assert_eq!(fates(&core).await[1], (PartFate::SecretGoes, vec!["/shop/password".to_owned()]));
}
