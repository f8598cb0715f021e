//! Keeps an agent from asking a registry again that has just refused it for too many pulls.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use model::cause::is_rate_limit;
use tokio::time::Instant;

/// The engine does not pass on the registry's `Retry-After`. Docker Hub counts over six hours.
const PAUSE: Duration = Duration::from_mins(10);

/// A registry, and the credentials for it. After `docker login`, the limit is another.
pub(super) type Client = (String, Option<String>);

/// For each client, until when it waits, and the engine's message.
#[derive(Default)]
pub(super) struct Limits(Mutex<BTreeMap<Client, (Instant, String)>>);

impl std::fmt::Debug for Limits {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Limits").finish_non_exhaustive()
    }
}

impl Limits {
    pub(super) fn check(&self, client: &Client, now: Instant) -> Result<(), String> {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        all.retain(|_, it| now < it.0);
        all.get(client).map_or(Ok(()), |(until, message)| {
            let minutes = (*until - now).as_secs().div_ceil(60);
            Err(format!("{message}; this agent asks {} again in {minutes} min", client.0))
        })
    }

    /// `message` says why a pull has failed.
    pub(super) fn note(&self, client: Client, message: &str, now: Instant) {
        if is_rate_limit(message) {
            let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
            all.insert(client, (now + PAUSE, message.to_owned()));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_limit_holds_for_a_while_and_only_for_that_registry_and_login() {
        let client =
            |registry: &str, login: Option<&str>| (registry.to_owned(), login.map(str::to_owned));
        let (limits, now) = (Limits::default(), Instant::now());
        limits.note(
            client("hub", None),
            "toomanyrequests: You have reached your pull rate limit",
            now,
        );
        limits.note(client("other", None), "manifest unknown", now);
        let refusal =
            limits.check(&client("hub", None), now + Duration::from_secs(30)).unwrap_err();
        assert!(
            is_rate_limit(&refusal) && refusal.ends_with("asks hub again in 10 min"),
            "{refusal}"
        );
        for (client, at) in [
            (client("hub", Some("ann")), now),
            (client("other", None), now),
            (client("hub", None), now + PAUSE),
        ] {
            assert_eq!(limits.check(&client, at), Ok(()));
        }
    }
}
