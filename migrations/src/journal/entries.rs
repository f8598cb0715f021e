//! The records of an agent's journal.

use std::collections::BTreeMap;
use std::net::{IpAddr, Ipv4Addr};

use bytes::Bytes;

use crate::earlier::Time;
use crate::hosted::{Ranges, Service, Stage};

earlier! {
    pub(super) struct Record { entry: Entry }
    enum Entry {
        Admitted { agent: String },
        Follows { epoch: u64 },
        Framework { info: Bytes },
        Taken { framework: String, launch_id: String, info: Bytes, container: String },
        Updated { framework: String, task: String, status: Bytes },
        Acknowledged { framework: String, task: String, uuid: Vec<u8> },
        KillOrdered { framework: String, task: String, grace_ms: u64 },
        FrameworkEnded { framework: String },
        Left,
        Booted { boot: String },
        OutOfTime { framework: String, task: String },
        Generation { generation: u64 },
        ExecutorTaken { framework: String, launch_id: String, info: Bytes, container: String },
        TaskQueued { name: Name, launch_id: String, info: Bytes },
        ExecutorStarted { name: Name },
        KillForwarded { framework: String, task: String, grace_ms: Option<u64> },
        ExecutorEnding { name: Name, ending: Ending },
        ExecutorEnded { name: Name, end: End },
        Converted(Change),
        OperationAcknowledged { uuid: Vec<u8> },
        FolderDeleted { folder: Folder },
        Mounts { name: Name, folders: Vec<Folder> },
        Leased { folder: Folder, is_leased: bool },
        DefaultTaken { framework: String, launch_id: String, info: Bytes, container: String, has_holder: bool },
        MembersTaken { framework: String, launch_id: String, parent: Parent, members: Vec<(Bytes, String)> },
        Sentenced { name: Name, sentence: Sentence },
        GpusAssigned { name: Name, gpus: Vec<u32> },
        NetworkKeeper(Option<String>),
        NetworkUpdated(Update),
        Attached(Tenant),
    }
    struct Name { kind: Kind, text: String }
    enum Kind { Docker, Process }
    enum Ending { Shutdown, NotRegistered, NotReregistered }
    struct End { at: Time, failed_to_launch: bool, wait_status: Option<i32> }
    struct Change {
        removed: Vec<Bytes>, added: Vec<Bytes>, created: Vec<Folder>, destroyed: Vec<(Folder, Time)>,
        operation: Option<Bytes>,
    }
    struct Folder { role: String, id: String, root: Option<String>, name: String }
    struct Parent { name: Name, id: String, container: String, is_hidden: bool }
    struct Sentence { reason: String, is_failure: bool }
    struct Tenant { name: Name, address: Ipv4Addr, app: String }

    struct Update { from: Option<Position>, to: Position, ranges: Ranges, entries: Vec<OfMap>, is_last: bool }
    struct Position { feed: u64, revision: u64, began: u64, digest: Option<u64> }
    enum OfMap {
        Machine(String, Option<Machine>),
        Service(Service, Option<Ipv4Addr>),
        Endpoint(String, String, Option<Endpoint>),
        Member(String, Option<Member>),
        Names(String, String, Vec<String>),
        Isolation(bool),
        Stage(Stage),
        PublicKey(String, Option<String>),
    }
    struct Machine { address: IpAddr, subnet: Option<String>, is_mute: bool }
    struct Endpoint { agent: String, is_attached: bool, address: Option<Ipv4Addr>, weight: u16, forwards: Vec<Forward> }
    struct Forward { vip: Vip, transport: Transport, port: u16 }
    struct Vip { host: VipHost, port: u16 }
    enum VipHost { Name(String), Address(Ipv4Addr) }
    enum Transport { Tcp, Udp }
    struct Member {
        zones: BTreeMap<String, Seat>, names: Vec<String>, links: BTreeMap<String, String>, has_resolvers: bool,
    }
    struct Seat { aliases: Vec<String>, is_internal: bool }
}
