//! The task that sends one executor its events, for as long as its container runs.
//!
//! Whenever the link or the stream has ended, it asks the driver to subscribe again, as an HTTP executor would by itself.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use agent_core::Executor;
use agent_core::container::ContainerName;
use tokio::sync::mpsc;
use tokio::time::{sleep, timeout};
use tracing::warn;
use web::libprocess::{Link, Peer};

use super::Adapter;
use super::roster::Member;
use super::translate::{self, Writer};
use crate::executor_calls::Subscription;

/// The pause before a driver is called again.
const PAUSE: Duration = Duration::from_millis(500);
/// How long a driver may take to subscribe before it is asked again.
const PATIENCE: Duration = Duration::from_secs(10);

pub(super) struct Delivery {
    adapter: Arc<Adapter>,
    peer: Peer,
    name: ContainerName,
    subscriptions: mpsc::Receiver<Subscription>,
}

impl Delivery {
    /// Makes `peer` the process of `executor`, unless that has one. `first` is the link to a driver that is registering.
    pub(super) fn start(
        adapter: &Arc<Adapter>,
        peer: Peer,
        executor: &Executor,
        first: Option<Link>,
    ) -> Option<Arc<Member>> {
        let (sender, subscriptions) = mpsc::channel(1);
        let member = Member {
            framework: executor.framework.clone(),
            executor: executor.id.clone(),
            name: executor.name.clone(),
            subscriptions: sender,
        };
        let member = adapter.roster.add(peer.clone(), member)?;
        let (adapter, name) = (Arc::clone(adapter), executor.name.clone());
        let (tracker, calls) = (adapter.tracker.clone(), adapter.api.calls.clone());
        let delivery = Box::pin(Self { adapter, peer, name, subscriptions }.run(first));
        tracker.spawn(async move {
            tokio::select! {
                () = calls.stopped() => {}
                () = delivery => {}
            }
        });
        Some(member)
    }

    async fn run(mut self, mut first: Option<Link>) {
        let adapter = Arc::clone(&self.adapter);
        let mut is_reported = false;
        while self.is_wanted() {
            match adapter.check_trust() {
                Ok(()) => tokio::select! {
                    () = adapter.distrusted() => {}
                    _broken = self.serve(first.take()) => {}
                },
                Err(refusal) if !std::mem::replace(&mut is_reported, true) => {
                    warn!("ending the executor in `{}`: {}", self.name, refusal.text());
                    adapter.send_away(&self.peer, Some(&self.name), &refusal).await;
                }
                Err(_) => {}
            }
            sleep(PAUSE).await;
        }
        adapter.roster.remove(&self.name).await;
    }

    /// Whether the executor still runs, and no other has taken over its port and name.
    fn is_wanted(&self) -> bool {
        let is_live =
            self.adapter.snapshot().executors.get(&self.name).is_some_and(|it| it.is_live());
        is_live && !self.subscriptions.is_closed()
    }

    /// Serves one link until it or the driver's subscription ends.
    async fn serve(&mut self, first: Option<Link>) -> io::Result<()> {
        let mut writer = Writer::new(first.is_some());
        let mut link = match first {
            Some(link) => link,
            None => self.reconnect().await?,
        };
        let mut next = timeout(PATIENCE, self.subscriptions.recv()).await?;
        while let Some(mut subscription) = next {
            let reader = subscription.reader.clone();
            tokio::select! {
                () = reader.until_cut_off() => return Ok(()),
                forwarded = forward(&mut subscription, &mut writer, &mut link) => forwarded?,
            }
            // A driver that was asked twice subscribes twice, which ends its first stream.
            next = self.subscriptions.try_recv().ok();
        }
        link.finish(&[]).await;
        Ok(())
    }

    async fn reconnect(&self) -> io::Result<Link> {
        let mut link = Link::open(&self.peer, &self.adapter.pid).await.map_err(io::Error::other)?;
        link.send(&translate::reconnect(self.adapter.snapshot().id.as_ref())).await?;
        Ok(link)
    }
}

async fn forward(
    subscription: &mut Subscription,
    writer: &mut Writer,
    link: &mut Link,
) -> io::Result<()> {
    loop {
        let queued = tokio::select! {
            () = link.closed() => return Err(io::ErrorKind::BrokenPipe.into()),
            queued = subscription.events.recv() => queued,
        };
        let Some((event, _hold)) = queued else { return Ok(()) };
        if let Some(message) = writer.message(*event) {
            link.send(&message).await?;
        }
    }
}
