//! SUBSCRIBE, UPDATE_FRAMEWORK and the loss of a framework's stream.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use model::{FrameworkId, Role};
use proto::link::{UpdateFramework, master_frame};
use proto::mesos::v1 as pb;
use proto::mesos::v1::FrameworkInfo;
use proto::mesos::v1::scheduler::{self, call, event};
use tracing::{info, warn};

use crate::command::{StreamId, Timer};
use crate::effect::{Effect, Refusal, Reply};
use crate::frameworks::{
    Capabilities, Connection, Framework, OfferConstraints, minimums_of, roles_of,
};
use crate::master::Master;
use crate::update::events;
use crate::validation;

impl Master {
    /// Subscribes a new framework or one that comes back.
    pub(crate) fn subscribe(
        &mut self,
        stream: StreamId,
        subscribe: call::Subscribe,
        pid: Option<String>,
    ) {
        let call::Subscribe { framework_info: mut info, suppressed_roles, offer_constraints } =
            subscribe;
        let constraints = match self.check_settings(&info, &suppressed_roles, offer_constraints) {
            Ok(constraints) => constraints,
            Err(problem) => return self.refuse_stream(&stream, problem),
        };
        // An empty id asks for a new one. Any other invalid id has been refused above.
        let id = info.id.as_ref().and_then(|id| FrameworkId::named(&id.value));
        if id.as_ref().is_some_and(|id| self.frameworks.is_completed(id)) {
            self.refuse_stream(&stream, "Framework has been removed");
            return;
        }
        let has_id = id.is_some();
        let id = id.unwrap_or_else(|| self.next_framework_id());
        info.id = Some(pb::FrameworkId { value: id.to_string() });
        let suppressed: BTreeSet<_> = suppressed_roles.into_iter().map(Role::from).collect();
        if let Some(old) = self.frameworks.get(&id) {
            if old.info.principal != info.principal {
                self.refuse_stream(&stream, "Changing framework's principal is not allowed.");
                return;
            }
            self.counters.messages_reregister_framework += 1;
            self.resubscribe(&id, stream.clone(), info, constraints);
        } else {
            if has_id {
                self.counters.messages_reregister_framework += 1;
            } else {
                self.counters.messages_register_framework += 1;
            }
            info!(framework.id = %id, "framework `{}` subscribed as `{id}`", info.name);
            let connection = Connection::Subscribed(stream.clone());
            let framework = Framework {
                constraints,
                ..Framework::new(id.clone(), info, connection, self.wall)
            };
            self.frameworks.known.insert(id.clone(), Arc::new(framework));
            self.publish_framework_added(&id);
        }
        if let Some(framework) = self.frameworks.known.get_mut(&id) {
            Arc::make_mut(framework).pid = pid;
        }
        self.confirm_subscription(&id, stream, &suppressed);
    }

    /// Checks the `FrameworkInfo`, the suppressed roles and the offer constraints of a framework.
    fn check_settings(
        &self,
        info: &FrameworkInfo,
        suppressed: &[String],
        constraints: Option<scheduler::OfferConstraints>,
    ) -> Result<Arc<OfferConstraints>, String> {
        validation::framework(info, suppressed, &self.config)
            .map_err(|problem| problem.to_string())?;
        OfferConstraints::read(constraints.unwrap_or_default(), &roles_of(info))
            .map(Arc::new)
            .map_err(|problem| problem.to_string())
    }

    fn next_framework_id(&mut self) -> FrameworkId {
        let number = self.id_counters.frameworks;
        self.id_counters.frameworks += 1;
        FrameworkId::generate(format_args!("{}-{number:04}", self.config.master.id))
    }

    /// Moves a known framework to a new stream and closes the old one.
    fn resubscribe(
        &mut self,
        id: &FrameworkId,
        stream: StreamId,
        info: FrameworkInfo,
        constraints: Arc<OfferConstraints>,
    ) {
        if let Some(old) = self.frameworks.get(id).and_then(|f| f.stream().cloned()) {
            self.send_event(&old, events::error("Framework failed over"));
            self.effects.push(Effect::CloseStream { stream: old.clone() });
            self.frameworks.by_stream.remove(&old);
        }
        self.drop_frameworks_offers(id);
        let wall = self.wall;
        let Some(framework) = self.frameworks.get_mut(id) else { return };
        framework.connection = Connection::Subscribed(stream);
        framework.reregistered_at = Some(wall);
        framework.unregistered_at = None;
        framework.constraints = constraints;
        set_info(framework, info);
        info!(framework.id = %id, "framework `{}` subscribed again", framework.info.name);
        self.send_info_to_agents(id);
        self.publish_framework_updated(id);
    }

    /// Stores the framework, then sends it SUBSCRIBED.
    fn confirm_subscription(
        &mut self,
        id: &FrameworkId,
        stream: StreamId,
        suppressed: &BTreeSet<Role>,
    ) {
        self.frameworks.by_stream.insert(stream.clone(), id.clone());
        let Some(framework) = self.frameworks.get(id).cloned() else { return };
        self.effects.push(Effect::Persist(framework.record(self.config.epoch.0).put()));
        let subscribed = event::Subscribed {
            framework_id: pb::FrameworkId { value: id.to_string() },
            heartbeat_interval_seconds: Some(self.config.heartbeat_interval.as_secs_f64()),
            master_info: Some(self.config.master.clone()),
        };
        self.send_event(&stream, events::subscribed(subscribed));
        if framework.follows_agents() {
            self.send_roster(id);
        }
        self.resend_updates(id);
        self.resend_outcomes(id);
        self.set_roles(&framework, suppressed);
        self.allocator.set_framework_active(id, true);
        self.review_all_later();
    }

    fn set_roles(&mut self, framework: &Framework, suppressed: &BTreeSet<Role>) {
        // The filters were validated with the rest of the `FrameworkInfo`.
        self.allocator
            .set_minimums(&framework.id, minimums_of(&framework.info).unwrap_or_default());
        self.allocator.set_framework(
            framework.id.clone(),
            framework.roles(),
            suppressed,
            framework.capabilities.abilities(),
        );
    }

    fn refuse_stream(&mut self, stream: &StreamId, problem: impl Into<String>) {
        let problem = problem.into();
        warn!("refused the subscription of a framework: {problem}");
        self.send_event(stream, events::error(problem));
        self.effects.push(Effect::CloseStream { stream: stream.clone() });
    }

    /// Changes the `FrameworkInfo` of a subscribed framework.
    pub(crate) fn update_framework(
        &mut self,
        id: &FrameworkId,
        update: call::UpdateFramework,
    ) -> Reply {
        let info = update.framework_info;
        let checked =
            self.check_settings(&info, &update.suppressed_roles, update.offer_constraints);
        let constraints = match checked {
            Ok(constraints) => constraints,
            Err(problem) => return Reply::Refused(Refusal::Invalid(problem)),
        };
        let Some(old) = self.frameworks.get(id).cloned() else {
            return Reply::Refused(Refusal::FrameworkUnknown);
        };
        let immutable = [
            ("user", old.info.user != info.user),
            ("checkpoint", old.info.checkpoint() != info.checkpoint()),
            ("principal", old.info.principal != info.principal),
        ];
        if let Some((field, _)) = immutable.into_iter().find(|(_, has_changed)| *has_changed) {
            let problem = format!("Updating 'FrameworkInfo.{field}' is unsupported");
            return Reply::Refused(Refusal::Invalid(problem));
        }
        if let Some(framework) = self.frameworks.get_mut(id) {
            framework.constraints = constraints;
            set_info(framework, info);
        }
        let framework = self.frameworks.get(id).cloned().unwrap_or(old);
        self.effects.push(Effect::Persist(framework.record(self.config.epoch.0).put()));
        let roles = framework.roles();
        for offer in &framework.offers {
            if self.offers.get(offer).is_some_and(|offer| !roles.contains(&offer.role)) {
                self.rescind(offer);
            }
        }
        let suppressed = update.suppressed_roles.into_iter().map(Role::from).collect();
        self.set_roles(&framework, &suppressed);
        self.send_info_to_agents(id);
        self.publish_framework_updated(id);
        self.review_all_later();
        Reply::Done
    }

    /// Sends the current `FrameworkInfo` to the agents that have tasks or executors of the framework.
    fn send_info_to_agents(&mut self, id: &FrameworkId) {
        let Some(framework) = self.frameworks.get(id).cloned() else { return };
        for agent in framework.agents() {
            if let Some(link) = self.agents.link(agent) {
                let framework = (*framework.info).clone();
                let body = master_frame::Body::UpdateFramework(UpdateFramework { framework });
                self.send_frame(link, body);
            }
        }
    }

    /// Handles the loss of a stream: drops the framework's offers and starts its failover time-out.
    pub(crate) fn stream_closed(&mut self, stream: &StreamId) {
        let Some(id) = self.frameworks.by_stream.remove(stream) else { return };
        let (now, wall) = (self.now, self.wall);
        let Some(framework) = self.frameworks.get_mut(&id) else { return };
        if framework.stream() != Some(stream) {
            return;
        }
        framework.connection = Connection::Disconnected(now);
        framework.unregistered_at = Some(wall);
        let timeout = framework.failover_timeout();
        info!(framework.id = %id, "framework `{}` disconnected", framework.info.name);
        self.allocator.set_framework_active(&id, false);
        self.drop_frameworks_offers(&id);
        self.await_failover(&id, timeout);
        self.publish_framework_updated(&id);
    }

    /// Arms the timer that removes the framework if it does not come back in time.
    pub(crate) fn await_failover(&mut self, id: &FrameworkId, timeout: Duration) {
        let at = self.now + timeout;
        self.arm(at, Timer::FailoverDeadline { framework: id.clone(), since: self.now });
    }
}

/// Replaces the framework's `FrameworkInfo`. The user and the checkpointing flag are not allowed to change, so their
/// old values are kept.
fn set_info(framework: &mut Framework, mut info: FrameworkInfo) {
    if framework.info.user != info.user || framework.info.checkpoint() != info.checkpoint() {
        warn!(framework.id = %framework.id, "keeping the old user and checkpoint setting of a framework, because neither can be changed");
    }
    info.user.clone_from(&framework.info.user);
    info.checkpoint = framework.info.checkpoint;
    info.id = Some(pb::FrameworkId { value: framework.id.to_string() });
    framework.capabilities = Capabilities::of(&info);
    framework.info = Arc::new(info);
}
