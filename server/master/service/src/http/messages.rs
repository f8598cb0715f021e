//! `POST /master/NAME`: the messages of schedulers whose drivers speak libprocess.
//!
//! The gate lets these requests through. A sender is who it has logged in as, or nobody.
//!
//! Drivers ignore the answer, so a refusal also goes to the log, and to the scheduler if it has to give up.

use std::sync::Arc;
use std::time::Duration;

use axum::body::{Body, Bytes};
use axum::extract::Request as HttpRequest;
use axum::http::StatusCode;
use axum::http::request::Parts;
use axum::response::{IntoResponse as _, Response};
use driver::Busy;
use master_core::{Command, Connection, Refusal, Reply};
use proto::mesos::v1::scheduler::{Call, call};
use proto::mesos::v1::{Filters, FrameworkId, OfferId};
use tracing::warn;
use web::audit::{Note, note};
use web::auth::{Caller, Identity};
use web::libprocess::{self, Link, Message, Peer};
use web::operator::transport::Rejection;

use super::scheduler;
use crate::Shared;
use crate::leading::Leading;
use crate::libprocess::translate::{self, Request, Writer};
use crate::libprocess::{Forwarder, Session, Sessions, Step};
use crate::subscription::Subscription;

/// Drivers begin the next login as soon as one has failed.
const FAILED_LOGIN_PAUSE: Duration = Duration::from_secs(1);

type Outcome = Result<(), Rejection>;

pub(super) async fn receive(shared: Arc<Shared>, request: HttpRequest) -> Response {
    let (head, body) = request.into_parts();
    let peer = match Peer::of(&head) {
        Ok(peer) => peer,
        Err(rejection) => return rejection.into_response(),
    };
    // A driver never repeats a call, so this waits for a suspended leader. It takes no redirect either.
    let outcome = match shared.leading.load_full() {
        Some(leading) if leading.may_send().await => {
            let session = leading.sessions.get(&peer);
            let trust = head.extensions.get().copied().unwrap_or(web::auth::Trust::Owner);
            Sender { shared, leading, peer: peer.clone(), trust, session }.handle(&head, body).await
        }
        Some(_) | None => Err(unavailable(Busy::Stopped)),
    };
    match outcome {
        Ok(()) => libprocess::accepted(),
        Err(rejection) => {
            warn!("refused a message of the scheduler at {peer}: {}", rejection.text());
            rejection.into_response()
        }
    }
}

/// Whether the message in a request must be persisted.
pub(super) fn is_stored(head: &Parts, body: &Bytes) -> bool {
    let message = Message::in_request(head, body.clone());
    match Peer::of(head).and_then(|peer| translate::request(&peer, &message)) {
        Ok(Request::Subscribe { call, .. } | Request::Call(call)) => {
            scheduler::needs_disk(call.r#type())
        }
        Ok(Request::Login(_) | Request::Deactivate(_)) | Err(_) => false,
    }
}

/// The process that a message has come from.
struct Sender {
    shared: Arc<Shared>,
    leading: Arc<Leading>,
    peer: Peer,
    trust: web::auth::Trust,
    session: Option<Arc<Session>>,
}

impl Sender {
    async fn handle(&self, head: &Parts, body: Body) -> Outcome {
        let limit =
            self.session.as_ref().map_or(libprocess::MAX_FROM_STRANGER, |_| scheduler::MAX_CALL);
        let message = match Message::read(head, body, limit).await {
            // Nobody knows which tasks and offers it was about, so the scheduler cannot go on.
            Err(rejection) if rejection.status() == StatusCode::PAYLOAD_TOO_LARGE => {
                let text = format!("The master has refused a message: {}", rejection.text());
                let _gone = self.tell(translate::error(text)).await;
                return Err(rejection);
            }
            read => read?,
        };
        match translate::request(&self.peer, &message)? {
            Request::Login(step) => self.log_in(step).await,
            Request::Subscribe { call, force } => self.subscribe(call, force).await,
            Request::Call(call) => self.call(call).await,
            Request::Deactivate(id) => {
                self.call(Box::new(translate::bare(call::Type::Suppress, id.clone()))).await?;
                self.return_offers(id.clone(), self.offers(&id)).await
            }
        }
    }

    async fn log_in(&self, step: Step) -> Outcome {
        let (check, now) = (&self.shared.config.schedulers, self.shared.clock.now());
        match self.leading.logins.advance(&self.peer, step, check, now) {
            Ok(reply) => self.tell(reply).await,
            Err(failure) => {
                note(Note::new("AUTHENTICATE").ended(wire::audit::Outcome::Refused));
                tokio::time::sleep(FAILED_LOGIN_PAUSE).await;
                self.tell(failure.reply).await.and(Err(failure.rejection))
            }
        }
    }

    async fn subscribe(&self, call: Box<Call>, force: bool) -> Outcome {
        let is_own =
            |it: &&Arc<Session>| call.framework_id.iter().all(|id| *id == it.writer.framework);
        if let Some(session) = self.session.as_ref().filter(is_own) {
            return self.greet_again(session, force).await;
        }
        crate::audit::scheduler_call(&call);
        let link = Link::open(&self.peer, &self.shared.config.pid()).await?;
        let (identity, subscription, writer) = match self.open_stream(call, force).await {
            Ok(opened) => opened,
            // The driver goes on trying.
            Err(rejection) if rejection.status().is_server_error() => return Err(rejection),
            Err(rejection) => {
                link.finish(&[translate::error(rejection.text())]).await;
                return Err(rejection);
            }
        };
        let (greeting, check) =
            (writer.greeting(force), Arc::clone(&self.shared.config.schedulers));
        let forwarder = Forwarder { subscription, link, writer: Arc::new(writer), greeting, check };
        self.leading.logins.forget(&self.peer);
        self.leading.sessions.start(self.peer.clone(), identity, forwarder);
        Ok(())
    }

    async fn open_stream(
        &self,
        mut call: Box<Call>,
        force: bool,
    ) -> Result<(Identity, Subscription<proto::mesos::v1::scheduler::Event>, Writer), Rejection>
    {
        let bad = |text: String| Rejection::new(StatusCode::BAD_REQUEST, text);
        let caller =
            self.caller(self.leading.logins.identity(&self.peer, self.shared.clock.now()))?;
        let snapshot = self.leading.snapshot();
        scheduler::admit(&mut call, &caller, &snapshot)?;
        let known = call.framework_id.as_ref().and_then(|id| snapshot.frameworks.get(&*id.value));
        // This scheduler has been cut off, and has missed that another has replaced it.
        if !force && known.is_some_and(|framework| framework.is_connected()) {
            return Err(bad("Framework failed over".to_owned()));
        }
        self.leading.sessions.check_room().map_err(bad)?;
        let (leading, subscribe) = (Arc::clone(&self.leading), call.subscribe.unwrap_or_default());
        // After a login, the pid is all that sets this scheduler apart from other processes of its machine.
        let pid = (caller.identity == Identity::Anonymous).then(|| self.peer.pid());
        let command = |stream| Command::Subscribe { stream, subscribe: Box::new(subscribe), pid };
        let opening = Subscription::open(leading, |streams| &streams.frameworks, command);
        let mut subscription = opening.await.map_err(unavailable)?;
        let first = self.leading.ended.run_until_cancelled(subscription.events.next()).await;
        let first =
            Arc::unwrap_or_clone(first.flatten().ok_or_else(|| unavailable(Busy::Stopped))?);
        let subscribed =
            first.subscribed.ok_or_else(|| bad(first.error.unwrap_or_default().message))?;
        let writer = Writer {
            framework: subscribed.framework_id,
            master: subscribed.master_info.unwrap_or_default(),
            names_agents: caller.identity == Identity::Anonymous,
        };
        Ok((caller.identity, subscription, writer))
    }

    /// Answers a scheduler that is subscribed already. Either it has been impatient, or it has lost sight of the leader
    /// for a while, and has ignored the offers of that time.
    async fn greet_again(&self, session: &Session, force: bool) -> Outcome {
        self.leading.logins.forget(&self.peer);
        let framework = session.writer.framework.clone();
        let offers = if force { Vec::new() } else { self.offers(&framework) };
        let rescinds = offers.iter().cloned().map(translate::rescind);
        if !session.reply([session.writer.greeting(force)].into_iter().chain(rescinds).collect()) {
            return Ok(());
        }
        self.return_offers(framework, offers).await
    }

    async fn call(&self, mut call: Box<Call>) -> Outcome {
        let Some(session) = &self.session else {
            crate::audit::scheduler_call(&call);
            return self.turn_away(call.framework_id.unwrap_or_default()).await;
        };
        let caller = self.caller(session.identity.clone())?;
        scheduler::admit(&mut call, &caller, &self.leading.snapshot())?;
        let stream = Some(session.stream.clone());
        let reply = scheduler::submit(&self.leading, &caller, stream, call).await;
        match reply.map_err(unavailable)? {
            Reply::Refused(refusal) => Err(rejection(&refusal)),
            Reply::Accepted | Reply::Done | Reply::Operations(_) => Ok(()),
        }
    }

    /// Refuses a call without a session. A driver does not notice that its link has broken, so it is told now. If the
    /// framework has not been seen since the election, its driver is about to find the new leader by itself.
    async fn turn_away(&self, id: FrameworkId) -> Outcome {
        let snapshot = self.leading.snapshot();
        let is_disconnected = match snapshot.frameworks.get(&*id.value) {
            Some(framework) => matches!(framework.connection, Connection::Disconnected(_)),
            None => snapshot.completed_frameworks.iter().any(|it| it.id.as_str() == id.value),
        };
        if is_disconnected {
            let _gone = self.tell(translate::error("Framework disconnected")).await;
        }
        Err(rejection(&Refusal::NotSubscribed))
    }

    fn offers(&self, id: &FrameworkId) -> Vec<OfferId> {
        let snapshot = self.leading.snapshot();
        let offers = snapshot.frameworks.get(&*id.value).into_iter().flat_map(|it| &it.offers);
        offers.map(|offer| OfferId { value: offer.to_string() }).collect()
    }

    async fn return_offers(&self, id: FrameworkId, offers: Vec<OfferId>) -> Outcome {
        if offers.is_empty() {
            return Ok(());
        }
        let filters = Some(Filters { refuse_seconds: Some(0.0) });
        self.call(Box::new(translate::decline(id, offers, filters))).await
    }

    fn caller(&self, identity: Identity) -> Result<Caller, Rejection> {
        let caller = self.shared.config.schedulers.admit(identity, self.trust);
        caller.map_err(|_| Rejection::new(StatusCode::UNAUTHORIZED, Sessions::NEEDS_CREDENTIALS))
    }

    async fn tell(&self, message: Message) -> Outcome {
        Ok(Link::tell(&self.peer, &self.shared.config.pid(), &[message]).await?)
    }
}

fn rejection(refusal: &Refusal) -> Rejection {
    Rejection::new(scheduler::status(refusal), refusal.to_string())
}

fn unavailable(busy: Busy) -> Rejection {
    let text = match busy {
        Busy::Full => "Too many calls are waiting",
        Busy::Stopped => "This master is not the leader; give the driver a zk:// address",
    };
    Rejection::new(StatusCode::SERVICE_UNAVAILABLE, text)
}
