//! Encodes the few requests that the benchmark sends, independently of the server's codec.

const CREATE: i32 = 1;
const GET_DATA: i32 = 4;
const SET_DATA: i32 = 5;
const GET_CHILDREN: i32 = 8;
const PING: i32 = 11;
const CHECK: i32 = 13;
const MULTI: i32 = 14;

const PING_XID: i32 = -2;
const ANY_VERSION: i32 = -1;
const ALL_PERMISSIONS: i32 = 31;
const VALUE: [u8; 100] = [b'v'; 100];

/// The flags of a create request.
#[derive(Debug, Clone, Copy)]
pub(super) enum Mode {
    Persistent = 0,
    Sequential = 2,
}

/// Builds a handshake that asks for a new session. In such a request, the last zxid, the session id and the password
/// are all zero.
pub(super) fn handshake(timeout_ms: i32) -> Vec<u8> {
    Packet::default().int(0).long(0).int(timeout_ms).long(0).buffer([0; 16]).flag(false).framed()
}

pub(super) fn ping() -> Vec<u8> {
    Packet::default().int(PING_XID).int(PING).framed()
}

pub(super) fn create(path: &str, mode: Mode) -> Vec<u8> {
    let node = Packet::request(CREATE).buffer(path).buffer(VALUE);
    node.int(1).int(ALL_PERMISSIONS).buffer("world").buffer("anyone").int(mode as i32).framed()
}

pub(super) fn get(path: &str) -> Vec<u8> {
    Packet::request(GET_DATA).buffer(path).flag(false).framed()
}

pub(super) fn get_and_watch(path: &str) -> Vec<u8> {
    Packet::request(GET_DATA).buffer(path).flag(true).framed()
}

pub(super) fn set(path: &str) -> Vec<u8> {
    Packet::request(SET_DATA).buffer(path).buffer(VALUE).int(ANY_VERSION).framed()
}

pub(super) fn children(path: &str) -> Vec<u8> {
    Packet::request(GET_CHILDREN).buffer(path).flag(false).framed()
}

/// Builds a multi request that checks that one node exists and sets the data of two others.
pub(super) fn multi(checked: &str, changed: [&str; 2]) -> Vec<u8> {
    let mut packet = Packet::request(MULTI).step(CHECK).buffer(checked).int(ANY_VERSION);
    for path in changed {
        packet = packet.step(SET_DATA).buffer(path).buffer(VALUE).int(ANY_VERSION);
    }
    packet.int(-1).flag(true).int(-1).framed()
}

#[derive(Default)]
struct Packet(Vec<u8>);

impl Packet {
    /// Starts a request with xid 0, which the generator overwrites.
    fn request(opcode: i32) -> Self {
        Self::default().int(0).int(opcode)
    }

    /// Starts an operation within a multi.
    fn step(self, opcode: i32) -> Self {
        self.int(opcode).flag(false).int(-1)
    }

    fn int(self, value: i32) -> Self {
        self.raw(&value.to_be_bytes())
    }

    fn long(self, value: i64) -> Self {
        self.raw(&value.to_be_bytes())
    }

    fn flag(self, value: bool) -> Self {
        self.raw(&[u8::from(value)])
    }

    fn buffer(self, bytes: impl AsRef<[u8]>) -> Self {
        let bytes = bytes.as_ref();
        self.int(i32::try_from(bytes.len()).expect("our packets are short")).raw(bytes)
    }

    fn raw(mut self, bytes: &[u8]) -> Self {
        self.0.extend_from_slice(bytes);
        self
    }

    fn framed(self) -> Vec<u8> {
        Self::default().buffer(self.0).0
    }
}
