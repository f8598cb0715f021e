//! Runs restic on one repository. The oldest version that will do is 0.14, which Debian 12 has.

use std::ffi::OsStr;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context as _, Result, anyhow, bail, ensure};
use containerizer::Warden;
use host::restic::{
    Reader, check_location, check_remote, complaint, follow, read_variables, search_path,
};
use model::copying::{Job, Place, Remote, Stored, is_among};
use serde::Deserialize;
use tokio_util::sync::CancellationToken;

use super::gateway::Gateway;
use super::unchanged::Changes;

/// How long a backup may go without progress.
const STALL: Duration = Duration::from_secs(1_800);
/// The limit for the commands that report no progress.
const LONGEST: Duration = Duration::from_secs(86_400);
const PROBING: Probing = Probing { every: Duration::from_secs(30), limit: Duration::from_secs(60) };
/// restic's exit status if a snapshot lacks files that could not be read.
const INCOMPLETE: i32 = 3;
/// Its exit status if the repository does not exist.
const NO_REPOSITORY: i32 = 10;
const MAX_FORGOTTEN: usize = 5_000;

/// How snapshots are copied.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SnapshotConfig {
    /// The program.
    pub restic: PathBuf,
    /// Where off-site copies go.
    pub offsite: Option<Offsite>,
}

/// A place for repositories that the operator has named.
#[derive(Clone, PartialEq, Eq)]
pub struct Offsite {
    /// In restic's notation. It may contain a password.
    pub location: String,
    /// A file with lines like `NAME=VALUE`, for restic's environment.
    pub environment: Option<PathBuf>,
}

impl std::fmt::Debug for Offsite {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Offsite").finish_non_exhaustive()
    }
}

impl SnapshotConfig {
    pub(super) fn check(&self) -> Result<()> {
        ensure!(
            host::restic::is_installed(&self.restic),
            "the agent has no program `{}`; install the package `restic` there, or set --restic",
            self.restic.display()
        );
        Ok(())
    }
}

impl Offsite {
    /// # Errors
    /// If restic could not use these settings. The message quotes nothing of them.
    pub fn check(&self) -> Result<()> {
        check_location("--snapshot_repository", &self.location)?;
        self.variables().map(drop).context("--snapshot_environment")
    }

    /// Reads the variables. That happens for every use, so credentials can be replaced without a restart.
    fn variables(&self) -> Result<Vec<(String, String)>> {
        let Some(path) = &self.environment else { return Ok(Vec::new()) };
        read_variables(path)
    }
}

/// What every run for one job has in common.
pub(super) struct Run<'a> {
    pub(super) config: &'a SnapshotConfig,
    pub(super) warden: &'a Warden,
    pub(super) job: &'a Job,
    pub(super) cache: Option<PathBuf>,
    pub(super) cancel: CancellationToken,
}

/// A repository in one place.
pub(super) struct Restic<'a> {
    run: Run<'a>,
    location: String,
    variables: Vec<(String, String)>,
    reach: Reach,
}

/// How restic gets to a repository, which decides how an outage is noticed.
enum Reach {
    Through(Gateway),
    Directly(Probing),
}

/// How often a repository is asked for a small file during a long run, and how soon it has to answer.
#[derive(Clone, Copy)]
struct Probing {
    every: Duration,
    limit: Duration,
}

/// A folder to store.
pub(super) struct Backup<'a> {
    pub(super) folder: &'a Path,
    pub(super) options: &'a [&'a str],
    /// Whether files may vanish while they are read.
    pub(super) is_live: bool,
}

/// A line of restic's JSON.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Line {
    message_type: String,
    percent_done: f64,
    bytes_done: u64,
    files_done: u64,
    snapshot_id: Option<String>,
    data_added: u64,
    path: String,
    modifier: String,
}

/// One of restic's snapshots, which has one volume.
#[derive(Deserialize)]
pub(super) struct Part {
    pub(super) id: String,
    #[serde(default)]
    pub(super) tags: Vec<String>,
    pub(super) paths: Vec<String>,
}

/// restic has run, and has failed.
#[derive(Debug, thiserror::Error)]
#[error("restic: {complaint}")]
struct Failed {
    status: Option<i32>,
    complaint: String,
}

impl<'a> Restic<'a> {
    pub(super) async fn open(run: Run<'a>, place: &Place) -> Result<Self> {
        run.config.check()?;
        match place {
            Place::Agent(address) => {
                let gateway = Gateway::open(address, run.job).await?;
                Ok(Self {
                    run,
                    location: gateway.location.clone(),
                    variables: Vec::new(),
                    reach: Reach::Through(gateway),
                })
            }
            Place::Offsite => {
                let remote = match (&run.config.offsite, &run.job.keys.offsite) {
                    (Some(own), _) => {
                        Remote { location: own.location.clone(), variables: own.variables()? }
                    }
                    (None, Some(sent)) => check_remote(sent).map(|()| sent.clone())?,
                    (None, None) => bail!(
                        "the cluster has no off-site repository, and the agent has no --snapshot_repository; run `ekiden offsite set`"
                    ),
                };
                let location = remote.of(&run.job.repository);
                Ok(Self {
                    run,
                    location,
                    variables: remote.variables,
                    reach: Reach::Directly(PROBING),
                })
            }
        }
    }

    /// Adds a part to `stored`. Creates the repository, or removes the locks of dead processes, if that is in the way.
    pub(super) async fn back_up(
        &self,
        backup: &Backup<'_>,
        stored: &mut Stored,
        progress: &(dyn Fn(f64) + Sync),
    ) -> Result<()> {
        let mut summary = self.try_backup(backup, progress).await;
        let failed = summary.as_ref().err().and_then(|it| it.downcast_ref::<Failed>());
        let (status, complaint) = failed.map_or((None, ""), |it| (it.status, &it.complaint));
        // Versions before 0.17 say the same of a repository that they cannot reach.
        if status == Some(NO_REPOSITORY)
            || (complaint.contains("unable to open config file") && self.version().await? < (0, 17))
        {
            self.quietly(&["init"]).await?;
            stored.is_first = true;
            summary = self.try_backup(backup, progress).await;
        } else if complaint.contains("locked") {
            self.quietly(&["unlock"]).await?;
            summary = self.try_backup(backup, progress).await;
        }
        let Line { snapshot_id, data_added, .. } = summary?;
        stored.parts.push(snapshot_id.context("restic has not named its snapshot")?);
        stored.added_bytes += data_added;
        Ok(())
    }

    async fn try_backup(
        &self,
        backup: &Backup<'_>,
        progress: &(dyn Fn(f64) + Sync),
    ) -> Result<Line> {
        let (above, name) =
            backup.folder.parent().zip(backup.folder.file_name()).context("no folder")?;
        // A fixed host lets restic find the snapshot before, and skip the files that have not changed.
        let fixed =
            ["backup", "--json", "--host=ekiden"].iter().chain(backup.options).chain(&["--"]);
        let arguments: Vec<_> = fixed.map(OsStr::new).chain([name]).collect();
        let mut last = Line::default();
        let mut read = |text: &str| {
            let Ok(line) = serde_json::from_str::<Line>(text) else { return false };
            let is_progress =
                (line.bytes_done, line.files_done) != (last.bytes_done, last.files_done);
            if last.snapshot_id.is_none() {
                if is_progress && line.message_type == "status" {
                    progress(line.percent_done);
                }
                last = line;
            }
            is_progress
        };
        match self.execute(&arguments, above, STALL, &mut read).await {
            Err(error)
                if !(backup.is_live
                    && error
                        .downcast_ref::<Failed>()
                        .is_some_and(|it| it.status == Some(INCOMPLETE))) =>
            {
                Err(error)
            }
            Ok(()) | Err(_) => Ok(last),
        }
    }

    /// Reading takes no lock, since a dead machine may have left one.
    pub(super) async fn restore(&self, part: &str, into: &Path, except: &[String]) -> Result<()> {
        let sparse = (self.version().await? >= (0, 15)).then_some("--sparse");
        let excluded = except.iter().flat_map(|it| ["--exclude", it]);
        let arguments = ["restore", "--no-lock", "--target=."]
            .into_iter()
            .chain(sparse)
            .chain(excluded)
            .chain(["--", part]);
        self.execute(&Vec::from_iter(arguments.map(OsStr::new)), into, LONGEST, &mut |_| false)
            .await
    }

    pub(super) async fn changes(&self, from: &str, to: &str) -> Result<Changes> {
        let (mut changes, mut is_whole) = (Changes::default(), false);
        let mut read = |text: &str| {
            let line: Line = serde_json::from_str(text).unwrap_or_default();
            is_whole |= line.message_type == "statistics";
            if line.message_type == "change" {
                changes.note(&line.path, &line.modifier);
            }
            true
        };
        let arguments =
            ["diff", "--no-lock", "--metadata", "--json", "--", from, to].map(OsStr::new);
        self.execute(&arguments, Path::new("/"), STALL, &mut read).await?;
        ensure!(is_whole, "restic has not listed the changes; it must be of version 0.14 or later");
        Ok(changes)
    }

    /// Deletes the snapshots that `forget` names, as far as they are here.
    pub(super) async fn thin(&self, forget: &[String]) -> Result<()> {
        self.quietly(&["unlock"]).await?;
        let listed = self.parts().await?;
        let unwanted = listed.iter().filter(|it| is_among(&it.id, forget));
        let ids: Vec<_> = unwanted.map(|it| it.id.as_str()).take(MAX_FORGOTTEN).collect();
        if ids.is_empty() {
            Ok(())
        } else {
            // A holder that is short of room would refuse the packs that are written anew.
            let sparing = self.run.job.automatic_bytes.map(|_| "--max-repack-size=0");
            self.quietly(&[&["forget", "--prune"], sparing.as_slice(), &ids[..]].concat()).await
        }
    }

    /// All of restic's snapshots, oldest first.
    pub(super) async fn parts(&self) -> Result<Vec<Part>> {
        let mut listed = None;
        let mut read = |text: &str| {
            listed = listed.take().or_else(|| serde_json::from_str(text).ok());
            true
        };
        let arguments = ["snapshots", "--no-lock", "--json"].map(OsStr::new);
        self.execute(&arguments, Path::new("/"), STALL, &mut read).await?;
        listed.context("restic has not listed the snapshots")
    }

    /// Checks the structure of the repository, and reads one of at most so many slices of its data.
    pub(super) async fn check(&self, slice: (u32, u32)) -> Result<()> {
        let checked = async {
            let (slice, slices) = super::reading::widened(slice, self.size().await?);
            let subset = format!("--read-data-subset={slice}/{slices}");
            self.quietly(&["check", "--no-lock", &subset]).await
        };
        checked.await.map_err(|error| {
            anyhow!(
                "{error:#}; if the repository is damaged, take a snapshot with --new_repository"
            )
        })
    }

    /// How many bytes the snapshots take in the repository.
    async fn size(&self) -> Result<u64> {
        #[derive(Deserialize)]
        struct Stats {
            total_size: u64,
        }
        let mut stats = None::<Stats>;
        let mut read = |text: &str| {
            stats = stats.take().or_else(|| serde_json::from_str(text).ok());
            true
        };
        let arguments = ["stats", "--no-lock", "--mode=raw-data", "--json"].map(OsStr::new);
        self.execute(&arguments, Path::new("/"), LONGEST, &mut read).await?;
        Ok(stats.context("restic has not told the repository's size")?.total_size)
    }

    /// Major and minor. It is asked for each time, since restic may be upgraded under a running agent.
    async fn version(&self) -> Result<(u32, u32)> {
        let parse = |text: &str| {
            let mut numbers = text.strip_prefix("restic ")?.split('.').map(|it| it.parse().ok());
            numbers.next()?.zip(numbers.next()?)
        };
        let mut version = None;
        let mut read = |text: &str| {
            version = version.or_else(|| parse(text));
            true
        };
        self.execute(&[OsStr::new("version")], Path::new("/"), STALL, &mut read).await?;
        version.context("restic has not told its version")
    }

    async fn quietly(&self, arguments: &[&str]) -> Result<()> {
        self.execute(
            &Vec::from_iter(arguments.iter().map(OsStr::new)),
            Path::new("/"),
            LONGEST,
            &mut |_| false,
        )
        .await
    }

    async fn start(&self, arguments: &[&OsStr], folder: &Path) -> Result<tokio::process::Child> {
        let Run { config, warden, job, cache, .. } = &self.run;
        let mut command = warden.dependent(&config.restic).await?;
        command.args(cache.is_none().then_some("--no-cache"));
        command.args(arguments).current_dir(folder).stderr(Stdio::piped());
        command.env("PATH", search_path()).envs(self.variables.iter().cloned());
        command.env("RESTIC_REPOSITORY", &self.location).env("RESTIC_PASSWORD", &job.keys.password);
        command
            .envs(cache.iter().map(|it| ("RESTIC_CACHE_DIR", it)))
            .env("RESTIC_PROGRESS_FPS", "1");
        command.spawn().context("could not start restic")
    }

    /// Ends once the repository does not answer. restic says nothing while it waits for a server that hangs.
    async fn silence(&self, Probing { every, limit }: Probing) -> String {
        let arguments = ["cat", "--no-lock", "config"].map(OsStr::new);
        loop {
            tokio::time::sleep(every).await;
            if let Ok(probe) = self.start(&arguments, Path::new("/")).await
                && tokio::time::timeout(limit, probe.wait_with_output()).await.is_err()
            {
                return format!(
                    "the repository has not answered for {} s; check its server and the network",
                    limit.as_secs()
                );
            }
        }
    }

    /// Returns only once restic has ended.
    async fn execute(
        &self,
        arguments: &[&OsStr],
        folder: &Path,
        patience: Duration,
        read: Reader<'_>,
    ) -> Result<()> {
        let mut process = self.start(arguments, folder).await?;
        let (output, errors) =
            process.stdout.take().zip(process.stderr.take()).context("no pipes")?;
        let broken = async {
            match &self.reach {
                Reach::Through(gateway) => gateway.broken().await,
                Reach::Directly(probing) => Box::pin(self.silence(*probing)).await,
            }
        };
        let ended = tokio::select! {
            ended = async { tokio::try_join!(follow(output, patience, read), complaint(errors)) } => ended,
            problem = broken => Err(anyhow!(problem)),
            () = self.run.cancel.cancelled() => Err(anyhow!("cancelled")),
        };
        if ended.is_err() {
            process.kill().await?;
        }
        let ended = ended.map_err(|error| anyhow!(self.redact(&format!("{error:#}"))));
        let (status, ((), complaint)) = (process.wait().await?, ended?);
        // Some versions go on after a file that they could not restore, and succeed.
        if !status.success() || complaint.contains("ignoring error") {
            let complaint =
                if complaint.is_empty() { status.to_string() } else { self.redact(&complaint) };
            bail!(Failed { status: status.code(), complaint });
        }
        Ok(())
    }

    /// Viewers read these messages, and a location may contain a password.
    fn redact(&self, text: &str) -> String {
        host::restic::redact(&self.location, text)
    }
}

#[cfg(test)]
mod tests {
    use model::copying::{Keys, Order};

    use super::*;

    #[test]
    fn variables_are_read_as_people_save_them_and_a_bad_line_is_not_quoted() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let offsite =
            Offsite { location: String::new(), environment: Some(file.path().to_owned()) };
        std::fs::write(&file, "\u{feff}# keys\r\nexport A = \"b=#c\"\r\n\r\nD='e'\r\n").unwrap();
        assert_eq!(
            offsite.variables().unwrap(),
            [("A".into(), "b=#c".into()), ("D".into(), "e".into())]
        );
        std::fs::write(&file, "A=b\nhush").unwrap();
        let problem = offsite.variables().unwrap_err().to_string();
        assert!(problem.starts_with("line 2 ") && !problem.contains("hush"), "{problem}");
    }

    async fn with_repository(
        location: String,
        probing: Probing,
        work: impl AsyncFnOnce(Restic<'_>),
    ) {
        let (folder, offsite) =
            (tempfile::tempdir().unwrap(), Offsite { location, environment: None });
        let config = SnapshotConfig { restic: "restic".into(), offsite: Some(offsite) };
        let job = Job {
            id: "thin".to_owned(),
            repository: "db".to_owned(),
            volumes: Vec::new(),
            order: Order::Hold,
            known_parts: None,
            automatic_bytes: None,
            host_paths: Default::default(),
            keys: Keys { password: "sesame".to_owned(), ..Keys::default() },
        };
        let (warden, cancel) =
            (Warden::open(folder.path().join("warden"), &[]), CancellationToken::new());
        let run = Run { config: &config, warden: &warden, job: &job, cache: None, cancel };
        let restic = Restic::open(run, &Place::Offsite).await.unwrap();
        Box::pin(work(Restic { reach: Reach::Directly(probing), ..restic })).await;
    }

    #[tokio::test]
    async fn a_server_that_accepts_connections_and_never_answers_is_given_up() {
        let server = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let location = format!("rest:http://{}/", server.local_addr().unwrap());
        let probing = Probing { every: Duration::ZERO, limit: Duration::from_secs(1) };
        with_repository(location, probing, async |restic| {
            let problem = restic.thin(&[]).await.unwrap_err().to_string();
            assert!(problem.starts_with("the repository has not answered for 1 s"), "{problem}");
        })
        .await;
    }

    #[tokio::test]
    async fn thinning_deletes_only_the_snapshots_that_it_names() {
        let folder = tempfile::tempdir().unwrap();
        let (path, mut stored) = (|name| folder.path().join(name), Stored::default());
        // A repository that answers is not disturbed by being asked.
        let probing = Probing { every: Duration::from_secs(1), ..PROBING };
        with_repository(path("offsite").display().to_string(), probing, async |restic| {
            std::fs::create_dir_all(path("volume/data")).unwrap();
            for tag in ["1", "2"] {
                let backup =
                    Backup { folder: &path("volume"), options: &["--tag", tag], is_live: false };
                restic.back_up(&backup, &mut stored, &|_| {}).await.unwrap();
            }
            let (unknown, thinned) = stored.parts.split_at(1);
            restic.thin(thinned).await.unwrap();
            let left = std::fs::read_dir(path("offsite/db/snapshots")).unwrap();
            let left =
                Vec::from_iter(left.map(|it| it.unwrap().file_name().into_string().unwrap()));
            assert!(matches!(&left[..], [id] if is_among(id, unknown)), "{left:?}");
        })
        .await;
    }
}
