//! A known number of requests in flight, and an app that takes its time to answer them.

use std::cell::RefCell;

use anyhow::{Result, bail};
use futures_util::future::join_all;
use serde_json::{Value, json};
use tokio::sync::watch;

use crate::balancer::Balancer;
use crate::plain_http::request;

const PORT: u16 = 10_080;
const MAX_CLIENTS: usize = 100;

/// Clients of `/web`, each of which sends its next request when it has the answer to the last.
#[derive(Debug)]
pub struct Crowd {
    address: String,
    size: watch::Sender<usize>,
    /// For each request, why it has failed.
    outcomes: RefCell<Vec<Option<String>>>,
}

impl Crowd {
    /// The app. It dies at once when it is told to stop, so a kill before its drain fails requests.
    pub fn app() -> Value {
        json!({
            "id": "/web", "cpus": 0.01, "mem": 64, "cmd": "exec /usr/bin/python3 -c \"$PROGRAM\"",
            "env": {"RELEASE": "one", "PROGRAM": include_str!("../clients/echo_app.py")},
            "portDefinitions": [{"port": PORT}],
            "healthChecks": [{"protocol": "HTTP", "path": "/", "intervalSeconds": 1, "maxConsecutiveFailures": 0}],
        })
    }

    /// Without a client yet.
    pub fn new(balancer: &Balancer) -> Self {
        let address = format!("{}:{PORT}", balancer.ip());
        Self { address, size: watch::Sender::new(0), outcomes: RefCell::default() }
    }

    /// Succeeds if the app answers through the balancer. This request is not counted.
    pub async fn is_served(&self) -> Result<()> {
        request(&self.address, "GET", "/", "").await.map(drop)
    }

    /// Sets the number of clients.
    pub fn resize(&self, clients: usize) {
        self.size.send_replace(clients);
    }

    /// Sends the requests for as long as `work` takes.
    pub async fn during<T>(&self, work: impl Future<Output = Result<T>>) -> Result<T> {
        tokio::select! {
            done = work => done,
            _ = join_all((0..MAX_CLIENTS).map(|it| self.client(it))) => bail!("the clients have ended"),
        }
    }

    /// How many requests have ended, and the reasons of those that have failed.
    pub fn tally(&self) -> (usize, Vec<String>) {
        let outcomes = self.outcomes.borrow();
        (outcomes.len(), outcomes.iter().flatten().cloned().collect())
    }

    async fn client(&self, number: usize) {
        let mut size = self.size.subscribe();
        while size.wait_for(|it| number < *it).await.is_ok() {
            let answer = request(&self.address, "GET", "/slow", "").await;
            self.outcomes.borrow_mut().push(answer.err().map(|it| format!("{it:#}")));
        }
    }
}
