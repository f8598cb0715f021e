//! Logins of schedulers that speak libprocess. They have no headers to carry credentials, and use CRAM-MD5 (RFC 2195).
//!
//! That needs the password itself, so it works for the principals of `--credentials`, and not for accounts.

use std::net::IpAddr;

use hmac::{Hmac, KeyInit as _, Mac as _};
use host::clock::Clock;
use md5::Md5;

use super::gate::Denied;
use super::realms::Realm;
use super::records::Records;
use super::throttle::Throttle;
use super::{Accounts, Caller, Credential, Identity, Redacted, Rules, Trust};
use crate::audit;

/// Decides who a scheduler is. By default nobody needs credentials.
#[derive(Debug, Default)]
pub struct SchedulerCheck {
    rules: Rules,
    accounts: Option<Accounts>,
    throttle: Throttle,
}

/// A text that a scheduler has to sign with its password. It is good for one response.
#[derive(Debug)]
pub struct Challenge(String);

impl Challenge {
    pub fn random() -> Self {
        Self(format!("<{}@ekiden>", rand::random::<u128>()))
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// What a scheduler with this password sends after its name.
    pub fn signature(text: &[u8], password: &str) -> String {
        let mut mac = Hmac::<Md5>::new_from_slice(password.as_bytes())
            .expect("HMAC takes a key of any length");
        mac.update(text);
        mac.finalize().into_bytes().iter().map(|byte| format!("{byte:02x}")).collect()
    }
}

impl SchedulerCheck {
    pub fn new(rules: Rules, accounts: Option<Accounts>) -> Self {
        Self { rules, accounts, throttle: Throttle::default() }
    }

    /// Checks the response to a challenge. As over HTTP, wrong credentials are ignored where none are needed.
    pub fn verify(
        &self,
        challenge: Challenge,
        response: &[u8],
        client: IpAddr,
    ) -> Result<Identity, Denied> {
        match self.principal(&challenge, &String::from_utf8_lossy(response), client) {
            Err(_) if !self.needs_credentials() => Ok(Identity::Anonymous),
            outcome => outcome,
        }
    }

    /// The caller behind a message, who goes into the request's audit entry.
    pub fn admit(&self, identity: Identity, trust: Trust) -> Result<Caller, Denied> {
        let needs_credentials = trust == Trust::Stranger || self.needs_credentials();
        if self.is_ousted(&identity) || (identity == Identity::Anonymous && needs_credentials) {
            return Err(Denied::Missing);
        }
        audit::admitted(&identity);
        Ok(Caller { identity, acls: self.rules.acls.clone() })
    }

    /// Waits until a scheduler that has been admitted no longer would be.
    pub async fn revoked(&self, identity: &Identity) {
        match &self.accounts {
            Some(accounts) => accounts.until(|records| ousts(records, identity)).await,
            None => std::future::pending().await,
        }
    }

    fn needs_credentials(&self) -> bool {
        let has_accounts = self.accounts.as_ref().is_some_and(|it| it.records().has_accounts());
        self.rules.is_locked(Realm::Frameworks, has_accounts)
    }

    fn principal(
        &self,
        challenge: &Challenge,
        response: &str,
        client: IpAddr,
    ) -> Result<Identity, Denied> {
        let (name, signature) = response.rsplit_once(' ').ok_or(Denied::Wrong)?;
        let given = Credential::new(name, signature);
        self.throttle.attempt(client, &given, Clock.now())?;
        let is_signed_by = |known: &Credential| {
            let expected = Challenge::signature(challenge.0.as_bytes(), &known.secret.0);
            known.principal == name && given.secret.is(&Redacted(expected))
        };
        let identity = Identity::Principal(name.to_owned());
        if self.is_ousted(&identity) || !self.rules.principals.credentials.iter().any(is_signed_by)
        {
            return Err(Denied::Wrong);
        }
        self.throttle.refund(client, &given);
        Ok(identity)
    }

    fn is_ousted(&self, identity: &Identity) -> bool {
        self.accounts.as_ref().is_some_and(|accounts| ousts(&accounts.records(), identity))
    }
}

/// Whether the accounts shut a scheduler out. A principal must not act under the name of an account.
fn ousts(records: &Records, identity: &Identity) -> bool {
    match identity {
        Identity::Principal(name) => records.users.contains_key(name),
        _ => records.has_accounts(),
    }
}
