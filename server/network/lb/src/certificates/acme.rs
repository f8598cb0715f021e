//! Orders certificates via ACME, one host at a time: with an HTTP-01 challenge, or with DNS-01 for a wildcard.
//!
//! Each host has a shared order record. Before ordering, a balancer takes a lease on the host by doing a
//! compare-and-swap on that record. If the lease holder dies, the lease expires. The record is kept after a successful
//! order, to prevent duplicate orders: a balancer that has not yet seen the new certificate also has an outdated copy
//! of the record, so its compare-and-swap fails.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use host::clock::Clock;
use host::trouble::Trouble;
use instant_acme::{
    Account, AccountBuilder, AuthorizationStatus, ChallengeType, NewAccount, OrderStatus,
    RetryPolicy,
};
use net::certificate::authority::{is_directory, is_email};
use net::certificate::{names, pem, renewal_ms};
use tokio::sync::watch;
use tracing::{info, warn};
use wire::certificates::{Certificate, Confidential, Order, Record, State};

use super::advice::{self, Advice};
use super::dns_challenge::{Publisher, record_for};
use super::store::{self, Store};
use super::{Config, folder, policy};

/// Time limit for the whole exchange with the authority.
const ORDER_TIMEOUT: Duration = Duration::from_secs(70);
/// How long a balancer holds the lease on a certificate order. This is long enough for the ACME exchange, and for
/// storing the certificate and the outcome.
const LEASE: Duration = ORDER_TIMEOUT.saturating_add(store::OVERWRITE_TIMEOUT.saturating_mul(2));
const POLLING: RetryPolicy = RetryPolicy::new().backoff(1.5).timeout(ORDER_TIMEOUT);
const UNKNOWN_ACCOUNT: &str = "urn:ietf:params:acme:error:accountDoesNotExist";

/// An ACME certificate authority, and the operator's contact address for the account.
#[derive(Debug, Clone)]
pub(super) struct Authority {
    directory: String,
    contact: Option<String>,
    ca_file: Option<PathBuf>,
}

impl Authority {
    /// Validates the ACME flags without network access; `None` if ACME is off.
    pub(super) fn of(config: &Config) -> Result<Option<Self>> {
        let Some(directory) = config.acme_directory.clone() else {
            ensure!(
                config.acme_email.is_none() && config.acme_ca_file.is_none(),
                "--acme_email and --acme_ca_file need --acme_directory, the URL of the authority"
            );
            return Ok(None);
        };
        ensure!(
            is_directory(&directory),
            "--acme_directory must be an https:// URL, not `{directory}`"
        );
        if let Some(email) = &config.acme_email {
            ensure!(
                is_email(email),
                "--acme_email must be one address such as ops@example.com, not `{email}`"
            );
        }
        let contact = config.acme_email.as_ref().map(|email| format!("mailto:{email}"));
        let authority = Self { directory, contact, ca_file: config.acme_ca_file.clone() };
        authority.client()?;
        Ok(Some(authority))
    }

    fn client(&self) -> Result<AccountBuilder> {
        match &self.ca_file {
            Some(path) => Account::builder_with_root(path)
                .with_context(|| format!("cannot use {} as --acme_ca_file", path.display())),
            None => Account::builder().context(
                "cannot load this machine's trusted certificates; install ca-certificates or give --acme_ca_file",
            ),
        }
    }

    fn account_name(&self) -> String {
        names::of_account(&self.directory, self.contact.as_deref())
    }
}

/// Chooses the authority: that of this balancer's flags, or else that of the cluster's settings.
#[derive(Debug)]
pub(super) struct Choice {
    own: Option<Authority>,
    /// The ACME library takes a root only from a file.
    root_file: PathBuf,
    written: Option<String>,
}

impl Choice {
    pub(super) fn new(own: Option<Authority>, mut folder: PathBuf) -> Self {
        folder.push("authority.pem");
        Self { own, root_file: folder, written: None }
    }

    async fn authority(&mut self, state: &State) -> Result<Option<Authority>> {
        let Some(stored) = state.authority.as_ref().filter(|_| self.own.is_none()) else {
            return Ok(self.own.clone());
        };
        if let Some(root) = stored.root.as_ref().filter(|_| stored.root != self.written) {
            folder::write(self.root_file.clone(), root.clone().into_bytes()).await?;
            self.written = Some(root.clone());
        }
        Ok(Some(Authority {
            directory: stored.directory.clone(),
            contact: stored.email.as_ref().map(|email| format!("mailto:{email}")),
            ca_file: stored.root.as_ref().map(|_| self.root_file.clone()),
        }))
    }
}

/// After each successful read of the shared state from Marathon, checks whether a certificate needs to be ordered. While
/// Marathon is down, no read succeeds, so nothing is ordered.
pub(super) async fn run(
    mut choice: Choice,
    store: Store,
    publisher: Publisher,
    mut states: watch::Receiver<Arc<State>>,
    hosts: watch::Receiver<BTreeSet<String>>,
) {
    let (mut advice, mut trouble) = (Advice::default(), Trouble::default());
    while states.changed().await.is_ok() {
        let state = Arc::clone(&states.borrow_and_update());
        match choice.authority(&state).await.map_err(|error| format!("{error:#}")) {
            Ok(Some(authority)) => {
                Box::pin(Orderer { authority, store: &store, publisher: &publisher }.step(
                    &state,
                    &hosts,
                    &mut advice,
                ))
                .await;
            }
            Err(problem) if trouble.failed(&problem) => {
                warn!("cannot order certificates: {problem}")
            }
            Ok(None) | Err(_) => {}
        }
    }
}

/// Orders from one authority.
#[derive(Debug)]
struct Orderer<'a> {
    authority: Authority,
    store: &'a Store,
    publisher: &'a Publisher,
}

impl Orderer<'_> {
    /// Asks for advice on one certificate, and orders one, as far as either is due.
    async fn step(
        &self,
        state: &State,
        hosts: &watch::Receiver<BTreeSet<String>>,
        advice: &mut Advice,
    ) {
        if let Some((name, certificate)) = advice.next(state, Clock.wall()) {
            let ask = async { advice::ask(&self.account(state).await.ok()?, certificate).await };
            let renew_ms = tokio::time::timeout(ORDER_TIMEOUT, Box::pin(ask)).await.ok().flatten();
            advice.record(name, certificate, renew_ms, Clock.wall());
        }
        let due = policy::due(&hosts.borrow(), state, advice, Clock.wall()).cloned();
        if let Some(host) = due
            && let Err(error) = self.attempt(&host, state).await
        {
            warn!(host, "cannot get a certificate for `{host}`: {error:#}");
        }
    }

    /// Acquires the lease for `host`, orders its certificate, and stores the outcome.
    async fn attempt(&self, host: &str, state: &State) -> Result<()> {
        let name = names::of_order(host);
        let before = state.orders.get(&name).cloned().unwrap_or_default();
        let lease = policy::blocked(before, Clock.wall(), LEASE);
        if !self.store.swap(state, &name, Record::Order(lease.clone())).await? {
            return Ok(());
        }
        let ordering = Box::pin(self.order(host, state, lease.clone()));
        let outcome = match tokio::time::timeout(ORDER_TIMEOUT, ordering).await {
            Ok(Ok(issued)) => {
                self.store
                    .overwrite(names::of_issued(host), Some(Record::Certificate(issued)))
                    .await
            }
            Ok(Err(error)) => Err(error),
            Err(_) => Err(anyhow!("the authority took more than {} s", ORDER_TIMEOUT.as_secs())),
        };
        let after = match &outcome {
            Ok(()) => {
                info!(host, "got a certificate for `{host}` from {}", self.authority.directory);
                Order::default()
            }
            Err(error) => policy::failed(lease, &format!("{error:#}"), Clock.wall()),
        };
        let stored = self.store.overwrite(name, Some(Record::Order(after))).await;
        outcome.and(stored)
    }

    async fn order(&self, host: &str, state: &State, lease: Order) -> Result<Certificate> {
        ensure!(
            policy::is_orderable(host),
            "only DNS names are ordered, not addresses; upload a certificate"
        );
        let account = Box::pin(self.account(state)).await;
        let account = account.with_context(|| {
            format!("cannot load or register the ACME account at {}", self.authority.directory)
        })?;
        let earlier = state.certificates.get(&names::of_issued(host));
        let order = advice::new_order(&account, host, earlier).await;
        if let Err(instant_acme::Error::Api(problem)) = &order
            && problem.r#type.as_deref() == Some(UNKNOWN_ACCOUNT)
        {
            // Forget the account, so that the next attempt registers a new one.
            self.store.overwrite(self.authority.account_name(), None).await?;
        }
        let mut order = order.context("the authority refused the order")?;
        self.prove(host, &mut order, lease).await?;
        let key = order.finalize().await?;
        let chain = order.poll_certificate(&POLLING).await?;
        let issued =
            pem::parse((chain + &key).as_bytes()).context("the authority's answer is unusable")?;
        // Reject a certificate that is for another host or is already due for renewal. The host would still need a
        // certificate, so accepting this one would cause an endless series of orders.
        ensure!(
            issued.hosts.iter().any(|name| name == host),
            "the certificate is for {:?}",
            issued.hosts
        );
        ensure!(
            Clock.wall().as_millis() < renewal_ms(&issued),
            "the new certificate is already due for renewal; check this machine's clock"
        );
        Ok(issued)
    }

    /// Returns the ACME account that all balancers share, registering it if there is none yet.
    async fn account(&self, state: &State) -> Result<Account> {
        let (client, name) = (self.authority.client()?, self.authority.account_name());
        if let Some(Confidential(stored)) = state.accounts.get(&name) {
            // Discard the parser's error, because it could contain the account's private key.
            let stored =
                serde_json::from_str(stored).ok().context("the stored account is malformed")?;
            return Ok(client.from_credentials(stored).await?);
        }
        let contact = self.authority.contact.as_deref();
        let new = NewAccount {
            contact: contact.as_slice(),
            terms_of_service_agreed: true,
            only_return_existing: false,
        };
        let (account, credentials) =
            client.create(&new, self.authority.directory.clone(), None).await?;
        let record = Record::Account(Confidential(serde_json::to_string(&credentials)?));
        // Another load balancer may have stored its own ACME account first. Even then, the account that we just created
        // is valid for the current certificate order.
        self.store.swap(state, &name, record).await?;
        Ok(account)
    }

    /// Shares the challenge with all balancers, and waits for the CA to validate it.
    async fn prove(
        &self,
        host: &str,
        order: &mut instant_acme::Order,
        mut lease: Order,
    ) -> Result<()> {
        let (record, mut presented) = (record_for(host), None);
        let mut authorizations = order.authorizations();
        while let Some(authorization) = authorizations.next().await {
            let mut authorization = authorization?;
            if authorization.status == AuthorizationStatus::Valid {
                continue;
            }
            let kind = if record.is_some() { ChallengeType::Dns01 } else { ChallengeType::Http01 };
            let challenge = authorization.challenge(kind.clone());
            let mut challenge =
                challenge.with_context(|| format!("the authority offers no challenge {kind:?}"))?;
            let (key, answer) = match &record {
                Some(name) => (name.clone(), challenge.key_authorization().dns_value()),
                None => {
                    (challenge.token.clone(), challenge.key_authorization().as_str().to_owned())
                }
            };
            lease.challenges.insert(key, answer.clone());
            self.store.overwrite(names::of_order(host), Some(Record::Order(lease.clone()))).await?;
            if let Some(name) = &record {
                self.publisher.present(name, &answer).await?;
                presented = Some((name, answer));
            }
            challenge.set_ready().await?;
        }
        let verdict = order.poll_ready(&POLLING).await;
        if let Some((name, value)) = presented
            && let Err(error) = self.publisher.clean_up(name, &value).await
        {
            warn!("cannot remove the record {name}: {error:#}");
        }
        if matches!(verdict, Ok(OrderStatus::Ready)) {
            return Ok(());
        }
        // A failed ACME order often has only the status "invalid", with no reason. Look for the reason in the order's
        // challenges.
        let mut authorizations = order.authorizations();
        while let Some(authorization) = authorizations.next().await {
            let mut authorization = authorization?;
            let challenges = &authorization.refresh().await?.challenges;
            if let Some(problem) = challenges.iter().find_map(|challenge| challenge.error.as_ref())
            {
                let condition = match &record {
                    Some(name) => self.publisher.condition(name),
                    None => format!("port 80 of `{host}` must be routed to a load balancer"),
                };
                bail!("validation failed; {condition}: {problem}");
            }
        }
        verdict?;
        bail!("the certificate authority rejected the order without giving a reason")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn acme_is_off_without_a_directory() {
        assert!(Authority::of(&Config::default()).unwrap().is_none());
    }

    #[test]
    fn errors_for_invalid_flags_name_the_flag() {
        for (directory, email, expected) in [
            (None, "ops@shop.test", "need --acme_directory"),
            (Some("http://ca.test/dir"), "ops@shop.test", "https://"),
            (Some("https://ca.test/dir"), "ops", "--acme_email"),
            (Some("https://ca.test/dir"), "ops@shop.test", "/nowhere/ca.pem as --acme_ca_file"),
        ] {
            let config = Config {
                acme_directory: directory.map(str::to_owned),
                acme_email: Some(email.to_owned()),
                acme_ca_file: Some("/nowhere/ca.pem".into()),
                ..Config::default()
            };
            let error = Authority::of(&config).unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
        }
    }
}
