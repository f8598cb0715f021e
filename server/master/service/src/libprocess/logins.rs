//! The SASL dialogues that are under way, and the schedulers that have logged in but have not subscribed yet.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use axum::http::StatusCode;
use bytes::Bytes;
use model::Instant;
use proto::mesos::internal::*;
use web::auth::{Challenge, Denied, Identity, SchedulerCheck};
use web::libprocess::{Message, Peer};
use web::operator::transport::Rejection;

const MECHANISM: &str = "CRAM-MD5";
/// How long an unused login is kept. A driver repeats its subscription at least once a minute.
const LIFETIME: Duration = Duration::from_secs(120);
const MAX_PER_ADDRESS: usize = 256;
const MAX_LOGINS: usize = 16_384;

/// A driver's part in the dialogue.
pub(crate) enum Step {
    Begin { scheduler: Peer },
    Choose { mechanism: String },
    Respond(Bytes),
}

/// The end of a dialogue that has failed.
#[derive(Debug)]
pub(crate) struct Failure {
    pub(crate) rejection: Rejection,
    /// What the driver is told.
    pub(crate) reply: Message,
}

#[derive(Debug, Default)]
pub(crate) struct Logins(Mutex<BTreeMap<Peer, (Login, Instant)>>);

#[derive(Debug)]
enum Login {
    /// Kept under the name of the helper that speaks for `scheduler`.
    Pending { scheduler: Peer, challenge: Challenge },
    /// Kept under the name of the scheduler.
    Passed(Identity),
}

impl Login {
    fn is_pending_for(&self, peer: &Peer) -> bool {
        matches!(self, Self::Pending { scheduler, .. } if scheduler == peer)
    }
}

impl Logins {
    /// Takes a step, and returns the master's reply.
    pub(crate) fn advance(
        &self,
        helper: &Peer,
        step: Step,
        check: &SchedulerCheck,
        now: Instant,
    ) -> Result<Message, Failure> {
        let mut logins = self.lock();
        logins.retain(|_, (_, used)| now < *used + LIFETIME);
        let (next, reply) = match (step, logins.remove(helper).map(|(login, _)| login)) {
            (Step::Begin { scheduler }, _) => {
                let before = logins.len();
                logins.retain(|_, (login, _)| !login.is_pending_for(&scheduler));
                // Apache's driver gives up on an empty principal without a word, and begins again at once.
                if logins.len() < before {
                    let text = "The previous login was not finished; check that the principal is not empty";
                    return Err(error(StatusCode::BAD_REQUEST, text));
                }
                let own = logins.keys().filter(|peer| peer.ip() == helper.ip()).count();
                if own >= MAX_PER_ADDRESS || logins.len() >= MAX_LOGINS {
                    return Err(error(
                        StatusCode::TOO_MANY_REQUESTS,
                        "Too many logins are under way",
                    ));
                }
                let mechanisms = vec![MECHANISM.to_owned()];
                let login = Login::Pending { scheduler, challenge: Challenge::random() };
                (
                    (helper.clone(), login),
                    Message::of(&AuthenticationMechanismsMessage { mechanisms }),
                )
            }
            (Step::Choose { mechanism }, _) if mechanism != MECHANISM => {
                return Err(error(StatusCode::BAD_REQUEST, "The only mechanism is CRAM-MD5"));
            }
            (Step::Choose { .. }, Some(Login::Pending { scheduler, challenge })) => {
                let data = challenge.as_str().to_owned().into();
                let login = Login::Pending { scheduler, challenge };
                ((helper.clone(), login), Message::of(&AuthenticationStepMessage { data }))
            }
            (Step::Respond(response), Some(Login::Pending { scheduler, challenge })) => {
                let identity = check.verify(challenge, &response, helper.ip()).map_err(denial)?;
                (
                    (scheduler, Login::Passed(identity)),
                    Message::of(&AuthenticationCompletedMessage {}),
                )
            }
            (Step::Choose { .. } | Step::Respond(_), Some(Login::Passed(_)) | None) => {
                return Err(error(StatusCode::BAD_REQUEST, "No login is under way; begin again"));
            }
        };
        logins.insert(next.0, (next.1, now));
        Ok(reply)
    }

    /// Who a scheduler has logged in as.
    pub(crate) fn identity(&self, scheduler: &Peer, now: Instant) -> Identity {
        match self.lock().get_mut(scheduler) {
            Some((Login::Passed(identity), used)) if now < *used + LIFETIME => {
                *used = now;
                identity.clone()
            }
            _ => Identity::Anonymous,
        }
    }

    /// Uses a login up, so that a later process with the same port and name does not inherit it.
    pub(crate) fn forget(&self, scheduler: &Peer) {
        self.lock().remove(scheduler);
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<Peer, (Login, Instant)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A failure after which the driver tries again.
fn error(status: StatusCode, text: &str) -> Failure {
    let reply = Message::of(&AuthenticationErrorMessage { error: Some(text.to_owned()) });
    Failure { rejection: Rejection::new(status, text), reply }
}

fn denial(denied: Denied) -> Failure {
    if denied == Denied::Throttled {
        return error(StatusCode::TOO_MANY_REQUESTS, &denied.to_string());
    }
    let text = "The principal or its secret is wrong; it must be in --credentials, and no account may have its name";
    let rejection = Rejection::new(StatusCode::UNAUTHORIZED, text);
    Failure { rejection, reply: Message::of(&AuthenticationFailedMessage {}) }
}

#[cfg(test)]
mod tests {
    use web::auth::{Credentials, Rules};

    use super::*;

    fn peer(ip: u8, number: usize) -> Peer {
        let address = format!("10.0.0.{ip}:1");
        let peer =
            serde_json::json!({"address": address, "id": number.to_string(), "has_tls": false});
        serde_json::from_value(peer).unwrap()
    }

    #[test]
    fn one_address_cannot_use_up_the_room_for_logins() {
        let (logins, check, start) =
            (Logins::default(), Default::default(), Instant::from_nanos(0));
        let begins = |helper: Peer, now| {
            logins.advance(&helper, Step::Begin { scheduler: helper.clone() }, &check, now).is_ok()
        };
        assert!((0..MAX_PER_ADDRESS).all(|number| begins(peer(1, number), start)));
        assert!(!begins(peer(1, MAX_PER_ADDRESS), start));
        assert!(begins(peer(2, 0), start));
        assert!(begins(peer(1, MAX_PER_ADDRESS), start + LIFETIME));
    }

    #[test]
    fn a_scheduler_that_begins_again_and_again_holds_one_login() {
        let (logins, check) = (Logins::default(), SchedulerCheck::default());
        for helper in 1..=2 * MAX_PER_ADDRESS {
            let step = Step::Begin { scheduler: peer(1, 0) };
            let outcome = logins.advance(&peer(1, helper), step, &check, Instant::from_nanos(0));
            assert_eq!(outcome.is_ok(), helper % 2 == 1);
            assert!(logins.lock().len() <= 1);
        }
    }

    #[test]
    fn a_login_counts_for_its_scheduler_alone_and_lasts_while_it_is_used() {
        let principals = Credentials::parse("spark secret").unwrap();
        let check = SchedulerCheck::new(Rules { principals, ..Rules::default() }, None);
        let (logins, helper, start) = (Logins::default(), peer(1, 0), Instant::from_nanos(0));
        let advance = |step| logins.advance(&helper, step, &check, start);
        advance(Step::Begin { scheduler: peer(1, 1) }).unwrap();
        let challenge = advance(Step::Choose { mechanism: MECHANISM.to_owned() }).unwrap();
        let AuthenticationStepMessage { data } = challenge.decode().unwrap();
        let response = Bytes::from(format!("spark {}", Challenge::signature(&data, "secret")));
        advance(Step::Respond(response.clone())).unwrap();
        assert!(advance(Step::Respond(response)).is_err());
        let is_known = |peer, seconds| {
            logins.identity(&peer, start + Duration::from_secs(seconds)) != Identity::Anonymous
        };
        assert!(!is_known(peer(1, 0), 0) && !is_known(peer(2, 1), 0));
        assert_eq!([100, 200, 320].map(|at| is_known(peer(1, 1), at)), [true, true, false]);
    }
}
