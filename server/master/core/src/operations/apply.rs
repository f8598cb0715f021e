//! Checks an operation, books it, and sends it to its agent.

use std::hash::{DefaultHasher, Hash as _, Hasher as _};

use bytes::Bytes;
use model::{
    AgentId, Conversion, FrameworkId, Kind, OperationId, RequestId, Reservation, Resources,
};
use proto::link::{ApplyOperation, master_frame};
use proto::mesos::v1 as pb;
use proto::mesos::v1::agent_info::capability;
use proto::mesos::v1::offer::Operation;
use tracing::info;

use super::{InvalidOperation, MAX_OPEN, OperatorOperation};
use crate::agents::Agent;
use crate::frameworks::Framework;
use crate::master::Master;
use crate::offers::Accepted;

impl Master {
    /// Applies one operation of an ACCEPT to what remains of its offers.
    pub(crate) fn convert_offered(
        &mut self,
        accepted: &mut Accepted,
        operation: &Operation,
    ) -> Result<(), InvalidOperation> {
        let (share, agent) = (accepted.share(), &accepted.agent);
        let Some(framework) = self.frameworks.get(&share.framework) else { return Ok(()) };
        let conversion = Conversion::of(operation)?;
        self.check_framework(framework, accepted, operation, &conversion)?;
        check_principal(&conversion, framework.info.principal.as_deref())?;
        self.check_conversion(agent, Some(&framework.id), &conversion)?;
        let remaining = conversion.apply(&accepted.remaining)?;
        if !self.book(agent, |it| it.convert(&share, agent, &conversion)) {
            return Ok(());
        }
        self.send_operation(agent, Some(&share.framework), operation, &conversion);
        if conversion.consumed().kinds().any(Kind::is_shared) {
            self.rescind_agents_offers(agent);
        }
        // What has been reserved for a role further down is no longer this role's to use.
        accepted.remaining = remaining.allocatable_to(&share.role);
        let passed_down = remaining.filter(|kind| !accepted.remaining.has_kind(kind));
        self.take_back(&share, agent, &passed_down, None);
        Ok(())
    }

    /// Applies an operator's operation to what no task uses. The reply waits for the agent.
    pub(crate) fn convert_unused(
        &mut self,
        request: RequestId,
        change: &OperatorOperation,
    ) -> Result<(), InvalidOperation> {
        let OperatorOperation { agent, operation, principal } = change;
        let conversion = Conversion::of(operation)?;
        check_principal(&conversion, principal.as_deref())?;
        let total = self.check_conversion(agent, None, &conversion)?;
        let ledger = self.allocator.ledger(agent).ok_or(InvalidOperation::UnknownAgent)?;
        conversion.apply(&ledger.unused()).map_err(InvalidOperation::InUse)?;
        self.rescind_agents_offers(agent);
        self.set_total(agent, total);
        let uuid = self.send_operation(agent, None, operation, &conversion);
        self.operations.waiting.insert(uuid, request);
        Ok(())
    }

    fn check_framework(
        &self,
        framework: &Framework,
        accepted: &Accepted,
        operation: &Operation,
        conversion: &Conversion,
    ) -> Result<(), InvalidOperation> {
        if let Some(id) = &operation.id {
            OperationId::parse(&id.value)?;
            if !self.operations_named(&framework.id, Some(&id.value)).is_empty() {
                return Err(InvalidOperation::DuplicateId);
            }
        }
        if operation.reserve.as_ref().is_some_and(|it| !it.source.is_empty()) {
            return Err(InvalidOperation::Source);
        }
        if let Some(foreign) =
            conversion.reservations_made().find(|it| !it.role.is_within(&accepted.role))
        {
            return Err(InvalidOperation::ForeignRole(foreign.role.clone(), accepted.role.clone()));
        }
        let (made, able) = (conversion.converted(), framework.capabilities);
        if !able.reservation_refinement && made.kinds().any(Kind::is_refined) {
            return Err(InvalidOperation::Capability("RESERVATION_REFINEMENT"));
        }
        if !able.shared_resources && made.kinds().any(Kind::is_shared) {
            return Err(InvalidOperation::Capability("SHARED_RESOURCES"));
        }
        Ok(())
    }

    /// The checks for frameworks and operators alike. Returns the agent's total after the conversion.
    fn check_conversion(
        &self,
        agent: &AgentId,
        caller: Option<&FrameworkId>,
        conversion: &Conversion,
    ) -> Result<Resources, InvalidOperation> {
        if self.agents.description(agent).is_none() {
            return Err(InvalidOperation::UnknownAgent);
        }
        let agent = self
            .agents
            .get(agent)
            .filter(|it| it.is_connected())
            .ok_or(InvalidOperation::Disconnected)?;
        if !agent
            .description
            .capabilities
            .iter()
            .any(|it| it.r#type() == capability::Type::AgentOperationFeedback)
        {
            return Err(InvalidOperation::OldAgent(agent.hostname().to_owned()));
        }
        let owners = agent
            .operations
            .values()
            .map(|it| it.framework_id.as_ref().map(|id| id.value.as_str()));
        if owners.filter(|owner| *owner == caller.map(FrameworkId::as_str)).count() >= MAX_OPEN {
            return Err(InvalidOperation::TooMany);
        }
        if let Some(unknown) =
            conversion.reservations_made().find(|it| !self.config.allows_role(it.role.as_str()))
        {
            return Err(InvalidOperation::UnknownRole(unknown.role.clone()));
        }
        if let Some((_, used)) =
            conversion.consumed().volumes().find(|(kind, _)| self.is_mounted(agent, kind))
        {
            return Err(InvalidOperation::VolumeInUse(used.id.clone()));
        }
        Ok(conversion.apply(agent.ledger.total())?)
    }

    fn is_mounted(&self, agent: &Agent, volume: &Kind) -> bool {
        if !volume.is_shared() {
            return agent.ledger.used().has_kind(volume);
        }
        let mut tasks = agent
            .tasks
            .iter()
            .filter_map(|(framework, id)| self.frameworks.task(framework, id)?.held());
        tasks.any(|(_, held)| held.has_kind(volume))
            || self.executors_on(&agent.id).iter().any(|it| it.resources.has_kind(volume))
    }

    /// Returns the uuid that it has given the operation.
    fn send_operation(
        &mut self,
        agent: &AgentId,
        framework: Option<&FrameworkId>,
        info: &Operation,
        conversion: &Conversion,
    ) -> Bytes {
        info!(agent.id = %agent, "turning `{}` on agent `{agent}` into `{}`", conversion.consumed(), conversion.converted());
        let (uuid, agent_id) = (self.next_uuid(), Some(pb::AgentId { value: agent.to_string() }));
        let latest_status = pb::OperationStatus {
            operation_id: info.id.clone(),
            state: pb::OperationState::OperationPending.into(),
            agent_id: agent_id.clone(),
            ..pb::OperationStatus::default()
        };
        let operation = pb::Operation {
            framework_id: framework.map(|id| pb::FrameworkId { value: id.to_string() }),
            agent_id,
            info: info.clone(),
            latest_status,
            statuses: Vec::new(),
            uuid: pb::Uuid { value: uuid.clone() },
        };
        self.track_operation(agent, operation.clone());
        if let Some(link) = self.agents.link(agent) {
            self.send_frame(
                link,
                master_frame::Body::ApplyOperation(ApplyOperation { operation }.into()),
            );
        }
        uuid
    }

    /// One half stands for this leader, and the other counts. The bits of version 4 are set, since clients check them.
    fn next_uuid(&mut self) -> Bytes {
        let mut leader = DefaultHasher::new();
        (&self.config.master.id, self.config.epoch).hash(&mut leader);
        self.id_counters.operations += 1;
        let halves = [leader.finish() & !0xf000 | 0x4000, self.id_counters.operations | 1 << 63];
        halves.into_iter().flat_map(u64::to_be_bytes).collect()
    }
}

fn check_principal(conversion: &Conversion, caller: Option<&str>) -> Result<(), InvalidOperation> {
    let Some(caller) = caller.filter(|it| !it.is_empty()) else { return Ok(()) };
    let creators = conversion.volumes_created().map(|(_, it)| it.principal.as_deref());
    let mut named = conversion.reservations_made().map(Reservation::principal).chain(creators);
    if named.all(|it| it == Some(caller)) {
        Ok(())
    } else {
        Err(InvalidOperation::Principal(caller.to_owned()))
    }
}
