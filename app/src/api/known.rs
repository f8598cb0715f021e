//! Caches responses by their `ETag`, so that the server need not send unchanged data again.
//!
//! The browser's own cache cannot be used: the server disables it for these responses, because it is stored on disk and
//! app definitions may contain passwords. This cache is kept in memory only.

use std::collections::VecDeque;
use std::rc::Rc;

/// A cached response.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Answer {
    /// Value of the `ETag` header.
    pub(super) tag: Rc<str>,
    /// The body.
    pub(super) body: Rc<str>,
}

/// The latest responses by path, oldest first.
#[derive(Debug, Default)]
pub(super) struct Known(VecDeque<(String, Answer)>);

impl Known {
    /// Maximum number of entries. A page polls only two or three paths.
    const MAX_ENTRIES: usize = 4;

    pub(super) fn get(&self, path: &str) -> Option<Answer> {
        self.0.iter().find(|(known, _)| known == path).map(|(_, answer)| answer.clone())
    }

    pub(super) fn keep(&mut self, path: &str, tag: &str, body: &str) {
        self.0.retain(|(known, _)| known != path);
        if self.0.len() == Self::MAX_ENTRIES {
            self.0.pop_front();
        }
        self.0.push_back((path.to_owned(), Answer { tag: tag.into(), body: body.into() }));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_newest_answer_of_each_path_is_kept() {
        let mut known = Known::default();
        known.keep("/apps", "1", "old");
        known.keep("/apps", "2", "new");
        assert_eq!(known.get("/apps"), Some(Answer { tag: "2".into(), body: "new".into() }));
        for number in 0..Known::MAX_ENTRIES {
            known.keep(&format!("/app?id={number}"), "1", "");
        }
        assert_eq!(known.get("/apps"), None, "the oldest response is dropped");
    }
}
