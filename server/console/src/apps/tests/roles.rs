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
