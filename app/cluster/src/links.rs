//! URLs of the cluster console's pages.

use console_data::{
    ExecutorRow, MapQuery, Read as _, TaskRow, escape, executor_path, framework_path,
};
use kit::boot::Boot;

/// Path of the ZooKeeper page.
pub(super) const ZOOKEEPER: &str = "/ui/zookeeper";

/// URL of a znode's page.
pub(super) fn znode(path: &str) -> String {
    format!("{ZOOKEEPER}?path={}", escape(path))
}

/// URL of an agent's page.
pub(super) fn agent(id: &str) -> String {
    format!("/ui/agents/{}", escape(id))
}

/// URL of the map of the agents.
pub(super) fn map(query: &MapQuery) -> String {
    format!("/ui/agents/map?{}", query.to_query()).trim_end_matches('?').to_owned()
}

/// URL of an app's page, which is in the other console.
pub(super) fn app(id: &str) -> String {
    format!("{}{id}", Boot::here().apps_url)
}

/// URL of a framework's page, which may be limited to one agent.
pub(super) fn framework(agent: Option<&str>, id: &str) -> String {
    format!("/ui{}", framework_path(agent, id))
}

/// URL of an executor's page.
pub(super) fn executor(executor: &ExecutorRow) -> String {
    format!("/ui{}", executor_path(&executor.agent_id, &executor.framework_id, &executor.id))
}

/// URL of the page of a task's executor.
pub(super) fn executor_of(task: &TaskRow) -> String {
    format!("/ui{}", executor_path(&task.agent_id, &task.framework_id, &task.executor_id))
}

/// The `rel` of a link to a page whose path contains `id`. The router decodes a path twice, so an id with a percent sign
/// needs a full page load.
pub(super) fn rel(id: &str) -> Option<&'static str> {
    id.contains('%').then_some("external")
}

/// URL of a task's sandbox. The server looks up the sandbox's path and redirects there.
pub(super) fn sandbox(task: &TaskRow) -> String {
    format!("{}/tasks/{}/browse", executor_of(task), escape(&task.id))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_are_escaped() {
        assert_eq!(agent("a/b"), "/ui/agents/a%2Fb");
    }
}
