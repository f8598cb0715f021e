//! Limits how fast one client address can guess passwords. Throttling one address does not affect any other address.
//!
//! An attempt is counted before its password is checked, so parallel or aborted requests cannot evade the limit.
//! Identical attempts count only once, so a script that keeps sending an outdated password does not lock out the person
//! who runs the script.

use std::collections::HashMap;
use std::hash::{BuildHasher as _, RandomState};
use std::net::{IpAddr, Ipv6Addr};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use model::Instant;

use super::Credential;
use super::gate::Denied;

pub(super) const WINDOW: Duration = Duration::from_secs(60);
const PER_NAME: usize = 10;
const PER_ADDRESS: usize = 50;
const MAX_ADDRESSES: usize = 4_096;

#[derive(Debug, Default)]
pub(super) struct Throttle {
    hasher: RandomState,
    guesses: Mutex<HashMap<IpAddr, Vec<(Guess, Instant)>>>,
}

#[derive(Debug, PartialEq, Eq)]
struct Guess {
    name: u64,
    password: u64,
}

impl Throttle {
    /// Records a password attempt, or rejects it if the client has reached the limit.
    pub(super) fn attempt(
        &self,
        client: IpAddr,
        given: &Credential,
        now: Instant,
    ) -> Result<(), Denied> {
        let (client, guess) = (network(client), self.guess(given));
        let mut all = self.guesses.lock().unwrap_or_else(PoisonError::into_inner);
        if all.len() >= MAX_ADDRESSES && !all.contains_key(&client) {
            let idlest =
                all.iter().min_by_key(|(_, guesses)| guesses.last().map(|(_, expiry)| *expiry));
            if let Some((&address, _)) = idlest {
                all.remove(&address);
            }
        }
        let guesses = all.entry(client).or_default();
        guesses.retain(|(_, expiry)| now < *expiry);
        if guesses.iter().any(|(earlier, _)| *earlier == guess) {
            return Ok(());
        }
        let for_name = guesses.iter().filter(|(earlier, _)| earlier.name == guess.name).count();
        if for_name >= PER_NAME || guesses.len() >= PER_ADDRESS {
            return Err(Denied::Throttled);
        }
        guesses.push((guess, now + WINDOW));
        Ok(())
    }

    /// Removes a successful password attempt from the client's count.
    pub(super) fn refund(&self, client: IpAddr, given: &Credential) {
        let guess = self.guess(given);
        let mut all = self.guesses.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(guesses) = all.get_mut(&network(client)) {
            guesses.retain(|(earlier, _)| *earlier != guess);
        }
    }

    fn guess(&self, given: &Credential) -> Guess {
        Guess {
            name: self.hasher.hash_one(&given.principal),
            password: self.hasher.hash_one(&given.secret.0),
        }
    }
}

/// The address to throttle by. IPv6 addresses are grouped by /64, because a host can choose any address in its /64.
fn network(client: IpAddr) -> IpAddr {
    match client.to_canonical() {
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() & (u128::MAX << 64)).into(),
        address @ IpAddr::V4(_) => address,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn guessing_blocks_one_address_for_a_minute_and_memory_is_bounded() {
        let (throttle, start) = (Throttle::default(), Instant::from_nanos(0));
        let is_allowed = |client: u32, password: usize, now| {
            let given = Credential::new("ann", &password.to_string());
            throttle.attempt(client.to_be_bytes().into(), &given, now).is_ok()
        };
        assert!((0..100).all(|attempt| is_allowed(1, attempt % PER_NAME, start)));
        assert!(!is_allowed(1, PER_NAME, start));
        assert!(is_allowed(2, PER_NAME, start));
        assert!(is_allowed(1, PER_NAME, start + WINDOW));
        assert!((3..4_110).all(|client| is_allowed(client, 0, start)));
        assert_eq!(throttle.guesses.lock().unwrap().len(), MAX_ADDRESSES);
    }
}
