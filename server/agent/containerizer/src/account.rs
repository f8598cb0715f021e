//! Looks up OS users, in `/etc/passwd` and in directory services such as LDAP.
//!
//! This program does not load the C library's NSS modules, so it cannot query a directory service itself. If a name is
//! not in `/etc/passwd`, the program runs `getent` and `id`, subject to a timeout and an output size limit.

use std::io;
use std::process::Stdio;
use std::time::Duration;

use tokio::io::AsyncReadExt as _;
use tokio::process::Command;
use tokio::time::timeout;

/// How long `getent` or `id` may take.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(10);

/// Maximum output read from `getent` or `id`; enough for a user in ten thousand groups.
const MAX_OUTPUT_BYTES: u64 = 128 << 10;

/// The numeric ids of a user.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Account {
    /// The user id.
    pub user: u32,
    /// The id of the primary group.
    pub group: u32,
    /// All of the user's groups, starting with the primary group. For a user found in `/etc/passwd`, this contains only
    /// the primary group.
    pub groups: Vec<u32>,
}

/// Finds a user by name or number, first in `/etc/passwd` and then with `getent`.
///
/// # Errors
/// When the file cannot be read, or a look-up fails or takes too long.
pub async fn find(name: &str) -> io::Result<Option<Account>> {
    let users = tokio::fs::read_to_string("/etc/passwd").await?;
    if let Some((user, group)) = ids(&users, name) {
        return Ok(Some(Account { user, group, groups: vec![group] }));
    }
    let Some((user, group)) =
        run_lookup("getent", &["passwd", "--", name]).await?.and_then(|users| {
            // A directory service may return a different spelling of the name, so use the first line without comparing
            // names.
            let line = users.lines().next()?;
            ids(line, line.split(':').next()?)
        })
    else {
        return Ok(None);
    };
    let groups = run_lookup("id", &["-G", "--", name]).await?.unwrap_or_default();
    let mut all = vec![group];
    for other in groups.split_ascii_whitespace().filter_map(|number| number.parse().ok()) {
        if !all.contains(&other) {
            all.push(other);
        }
    }
    Ok(Some(Account { user, group, groups: all }))
}

/// Finds the id of a group by name or number.
///
/// # Errors
/// When the look-up fails or takes too long.
pub async fn group(name: &str) -> io::Result<Option<u32>> {
    if let Ok(number) = name.parse() {
        return Ok(Some(number));
    }
    let entry = run_lookup("getent", &["group", "--", name]).await?;
    Ok(entry.and_then(|line| line.split(':').nth(2)?.parse().ok()))
}

/// Whether the password file `users` lists the name.
pub(crate) fn is_local(users: &str, name: &str) -> bool {
    users.lines().any(|line| line.split(':').next() == Some(name))
}

/// Looks up a user name or uid in the contents of a password file, and returns the uid and gid.
fn ids(users: &str, name: &str) -> Option<(u32, u32)> {
    users.lines().find_map(|line| {
        let fields: Vec<&str> = line.split(':').collect();
        let (user, group) = (fields.get(2)?.parse().ok()?, fields.get(3)?.parse().ok()?);
        (fields[0] == name || fields[2] == name).then_some((user, group))
    })
}

/// Runs a system program and returns its output; `None` if it finds nothing or is not installed.
async fn run_lookup(program: &str, arguments: &[&str]) -> io::Result<Option<String>> {
    let failed = |error: io::Error| {
        io::Error::new(error.kind(), format!("could not look up a user with `{program}`: {error}"))
    };
    let child = Command::new(program)
        .args(arguments)
        .env_clear()
        .env("PATH", "/usr/sbin:/usr/bin:/sbin:/bin")
        .current_dir("/")
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .kill_on_drop(true)
        .spawn();
    let mut child = match child {
        Ok(child) => child,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(None),
        Err(error) => return Err(failed(error)),
    };
    let mut stdout_text = String::new();
    let finished = async {
        if let Some(output) = child.stdout.take() {
            output.take(MAX_OUTPUT_BYTES).read_to_string(&mut stdout_text).await?;
        }
        child.wait().await
    };
    match timeout(LOOKUP_TIMEOUT, finished).await {
        Ok(Ok(status)) => Ok(status.success().then_some(stdout_text)),
        Ok(Err(error)) => Err(failed(error)),
        Err(_elapsed) => {
            let text = format!("no answer within {} s", LOOKUP_TIMEOUT.as_secs());
            Err(failed(io::Error::new(io::ErrorKind::TimedOut, text)))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_user_is_found_by_name_or_number() {
        let users = "root:x:0:0::/root:/bin/sh\nweb:x:33:34:a b:/:/bin/false\nbroken\n";
        assert_eq!(ids(users, "web"), Some((33, 34)));
        assert_eq!(ids(users, "33"), Some((33, 34)));
        assert_eq!(ids(users, "nobody"), None);
        assert!(is_local(users, "web") && !is_local(users, "33"));
    }

    #[tokio::test]
    async fn a_local_user_is_found_and_an_unknown_one_is_not() {
        let root = find("root").await.unwrap().unwrap();
        assert_eq!((root.user, root.group), (0, 0));
        assert_eq!(find("no-such-user").await.unwrap(), None);
        assert_eq!(find("--help").await.unwrap(), None, "a name is never parsed as an option");
    }

    #[tokio::test]
    async fn a_lookup_returns_none_for_an_unknown_user_or_a_missing_program() {
        let stdout_text = run_lookup("getent", &["passwd", "--", "root"]).await.unwrap();
        assert!(
            stdout_text.is_some_and(|stdout_text| stdout_text.starts_with("root:")),
            "`getent` must be installed"
        );
        assert_eq!(run_lookup("getent", &["passwd", "--", "no-such-user"]).await.unwrap(), None);
        assert_eq!(run_lookup("no-such-program", &[]).await.unwrap(), None);
    }
}
