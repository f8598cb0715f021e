//! Reads and writes the encrypted certificate records in Marathon's replicated state.

use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use bytes::Bytes;
use http::{HeaderMap, Method, StatusCode};
use net::certificate::seal::{Purpose, Seal};
use wire::certificates::{Condition, Record, STORE_PATH, State, Write};

use crate::client::Client;

/// How long [`Store::overwrite`] keeps trying.
pub(super) const OVERWRITE_TIMEOUT: Duration = Duration::from_secs(25);
const RETRY: Duration = Duration::from_millis(500);

/// The records that all balancers share.
#[derive(Debug, Clone)]
pub(super) struct Store {
    pub(super) marathon: Client,
    pub(super) seal: Seal,
}

impl Store {
    /// Fetches the current state; `None` if it has not changed since `known`.
    pub(super) async fn read(&self, known: &State) -> Result<Option<State>> {
        let path = format!("{STORE_PATH}?known={}", known.tag);
        let (status, body) = self.send(Method::GET, &path, None).await?;
        if status == StatusCode::NO_CONTENT {
            return Ok(None);
        }
        let sealed = serde_json::from_slice(&body).context("Marathon's answer is malformed")?;
        self.seal.open_message(Purpose::State, &sealed).map(Some).context(
            "the masters have a different cluster secret; give --cluster_secret_file a copy of theirs",
        )
    }

    /// Writes a record, provided that the stored record has not changed since the state `known` was read. Returns false
    /// if another writer changed the record first.
    pub(super) async fn swap(&self, known: &State, name: &str, record: Record) -> Result<bool> {
        let condition =
            known.revisions.get(name).copied().map_or(Condition::Absent, Condition::Revision);
        self.write(&Write { name: name.to_owned(), record: Some(record), condition }).await
    }

    /// Writes or deletes a record. Retries on failure, so that an issued certificate is not lost in a failover.
    pub(super) async fn overwrite(&self, name: String, record: Option<Record>) -> Result<()> {
        let write = Write { name, record, condition: Condition::Any };
        let mut last_error = anyhow::anyhow!("Marathon did not answer");
        let attempts = async {
            while let Err(error) = self.write(&write).await {
                last_error = error;
                tokio::time::sleep(RETRY).await;
            }
        };
        let outcome = tokio::time::timeout(OVERWRITE_TIMEOUT, attempts).await;
        outcome.map_err(|_| last_error.context(format!("cannot store `{}`", write.name)))
    }

    async fn write(&self, write: &Write) -> Result<bool> {
        let body = serde_json::to_vec(&self.seal.close_message(Purpose::Write, write))?;
        Ok(self.send(Method::POST, STORE_PATH, Some(body.into())).await?.0.is_success())
    }

    async fn send(
        &self,
        method: Method,
        path: &str,
        json: Option<Bytes>,
    ) -> Result<(StatusCode, Bytes)> {
        let (status, body) =
            Box::pin(self.marathon.send(method, path, HeaderMap::new(), json)).await?;
        ensure!(
            status.is_success() || status == StatusCode::CONFLICT,
            "Marathon answered {status}: {:.500}",
            String::from_utf8_lossy(&body)
        );
        Ok((status, body))
    }
}
