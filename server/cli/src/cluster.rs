//! The cluster that a command is for: its addresses, whom to trust there, and the credentials.
//!
//! Invariant: a context's token goes only to that context's addresses, and the `operator_token` only to the masters in
//! this machine's settings.

mod choice;
pub(crate) mod contexts;
pub(crate) mod credentials;
mod machine;
mod place;

use std::net::ToSocketAddrs as _;

use anyhow::{Context as _, Result, ensure};
use host::address::{MasterAddress, PEER_PORT, Server};
use web::auth::Login;
use wire::members::Member;

pub(crate) use self::choice::Prefer;
use self::choice::{Choice, Named};
use self::contexts::Contexts;
use self::machine::Machine;
pub(crate) use self::machine::OwnMaster;
pub(crate) use self::place::Place;
use crate::Client;
use crate::flags::Target;

#[derive(Debug)]
pub(crate) struct Cluster {
    pub(crate) place: Place,
    pub(crate) login: Login,
    /// The name of the context that it comes from.
    pub(crate) context: Option<String>,
}

impl Target {
    /// A client for port 5050 of the cluster, with the credentials that belong to it.
    pub fn client(self) -> Result<Client> {
        Ok(self.cluster(Prefer::Settings, None)?.masters())
    }

    /// The masters to ask. Also turns TLS on, if the flags call for it.
    pub fn masters(self) -> Result<MasterAddress> {
        let place = self.choose(Prefer::Settings)?.place;
        MasterAddress::parse(&place.master_addresses().join(",")).map_err(anyhow::Error::msg)
    }

    pub(crate) fn cluster(self, prefer: Prefer, http_port: Option<u16>) -> Result<Cluster> {
        let Choice { mut place, context, token } = self.choose(prefer)?;
        if let Some(port) = http_port {
            ensure!(context.is_none(), "a context has its own port, so --http_port needs --master");
            place.marathon = place::on_port(&place.marathon, port);
        }
        // The file of credentials does not say which cluster it is for, so a context never uses it.
        let given =
            if context.is_some() { credentials::of_variables()? } else { credentials::of_user()? };
        let login = given.or_else(|| Login::token(&token?.0)).unwrap_or_default();
        Ok(Cluster { place, login, context })
    }

    fn choose(self, prefer: Prefer) -> Result<Choice> {
        let named = if let Some(name) = self.context {
            Named::Context(name)
        } else if let Some(masters) = &self.master {
            Named::Place(Place::of_masters(masters))
        } else if let Some(url) = variable("EKIDEN_URL") {
            Named::Place(Place::of_url(&url).context("EKIDEN_URL")?)
        } else if let Some(text) = variable("MESOS_MASTER") {
            let masters = MasterAddress::parse(&text).map_err(anyhow::Error::msg);
            Named::Place(Place::of_masters(&masters.context("MESOS_MASTER")?))
        } else {
            Named::Nothing
        };
        let choice = choice::choose(named, prefer, Contexts::load, Machine::read)?;
        self.tls.install(&choice.place)?;
        Ok(choice)
    }
}

impl Cluster {
    pub(crate) fn masters(&self) -> Client {
        Client::new(self.place.master_addresses(), wire::members::PATH, self.login.clone())
    }

    pub(crate) fn marathon(&self) -> Client {
        Client::new(self.place.marathon_addresses(), "/v2/leader", self.login.clone())
    }

    /// Notes the cluster's masters, so that this command and later ones can do without the one that was named.
    pub(crate) fn learn(&mut self, members: &[Member]) {
        let servers = members.iter().filter_map(|it| Server::parse(&it.address, PEER_PORT).ok());
        let peers: Vec<_> = servers.map(|it| it.host).collect();
        if peers.is_empty() || peers == self.place.peers || !self.reaches(&peers) {
            return;
        }
        self.place.peers = peers;
        let Some(name) = &self.context else { return };
        // A read-only home must not fail a command that has all it needs.
        let _ = Contexts::change(|all| {
            let same =
                all.contexts.get_mut(name).filter(|it| it.place.marathon == self.place.marathon);
            same.context("the context has been replaced")?
                .place
                .peers
                .clone_from(&self.place.peers);
            Ok(())
        });
    }

    /// Behind a tunnel, the masters' own addresses may be other machines here. Only a certificate would tell.
    fn reaches(&self, peers: &[String]) -> bool {
        let known = self.place.marathon_addresses();
        let known = known.iter().flat_map(|it| it.to_socket_addrs().into_iter().flatten());
        self.place.authority.is_some()
            || known.map(|it| it.ip()).any(|ip| {
                let resolved =
                    peers.iter().filter_map(|it| (it.as_str(), 0).to_socket_addrs().ok());
                resolved.flatten().any(|it| it.ip() == ip)
            })
    }
}

/// A variable of the environment, unless it is empty.
pub(crate) fn variable(name: &str) -> Option<String> {
    std::env::var(name).ok().filter(|value| !value.is_empty())
}
