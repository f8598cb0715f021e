//! Tests with a journal on disk.

use agent_core::Entry;
use tempfile::TempDir;

use super::*;
use crate::tests::small_disk::SmallDisk;

fn acknowledged(task: &str, uuid: u8) -> Record {
    Record {
        entry: Entry::Acknowledged {
            framework: "F".into(),
            task: task.parse().unwrap(),
            uuid: vec![uuid; 16],
        },
    }
}

fn admitted() -> Record {
    Record { entry: Entry::Admitted { agent: "S0".into() } }
}

#[tokio::test]
async fn records_survive_reopening() {
    let folder = TempDir::new().unwrap();
    let path = folder.path().join("journal");
    assert!(Journal::read(&path).await.unwrap().is_empty());
    let mut journal = Journal::begin(&path, &[]).await.unwrap();
    let records = [admitted(), acknowledged("a", 1), acknowledged("b", 2)];
    journal.append(&records[..2]).await.unwrap();
    // As if the process had been killed while writing.
    let mut bytes = std::fs::read(&path).unwrap();
    bytes.extend_from_slice(&format::encode(&records[2..])[..11]);
    std::fs::write(&path, &bytes).unwrap();
    assert_eq!(Journal::read(&path).await.unwrap(), records[..2]);
    assert_eq!(std::fs::read(&path).unwrap(), bytes, "reading does not change the file");

    let mut journal = Journal::begin(&path, &records[..2]).await.unwrap();
    journal.append(&records[2..]).await.unwrap();
    assert_eq!(Journal::read(&path).await.unwrap(), records);
    journal.rewrite(&records[1..2]).await.unwrap();
    journal.append(&records[..1]).await.unwrap();
    assert_eq!(Journal::read(&path).await.unwrap(), [records[1].clone(), records[0].clone()]);
}

#[tokio::test]
async fn a_damaged_journal_is_refused_with_file_and_offset() {
    let folder = TempDir::new().unwrap();
    let path = folder.path().join("journal");
    Journal::begin(&path, &[admitted(), acknowledged("a", 1)]).await.unwrap();
    let mut bytes = std::fs::read(&path).unwrap();
    *bytes.last_mut().unwrap() ^= 1;
    std::fs::write(&path, &bytes).unwrap();
    let refused = Journal::read(&path).await.unwrap_err().to_string();
    let offset = format::encode_file(&[admitted()]).len();
    assert!(
        refused.contains(&format!("{}` is damaged at byte {offset}", path.display())),
        "{refused}"
    );
    assert_eq!(std::fs::read(&path).unwrap(), bytes, "the file is not changed");
}

#[tokio::test]
async fn compaction_bounds_the_size_of_the_journal() {
    let folder = TempDir::new().unwrap();
    let path = folder.path().join("journal");
    let mut journal = Journal::begin(&path, &[admitted()]).await.unwrap();
    let many = vec![acknowledged("a-task-with-a-name-of-some-length", 1); 30_000];
    let mut longest = 0;
    for _ in 0..20 {
        journal.append(&many).await.unwrap();
        longest = longest.max(std::fs::metadata(&path).unwrap().len());
        if journal.is_long() {
            journal.rewrite(&[admitted()]).await.unwrap();
        }
    }
    assert!(longest < COMPACTION_THRESHOLD + 5_000_000, "{longest} bytes");
    assert_eq!(std::fs::metadata(&path).unwrap().len(), journal.length);
}

#[tokio::test]
async fn an_append_that_failed_on_a_full_disk_can_be_retried() {
    let disk = SmallDisk::of_mebibytes(16);
    let path = disk.path().join("journal");
    let mut journal = Journal::begin(&path, &[admitted()]).await.unwrap();
    assert!(journal.has_space());
    disk.fill();
    let many = vec![acknowledged("a", 1); 10_000];
    let mut written = vec![admitted()];
    let full = loop {
        match journal.append(&many).await {
            Ok(()) => written.extend(many.iter().cloned()),
            Err(full) => break full,
        }
    };
    assert!(full.is_disk_full(), "{full}");
    assert!(written.len() > 50_000, "only {} records fit into the reserve", written.len());
    assert!(!journal.has_space());
    assert!(journal.append(&many).await.unwrap_err().is_disk_full());
    assert!(journal.rewrite(&[admitted()]).await.unwrap_err().is_disk_full());
    assert!(!disk.path().join("journal.new").exists());
    disk.free();
    journal.append(&many).await.unwrap();
    written.extend(many);
    assert_eq!(Journal::read(&path).await.unwrap(), written);
    assert!(journal.has_space());
}

#[tokio::test]
async fn a_resumed_journal_appends_after_its_last_complete_record() {
    let folder = TempDir::new().unwrap();
    let path = folder.path().join("journal");
    assert!(Journal::resume(&path).await.unwrap().is_none(), "there is no journal");
    Journal::begin(&path, &[admitted()])
        .await
        .unwrap()
        .append(&[acknowledged("a", 1)])
        .await
        .unwrap();
    let mut bytes = std::fs::read(&path).unwrap();
    bytes.extend_from_slice(&format::encode(&[acknowledged("long".repeat(9).as_str(), 2)])[..40]);
    std::fs::write(&path, &bytes).unwrap();
    let mut journal = Journal::resume(&path).await.unwrap().unwrap();
    journal.append(&[acknowledged("b", 3)]).await.unwrap();
    let records = [admitted(), acknowledged("a", 1), acknowledged("b", 3)];
    assert_eq!(Journal::read(&path).await.unwrap(), records);
    std::fs::write(&path, include_bytes!("format/first-form.journal")).unwrap();
    assert!(Journal::resume(&path).await.unwrap().is_none(), "a legacy journal cannot be resumed");
}
