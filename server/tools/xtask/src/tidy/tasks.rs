//! The rule that every task has an owner, so that none is still at work when what it serves is gone.

use super::{File, Finding};

/// Where tasks may be spawned directly.
const EXEMPT: [&str; 4] = [
    "server/base/host/src/tasks.rs",
    // Its tasks run on a runtime of their own, which ends with the node.
    "server/zookeeper/coordination/",
    "server/base/fixtures/",
    "server/tools/xtask/",
];

/// Rejects a bare spawn outside of tests.
pub(super) fn bare_spawns(file: &File) -> Vec<Finding> {
    if file.is_test() || EXEMPT.iter().any(|path| file.path.starts_with(path)) {
        return Vec::new();
    }
    let lines = file.text().unwrap_or_default().lines().take_while(|line| *line != "mod tests {");
    let spawns = lines
        .zip(1..)
        .filter(|(line, _)| line.contains("tokio::spawn(") || line.contains("task::spawn("));
    let violation = |(_, number)| {
        Finding::Violation(format!(
            "{}:{number}: this task has no owner; use the process's tracker or `host::tasks`",
            file.path
        ))
    };
    spawns.map(violation).collect()
}

#[cfg(test)]
mod tests {
    use super::{super::file, *};

    #[test]
    fn only_tests_may_spawn_a_task_without_an_owner() {
        let text = "tokio::spawn(a);\ntracker.spawn(b);\nmod tests {\ntokio::spawn(c);";
        assert_eq!(bare_spawns(&file("server/network/lb/src/a.rs", text)).len(), 1);
        assert_eq!(bare_spawns(&file("server/network/lb/src/tests.rs", text)), []);
    }
}
