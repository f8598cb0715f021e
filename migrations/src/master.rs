//! The master's records. Those that the first release did not know were in a second tree, and move to `/master`.

use std::collections::BTreeMap;

use bytes::Bytes;
use model::RecordWrite;

use crate::earlier::{Outcome, Time, same};

type Amounts = BTreeMap<String, i64>;

earlier! {
    struct Agent { description: Bytes, nonce: Bytes, admitted_at: Time, admission: Admission }
    enum Admission { Admitted, Unreachable(Time), Gone(Time) }
    struct Framework { info: Bytes, epoch: u64, registered_at: Time }
    struct Weights { thousandths: Vec<(String, u64)> }
    struct Quotas { quotas: Vec<(String, Amounts, Amounts)> }
    struct Maintenance { schedule: Bytes, down: Vec<(String, String)> }
    struct Deactivation { drain: Option<Drain> }
    struct Drain { started_at: Time, max_grace_nanos: Option<i64>, mark_gone: bool, is_drained: bool }
}

pub(crate) fn convert(path: &str, value: &[u8], _format: u32) -> Outcome<Vec<RecordWrite>> {
    let new = match Vec::from_iter(path.split('/').skip(1))[..] {
        ["master", "agents", _] => same::<Agent>(value)?,
        ["master", "frameworks", _] => same::<Framework>(value)?,
        ["master-switches", "weights"] => same::<Weights>(value)?,
        ["master-switches", "quotas"] => same::<Quotas>(value)?,
        ["master-switches", "maintenance"] => same::<Maintenance>(value)?,
        ["master-switches", "deactivated", _] => same::<Deactivation>(value)?,
        _ => return Ok(Vec::new()),
    };
    let path = path
        .strip_prefix("/master-switches")
        .map_or_else(|| path.to_owned(), |rest| format!("/master{rest}"));
    Ok(vec![RecordWrite::put(path, new)])
}
