//! Caches responses by their `ETag`, so that the server need not send unchanged data again.
//!
//! The browser's own cache cannot be used, because the server disables it for these responses. The reason is that the
//! browser stores its cache on disk, and app definitions may contain passwords. This module's cache is kept in memory
//! only.

use std::collections::VecDeque;
use std::rc::Rc;

/// A cached response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct CachedResponse {
    /// Value of the `ETag` header.
    pub(super) tag: Rc<str>,
    /// The body.
    pub(super) body: Rc<str>,
}

/// The latest responses by path, oldest first.
#[derive(Debug, Default)]
pub(super) struct EtagCache(VecDeque<(String, CachedResponse)>);

impl EtagCache {
    /// Maximum number of entries. A page polls only two or three paths.
    const MAX_ENTRIES: usize = 4;

    pub(super) fn get(&self, path: &str) -> Option<CachedResponse> {
        self.0.iter().find(|(key, _)| key == path).map(|(_, response)| response.clone())
    }

    pub(super) fn insert(&mut self, path: &str, tag: &str, body: &str) {
        self.0.retain(|(key, _)| key != path);
        if self.0.len() == Self::MAX_ENTRIES {
            self.0.pop_front();
        }
        self.0.push_back((path.to_owned(), CachedResponse { tag: tag.into(), body: body.into() }));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_latest_response_per_path_is_cached_until_evicted() {
        let mut cache = EtagCache::default();
        cache.insert("/apps", "1", "old");
        cache.insert("/apps", "2", "new");
        assert_eq!(
            cache.get("/apps"),
            Some(CachedResponse { tag: "2".into(), body: "new".into() })
        );
        for number in 0..EtagCache::MAX_ENTRIES {
            cache.insert(&format!("/app?id={number}"), "1", "");
        }
        assert_eq!(cache.get("/apps"), None, "the oldest response is dropped");
    }
}
