//! Converts resources to the format that the recipient supports: with or without roles and reservation lists.

use model::v1::{ReservedBy, resources_in_form};
use model::{Resources, Role};
use proto::mesos::v1 as pb;
use proto::mesos::v1::resource;

/// The resource format that the recipient supports.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Form<'a> {
    /// The role that the resources are allocated to; set only for multi-role recipients.
    pub(crate) allocated_to: Option<&'a Role>,
    /// The fields in which the recipient expects reservations.
    pub(crate) reservations: ReservedBy,
}

pub(crate) fn write_resources(resources: &Resources, form: Form<'_>) -> Vec<pb::Resource> {
    let mut list = resources_in_form(resources, form.allocated_to, form.reservations);
    for resource in list
        .iter_mut()
        .filter(|it| form.reservations != ReservedBy::List && it.reservations.is_empty())
    {
        resource.role.get_or_insert_with(|| "*".to_owned());
    }
    list
}

/// Marks resources as allocated to `role`, as in the offer.
pub(crate) fn allocate_to(resources: &mut [pb::Resource], role: &Role) {
    for resource in resources {
        resource.allocation_info = Some(resource::AllocationInfo { role: Some(role.to_string()) });
    }
}

/// Returns the role that resources are marked as allocated to, or else `*`.
pub(crate) fn allocated_role(resources: &[pb::Resource]) -> Role {
    let mut roles = resources.iter().filter_map(|it| it.allocation_info.as_ref()?.role.as_deref());
    roles.next().map_or_else(Role::any, Role::from)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn each_recipient_gets_the_resource_format_that_it_supports() {
        let cpus = Resources::parse("cpus:1;cpus(web):2").unwrap();
        let web = Role::from("web/front");
        let written = |allocated_to, reservations| {
            let list = write_resources(&cpus, Form { allocated_to, reservations });
            list.into_iter().map(|one| serde_json::to_value(one).unwrap()).collect::<Vec<_>>()
        };
        let plain = written(None, ReservedBy::Role);
        assert_eq!((&plain[0]["role"], &plain[1]["role"]), (&json!("*"), &json!("web")));
        assert!(
            plain[1].get("reservations").is_none() && plain[1].get("allocation_info").is_none()
        );
        let refined = written(Some(&web), ReservedBy::List);
        let reservations = json!([{"type": "STATIC", "role": "web"}]);
        assert!(refined[0].get("role").is_none() && refined[0].get("reservations").is_none());
        assert!(refined[1].get("role").is_none());
        assert_eq!(refined[1]["reservations"], reservations);
        assert_eq!(refined[1]["allocation_info"]["role"], "web/front");
        let both = written(None, ReservedBy::Both);
        assert_eq!((&both[1]["role"], &both[1]["reservations"]), (&json!("web"), &reservations));
    }
}
