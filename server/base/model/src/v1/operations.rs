//! Builds the operations on offers, and the resources that they name.

use proto::mesos::v1::offer::operation::Type;
use proto::mesos::v1::offer::{Operation, operation};
use proto::mesos::v1::resource::{ReservationInfo, disk_info, reservation_info};
use proto::mesos::v1::{Resource, TaskInfo, Volume, value, volume};

use super::{ReservedBy, resources_in_form};
use crate::Resources;

/// Lists `resources` with a further, dynamic reservation.
pub fn reserved(resources: &Resources, role: &str, principal: Option<&str>) -> Vec<Resource> {
    let mut list = resources_in_form(resources, None, ReservedBy::List);
    for resource in &mut list {
        resource.reservations.push(ReservationInfo {
            r#type: Some(reservation_info::Type::Dynamic.into()),
            role: Some(role.to_owned()),
            principal: principal.map(str::to_owned),
            labels: None,
        });
    }
    list
}

/// Describes reserved disk as a volume. Its creator is whoever has reserved the disk.
pub fn as_volume(mut disk: Resource, id: &str, container_path: &str) -> Resource {
    let principal = disk.reservations.last().and_then(|it| it.principal.clone());
    let info = disk.disk.get_or_insert_default();
    info.persistence = Some(disk_info::Persistence { id: id.to_owned(), principal });
    info.volume = Some(Volume {
        mode: volume::Mode::Rw.into(),
        container_path: container_path.to_owned(),
        ..Volume::default()
    });
    disk
}

/// RESERVE.
pub fn reserve(resources: Vec<Resource>) -> Operation {
    Operation {
        reserve: Some(operation::Reserve { source: Vec::new(), resources }),
        ..of_type(Type::Reserve)
    }
}

/// RESERVE that replaces the dynamic reservations of `source`.
pub fn rereserve(source: Vec<Resource>, resources: Vec<Resource>) -> Operation {
    Operation { reserve: Some(operation::Reserve { source, resources }), ..of_type(Type::Reserve) }
}

/// UNRESERVE.
pub fn unreserve(resources: Vec<Resource>) -> Operation {
    Operation { unreserve: Some(operation::Unreserve { resources }), ..of_type(Type::Unreserve) }
}

/// CREATE.
pub fn create(volumes: Vec<Resource>) -> Operation {
    Operation { create: Some(operation::Create { volumes }), ..of_type(Type::Create) }
}

/// DESTROY.
pub fn destroy(volumes: Vec<Resource>) -> Operation {
    Operation { destroy: Some(operation::Destroy { volumes }), ..of_type(Type::Destroy) }
}

/// GROW_VOLUME.
pub fn grow(volume: Resource, addition: Resource) -> Operation {
    Operation {
        grow_volume: Some(operation::GrowVolume { volume, addition }),
        ..of_type(Type::GrowVolume)
    }
}

/// SHRINK_VOLUME.
pub fn shrink(volume: Resource, subtract: value::Scalar) -> Operation {
    Operation {
        shrink_volume: Some(operation::ShrinkVolume { volume, subtract }),
        ..of_type(Type::ShrinkVolume)
    }
}

/// LAUNCH.
pub fn launch(task_infos: Vec<TaskInfo>) -> Operation {
    Operation { launch: Some(operation::Launch { task_infos }), ..of_type(Type::Launch) }
}

fn of_type(kind: Type) -> Operation {
    Operation { r#type: Some(kind.into()), ..Operation::default() }
}
