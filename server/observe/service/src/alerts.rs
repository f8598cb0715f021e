//! Alerts, mutes and receivers, on Marathon's leader.
//!
//! One task owns the core while this process leads. Readers see what that task has published on the [`Board`], and
//! changes go through its inbox, so none of them waits for a receiver.

mod courier;
mod http;
mod leading;
mod listing;
mod metrics;
mod sighting;
#[cfg(test)]
mod tests;

use std::sync::Arc;
use std::time::Duration;

use axum::http::StatusCode;
use coordination::Session;
use host::clock::Clock;
use net::certificate::seal::{Purpose, Seal};
use observe_core::alerts::receiver::{self, Access};
use observe_core::alerts::{self as core, Book, Refusal, StoredReceiver};
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::timeout;
use web::ApiError;
use web::offsite::Offsite;
use wire::alerts::{Receiver, Settings};
use wire::certificates::Sealed;

pub(crate) use self::listing::{rings, visible};
use crate::Observer;

/// How long a request waits for a new leader to load the records, and for its change to be stored.
const PATIENCE: Duration = Duration::from_secs(10);

/// What the leader has last published. Clones share it.
#[derive(Debug, Clone, Default)]
pub struct Board(watch::Sender<Option<Published>>);

#[derive(Debug, Clone, Default)]
struct Published {
    book: Book,
    figures: Arc<metrics::Figures>,
}

impl Board {
    /// The receivers that need attention.
    pub(crate) fn concerns(&self) -> Vec<wire::attention::Concern> {
        self.0.borrow().iter().flat_map(|it| it.book.concerns()).collect()
    }

    pub(crate) fn mutes(&self) -> Vec<wire::alerts::Mute> {
        self.0.borrow().iter().flat_map(|it| it.book.mutes.values().cloned()).collect()
    }

    /// Gives failures the time at which their alerts opened.
    pub(crate) fn backdate(&self, concerns: &mut [wire::attention::Concern]) {
        if let Some(published) = &*self.0.borrow() {
            published.book.backdate(concerns);
        }
    }

    /// Calls `changed` whenever alerts, mutes or receivers have changed. Never returns.
    pub async fn follow(self, changed: impl Fn()) {
        let (mut published, mut shown) = (self.0.subscribe(), Book::default());
        while published.changed().await.is_ok() {
            let book = published.borrow_and_update().as_ref().map(|it| it.book.clone());
            if let Some(book) = book.filter(|it| !it.is_same(&shown)) {
                shown = book;
                changed();
            }
        }
    }
}

/// What alerts need beside the observer.
#[derive(Debug, Clone)]
pub struct Config {
    pub session: Session,
    /// Protects the addresses of receivers; `None` without a cluster secret.
    pub seal: Option<Seal>,
    /// The address of the application console, for links.
    pub console: String,
    /// A cluster that only rehearses tells nobody.
    pub offsite: Option<Offsite>,
}

/// A change. It returns what to do once it is stored.
type Change = Box<dyn FnOnce(&mut core::Alerts, u64) -> Box<dyn FnOnce() + Send> + Send>;

/// Cheap to clone. A change waits while the inbox is full.
#[derive(Debug, Clone)]
pub struct Alerts {
    observer: Observer,
    config: Config,
    inbox: mpsc::Sender<Change>,
}

impl Alerts {
    /// Returns the handle, and the future that watches whenever this process leads Marathon.
    pub fn start(observer: Observer, config: Config) -> (Self, impl Future<Output = ()> + Send) {
        let (inbox, changes) = mpsc::channel(16);
        let alerts = Self { observer, config, inbox };
        (alerts.clone(), Box::pin(alerts.run(changes)))
    }

    async fn book(&self) -> Result<Book, ApiError> {
        self.observer.state().map_err(|error| crate::refusal(&error))?;
        let mut board = self.observer.board.0.subscribe();
        let published = timeout(PATIENCE, board.wait_for(Option::is_some)).await;
        let book = published.ok().and_then(|it| Some(it.ok()?.as_ref()?.book.clone()));
        book.ok_or_else(|| unavailable("the leader has not loaded the alerts yet; try again"))
    }

    /// Returns once the change is stored.
    async fn change<T: Send + 'static>(
        &self,
        change: impl FnOnce(&mut core::Alerts, u64) -> Result<T, ApiError> + Send + 'static,
    ) -> Result<T, ApiError> {
        self.book().await?;
        let (reply, replied) = oneshot::channel();
        let change: Change = Box::new(move |core, now_ms| {
            // Nobody waits for it any more, and a later leadership must not make it.
            let outcome = (!reply.is_closed()).then(|| change(core, now_ms));
            Box::new(move || drop(outcome.map(|it| reply.send(it))))
        });
        let stored = async { self.inbox.send(change).await.ok().and(replied.await.ok()) };
        let outcome = timeout(PATIENCE, stored).await.ok().flatten();
        outcome.ok_or_else(|| {
            unavailable("the change was not confirmed; check whether it was stored")
        })?
    }
}

impl Config {
    fn open(&self, receiver: &StoredReceiver) -> Option<Access> {
        let sealed = Sealed { sealed: receiver.sealed.clone() };
        self.seal.as_ref()?.open_message(Purpose::Receiver(&receiver.shown.name), &sealed)
    }

    /// What the receiver `name` would be after `new`.
    fn settle(
        &self,
        book: &Book,
        name: &str,
        new: Settings,
    ) -> Result<(Receiver, Access), ApiError> {
        let old = book.receivers.get(name).map(|it| (&it.shown, self.open(it)));
        let settled = receiver::settle(name, old, new, now_ms())
            .and_then(|(shown, access)| courier::check(&shown, &access).map(|()| (shown, access)));
        settled.map_err(|message| refused(Refusal::Invalid(message)))
    }

    fn close(&self, shown: Receiver, access: &Access) -> Result<StoredReceiver, ApiError> {
        let message = "the masters have no cluster secret to protect the address with; give each the same --cluster_secret_file";
        let seal =
            self.seal.as_ref().ok_or_else(|| ApiError::new(StatusCode::CONFLICT, message))?;
        let Sealed { sealed } = seal.close_message(Purpose::Receiver(&shown.name), access);
        Ok(StoredReceiver { shown, sealed })
    }
}

fn refused(refusal: Refusal) -> ApiError {
    let status = match refusal {
        Refusal::NoReceiver(_) | Refusal::NotOpen(_) | Refusal::NoMute(_) => StatusCode::NOT_FOUND,
        Refusal::TooMany(..) => StatusCode::CONFLICT,
        Refusal::Invalid(_) => StatusCode::UNPROCESSABLE_ENTITY,
    };
    ApiError::new(status, refusal)
}

fn unavailable(message: &str) -> ApiError {
    ApiError::new(StatusCode::SERVICE_UNAVAILABLE, message)
}

fn now_ms() -> u64 {
    observe_core::attention::millis(Clock.wall())
}
