//! What the four-letter words report about this process and its machine.

use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use std::{env, fs};

use host::clock::Clock;
use model::Instant;
use web::build_info::Build;
use zookeeper_core::sessions::Host;

/// The ZooKeeper version that we report. Clients use it to decide which features are available.
const ZOOKEEPER_VERSION: &str = "3.8.0";
/// How long measurements are cached. Counting thousands of file descriptors for every health check would be slow.
const CACHE_TTL: Duration = Duration::from_secs(1);

/// Where this master listens and keeps its data.
#[derive(Debug)]
pub(crate) struct Process {
    pub(crate) address: SocketAddr,
    pub(crate) peer_port: u16,
    pub(crate) hostname: String,
    pub(crate) work_dir: PathBuf,
}

/// Returns a function that describes the process as it is now.
pub(super) fn reporter(process: Process, max_files: u64) -> impl Fn() -> Host {
    let (version, mut date) = (env!("CARGO_PKG_VERSION"), Build::this().date());
    date.truncate("2023-11-14 00:00".len());
    let host = Host {
        version: format!("{ZOOKEEPER_VERSION}-ekiden-{version}, built on {date} UTC"),
        environment: environment(process.hostname),
        client_port: process.address.port(),
        peer_port: process.peer_port,
        max_files,
        ..Host::default()
    };
    let cache = Mutex::new((Instant::default(), host));
    move || {
        let (valid_until, host) = &mut *cache.lock().unwrap_or_else(PoisonError::into_inner);
        if Clock.now() >= *valid_until {
            *valid_until = Clock.now() + CACHE_TTL;
            host.snapshots = with_size(&process.work_dir.join("snapshots"));
            host.log = with_size(&process.work_dir.join("log"));
            host.open_files = fs::read_dir("/proc/self/fd").map_or(0, |files| files.count() as u64);
        }
        host.clone()
    }
}

fn environment(hostname: String) -> Vec<(&'static str, String)> {
    vec![
        ("host.name", hostname),
        ("os.name", "Linux".to_owned()),
        ("os.arch", env::consts::ARCH.replace("x86_64", "amd64")),
        ("os.version", sysinfo::System::kernel_version().unwrap_or_default()),
        (
            "user.name",
            env::var("USER").unwrap_or_else(|_| rustix::process::getuid().as_raw().to_string()),
        ),
        ("user.home", env::home_dir().unwrap_or_default().display().to_string()),
        ("user.dir", env::current_dir().unwrap_or_default().display().to_string()),
    ]
}

fn with_size(folder: &Path) -> (String, u64) {
    let files = fs::read_dir(folder).into_iter().flatten();
    (
        folder.display().to_string(),
        files.filter_map(|file| Some(file.ok()?.metadata().ok()?.len())).sum(),
    )
}
