//! Runs the user's `docker`, which brings its contexts, credentials and builders.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{Read as _, Seek as _, SeekFrom, stderr};
use std::path::Path;
use std::process::Stdio;
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use compose::{Build, BuildSecret};
use model::cause::is_missing_image;
use model::content::Digest;
use model::lifetime::ImageCheck;
use serde_json::Value;
use tokio::io::AsyncWriteExt as _;
use tokio::process::Command;
use tokio::time::timeout;
use wire::content::Claim;

use super::Trees;
use super::names::{repository, tag};
use crate::output::{note, visible};
use crate::progress::Progress;

/// An engine that takes longer for a question counts as down.
const PATIENCE: Duration = Duration::from_secs(20);
/// From this version on, the client chooses BuildKit by itself, and needs a plugin for it.
const WITH_PLUGIN: u32 = 23;
const LOG_TAIL: u64 = 256 << 10;
const MISSING: &str = "cannot run the program `docker`; install it, or add its folder to PATH";

/// An image of the user's engine.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(super) struct Image {
    pub(super) id: String,
    /// Such as `nginx@sha256:…`.
    pub(super) repo_digests: Vec<String>,
    pub(super) platform: String,
    pub(super) volumes: Vec<String>,
    pub(super) check: ImageCheck,
}

impl Image {
    /// What the registry in `name` calls it.
    pub(super) fn digest_at(&self, name: &str) -> Option<Digest> {
        let own = self.repo_digests.iter().filter(|it| repository(it) == repository(name));
        own.filter_map(|it| Digest::split(it).1).next()
    }

    /// The same without the digest that containerd's store gives every image, unless its registry has it.
    ///
    /// # Errors
    /// If the registry cannot say.
    pub(super) async fn confirmed(&self, name: &str) -> Result<Self> {
        // The other store knows a digest only from a pull or a push.
        let Some(digest) = self.digest_at(name).filter(|it| it.to_string() == self.id) else {
            return Ok(self.clone());
        };
        let pinned = Digest::join(repository(name), Some(digest));
        let is_here = ["127.", "localhost:", "localhost/"].iter().any(|it| name.starts_with(it));
        match ask(&["manifest", "inspect", &format!("--insecure={is_here}"), "--", &pinned]).await {
            Ok(_) => Ok(self.clone()),
            Err(error) if is_unknown_to_registry(&error.to_string()) => {
                Ok(Self { repo_digests: Vec::new(), ..self.clone() })
            }
            Err(error) => Err(error),
        }
    }

    pub(super) fn claim(&self, claim: Claim) -> Claim {
        Claim { platform: Some(self.platform.clone()), source: Some(self.id.clone()), ..claim }
    }
}

/// Docker Hub denies access to a repository that does not exist.
fn is_unknown_to_registry(answer: &str) -> bool {
    is_missing_image(answer)
        || ["no such manifest", "denied", "unauthorized"].iter().any(|it| answer.contains(it))
}

/// What the user's engine runs, such as `linux/arm64`.
pub(super) async fn platform() -> Result<String> {
    Ok(ask(&["version", "--format={{.Server.Os}}/{{.Server.Arch}}"]).await?.trim().to_owned())
}

pub(super) async fn inspect(name: &str) -> Result<Image> {
    let json: Value = serde_json::from_str(&ask(&["image", "inspect", "--", name]).await?)?;
    image_of(&json[0], name).with_context(|| format!("docker has no image `{name}`"))
}

fn image_of(json: &Value, name: &str) -> Option<Image> {
    let texts = |key: &str| json[key].as_array().into_iter().flatten().filter_map(Value::as_str);
    let id = json["Id"].as_str()?;
    // The engine also takes a name such as `db` for the beginning of an id.
    let is_chance = name.len() < 12
        && name.bytes().all(|it| it.is_ascii_hexdigit())
        && !texts("RepoTags").any(|it| (repository(it), tag(it)) == (name, tag(name)));
    let volumes = json["Config"]["Volumes"].as_object().into_iter().flatten();
    let mut volumes = Vec::from_iter(volumes.map(|it| it.0.clone()));
    volumes.sort();
    (!is_chance).then_some(Image {
        id: id.to_owned(),
        repo_digests: texts("RepoDigests").map(str::to_owned).collect(),
        platform: format!("{}/{}", json["Os"].as_str()?, json["Architecture"].as_str()?),
        volumes,
        check: ImageCheck::of(&json["Config"]["Healthcheck"]),
    })
}

/// Builds an image and gives it the name `tag`. Unless `is_verbose`, only the step that it is at is shown, and all of
/// its output if it fails.
pub(super) async fn build(
    build: &Build,
    (tag, platform): (&str, Option<&str>),
    trees: &Trees,
    is_verbose: bool,
) -> Result<Image> {
    let mut bases = Vec::new();
    for (number, (name, base)) in build.bases.iter().enumerate() {
        let tag = format!("{}-base-{number}", repository(tag).replace(['/', ':', '.'], "-"));
        Box::pin(self::build(base, (&tag, platform), trees, is_verbose)).await?;
        bases.push(format!("--build-context={name}=docker-image://{tag}"));
    }
    let has_own_buildkit = major(&ask(&["--version"]).await?).is_some_and(|it| it < WITH_PLUGIN);
    let private = tempfile::tempdir()?;
    let id_file = private.path().join("id");
    let (arguments, variables) = arguments(build, trees);
    let mut command = docker(&["build", &format!("--tag={tag}")]);
    command.arg("--iidfile").arg(&id_file).args(platform.map(|it| format!("--platform={it}")));
    // An attestation has the time in it, so that every build would be a change.
    command.args(bases).args(arguments).envs(variables).env("BUILDX_NO_DEFAULT_ATTESTATIONS", "1");
    if has_own_buildkit && std::env::var_os("DOCKER_BUILDKIT").is_none() {
        command.env("DOCKER_BUILDKIT", "1");
    }
    command.current_dir(&trees.folder).stdin(Stdio::piped());
    let log = private.path().join("log");
    if is_verbose {
        command.stdout(stderr());
    } else {
        let file = File::create(&log)?;
        command.stdout(file.try_clone()?).stderr(file);
    }
    let mut child = command.spawn().context(MISSING)?;
    if let Some((mut input, text)) = child.stdin.take().zip(build.inline.as_ref()) {
        // If it has ended already, its status says why.
        let _ = input.write_all(text.as_bytes()).await;
    }
    let status = match is_verbose {
        true => child.wait().await?,
        false => {
            Progress::during(child.wait(), || format!("building {tag}: {}", last_step(&log)))
                .await?
        }
    };
    if !status.success() {
        let output = std::fs::read(&log).unwrap_or_default();
        String::from_utf8_lossy(&output).lines().for_each(|it| note(&visible(it)));
        // Compose has its own BuildKit, so a project may need it although its owner has never heard of it.
        ensure!(
            has_own_buildkit || ask(&["buildx", "version"]).await.is_ok(),
            "`docker build` has failed, so nothing has changed. If the build has `$BUILDPLATFORM`, `RUN --mount`, `secrets`, `ssh` or `additional_contexts`, those need BuildKit; install Docker's buildx plugin"
        );
        bail!("`docker build` has failed, so nothing has changed");
    }
    // With containerd's store, some builders write an id that the engine does not know the image by.
    match inspect(std::fs::read_to_string(&id_file).unwrap_or_default().trim()).await {
        Ok(image) => Ok(image),
        Err(_) => inspect(tag).await.context("the builder has not loaded the image into the engine; choose one that does with `docker buildx use default`"),
    }
}

/// The latest line that begins a step, as `#7 [2/4] RUN make` does, or `Step 2/4 : RUN make` without BuildKit.
fn last_step(log: &Path) -> String {
    let mut tail = Vec::new();
    // A step that writes more than this is shown without its name.
    let _ = File::open(log).and_then(|mut file| {
        file.seek(SeekFrom::Start(file.metadata()?.len().saturating_sub(LOG_TAIL)))?;
        file.read_to_end(&mut tail)
    });
    let text = String::from_utf8_lossy(&tail);
    let step = text.lines().rev().find_map(|line| {
        let rest = line.strip_prefix('#').and_then(|it| Some(it.split_once(' ')?.1));
        rest.filter(|it| it.starts_with('[')).or_else(|| line.strip_prefix("Step "))
    });
    step.unwrap_or("…").to_owned()
}

/// What follows `docker build`, and the variables that hold its secrets.
fn arguments(build: &Build, trees: &Trees) -> (Vec<String>, BTreeMap<String, String>) {
    let (mut all, mut variables) = (build.options.clone(), BTreeMap::new());
    let located = |path: &str| trees.locate(path).display().to_string();
    for (at, (id, secret)) in build.secrets.iter().enumerate() {
        all.push(match secret {
            BuildSecret::File(path) => format!("--secret=id={id},src={}", located(path)),
            BuildSecret::Value(value) => {
                variables.insert(format!("EKIDEN_BUILD_SECRET_{at}"), value.clone());
                format!("--secret=id={id},env=EKIDEN_BUILD_SECRET_{at}")
            }
        });
    }
    let is_url = build.context.contains("://")
        || ["git@", "github.com/"].iter().any(|it| build.context.starts_with(it));
    let context = if is_url { build.context.clone() } else { located(&build.context) };
    all.extend(match (&build.inline, &build.dockerfile) {
        (Some(_), _) => Some("--file=-".to_owned()),
        (None, Some(path)) if is_url => Some(format!("--file={path}")),
        (None, path) => {
            path.as_ref().map(|it| format!("--file={}", Path::new(&context).join(it).display()))
        }
    });
    all.extend(["--".to_owned(), context]);
    (all, variables)
}

/// Pushes an image, and returns what its registry calls it.
pub(super) async fn push(image: &Image, name: &str) -> Result<Digest> {
    // Another build may have taken the name since.
    ask(&["tag", "--", &image.id, name]).await?;
    let status = docker(&["push", "--", name]).stdout(stderr()).status().await.context(MISSING)?;
    ensure!(status.success(), "`docker push {name}` has failed, so nothing has changed");
    let digest = inspect(&image.id).await?.digest_at(name);
    digest.with_context(|| format!("docker has pushed {name}, but knows no digest for it"))
}

pub(super) async fn save(id: &str, to: File) -> Result<()> {
    finish(docker(&["save", "--", id]).stdout(to)).await.map(drop)
}

async fn ask(arguments: &[&str]) -> Result<String> {
    let answer = timeout(PATIENCE, finish(docker(arguments).stdout(Stdio::piped()))).await;
    answer
        .ok()
        .with_context(|| format!("docker has not answered within {} s", PATIENCE.as_secs()))?
}

async fn finish(command: &mut Command) -> Result<String> {
    let child = command.stderr(Stdio::piped()).spawn().context(MISSING)?;
    let output = Box::pin(child.wait_with_output()).await?;
    ensure!(output.status.success(), "docker: {}", String::from_utf8_lossy(&output.stderr).trim());
    Ok(String::from_utf8_lossy_owned(output.stdout))
}

fn docker(arguments: &[&str]) -> Command {
    let mut command = Command::new("docker");
    command.args(arguments).stdin(Stdio::null()).kill_on_drop(true);
    command
}

/// Of `Docker version 20.10.24+dfsg1, build 297e128`.
fn major(version: &str) -> Option<u32> {
    version.strip_prefix("Docker version ")?.split('.').next()?.parse().ok()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn paths_start_from_the_project_and_secrets_stay_off_the_command_line() {
        let trees = Trees::new("/p".into());
        let secrets =
            [("a", BuildSecret::File("key".into())), ("b", BuildSecret::Value("pw".into()))];
        let mut build = Build {
            context: "web".into(),
            dockerfile: Some("D".into()),
            secrets: secrets.map(|(id, it)| (id.to_owned(), it)).into(),
            ..Build::default()
        };
        let (words, variables) = arguments(&build, &trees);
        assert_eq!(
            words.join(" "),
            "--secret=id=a,src=/p/key --secret=id=b,env=EKIDEN_BUILD_SECRET_1 --file=/p/web/D -- /p/web"
        );
        assert_eq!(variables["EKIDEN_BUILD_SECRET_1"], "pw");
        build.context = "https://example.com/a.git#main".into();
        assert_eq!(arguments(&build, &trees).0[2..], ["--file=D", "--", &build.context]);
    }

    #[test]
    fn the_step_of_a_build_is_found_in_the_log_of_either_builder() {
        let log = tempfile::NamedTempFile::new().unwrap();
        for (text, step) in [
            ("#6 [1/4] FROM a\n#7 [2/4] RUN make\n#7 0.3 [cc] a.o\n", "[2/4] RUN make"),
            ("Step 2/4 : RUN make\n ---> Running\n", "2/4 : RUN make"),
        ] {
            std::fs::write(log.path(), text).unwrap();
            assert_eq!(last_step(log.path()), step);
        }
    }

    #[test]
    fn a_name_is_not_the_beginning_of_an_id() {
        let json = |tag| json!({"Id": "sha256:db01", "RepoTags": [tag], "Os": "linux", "Architecture": "arm64"});
        assert_eq!(image_of(&json("other:1"), "db"), None);
        assert_eq!(image_of(&json("db:latest"), "db").unwrap().platform, "linux/arm64");
        assert_eq!(major("Docker version 20.10.24+dfsg1, build 297e128"), Some(20));
    }
}
