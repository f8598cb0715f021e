//! Leads the agents through the stages of encryption, and keeps their keys in the map.
//!
//! **Invariant:** the stage changes only when every agent that could notice has reported the present one. So no two of them
//! are ever more than one stage apart.

use std::net::IpAddr;

use imbl::OrdMap;
use model::AgentId;
use overlay::Entry;
use overlay::encryption::{PublicKey, Stage, Tunnel};
use overlay::messages::Notice;

use super::Network;
use super::agents::Peer;
use crate::records::{Key, Path};
use crate::{Apps, Context, Encryption, Event};

pub(super) const TOO_OLD: &str =
    "this agent is too old to follow the network of these masters; upgrade it";
const SILENT: &str = "it does not report; start or upgrade it, or remove its machine";
const BEHIND: &str = "it has not taken the last step yet";
const UNPROVEN: &str = "it has not shaken hands with all other agents yet";

impl Network {
    /// Begins the way to WireGuard, or back.
    pub fn encrypt(&mut self, cx: &mut Context, is_wanted: bool, apps: &dyn Apps) {
        self.set_encryption(cx, Encryption { is_wanted, ..self.snapshot.encryption });
        self.are_invitations_stale = true;
        if self.is_founded || self.serves_balancers() {
            self.publish(cx, apps);
        } else {
            self.advance_encryption(cx);
        }
    }

    /// Notes where a balancer is, or that it has gone.
    pub fn balancer_at(&mut self, cx: &mut Context, name: &str, address: Option<IpAddr>) {
        let all = &mut self.snapshot.balancers;
        if all.get(name).copied() != address {
            all.remove(name);
            all.extend(address.map(|it| (name.to_owned(), it)));
            self.agents_changed(cx);
        }
    }

    /// Notes that [`Apps::agents`] may have changed.
    pub fn agents_changed(&mut self, cx: &mut Context) {
        if self.serves_balancers()
            || self.has_containers_to_reach()
            || !self.snapshot.invited.is_empty()
        {
            self.are_invitations_stale = true;
            self.publish_soon(cx);
        }
    }

    /// A balancer may be sent to any agent, so all of them have to be on an encrypted network.
    fn serves_balancers(&self) -> bool {
        self.snapshot.encryption != Encryption::default() && !self.snapshot.balancers.is_empty()
    }

    /// A domain can lead to a container without a host port, so the agents beside the balancers have to be on any network.
    pub(super) fn has_containers_to_reach(&self) -> bool {
        !self.snapshot.balancers.is_empty() && !self.feed.map().services().is_empty()
    }

    /// Takes agents off the network at once, so that no other accepts their packets any more.
    pub fn expel(&mut self, cx: &mut Context, agents: &[AgentId]) {
        for agent in Vec::from_iter(agents.iter().filter(|it| self.agents.contains_key(*it))) {
            self.dismiss_peer(cx, agent);
            self.set_condition(cx, agent, None);
            self.publish_soon(cx);
        }
    }

    pub(super) fn review_invitations(&mut self, cx: &mut Context, apps: &dyn Apps) {
        if !std::mem::take(&mut self.are_invitations_stale) {
            return;
        }
        let mut invited = OrdMap::new();
        if self.serves_balancers() {
            invited.extend(apps.agents().into_iter().filter(|(_, it)| !it.is_loopback()));
        } else if self.has_containers_to_reach() {
            let is_beside =
                |address: &IpAddr| self.snapshot.balancers.values().any(|it| it == address);
            invited.extend(
                apps.agents().into_iter().filter(|(_, it)| !it.is_loopback() && is_beside(it)),
            );
        }
        for agent in
            Vec::from_iter(invited.keys().filter(|it| self.feed.map().subnet_of(it).is_none()))
        {
            cx.send(agent, Notice::Invite);
        }
        if invited != self.snapshot.invited {
            self.snapshot.invited = invited;
            cx.emit(Event::Reroute);
        }
    }

    pub(super) fn alias_reported(&mut self, cx: &mut Context, agent: &AgentId, has_alias: bool) {
        let unaliased = &mut self.snapshot.unaliased;
        let is_news = if has_alias {
            unaliased.remove(agent).is_some()
        } else {
            unaliased.insert(agent.clone()).is_none()
        };
        if is_news && self.snapshot.encryption.stage.encrypts() {
            cx.emit(Event::Reroute);
        }
    }

    /// An agent says what it has made of the stage; `None` if it does not follow the map.
    pub(super) fn tunnel_reported(
        &mut self,
        cx: &mut Context,
        agent: &AgentId,
        tunnel: Option<Tunnel>,
    ) {
        let Encryption { is_wanted, stage } = self.snapshot.encryption;
        let is_member = self.feed.map().subnet_of(agent).is_some();
        let key = tunnel.as_ref().and_then(|it| it.key.clone());
        if let Some(key) = key.filter(|it| is_member && stage != Stage::Plain && self.feed.map().key_of(agent) != Some(it))
            // WireGuard would give the first holder's subnet to the second.
            && self.agents.values().all(|it| it.key.as_ref() != Some(&key))
        {
            self.set_key(cx, agent, Some(key));
            self.publish_soon(cx);
        }
        self.peer(cx, agent).tunnel = tunnel;
        if stage.towards(is_wanted).is_some() {
            self.publish_soon(cx);
        }
    }

    pub(super) fn set_key(&mut self, cx: &mut Context, agent: &AgentId, key: Option<PublicKey>) {
        if self.peer(cx, agent).key != key {
            cx.persist(Path::Key(agent.clone()).write(key.clone().map(|key| Key { key })));
            self.feed.set(Entry::PublicKey(agent.clone(), key.clone()));
            self.peer(cx, agent).key = key;
        }
    }

    pub(super) fn advance_encryption(&mut self, cx: &mut Context) {
        self.snapshot.awaited = OrdMap::new();
        while let Encryption { is_wanted, stage } = self.snapshot.encryption
            && let Some(next) = stage.towards(is_wanted)
        {
            self.snapshot.awaited = self.awaited(stage, next);
            if !self.snapshot.awaited.is_empty() {
                return;
            }
            tracing::info!(
                "the encryption of the cluster's network goes from {stage:?} to {next:?}"
            );
            self.set_encryption(cx, Encryption { is_wanted, stage: next });
            cx.emit(Event::Reroute);
            for agent in
                Vec::from_iter(self.agents.keys().filter(|_| next == Stage::Plain).cloned())
            {
                self.set_key(cx, &agent, None);
            }
        }
    }

    /// An agent that does not work and has no containers notices nothing. It gets the present stage before its next one.
    fn awaited(&self, stage: Stage, next: Stage) -> OrdMap<AgentId, &'static str> {
        let members = self.agents.iter().filter(|(id, _)| self.feed.map().subnet_of(id).is_some());
        let affected =
            members.filter(|(_, it)| !it.is_mute || it.has_containers()).map(|(id, _)| id);
        let invited = self.snapshot.invited.keys().filter(|_| next > stage);
        let reason = |id: &AgentId| match self.agents.get(id) {
            Some(Peer { tunnel, .. }) if self.snapshot.conditions.contains_key(id) => {
                match tunnel {
                    None => Some(TOO_OLD),
                    Some(it) if it.stage != Some(stage) => Some(BEHIND),
                    Some(it) => (stage == Stage::Preparing && next > stage && !it.is_proven)
                        .then_some(UNPROVEN),
                }
            }
            Some(_) | None => Some(SILENT),
        };
        affected.chain(invited).filter_map(|id| Some((id.clone(), reason(id)?))).collect()
    }
}
