//! Engines that hang: they take calls but do not answer for a while.
//!
//! The seed picks one of two modes. In the first, calls are carried out in order after the hang, even if the caller has
//! given up. In the second, calls take effect immediately and only the answers are delayed. Callers time out as a
//! Docker client would, unless they are waiting for a container to exit.

use std::time::Duration;

use crate::event::{AgentEvent, EngineEvent, Event};
use crate::world::World;

use super::engine::Engine;
use super::jobs::{EngineCall, EngineReply, JobId};

/// How long a caller waits for an answer.
///
/// Shorter than the production time-out (`call_timeout` in `server/agent/containerizer/src/docker.rs`), so that the
/// simulation often exercises late answers.
const CALL_TIMEOUT: Duration = Duration::from_secs(10);

/// Job id for calls whose caller has given up; their answers are dropped.
pub(super) const NO_CALLER: JobId = 0;

/// Calls and answers that a hanging engine holds back.
#[derive(Debug, Default)]
pub(crate) struct Hang {
    /// How the engine hangs; `None` while it responds.
    kind: Option<Kind>,
    calls: Vec<Held<EngineCall>>,
    answers: Vec<Held<EngineReply>>,
    last_number: u64,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    /// The engine carries out calls late.
    Calls,
    /// Only the answers are late.
    Answers,
}

#[derive(Debug)]
struct Held<T> {
    number: u64,
    incarnation: u64,
    job: JobId,
    what: T,
}

impl Engine {
    pub(crate) fn hangs(&self) -> bool {
        self.hang.kind.is_some()
    }
}

impl World {
    /// Makes the engine hang for a while.
    pub(crate) fn hang_engine(&mut self, machine: usize, length: Duration) {
        let kind = if self.random.percent(50) { Kind::Calls } else { Kind::Answers };
        let engine = &mut self.machines[machine].engine;
        if engine.hang.kind.is_some() {
            return;
        }
        engine.hang.kind = Some(kind);
        self.trace.note(self.now, || format!("engine {machine}: hangs ({kind:?})"));
        self.schedule(self.now + length, Event::EngineRecovers(machine));
    }

    /// Ends a simulated hang of the machine's engine. Sends the answers and executes the calls that were held back
    /// during the hang.
    pub(crate) fn end_hang(&mut self, machine: usize) {
        let hang = std::mem::take(&mut self.machines[machine].engine.hang);
        if hang.kind.is_none() {
            return;
        }
        self.machines[machine].engine.hang.last_number = hang.last_number;
        self.trace.note(self.now, || format!("engine {machine}: responds again"));
        for Held { incarnation, job, what, .. } in hang.answers {
            self.answer_job(machine, incarnation, job, what);
        }
        for Held { incarnation, job, what, .. } in hang.calls {
            self.engine_event(machine, EngineEvent::Call { incarnation, job, call: what });
        }
    }

    /// Holds a call back if the engine is delaying calls; returns whether it did.
    pub(crate) fn holds_call(
        &mut self,
        machine: usize,
        incarnation: u64,
        job: JobId,
        call: &EngineCall,
    ) -> bool {
        if self.machines[machine].engine.hang.kind != Some(Kind::Calls) {
            return false;
        }
        let hang = &mut self.machines[machine].engine.hang;
        hang.last_number += 1;
        let number = hang.last_number;
        hang.calls.push(Held { number, incarnation, job, what: call.clone() });
        if !matches!(call, EngineCall::Wait(_)) {
            self.schedule_call_timeout(machine, number);
        }
        true
    }

    /// Holds back the engine's answer if the engine is currently delaying answers. Returns true if the answer was held
    /// back.
    pub(crate) fn holds_answer(
        &mut self,
        machine: usize,
        incarnation: u64,
        job: JobId,
        answer: &EngineReply,
    ) -> bool {
        if self.machines[machine].engine.hang.kind != Some(Kind::Answers) {
            return false;
        }
        let hang = &mut self.machines[machine].engine.hang;
        hang.last_number += 1;
        let number = hang.last_number;
        hang.answers.push(Held { number, incarnation, job, what: answer.clone() });
        if !matches!(answer, EngineReply::Ended(_)) {
            self.schedule_call_timeout(machine, number);
        }
        true
    }

    fn schedule_call_timeout(&mut self, machine: usize, number: u64) {
        let boot = self.machines[machine].boot;
        let what = EngineEvent::TimedOut { number };
        self.schedule(self.now + CALL_TIMEOUT, Event::Engine { machine, boot, what });
    }

    /// Gives up waiting for an answer; the call is still carried out.
    pub(crate) fn time_out_call(&mut self, machine: usize, number: u64) {
        let hang = &mut self.machines[machine].engine.hang;
        let calls = hang.calls.iter_mut().filter(|held| held.number == number);
        let calls = calls.map(|held| (held.incarnation, &mut held.job));
        let answers = hang.answers.iter_mut().filter(|held| held.number == number);
        let mut held = calls.chain(answers.map(|held| (held.incarnation, &mut held.job)));
        let Some((incarnation, job)) = held.next() else { return };
        let job = std::mem::replace(job, NO_CALLER);
        let failed = EngineReply::Silent("the engine did not answer in time");
        let what = AgentEvent::Engine(job, failed);
        self.schedule(self.now, Event::Agent { machine, incarnation, what });
    }
}

#[cfg(test)]
mod tests {
    use crate::world::{Options, World};

    use super::*;

    /// Returns a world whose first machine has a running agent.
    fn world() -> World {
        let mut world = World::new(5, Options::default());
        while world.machines[0].agent.is_none() {
            world.run_until(world.now + Duration::from_millis(10));
        }
        world
    }

    fn list(world: &mut World, job: JobId) {
        let incarnation = world.machines[0].incarnation;
        let call = EngineCall::List;
        world.engine_event(0, EngineEvent::Call { incarnation, job, call });
    }

    #[test]
    fn a_held_call_times_out_and_is_still_executed_when_the_hang_ends() {
        let mut world = world();
        world.machines[0].engine.hang.kind = Some(Kind::Calls);
        list(&mut world, 77);
        let held = &world.machines[0].engine.hang.calls;
        let (number, job) = (held[0].number, held[0].job);
        assert_eq!(job, 77);
        world.time_out_call(0, number);
        assert_eq!(world.machines[0].engine.hang.calls[0].job, NO_CALLER);
        world.end_hang(0);
        assert!(world.machines[0].engine.hang.calls.is_empty());
        assert_eq!(world.machines[0].engine.hang.kind, None);
    }

    #[test]
    fn a_hang_on_answers_executes_calls_and_holds_their_answers() {
        let mut world = world();
        world.machines[0].engine.hang.kind = Some(Kind::Answers);
        list(&mut world, 78);
        assert_eq!(world.machines[0].engine.hang.answers.len(), 1);
        assert!(world.machines[0].engine.hang.calls.is_empty());
    }
}
