//! Runs in which the second framework has a quota, and keeps reserving disk and changing volumes while faults occur.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use master_core::{Command, Switch};
use model::v1::operations::{self as op, as_volume};
use model::v1::{resources_from_v1, resources_to_v1};
use model::{Kind, OfferId, RequestId, Resources, Scalar};
use proto::mesos::v1::quota::QuotaRequest;
use proto::mesos::v1::scheduler::{Call, call};
use proto::mesos::v1::{self, OperationState};
use runtime::Now;

use crate::drains::reachable_leader;
use crate::world::World;
use crate::{Failure, Options, settle};

/// The guarantee and the limit of the framework's disk.
pub(crate) const QUOTA: Scalar = Scalar::from_units(300);

/// What the framework has asked for, and what it has been told. A volume has the id of the operation that created it.
#[derive(Debug, Default)]
pub(crate) struct Volumes {
    sent: usize,
    /// The operations without an outcome: their agent, and whether they create a volume.
    pub(crate) open: BTreeMap<String, (v1::AgentId, bool)>,
    /// The volumes whose creation has an outcome: their agent, and whether it has succeeded.
    pub(crate) outcomes: BTreeMap<String, (v1::AgentId, bool)>,
    /// When it first asked to destroy each volume.
    pub(crate) destroyed: BTreeMap<String, Now>,
    pub(crate) checked_offers: BTreeSet<OfferId>,
    pub(crate) deleted: usize,
}

/// Like [`run`](crate::run), with quota and volumes. Returns how many volumes have lived and been deleted during the faults.
///
/// # Errors
/// When an invariant is violated.
pub fn run_with_volumes(seed: u64, options: Options) -> Result<usize, Box<Failure>> {
    let mut world = World::new(seed, options);
    (world.batch.desired, world.batch.volumes) = (2, Some(Volumes::default()));
    while world.violation.is_none() && world.now < world.faults.ends_at {
        world.run_until(world.now + Duration::from_secs(1));
        if let Some((node, _)) =
            reachable_leader(&world).filter(|(_, state)| state.switches.quotas.is_empty())
        {
            let guarantee = resources_to_v1(&Resources::new().with_scalar("disk", QUOTA), None);
            let switch = Switch::SetQuota(QuotaRequest {
                force: Some(true),
                role: Some("batch".to_owned()),
                guarantee,
            });
            world.enqueue_for_master(
                node,
                Command::Operate { request: RequestId(u64::MAX), switch },
            );
        }
    }
    let deleted = world.batch.volumes.as_ref().map_or(0, |it| it.deleted);
    settle(seed, world).map(|_| deleted)
}

impl World {
    /// Perhaps chooses an operation on one of the offered amounts of disk.
    pub(super) fn choose_operation(&mut self, offer: &v1::Offer) -> Option<v1::offer::Operation> {
        let now = self.clocks();
        let volumes = self
            .batch
            .volumes
            .as_mut()
            .filter(|_| !self.faults.is_over && self.random.percent(60))?;
        let disks: Vec<_> =
            offer.resources.iter().filter(|it| it.name == "disk").cloned().collect();
        let disk = self.random.pick(&disks)?;
        let offered = resources_from_v1(std::slice::from_ref(&disk)).ok()?;
        let spare = disks.into_iter().find(|it| it.reservation.is_some() && it.disk.is_none());
        volumes.sent += 1;
        let id = format!("o{}", volumes.sent);
        let operation = match (offered.kinds().find_map(Kind::volume), self.random.below(4), spare)
        {
            (Some(_), 0, Some(spare)) => op::grow(disk, spare),
            (Some(_), 1, _) => op::shrink(disk, v1::value::Scalar { value: 20.0 }),
            (Some(volume), ..) => {
                volumes.destroyed.entry(volume.id.to_string()).or_insert(now);
                op::destroy(vec![disk])
            }
            (None, ..) if disk.reservation.is_none() => op::reserve(op::reserved(
                &offered.clone().capped("disk", Scalar::from_units(70)),
                "batch",
                None,
            )),
            (None, 0 | 1, _) => op::unreserve(vec![disk]),
            (None, ..) => op::create(vec![as_volume(disk, &id, "data")]),
        };
        volumes.open.insert(id.clone(), (offer.agent_id.clone(), operation.create.is_some()));
        Some(v1::offer::Operation { id: Some(v1::OperationId { value: id }), ..operation })
    }

    pub(super) fn operation_updated(&mut self, status: v1::OperationStatus) {
        let state = status.state();
        let (Some(volumes), Some(operation_id)) = (&mut self.batch.volumes, status.operation_id)
        else {
            return;
        };
        self.trace
            .note(self.now, || format!("second framework: {} is {state:?}", operation_id.value));
        if matches!(
            state,
            OperationState::OperationPending
                | OperationState::OperationRecovering
                | OperationState::OperationUnreachable
        ) {
            return;
        }
        if let Some((agent, true)) = volumes.open.remove(&operation_id.value) {
            volumes.outcomes.insert(
                operation_id.value.clone(),
                (agent, state == OperationState::OperationFinished),
            );
        }
        if let Some(v1::Uuid { value: uuid }) = status.uuid {
            let acknowledge_operation_status = Some(call::AcknowledgeOperationStatus {
                agent_id: status.agent_id,
                uuid,
                operation_id,
                resource_provider_id: None,
            });
            self.batch_sends(Call {
                r#type: Some(call::Type::AcknowledgeOperationStatus.into()),
                acknowledge_operation_status,
                ..Call::default()
            });
        }
    }

    pub(super) fn reconcile_operations(&mut self) {
        let Some(volumes) = self.batch.volumes.as_ref().filter(|it| !it.open.is_empty()) else {
            return;
        };
        let operations =
            volumes.open.iter().map(|(id, (agent, _))| call::reconcile_operations::Operation {
                operation_id: v1::OperationId { value: id.clone() },
                agent_id: Some(agent.clone()),
                resource_provider_id: None,
            });
        let reconcile_operations =
            Some(call::ReconcileOperations { operations: operations.collect() });
        self.batch_sends(Call {
            r#type: Some(call::Type::ReconcileOperations.into()),
            reconcile_operations,
            ..Call::default()
        });
    }
}
