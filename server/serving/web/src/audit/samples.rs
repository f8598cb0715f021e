//! An audit trail for the tests of the routes that write to it.

use std::fmt;
use std::future::pending;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use axum::Router;
use axum::middleware::from_fn_with_state;
use host::tasks;
use store::{AuditFilter, AuditRecord, History, PageQuery, Settings};
use tokio_util::task::AbortOnDropHandle;

use super::{Trail, record};
use crate::auth::{Gate, identify};

/// An audit trail in a temporary folder.
#[derive(Debug)]
pub struct Recorder {
    pub history: History,
    pub(super) trail: Arc<Trail>,
    _writer: AbortOnDropHandle<()>,
    _folder: Box<dyn fmt::Debug + Send + Sync>,
}

impl Recorder {
    /// Keeps `folder` as long as the trail lives.
    pub fn start(folder: impl AsRef<Path> + fmt::Debug + Send + Sync + 'static) -> Self {
        let (history, writer) =
            store::open(Settings::new(folder.as_ref().join("history"), Arc::new(|| 0)));
        let writer = tasks::owned(writer.run(pending()));
        Self {
            trail: Trail::new(history.clone()),
            history,
            _folder: Box::new(folder),
            _writer: writer,
        }
    }

    pub(crate) fn around(&self, router: Router) -> Router {
        router.layer(from_fn_with_state(Arc::clone(&self.trail), record))
    }

    pub fn behind(&self, gate: Gate, router: Router) -> Router {
        self.around(router.layer(from_fn_with_state(Some(Arc::new(gate)), identify)))
    }

    pub fn without_accounts(&self, router: Router) -> Router {
        self.around(router.layer(from_fn_with_state(None::<Arc<Gate>>, identify)))
    }

    /// Waits for at least `count` entries, and returns them oldest first.
    pub async fn lines(&self, count: usize) -> Vec<String> {
        let line = |it: AuditRecord| {
            let fields =
                it.user.into_iter().chain([it.request]).chain(it.action).chain(it.subjects);
            let omitted = (it.omitted > 0).then(|| format!("+{}", it.omitted));
            fields.chain(omitted).chain([it.outcome]).collect::<Vec<_>>().join(" ")
        };
        let stored = async {
            loop {
                match self.history.audit(&AuditFilter::default(), &PageQuery::default()).await {
                    Ok(page) if page.rows.len() >= count => return page.rows,
                    _ => tokio::time::sleep(Duration::from_millis(5)).await,
                }
            }
        };
        let rows = tokio::time::timeout(Duration::from_secs(20), stored)
            .await
            .expect("the entries were not stored");
        rows.into_iter().rev().map(line).collect()
    }
}
