//! Pins the paths and encoding of the extension records, which all later releases must be able to read.

use super::*;
use crate::change::{End, Kind, Outcome};
use crate::command::Caller;
use crate::document::Collection;

fn id(id: &str) -> PathId {
    PathId::parse(id).unwrap()
}

fn group() -> Group {
    Group {
        dependencies: [id("/d")].into(),
        version: Timestamp::from_millis(5),
        enforces_role: false,
    }
}

fn change() -> Change {
    let [before, version, at] = [3, 5, 7].map(Timestamp::from_millis);
    Change {
        version,
        deployment: DeploymentId::new("d"),
        kind: Kind::Update,
        caller: Some(Caller { ip: "::1".to_owned(), uri: "/v2".to_owned(), user: None }),
        apps: OrdMap::unit(id("/g/a"), Transition { before: Some(before), after: Some(version) }),
        groups: OrdMap::unit(id("/g"), Transition { before: None, after: Some(group()) }),
        project: Default::default(),
        end: Some(End { at, outcome: Outcome::Failed("why".to_owned(), None) }),
    }
}

/// Asserts that `write` has the given path and bytes, and returns the decoded record.
#[track_caller]
fn pinned(write: RecordWrite, path: &str, bytes: &[u8]) -> Extensions {
    let (path, bytes) = (format!("/marathon-extensions/{path}"), Bytes::copy_from_slice(bytes));
    let mut read = Extensions::default();
    read.add(&path, &bytes).unwrap();
    assert_eq!((write.path, write.value), (path, Some(bytes)));
    read
}

#[test]
fn the_encoding_of_groups_and_changes_is_stable() {
    let read = pinned(put_group(&id("/g/h"), Some(&group())), "groups/g_h", b"\0\x01\x02/d\x0a");
    assert_eq!(read.groups[&id("/g/h")], group());

    let change = change();
    let part = b"\0\x01\x04/g/a\x01\x06\x01\x0a\x01\x02/g\0\x01\x01\x02/d\x0a";
    let (version, _, (apps, groups)) =
        pinned(put_change(&change).next().unwrap(), "changes/5/0", part).parts.remove(0);
    let head = b"\0\x01d\x01\x01\x03::1\x03/v2\x01\x0e\x04\x03why";
    let head =
        pinned(put_change_head(&change), "changes/5", head).changes.remove(&version).unwrap();
    assert_eq!(Change { apps: apps.into(), groups: groups.into(), ..head }, change);
}

#[test]
fn the_encoding_of_strategies_stages_and_pauses_is_stable() {
    let (deployment, app) = (DeploymentId::new("d"), id("/g/a"));
    assert!(pinned(put_pause(&deployment), "pauses/d", b"\0").pauses.contains(&deployment));
    for upgrade in [
        r#"{"type":"canary","steps":[{"share":0.5,"wait_seconds":1}],"timeout_seconds":2}"#,
        r#"{"type":"blue_green","wait_seconds":null,"keep_seconds":1,"timeout_seconds":2}"#,
    ] {
        let json = format!(r#"{{"upgrade":{upgrade},"rebalance":true,"drain_seconds":3}}"#);
        let strategy = read_strategy("", &json).unwrap();
        let mut bytes = [&[0, 125], json.as_bytes()].concat();
        assert_eq!(
            pinned(put_strategy(&app, &strategy), "strategies/g_a", &bytes).strategies[&app],
            strategy
        );
        bytes.push(1);
        let stage = StagedUpgrade::at(strategy, 1).unwrap();
        assert_eq!(
            pinned(put_stage(&deployment, &app, &stage), "stages/d/g_a", &bytes).stages[0].2,
            stage
        );
    }
}

#[test]
fn the_encoding_of_documents_is_stable() {
    let key = DocumentKey { collection: Collection::Acme, name: "n".to_owned() };
    let document = Document { value: Bytes::from_static(b"v"), revision: 8, record: 9 };
    let read = pinned(put_document(&key, &document), "documents/9", b"\0\x02\x01n\x01v\x08\x09");
    assert_eq!(read.documents[&key], document);
}

#[test]
fn stored_variants_keep_their_numbers() {
    use {Collection::*, Kind::*, Outcome::*};
    let variants = (
        [Create, Update, Scale, Restart, Delete, Rollback],
        [Succeeded, Stopped, Superseded, RolledBack, Unknown],
        [Subscriptions, Certificates, Acme, Balancers, Secrets],
    );
    let bytes = Path::Document(0).put(variants).value.unwrap();
    assert_eq!(bytes[1..], [0, 1, 2, 3, 4, 5, 0, 1, 2, 3, 5, 0, 1, 2, 3, 4]);
}

#[test]
fn the_number_of_parts_of_a_change_is_fixed_by_its_size() {
    for (apps, groups, parts) in [(256, 30, 1), (257, 1, 2), (1, 31, 2)] {
        let ids = |count| (0..count).map(|number| id(&format!("/n{number}")));
        let change = Change {
            apps: ids(apps).map(|app| (app, change().apps[&id("/g/a")])).collect(),
            groups: ids(groups)
                .map(|id| (id, Transition { before: None, after: Some(group()) }))
                .collect(),
            ..change()
        };
        let written: BTreeSet<_> = put_change(&change).map(|write| write.path).collect();
        assert_eq!(written.len(), parts + 1);
        assert_eq!(written, delete_change(&change).map(|write| write.path).collect());
    }
}

#[test]
fn the_user_is_encoded_after_the_fields_that_older_releases_read() {
    let mut change = change();
    change.caller.as_mut().unwrap().user = Some("dana".to_owned());
    let head = b"\0\x01d\x01\x01\x03::1\x03/v2\x01\x0e\x04\x03why\x04dana";
    let read = pinned(put_change_head(&change), "changes/5", head);
    assert_eq!(read.changes[&change.version].caller, change.caller);
}

#[test]
fn the_cause_of_a_failure_is_stored_where_earlier_versions_do_not_look() {
    use wire::changes::FailureKind;
    let reason = "the job /a did not succeed in run #1: x";
    for user in [None, Some("ann".to_owned())] {
        let caller = Caller { ip: "i".to_owned(), uri: "u".to_owned(), user: user.clone() };
        let with = |cause: Option<Failure>| {
            let (at, outcome) =
                (Timestamp::default(), Outcome::Failed(reason.to_owned(), cause.map(Box::new)));
            let (apps, groups, project) = Default::default();
            let (deployment, end) = (DeploymentId::new("d"), Some(End { at, outcome }));
            let (kind, caller) = (Kind::Update, Some(caller.clone()));
            Change { version: at, deployment, kind, caller, apps, groups, project, end }
        };
        let named = Failure::new(FailureKind::NotReady, "/b");
        for (written, found) in
            [(Some(named.clone()), named), (None, Failure::new(FailureKind::Job, "/a"))]
        {
            let RecordWrite { path, value, .. } = put_change_head(&with(written));
            let (value, mut stored) = (value.unwrap(), Extensions::default());
            stored.add(&path, &value).unwrap();
            assert_eq!(stored.changes.pop_first().unwrap().1, with(Some(found)));
            assert_eq!(read::<(Head, String)>(&path, &value).ok().map(|it| it.1), user);
        }
    }
}
