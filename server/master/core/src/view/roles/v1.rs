//! The roles in the format of the operator API.

use allocator::Amounts;
use model::Role;
use proto::mesos::v1 as pb;
use proto::mesos::v1::master::response::GetRoles;
use proto::mesos::v1::quota::{QuotaConfig, QuotaInfo, QuotaStatus};

use crate::snapshot::Snapshot;

/// The response to GET_ROLES. It lists the same roles as `/roles`. Each role comes with the scalar resources that are
/// allocated or offered to it.
pub fn roles(snapshot: &Snapshot) -> GetRoles {
    let roles = super::known(snapshot).into_iter().map(|(name, role)| pb::Role {
        weight: snapshot.switches.weight(&Role::from(name.as_str())),
        name,
        frameworks: role
            .frameworks
            .into_iter()
            .map(|id| pb::FrameworkId { value: id.to_string() })
            .collect(),
        resources: role.allocated_or_offered.scalars().into_iter().map(scalar).collect(),
    });
    GetRoles { roles: roles.collect() }
}

/// The quotas, in the formats of both generations of the API.
pub fn quota(snapshot: &Snapshot) -> QuotaStatus {
    let values = |all: &Amounts| {
        all.iter()
            .map(|(name, it)| (name.clone(), pb::value::Scalar { value: it.to_f64() }))
            .collect()
    };
    let both = snapshot.switches.quotas.iter().map(|(role, quota)| {
        let guarantee = quota
            .guarantees()
            .iter()
            .map(|(name, it)| scalar((name.clone(), it.to_f64())))
            .collect();
        let config = QuotaConfig {
            role: role.to_string(),
            guarantees: values(quota.guarantees()),
            limits: values(quota.limits()),
        };
        (QuotaInfo { role: Some(role.to_string()), principal: None, guarantee }, config)
    });
    let (infos, configs) = both.unzip();
    QuotaStatus { infos, configs }
}

fn scalar((name, value): (String, f64)) -> pb::Resource {
    let scalar = Some(pb::value::Scalar { value });
    pb::Resource { name, r#type: pb::value::Type::Scalar.into(), scalar, ..pb::Resource::default() }
}
