//! The roles in the format of the operator API.

use model::Role;
use proto::mesos::v1 as pb;
use proto::mesos::v1::master::response::GetRoles;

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

fn scalar((name, value): (String, f64)) -> pb::Resource {
    let scalar = Some(pb::value::Scalar { value });
    pb::Resource { name, r#type: pb::value::Type::Scalar.into(), scalar, ..pb::Resource::default() }
}
