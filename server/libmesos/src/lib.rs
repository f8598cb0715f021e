//! `libmesos.so`: the native half of `MesosSchedulerDriver` and `MesosExecutorDriver` in Mesos' jars 1.4 to 1.11.
//!
//! It is a client of the v1 APIs like any other, so master and agent do not know of it. `driver`, `scheduler` and
//! `executor` decide; `link` talks to the server, `java` to the program, and `shared` joins their threads.
//!
//! Invariant: the library lives in somebody else's process. It installs no signal handler, opens no port, and lets no
//! panic out. Only `java` contains `unsafe`.

mod driver;
mod endpoint;
mod executor;
mod explain;
mod java;
mod link;
mod log;
mod scheduler;
mod servers;
mod shared;
mod tls;
