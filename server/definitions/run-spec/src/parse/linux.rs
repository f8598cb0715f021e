//! Validates `linuxInfo`.

use wire::marathon::{IpcInfo, LinuxInfo};

use crate::{Ipc, Linux, Message, Seccomp, Violations};

const MODES: [&str; 2] = ["PRIVATE", "SHARE_PARENT"];

/// Parses the settings at `path`; adds any violations to `errors`.
pub(crate) fn parse(given: Option<&LinuxInfo>, path: &str, errors: &mut Violations) -> Linux {
    let Some(given) = given else { return Linux::default() };
    let seccomp = given.seccomp.as_ref().map(|it| {
        let error = match (it.profile_name.as_deref(), it.unconfined.unwrap_or(false)) {
            (None, true) => return Seccomp::Unconfined,
            (Some(name), false) if !name.is_empty() && !name.contains(['/', '\0']) => {
                return Seccomp::Profile(name.to_owned());
            }
            (Some(_), false) => "profileName must be the name of a file, without `/`",
            (Some(_), true) => "Seccomp unconfined can NOT be true when Profile is defined",
            (None, false) => "Seccomp unconfined must be true when Profile is NOT defined",
        };
        errors.add(format!("{path}/seccomp"), error);
        Seccomp::Unconfined
    });
    let ipc = given.ipc_info.as_ref().map(|it| ipc(it, &format!("{path}/ipcInfo"), errors));
    Linux { seccomp, ipc }
}

fn ipc(given: &IpcInfo, path: &str, errors: &mut Violations) -> Ipc {
    let size_path = format!("{path}/shmSize");
    crate::schema::within(errors, size_path.as_str(), given.shm_size, 1, i32::MAX.into());
    match given.mode.as_deref().map(str::to_ascii_uppercase).as_deref() {
        Some("PRIVATE") => {}
        Some("SHARE_PARENT") => {
            let error = "ipcInfo shmSize can NOT be set when mode is SHARE_PARENT";
            errors.forbid(given.shm_size.is_some(), size_path, error);
            return Ipc::ShareParent;
        }
        Some(other) => errors.add(format!("{path}/mode"), Message::not_one_of(&MODES, other)),
        None => errors.add(format!("{path}/mode"), Message::missing("mode")),
    }
    Ipc::Private(given.shm_size.and_then(|size| size.try_into().ok()))
}
