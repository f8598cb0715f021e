//! Conversions from and to the Mesos v1 protobuf messages, shared by all cores.
//!
//! Conversions from protobuf can fail, and the error names the problem; conversions to protobuf cannot fail.
//! Revocable resources and resource providers are rejected.

pub mod operations;

use proto::mesos::v1;
use proto::mesos::v1::resource::{DiskInfo, ReservationInfo, disk_info, reservation_info};

use crate::resources::total;
use crate::{
    AttributeValue, Attributes, InvalidResource, Kind, Quantity, Ranges, Reservation, Resources,
    Role, Scalar, TaskState,
};

/// Sums a list of resources. Reservations may use the pre- or post-reservation-refinement format.
///
/// # Errors
/// When an entry is malformed or revocable, or overlaps another.
pub fn resources_from_v1(list: &[v1::Resource]) -> Result<Resources, InvalidResource> {
    total(list)
}

/// The fields in which a recipient expects reservations. Refined ones are always in `reservations` alone.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum ReservedBy {
    /// The older `role` and `reservation`, which every version of Mesos reads.
    #[default]
    Role,
    /// The newer `reservations`.
    List,
    /// Both, as in the classic HTTP endpoints.
    Both,
}

/// Converts resources to a list in the older form; `allocated_to`, if given, is set on every entry.
pub fn resources_to_v1(resources: &Resources, allocated_to: Option<&Role>) -> Vec<v1::Resource> {
    resources_in_form(resources, allocated_to, ReservedBy::Role)
}

/// Like [`resources_to_v1`], in any form.
pub fn resources_in_form(
    resources: &Resources,
    allocated_to: Option<&Role>,
    form: ReservedBy,
) -> Vec<v1::Resource> {
    let allocation_info = allocated_to
        .map(|role| v1::resource::AllocationInfo { role: Some(role.as_str().to_owned()) });
    resources
        .entries()
        .map(|(kind, quantity)| {
            let mut resource =
                v1::Resource { allocation_info: allocation_info.clone(), ..kind_to_v1(kind, form) };
            match quantity {
                Quantity::Scalar(scalar) => {
                    resource.r#type = v1::value::Type::Scalar.into();
                    resource.scalar = Some(v1::value::Scalar { value: scalar.to_f64() });
                }
                Quantity::Ranges(ranges) => {
                    resource.r#type = v1::value::Type::Ranges.into();
                    resource.ranges = Some(ranges_to_v1(ranges));
                }
                Quantity::Set(items) => {
                    resource.r#type = v1::value::Type::Set.into();
                    resource.set = Some(v1::value::Set { item: items.iter().cloned().collect() });
                }
            }
            resource
        })
        .collect()
}

fn kind_to_v1(kind: &Kind, form: ReservedBy) -> v1::Resource {
    let form = if kind.is_refined() { ReservedBy::List } else { form };
    let older = kind.reservations().first().filter(|_| form != ReservedBy::List);
    let newer = kind.reservations().iter().filter(|_| form != ReservedBy::Role);
    v1::Resource {
        name: kind.name().to_owned(),
        role: older.map(|it| it.role.to_string()),
        reservation: older.filter(|it| it.is_dynamic()).map(|it| ReservationInfo {
            r#type: None,
            role: None,
            ..reservation_to_v1(it)
        }),
        reservations: newer.map(|it| reservation_to_v1(it)).collect(),
        disk: (kind.source().is_some() || kind.volume().is_some()).then(|| disk_to_v1(kind)),
        shared: kind.is_shared().then_some(v1::resource::SharedInfo {}),
        ..v1::Resource::default()
    }
}

fn reservation_to_v1(reservation: &Reservation) -> ReservationInfo {
    use reservation_info::Type;
    let labels: Vec<_> =
        reservation.labels().iter().cloned().map(|(key, value)| v1::Label { key, value }).collect();
    ReservationInfo {
        r#type: Some(if reservation.is_dynamic() { Type::Dynamic } else { Type::Static }.into()),
        role: Some(reservation.role.to_string()),
        principal: reservation.principal().map(str::to_owned),
        labels: (!labels.is_empty()).then_some(v1::Labels { labels }),
    }
}

fn disk_to_v1(kind: &Kind) -> DiskInfo {
    use disk_info::source::{Mount, Path, Type};
    use v1::volume::Mode;
    DiskInfo {
        persistence: kind.volume().map(|it| disk_info::Persistence {
            id: it.id.to_string(),
            principal: it.principal.clone(),
        }),
        volume: kind.volume().map(|it| v1::Volume {
            mode: if it.is_writable { Mode::Rw } else { Mode::Ro }.into(),
            container_path: it.container_path.clone(),
            ..v1::Volume::default()
        }),
        source: kind.source().map(|it| disk_info::Source {
            r#type: if it.is_mount { Type::Mount } else { Type::Path }.into(),
            path: (!it.is_mount).then(|| Path { root: Some(it.root.clone()) }),
            mount: it.is_mount.then(|| Mount { root: Some(it.root.clone()) }),
            ..disk_info::Source::default()
        }),
    }
}

fn ranges_to_v1(ranges: &Ranges) -> v1::value::Ranges {
    let range = ranges.pairs().map(|(begin, end)| v1::value::Range { begin, end });
    v1::value::Ranges { range: range.collect() }
}

/// Converts attributes; an entry without a valid value is left out.
pub fn attributes_from_v1(list: &[v1::Attribute]) -> Attributes {
    let mut attributes = Attributes::default();
    for attribute in list {
        if let Some(value) = attribute_value(attribute) {
            attributes.push(attribute.name.clone(), value);
        }
    }
    attributes
}

fn attribute_value(attribute: &v1::Attribute) -> Option<AttributeValue> {
    if let Some(text) = &attribute.text {
        return Some(AttributeValue::Text(text.value.clone()));
    }
    if let Some(scalar) = &attribute.scalar {
        return Scalar::from_f64(scalar.value).ok().map(AttributeValue::Scalar);
    }
    let ranges = attribute.ranges.as_ref()?.range.iter().map(|range| (range.begin, range.end));
    Some(AttributeValue::Ranges(Ranges::from_pairs(ranges)))
}

/// What the machine of an agent calls itself, if that has joined.
pub fn machine_name(agent: &v1::AgentInfo) -> Option<String> {
    let attribute = agent.attributes.iter().find(|it| it.name == Attributes::MACHINE)?;
    Some(attribute.text.as_ref()?.value.clone())
}

/// Converts attributes, keeping their order.
pub fn attributes_to_v1(attributes: &Attributes) -> Vec<v1::Attribute> {
    attributes
        .iter()
        .map(|(name, value)| {
            let mut attribute = v1::Attribute { name: name.to_owned(), ..v1::Attribute::default() };
            match value {
                AttributeValue::Scalar(scalar) => {
                    attribute.r#type = v1::value::Type::Scalar.into();
                    attribute.scalar = Some(v1::value::Scalar { value: scalar.to_f64() });
                }
                AttributeValue::Ranges(ranges) => {
                    attribute.r#type = v1::value::Type::Ranges.into();
                    attribute.ranges = Some(ranges_to_v1(ranges));
                }
                AttributeValue::Text(text) => {
                    attribute.r#type = v1::value::Type::Text.into();
                    attribute.text = Some(v1::value::Text { value: text.clone() });
                }
            }
            attribute
        })
        .collect()
}

impl From<TaskState> for v1::TaskState {
    fn from(state: TaskState) -> Self {
        Self::try_from(state.number()).expect("both enums have the same numbers")
    }
}

impl From<v1::TaskState> for TaskState {
    fn from(state: v1::TaskState) -> Self {
        Self::from_number(state.into()).expect("both enums have the same numbers")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sample() -> Resources {
        let text = "cpus:0.2;cpus(web):1;mem:32;ports:[31000-31005,31010-31010];x(db/a):{a,b}";
        Resources::parse(text).unwrap()
    }

    #[test]
    fn resources_round_trip() {
        let list = resources_to_v1(&sample(), Some(&Role::any()));
        assert_eq!(resources_from_v1(&list).unwrap(), sample());
        assert!(list.iter().all(|r| r.allocation_info.as_ref().unwrap().role() == "*"));
    }

    #[test]
    fn a_reservation_is_read_in_both_forms() {
        let mut list = resources_to_v1(&sample(), None);
        for resource in &mut list {
            if let Some(role) = resource.role.take() {
                resource.reservations = vec![ReservationInfo {
                    r#type: Some(reservation_info::Type::Static.into()),
                    role: Some(role),
                    ..Default::default()
                }];
            }
        }
        assert_eq!(resources_from_v1(&list).unwrap(), sample());
    }

    #[test]
    fn unsupported_or_malformed_resources_are_refused() {
        let mut list = resources_to_v1(&sample(), None);
        list[0].reservation = Some(ReservationInfo::default());
        let error = resources_from_v1(&list).unwrap_err();
        assert_eq!(
            error.to_string(),
            "resource `cpus` cannot be reserved for `*`, which means all roles; name a role, or leave the reservation out"
        );
        list[0].reservation = None;
        list[0].revocable = Some(v1::resource::RevocableInfo::default());
        assert!(matches!(resources_from_v1(&list), Err(InvalidResource::Unsupported { .. })));
        let mut list = resources_to_v1(&sample(), None);
        list[0].scalar = Some(v1::value::Scalar { value: -1.0 });
        assert!(matches!(resources_from_v1(&list), Err(InvalidResource::Scalar { .. })));
        list[0].scalar = None;
        assert!(matches!(resources_from_v1(&list), Err(InvalidResource::NoValue(_))));
    }

    #[test]
    fn attributes_round_trip() {
        let attributes = Attributes::parse("rack:abc;level:10;keys:[1000-1500]").unwrap();
        assert_eq!(attributes_from_v1(&attributes_to_v1(&attributes)), attributes);
    }

    #[test]
    fn every_task_state_matches_its_protobuf_variant() {
        for state in TaskState::ALL {
            assert_eq!(TaskState::from(v1::TaskState::from(state)), state);
            assert_eq!(v1::TaskState::from(state).as_str_name(), state.name());
        }
    }
}
