//! The records of an agent's journal. The agent's own tests read whole files.

use agent_core::Record;
use serde::Deserialize;

use super::*;

/// Any record.
#[derive(Debug, PartialEq, Deserialize)]
#[serde(untagged)]
enum Tree {
    Nothing(()),
    Flag(bool),
    Number(i64),
    List(Vec<Tree>),
    Map(BTreeMap<String, Tree>),
    Text(Bytes),
}

impl Tree {
    /// Whether it has all that `other` has, and perhaps further fields.
    fn covers(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::List(own), Self::List(other)) => {
                own.len() == other.len() && own.iter().zip(other).all(|(a, b)| a.covers(b))
            }
            (Self::Map(own), Self::Map(other)) => {
                other.iter().all(|(name, b)| own.get(name).is_some_and(|a| a.covers(b)))
            }
            _ => self == other,
        }
    }
}

/// The name of a container, and the folder of a volume.
const NAME: &[u8] = b"\x01\x01n";
const FOLDER: &[u8] = b"\x01r\x01v\x01\x02/m\x01n";

fn update() -> Vec<u8> {
    let (position, ip) = ((1_u64, 2_u64, 3_u64, Some(4_u64)), [10_u8, 0, 0, 2]);
    let forwards = vec![(((0_u32, "vip"), 80_u16), 1_u32, 8080_u16)];
    let zones = BTreeMap::from([("z", (vec!["alias"], true))]);
    let member = (zones, vec!["name"], BTreeMap::from([("link", "to")]), true);
    let entries = (
        (0_u32, "S0", Some(((0_u32, ip), Some("10.200.1.0/24"), true))),
        (1_u32, (2_u32, ip, 80_u16), Some(ip)),
        (2_u32, "/a", "i", Some(("S0", true, Some(ip), 5_u16, forwards))),
        (3_u32, "/a", Some(member)),
        (4_u32, "/a", "i", vec!["name"]),
        (5_u32, true),
        (6_u32, 3_u32),
        (7_u32, "S0", Some("AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=")),
    );
    bytes((Some(position), position, ("10.200.0.0/16", "10.201.0.0/16"), 8_u32, entries, true))
}

#[test]
fn every_entry_loads_with_all_its_fields() {
    let entries: [(&str, &[&[u8]]); 30] = [
        ("Admitted", &[b"\x02S0"]),
        ("Follows", &[b"\xac\x02"]),
        ("Framework", &[b"\x03\x0a\x01a"]),
        ("Taken", &[b"\x01f\x01l\x03\x0a\x01a\x01c"]),
        ("Updated", &[b"\x01f\x01t\x03\x0a\x01a"]),
        ("Acknowledged", &[b"\x01f\x01t\x02\x07\x07"]),
        ("KillOrdered", &[b"\x01f\x01t\xac\x02"]),
        ("FrameworkEnded", &[b"\x01f"]),
        ("Left", &[]),
        ("Booted", &[b"\x01b"]),
        ("OutOfTime", &[b"\x01f\x01t"]),
        ("Generation", &[b"\xac\x02"]),
        ("ExecutorTaken", &[b"\x01f\x01l\x01\x07\x01c"]),
        ("TaskQueued", &[NAME, b"\x01l\x01\x07"]),
        ("ExecutorStarted", &[NAME]),
        ("KillForwarded", &[b"\x01f\x01t\x01\x05"]),
        ("ExecutorEnding", &[NAME, b"\x02"]),
        ("ExecutorEnded", &[NAME, b"\x02\x00\x01\x12"]),
        (
            "Converted",
            &[b"\x01\x01\x05\x01\x01\x06\x01", FOLDER, b"\x01", FOLDER, b"\x02\x01\x01\x07"],
        ),
        ("OperationAcknowledged", &[b"\x01\x07"]),
        ("FolderDeleted", &[FOLDER]),
        ("Mounts", &[NAME, b"\x01", FOLDER]),
        ("Leased", &[FOLDER, b"\x01"]),
        ("DefaultTaken", &[b"\x01f\x01l\x01\x07\x01c\x01"]),
        ("MembersTaken", &[b"\x01f\x01l", NAME, b"\x01e\x01c\x01\x01\x01\x07\x01d"]),
        ("Sentenced", &[NAME, b"\x03why\x01"]),
        ("GpusAssigned", &[NAME, b"\x02\x00\x03"]),
        ("NetworkKeeper", &[b"\x01\x01f"]),
        ("NetworkUpdated", &[&update()]),
        ("Attached", &[NAME, b"\x0a\x00\x00\x02\x02/a"]),
    ];
    for (variant, (name, fields)) in (0_u8..).zip(entries) {
        let earlier = [vec![0, variant], fields.concat()].concat();
        let migrated = crate::journal::record(&earlier).unwrap();
        let record = Record::from_bytes(&migrated).unwrap();
        let shown = format!("{:?}", record.entry);
        assert_eq!(shown.split([' ', '(']).next(), Some(name));
        let [today, given]: [Tree; 2] =
            [&record.to_bytes()[..], &migrated].map(|it| stored::from_record(it).unwrap());
        assert!(today.covers(&given), "{shown} lacks something of {given:?}");
        assert_eq!(crate::journal::record(&migrated).unwrap(), migrated);
        assert!(
            crate::journal::record(&earlier[..earlier.len() - 1]).is_err(),
            "{name} ends early"
        );
    }
}
