//! The master's `/files/…` endpoints. The only file they serve is the master's log.

use std::collections::BTreeMap;

use axum::http::HeaderMap;
use axum::response::{IntoResponse as _, Response};
use web::files::{self, Source};

use super::paths::Files;
use super::responses::{Query, json};
use crate::MasterConfig;

const LOG: &str = "/master/log";

impl Source for MasterConfig {
    fn file(&self, path: &str) -> Option<String> {
        let folder = self.flags.get("log_dir").filter(|_| path == LOG)?;
        Some(format!("{folder}/mesos-master.INFO"))
    }
}

pub(super) async fn answer(
    config: &MasterConfig,
    endpoint: Files,
    query: &Query,
    headers: &HeaderMap,
) -> Response {
    match endpoint {
        Files::Browse => files::browse(config, query).await,
        Files::Read => files::read(config, query).await,
        Files::Download => files::download_now(config, query, headers).await.into_response(),
        Files::Debug => json(query, &BTreeMap::from_iter(config.file(LOG).map(|file| (LOG, file)))),
    }
}
