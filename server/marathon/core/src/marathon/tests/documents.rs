//! Tests of documents, which are small opaque values that the core stores for other components. Documents support
//! conditional writes and survive a leader change.

use super::world::{World, world};
use crate::Command;
use crate::command::PutDocument;
use crate::document::{Collection, DocumentKey, Expected, MAX_VALUE_BYTES};
use crate::effect::{Refusal, Reply};

const NAME: &str = "http://example.com/../hook";

fn put(world: &mut World, value: Option<Vec<u8>>, expected: Expected) -> Reply {
    let key = DocumentKey { collection: Collection::Certificates, name: NAME.to_owned() };
    let value = value.map(Into::into);
    world
        .send_request(|request| Command::PutDocument(PutDocument { request, key, value, expected }))
        .unwrap()
}

#[test]
fn a_document_is_written_only_if_its_precondition_holds() {
    let mut world = world(0);
    let (records, changed) =
        (world.records.clone(), Reply::Refused(Refusal::DocumentChanged(NAME.to_owned())));
    assert_eq!(put(&mut world, Some(vec![1]), Expected::Absent), Reply::Done);
    assert_eq!(put(&mut world, Some(vec![2]), Expected::Absent), changed);
    let large = put(&mut world, Some(vec![0; MAX_VALUE_BYTES + 1]), Expected::Any);
    assert!(matches!(large, Reply::Refused(Refusal::TooLarge { .. })));
    world.restart();
    assert_eq!(world.core.state.documents_in(Collection::Subscriptions).count(), 0);
    let (name, document) = world.core.state.documents_in(Collection::Certificates).next().unwrap();
    assert_eq!((name, document.value.to_vec()), (NAME, vec![1]));
    let read = Expected::Revision(document.revision);
    assert_eq!(put(&mut world, Some(vec![3]), read), Reply::Done);
    assert_eq!(put(&mut world, None, read), changed);
    assert_eq!(put(&mut world, None, Expected::Any), Reply::Done);
    assert_eq!(world.records, records);
}
