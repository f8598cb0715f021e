//! Keeps a driver subscribed to its server, passes the events in, and sends the calls.
//!
//! Invariant: a stream is given up only if its server has ended it, has fallen silent or has left ZooKeeper. A master
//! takes the end of a stream for the death of the scheduler, and with no failover time-out kills its tasks at once.

#[cfg(test)]
mod tests;

use std::collections::BTreeSet;
use std::time::Duration;

use bytes::Bytes;
use prost::Message as _;
use proto::recordio::Decoder;
use reqwest::header::{HeaderName, HeaderValue, LOCATION};
use reqwest::{Response, StatusCode};
use tokio::time::{Instant, sleep, timeout};

use crate::driver::{Driver, Role, Status, Undelivered};
use crate::endpoint::Endpoint;
use crate::servers::Servers;
use crate::shared::{FLUSH_TIMEOUT, Shared};
use crate::{explain, log};

const STREAM_ID: HeaderName = HeaderName::from_static("mesos-stream-id");
const SUBSCRIBE_TIMEOUT: Duration = Duration::from_secs(15);
/// The pause after a failure doubles from the first of these to the second.
const MIN_PAUSE: Duration = Duration::from_millis(50);
const MAX_PAUSE: Duration = Duration::from_secs(1);
const MAX_MISSED_HEARTBEATS: u32 = 3;
const MAX_EVENT_BYTES: usize = 256 << 20;

/// Returns once the driver no longer needs its server.
pub(crate) async fn run<R: Role>(shared: &Shared<R>, endpoint: Endpoint) {
    let servers = Servers::new(&endpoint.servers);
    let link = Link { shared, endpoint, servers };
    let overdue = async {
        shared.until(|driver| driver.status() == Status::Stopped).await;
        loop {
            let before = shared.read(Driver::backlog);
            let progress = shared.until(|driver| driver.backlog() < before);
            if timeout(FLUSH_TIMEOUT, progress).await.is_err() {
                break;
            }
        }
    };
    tokio::select! {
        biased;
        () = shared.until(Driver::is_over) => {}
        () = overdue => {}
        () = link.servers.follow() => {}
        () = link.stay_subscribed() => {}
    }
}

struct Link<'a, R: Role> {
    shared: &'a Shared<R>,
    endpoint: Endpoint,
    servers: Servers,
}

/// How an attempt to be subscribed has ended.
enum Ended {
    /// There was a subscription.
    Lost(String),
    /// There was none, but another attempt may succeed.
    Failed(String),
    Refused(String),
}

impl<R: Role> Link<'_, R> {
    async fn stay_subscribed(&self) {
        let (mut pause, mut since, mut logged) = (MIN_PAUSE, Instant::now(), BTreeSet::new());
        let peer = self.endpoint.peer;
        loop {
            for listed in self.servers.current().await {
                let mut server = listed.clone();
                let ended = tokio::select! {
                    ended = self.attempt(&mut server) => ended,
                    () = self.servers.withdrawn(&listed) => Ended::Lost("it has left ZooKeeper".into()),
                };
                self.shared.update(Driver::disconnected);
                if !self.shared.read(Driver::is_running) {
                    return;
                }
                match ended {
                    Ended::Lost(reason) => {
                        log::warn(format_args!("lost the {peer} at {server}: {reason}"));
                        (pause, since, logged) = (MIN_PAUSE, Instant::now(), BTreeSet::new());
                        break;
                    }
                    Ended::Failed(reason) => {
                        let line = format!(
                            "cannot subscribe to the {peer} at {server}, retrying: {reason}"
                        );
                        if logged.insert(line.clone()) {
                            log::warn(line);
                        }
                    }
                    Ended::Refused(reason) => {
                        let message =
                            format!("the {peer} at {server} refused the subscription: {reason}");
                        return self.shared.update(|driver| driver.fail(message));
                    }
                }
            }
            if self.endpoint.patience.is_some_and(|patience| since.elapsed() > patience) {
                log::warn(format_args!("the {peer} has not come back in time"));
                return self.shared.update(Driver::abandoned);
            }
            sleep(pause).await;
            pause = MAX_PAUSE.min(pause * 2);
        }
    }

    /// A redirect changes `server`.
    async fn attempt(&self, server: &mut String) -> Ended {
        let response = match timeout(SUBSCRIBE_TIMEOUT, self.subscribe(server)).await {
            Ok(Ok(response)) => response,
            Ok(Err(ended)) => return ended,
            Err(_) => return Ended::Failed(format!("no answer in {SUBSCRIBE_TIMEOUT:?}")),
        };
        log::info(format_args!("subscribed to the {} at {server}", self.endpoint.peer));
        let stream = response.headers().get(STREAM_ID).cloned();
        self.shared.update(Driver::connected);
        tokio::select! {
            biased;
            reason = self.receive(response) => Ended::Lost(reason),
            never = self.send(server, stream) => match never {},
        }
    }

    async fn subscribe(&self, server: &mut String) -> Result<Response, Ended> {
        let post = async |server: &str| {
            let request =
                self.endpoint.post(server, self.shared.update(Driver::subscription).into());
            request.send().await.map_err(|error| Ended::Failed(explain::error(&error)))
        };
        let mut response = post(server).await?;
        // ZooKeeper names the leader too, and by the address under which it will withdraw it.
        if let Some(leader) = redirect(&response).filter(|_| !self.servers.are_announced()) {
            *server = leader;
            response = post(server).await?;
        }
        match response.status() {
            StatusCode::OK => Ok(response),
            StatusCode::TEMPORARY_REDIRECT => Err(Ended::Failed("it is not the leader".into())),
            StatusCode::TOO_MANY_REQUESTS => Err(Ended::Failed(refusal(response).await)),
            status if status.is_client_error() => Err(Ended::Refused(refusal(response).await)),
            _ => Err(Ended::Failed(refusal(response).await)),
        }
    }

    /// Passes events to the driver, and returns why the stream has ended.
    async fn receive(&self, mut stream: Response) -> String {
        let mut decoder = Decoder::new(MAX_EVENT_BYTES);
        // Intervals are counted one by one, so that a pause of this process passes for no more than one of them.
        let mut missed = 0;
        while missed < MAX_MISSED_HEARTBEATS {
            let interval = self.shared.read(Driver::heartbeat_interval).unwrap_or(Duration::MAX);
            match timeout(interval, stream.chunk()).await {
                Ok(Ok(Some(chunk))) => decoder.feed(&chunk),
                Ok(Ok(None)) => return "it has ended the subscription".into(),
                Ok(Err(_)) => return "the connection has broken".into(),
                Err(_) => {
                    missed += 1;
                    continue;
                }
            }
            missed = 0;
            while let Some(record) = decoder.next_frame().transpose() {
                let record = record.map_err(|error| error.to_string());
                match record.and_then(|it| R::Event::decode(it).map_err(|error| error.to_string()))
                {
                    Ok(event) => self.shared.update(|driver| driver.receive(event)),
                    Err(reason) => return format!("it has sent something unreadable: {reason}"),
                }
            }
        }
        format!("it has missed {MAX_MISSED_HEARTBEATS} heartbeats")
    }

    /// Sends each call after the answer to the one before, because nothing else keeps requests in order.
    async fn send(&self, server: &str, stream: Option<HeaderValue>) -> ! {
        loop {
            self.shared.until(Driver::has_call).await;
            let Some(call) = self.shared.update(Driver::next_call) else { continue };
            let outcome = self.deliver(server, stream.as_ref(), call.into()).await;
            match &outcome {
                Err(Undelivered::Refused(reason)) => {
                    log::warn(format_args!("the {} refused a call: {reason}", self.endpoint.peer));
                }
                Err(Undelivered::InDoubt) => sleep(MIN_PAUSE).await,
                Ok(()) => {}
            }
            self.shared.update(|driver| driver.answered(outcome));
        }
    }

    /// Repeats a call for as long as the server cannot take it.
    async fn deliver(
        &self,
        server: &str,
        stream: Option<&HeaderValue>,
        call: Bytes,
    ) -> Result<(), Undelivered> {
        let mut pause = MIN_PAUSE;
        loop {
            let mut request = self.endpoint.post(server, call.clone());
            if let Some(stream) = stream {
                request = request.header(STREAM_ID, stream);
            }
            match request.send().await {
                Err(error) if error.is_connect() => {}
                Err(_) => return Err(Undelivered::InDoubt),
                Ok(response) => match response.status() {
                    status if status.is_success() => return Ok(()),
                    // After a redirect, the stream is about to end.
                    StatusCode::TEMPORARY_REDIRECT
                    | StatusCode::TOO_MANY_REQUESTS
                    | StatusCode::SERVICE_UNAVAILABLE => {}
                    // These come from a proxy.
                    StatusCode::BAD_GATEWAY | StatusCode::GATEWAY_TIMEOUT => {
                        return Err(Undelivered::InDoubt);
                    }
                    _ => return Err(Undelivered::Refused(refusal(response).await)),
                },
            }
            sleep(pause).await;
            pause = MAX_PAUSE.min(pause * 2);
        }
    }
}

/// `HOST:PORT` from a location such as `//HOST:PORT/PATH`.
fn redirect(response: &Response) -> Option<String> {
    let location =
        response.headers().get(LOCATION).filter(|_| response.status().is_redirection())?;
    Some(location.to_str().ok()?.split_once("//")?.1.split('/').next()?.to_owned())
}

async fn refusal(mut response: Response) -> String {
    let start = response.chunk().await.ok().flatten().unwrap_or_default();
    explain::refusal(response.status(), &start)
}
