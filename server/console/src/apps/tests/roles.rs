//! What a deployer sees in the console.

use axum::Extension;
use web::auth::{self, Caller, Identity};

use super::*;

#[tokio::test]
async fn a_deployer_sees_only_its_own_apps_and_sandboxes() {
    let core = Core::new();
    let [own, foreign] = ["/shop/mine", "/bank/vault"].map(|id| {
        core.create(&command(id), 1);
        core.run_on("S1").remove(0)
    });
    let role = auth::Role::Deployer { groups: vec!["/shop".to_owned()] };
    let identity = Identity::User { name: "dana".to_owned(), role };
    let router = core.router().layer(Extension(Caller { identity, acls: None }));
    for path in ["/ui/apps", "/ui/api/v1/apps", "/ui/api/v1/changes"] {
        let page = get(router.clone(), path, &[]).await;
        assert_has(&page, &["shop"]);
        assert!(!page.body.contains("bank"), "{path}: {}", page.body);
    }

    for (task, status) in [(&own, 303), (&foreign, 404)] {
        let answer = get(router.clone(), &format!("/ui/tasks/{task}/executor"), &[]).await;
        assert_eq!(answer.status, status, "{task}");
    }

    let sandbox = |task: &TaskId| format!("/frameworks/F-0000/executors/{task}/runs/latest");
    let (own, foreign) = (sandbox(&own), sandbox(&foreign));
    let (forwarded, refused) = ("no leading Mesos master", "do not allow you to read");
    for (path, expected) in [
        (format!("/var/lib/mesos/slaves/S1{own}/stdout"), forwarded),
        (format!("{foreign}/stdout"), refused),
        (format!("{foreign}{own}"), refused),
        (format!("{own}/../x"), refused),
        (own.replace("F-0000", "F-0001"), refused),
        ("/slave/log".to_owned(), refused),
    ] {
        for call in ["browse", "folder", "read", "search", "download"] {
            let url = format!("/ui/api/v1/agents/S1/files/{call}?path={path}");
            assert_has(&get(router.clone(), &url, &[]).await, &[expected]);
        }
    }
}

#[tokio::test]
async fn a_deployer_is_told_its_limits_but_not_what_exists_beyond_them() {
    let core = Core::new();
    core.create(&command("/bank/vault"), 1);
    let router = core.router().layer(Extension(auth::policy::samples::deployer()));
    for (path, text) in [
        ("/bank/vault", "Your role covers only /shop."),
        ("/bank/nothing", "Your role covers only /shop."),
        ("?group=/bank", "Your role covers only /shop."),
        ("/shop/nothing", "destroyed or never existed"),
        ("?modal=new-app", "Docker applications in /shop. Commands without an image"),
    ] {
        assert_has(&get(router.clone(), &format!("/ui/apps{path}"), &[]).await, &[text]);
    }
}

#[tokio::test]
async fn a_custom_executors_sandbox_belongs_to_the_group_of_its_app() {
    let core = Core::new();
    let app = br#"{"id": "/shop/custom", "cmd": "x", "executor": "/opt/run"}"#.to_vec();
    let [custom, built_in] = [app, command("/marathon-shop/plain")].map(|app| {
        core.create(&app, 1);
        core.run_on("S1").remove(0)
    });
    let place = core.console().log_location(custom.to_string()).await.unwrap();
    assert_eq!(place.executor, format!("marathon-{custom}"));
    for (group, executor, is_allowed) in [
        ("/shop", place.executor.as_str(), true),
        ("/marathon-shop", place.executor.as_str(), false),
        ("/shop", built_in.as_str(), false),
        ("/marathon-shop", built_in.as_str(), true),
    ] {
        let role = auth::Role::Deployer { groups: vec![group.to_owned()] };
        let identity = Identity::User { name: "dana".to_owned(), role };
        let router = core.router().layer(Extension(Caller { identity, acls: None }));
        let path = format!("/frameworks/F-0000/executors/{executor}/runs/latest");
        let url = format!("/ui/api/v1/agents/S1/files/browse?path={path}");
        let expected = if is_allowed { "no leading Mesos master" } else { "do not allow you" };
        assert_has(&get(router, &url, &[]).await, &[expected]);
    }
}
