//! Drives the core while this process leads Marathon: look, store, publish, send.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use coordination::{Election, Fence, WriteError};
use host::tasks;
use host::trouble::Trouble;
use observe_core::alerts::message::Message;
use observe_core::alerts::{self as core, Book, Delivery, PREFIX, Receipt};
use store::{AlertRecord, Record};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tracing::{info, warn};
use web::offsite::Offsite;
use web::own_fence;
use wire::alerts::{Alert, Answer};

use super::{Alerts, Change, Config, Published, courier, now_ms, sighting};

const RETRY: Duration = Duration::from_secs(1);
/// So many alerts go to the history in a turn. Its queue drops what does not fit.
const ARCHIVED_AT_ONCE: usize = 1_000;

impl Alerts {
    pub(super) async fn run(self, mut changes: mpsc::Receiver<Change>) {
        let session = &self.config.session;
        let (mut election, mut trouble) =
            (session.election(Election::Marathon), Trouble::default());
        loop {
            election.mark_unchanged();
            let Some(fence) = own_fence(session, Election::Marathon) else {
                if election.changed().await.is_err() {
                    return;
                }
                continue;
            };
            let is_over = |it: &Option<coordination::Leader>| {
                it.as_ref().is_none_or(|it| it.epoch != fence.epoch)
            };
            let failure = tokio::select! {
                error = self.lead(&fence, &mut changes) => Some(error),
                () = async { drop(election.wait_for(is_over).await) } => None,
            };
            // What did not commit must not be shown, so the next turn begins with the records.
            self.observer.board.0.send_replace(None);
            if let Some(error) = failure.filter(|it| trouble.failed(it)) {
                warn!("cannot store alerts, so none is sent: {error}");
            }
            tokio::time::sleep(RETRY).await;
        }
    }

    /// Returns only if a write fails.
    async fn lead(&self, fence: &Fence, changes: &mut mpsc::Receiver<Change>) -> WriteError {
        let mut core = core::Alerts::new(self.load(), now_ms());
        let (seen, mut sightings) = mpsc::channel(1);
        let _looking = tasks::owned(sighting::look(self.observer.clone(), seen));
        let (mut sending, mut archive) = (JoinSet::new(), VecDeque::new());
        let (mut figures, mut reply) = (Arc::default(), None::<Box<dyn FnOnce() + Send>>);
        loop {
            if let Err(error) = self.store(&mut core, fence).await {
                return error;
            }
            let published = Published { book: core.book().clone(), figures: Arc::clone(&figures) };
            self.observer.board.0.send_replace(Some(published));
            reply.take().into_iter().for_each(|reply| reply());
            archive.extend(core.take_archive());
            self.archive(archive.drain(..archive.len().min(ARCHIVED_AT_ONCE)));
            if self.may_send() {
                for delivery in core.due(now_ms()) {
                    sending.spawn(deliver(self.config.clone(), delivery));
                }
            }
            tokio::select! {
                Some(change) = changes.recv() => reply = Some(change(&mut core, now_ms())),
                Some(Ok((receipt, answer))) = sending.join_next() => core.answered(receipt, &answer, now_ms()),
                Some((sighting, new)) = sightings.recv() => {
                    figures = Arc::new(new);
                    core.observe(sighting, now_ms());
                }
            }
        }
    }

    fn load(&self) -> Book {
        let records = self.config.session.load(PREFIX);
        let (book, unread) = Book::read(records.iter().map(|(path, value)| (path, &value[..])));
        if let Some(first) = unread.first() {
            warn!("{} records of alerts cannot be read, such as {first}", unread.len());
        }
        book
    }

    async fn store(&self, core: &mut core::Alerts, fence: &Fence) -> Result<(), WriteError> {
        loop {
            let writes = core.take_writes();
            if writes.is_empty() {
                return Ok(());
            }
            self.config.session.write(fence, writes).await?;
        }
    }

    fn archive(&self, alerts: impl Iterator<Item = Alert>) {
        let Some(history) = &self.observer.history else { return };
        for alert in alerts {
            history.record(Record::Alert(Box::new(AlertRecord {
                id: alert.id.cast_signed(),
                ended_ms: alert.ended_ms.unwrap_or_default().cast_signed(),
                alert: serde_json::json!(alert).to_string(),
                recorded_ms: now_ms().cast_signed(),
            })));
        }
    }

    /// A leader without its lease may have been replaced.
    fn may_send(&self) -> bool {
        self.observer.marathon.snapshot().is_some()
            && !self.config.offsite.as_ref().is_some_and(Offsite::is_rehearsal)
    }
}

async fn deliver(config: Config, delivery: Delivery) -> (Receipt, Answer) {
    let (receipt, Delivery { receiver, alerts }) = (delivery.receipt(), delivery);
    let (shown, count) = (&receiver.shown, alerts.len());
    let answer = match config.open(&receiver) {
        Some(access) => {
            let message = Message::new(shown, alerts, &config.console, now_ms());
            Box::pin(courier::send(shown, &access, &message)).await
        }
        None => Answer {
            is_delivered: false,
            answer: "its address was stored with another cluster secret; set it again".to_owned(),
            problem: None,
        },
    };
    let name = &shown.name;
    if let Some(problem) = answer.problem.as_ref().filter(|_| answer.problem != shown.problem) {
        warn!("the receiver {name} does not get all of its messages: {problem}");
    }
    match (answer.is_delivered, &shown.problem) {
        (true, _) if count > 0 => info!("the receiver {name} has been told of {count} alerts"),
        (false, known) if known.as_ref() != Some(&answer.answer) => {
            warn!("the receiver {name} does not get its messages: {}", answer.answer);
        }
        _ => {}
    }
    (receipt, answer)
}
