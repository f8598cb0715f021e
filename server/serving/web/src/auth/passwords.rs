//! Hashes and verifies passwords with argon2, on a bounded number of blocking threads.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use argon2::Argon2;
use argon2::password_hash::phc::PasswordHash;
use argon2::password_hash::{PasswordHasher as _, PasswordVerifier as _};
use console_data::accounts::Problem;
use tokio::sync::Semaphore;
use tokio::time::timeout;

use super::gate::Denied;
use super::{Credential, Redacted, Refusal};

/// Maximum number of concurrent hash computations. Each uses 19 MiB of memory.
const THREADS: usize = 2;
const QUEUE_TIMEOUT: Duration = Duration::from_secs(5);
const MAX_VERDICTS: usize = 4_096;

type Verdicts = BTreeMap<String, bool>;

pub(super) struct Passwords {
    threads: Arc<Semaphore>,
    /// Cached results of password checks. Scripts send their password with every request, so without the cache every
    /// request would need a slow password hash.
    verdicts: Arc<Mutex<Verdicts>>,
}

impl Passwords {
    pub(super) fn new() -> Self {
        Self { threads: Arc::new(Semaphore::new(THREADS)), verdicts: Arc::default() }
    }

    /// Hashes a new password.
    pub(super) async fn hash(&self, password: Redacted) -> Result<Redacted, Refusal> {
        if !(8..=256).contains(&password.0.chars().count()) {
            return Err(Problem::PasswordLength.into());
        }
        Ok(self.run(move || hashed(&password)).await?.ok_or(Denied::Unavailable)?)
    }

    /// Whether the password matches `hash`. Takes just as long if `hash` is `None`, so timing does not reveal which
    /// users exist.
    pub(super) async fn verify(
        &self,
        given: &Credential,
        hash: Option<Redacted>,
    ) -> Result<bool, Denied> {
        let cache_key = Redacted(serde_json::json!([given, hash]).to_string()).digest();
        if let Some(verdict) = lock(&self.verdicts).get(&cache_key).copied() {
            return Ok(verdict);
        }
        let (verdicts, password) = (Arc::clone(&self.verdicts), given.secret.clone());
        self.run(move || {
            // Check the cache again: an identical request may have finished while this one was queued.
            let cached = lock(&verdicts).get(&cache_key).copied();
            let verdict = cached.unwrap_or_else(|| matches(&password, hash.as_ref()));
            let mut verdicts = lock(&verdicts);
            if verdicts.len() >= MAX_VERDICTS {
                verdicts.clear();
            }
            verdicts.insert(cache_key, verdict);
            verdict
        })
        .await
    }

    async fn run<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Result<T, Denied> {
        let Ok(Ok(permit)) =
            timeout(QUEUE_TIMEOUT, Arc::clone(&self.threads).acquire_owned()).await
        else {
            return Err(Denied::Unavailable);
        };
        let task = tokio::task::spawn_blocking(move || {
            let _permit = permit;
            work()
        });
        task.await.map_err(|_| Denied::Unavailable)
    }
}

fn lock(verdicts: &Mutex<Verdicts>) -> MutexGuard<'_, Verdicts> {
    verdicts.lock().unwrap_or_else(PoisonError::into_inner)
}

fn hashed(password: &Redacted) -> Option<Redacted> {
    let hash: PasswordHash = Argon2::default().hash_password(password.0.as_bytes()).ok()?;
    Some(Redacted(hash.to_string()))
}

fn matches(password: &Redacted, hash: Option<&Redacted>) -> bool {
    let Some(hash) = hash.and_then(|hash| PasswordHash::new(&hash.0).ok()) else {
        std::hint::black_box(hashed(password));
        return false;
    };
    Argon2::default().verify_password(password.0.as_bytes(), &hash).is_ok()
}
