//! The audit trail in the file and in exports.

use super::*;

fn entry(id: i64, outcome: &str, is_relayed: bool) -> Record {
    let (outcome, request) = (outcome.to_owned(), "x".repeat(300));
    Record::Audit(Box::new(AuditRecord {
        id,
        recorded_ms: id,
        request,
        outcome,
        is_relayed,
        ..AuditRecord::default()
    }))
}

/// Waits until there are `count` entries and the first has the id `newest`.
async fn entries(running: &Running, newest: i64, count: usize) -> Vec<AuditRecord> {
    running
        .until(async || {
            let page = running.history.audit(&AuditFilter::default(), &PageQuery::default()).await;
            Some(page.ok()?.rows).filter(|rows| rows.len() == count && rows[0].id == newest)
        })
        .await
}

#[tokio::test]
async fn anonymous_failures_evict_only_each_other() {
    let folder = tempfile::tempdir().unwrap();
    let running = start(Settings { max_bytes: 256 << 10, ..settings(folder.path()) });
    running.history.record(entry(1, "done", false));
    (2..=2_000).for_each(|id| running.history.record(entry(id, "refused", false)));
    assert_eq!(entries(&running, 2_000, 9).await[8].id, 1);
}

#[tokio::test]
async fn a_flood_of_tasks_does_not_push_the_trail_out() {
    let folder = tempfile::tempdir().unwrap();
    let running = start(Settings { max_bytes: 256 << 10, ..settings(folder.path()) });
    running.history.record(entry(1, "done", false));
    for sequence in 2..=1_500 {
        let mut record = task(1, sequence, &format!("t{sequence}"));
        if let Record::Task(task) = &mut record {
            (task.message, task.recorded_ms) = (Some("x".repeat(400)), sequence);
        }
        running.history.record(record);
        tokio::task::yield_now().await;
    }
    running
        .until(async || {
            let page = PageQuery { limit: Some(1_000), cursor: None };
            let page = running.history.tasks(&TaskFilter::default(), &page).await.ok()?;
            (page.rows.first()?.task_id == "t1500" && page.rows.len() < 600).then_some(())
        })
        .await;
    entries(&running, 1, 1).await;
}

#[tokio::test]
async fn the_leaders_entry_wins_in_either_order() {
    let folder = tempfile::tempdir().unwrap();
    let running = start(settings(folder.path()));
    for (id, is_relayed) in [(1, false), (1, true), (2, true), (2, false), (3, true)] {
        running.history.record(entry(id, "done", is_relayed));
    }
    assert!(entries(&running, 3, 3).await.iter().all(|row| row.is_relayed));
}

#[tokio::test]
async fn entries_are_exported_to_other_masters() {
    let folder = tempfile::tempdir().unwrap();
    let running = start(settings(folder.path()));
    running.history.record(entry(1, "done", false));
    entries(&running, 1, 1).await;
    let mut export = running.history.export(Bookmark::default()).await.unwrap();
    let mut sent = export.records.len();
    while export.next.has_more() {
        export = running.history.export(export.next).await.unwrap();
        sent += export.records.len();
    }
    assert_eq!(sent, 1);
}
