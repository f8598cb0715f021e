//! URLs of the cluster console's pages.

use console_data::{TaskRow, escape};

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

/// URL of a task's sandbox. The server looks up the sandbox's path and redirects there.
pub(super) fn sandbox(task: &TaskRow) -> String {
    format!(
        "/ui/agents/{}/frameworks/{}/executors/{}/tasks/{}/browse",
        escape(&task.agent_id),
        escape(&task.framework_id),
        escape(&task.executor_id),
        escape(&task.id)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_are_escaped() {
        assert_eq!(agent("a/b"), "/ui/agents/a%2Fb");
    }
}
