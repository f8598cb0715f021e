//! Up to format 26, groups were open to each other unless a record said otherwise. Now they are closed unless one does, so
//! the groups that exist are stored as open.

use std::collections::BTreeSet;

use model::{AppId, PathId, RecordWrite, stored};
use serde::Serialize;

pub(crate) const FORMAT: u32 = 27;
const ISOLATION: &str = "/marathon/network/isolation";

#[derive(Serialize)]
struct Isolation {
    open_groups: BTreeSet<PathId>,
}

/// `paths` are those of all records. The versions of an app that was taken down count too, so that it can come back.
pub(crate) fn convert<'a>(paths: impl Iterator<Item = &'a str>) -> Option<RecordWrite> {
    let mut open_groups = BTreeSet::new();
    for path in paths {
        if path == ISOLATION {
            return None;
        }
        let rest = path
            .strip_prefix("/marathon/apps/")
            .or_else(|| path.strip_prefix("/jobs/definitions/"));
        let name = rest.and_then(|it| it.split('/').next());
        let id = name.and_then(|it| AppId::parse(&format!("/{}", it.replace('_', "/"))).ok());
        open_groups.extend(id.and_then(|it| it.parent()));
    }
    (!open_groups.is_empty())
        .then(|| RecordWrite::put(ISOLATION, stored::to_record(&Isolation { open_groups })))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_groups_that_exist_stay_open_unless_the_cluster_is_isolated_already() {
        let paths = [
            "/jobs/definitions/team_blog_dump",
            "/marathon/apps/shop_db/current",
            "/marathon/apps/web/current",
        ];
        let record = convert(paths.into_iter()).unwrap().value.unwrap();
        let open: serde_json::Value = stored::from_record(&record).unwrap();
        assert_eq!(open, serde_json::json!({"open_groups": ["/", "/shop", "/team/blog"]}));
        assert_eq!(convert(paths.into_iter().chain([ISOLATION])), None);
        assert_eq!(convert(["/marathon/framework"].into_iter()), None);
    }
}
