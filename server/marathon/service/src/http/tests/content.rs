//! The content store, with agents that are servers of the test on loopback.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};

use axum::body::Body;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, Request, StatusCode};
use axum::response::{IntoResponse as _, Response};
use axum::{Json, Router};
use bytes::Bytes;
use marathon_core::Command;
use marathon_core::roster::Agent;
use model::content::Digest;
use model::content::calls::{self, Commit, Committed, Gap, ImageFacts, Pull, Summary};
use model::content::messages::{self, Copies, Order, Report, Status};
use model::{AgentId, AppId};
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;
use tokio_util::task::AbortOnDropHandle;
use web::auth::Role;
use wire::content::{Comparisons, FolderPolicy};

use super::cluster::seal;
use super::roles::{deployer, expect, with_role};
use super::{TestMarathon, TestResponse, get, raw, send};
use crate::MarathonConfig;
use crate::http::Backend as _;
use crate::secrets::content_token;

/// To these agents, a root is an image if its first byte is odd, and one for ARM if that is 9.
const IMAGE: Digest = Digest([1; 32]);
const TREE: Digest = Digest([2; 32]);
const NEWER: Digest = Digest([3; 32]);
const ARM: Digest = Digest([9; 32]);
const TOOL: &str = "ekiden.invalid/shop/tool:1";

/// The side of an agent that Marathon's core talks to.
pub(super) struct Store {
    address: String,
    held: BTreeSet<Digest>,
}

impl Store {
    pub(super) fn serve(&mut self, request: &messages::Request) -> Report {
        let jobs = request.jobs.iter().map(|job| {
            match &job.order {
                Order::Survey => {
                    return (job.id, Status::Found(self.held.iter().map(|it| (*it, 5)).collect()));
                }
                Order::Hold(root, _) => self.held.extend([root]),
                Order::Release(roots) => self.held.retain(|it| !roots.contains(it)),
                other => unreachable!("{other:?}"),
            }
            (job.id, Status::Done)
        });
        let jobs = jobs.collect();
        Report {
            address: self.address.clone(),
            platform: "linux/amd64".to_owned(),
            jobs,
            ..Report::default()
        }
    }
}

/// The side that the handlers call.
#[derive(Default)]
struct Disk {
    /// What has been uploaded to each stage. A bundle is the text of its root.
    staged: BTreeSet<(String, Digest)>,
    is_full: bool,
    has_image: bool,
    pulls: usize,
    /// The paths whose data it was asked to keep.
    kept: Vec<String>,
}

type Shared = Arc<Mutex<Disk>>;

async fn answer(
    State(disk): State<Shared>,
    Path(name): Path<String>,
    headers: HeaderMap,
    body: Bytes,
) -> Response {
    assert_eq!(headers[calls::TOKEN], content_token(&seal(1)));
    let mut disk = disk.lock().unwrap();
    match &*name {
        calls::COMMIT if disk.is_full => {
            (StatusCode::INSUFFICIENT_STORAGE, "the disk is full").into_response()
        }
        calls::COMMIT => {
            let Commit { root, stage, known } = serde_json::from_slice(&body).unwrap();
            if !(disk.staged.contains(&(stage, root)) || known.contains(&root)) {
                return Json(Committed::Lacks(vec![Gap {
                    digest: root,
                    offset: known.len() as u64,
                }]))
                .into_response();
            }
            let platform = if root == ARM { "linux/arm64" } else { "linux/amd64" }.to_owned();
            let image = (root.0[0] % 2 == 1).then(|| ImageFacts { platform, volumes: Vec::new() });
            Json(Committed::Whole(Summary { bytes: 5, image })).into_response()
        }
        calls::READ => "bytes".into_response(),
        calls::LOOKUP => {
            let pulls = serde_json::from_slice::<calls::Lookup>(&body).unwrap().pull != Pull::Never;
            disk.pulls += usize::from(pulls);
            if !(disk.has_image || pulls) {
                return (StatusCode::NOT_FOUND, "no such image").into_response();
            }
            Json(calls::Found {
                digest: Some(if pulls { NEWER } else { IMAGE }),
                facts: ImageFacts::default(),
                check: Some(model::lifetime::ImageCheck { retries: 7, ..Default::default() }),
            })
            .into_response()
        }
        calls::BEQUEATH => {
            let calls::Bequest { paths, .. } = serde_json::from_slice(&body).unwrap();
            disk.kept.extend(paths.clone());
            Json(paths).into_response()
        }
        other => {
            let stage = other.strip_prefix(calls::UPLOAD).unwrap().to_owned();
            disk.staged.insert((stage, str::from_utf8(&body).unwrap().parse().unwrap()));
            StatusCode::NO_CONTENT.into_response()
        }
    }
}

struct Cluster {
    marathon: Arc<TestMarathon>,
    api: Router,
    disks: BTreeMap<String, Shared>,
    _servers: Vec<AbortOnDropHandle<()>>,
}

async fn cluster() -> Cluster {
    let (marathon, api) = TestMarathon::leading();
    let (mut disks, mut servers, mut agents) = (BTreeMap::new(), Vec::new(), Vec::new());
    for name in ["S1", "S2", "S3"] {
        let (disk, listener) =
            (Shared::default(), tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap());
        let store =
            Store { address: listener.local_addr().unwrap().to_string(), held: BTreeSet::new() };
        let routes =
            Router::new().route(&format!("{}{{*name}}", calls::PATH), axum::routing::post(answer));
        let routes = routes.with_state(Arc::clone(&disk));
        servers.push(host::tasks::owned(async { axum::serve(listener, routes).await.unwrap() }));
        disks.insert(name.to_owned(), disk);
        marathon.stores.lock().unwrap().insert(AgentId::from(name), store);
        let (host, attributes) = (format!("host-{name}").into(), Arc::default());
        let agent = Agent {
            host,
            attributes,
            is_deactivated: false,
            is_emptying: false,
            address: None,
            presence: model::roster::Presence::Present,
            unavailability: None,
        };
        agents.push((AgentId::from(name), Some(agent)));
    }
    marathon.apply(Command::AgentsListed { agents, is_complete: true });
    Cluster { marathon, api, disks, _servers: servers }
}

async fn claim(api: &Router, root: Digest, group: &str, name: &str) -> TestResponse {
    let claim = json!({"group": group, "name": name, "is_pushed": name.contains(':')});
    send(api, "PUT", &format!("/ekiden/v1/content/{root}"), Some(claim)).await
}

async fn upload(api: &Router, root: Digest, group: &str, name: &str) -> TestResponse {
    let lack = claim(api, root, group, name).await;
    assert_eq!(lack.status, 202, "{}", lack.text);
    let path = format!(
        "/ekiden/v1/content/{root}/blobs?group={group}&agent={}",
        lack.json()["agent"].as_str().unwrap()
    );
    let sent = raw(api, Request::post(path).body(Body::from(root.to_string())).unwrap()).await;
    assert_eq!(sent.status, 204, "{}", sent.text);
    claim(api, root, group, name).await
}

fn running(image: &str) -> Value {
    json!({"container": {"docker": {"image": image}}})
}

async fn listed(api: &Router) -> Value {
    get(api, "/ekiden/v1/content").await.json()
}

#[tokio::test]
async fn the_listing_says_why_the_store_is_unavailable_and_wakes_nothing() {
    let why = async |api: &Router| {
        listed(api).await["unavailable"].as_str().unwrap_or_default().to_owned()
    };
    let unsealed = TestMarathon::configured(
        MarathonConfig::new("10.0.0.1", 8080),
        true,
        CancellationToken::new(),
    );
    assert!(why(&unsealed.1).await.contains("--cluster_secret_file"));
    let (marathon, api) = TestMarathon::leading();
    assert!(why(&api).await.contains("has not listed"));
    marathon.apply(Command::AgentsListed { agents: Vec::new(), is_complete: true });
    assert!(why(&api).await.contains("no active agent"));
    let cluster = cluster().await;
    assert_eq!(why(&cluster.api).await, "");

    assert!(!cluster.marathon.snapshot().unwrap().content.is_awake);
}

#[tokio::test]
async fn an_upload_gets_two_holders_and_only_then_may_a_real_change_name_it() {
    let Cluster { api, _servers, .. } = cluster().await;
    let dana = with_role(&api, deployer("/shop"));
    let mut app = running(&format!("ekiden.invalid/shop/web@{IMAGE}"));
    app["id"] = json!("/shop/web");
    app["fetch"] = json!([{"uri": format!("files:a.jar@{TREE}")}]);
    let group = json!({"apps": [app]});
    expect(&dana, "PUT /v2/groups/shop?dryRun=true", group.clone(), 200).await;
    assert!(
        expect(&dana, "PUT /v2/groups/shop", group.clone(), 422).await.contains("`ekiden deploy`")
    );
    let item = upload(&dana, IMAGE, "/shop", "ekiden.invalid/shop/web").await.json();
    assert_eq!(
        (item["hosts"].as_array().unwrap().len(), &item["image"]["platform"]),
        (2, &json!("linux/amd64"))
    );
    assert_eq!(
        claim(&dana, TREE, "/shop", "a.jar").await.json()["blobs"][0]["offset"],
        1,
        "the image is known"
    );
    upload(&dana, TREE, "/shop", "a.jar").await;
    expect(&dana, "PUT /v2/groups/shop", group, 200).await;
    assert_eq!(claim(&dana, TREE, "/shop", "a.jar").await.json()["used_by"], json!(["/shop/web"]));
}

#[tokio::test]
async fn knowing_a_digest_is_no_permission() {
    let Cluster { api, _servers, .. } = cluster().await;
    let [shop, bank] = ["/shop", "/bank"].map(|it| with_role(&api, deployer(it)));
    let viewer = with_role(&api, Role::Viewer);
    let app = json!({"container": {"docker": {"image": "x", "network": "BRIDGE"}}, "uris": [format!("files:a@{TREE}")]});
    let read = format!("GET /ekiden/v1/content/{TREE}/blobs/{TREE}");
    let tries = async || {
        let claimed = claim(&bank, TREE, "/bank", "a").await;
        let posted = expect(&bank, "PUT /v2/apps/bank/a", app.clone(), 422).await;
        let tagged = expect(&bank, "PUT /v2/apps/bank/a", running(TOOL), 422).await;
        (
            claimed.json()["blobs"].take(),
            posted,
            tagged,
            expect(&bank, &read, Value::Null, 404).await,
            listed(&bank).await,
        )
    };
    let before = tries().await;
    upload(&shop, TREE, "/shop", "site").await;
    upload(&shop, IMAGE, "/shop", TOOL).await;
    assert_eq!(tries().await, before);
    assert_eq!(claim(&bank, TREE, "/shop", "site").await.status, 403);
    expect(
        &bank,
        &format!("POST /ekiden/v1/content/{TREE}/blobs?group=/shop&agent=S1"),
        Value::Null,
        403,
    )
    .await;
    expect(&bank, &format!("DELETE /ekiden/v1/content/{IMAGE}?name={TOOL}"), Value::Null, 404)
        .await;
    assert_eq!(expect(&shop, &read, Value::Null, 200).await, "bytes");
    expect(&viewer, &read, Value::Null, 403).await;
    assert_eq!(listed(&viewer).await["items"].as_array().unwrap().len(), 2);

    expect(&api, "PUT /v2/apps/bank/a", app.clone(), 201).await;
    expect(&bank, "PUT /v2/apps/bank/a?force=true", json!({"mem": 64}), 200).await;
    assert!(!listed(&bank).await.to_string().contains("shop"));
    expect(&bank, "PUT /v2/apps/bank/b", app, 422).await;
}

#[tokio::test]
async fn a_full_agent_is_passed_over_and_a_wrong_claim_changes_nothing() {
    let Cluster { api, disks, _servers, .. } = cluster().await;
    let first = claim(&api, TREE, "/shop", "site").await.json()["agent"].take();
    disks[first.as_str().unwrap()].lock().unwrap().is_full = true;
    assert_ne!(claim(&api, TREE, "/shop", "site").await.json()["agent"], first);

    let early =
        json!({"group": "/shop", "name": "ekiden.invalid/shop/a", "platform": "linux/arm64/v8"});
    let early = expect(&api, &format!("PUT /ekiden/v1/content/{ARM}"), early, 422).await;
    assert!(early.contains("`platform: linux/amd64`"), "{early}");
    assert!(
        upload(&api, ARM, "/shop", "ekiden.invalid/shop/a")
            .await
            .text
            .contains("--platform linux/amd64")
    );
    assert!(
        upload(&api, TREE, "/shop", "ekiden.invalid/shop/a")
            .await
            .text
            .contains("must be an image")
    );
    assert!(upload(&api, IMAGE, "/shop", "site").await.text.contains("must be files"));
    for name in ["ekiden.invalid/bank/a", "ekiden.invalid/shop/A", "site:1", "", &"x".repeat(2_000)]
    {
        assert_eq!(claim(&api, IMAGE, "/shop", name).await.status, 422, "{name}");
    }
    disks.values().for_each(|it| it.lock().unwrap().is_full = true);
    assert_eq!(claim(&api, TREE, "/shop", "site").await.status, 507);
    assert_eq!(listed(&api).await["items"], json!([]));
}

#[tokio::test]
async fn a_pushed_tag_is_pinned_wherever_it_is_posted_and_stays_while_it_is_in_use() {
    let Cluster { api, marathon, _servers, .. } = cluster().await;
    upload(&api, IMAGE, "/shop", TOOL).await;
    assert_eq!(listed(&api).await["items"][0]["names"].as_array().unwrap().len(), 1);
    let pod = json!({"containers": [{"name": "a", "resources": {}, "image": {"id": TOOL}}]});
    let group = json!({"apps": [{"id": "a", "container": running(TOOL)["container"]}]});
    for (path, body) in [
        ("/v2/apps/shop/web", running(TOOL)),
        ("/v2/pods/shop/pod", pod),
        ("/v2/groups/shop/inner", group),
        ("/ekiden/v1/jobs/shop/job", json!({"id": "/shop/job", "task": running(TOOL)})),
    ] {
        let answer = send(&api, "PUT", path, Some(body)).await;
        assert!(answer.status.is_success(), "{path}: {}", answer.text);
    }
    upload(&api, NEWER, "/shop", "ekiden.invalid/shop/tool:2").await;
    marathon.recover();
    let state = marathon.snapshot().unwrap();
    let images = state.present_specs().map(|it| it.workload().image().unwrap().image.clone());
    assert_eq!(Vec::from_iter(images), vec![format!("{TOOL}@{IMAGE}"); 4]);
    let refusal =
        expect(&api, &format!("DELETE /ekiden/v1/content/{IMAGE}?name={TOOL}"), Value::Null, 409)
            .await;
    assert!(refusal.contains("'/shop/inner/a'"), "{refusal}");
    expect(&api, &format!("DELETE /ekiden/v1/content/{NEWER}?name=shop/tool:2"), Value::Null, 204)
        .await;
    assert_eq!(marathon.snapshot().unwrap().content.pushed_images().len(), 1);
}

#[tokio::test]
async fn a_lookup_takes_what_the_apps_agent_has_and_else_pulls_on_one() {
    let Cluster { api, marathon, disks, _servers } = cluster().await;
    let look = async |pull: &str| {
        let body = json!({"app": "/web", "image": "nginx", "pull": pull});
        send(&api, "POST", "/ekiden/v1/images/lookup", Some(body)).await
    };
    let pulls = || Vec::from_iter(disks.values().map(|it| it.lock().unwrap().pulls));
    assert_eq!(look("never").await.error(), (404, "host-S3: no such image".to_owned()));
    assert_eq!(
        (look("missing").await.json()["digest"].take(), pulls()),
        (json!(NEWER), vec![1, 0, 0])
    );
    expect(&api, "PUT /v2/apps/web", running("nginx"), 201).await;
    marathon.run_on("S3");
    disks["S3"].lock().unwrap().has_image = true;
    assert_eq!(look("missing").await.json()["digest"], json!(IMAGE));
    assert_eq!(look("missing").await.json()["healthcheck"]["Retries"], 7);
    assert_eq!(
        (look("always").await.json()["digest"].take(), pulls()),
        (json!(NEWER), vec![1, 0, 1])
    );
}

#[tokio::test]
async fn a_deploy_that_gives_an_images_volume_a_place_first_has_its_data_kept() {
    let Cluster { api, marathon, disks, _servers } = cluster().await;
    expect(&api, "PUT /v2/apps/shop/db", running("postgres"), 201).await;
    marathon.run_on("S3");
    let mut db = running("postgres");
    (db["id"], db["labels"]) = (json!("db"), json!({"EKIDEN_IMAGE_VOLUMES": r#"["/data"]"#}));
    db["container"]["volumes"] = json!([{"containerPath": "/data", "hostPath": "volume:db.data", "mode": "RW", "persistent": {"size": 7}}]);
    let project = json!({"group": {"apps": [db]}, "formerJobs": []});
    let kept = || disks["S3"].lock().unwrap().kept.clone();

    expect(&api, "PUT /ekiden/v1/projects/shop?dryRun=true", project.clone(), 200).await;
    let outdated = "PUT /ekiden/v1/projects/shop?revision=0000000000000001";
    expect(&api, outdated, project.clone(), 409).await;
    expect(&api, "PUT /v2/apps/shop/db", json!({"instances": 2}), 200).await;
    marathon.run_on("S2");
    let refusal = expect(&api, "PUT /ekiden/v1/projects/shop", project.clone(), 422).await;
    assert!(refusal.contains("scale it to 1"), "{refusal}");
    expect(&api, "PUT /v2/apps/shop/db", json!({"instances": 1}), 200).await;
    assert!(kept().is_empty() && marathon.snapshot().unwrap().volumes.requested.is_empty());

    expect(&api, "PUT /ekiden/v1/projects/shop?force=true", project.clone(), 200).await;
    let state = marathon.snapshot().unwrap();
    let wanted =
        state.volumes.requested.iter().map(|(path, it)| (path.to_string(), it.host.clone()));
    assert_eq!(Vec::from_iter(wanted), [("/shop/db.data".to_owned(), Some("host-S3".to_owned()))]);
    expect(&api, "PUT /ekiden/v1/projects/shop?force=true", project, 200).await;
    assert_eq!(kept(), ["/data"]);
}

#[tokio::test]
async fn written_copies_are_ties_and_no_deployer_overwrites_those_of_an_app_with_host_access() {
    let Cluster { api, marathon, _servers, .. } = cluster().await;
    let [shop, bank] = ["/shop", "/bank"].map(|it| with_role(&api, deployer(it)));
    upload(&shop, TREE, "/shop", "site").await;
    let path = format!("copy:site@{TREE}");
    let mut app = running("x");
    app["container"]["volumes"] =
        json!([{"containerPath": "/srv", "hostPath": path, "mode": "RW"}]);
    expect(&shop, "PUT /v2/apps/shop/web", app.clone(), 201).await;
    let copies = vec![Copies {
        app: AppId::parse("/shop/web").unwrap(),
        folder: "/w".to_owned(),
        slots: Vec::new(),
    }];
    let report =
        marathon.stores.lock().unwrap().get_mut("S2").unwrap().serve(&messages::Request::default());
    marathon.apply(Command::ContentReported(AgentId::from("S2"), Report { copies, ..report }));
    assert_eq!(
        listed(&shop).await["ties"],
        json!([{"app": "/shop/web", "host": "host-S2", "volume": null, "folder": "/w"}])
    );
    assert_eq!(listed(&bank).await["ties"], json!([]));

    let (compare, body) = (
        "POST /ekiden/v1/folders/compare",
        json!({"app": "/shop/web", "host_path": path, "policy": "sync", "overwrite": true}),
    );
    let answer = expect(&shop, compare, body.clone(), 200).await;
    let Comparisons { policy, .. } = serde_json::from_str(&answer).unwrap();
    assert_eq!(policy, Some(FolderPolicy::Sync));
    expect(&bank, compare, body.clone(), 403).await;
    app["container"]["docker"]["privileged"] = json!(true);
    expect(&api, "PUT /v2/apps/shop/web?force=true", app, 200).await;
    assert!(expect(&shop, compare, body, 403).await.contains("privileged"));
}

#[tokio::test]
async fn no_deployer_seeds_a_volume_that_an_app_with_host_access_mounts() {
    let Cluster { api, _servers, .. } = cluster().await;
    let shop = with_role(&api, deployer("/shop"));
    upload(&shop, TREE, "/shop", "site").await;
    let path = format!("volume:site@{TREE}");
    let mut app = running("x");
    app["container"]["volumes"] = json!([{"containerPath": "/srv", "hostPath": path, "mode": "RW", "persistent": {"size": 1}}]);
    expect(&shop, "PUT /v2/apps/shop/first", app.clone(), 201).await;
    let mut privileged = app.clone();
    privileged["container"]["docker"]["privileged"] = json!(true);
    expect(&api, "PUT /v2/apps/shop/admin", privileged, 201).await;
    expect(&shop, "PUT /v2/apps/shop/second", app, 403).await;
    for (policy, overwrite, status) in
        [(None, false, 200), (None, true, 403), (Some("sync"), false, 403)]
    {
        let body = json!({"app": "/shop/first", "host_path": path, "policy": policy, "overwrite": overwrite});
        expect(&shop, "POST /ekiden/v1/folders/compare", body, status).await;
    }
}

#[tokio::test]
async fn only_a_folder_with_the_policy_sync_is_overwritten_and_the_policy_goes_with_its_last_user()
{
    let Cluster { api, _servers, .. } = cluster().await;
    upload(&api, TREE, "/shop", "site").await;
    let path = format!("volume:site@{TREE}");
    let mut app = running("x");
    app["container"]["volumes"] = json!([{"containerPath": "/srv", "hostPath": path, "mode": "RW", "persistent": {"size": 1}}]);
    for name in ["first", "second"] {
        expect(&api, &format!("PUT /v2/apps/shop/{name}"), app.clone(), 201).await;
    }
    let compare = async |policy: Option<&str>, overwrite: bool, status| {
        let body = json!({"app": "/shop/first", "host_path": path, "policy": policy, "overwrite": overwrite});
        let answer = expect(&api, "POST /ekiden/v1/folders/compare", body, status).await;
        serde_json::from_str::<Value>(&answer).unwrap()["policy"].clone()
    };
    compare(None, true, 422).await;
    compare(Some("keep"), true, 422).await;
    assert_eq!(compare(None, false, 200).await, Value::Null);
    assert_eq!(compare(Some("sync"), false, 200).await, "sync");
    for (name, policy) in [("second", json!("sync")), ("first", Value::Null)] {
        expect(&api, &format!("DELETE /v2/apps/shop/{name}?force=true"), Value::Null, 200).await;
        assert_eq!(compare(None, false, 200).await, policy);
    }
}
