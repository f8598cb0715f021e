//! `ekiden local --tls`: creates a certificate authority in the data folder, and a certificate for each node.

use std::path::PathBuf;

use host::clock::Clock;
use net::tls::authority::{Authority, Holder, YEAR};
use net::tls::{self, Role, Settings};

use super::data::DataFolder;
use super::node::{Kind, Plan};

/// Name of the client certificate that this process and the user's CLI commands use.
const ADMIN: &str = "admin";

/// Issues or renews all certificates, and turns TLS on for this process.
pub(super) fn prepare(plans: &[Plan], data: &DataFolder) -> anyhow::Result<()> {
    let authority = Authority::open(&directory(data), Clock.wall())?;
    for holder in plans.iter().map(holder).chain([Holder::client(ADMIN)]) {
        authority.issue(&holder, Clock.wall(), YEAR)?;
    }
    tls::install(Settings::of_folder(Role::Client, &admin_folder(data)))
}

/// The `--ssl_dir` of a node.
pub(super) fn folder(plan: &Plan, data: &DataFolder) -> PathBuf {
    holder(plan).folder(&directory(data))
}

/// The `--ssl_dir` for the user's CLI commands.
pub(super) fn admin_folder(data: &DataFolder) -> PathBuf {
    Holder::client(ADMIN).folder(&directory(data))
}

/// The certificate of the authority.
pub(super) fn authority(data: &DataFolder) -> PathBuf {
    directory(data).join("ca.pem")
}

fn directory(data: &DataFolder) -> PathBuf {
    data.path().join("tls")
}

fn holder(plan: &Plan) -> Holder {
    match plan.kind {
        Kind::Master => Holder::machine(Role::Master, plan.address.into()),
        Kind::Agent => Holder::machine(Role::Agent, plan.address.into()),
        Kind::Balancer { .. } | Kind::NameServer { .. } => Holder::client(&plan.name),
    }
}
