//! Asks many agents at once. One that hangs delays one request; later ones name it without waiting, until it is back.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use console_data::ConsoleError;
use futures_util::StreamExt as _;
use futures_util::stream::{self, BoxStream};
use host::tasks::Tasks;
use logs::{Answer, MAX_SANDBOXES};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use web::files::LinesRequest;
use wire::logs::{LineId, Unanswered};

use super::sources::Source;
use crate::Observer;
use crate::sandboxes::MasterFiles;

/// How many requests to agents are under way for one reader.
const AT_ONCE: usize = 32;
/// How long an agent may take.
const TIMEOUT: Duration = Duration::from_secs(2);
/// How long a reader waits to see whether a suspect is back.
const GRACE: Duration = Duration::from_millis(100);

/// Tasks of one agent and one framework, each with the id after which its lines are wanted. It is never empty.
pub(super) type Batch = Vec<(Arc<Source>, LineId)>;

pub(super) fn batches<'a>(all: impl Iterator<Item = (&'a Arc<Source>, LineId)>) -> Vec<Batch> {
    let mut all: Batch = all.map(|(source, after)| (Arc::clone(source), after)).collect();
    all.sort();
    // The jobs of a group have another framework than its apps.
    let by_agent = all.chunk_by(|(one, _), (other, _)| {
        one.place.agent == other.place.agent && one.place.framework == other.place.framework
    });
    by_agent.flat_map(|tasks| tasks.chunks(MAX_SANDBOXES)).map(<[_]>::to_vec).collect()
}

impl Observer {
    /// The answers, as they arrive.
    pub(super) fn ask_all(
        &self,
        batches: Vec<Batch>,
        lines: LinesRequest,
    ) -> BoxStream<'_, (Batch, Result<Answer, Unanswered>)> {
        let ask = move |batch: Batch| {
            let first = Arc::clone(&batch[0].0);
            let executors =
                batch.iter().map(|(it, after)| (it.place.executor.clone(), *after)).collect();
            let request = LinesRequest {
                framework: first.place.framework.clone(),
                executors,
                ..lines.clone()
            };
            async move {
                let (agent, host) = (first.place.agent.clone(), first.host.clone());
                let answer = self.ask(&agent, &request).await;
                (batch, answer.map_err(|reason| Unanswered { agent, host, reason }))
            }
        };
        stream::iter(batches).map(ask).buffer_unordered(AT_ONCE).boxed()
    }

    async fn ask(&self, agent: &str, request: &LinesRequest) -> Result<Answer, String> {
        if self.suspects.is_clear(&self.files, agent, request).await {
            match timeout(TIMEOUT, self.files.lines(agent, request)).await {
                Ok(Err(ConsoleError::NotFound { .. })) => {
                    return Err("it is not in the cluster".to_owned());
                }
                Ok(answer) => return answer.map_err(|error| error.to_string()),
                Err(_) => self.suspects.add(agent),
            }
        }
        Err(format!("it has not answered within {} s", TIMEOUT.as_secs()))
    }
}

/// The agents that have let a request time out.
#[derive(Debug, Clone, Default)]
pub(crate) struct Suspects {
    /// For each, whether a probe is under way.
    agents: Arc<Mutex<BTreeMap<String, bool>>>,
    probes: Tasks,
}

impl Suspects {
    fn add(&self, agent: &str) {
        self.lock().entry(agent.to_owned()).or_default();
    }

    /// Whether `agent` is worth waiting for. A suspect is asked for no sandbox at all, and any prompt reply clears it.
    async fn is_clear(&self, files: &MasterFiles, agent: &str, request: &LinesRequest) -> bool {
        let was_probing = self.lock().get_mut(agent).map(|it| std::mem::replace(it, true));
        if was_probing == Some(false) {
            let probe = LinesRequest { executors: Vec::new(), ..request.clone() };
            let (this, files, agent) = (self.clone(), files.clone(), agent.to_owned());
            let ended = CancellationToken::new();
            let guard = ended.clone().drop_guard();
            self.probes.spawn(async move {
                // Shorter than the wait for a connection, whose failure would look like a reply.
                match timeout(TIMEOUT / 2, files.lines(&agent, &probe)).await {
                    Ok(_) => this.lock().remove(&agent),
                    Err(_) => this.lock().insert(agent, false),
                };
                drop(guard);
            });
            let _still_silent = timeout(GRACE, ended.cancelled()).await;
        }
        !self.lock().contains_key(agent)
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, bool>> {
        self.agents.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use console_data::LogLocation;

    use super::*;

    #[test]
    fn a_request_names_the_tasks_of_only_one_framework() {
        let sources = [("apps", "a"), ("jobs", "b"), ("apps", "c")].map(|(framework, task)| {
            let [agent, framework, executor] = ["S1", framework, task].map(str::to_owned);
            let place = LogLocation { agent, framework, executor };
            Arc::new(Source { place, task: task.to_owned(), host: String::new() })
        });
        let all = batches(sources.iter().map(|it| (it, LineId::MIN)));
        assert_eq!(Vec::from_iter(all.iter().map(Vec::len)), [2, 1]);
    }
}
