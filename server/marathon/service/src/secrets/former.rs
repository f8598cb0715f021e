//! The values that a secret had before it was set or removed. No page has ever shown them, so they may exist nowhere else.

use bytes::Bytes;
use marathon_core::Snapshot;
use marathon_core::document::{Collection, DocumentKey};
use model::Timestamp;
use net::certificate::seal::{Purpose, Seal};
use serde::{Deserialize, Serialize};
use wire::secrets::{FORMER_DAYS, MAX_FORMER};

use super::StoredSecret;

/// Of all values of one secret, in Base64. That is two of the largest, and fits into a document.
const MAX_BYTES: usize = 200 * 1_024;

/// Newest first. It has no `Debug`, so that it cannot be logged.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Former(Vec<Replaced>);

#[derive(Serialize, Deserialize)]
struct Replaced {
    at_ms: i64,
    secret: StoredSecret,
}

impl Former {
    pub(crate) fn key(path: &str) -> DocumentKey {
        DocumentKey { collection: Collection::FormerSecrets, name: path.to_owned() }
    }

    /// With those that have expired.
    pub(crate) fn open(seal: &Seal, state: &Snapshot, path: &str) -> Self {
        let document = state.documents.get(&Self::key(path));
        document
            .and_then(|it| seal.open(Purpose::Secret(&label(path)), &it.value))
            .unwrap_or_default()
    }

    /// The document; `None` if there is nothing to keep.
    pub(crate) fn close(&self, seal: &Seal, path: &str) -> Option<Bytes> {
        (!self.0.is_empty()).then(|| seal.close(Purpose::Secret(&label(path)), self).into())
    }

    /// Returns whether any have expired.
    pub(crate) fn expire(&mut self, now: Timestamp) -> bool {
        let is_old =
            |it: &mut Replaced| now.as_millis() - it.at_ms >= i64::from(FORMER_DAYS) * 86_400_000;
        self.0.extract_if(.., is_old).count() > 0
    }

    pub(crate) fn add(&mut self, secret: StoredSecret, now: Timestamp) {
        self.forget(&secret);
        self.0.insert(0, Replaced { at_ms: now.as_millis(), secret });
        self.0.truncate(MAX_FORMER);
        while self.0.iter().map(|it| it.secret.base64.len()).sum::<usize>() > MAX_BYTES {
            self.0.pop();
        }
    }

    /// Drops the value of `secret`.
    pub(crate) fn forget(&mut self, secret: &StoredSecret) {
        self.0.retain(|it| it.secret.base64 != secret.base64);
    }

    pub(crate) const fn count(&self) -> usize {
        self.0.len()
    }

    /// The value of so many changes ago.
    pub(crate) fn value(&self, steps: usize) -> Option<Vec<u8>> {
        self.0.get(steps.checked_sub(1)?)?.secret.value()
    }
}

/// No path of a secret has a space, so the list cannot pass for a value.
fn label(path: &str) -> String {
    format!("{path} before")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_go_after_a_week_and_when_there_are_too_many_or_too_large() {
        let (mut all, day) = (Former::default(), |it: i64| Timestamp::from_millis(it * 86_400_000));
        let secret = |number: i64, length: usize| StoredSecret {
            changed_ms: 0,
            base64: format!("{number}{}", "A".repeat(length)),
        };
        (0..12).for_each(|it| all.add(secret(it, 4), day(it / 6)));
        assert_eq!((all.expire(day(6)), all.count()), (false, MAX_FORMER));
        assert_eq!((all.expire(day(7)), all.count()), (true, 6));
        (0..3).for_each(|it| all.add(secret(it, wire::secrets::MAX_BYTES.div_ceil(3) * 4), day(7)));
        assert_eq!(all.count(), 2);
    }
}
