//! Generates valid requests and corrupts them.

use crate::jute::opcode;
use crate::sessions::tests::cluster::SUPER;
use crate::sessions::tests::packets::*;

const USUAL_PATHS: [&str; 5] = ["/a", "/b", "/a/a", "/a/ä", "/a/a/a"];
const ODD_PATHS: [&str; 9] = [
    "",
    "/",
    "/a/",
    "/mesos",
    "/mesos/json.info_0000000000",
    "/marathon/leader-curator/",
    "/zookeeper/config",
    "/zookeeper/quota/a",
    "/zookeeper/quota/a/zookeeper_stats",
];
const ACLS: [&[Grant<'_>]; 5] = [
    OPEN,
    OPEN,
    &[(31, "auth", "")],
    &[(31, "ip", "192.0.2.0/24"), (1, "ip", "fd00::/8")],
    &[(17, "world", "anyone"), (31, "digest", "bob:hash")],
];

/// A SplitMix64 random number generator. It is implemented here so that a library upgrade cannot change the numbers
/// that a seed produces.
pub(crate) struct Random(pub(super) u64);

impl Random {
    pub(super) fn below(&mut self, limit: usize) -> usize {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mixed = (self.0 ^ (self.0 >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        usize::try_from((mixed ^ (mixed >> 31)) % limit as u64).unwrap()
    }

    pub(super) fn one_in(&mut self, count: usize) -> bool {
        self.below(count) == 0
    }

    pub(super) fn pick<T: Copy>(&mut self, items: &[T]) -> T {
        items[self.below(items.len())]
    }

    fn path(&mut self) -> &'static str {
        if self.one_in(4) { self.pick(&ODD_PATHS) } else { self.pick(&USUAL_PATHS) }
    }

    /// A write that can be a step of a multi.
    pub(crate) fn write(&mut self) -> Request {
        let (path, data) = (self.path(), vec![b'x'; self.pick(&[0, 3, 100])]);
        match self.below(9) {
            0..3 => Request {
                code: self.pick(&[opcode::CREATE, opcode::CREATE2]),
                ..create_with(
                    path,
                    self.pick(&[None, Some(&*data)]),
                    self.pick(&ACLS),
                    self.pick(&[0, 0, 0, 0, 1, 1, 2, 3]),
                )
            },
            3 => create_container(path),
            4 => create_ttl(path, self.pick(&[1, 20])),
            5 => set(path, &data),
            6 => check(path),
            _ => delete(path),
        }
    }

    /// Any request that leaves the session open.
    pub(crate) fn request(&mut self) -> Request {
        use opcode::*;
        let path = self.path();
        match self.below(18) {
            0..3 => watch(self.pick(&[EXISTS, GET_DATA, GET_CHILDREN, GET_CHILDREN2]), path),
            3 => Request::at(
                self.pick(&[GET_ACL, SYNC, GET_EPHEMERALS, GET_ALL_CHILDREN_NUMBER]),
                path,
            ),
            4 => Request::new(self.pick(&[PING, WHO_AM_I, SASL, RECONFIG])),
            5 => Request::at(ADD_WATCH, path).and(|it| it.count(self.below(2))),
            6 => Request::at(self.pick(&[CHECK_WATCHES, REMOVE_WATCHES]), path)
                .and(|it| it.count(1 + self.below(5))),
            7 => set_watches(SET_WATCHES, 0, &[&[path], &[self.path()], &[self.path()]]),
            8 => set_watches(
                SET_WATCHES2,
                2 << 32,
                &[&[path], &[], &[path], &[self.path()], &[self.path()]],
            ),
            9 => log_in(self.pick(&["ann:pw", SUPER])),
            10 => set_acl(path, self.pick(&ACLS)),
            11 => multi_read(&[get(path), watch(GET_CHILDREN, self.path())]),
            12 | 13 => multi(&(0..self.below(4)).map(|_| self.write()).collect::<Vec<_>>()),
            _ => self.write(),
        }
    }

    /// Corrupts a request's content, leaving its framing intact.
    pub(super) fn damage_request(&mut self, request: &mut Request) {
        if self.one_in(8) {
            request.code = self.request().code;
        } else {
            self.damage(&mut request.body);
        }
    }

    pub(super) fn damage(&mut self, bytes: &mut Vec<u8>) {
        if bytes.is_empty() {
            bytes.push(0);
        }
        let start = self.below(bytes.len());
        let end = bytes.len().min(start + 1 + self.below(16));
        match self.below(8) {
            0 => bytes.truncate(start),
            1 => drop(bytes.drain(start..end)),
            2 => *bytes = [&bytes[..end], &bytes[start..]].concat(),
            3 => bytes[start] = self.pick(b"\0/.:\xc3\xff"),
            4 | 5 => bytes[start] ^= 1 << self.below(8),
            _ => {
                let number = self.pick(&[0, 1, -1, -2, 0xf_ffff, 0x10_0000, i32::MAX, i32::MIN]);
                bytes[start..]
                    .iter_mut()
                    .zip(number.to_be_bytes())
                    .for_each(|(old, new)| *old = new);
            }
        }
    }
}
