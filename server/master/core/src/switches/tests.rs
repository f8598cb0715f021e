//! Shared helpers for the tests of operator changes.

mod agents;
mod allocation;
mod maintenance;
mod possible_offers;
mod quota;
mod roster;

use std::sync::Arc;

use model::protocol::OwnLabel;
use model::{RequestId, TaskState};
use proto::link::master_frame::Body;
use proto::mesos::v1 as pb;
use proto::mesos::v1::maintenance::{Schedule, Window};
use proto::mesos::v1::scheduler::{Call, call};

use crate::fixture::{
    TestMaster, cluster, events, frames, framework_info, offers, persisted_at, reply, sent_updates,
    task,
};
use crate::{Command, Config, Effect, LinkId, Reply, Switch};

const TOTAL: &str = "cpus:4;mem:100";
const SECOND: i64 = 1_000_000_000;

impl TestMaster {
    /// Applies an operator action (a `Switch`). Checks that the action is stored before the reply is sent, and that a
    /// refused action changes nothing.
    pub(crate) fn operate(&mut self, switch: Switch) -> Vec<Effect> {
        let before = self.master.switches.clone();
        let effects = self.apply(Command::Operate { request: RequestId(0), switch });
        let mut after_reply = effects.iter().skip_while(|e| !matches!(e, Effect::Reply { .. }));
        assert!(!after_reply.any(|effect| matches!(effect, Effect::Persist(_))));
        if reply(&effects) != Reply::Done {
            assert_eq!((effects.len(), &self.master.switches), (1, &before));
        }
        effects
    }

    fn operate_ok(&mut self, switch: Switch) -> Vec<Effect> {
        let effects = self.operate(switch);
        assert_eq!(reply(&effects), Reply::Done);
        effects
    }

    fn refusal_of(&mut self, switch: Switch) -> String {
        let Reply::Refused(refusal) = reply(&self.operate(switch)) else { panic!("not refused") };
        refusal.to_string()
    }

    fn settings(&mut self) -> &mut Config {
        Arc::make_mut(&mut self.master.config)
    }

    fn reregister_with_task(&mut self) -> Vec<Effect> {
        self.reregister("m-S0", TOTAL, &[(task("t", "cpus:1"), TaskState::Running)])
    }

    /// Subscribes `m-0000` again, as a framework that moves its own tasks.
    fn subscribe_moving_tasks(&mut self) -> Vec<Effect> {
        let id = Some(pb::FrameworkId { value: "m-0000".into() });
        self.subscribe(pb::FrameworkInfo { id, labels: Some(moves_tasks()), ..framework_info("F") })
    }
}

/// One agent, on which one framework runs the task `t`.
fn busy() -> TestMaster {
    cluster().agent(TOTAL).framework("F").running("t", "cpus:1")
}

pub(crate) fn moves_tasks() -> pb::Labels {
    pb::Labels {
        labels: vec![pb::Label {
            key: OwnLabel::MovesTasks.key().into(),
            value: Some("true".into()),
        }],
    }
}

pub(crate) fn drain(agent: &str, max_grace_seconds: Option<i64>, mark_gone: bool) -> Switch {
    let max_grace_period = max_grace_seconds.map(|n| pb::DurationInfo { nanoseconds: n * SECOND });
    Switch::Drain(
        agent.parse().unwrap(),
        pb::DrainConfig { max_grace_period, mark_gone: Some(mark_gone) },
    )
}

pub(crate) fn weights(all: &[(&str, f64)]) -> Switch {
    let infos =
        all.iter().map(|&(role, weight)| pb::WeightInfo { weight, role: Some(role.into()) });
    Switch::UpdateWeights(infos.collect())
}

/// Identifies the machine on which all of the fixture's agents run. The host name here is capitalized differently from
/// the one that the agents report.
pub(crate) fn node() -> pb::MachineId {
    pb::MachineId { hostname: Some("NODE".into()), ip: Some("10.0.0.21".into()) }
}

fn window(seconds: i64) -> pb::Unavailability {
    let duration = Some(pb::DurationInfo { nanoseconds: seconds * SECOND });
    pb::Unavailability { start: pb::TimeInfo { nanoseconds: SECOND }, duration }
}

pub(crate) fn schedule(machine_ids: Vec<pb::MachineId>, seconds: i64) -> Switch {
    Switch::UpdateSchedule(Schedule {
        windows: vec![Window { machine_ids, unavailability: window(seconds) }],
    })
}

pub(crate) fn no_schedule() -> Switch {
    Switch::UpdateSchedule(Schedule::default())
}

/// Answers an inverse offer and sets a 10-second filter.
pub(crate) fn answer(offer: &pb::InverseOffer, is_accepted: bool) -> Call {
    let inverse_offer_ids = vec![offer.id.clone()];
    let filters = Some(pb::Filters { refuse_seconds: Some(10.0) });
    if is_accepted {
        let accept_inverse_offers = Some(call::AcceptInverseOffers { inverse_offer_ids, filters });
        Call { accept_inverse_offers, ..call_of(call::Type::AcceptInverseOffers) }
    } else {
        let decline_inverse_offers =
            Some(call::DeclineInverseOffers { inverse_offer_ids, filters });
        Call { decline_inverse_offers, ..call_of(call::Type::DeclineInverseOffers) }
    }
}

fn call_of(r#type: call::Type) -> Call {
    Call { r#type: Some(r#type.into()), ..Call::default() }
}

fn inverse_offers(effects: &[Effect]) -> Vec<&pb::InverseOffer> {
    let sent = events(effects).into_iter().filter_map(|event| event.inverse_offers.as_ref());
    sent.flat_map(|event| &event.inverse_offers).collect()
}

fn rescinds(effects: &[Effect]) -> usize {
    events(effects).iter().filter(|event| event.rescind.is_some()).count()
}

fn inverse_rescinds(effects: &[Effect]) -> usize {
    events(effects).iter().filter(|event| event.rescind_inverse_offer.is_some()).count()
}

fn is_shut_down(effects: &[Effect]) -> bool {
    frames(effects).iter().any(|frame| matches!(frame, Body::Shutdown(_)))
}

fn is_agent_refused(effects: &[Effect]) -> bool {
    matches!(frames(effects)[0], Body::Refused(_))
}
