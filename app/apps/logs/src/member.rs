//! Who has written a line. Among the lines of a group, that is an app or a job, and otherwise an instance.

use console_data::LogQuery;
use kit::format;

use apps_kit::urls;

/// What to call the writer of `task`, and the address of its page.
pub(super) fn of_task(query: &LogQuery, task: &str) -> (String, String) {
    let of_app = task.rsplit_once(".instance-").map(|(path, _)| (path, false));
    let owner = of_app.or_else(|| task.rsplit_once(".job-").map(|(path, _)| (path, true)));
    let Some((path, is_job)) = owner.filter(|_| query.is_group) else {
        return (format::task_tag(task), urls::task(&query.app, task));
    };
    let id = format!("/{}", path.replace('_', "/"));
    let name = id.trim_prefix(&query.app).trim_start_matches('/').to_owned();
    (name, if is_job { urls::job(&id) } else { urls::task(&id, task) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_of_a_group_names_its_app_or_job() {
        let (group, task) =
            (LogQuery::of_group("/shop".to_owned(), ""), "shop_eu_web.instance-ab-c._app.1");
        assert_eq!(of_task(&group, task), ("eu/web".to_owned(), urls::task("/shop/eu/web", task)));
        assert_eq!(of_task(&group, "shop_seed.job-20270101._app.1").1, "/ui/jobs/shop/seed");
        assert_eq!(of_task(&LogQuery::new("/shop/eu/web".to_owned(), ""), task).0, "ab");
    }
}
