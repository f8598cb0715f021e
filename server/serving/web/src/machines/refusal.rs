//! Why a token was not made, or a machine not admitted.

use std::net::IpAddr;
use std::path::PathBuf;

use http::StatusCode;
use model::Timestamp;

use super::records::{MAX_MACHINES, MAX_TOKENS};
use crate::ApiError;

#[derive(Debug, thiserror::Error)]
pub(super) enum Refusal {
    #[error(
        "the token is not one of this cluster's; check the host, and copy the whole line again"
    )]
    Foreign,
    #[error("the token expired at {0}; run `ekiden token create` on a master for a new one")]
    Expired(Timestamp),
    #[error(
        "the token has been revoked, or expired long ago; run `ekiden token create` on a master for a new one"
    )]
    Revoked,
    #[error(
        "a token for agents cannot make a master; leave out --master, or run `ekiden token create --for master` on a master"
    )]
    NotForMasters,
    #[error(
        "two masters have joined with this token already; run `ekiden token create --for master` on a master"
    )]
    UsedUp,
    #[error(
        "{address} is in use in this cluster, and the request came from {from}; correct --ip, or first run `ekiden machine remove {address}` on a master"
    )]
    AddressTaken { address: IpAddr, from: IpAddr },
    #[error("the request has the key of a node that was removed; run `ekiden join` again")]
    RevokedKey,
    #[error(
        "the master {master} cannot connect to port {port} of {address}; open that port in the firewall"
    )]
    PortClosed { master: String, address: IpAddr, port: u16 },
    #[error(
        "this master listens only on loopback, so no machine could join; start it with --hostname or --ip"
    )]
    OnLoopback,
    #[error(
        "this cluster has its certificates from another authority, so it cannot issue any; set machines up by hand, or change to `ekiden ca` and --ssl_dir"
    )]
    OtherAuthority,
    #[error(
        "the master {0} cannot issue certificates; copy `ca-key.pem` from the folder of `ekiden ca` into {1}, and likewise on every master"
    )]
    NoAuthorityKey(String, PathBuf),
    #[error("this cluster has no TLS, so it issues no certificates")]
    NoTls,
    #[error("there are {MAX_TOKENS} tokens already; revoke one with `ekiden token revoke`")]
    TooManyTokens,
    #[error("there are {MAX_MACHINES} machines already; remove one with `ekiden machine remove`")]
    TooManyMachines,
    #[error("there is no token with that id; `ekiden token list` shows them")]
    NoToken,
    #[error("no machine has joined at {0}; `ekiden machine list` shows them")]
    NoMachine(IpAddr),
    #[error("{0}")]
    Invalid(String),
    #[error("{0:#}")]
    Authority(#[from] anyhow::Error),
}

impl From<Refusal> for ApiError {
    fn from(refusal: Refusal) -> Self {
        use Refusal::*;
        let status = match refusal {
            Foreign | Expired(_) | Revoked | NotForMasters | UsedUp | RevokedKey => {
                StatusCode::FORBIDDEN
            }
            AddressTaken { .. }
            | PortClosed { .. }
            | OnLoopback
            | OtherAuthority
            | NoAuthorityKey(..)
            | NoTls
            | TooManyTokens
            | TooManyMachines => StatusCode::CONFLICT,
            NoToken | NoMachine(_) => StatusCode::NOT_FOUND,
            Invalid(_) => StatusCode::UNPROCESSABLE_ENTITY,
            Authority(_) => StatusCode::INTERNAL_SERVER_ERROR,
        };
        Self::new(status, refusal)
    }
}
