//! `FrameworkInfo.offer_filters`: the smallest offer that a framework wants in each role.

use std::collections::BTreeMap;

use allocator::MinimumAllocatable;
use model::{Resources, Role, Scalar};
use proto::mesos::v1::FrameworkInfo;
use proto::mesos::v1::offer_filters::ResourceQuantities;

/// Returns the framework's own minimum allocatable resources for each role. For this framework, they override
/// `--min_allocatable_resources`.
pub(crate) fn minimums_of(
    info: &FrameworkInfo,
) -> Result<BTreeMap<Role, MinimumAllocatable>, String> {
    let mut minimums = BTreeMap::new();
    for (role, filters) in &info.offer_filters {
        let Some(minimum) = &filters.min_allocatable_resources else { continue };
        let alternatives = minimum.quantities.iter().map(read).collect::<Result<Vec<_>, _>>()?;
        minimums.insert(Role::from(role.as_str()), MinimumAllocatable::any_of(alternatives));
    }
    Ok(minimums)
}

fn read(alternative: &ResourceQuantities) -> Result<Resources, String> {
    if alternative.quantities.is_empty() {
        return Err("Resource quantities must contain at least one quantity".to_owned());
    }
    let mut resources = Resources::new();
    for (name, amount) in &alternative.quantities {
        let amount = Scalar::from_f64(amount.value)
            .map_err(|error| format!("Invalid resource quantity for '{name}': {error}"))?;
        resources = resources.with_scalar(name, amount);
    }
    Ok(resources)
}
