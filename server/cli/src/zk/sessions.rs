//! Opens ZooKeeper sessions and waits for them to close. If no server grants a session, reports each server's error.

use std::time::Duration;

use anyhow::{Result, bail};
use host::address::Server;
use host::duration::FlagDuration;
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio::time::timeout;
use zookeeper_client::{Client, Error, SessionState, StateWatcher};

use crate::flags::ZkEnsemble;

/// The session time-out. It also determines how soon the client library drops an unresponsive connection: after two
/// fifths of this time.
const SESSION_TIMEOUT: Duration = Duration::from_secs(30);

/// The sessions of one command.
pub(super) struct Sessions {
    time_limit: Duration,
    states: Vec<StateWatcher>,
}

impl Sessions {
    pub(super) fn new(time_limit: Duration) -> Self {
        Self { time_limit, states: Vec::new() }
    }

    /// Opens a session on the first server that grants one.
    pub(super) async fn open(&mut self, ensemble: &ZkEnsemble) -> Result<Client> {
        // Probe all servers in parallel. The client library would try them one by one, and does not report why a
        // connection failed.
        let mut probes = JoinSet::new();
        for server in &ensemble.servers {
            let connect = timeout(self.time_limit, TcpStream::connect(server.to_string()));
            let server = server.clone();
            probes.spawn(async move { (server, connect.await.map(|stream| stream.map(drop))) });
        }
        let no_answer = format!("no answer within {}", FlagDuration(self.time_limit));
        let mut problems = Vec::new();
        while let Some(probe) = probes.join_next().await {
            let (server, reached) = probe?;
            let problem = match reached {
                Ok(Ok(())) => match timeout(self.time_limit, self.start(&server, ensemble)).await {
                    Ok(Ok(client)) => return Ok(client),
                    Ok(Err(Error::NoHosts)) => "it accepts connections but grants no session; it may lack a quorum, have too many clients, or not be ZooKeeper".to_owned(),
                    Ok(Err(error)) => error.to_string(),
                    Err(_) => no_answer.clone(),
                },
                Ok(Err(error)) => error.to_string(),
                Err(_) => no_answer.clone(),
            };
            problems.push(format!("\n  {server}: {problem}"));
        }
        problems.sort();
        bail!(
            "could not connect to ZooKeeper; check the address and that the server is running{}",
            problems.concat()
        )
    }

    async fn start(&mut self, server: &Server, ensemble: &ZkEnsemble) -> Result<Client, Error> {
        let mut connector = Client::connector()
            .with_session_timeout(SESSION_TIMEOUT)
            // Makes the client send the variant of the create request that every server version understands.
            .with_server_version(3, 4, 0)
            .with_fail_eagerly();
        for digest in &ensemble.digests {
            connector = connector.with_auth("digest", digest.as_bytes());
        }
        let client = connector.connect(&server.to_string()).await?;
        self.states.retain(|state| !state.peek_state().is_terminated());
        self.states.push(client.state_watcher());
        // Sync before returning the client. In a script, the previous command may have written through another server,
        // and this server may not have applied that write yet.
        client.sync("/").await?;
        Ok(client)
    }

    /// Waits for the sessions to end. This is needed because a dropped client closes its session in the background.
    pub(super) async fn closed(self) {
        let all = async {
            for mut state in self.states {
                while state.state() == SessionState::SyncConnected {
                    state.changed().await;
                }
            }
        };
        // Ignore a time-out: an unclosed session eventually expires on the server.
        let _ = timeout(self.time_limit, all).await;
    }
}
