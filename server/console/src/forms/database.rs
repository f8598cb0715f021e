//! Carries out "Create Database" with requests to the public API, and so with the rights of the user.
//!
//! **Invariant:** the passwords are made here and go only into secrets. No secret and no volume that exists is touched.

mod plan;

use std::sync::Arc;

use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::response::{IntoResponse as _, Redirect, Response};
use axum::{Json, Router};
use console_data::escape;
use console_data::forms::{Accepted, Rejected};
use kit::api::FailedChange;
use kit::boot::{Boot, Lang};
use kit::say;
use serde_json::{Value, json};
use wire::marathon::additions::DEFINITIONS_PATH;
use wire::projects::Deployed;
use wire::volumes;

use self::plan::{Plan, Wish, mistake};
use super::{Fields, Site, exchange, is_scripted, reject};
use crate::apps::AppsConsole;

pub(super) async fn post(
    marathon: Router,
    site: Site,
    boot: Boot,
    head: Parts,
    fields: &Fields,
) -> Response {
    let api = Api { marathon, head: &head, lang: boot.lang };
    let created = match Wish::read(boot.lang, |it| fields.get(it)) {
        Ok(wish) => {
            Box::pin(api.create(&wish)).await.map(|notice| (format!("/ui/apps{}", wish.id), notice))
        }
        Err(why) => Err(why.into()),
    };
    match created {
        Ok((next, _)) if !is_scripted(&head) => Redirect::to(&next).into_response(),
        Ok((next, notice)) => {
            Json(Accepted { next: Some(next), notice: Some(notice), ..Accepted::default() })
                .into_response()
        }
        Err(Failure(status, why)) => reject(site, boot, head, status, why).await,
    }
}

fn protection_of(wish: &Wish) -> String {
    format!("{}/{}/protection", volumes::PATH, escape(&wish.volume()))
}

struct Failure(StatusCode, Rejected);

impl From<Rejected> for Failure {
    fn from(why: Rejected) -> Self {
        Self(StatusCode::UNPROCESSABLE_ENTITY, why)
    }
}

struct Api<'a> {
    marathon: Router,
    head: &'a Parts,
    lang: Lang,
}

impl Api<'_> {
    /// Returns what has been done.
    async fn create(&self, wish: &Wish) -> Result<String, Failure> {
        let (lang, id) = (self.lang, &wish.id);
        // `/v2` would leave out `service`, which the change replaces as a whole.
        let app = match &wish.app {
            Some(app) => Some(self.read(format!("{DEFINITIONS_PATH}{app}")).await?),
            None => None,
        };
        let passwords = [(); 2].map(|()| format!("{:032x}", rand::random::<u128>()));
        let plan = wish.plan(lang, passwords, app.as_ref(), &self.deployed(wish)?)?;
        self.ensure_unused(wish, &plan).await?;
        let mut stored = Vec::new();
        if let Err(failure) = self.store(&plan, &mut stored).await {
            // After any other failure the database may exist, and need them.
            for path in stored.into_iter().filter(|_| failure.0.is_client_error()) {
                let _ = self.send("DELETE", path, None).await;
            }
            return Err(failure);
        }
        let address = wish.address();
        Ok(say!(
            lang,
            "Created {id}. Its address is in the secret {address}.",
            "已创建 {id}，其地址保存在密钥 {address} 中。"
        ))
    }

    fn deployed(&self, wish: &Wish) -> Result<Deployed, Failure> {
        let console = self.head.extensions.get::<Arc<AppsConsole>>();
        console.and_then(|console| console.deployed(&wish.group).ok()).ok_or_else(|| {
            let text = say!(
                self.lang,
                "No master leads at the moment. Try again shortly.",
                "当前没有可用的主节点，请稍后再试。"
            );
            Failure(StatusCode::SERVICE_UNAVAILABLE, text.into())
        })
    }

    /// Data that has outlived an earlier database would not open with a new password.
    async fn ensure_unused(&self, wish: &Wish, plan: &Plan) -> Result<(), Failure> {
        let (lang, id) = (self.lang, &wish.id);
        if self.exists(format!("/v2/apps{id}")).await? {
            Err(mistake(
                "subject",
                say!(lang, "{id} exists. Choose another ID.", "{id} 已存在，请换一个 ID。"),
            ))?;
        }
        let volume = self.exists(protection_of(wish)).await?.then(|| wish.volume());
        let secrets = self.read(wire::secrets::PATH.to_owned()).await?;
        let secrets = secrets["secrets"].as_array().into_iter().flatten();
        let secret =
            secrets.filter_map(|it| it["path"].as_str()).find(|it| plan.secrets.contains_key(*it));
        match volume.as_deref().or(secret) {
            Some(path) => Err(mistake(
                "subject",
                say!(
                    lang,
                    "{path} exists, perhaps from an earlier database. Choose another ID, or delete it under Volumes or Secrets.",
                    "{path} 已存在，可能属于以前的数据库。请换一个 ID，或在“卷”或“密钥”页面删除它。"
                ),
            ))?,
            None => Ok(()),
        }
    }

    /// The secrets, whose addresses go into `stored`, and then the apps in one deployment.
    async fn store(&self, plan: &Plan, stored: &mut Vec<String>) -> Result<(), Failure> {
        for (path, value) in &plan.secrets {
            let path = format!("{}{path}", wire::secrets::PATH);
            self.send("PUT", path.clone(), Some(value.clone())).await?;
            stored.push(path);
        }
        self.send("PUT", "/v2/apps".to_owned(), Some(json!(plan.apps).to_string())).await.map(drop)
    }

    async fn exists(&self, path: String) -> Result<bool, Failure> {
        match self.send("GET", path, None).await {
            Err(Failure(StatusCode::NOT_FOUND, _)) => Ok(false),
            answer => answer.map(|_| true),
        }
    }

    async fn read(&self, path: String) -> Result<Value, Failure> {
        Ok(self.send("GET", path, None).await?.parse().unwrap_or_default())
    }

    async fn send(
        &self,
        method: &str,
        path: String,
        body: Option<String>,
    ) -> Result<String, Failure> {
        exchange(self.marathon.clone(), method, path, body, self.head)
            .await
            .map_err(|it| self.explain(&it))
    }

    fn explain(&self, refusal: &FailedChange) -> Failure {
        let status = StatusCode::from_u16(refusal.status).unwrap_or(StatusCode::BAD_GATEWAY);
        if refusal.locked_by.is_empty() {
            return Failure(status, refusal.reason().into());
        }
        let text = say!(
            self.lang,
            "A deployment is changing this application. Try again when it has ended.",
            "有部署正在更改此应用，请等它结束后再试。"
        );
        Failure(status, mistake("app", text))
    }
}
