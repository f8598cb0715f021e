//! What the executor has to run.

use std::path::PathBuf;

use crate::pairs::{Malformed, Pairs};

/// A fully resolved description of one task.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Spec {
    /// The program; looked up in the task's own `PATH` if it contains no slash.
    pub program: String,
    /// Its arguments, starting with `argv[0]`.
    pub arguments: Vec<String>,
    /// Its complete environment.
    pub environment: Vec<(String, String)>,
    /// Its working directory, which also holds `stdout` and `stderr`.
    pub sandbox: PathBuf,
    /// The user to run as; `None` means the user that the executor runs as.
    pub user: Option<String>,
    /// The uid, primary gid and full list of gids of `user`. Set if that user is not listed in `/etc/passwd`.
    pub account: Option<(u32, u32, Vec<u32>)>,
    /// The rlimits of the task's processes.
    pub limits: Vec<Limit>,
    /// Folders of the cgroups that the task's processes belong to.
    pub cgroups: Vec<PathBuf>,
    /// The cgroup that limits memory.
    pub memory: Option<MemoryCgroup>,
    /// The cgroup that limits the number of processes.
    pub pids: Option<PathBuf>,
    /// Host paths to bind-mount for the task.
    pub volumes: Vec<Volume>,
    /// The kernel's `oom_score_adj` for the task's processes; `None` leaves it unchanged.
    pub oom_score_adj: Option<i32>,
    /// The pid and the start time of the process whose `namespaces` the task enters.
    pub holder: Option<(u32, u64)>,
    /// Their names in `/proc/PID/ns`.
    pub namespaces: Vec<String>,
    /// Set if the task gets an IPC namespace of its own: the MiB of its `/dev/shm`, or 0 for the kernel's default.
    pub shm_mebibytes: Option<u32>,
    /// Whether its streams are a terminal.
    pub has_terminal: bool,
}

/// A resource limit as set by setrlimit(2).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Limit {
    /// Name of the limit as in Mesos, without `RLMT_`: `NOFILE`, `CORE` …
    pub name: String,
    /// The limit that is enforced; `None` means unlimited.
    pub soft: Option<u64>,
    /// The maximum to which the process may raise its soft limit.
    pub hard: Option<u64>,
}

/// A bind mount for the task.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Volume {
    /// The source path; relative to the sandbox, or absolute.
    pub source: PathBuf,
    /// The mount point; relative to the sandbox, or absolute.
    pub target: PathBuf,
    /// Whether the task may write there.
    pub is_writable: bool,
}

/// A cgroup that limits memory.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MemoryCgroup {
    /// In a cgroup v1 hierarchy.
    V1(PathBuf),
    /// In the unified (v2) hierarchy.
    V2(PathBuf),
}

impl Spec {
    /// Serializes this value for the `spec` file.
    #[must_use]
    pub fn to_bytes(&self) -> Vec<u8> {
        let mut pairs = Pairs::default();
        push_program(&mut pairs, &self.program, &self.arguments, &self.environment);
        pairs.push("sandbox", self.sandbox.display());
        push_user(&mut pairs, self.user.as_deref(), self.account.as_ref());
        for Limit { name, soft, hard } in &self.limits {
            let number = |limit: &Option<u64>| limit.map_or("-".to_owned(), |it| it.to_string());
            pairs.push("limit", format!("{name} {} {}", number(soft), number(hard)));
        }
        for cgroup in &self.cgroups {
            pairs.push("cgroup", cgroup.display());
        }
        match &self.memory {
            Some(MemoryCgroup::V1(path)) => pairs.push("memory_v1", path.display()),
            Some(MemoryCgroup::V2(path)) => pairs.push("memory_v2", path.display()),
            None => {}
        }
        if let Some(path) = &self.pids {
            pairs.push("pids", path.display());
        }
        for Volume { source, target, is_writable } in &self.volumes {
            pairs.push("volume", source.display());
            pairs.push("volume_target", target.display());
            pairs.push("volume_writable", is_writable);
        }
        if let Some(score) = self.oom_score_adj {
            pairs.push("oom_score_adj", score);
        }
        if let Some((pid, start)) = self.holder {
            pairs.push("holder", format!("{pid} {start}"));
        }
        self.namespaces.iter().for_each(|name| pairs.push("namespace", name));
        self.shm_mebibytes.iter().for_each(|size| pairs.push("shm", size));
        if self.has_terminal {
            pairs.push("terminal", true);
        }
        pairs.to_bytes()
    }

    /// Decodes the output of [`Spec::to_bytes`], whether it came from this version or an earlier one.
    ///
    /// # Errors
    /// If the bytes are not an encoded spec. An unknown field name is an error too, because ignoring the field would
    /// run the task differently from what the agent asked for.
    pub fn from_bytes(bytes: &[u8]) -> Result<Self, Malformed> {
        let mut spec = Self::default();
        for (name, value) in Pairs::from_bytes(bytes)?.iter() {
            match name {
                "program" => spec.program = value.to_owned(),
                "argument" => spec.arguments.push(value.to_owned()),
                "variable" => {
                    let (name, value) = value
                        .split_once('=')
                        .ok_or_else(|| Malformed(format!("`{value}` is not NAME=VALUE")))?;
                    spec.environment.push((name.to_owned(), value.to_owned()));
                }
                "sandbox" => spec.sandbox = PathBuf::from(value),
                "user" => spec.user = Some(value.to_owned()),
                "account" => spec.account = Some(account(value)?),
                "limit" => spec.limits.push(limit(value)?),
                "cgroup" => spec.cgroups.push(PathBuf::from(value)),
                "memory_v1" => spec.memory = Some(MemoryCgroup::V1(PathBuf::from(value))),
                "memory_v2" => spec.memory = Some(MemoryCgroup::V2(PathBuf::from(value))),
                "pids" => spec.pids = Some(PathBuf::from(value)),
                "volume" => {
                    spec.volumes.push(Volume { source: PathBuf::from(value), ..Volume::default() });
                }
                "volume_target" | "volume_writable" => {
                    let volume = spec.volumes.last_mut();
                    let volume = volume.ok_or_else(|| {
                        Malformed("a volume option appears before any volume".to_owned())
                    })?;
                    match name {
                        "volume_target" => volume.target = PathBuf::from(value),
                        _ => volume.is_writable = value == "true",
                    }
                }
                "oom_score_adj" => spec.oom_score_adj = Some(number(name, value)?),
                "holder" => {
                    let (pid, start) = value.split_once(' ').unwrap_or((value, ""));
                    spec.holder = Some((number(name, pid)?, number(name, start)?));
                }
                "namespace" => spec.namespaces.push(value.to_owned()),
                "shm" => spec.shm_mebibytes = Some(number(name, value)?),
                "terminal" => spec.has_terminal = value == "true",
                other => return Err(Malformed(format!("unknown entry `{other}`"))),
            }
        }
        Ok(spec)
    }
}

fn number<T: std::str::FromStr>(name: &str, value: &str) -> Result<T, Malformed> {
    value.parse().map_err(|_| Malformed(format!("`{name}` should be a number, but is `{value}`")))
}

pub(crate) fn push_program(
    pairs: &mut Pairs,
    program: &str,
    arguments: &[String],
    environment: &[(String, String)],
) {
    pairs.push("program", program);
    for argument in arguments {
        pairs.push("argument", argument);
    }
    for (name, value) in environment {
        pairs.push("variable", format!("{name}={value}"));
    }
}

pub(crate) fn push_user(
    pairs: &mut Pairs,
    user: Option<&str>,
    account: Option<&(u32, u32, Vec<u32>)>,
) {
    if let Some(user) = user {
        pairs.push("user", user);
    }
    if let Some((user, group, groups)) = account {
        let all = [user, group].into_iter().chain(groups).map(u32::to_string);
        pairs.push("account", all.collect::<Vec<_>>().join(" "));
    }
}

pub(crate) fn account(text: &str) -> Result<(u32, u32, Vec<u32>), Malformed> {
    let malformed = || Malformed(format!("`{text}` is not a list of user and group ids"));
    let numbers = text.split(' ').map(str::parse).collect::<Result<Vec<u32>, _>>();
    match numbers.map_err(|_| malformed())?.as_slice() {
        [user, group, groups @ ..] => Ok((*user, *group, groups.to_vec())),
        _ => Err(malformed()),
    }
}

fn limit(text: &str) -> Result<Limit, Malformed> {
    let malformed = || Malformed(format!("`{text}` is not a valid limit"));
    let parts: Vec<&str> = text.split(' ').collect();
    let [name, soft, hard] = parts.as_slice() else {
        return Err(malformed());
    };
    let number = |part: &str| match part {
        "-" => Ok(None),
        number => number.parse().map(Some).map_err(|_| malformed()),
    };
    Ok(Limit { name: (*name).to_owned(), soft: number(soft)?, hard: number(hard)? })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_spec_round_trips() {
        let spec = Spec {
            program: "/bin/sh".to_owned(),
            arguments: vec!["sh".to_owned(), "-c".to_owned(), "echo 'a\nb' =".to_owned()],
            environment: vec![("A".to_owned(), "b=c\nd".to_owned()), ("E".into(), String::new())],
            sandbox: PathBuf::from("/srv/a b"),
            user: Some("nobody".to_owned()),
            account: Some((10_000, 10_001, vec![10_001, 4])),
            limits: vec![Limit { name: "NOFILE".to_owned(), soft: Some(7), hard: None }],
            cgroups: vec![PathBuf::from("/sys/fs/cgroup/cpu/e")],
            memory: Some(MemoryCgroup::V1(PathBuf::from("/sys/fs/cgroup/memory/e"))),
            pids: Some(PathBuf::from("/sys/fs/cgroup/pids/e")),
            oom_score_adj: Some(-3),
            volumes: vec![
                Volume { source: "/srv/a\nb".into(), target: "data".into(), is_writable: true },
                Volume { source: "own".into(), target: "/opt".into(), is_writable: false },
            ],
            holder: Some((7, 99)),
            namespaces: vec!["net".to_owned(), "uts".to_owned()],
            shm_mebibytes: Some(0),
            has_terminal: true,
        };
        assert_eq!(Spec::from_bytes(&spec.to_bytes()), Ok(spec));
    }

    /// Executors of other versions read these bytes. If the field names or their order change, both the old and the new
    /// format must remain readable.
    #[test]
    fn the_encoding_of_a_spec_is_stable() {
        let spec = Spec {
            program: "/bin/sh".to_owned(),
            arguments: vec!["sh".to_owned(), "-c".to_owned()],
            environment: vec![("A".to_owned(), "b=c".to_owned()), ("E".into(), String::new())],
            sandbox: PathBuf::from("/s"),
            user: Some("nobody".to_owned()),
            account: Some((7, 8, vec![8, 4])),
            limits: vec![
                Limit { name: "NOFILE".to_owned(), soft: Some(7), hard: None },
                Limit { name: "CORE".to_owned(), soft: None, hard: Some(9) },
            ],
            cgroups: vec![PathBuf::from("/c"), PathBuf::from("/d")],
            memory: Some(MemoryCgroup::V1(PathBuf::from("/m"))),
            pids: Some(PathBuf::from("/p")),
            oom_score_adj: Some(-3),
            volumes: vec![
                Volume { source: "/a".into(), target: "data".into(), is_writable: true },
                Volume { source: "own".into(), target: "/opt".into(), is_writable: false },
            ],
            ..Spec::default()
        };
        let bytes = b"program\0/bin/sh\0argument\0sh\0argument\0-c\0variable\0A=b=c\0variable\0E=\0sandbox\0/s\0\
            user\0nobody\0account\x007 8 8 4\0limit\0NOFILE 7 -\0limit\0CORE - 9\0cgroup\0/c\0cgroup\0/d\0\
            memory_v1\0/m\0pids\0/p\0volume\0/a\0volume_target\0data\0volume_writable\0true\0\
            volume\0own\0volume_target\0/opt\0volume_writable\0false\0oom_score_adj\0-3\0";
        assert_eq!(spec.to_bytes().escape_ascii().to_string(), bytes.escape_ascii().to_string());
        let plain = Spec { memory: Some(MemoryCgroup::V2("/u".into())), ..Spec::default() };
        assert_eq!(plain.to_bytes(), b"program\0\0sandbox\0\0memory_v2\0/u\0");
    }

    #[test]
    fn the_first_format_version_stays_readable() {
        let bytes = b"program\0/bin/sh\0argument\0sh\0variable\0A=b\0sandbox\0/s\0user\0nobody\0\
            limit\0NOFILE 7 -\0cgroup\0/c\0memory_v1\0/m\0";
        let spec = Spec {
            program: "/bin/sh".to_owned(),
            arguments: vec!["sh".to_owned()],
            environment: vec![("A".to_owned(), "b".to_owned())],
            sandbox: PathBuf::from("/s"),
            user: Some("nobody".to_owned()),
            limits: vec![Limit { name: "NOFILE".to_owned(), soft: Some(7), hard: None }],
            cgroups: vec![PathBuf::from("/c")],
            memory: Some(MemoryCgroup::V1(PathBuf::from("/m"))),
            ..Spec::default()
        };
        assert_eq!(Spec::from_bytes(bytes), Ok(spec));
    }

    #[test]
    fn an_unknown_field_is_refused() {
        let error = Spec::from_bytes(b"program\0x\0colour\0red\0").unwrap_err();
        assert!(error.to_string().contains("`colour`"));
    }

    #[test]
    fn a_non_numeric_oom_score_is_refused_with_the_field_name() {
        let error = Spec::from_bytes(b"oom_score_adj\0high\0").unwrap_err();
        assert_eq!(error.to_string(), "`oom_score_adj` should be a number, but is `high`");
    }
}
