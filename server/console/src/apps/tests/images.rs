//! The images of a pasted or reviewed compose file, with an API that knows the tags of `db`.

use axum::Json;
use axum::response::{IntoResponse as _, Response};
use axum::routing::{get, post};
use console_data::compose::Plan;
use console_data::project::Proposal;
use model::content::Digest;
use serde_json::{Value, json};
use wire::content::{Found, Image, LOOKUP_PATH, Listing, Lookup, PATH};

use super::pasted::ask;
use super::project::{draft, file};
use super::{AppsConsole, Arc, ChangeFeed, Core, Mutex, Router, StatusCode, apps_router, config};

const PIN: Digest = Digest([1; 32]);

pub(super) type Asked = Arc<Mutex<Vec<String>>>;

fn answer(image: &str, has_store: bool) -> Response {
    let refusal = |status, message| (status, Json(json!({"message": message}))).into_response();
    if !has_store {
        return refusal(StatusCode::UNPROCESSABLE_ENTITY, "no active agent has a store");
    } else if !image.starts_with("db") {
        return refusal(StatusCode::NOT_FOUND, "no such image");
    }
    let image = Image { volumes: vec!["/data".to_owned()], ..Image::default() };
    Json(Found { digest: Some(PIN.to_string()), image, healthcheck: Some(json!({})) })
        .into_response()
}

pub(super) fn console(core: &Arc<Core>, has_store: bool) -> (AppsConsole, Asked) {
    let asked = Asked::default();
    let noted = Arc::clone(&asked);
    let look_up = move |Json(Lookup { image, .. })| {
        let response = answer(&image, has_store);
        noted.lock().unwrap().push(image);
        std::future::ready(response)
    };
    let unavailable = (!has_store).then(String::new);
    let list = move || std::future::ready(Json(Listing { unavailable, ..Listing::default() }));
    let api = Router::new().route(LOOKUP_PATH, post(look_up)).route(PATH, get(list));
    (core.console().with_api(api), asked)
}

async fn paste(has_store: bool, body: Value) -> (Plan, Vec<String>) {
    let (console, asked) = console(&Core::new(), has_store);
    let plan = ask(&apps_router(Arc::new(console), ChangeFeed::new().1, config()), body).await;
    (plan, asked.lock().unwrap().clone())
}

#[tokio::test]
async fn pasted_text_gets_pinned_images_whose_volumes_last() {
    for (text, volume) in
        [("services: {a: {image: db}, b: {image: db}}", "a.data"), ("docker run db", "db.data")]
    {
        let (Plan { items, warnings, .. }, asked) = paste(true, json!({"text": text})).await;
        assert_eq!(items[0].image, format!("db@{PIN}"));
        assert_eq!(items[0].volumes, [(volume.to_owned(), 1_024)]);
        assert_eq!((asked, warnings), (vec!["db".to_owned()], vec![]));
    }
}

#[tokio::test]
async fn nothing_is_pulled_for_a_draft_or_a_file_that_is_refused() {
    let draft = json!({"text": "services: {a: {image: db}}", "is_draft": true});
    let flawed = json!({"text": "services: {a: {image: db}, b: {build: .}}"});
    for body in [draft, flawed] {
        assert_eq!(paste(true, body).await.1, [""; 0]);
    }
}

#[tokio::test]
async fn an_unknown_image_is_named_and_a_cluster_without_a_store_gets_no_project() {
    let body = json!({"text": "services: {a: {image: typo}}"});
    let (Plan { warnings, requests, .. }, _) = paste(true, body.clone()).await;
    assert!(warnings[0].text.contains("no such image") && requests.len() == 1, "{warnings:?}");
    let (Plan { refusal, requests, .. }, _) = paste(false, body).await;
    assert!(refusal.unwrap().text.contains("no active agent") && requests.is_empty());
}

#[tokio::test]
async fn a_review_looks_up_only_new_names_and_replaces_no_image_by_an_unknown_one() {
    let core = Core::new();
    let (console, asked) = console(&core, true);
    let review = async |image: &str| {
        let change = file(&format!("services: {{a: {{image: '{image}'}}}}"), json!({}));
        console.propose(draft(change)).await.unwrap()
    };
    let first = review("db:1").await;
    core.send(&first);
    assert_eq!(review("db:1").await.request, first.request);
    let (_, body) = review("db:2").await.request.unwrap();
    assert!(body.contains(&format!("db:2@{PIN}")) && body.contains("volume:a.data"), "{body}");
    let Proposal { request, refusal, .. } = review("typo").await;
    assert!(request.is_none() && refusal.unwrap().text.contains("is not replaced"));
    assert_eq!(*asked.lock().unwrap(), ["db:1", "db:2", "typo"]);
}
