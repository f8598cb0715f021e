//! Alerts in the file and in exports.

use super::*;

fn alert(text: &str, recorded_ms: i64) -> Record {
    Record::Alert(Box::new(AlertRecord { id: 1, ended_ms: 1, alert: text.to_owned(), recorded_ms }))
}

async fn stored(running: &Running) -> Option<String> {
    let page = running.history.alerts(0..=i64::MAX, 0, &PageQuery::default()).await.ok()?;
    Some(page.rows.first()?.alert.clone())
}

#[tokio::test]
async fn the_latest_record_counts_and_is_exported() {
    let folder = tempfile::tempdir().unwrap();
    let running = start(settings(folder.path()));
    for record in [alert("first", 1), alert("last", 3), alert("copied late", 2)] {
        running.history.record(record);
    }
    running.until(async || stored(&running).await.filter(|it| it == "last")).await;
    let mut export = running.history.export(Bookmark::default()).await.unwrap();
    while export.next.has_more() {
        export = running.history.export(export.next).await.unwrap();
    }
    assert_eq!(export.records, [alert("last", 3)]);
}

#[tokio::test]
async fn a_flood_of_tasks_pushes_out_no_alert() {
    let folder = tempfile::tempdir().unwrap();
    let running = start(Settings { max_bytes: 256 << 10, ..settings(folder.path()) });
    running.history.record(alert("kept", 0));
    (0..3_000)
        .for_each(|number| running.history.record(task(1, number, &format!("{number:0200}"))));
    let find = async |number: i64| {
        let filter = TaskFilter { task: Some(format!("{number:0200}")), ..TaskFilter::default() };
        running.history.tasks(&filter, &PageQuery::default()).await.ok().map(|it| it.rows.len())
    };
    running.until(async || (find(2_999).await? == 1 && find(0).await? == 0).then_some(())).await;
    assert_eq!(stored(&running).await.as_deref(), Some("kept"));
}
