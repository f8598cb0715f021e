//! TLS certificates for virtual hosts, under `/ekiden/v1` on port 8080.
//!
//! Users see only [`List`]. Load balancers read [`State`] and send [`Write`]. `State` and `Write` contain private keys,
//! so they are always encrypted and wrapped in [`Sealed`].

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

/// `GET` on this path returns [`List`]. The subpath `/NAME` supports `GET`, `DELETE` and `PUT`. The body of a `PUT` is
/// PEM text.
pub const PATH: &str = "/ekiden/v1/certificates";
/// `GET` on this path returns an encrypted [`State`]. If the request has `?known=TAG` and `TAG` is still the store's
/// current version tag, the response is 204 instead. `POST` takes an encrypted [`Write`].
pub const STORE_PATH: &str = "/ekiden/v1/certificate_store";

/// All certificates, including those whose ACME order is still pending.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct List {
    /// Sorted by name.
    pub certificates: Vec<Summary>,
}

/// A certificate's public metadata. Times are in RFC 3339.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Summary {
    /// The certificate's name. In the certificate's URL, the name comes after [`PATH`].
    pub name: String,
    /// Where the certificate came from.
    pub source: Source,
    /// The host names that it covers.
    pub hosts: Vec<String>,
    /// When the certificate expires; `None` until it has been issued.
    pub expires_at: Option<String>,
    /// Why the last ACME order failed, or why the certificate cannot be read.
    pub last_error: Option<String>,
    /// The earliest time of the next ACME order.
    pub next_order_at: Option<String>,
}

/// Where a certificate came from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Source {
    /// Uploaded by a user with `PUT`.
    Upload,
    /// Read from a file listed in a load balancer's `--ssl_certs`.
    File,
    /// Issued by an ACME certificate authority.
    Acme,
}

/// A message that is encrypted and authenticated with the cluster secret.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Sealed {
    /// The encrypted message, encoded as Base64.
    pub sealed: String,
}

/// Text that contains a private key. It is redacted in `Debug` output.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Confidential(pub String);

impl fmt::Debug for Confidential {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Confidential(…)")
    }
}

/// A certificate with its chain and key.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Certificate {
    /// The host names that the certificate covers, sorted and in lower case. Never empty.
    pub hosts: Vec<String>,
    /// Start of the certificate's validity period, in milliseconds since 1970.
    pub not_before_ms: i64,
    /// End of its validity, in milliseconds since 1970.
    pub not_after_ms: i64,
    /// PEM text containing the certificate, its issuer chain and the private key, in that order.
    pub pem: Confidential,
}

/// The state of the ACME certificate order for one host.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Order {
    /// No load balancer may start an ACME order before this time. Either a load balancer holds the lease for this
    /// order, or the order is backing off after a failure.
    pub blocked_until_ms: i64,
    /// Consecutive failures.
    pub failures: u32,
    /// Why the last attempt failed.
    pub error: Option<String>,
    /// Responses to the pending HTTP-01 challenges, keyed by token.
    pub challenges: BTreeMap<String, String>,
}

/// A record in the certificate store. Records are persisted, so existing variants must not change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Record {
    /// A certificate.
    Certificate(Certificate),
    /// The state of the ACME certificate order for one host.
    Order(Order),
    /// The credentials of an ACME account, as JSON.
    Account(Confidential),
}

/// The contents of the certificate store, shared by all load balancers. All maps are keyed by record name.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct State {
    /// A version tag, like an `ETag`, that changes whenever any other field changes.
    pub tag: String,
    /// The revision of every record, including records that cannot be read.
    pub revisions: BTreeMap<String, u64>,
    /// The certificates.
    pub certificates: BTreeMap<String, Certificate>,
    /// The ACME orders.
    pub orders: BTreeMap<String, Order>,
    /// The ACME accounts.
    pub accounts: BTreeMap<String, Confidential>,
    /// The authority of the balancers that have none in their flags.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub authority: Option<crate::domains::Authority>,
}

/// A request to set or delete one record.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Write {
    /// The name of the record.
    pub name: String,
    /// The new value; `None` deletes the record.
    pub record: Option<Record>,
    /// The write fails with 409 unless this condition holds.
    pub condition: Condition,
}

/// The precondition of a [`Write`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Condition {
    /// No precondition.
    Any,
    /// The record must not exist.
    Absent,
    /// The record must be at this revision.
    Revision(u64),
}
