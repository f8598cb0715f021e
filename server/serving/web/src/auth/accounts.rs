//! A master's replica of the accounts.
//!
//! A master catches up with the replicated log before it finishes starting. An empty replica therefore always means
//! that there are no accounts, never that they are still loading.

use std::collections::BTreeSet;
use std::fmt;
use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use coordination::{Election, Namespace, Session};
use host::clock::Clock;
use host::cluster_secret::ClusterSecret;
use host::durable;
use http::HeaderName;
use model::RecordWrite;
use tokio::sync::watch;
use tokio::time::sleep;
use tracing::warn;

use super::credentials::Presented;
use super::gate::Denied;
use super::passwords::Passwords;
use super::records::{Basis, Checked, PREFIX, Records};
use super::revoked::SignedList;
use super::throttle::Throttle;
use super::{Credential, Credentials, Identity, Perimeter, Redacted, Refusal};
use crate::machines::Machines;
use crate::writer::Writer;

/// The name of the file that holds a full-access token. The file is in a master's work directory.
pub const OPERATOR_TOKEN_FILE: &str = "operator_token";
/// Response header that carries the revision of an account change. Before a master relays such a response, it waits
/// until its own copy of the accounts has reached that revision.
pub(super) const REVISION: HeaderName = HeaderName::from_static("ekiden-accounts-revision");
const RETRY: Duration = Duration::from_secs(1);

/// The response header that is returned once a change to the accounts has been stored. It carries the new revision of
/// the accounts.
pub type Stored = [(HeaderName, String); 1];

/// Checks credentials and stores changes; cheap to clone.
#[derive(Clone)]
pub struct Accounts(Arc<Shared>, Option<Machines>);

struct Shared {
    session: Session,
    masters_key: Arc<ClusterSecret>,
    records: watch::Sender<Arc<Records>>,
    writer: Writer,
    passwords: Passwords,
    throttle: Throttle,
    perimeter: Perimeter,
    revoked: watch::Sender<Option<Arc<SignedList>>>,
    /// The digests of those that are due to be prolonged.
    used_logins: watch::Sender<BTreeSet<String>>,
}

impl fmt::Debug for Accounts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Accounts").finish_non_exhaustive()
    }
}

impl Accounts {
    pub fn new(session: Session, masters_key: Arc<ClusterSecret>, perimeter: Perimeter) -> Self {
        let shared = Shared {
            perimeter,
            revoked: watch::Sender::default(),
            used_logins: watch::Sender::default(),
            records: watch::Sender::new(load(&session)),
            session,
            masters_key,
            writer: Writer::default(),
            passwords: Passwords::new(),
            throttle: Throttle::default(),
        };
        Self(Arc::new(shared), None)
    }

    /// Also admits the balancers and name servers of this register, which need no accounts.
    pub fn with_machines(self, machines: Machines) -> Self {
        Self(self.0, Some(machines))
    }

    pub fn perimeter(&self) -> &Perimeter {
        &self.0.perimeter
    }

    pub(super) fn revoked(&self) -> &watch::Sender<Option<Arc<SignedList>>> {
        &self.0.revoked
    }

    pub(super) fn session(&self) -> &Session {
        &self.0.session
    }

    pub(super) fn machines(&self) -> Option<&Machines> {
        self.1.as_ref()
    }

    /// Keeps this node's copy of the account records up to date. If this process is the leader of `election`, it also
    /// creates the cluster's signing key.
    pub async fn run(self, election: Election, work_dir: PathBuf) {
        let follow = async {
            let mut changes = self.0.session.subscribe(Namespace::Platform, PREFIX);
            while changes.next().await.is_some() {
                self.0.records.send_replace(load(&self.0.session));
            }
        };
        let (logins, revoked) = (self.prolong_logins(), super::revoked::follow(&self, election));
        tokio::join!(follow, logins, revoked, self.create_key(election), self.save_token(work_dir));
    }

    pub(super) fn note_use(&self, token: &Redacted) {
        let digest = token.digest();
        if self.records().is_due(&digest, Clock.wall().as_millis()) {
            self.0.used_logins.send_modify(|all| all.extend([digest]));
        }
    }

    /// This fails on a master that leads nothing. That passes its requests on to one that does.
    async fn prolong_logins(&self) {
        let mut used = self.0.used_logins.subscribe();
        while used.wait_for(|all| !all.is_empty()).await.is_ok() {
            for digest in self.0.used_logins.send_replace(BTreeSet::new()) {
                let plan = |it: &Records| Ok(it.prolong(&digest, Clock.wall().as_millis()));
                for election in [Election::Mesos, Election::Marathon] {
                    let _ = self.change(election, plan).await;
                }
            }
        }
    }

    async fn create_key(&self, election: Election) {
        let mut leader = self.0.session.election(election);
        while self.records().key.is_none() {
            // This fails on all masters but the leader.
            let _ = self
                .change(election, |records| Ok(records.set_missing_key(Redacted::random())))
                .await;
            tokio::select! {
                Ok(()) = leader.changed() => {}
                () = sleep(RETRY) => {}
            }
        }
    }

    async fn save_token(&self, work_dir: PathBuf) {
        self.until(|records| records.key.is_some()).await;
        let Some(Redacted(token)) = self.operator_token() else { return };
        let path = work_dir.join(OPERATOR_TOKEN_FILE);
        let _ = tokio::task::spawn_blocking(move || {
            if let Err(error) = durable::replace(&path, token.as_bytes(), durable::PRIVATE) {
                warn!("cannot write {}: {error}", path.display());
            }
        })
        .await;
    }

    pub(super) fn records(&self) -> Arc<Records> {
        Arc::clone(&self.0.records.borrow())
    }

    pub(super) async fn until(&self, is_met: impl Fn(&Records) -> bool) {
        let _ = self.0.records.subscribe().wait_for(|records| is_met(records)).await;
    }

    pub(super) fn passwords(&self) -> &Passwords {
        &self.0.passwords
    }

    /// Signs `text` with a combination of the stored signing key and the cluster secret. Neither would be safe alone:
    /// the key is included in backups, and every agent knows the secret.
    pub(super) fn sign(&self, text: &str) -> Option<Redacted> {
        let key = self.records().key.clone()?;
        Some(Redacted(
            self.0.masters_key.sign(&[b"accounts", key.0.as_bytes(), text.as_bytes()]).to_string(),
        ))
    }

    pub(super) fn is_signed(&self, text: &str, signature: &Redacted) -> bool {
        self.sign(text).is_some_and(|expected| expected.is(signature))
    }

    pub(super) fn operator_token(&self) -> Option<Redacted> {
        self.sign("operator")
    }

    pub(super) fn identity(&self, basis: &Basis) -> Option<Identity> {
        self.records().identity(basis, Clock.wall().as_millis())
    }

    /// Whether the presented token is that of `ekiden login`, whose end moves with its use.
    pub(super) fn is_login(&self, presented: &Presented) -> bool {
        matches!(presented, Presented::Token(token) if self.records().login_of(&token.digest()).is_some())
    }

    /// When the presented token expires; `None` for any other credentials, and for a token without an end.
    pub(super) fn token_expires_ms(&self, presented: &Presented) -> Option<i64> {
        let Presented::Token(token) = presented else { return None };
        self.records().expires_ms(&Basis::Token(token.digest()))
    }

    pub(super) fn has_expired(&self, presented: &Presented) -> bool {
        self.token_expires_ms(presented).is_some_and(|it| it <= Clock.wall().as_millis())
    }

    /// Checks credentials against the accounts, and against `principals` if no account has that name.
    pub(super) async fn check(
        &self,
        presented: &Presented,
        principals: &Credentials,
        client: IpAddr,
    ) -> Result<(Identity, Basis), Denied> {
        let basis = match presented {
            Presented::Token(token) if self.is_signed("operator", token) => {
                Basis::Fixed(Identity::Cluster)
            }
            Presented::Token(token) => Basis::Token(token.digest()),
            Presented::Session(cookie) => Basis::Session(cookie.digest()),
            Presented::Password(given) => {
                self.0.throttle.attempt(client, given, Clock.now())?;
                let basis = self.check_password(given, principals).await?;
                self.0.throttle.refund(client, given);
                basis
            }
        };
        Ok((self.identity(&basis).ok_or(Denied::Wrong)?, basis))
    }

    async fn check_password(
        &self,
        given: &Credential,
        principals: &Credentials,
    ) -> Result<Basis, Denied> {
        let name = given.principal.clone();
        let hash = self.records().users.get(&name).map(|account| account.hash.clone());
        if hash.is_none() && principals.contains(given) {
            return Ok(Basis::Fixed(Identity::Principal(name)));
        }
        let is_correct = self.0.passwords.verify(given, hash.clone()).await?;
        let hash = hash.filter(|_| is_correct).ok_or(Denied::Wrong)?;
        Ok(Basis::Password(Checked { name, hash }))
    }

    /// Runs `plan` on the latest records and commits the writes it returns. Fails unless this process leads `election`.
    pub(super) async fn change(
        &self,
        election: Election,
        plan: impl FnOnce(&Records) -> Result<Vec<RecordWrite>, Refusal>,
    ) -> Result<Stored, Refusal> {
        let Shared { session, writer, .. } = &*self.0;
        let stored = writer.change(session, election, async { plan(&load(session)) }).await?;
        let revision = stored.map_or_else(|| self.records().revision, |zxid| zxid.as_u64());
        Ok([(REVISION, revision.to_string())])
    }
}

fn load(session: &Session) -> Arc<Records> {
    let loaded = session.load(PREFIX);
    Arc::new(Records::read(loaded.zxid().as_u64(), loaded.iter()))
}
