//! Makes forecasts one at a time, away from the threads that serve requests. Any viewer may ask for one, and a large
//! one keeps a core busy.

use std::sync::Arc;

use kit::backend::ConsoleError;
use tokio::sync::Mutex;

/// Clones share their turn.
#[derive(Clone, Default)]
pub(in crate::apps) struct Worker(Arc<Mutex<()>>);

impl Worker {
    pub(in crate::apps) async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, ConsoleError> {
        let turn = Arc::clone(&self.0).lock_owned().await;
        let done = tokio::task::spawn_blocking(move || {
            // The work goes on if its client leaves, so it has to keep the turn itself.
            let _turn = turn;
            work()
        });
        done.await.map_err(|error| ConsoleError::Unavailable {
            reason: format!("the forecast did not finish: {error}"),
        })
    }
}

#[cfg(test)]
mod tests {
    use std::sync::mpsc;
    use std::time::Duration;

    use tokio::sync::oneshot;

    use super::*;

    #[tokio::test]
    async fn a_forecast_holds_up_only_the_next_one_even_if_its_client_has_left() {
        let worker = Worker::default();
        let ((start, has_started), (end, may_end)) = (oneshot::channel(), mpsc::channel::<()>());
        let long = worker.run(move || {
            start.send(()).unwrap();
            may_end.recv_timeout(Duration::from_secs(30))
        });
        tokio::select! {
            _ = long => panic!("the forecast held up the runtime's only thread"),
            started = has_started => started.unwrap(),
        }
        assert!(worker.0.try_lock().is_err(), "a second forecast could start");
        end.send(()).unwrap();
        assert_eq!(worker.run(|| 7).await.unwrap(), 7);
    }
}
