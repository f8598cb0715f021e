//! Truncates or corrupts journal files at every offset. Reading a damaged file must either recover its records or fail
//! with an error. No record may be lost silently.

use agent_core::container::{FoundContainer, FoundState, Kind};
use agent_core::{Command, Effect, Entry};
use proptest::prelude::*;

use super::*;

/// A journal in the legacy format, with an agent, a framework, a running task and a killed task.
const LEGACY_JOURNAL: &[u8] = include_bytes!("first-form.journal");

const SECTOR: usize = 512;

fn acknowledged(task: &str, uuid: u8) -> Record {
    Record {
        entry: Entry::Acknowledged {
            framework: "F".into(),
            task: model::TaskId::named(task).unwrap(),
            uuid: vec![uuid; 16],
        },
    }
}

fn some_records() -> Vec<Record> {
    vec![
        Record { entry: Entry::Admitted { agent: "S0".into() } },
        acknowledged("a", 1),
        acknowledged("b", 0),
        Record { entry: Entry::Left },
        acknowledged("c", 255),
    ]
}

/// Builds a file that was created with the first `initial` records and then had the remaining records appended.
fn file(records: &[Record], initial: usize) -> Vec<u8> {
    let mut bytes = encode_file(&records[..initial]);
    bytes.extend_from_slice(&encode(&records[initial..]));
    bytes
}

fn encode_legacy(records: &[Record]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for record in records {
        let body = record.to_bytes();
        bytes.extend_from_slice(&u32::try_from(body.len()).unwrap().to_le_bytes());
        bytes.extend_from_slice(&crc32fast::hash(&body).to_le_bytes());
        bytes.extend_from_slice(&body);
    }
    bytes
}

#[test]
fn truncation_after_the_initial_records_yields_a_prefix_of_the_records() {
    let records = some_records();
    for initial in 0..=records.len() {
        let bytes = file(&records, initial);
        let synced = file(&records[..initial], initial).len();
        for cut in 1..=bytes.len() {
            let read = decode(&bytes[..cut]);
            if cut < synced {
                assert!(matches!(read, Err(Unreadable::Damaged { .. })), "cut at {cut}: {read:?}");
                continue;
            }
            let Content { records: read, valid_length } = read.unwrap();
            assert_eq!(read, records[..read.len()], "cut at {cut}");
            assert_eq!(valid_length, file(&read, initial).len(), "cut at {cut}");
            let next = records.get(..=read.len()).map(|more| file(more, initial).len());
            assert!(
                next.is_none_or(|next| next > cut),
                "a complete record was dropped after a cut at {cut}"
            );
        }
    }
}

#[test]
fn any_corrupt_byte_is_reported_at_the_offset_of_its_record() {
    let records = some_records();
    let bytes = file(&records, 2);
    let starts: Vec<usize> =
        (0..=records.len()).map(|n| file(&records[..n], n.min(2)).len()).collect();
    for at in 0..bytes.len() {
        for change in [1, 0x10, 0x80, 0xff] {
            let mut damaged = bytes.clone();
            damaged[at] ^= change;
            let offset = match decode(&damaged) {
                Err(Unreadable::Damaged { offset }) => offset,
                // A write that lacks its last byte looks just the same.
                Ok(content) if damaged.ends_with(&[0]) => content.valid_length,
                other => panic!("byte {at} changed by {change}: {other:?}"),
            };
            let owner = starts.iter().rev().find(|start| **start <= at).copied();
            // If the magic number is damaged, the file is parsed in the legacy format. In that format the first record
            // starts at offset 0, so the damage is reported at offset 0.
            assert_eq!(offset, owner.unwrap_or(0), "byte {at} changed by {change}");
        }
    }
}

#[test]
fn a_tail_zeroed_by_a_power_loss_is_dropped() {
    let mut records = some_records();
    let valid_length = file(&records, 2).len();
    records.push(acknowledged(&"long".repeat(600), 7));
    let mut bytes = file(&records, 2);
    for from in [
        valid_length,
        valid_length.next_multiple_of(SECTOR),
        valid_length.next_multiple_of(SECTOR) + SECTOR,
    ] {
        bytes[from..].fill(0);
        assert_eq!(decode(&bytes).unwrap().valid_length, valid_length, "zeros from {from}");
        bytes = file(&records, 2);
    }
    // Zeros in the middle of the file count as corruption.
    bytes[valid_length + 100..valid_length + 300].fill(0);
    assert_eq!(decode(&bytes), Err(Unreadable::Damaged { offset: valid_length }));
}

#[test]
fn an_unfinished_last_write_of_any_length_is_dropped() {
    for whole in [file(&some_records(), 2), encode_legacy(&some_records())] {
        for zeros in 1..=2 * SECTOR {
            let read = decode(&[whole.clone(), vec![0; zeros]].concat());
            let expected = Content { records: some_records(), valid_length: whole.len() };
            assert_eq!(read, Ok(expected), "{zeros} zeros");
        }
    }
}

#[test]
fn a_last_write_that_is_cut_or_zeroed_at_any_length_is_dropped() {
    let records = some_records();
    let (before, whole) = (&records[..records.len() - 1], file(&records, 1));
    let expected = || Ok(Content { records: before.to_vec(), valid_length: file(before, 1).len() });
    for length in file(before, 1).len()..whole.len() {
        for size in length..=whole.len() {
            let bytes = [&whole[..length], &vec![0; size - length]].concat();
            assert_eq!(decode(&bytes), expected(), "{length} of {size} bytes are written");
        }
    }
}

#[test]
fn an_unfinished_last_write_does_not_hide_damage_before_it() {
    let offset = file(&some_records()[..2], 2).len();
    let mut bytes = [file(&some_records(), 2), vec![0; 2 * SECTOR]].concat();
    bytes[offset + RECORD_HEADER] ^= 1;
    assert_eq!(decode(&bytes), Err(Unreadable::Damaged { offset }));
}

#[test]
fn a_record_from_a_newer_version_is_rejected_rather_than_dropped() {
    let mut bytes = file(&some_records(), 1);
    let offset = bytes.len();
    let body = [77, 1, 2, 3];
    let start = bytes.len();
    bytes.extend_from_slice(&4_u32.to_le_bytes());
    bytes.extend_from_slice(&crc32fast::hash(&body).to_le_bytes());
    bytes.extend_from_slice(&crc32fast::hash(&bytes[start..]).to_le_bytes());
    bytes.extend_from_slice(&body);
    assert!(matches!(decode(&bytes), Err(Unreadable::Unknown { offset: at, .. }) if at == offset));
}

#[test]
fn legacy_files_are_read_if_truncated_and_rejected_if_corrupt() {
    let records = some_records();
    let bytes = encode_legacy(&records);
    for cut in 0..=bytes.len() {
        let read = decode(&bytes[..cut]).unwrap().records;
        assert_eq!(read, records[..read.len()], "cut at {cut}");
    }
    let last = encode_legacy(&records[..records.len() - 1]).len();
    for at in 0..last {
        let mut damaged = bytes.clone();
        damaged[at] ^= 0xff;
        assert!(decode(&damaged).is_err(), "byte {at}: {:?}", decode(&damaged));
    }
}

#[test]
fn a_stored_legacy_journal_is_decoded() {
    let content = decode(LEGACY_JOURNAL).unwrap();
    assert_eq!(content.valid_length, LEGACY_JOURNAL.len());
    let kinds: Vec<_> = content.records.iter().map(|Record { entry }| kind(entry)).collect();
    assert_eq!(
        kinds,
        [
            "admitted S5",
            "follows 7",
            "framework",
            "taken web.1",
            "updated web.1",
            "acknowledged web.1",
            "updated web.1",
            "taken job.1",
            "kill job.1 5000"
        ]
    );
    // Writing the records again does not change them.
    assert_eq!(decode(&encode_file(&content.records)).unwrap().records, content.records);
}

#[tokio::test]
async fn the_running_task_of_a_stored_legacy_journal_keeps_its_container_and_sandbox() {
    let (folder, master) =
        (tempfile::TempDir::new().unwrap(), crate::tests::Master::listen().await);
    let config = crate::tests::config(&folder, &master, crate::Engine::Docker);
    let work_dir = crate::WorkDir::open(&config).unwrap();
    let settings = crate::settings(&config, &work_dir, &config.resources, Vec::new());
    let settings = agent_core::Settings { description: Default::default(), ..settings };
    let mut agent =
        agent_core::Agent::recover(settings, [1, 2], decode(LEGACY_JOURNAL).unwrap().records)
            .unwrap();
    let container = "910a2dec-8902-4cc1-9758-35de1c9756ce";
    let found = FoundContainer {
        name: format!("mesos-S5.{container}"),
        labels: [].into(),
        state: FoundState::Running,
    };
    let listing = Command::ContainersFound(Kind::Docker, vec![found.clone()]);
    let mut effects = agent.apply(Default::default(), Default::default(), listing);
    // The other task was being killed before it had started.
    effects
        .retain(|effect| !matches!(effect, Effect::Discard(name) if name.as_str() != found.name));
    let [Effect::Watch { name, sandbox }, Effect::ArmTimer { .. }] = &effects[..] else {
        panic!("{effects:?}")
    };
    assert_eq!(name.as_str(), found.name);
    assert!(
        sandbox.ends_with(&format!("/slaves/S5/frameworks/F/executors/web.1/runs/{container}")),
        "{sandbox}"
    );
}

fn kind(entry: &Entry) -> String {
    match entry {
        Entry::Admitted { agent } => format!("admitted {agent}"),
        Entry::Follows { epoch } => format!("follows {}", epoch.0),
        Entry::Framework { .. } => "framework".to_owned(),
        Entry::Taken { launch_id, .. } => {
            format!("taken {}", launch_id.trim_start_matches("launch of "))
        }
        Entry::Updated { task, .. } => format!("updated {task}"),
        Entry::Acknowledged { task, .. } => format!("acknowledged {task}"),
        Entry::KillOrdered { task, grace_ms, .. } => format!("kill {task} {grace_ms}"),
        other => format!("{other:?}"),
    }
}

proptest! {
    #[test]
    fn arbitrary_bytes_never_panic(bytes in prop::collection::vec(any::<u8>(), 0..200), head in any::<bool>()) {
        let mut file = if head { file(&some_records(), 1) } else { Vec::new() };
        file.extend_from_slice(&bytes);
        let read = decode(&file);
        prop_assert!(!head || read.is_err() || read.unwrap().records.len() >= some_records().len());
    }

    #[test]
    fn a_corrupt_legacy_length_is_damage(record in 0..4_usize, byte in 0..4_usize, change in 1..=255_u8) {
        let records = some_records();
        let mut bytes = encode_legacy(&records);
        let start = encode_legacy(&records[..record]).len();
        bytes[start + byte] ^= change;
        prop_assert_eq!(decode(&bytes), Err(Unreadable::Damaged { offset: start }));
    }
}
