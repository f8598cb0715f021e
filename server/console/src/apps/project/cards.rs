//! Makes cards of the doors, members and volumes of a group.

use console_data::PortAddresses;
use console_data::domains::DomainRow;
use console_data::project::{Card, CardKind, Disk, Door, Graph, Wire, WireKind};
use marathon_core::Snapshot;
use wire::domains::checks::CertificateCheck;
use wire::volumes::Volume;

use super::layout::{Layout, Node, Preference};
use super::lines::Lines;
use super::members::{Defined, Definitions};
use crate::apps::AppsConsole;

/// The heights of a card and of each volume at its foot, as `style/project.css` has them.
const CARD_HEIGHT: u32 = 88;
const DISK_HEIGHT: u32 = 49;
const MAX_DISKS: usize = 4;
/// An app may have thousands of names or ports.
const MAX_DOORS: usize = 8;

impl AppsConsole {
    /// The domains and published ports, each with the place of its app among the members.
    pub(super) fn doors(&self, snapshot: &Snapshot, all: &Definitions<'_>) -> Vec<(usize, Door)> {
        let of_app = |(at, app): (usize, &Defined<'_>)| {
            let ports = self.addresses(snapshot, app.id()).unwrap_or_default().ports;
            let publishes = app.spec().claimed_ports().next().is_some();
            let mut domains = self.domains_of(snapshot, app.id());
            domains.retain(|it| it.alias_of.is_none());
            domains.sort_by(|one, other| one.name.cmp(&other.name));
            domains.dedup_by(|one, other| one.name == other.name);
            let others = ports.iter().filter(|it| it.domains.is_empty());
            let doors = domains.into_iter().map(door_of);
            let doors = doors.chain(others.filter_map(|it| port_of(it, publishes)));
            Vec::from_iter(doors.take(MAX_DOORS).map(|it| (at, it)))
        };
        all.shown().iter().enumerate().flat_map(of_app).collect()
    }
}

fn door_of(DomainRow { name, url, checks, .. }: DomainRow) -> Door {
    // A wildcard has no address to visit.
    let is_secure = matches!(checks.certificate, CertificateCheck::Present { .. });
    let url = url.unwrap_or_else(|| format!("http{}://{name}", if is_secure { "s" } else { "" }));
    Door { domain: Some(name), url, broken: checks.broken() }
}

/// Every port has a service port, but that is a door only if its app `publishes` ports or asks for a balancer.
fn port_of(port: &PortAddresses, publishes: bool) -> Option<Door> {
    let on_machine = port.endpoints.first().filter(|_| port.is_on_machine);
    let url =
        on_machine.or(port.served_ports.first().filter(|_| port.groups.is_some() || publishes));
    url.map(|it| Door { domain: None, url: it.clone(), broken: None })
}

/// The members come first among the cards, so that the ends of `lines` stay what they are.
pub(super) fn graph(
    all: &Definitions<'_>,
    mut lines: Lines,
    doors: Vec<(usize, Door)>,
    volumes: &[Volume],
    offers_door: bool,
) -> Graph {
    let card = |id: &str, kind, disks| Card { id: id.to_owned(), kind, cell: (0, 0), disks };
    let is_of = |volume: &Volume, id: &str| match volume.path {
        Some(_) => volume.mounted_by.iter().any(|it| it == id),
        None => volume.app == id,
    };
    let mut cards =
        Vec::from_iter(all.shown().iter().map(|it| it.id().as_str()).map(|id| {
            card(id, CardKind::Member, disks(volumes.iter().filter(|it| is_of(it, id))))
        }));
    for (app, door) in doors {
        // Labels can give several apps one name.
        let id = door.domain.clone().unwrap_or_else(|| door.url.clone());
        let at = cards.iter().position(|it| it.id == id).unwrap_or(cards.len());
        cards.extend((at == cards.len()).then(|| card(&id, CardKind::Door(door), Vec::new())));
        lines.insert((at, app), WireKind::Requests);
    }
    let has_app = all.0.iter().any(|it| matches!(it, Defined::App(_)));
    cards.extend((offers_door && has_app).then(|| card("", CardKind::NewDoor, Vec::new())));
    for volume in volumes.iter().filter(|it| !all.ids().any(|id| is_of(it, id.as_str()))) {
        let id = format!("volume:{}", volume.path.as_ref().unwrap_or(&volume.id));
        cards.push(card(&id, CardKind::Volume, disks([volume].into_iter())));
    }
    let node = |(at, card): (usize, &Card)| Node {
        column: match (&card.kind, all.shown().get(at)) {
            (CardKind::Door(_) | CardKind::NewDoor, _) => Preference::First,
            (_, Some(Defined::Job(_))) => Preference::Right,
            _ => Preference::Left,
        },
        height: CARD_HEIGHT + DISK_HEIGHT * crate::apps::rows::count(card.disks.len()),
    };
    let nodes = Vec::from_iter(cards.iter().enumerate().map(node));
    let layout = Layout::of(&nodes, &Vec::from_iter(lines.keys().copied()));
    let wire = |((from, to), kind): ((usize, usize), WireKind)| {
        let (line, tip) = layout.wire((from, to));
        Wire { from: cards[from].id.clone(), to: cards[to].id.clone(), kind, line, tip }
    };
    let wires = lines.into_iter().map(wire).collect();
    cards.iter_mut().zip(&layout.cells).for_each(|(card, cell)| card.cell = *cell);
    cards.sort_by_key(|it| it.cell);
    Graph { cards, wires, columns: layout.columns, rows: layout.rows }
}

/// Of the volumes that several instances have under one name, that with the oldest snapshot stands for all.
fn disks<'a>(volumes: impl Iterator<Item = &'a Volume>) -> Vec<Disk> {
    let mut all = Vec::from_iter(volumes.map(|it| Disk {
        name: it.name.clone(),
        id: it.id.clone(),
        size: it.size,
        used: it.used,
        snapshot_ms: it.copies.latest.as_ref().map(|it| it.id.cast_unsigned()),
        is_overdue: it.copies.is_overdue,
    }));
    all.sort_by(|one, other| (&one.name, one.snapshot_ms).cmp(&(&other.name, other.snapshot_ms)));
    all.dedup_by(|one, other| one.name == other.name);
    all.truncate(MAX_DISKS);
    all
}
