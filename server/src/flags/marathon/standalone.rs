//! Flags that Marathon needs only when it does not run in the same process as a master.

use std::path::PathBuf;

use web::AllowedHost;
use web::auth::OpenNetwork;

use crate::flags::declare::flags;
use crate::flags::value::List;

flags! {
    /// Process-level flags of `ekiden marathon`.
    pub(crate) struct ProcessFlags {
        /// Directory for Marathon's state and history.
        work_dir: PathBuf = "/var/lib/ekiden/marathon";
        /// Additional names under which browsers and clients reach this machine, such as `ekiden.example.com` or
        /// `*.example.com`, separated by commas; `*` accepts any name.
        allowed_hosts: List<AllowedHost> = "";
        /// Public networks that are served without credentials while the cluster has no accounts, such as
        /// `203.0.113.0/24`, separated by commas. Private and directly attached ones always are.
        open_to: List<OpenNetwork> = "";
        /// Directory to use in place of `/` when looking for configuration files such as `/etc/mesos/zk`.
        config_root: Option<PathBuf> => variables(&["EKIDEN_CONFIG_ROOT"]);
        /// A file that contains a token or `NAME:PASSWORD`, used to log in to the Mesos master. It can be replaced
        /// without a restart.
        credentials_file: Option<PathBuf> => guard();
        /// Stops when standard input closes.
        follow_stdin: bool = "false" => hidden();
    }
}
