//! The switch to WireGuard with the kernel's own module, which the test machine may lack. The test boots Debian's kernel in
//! an emulated machine, and runs itself there.

use std::io::{Read as _, Write as _};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::os::fd::AsFd as _;
use std::process::Command;
use std::time::Duration;
use std::{env, fs, thread};

use fixtures::emulator::Machine as Emulated;
use model::AgentId;
use overlay::{Entry, Machine, Map};
use rustix::thread::{LinkNameSpaceType, move_into_link_name_space};
use tempfile::TempDir;

use super::*;
use crate::network::wiring::look;

const INIT: &str = "for module in /modules/*; do insmod $module; done
export PATH=/usr/local/bin:/bin EKIDEN_IS_EMULATED=1
ln -s /proc/self/fd/0 /dev/stdin
/it --nocapture tunnels::heavy::";

/// Two namespaces on one wire, with the strict filter that many distributions set.
const WIRE: &str = "ip netns add m1; ip netns add m2
ip link add eth0 netns m1 type veth peer name eth0 netns m2
for n in 1 2; do
    ip netns exec m$n sysctl -qw net.ipv4.conf.all.rp_filter=1
    ip -n m$n address add 192.0.2.$n/24 dev eth0; ip -n m$n link set eth0 up; ip -n m$n link set lo up
done";

#[test]
fn the_kernels_wireguard_takes_over_an_open_connection_and_the_wire_shows_no_more_of_it() {
    if env::var_os("EKIDEN_IS_EMULATED").is_some() {
        return switch();
    }
    let mut machine = Emulated::with_modules();
    for program in ["/usr/sbin/ip", "/usr/sbin/bridge", "/usr/bin/wg", "/usr/bin/tcpdump"] {
        machine.add_program(program.as_ref());
    }
    let console = machine.run(INIT);
    assert!(console.contains("1 passed") && console.contains("ended with 0"), "{console}");
}

/// An agent, as far as its tunnels go.
struct Host {
    number: u8,
    work_dir: TempDir,
    before: Option<Plan>,
}

impl Host {
    fn new(number: u8, map: &mut Map) -> Self {
        let host = Self { number, work_dir: TempDir::new().unwrap(), before: None };
        let (subnet, bridge) = (map.ranges().subnet(number.into()), host.site().bridge);
        let machine =
            Machine { address: host.site().address, subnet: Some(subnet), is_mute: false };
        map.set(Entry::Machine(host.id(), Some(machine)));
        fs::create_dir(host.work_dir.path().join("meta")).unwrap();
        let (ip, gateway) = (format!("ip -n m{number}"), subnet.gateway());
        shell(&format!(
            "{ip} link add {bridge} up type bridge; {ip} address add {gateway}/24 dev {bridge}"
        ));
        host
    }

    fn id(&self) -> AgentId {
        format!("S{}", self.number).parse().unwrap()
    }

    fn site(&self) -> Site {
        Site::new(([192, 0, 2, self.number], 5_051).into())
    }

    fn inside<T: Send>(&self, work: impl FnOnce() -> T + Send) -> T {
        let namespace = fs::File::open(format!("/run/netns/m{}", self.number)).unwrap();
        let visit = || {
            move_into_link_name_space(namespace.as_fd(), Some(LinkNameSpaceType::Network)).unwrap();
            work()
        };
        thread::scope(|scope| scope.spawn(visit).join().unwrap())
    }

    fn set_up(&mut self, map: &Map) -> Tunnel {
        let plan = Plan::of(map, &self.id()).unwrap();
        let (tunnel, _) = self.inside(|| {
            let work = async {
                connect(
                    &self.site(),
                    self.work_dir.path(),
                    &look().await?,
                    &plan,
                    self.before.as_ref(),
                )
                .await
            };
            tokio::runtime::Builder::new_current_thread()
                .enable_all()
                .build()
                .unwrap()
                .block_on(work)
                .unwrap()
        });
        self.before = Some(plan);
        tunnel
    }
}

/// Busybox's shell would prefer its own `ip`.
fn shell(script: &str) -> String {
    let output = Command::new("sh")
        .args(["-ec", &format!("ip() {{ /usr/local/bin/ip \"$@\"; }}\n{script}")])
        .output()
        .unwrap();
    assert!(output.status.success(), "{script}: {output:?}");
    String::from_utf8_lossy_owned(output.stdout)
}

fn switch() {
    shell(WIRE);
    let mut map = Map::default();
    let mut hosts = [1, 2].map(|it| Host::new(it, &mut map));
    hosts.iter_mut().for_each(|it| drop(it.set_up(&map)));
    // Through the function, a subshell would stay behind and keep the pipes open.
    let capture = "/usr/local/bin/ip netns exec m1 tcpdump -Z root -U --immediate-mode -i eth0 -w /tmp/wire >/tmp/log 2>&1 &";
    shell(&format!("{capture} until grep -q listening /tmp/log; do kill -0 $!; sleep 0.1; done"));
    let gateway = Ipv4Addr::new(10, 64, 2, 1);
    let listener = hosts[1].inside(|| TcpListener::bind((gateway, 80)).unwrap());
    let client = hosts[0].inside(|| TcpStream::connect((gateway, 80)).unwrap());
    let (server, _) = listener.accept().unwrap();
    // Several packets of the full size, each way.
    let exchange = |words: &str| {
        for (mut from, mut to) in [(&client, &server), (&server, &client)] {
            let mut received = vec![0; 500 * words.len()];
            from.write_all(words.repeat(500).as_bytes()).unwrap();
            to.set_read_timeout(Some(Duration::from_secs(60))).unwrap();
            to.read_exact(&mut received).unwrap_or_else(|error| panic!("{words}: {error}"));
        }
    };
    let mut step = |map: &mut Map, stage: Stage, words: &str| {
        map.set(Entry::Stage(stage));
        let reports = hosts.iter_mut().map(|host| {
            let tunnel = host.set_up(map);
            map.set(Entry::PublicKey(host.id(), tunnel.key));
            exchange(words);
            tunnel.is_proven
        });
        !Vec::from_iter(reports).contains(&false)
    };
    assert!(
        (0..100).any(|_| step(&mut map, Stage::Preparing, "before the switch")),
        "there was no handshake"
    );
    step(&mut map, Stage::Moving, "half way");
    step(&mut map, Stage::Encrypted, "top secret");
    assert!(
        shell("ip -n m1 -details link").contains(" wireguard ")
            && !shell("ip -n m1 -details link").contains("vxlan")
    );
    step(&mut map, Stage::Moving, "top secret");
    step(&mut map, Stage::Preparing, "half way");
    step(&mut map, Stage::Plain, "after the return");
    shell(
        "for _ in $(seq 300); do grep -q 'after the return' /tmp/wire && exit; sleep 0.1; done; false",
    );
    let wire = String::from_utf8_lossy(&fs::read("/tmp/wire").unwrap()).into_owned();
    assert!(wire.contains("before the switch") && !wire.contains("top secret"));
}
