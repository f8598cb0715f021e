//! Identifies a process even after its pid has been reused.

use std::fs;
use std::io::{self, ErrorKind};
use std::sync::OnceLock;

use rustix::io::Errno;
use rustix::process::{Pid, PidfdFlags, Signal, kill_process, pidfd_open, pidfd_send_signal};

use crate::pairs::{Malformed, Pairs};

/// Identifies a process on this machine. The pid alone is not enough, because pids are reused.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Identity {
    /// The pid.
    pub pid: u32,
    /// The start time, in clock ticks since boot.
    pub start: u64,
    /// The kernel's boot id at the time the process started.
    pub boot: String,
}

/// What the kernel reports about a process.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Status {
    /// The one-letter process state; `Z` for a zombie.
    pub state: char,
    /// The pid of its parent.
    pub parent: u32,
    /// The id of its session, or 0 if the process is being reaped.
    pub session: u32,
    /// The start time, in clock ticks since boot.
    pub start: u64,
}

/// Id of the current boot of the machine; empty if the system does not provide one.
#[must_use]
pub fn boot_id() -> String {
    static KNOWN: OnceLock<String> = OnceLock::new();
    if let Some(known) = KNOWN.get() {
        return known.clone();
    }
    // A failure is not kept, because it may only be a shortage of file descriptors.
    fs::read_to_string("/proc/sys/kernel/random/boot_id")
        .map(|text| KNOWN.get_or_init(|| text.trim().to_owned()).clone())
        .unwrap_or_default()
}

/// Sends the signals in this order, unless the pid has been reused by another process.
pub fn send_signals(pid: u32, start: u64, signals: &[Signal]) {
    let Some(target) = i32::try_from(pid).ok().and_then(Pid::from_raw) else {
        return;
    };
    // If the process has ended, or its pid has been reused by another process, there is nothing left to do.
    let is_same_process = || Status::of(pid).ok().flatten().is_some_and(|now| now.start == start);
    match pidfd_open(target, PidfdFlags::empty()) {
        Ok(process) if is_same_process() => {
            for signal in signals {
                let _ = pidfd_send_signal(&process, *signal);
            }
        }
        // Without pidfds, the pid could be reused between this check and the signal, but the window is small.
        Err(Errno::NOSYS | Errno::PERM) if is_same_process() => {
            for signal in signals {
                let _ = kill_process(target, *signal);
            }
        }
        Ok(_) | Err(_) => {}
    }
}

impl Status {
    /// Reads the status of a process; `None` if there is no such process.
    ///
    /// # Errors
    /// If the status cannot be read.
    pub fn of(pid: u32) -> io::Result<Option<Self>> {
        let gone = |error: &io::Error| {
            error.kind() == ErrorKind::NotFound
                || error.raw_os_error() == Some(Errno::SRCH.raw_os_error())
        };
        // The main thread's file has the same values as `/proc/PID/stat`. QEMU makes that one up for the process that
        // it emulates, with a later start time, so an executor would record an identity that nobody else can confirm.
        let path = format!("/proc/{pid}/task/{pid}/stat");
        match fs::read(&path) {
            // The kernel truncates process names to 15 bytes, which can split a UTF-8 character.
            Ok(bytes) => Self::parse(&String::from_utf8_lossy(&bytes))
                .map(Some)
                .ok_or_else(|| io::Error::other(format!("{path} could not be parsed"))),
            Err(error) if gone(&error) => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Parses a process's `stat` file. The process name is enclosed in parentheses and may itself contain any
    /// character, so the text is split at the last `)`.
    ///
    /// Source: proc(5).
    fn parse(text: &str) -> Option<Self> {
        let (_, after_name) = text.rsplit_once(')')?;
        let fields: Vec<&str> = after_name.split_ascii_whitespace().collect();
        // The kernel reports the session as -1 while the process is being reaped.
        let session: i32 = fields.get(3)?.parse().ok()?;
        Some(Self {
            state: fields.first()?.chars().next()?,
            parent: fields.get(1)?.parse().ok()?,
            session: u32::try_from(session).unwrap_or(0),
            start: fields.get(19)?.parse().ok()?,
        })
    }

    /// Whether the process has exited. Zombies count as exited.
    #[must_use]
    pub fn has_ended(&self) -> bool {
        matches!(self.state, 'Z' | 'X')
    }
}

impl Identity {
    /// The identity of a running process.
    ///
    /// # Errors
    /// If its status cannot be read, or there is no such process.
    pub fn of(pid: u32) -> io::Result<Self> {
        let status = Status::of(pid)?
            .ok_or_else(|| io::Error::new(ErrorKind::NotFound, format!("no process {pid}")))?;
        Ok(Self { pid, start: status.start, boot: boot_id() })
    }

    /// Whether the process is still running. A process whose status cannot be read counts as running.
    #[must_use]
    pub fn is_alive(&self) -> bool {
        if self.boot != boot_id() {
            return false;
        }
        match Status::of(self.pid) {
            Ok(Some(status)) => status.start == self.start && !status.has_ended(),
            Ok(None) => false,
            Err(_unreadable) => true,
        }
    }

    /// Serializes the identity for the `claim` or `task` file.
    #[must_use]
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut pairs = Pairs::default();
        pairs.push("pid", self.pid);
        pairs.push("start", self.start);
        pairs.push("boot", &self.boot);
        pairs.to_bytes()
    }

    /// Decodes what [`Identity::to_bytes`] has encoded.
    ///
    /// # Errors
    /// If the bytes are not an encoded identity.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, Malformed> {
        let pairs = Pairs::from_bytes(bytes)?;
        Ok(Self {
            pid: pairs.number("pid")?,
            start: pairs.number("start")?,
            boot: pairs.require("boot")?.to_owned(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_name_with_parentheses_is_parsed() {
        let text = "77 (a) b (c) S 5 77 66 0 -1 4194560 1 2 3 4 5 6 7 8 20 0 1 0 4242 9 9";
        let expected = Status { state: 'S', parent: 5, session: 66, start: 4_242 };
        assert_eq!(Status::parse(text), Some(expected));
    }

    #[test]
    fn a_process_that_is_being_reaped_has_ended() {
        let text = "202 (sleep) X 0 -1 -1 0 -1 4228108 1 2 3 4 5 6 7 8 20 0 0 0 4242 0 0";
        assert!(Status::parse(text).unwrap().has_ended());
    }

    #[test]
    fn a_process_name_that_is_cut_inside_a_character_is_accepted() {
        let rename_and_read = || {
            fs::write("/proc/thread-self/comm", "a-名前がとても長い").unwrap();
            assert!(fs::read_to_string("/proc/thread-self/stat").is_err());
            let link = fs::read_link("/proc/thread-self").unwrap();
            Status::of(link.file_name().unwrap().to_str().unwrap().parse().unwrap())
        };
        let status = std::thread::spawn(rename_and_read).join().unwrap();
        assert!(!status.unwrap().unwrap().has_ended());
    }

    #[test]
    fn an_identity_does_not_match_another_process_with_the_same_pid() {
        let own = Identity::of(std::process::id()).unwrap();
        assert!(own.is_alive());
        assert!(!Identity { start: own.start + 1, ..own.clone() }.is_alive());
        assert_eq!(Identity::from_bytes(&own.to_bytes()), Ok(own.clone()));
        assert!(!Identity { boot: "another".to_owned(), ..own }.is_alive());
    }

    /// The encoding must not change, because agents and executors from other versions of Ekiden read these bytes. If
    /// the encoding changed, two executors could start the same task.
    #[test]
    fn the_encoding_of_an_identity_is_stable() {
        let identity = Identity { pid: 70, start: 4_242, boot: "b-1".to_owned() };
        let bytes = b"pid\x0070\0start\x004242\0boot\0b-1\0";
        assert_eq!(identity.to_bytes(), bytes);
        let more = [bytes.as_slice(), b"mood\0good\0"].concat();
        assert_eq!(Identity::from_bytes(&more), Ok(identity));
    }

    #[test]
    fn a_truncated_or_invalid_identity_is_refused() {
        let whole = Identity { pid: 1, start: 2, boot: "b".to_owned() }.to_bytes();
        assert!(Identity::from_bytes(&whole[..whole.len() - 1]).is_err());
        assert!(Identity::from_bytes(b"").is_err());
        assert!(Identity::from_bytes(b"pid\0x\0start\x002\0boot\0\0").is_err());
    }
}
