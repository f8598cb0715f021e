//! The search, on both consoles of one cluster.

use console_data::FindResults;
use marathon_core::command::PutDocument;
use marathon_core::document::{DocumentKey, Expected};
use marathon_core::secret::SecretPath;
use serde_json::Value;
use web::auth::policy::Action;
use web::auth::policy::samples::{denied, deployer};

use super::placement::{Consoles, app};
use super::*;

fn apps() -> Vec<Value> {
    let staging = (0..20).map(|number| app(&format!("/staging/web{number}"), 0, 1));
    staging
        .chain([app("/nginx", 2, 1), app("/shop/suspended-web", 0, 1), app("/shop/db", 1, 1)])
        .collect()
}

async fn found(console: &Router, query: &str) -> FindResults {
    let answer = get(console.clone(), &format!("/ui/api/v1/find?{query}"), &[]).await;
    assert_eq!(answer.status, StatusCode::OK, "{}", answer.body);
    json(&answer.body)
}

#[tokio::test]
async fn both_consoles_find_apps_groups_agents_and_tasks_and_count_the_rest() {
    let consoles = Consoles::of(2, &apps()).await;
    for console in [&consoles.apps, &consoles.cluster] {
        let staging = found(console, "q=staging").await;
        assert_eq!(
            (staging.groups, staging.apps.len(), staging.more.apps),
            (vec!["/staging".to_owned()], 6, 14)
        );
        assert_eq!(found(console, "q=staging&limit=50").await.apps.len(), 20);
        assert_eq!(found(console, "q=web19&typos=true").await.apps, ["/staging/web19"]);
        assert_eq!(found(console, "q=ngnx").await, FindResults::default());
        let nginx = found(console, "q=ngnx&typos=true").await;
        assert_eq!((nginx.apps, nginx.tasks.len()), (vec!["/nginx".to_owned()], 2));
        let short = kit::format::task_tag(&nginx.tasks[1].id);
        assert_eq!(found(console, &format!("q={short}")).await.tasks, nginx.tasks[1..]);
        assert_eq!(
            found(console, "q=0").await.tasks[0].executor,
            "/agents/S0/frameworks/F-0001/executors/0"
        );
        assert_eq!(found(console, "q=NODE-1").await.agents[0].id, "S1");
        for wrong in ["limit=0", "limit=51", "limit=", "typos=yes"] {
            assert_eq!(
                get(console.clone(), &format!("/ui/api/v1/find?{wrong}"), &[]).await.status,
                400
            );
        }
    }
}

#[tokio::test]
async fn nobody_finds_or_counts_what_they_may_not_see() {
    let consoles = Consoles::of(2, &apps()).await.seen_by(&deployer());
    for console in [&consoles.apps, &consoles.cluster] {
        let web = found(console, "q=web").await;
        assert_eq!((web.apps, web.more.apps), (vec!["/shop/suspended-web".to_owned()], 0));
        assert_eq!(found(console, "q=db").await.tasks.len(), 1);
        for query in ["q=nginx", "q=staging&within=/staging", "q=ngnx&typos=true"] {
            assert_eq!(found(console, query).await, FindResults::default(), "{query}");
        }
    }
    let consoles = Consoles::of(2, &apps()).await.seen_by(&denied(Action::ViewTask, Some("root")));
    assert_eq!(found(&consoles.cluster, "q=nginx").await, FindResults::default());
    assert_eq!(found(&consoles.apps, "q=0").await.tasks, []);
}

#[tokio::test]
async fn beside_a_silent_or_older_leader_each_console_finds_what_it_knows() {
    let silent = |_| Router::new().fallback(std::future::pending::<()>);
    for served in [silent, |_| Router::new()] {
        let consoles = Consoles::with_servers(2, &apps(), served).await;
        for console in [&consoles.apps, &consoles.cluster] {
            let nginx = found(console, "q=nginx").await;
            assert_eq!((nginx.apps, nginx.tasks.len()), (vec!["/nginx".to_owned()], 2));
        }
    }
}

#[tokio::test]
async fn volumes_and_the_names_of_secrets_are_found_by_those_who_may_see_them() {
    let core = Core::new();
    let [own, foreign] = ["/shop/db", "/bank/db"].map(|id| volumes::start(&core, id).1);
    for path in ["/shop/db-password", "/bank/db-password"] {
        let key = DocumentKey::from(&SecretPath::parse(path).unwrap());
        let (request, value, expected) = (RequestId(9), Some("sealed".into()), Expected::Any);
        core.apply(Command::PutDocument(PutDocument { request, key, value, expected }));
    }
    let named = async |console: &Router, query: &str| {
        let FindResults { volumes, secrets, .. } = found(console, query).await;
        Vec::from_iter(volumes.into_iter().map(|it| it.id).chain(secrets))
    };
    let all = [foreign.uuid(), own.uuid(), "/bank/db-password", "/shop/db-password"];
    assert_eq!(named(&core.router(), "q=db").await, all);
    assert_eq!(named(&core.router(), &format!("q={}", own.uuid())).await, [own.uuid()]);
    let dana = core.router().layer(axum::Extension(deployer()));
    // The second question is the one that the cluster console asks in a deployer's name.
    for (console, query) in [(dana, "q=db"), (core.router(), "q=db&within=/shop")] {
        assert_eq!(named(&console, query).await, [own.uuid(), "/shop/db-password"]);
    }
}
