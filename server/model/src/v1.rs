//! Conversions from and to the Mesos v1 protobuf messages, shared by all cores.
//!
//! Conversions from protobuf can fail, and the error names the problem; conversions to protobuf cannot fail.
//! Features that the platform does not have yet (dynamic reservations, volumes, revocable and shared resources,
//! resource providers) are rejected.

use proto::mesos::v1;

use crate::resources::{Amount, RawResource, Reservation, total};
use crate::{
    AttributeValue, Attributes, InvalidResource, Quantity, Ranges, Resources, Role, Scalar,
    TaskState,
};

/// Sums a list of resources. Reservations may use the pre- or post-reservation-refinement format.
///
/// # Errors
/// When an entry is malformed, dynamically reserved, shared, revocable, part of a volume, or overlaps another.
pub fn resources_from_v1(list: &[v1::Resource]) -> Result<Resources, InvalidResource> {
    total(list.iter().map(to_raw))
}

fn to_raw(resource: &v1::Resource) -> Result<RawResource<'_>, InvalidResource> {
    let amount = match v1::value::Type::try_from(resource.r#type) {
        Ok(v1::value::Type::Scalar) => {
            resource.scalar.as_ref().map(|scalar| Amount::Scalar(scalar.value))
        }
        Ok(v1::value::Type::Ranges) => resource.ranges.as_ref().map(|ranges| {
            Amount::Ranges(ranges.range.iter().map(|range| (range.begin, range.end)).collect())
        }),
        Ok(v1::value::Type::Set) => resource.set.as_ref().map(|set| Amount::Set(set.item.clone())),
        Ok(v1::value::Type::Text) | Err(_) => {
            return Err(InvalidResource::Type(resource.name.clone()));
        }
    };
    // In the older format, a dynamic reservation is given in the `reservation` field, alongside `role`.
    let by_role = resource.reservation.iter().map(|_| Reservation::Dynamic);
    let by_list = resource.reservations.iter().map(|reservation| match reservation.r#type() {
        v1::resource::reservation_info::Type::Static => Reservation::Static(reservation.role()),
        v1::resource::reservation_info::Type::Dynamic => Reservation::Dynamic,
        v1::resource::reservation_info::Type::Unknown => Reservation::Untyped,
    });
    Ok(RawResource {
        name: &resource.name,
        amount,
        role: resource.role.as_deref(),
        reservations: by_role.chain(by_list).collect(),
        unsupported: unsupported(resource),
    })
}

fn unsupported(resource: &v1::Resource) -> Option<&'static str> {
    [
        (resource.disk.is_some(), "disk information"),
        (resource.revocable.is_some(), "the field `revocable`"),
        (resource.shared.is_some(), "the field `shared`"),
        (resource.provider_id.is_some(), "a resource provider"),
    ]
    .into_iter()
    .find_map(|(present, what)| present.then_some(what))
}

/// Converts resources to a list; `allocated_to`, if given, is set on every entry.
///
/// The role of a reserved resource is written to the older `role` field, which every version of Mesos reads.
pub fn resources_to_v1(resources: &Resources, allocated_to: Option<&Role>) -> Vec<v1::Resource> {
    let allocation_info = allocated_to
        .map(|role| v1::resource::AllocationInfo { role: Some(role.as_str().to_owned()) });
    resources
        .iter()
        .map(|(name, reserved_for, quantity)| {
            let mut resource = v1::Resource {
                name: name.to_owned(),
                role: reserved_for.map(ToString::to_string),
                allocation_info: allocation_info.clone(),
                ..v1::Resource::default()
            };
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
                resource.reservations = vec![v1::resource::ReservationInfo {
                    r#type: Some(v1::resource::reservation_info::Type::Static.into()),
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
        list[0].reservation = Some(v1::resource::ReservationInfo::default());
        let error = resources_from_v1(&list).unwrap_err();
        assert_eq!(
            error.to_string(),
            "resource `cpus` has a dynamic reservation, which is not supported yet"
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
