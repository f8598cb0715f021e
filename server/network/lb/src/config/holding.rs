//! The rules by which the backend of an app that sleeps holds its requests until it has a server.
//!
//! They follow the rules that refuse a request, so a stranger without the password wakes nothing. A worker that has been
//! replaced never learns of a new server, so it hands its held requests over before any rule has changed them.

use std::fmt::{self, Formatter};

use crate::plan::Service;

/// The file with the action `hold`, and its text.
pub(crate) const SCRIPT: (&str, &str) = ("hold.lua", include_str!("hold.lua"));
/// Where that action names the backends that wait.
pub(crate) const SOCKET: &str = "waiting.sock";

/// For the global section.
pub(super) const LOAD: &str = ".if version_atleast(3.1)
  tune.lua.bool-sample-conversion normal
.endif
  lua-load hold.lua
";
/// A request beyond the limit gets 503 at once.
const HOLD: &str = "lua.hold if { nbsrv eq 0 } { be_conn le 1000 }";
/// The server's weight keeps it from counting in `nbsrv`, and its id is above those of the tasks.
const HAND_OVER: &str = "  http-request set-var(txn.moved) bool(1) if { stopping } { nbsrv eq 0 } { var(proc.leaving) -m int 0 }
  acl has_moved var(txn.moved) -m found
  http-request set-header x-ekiden-backend %[var(txn.backend)] if has_moved
  http-request set-header x-ekiden-domain %[var(txn.domain)] if has_moved
  http-request set-header x-ekiden-client %[var(txn.client)] if has_moved
  http-request allow if has_moved
  http-response allow if has_moved
";
const SERVER: &str = "  use-server current if has_moved
  server current unix@handover.sock id 2000000 weight 0 send-proxy-v2 proto h2 pool-max-conn 0
";

pub(super) fn rules(f: &mut Formatter<'_>, service: &Service) -> fmt::Result {
    match (service.sleeps, service.is_http) {
        (false, _) => Ok(()),
        (true, true) => write!(f, "  http-request {HOLD}\n{HAND_OVER}"),
        (true, false) => {
            writeln!(f, "  tcp-request inspect-delay 2m\n  tcp-request content {HOLD}")
        }
    }
}

/// HAProxy wants this after all rules for requests.
pub(super) fn server(f: &mut Formatter<'_>, service: &Service) -> fmt::Result {
    f.write_str(if service.sleeps && service.is_http { SERVER } else { "" })
}
