//! Feeds the scaler while this process leads Marathon, and passes its orders on.

use std::time::Duration;

use marathon_service::Handle;
use model::TaskId;
use observe_core::scaling::{Figures, Idleness, Scaler};
use web::consumers::Consumers;

use crate::usage::{Key, Usage};

/// How often it looks for new figures.
const TICK: Duration = Duration::from_millis(500);
/// So many orders make one command, so that other requests get their turn in between.
const BATCH: usize = 100;

/// Runs until Marathon has stopped. Without `usage`, no CPU is ever known.
pub async fn run(marathon: Handle, consumers: Consumers, usage: Option<Usage>) {
    let mut leading = marathon.leading();
    loop {
        let is_leading = leading.borrow_and_update().is_some();
        tokio::select! {
            () = lead(&marathon, &consumers, usage.as_ref()), if is_leading => {}
            changed = leading.changed() => if changed.is_err() {
                return;
            },
        }
    }
}

async fn lead(marathon: &Handle, consumers: &Consumers, usage: Option<&Usage>) {
    let (mut scaler, mut idleness) = (Scaler::default(), Idleness::default());
    loop {
        tokio::time::sleep(TICK).await;
        let orders = marathon.snapshot().map(|state| {
            let millicpus = |task: &TaskId| {
                usage?.millicpus(Key::instance(state.framework.as_ref()?.as_str(), task.as_str()))
            };
            let (balancers, cpu_revision) =
                (consumers.latest_words(), usage.map_or(0, Usage::newest));
            scaler.decide(
                marathon.now(),
                &state,
                &Figures { balancers, millicpus: &millicpus, cpu_revision },
            )
        });
        for batch in orders.unwrap_or_default().chunks(BATCH) {
            marathon.autoscale(batch.to_vec()).await;
        }
        let idle = marathon
            .snapshot()
            .map(|state| idleness.decide(marathon.now(), &state, &consumers.latest_words()));
        for batch in idle.unwrap_or_default().chunks(BATCH) {
            marathon.put_to_sleep(batch.to_vec()).await;
        }
    }
}
