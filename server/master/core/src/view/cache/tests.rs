//! Compares cached responses with uncached ones, and checks how much of the cached JSON is reused.

use std::cell::Cell;

use bytes::Bytes;
use proptest::prelude::*;

use super::list::{Element, List};
use super::{Arc, BTreeMap, Cache, Facts, Snapshot};
use crate::fixture::cluster;
use crate::view;

fn text(fragments: &[Bytes]) -> String {
    String::from_utf8(fragments.concat()).unwrap()
}

pub(crate) fn assert_same_as_plain(cache: &mut Cache<Bytes>, snapshot: &Snapshot) {
    let facts = Facts { cluster: Some(r#""slaves":[]"#.to_owned()), ..Facts::default() };
    let plain = serde_json::to_string(&view::state(snapshot, &facts)).unwrap();
    assert_eq!(text(&cache.state(snapshot, &facts)), plain);
    let plain = serde_json::to_string(&view::frameworks(snapshot, None)).unwrap();
    assert_eq!(text(&cache.frameworks(snapshot)), plain);
}

#[test]
fn a_name_that_looks_like_a_json_list_is_rendered_correctly() {
    let cluster = cluster().agent("cpus:4;mem:1024").framework(r#""offers":[]"#);
    assert_same_as_plain(&mut Cache::default(), &cluster.master.snapshot());
}

impl Element for (String, u8) {
    fn id(&self) -> &str {
        &self.0
    }
}

proptest! {
    #[test]
    fn a_change_renders_one_element_and_replaces_at_most_two_chunks(
        changes in prop::collection::vec((0..40_u8, any::<Option<u8>>()), 0..100),
    ) {
        let mut list = List::<(String, u8), Bytes>::default();
        let (mut elements, mut before) = (BTreeMap::new(), Vec::<Bytes>::new());
        for (id, value) in changes {
            match value {
                Some(value) => elements.insert(id, Arc::new((id.to_string(), value))),
                None => elements.remove(&id),
            };
            let rendered = Cell::new(0_usize);
            let now = list.render(elements.values(), |element| {
                rendered.set(rendered.get() + 1);
                element.clone()
            });
            let plain = serde_json::to_string(&elements.values().collect::<Vec<_>>()).unwrap();
            assert_eq!(format!("[{}]", text(&now)), plain);
            assert_eq!(rendered.get(), usize::from(value.is_some()));
            let is_new = |chunk: &&Bytes| before.iter().all(|old| old.as_ptr() != chunk.as_ptr());
            assert!(now.iter().filter(is_new).count() <= 2);
            before = now;
        }
    }
}
