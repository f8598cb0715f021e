//! The plan for a pasted compose file.

use axum::Extension;
use axum::body::{Body, to_bytes};
use axum::http::Request;
use console_data::compose::{PATH, Plan};
use serde_json::{Value, json};
use tower::ServiceExt as _;
use web::auth::policy::samples::deployer;

use super::{Core, Router, command};

async fn plan(router: &Router, group: &str, members: &str) -> Plan {
    let text = format!("services: {{a: {{image: i, {members}}}}}");
    ask(router, json!({"text": text, "group": group, "lang": "zh-CN"})).await
}

pub(super) async fn ask(router: &Router, body: Value) -> Plan {
    let body = body.to_string();
    let request =
        Request::post(PATH).header("host", "m:8080").header("content-type", "application/json");
    let answer = router.clone().oneshot(request.body(Body::from(body)).unwrap()).await.unwrap();
    serde_json::from_slice(&to_bytes(answer.into_body(), usize::MAX).await.unwrap()).unwrap()
}

#[tokio::test]
async fn a_pasted_file_gets_neither_the_files_nor_the_variables_of_the_master() {
    let plan = plan(&Core::new().router(), "", "user: $PATH, env_file: /etc/passwd").await;
    assert_eq!([plan.variables, plan.files], [["PATH"], ["/etc/passwd"]]);
    assert!(plan.refusal.unwrap().text.starts_with("缺少文件") && plan.requests.is_empty());
}

#[tokio::test]
async fn a_deployer_gets_requests_only_within_its_rights_and_learns_of_no_other_app() {
    let core = Core::new();
    core.create(&command("/bank/a"), 1);
    let router = core.router().layer(Extension(deployer()));
    for (group, members, is_allowed) in [
        ("/shop", "ports: ['80'], volumes: ['data:/data'], scale: 2", true),
        ("/shop", "ports: ['80:80']", false),
        ("/shop", "privileged: true, restart: 'no'", false),
        ("/bank", "", false),
    ] {
        let Plan { requests, refusal, fit, .. } = plan(&router, group, members).await;
        assert_eq!(
            (refusal, !requests.is_empty(), fit.unwrap().beyond.is_none()),
            (None, is_allowed, is_allowed),
            "{members}"
        );
    }
}

#[tokio::test]
async fn a_wrong_group_takes_no_field_away() {
    let plan = plan(&Core::new().router(), "我的 店", "user: $WHO").await;
    assert!(plan.variables == ["WHO"] && plan.refusal.unwrap().text.starts_with("分组"));
}

#[tokio::test]
async fn include_and_extends_find_only_the_files_that_were_sent() {
    let (router, folder) = (Core::new().router(), tempfile::tempdir().unwrap());
    let (real, db) = (folder.path().join("c.yaml"), "services: {db: {image: 'i:${TAG:-none}'}}");
    std::fs::write(&real, db).unwrap();
    std::fs::write(folder.path().join(".env"), "TAG=master").unwrap();
    let real = real.to_str().unwrap();
    // The tests run in the crate's folder.
    for path in [real, "Cargo.toml", &format!("{}{real}", "../".repeat(20))] {
        for text in [
            format!("include: ['{path}']"),
            format!("services: {{a: {{extends: {{file: '{path}', service: db}}}}}}"),
            format!("services: {{a: {{image: i, label_file: '{path}'}}}}"),
        ] {
            let Plan { files, refusal, .. } = ask(&router, json!({"text": text})).await;
            assert!(files == [path] && refusal.unwrap().text.contains("is missing"), "{text}");
        }
    }
    let sent = json!({"text": format!("include: ['{real}']"), "files": {real: db}});
    assert_eq!(ask(&router, sent).await.items[0].image, "i:none");
}

#[tokio::test]
async fn a_pasted_project_is_one_change_with_its_file_unless_its_group_has_other_apps() {
    let core = Core::new();
    core.create(&command("/bank/other"), 1);
    let router = core.router();
    let Plan { requests, .. } = plan(&router, "/shop", "user: $WHO").await;
    let [(path, body)] = &requests[..] else { panic!("{requests:?}") };
    let body: Value = serde_json::from_str(body).unwrap();
    assert_eq!(path, "/ekiden/v1/projects/shop");
    assert_eq!(body["source"]["files"]["compose.yaml"], "services: {a: {image: i, user: $WHO}}");
    assert_eq!(plan(&router, "/bank", "").await.requests[0].0, "/v2/apps");
}

#[tokio::test]
async fn a_choice_of_snapshots_that_cannot_be_sent_is_named() {
    let core = Core::new();
    core.create(&command("/bank/other"), 1);
    let text = "{services: {a: {image: i, volumes: ['cache:/cache']}}, volumes: {cache: }, x-ekiden: {snapshots: {cache: never}}}";
    for (group, is_named) in [("/shop", false), ("/bank", true)] {
        let Plan { warnings, .. } =
            ask(&core.router(), json!({"text": text, "group": group})).await;
        assert_eq!(
            warnings.iter().any(|it| it.key == "x-ekiden.snapshots"),
            is_named,
            "{warnings:?}"
        );
    }
}

#[tokio::test]
async fn a_file_goes_into_the_viewed_group_unless_it_has_another_name() {
    let router = Core::new().router();
    for (name, group) in
        [("", "/team/shop"), ("name: shop", "/team/shop"), ("name: blog", "/team/shop/blog")]
    {
        let text = format!("{name}\nservices: {{a: {{image: i}}}}");
        assert_eq!(ask(&router, json!({"text": text, "parent": "/team/shop"})).await.group, group);
    }
}

#[tokio::test]
async fn of_a_folder_only_the_files_that_are_used_are_asked_for() {
    let router = Core::new().router();
    let file = json!({"size": 1, "digest": "0".repeat(64)});
    let mut files = json!({".env": file, "compose.override.yaml": file, "notes.txt": file});
    let asked = |files: &Value| json!({"text": "services: {a: {image: 'i:$TAG'}}", "folder": {"name": "My Shop", "files": files}});
    let Plan { unread, requests, .. } = ask(&router, asked(&files)).await;
    assert!(unread == [".env", "compose.override.yaml"] && requests.is_empty(), "{unread:?}");
    // "TAG=1", and "services: {a: {scale: 2}}".
    files[".env"]["content"] = "VEFHPTE=".into();
    files["compose.override.yaml"]["content"] = "c2VydmljZXM6IHthOiB7c2NhbGU6IDJ9fQ==".into();
    let Plan { items, requests, .. } = ask(&router, asked(&files)).await;
    assert_eq!((&*items[0].id, &*items[0].image, items[0].instances), ("/my-shop/a", "i:1", 2));
    assert!(requests[0].1.contains("compose.override.yaml") && !requests[0].1.contains("TAG=1"));
}

#[tokio::test]
async fn typed_files_and_missing_folders_are_uploaded_like_those_of_a_folder() {
    let text = "services: {a: {image: i, volumes: ['./a.conf:/a.conf', './data:/data']}}";
    let asked = json!({"text": text, "files": {"a.conf": "listen 80", "other": "x"}});
    let Plan { uploads, files, requests, .. } = ask(&Core::new().router(), asked).await;
    let all =
        uploads.iter().map(|it| (&*it.name, Vec::from_iter(it.texts.values().map(String::as_str))));
    assert_eq!(
        Vec::from_iter(all),
        [("folder.a.conf", vec!["listen 80"]), ("folder.data", vec![])]
    );
    assert!(
        uploads.iter().all(|it| requests[0].1.contains(&format!("volume:{}@{}", it.name, it.root)))
    );
    assert_eq!(files, ["a.conf"]);
}
