//! Parses resources given as a JSON array, a format that Mesos accepts for `--resources`:
//! `[{"name":"cpus","type":"SCALAR","scalar":{"value":2},"role":"web"}]`.
//!
//! The newer format names the role in `"reservations":[{"type":"STATIC","role":"web"}]`. Unknown fields are an
//! error: if a misspelled `role` were ignored, the reserved resource would be offered to every role.

use serde::Deserialize;
use serde::de::IgnoredAny;

use super::list::{Amount, RawResource, Reservation, total};
use super::{MalformedResources, Resources};

#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "a resource such as {\"name\": \"cpus\", …}")]
struct Listed {
    name: String,
    r#type: Type,
    scalar: Option<ListedScalar>,
    ranges: Option<ListedRanges>,
    set: Option<ListedSet>,
    role: Option<String>,
    reservation: Option<IgnoredAny>,
    #[serde(default)]
    reservations: Vec<ListedReservation>,
    disk: Option<IgnoredAny>,
    revocable: Option<IgnoredAny>,
    shared: Option<IgnoredAny>,
    provider_id: Option<IgnoredAny>,
    allocation_info: Option<IgnoredAny>,
}

#[derive(Deserialize)]
#[serde(rename_all = "UPPERCASE")]
enum Type {
    Scalar,
    Ranges,
    Set,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "an amount such as {\"value\": 4}")]
struct ListedScalar {
    value: f64,
}

#[derive(Deserialize)]
#[serde(
    deny_unknown_fields,
    expecting = "ranges such as {\"range\": [{\"begin\": 1, \"end\": 9}]}"
)]
struct ListedRanges {
    range: Vec<ListedRange>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "a range such as {\"begin\": 1, \"end\": 9}")]
struct ListedRange {
    begin: u64,
    end: u64,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "a set such as {\"item\": [\"a\", \"b\"]}")]
struct ListedSet {
    item: Vec<String>,
}

#[derive(Deserialize)]
#[serde(
    deny_unknown_fields,
    expecting = "a reservation such as {\"type\": \"STATIC\", \"role\": \"web\"}"
)]
struct ListedReservation {
    r#type: Option<ReservationType>,
    role: Option<String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "UPPERCASE")]
enum ReservationType {
    Static,
    Dynamic,
}

pub(super) fn parse(text: &str) -> Result<Resources, MalformedResources> {
    let list: Vec<Listed> =
        serde_json::from_str(text).map_err(|error| MalformedResources::Json(error.to_string()))?;
    Ok(total(list.iter().map(|listed| Ok(to_raw(listed))))?)
}

fn to_raw(listed: &Listed) -> RawResource<'_> {
    let amount = match listed.r#type {
        Type::Scalar => listed.scalar.as_ref().map(|scalar| Amount::Scalar(scalar.value)),
        Type::Ranges => listed.ranges.as_ref().map(|ranges| {
            Amount::Ranges(ranges.range.iter().map(|range| (range.begin, range.end)).collect())
        }),
        Type::Set => listed.set.as_ref().map(|set| Amount::Set(set.item.clone())),
    };
    // In the older format, a dynamic reservation is given in the `reservation` field, alongside `role`.
    let by_role = listed.reservation.iter().map(|_| Reservation::Dynamic);
    let by_list = listed.reservations.iter().map(|reservation| match reservation.r#type {
        Some(ReservationType::Static) => {
            Reservation::Static(reservation.role.as_deref().unwrap_or_default())
        }
        Some(ReservationType::Dynamic) => Reservation::Dynamic,
        None => Reservation::Untyped,
    });
    let unsupported = [
        (listed.disk.is_some(), "disk information"),
        (listed.revocable.is_some(), "the field `revocable`"),
        (listed.shared.is_some(), "the field `shared`"),
        (listed.provider_id.is_some(), "a resource provider"),
        (listed.allocation_info.is_some(), "the field `allocation_info`"),
    ];
    RawResource {
        name: &listed.name,
        amount,
        role: listed.role.as_deref(),
        reservations: by_role.chain(by_list).collect(),
        unsupported: unsupported
            .into_iter()
            .find_map(|(is_present, what)| is_present.then_some(what)),
    }
}
