//! A Docker registry on loopback, behind a proxy that can throttle image layer downloads or stall them partway through.
//!
//! The registry is Debian's `docker-registry` with its own data folder. Docker accepts registries on loopback without
//! TLS. Images are pushed directly to the registry and pulled through the proxy.

mod gate;

use std::{fs, process::Stdio, time::Duration};

use anyhow::{Context, Result, ensure};
use serde_json::json;
use tempfile::TempDir;
use tokio::{
    io::AsyncReadExt,
    process::{Child, Command},
};

use self::gate::{Gate, Pace};
use crate::{containers::docker, curl, waiting::until};

/// How long the registry may take to answer.
const TIMEOUT: Duration = Duration::from_secs(30);

/// Size of each image's layer. The content is random, so that no two images share this layer.
const LAYER_BYTES: usize = 4 << 20;

/// User name for a private registry.
pub const USER: &str = "puller";

/// Password of [`USER`].
pub const PASSWORD: &str = "correct horse";

/// The user's line in the registry's htpasswd file. It contains the bcrypt hash of the password, computed with a low
/// cost factor.
const PASSWORD_LINE: &str = "puller:$2y$05$EkidenEkidenEkidenEki.MLlgdIME70ynuldWZ6q3UyzTq0VggIu\n";

/// A registry with its proxy. Dropping it stops both and removes the registry's images from the Docker Engine.
#[derive(Debug)]
pub struct Registry {
    port: u16,
    gate: Gate,
    images: Vec<String>,
    folder: TempDir,
    _process: Child,
}

impl Registry {
    /// Starts an empty registry without authentication and with unrestricted downloads.
    pub async fn start() -> Result<Self> {
        Self::start_with("", 200).await
    }

    /// Starts an empty registry that accepts only [`USER`].
    pub async fn start_private() -> Result<Self> {
        let auth = "auth:\n  htpasswd:\n    realm: test\n    path: ";
        Self::start_with(auth, 401).await
    }

    /// Starts a registry with `auth` in its configuration. `anonymous_status` is the expected status of a request
    /// without credentials.
    async fn start_with(auth: &str, anonymous_status: u16) -> Result<Self> {
        let folder = TempDir::with_prefix("ekiden-registry-")?;
        let file = |name: &str| folder.path().join(name);
        fs::write(file("users"), PASSWORD_LINE)?;
        let auth = match auth {
            "" => String::new(),
            auth => format!("{auth}{}\n", file("users").display()),
        };
        fs::write(
            file("config.yml"),
            format!(
                "version: 0.1\nstorage:\n  filesystem:\n    rootdirectory: {}\nhttp:\n  addr: 127.0.0.1:0\n{auth}",
                file("data").display()
            ),
        )?;
        let log = fs::File::create(file("log"))?;
        let process = Command::new("docker-registry")
            .arg("serve")
            .arg(file("config.yml"))
            .stdin(Stdio::null())
            .stdout(log.try_clone()?)
            .stderr(log)
            .kill_on_drop(true)
            .spawn()
            .context(
                "could not start `docker-registry` (Debian: apt-get install docker-registry)",
            )?;
        let port = until("the registry answers", TIMEOUT, async || {
            let port = listening_port(&fs::read_to_string(file("log"))?)?;
            let reply = curl::get(&format!("http://127.0.0.1:{port}/v2/")).await?;
            ensure!(
                reply.status == anonymous_status,
                "the registry returned status {}",
                reply.status
            );
            Ok(port)
        })
        .await
        .with_context(|| fs::read_to_string(file("log")).unwrap_or_default())?;
        let push_config = file("pushes");
        fs::create_dir(&push_config)?;
        fs::write(push_config.join("config.json"), config(port, PASSWORD))?;
        let gate = Gate::open(port).await?;
        Ok(Self { port, gate, images: Vec::new(), folder, _process: process })
    }

    /// Host and port for pulls, as used in image names.
    pub fn address(&self) -> String {
        format!("127.0.0.1:{}", self.gate.port())
    }

    /// Name of an image when it is pulled through the proxy. The image need not exist.
    pub fn image(&self, name: &str) -> String {
        format!("{}/{name}", self.address())
    }

    /// The content of a Docker `config.json` that authenticates pulls with this password.
    pub fn credentials(&self, password: &str) -> String {
        config(self.gate.port(), password)
    }

    /// Builds an image that consists of busybox plus a layer of random content, pushes it, and removes it from the
    /// Docker Engine. Returns the name by which the image can be pulled.
    pub async fn push(&mut self, name: &str) -> Result<String> {
        let mut random = vec![0; LAYER_BYTES];
        tokio::fs::File::open("/dev/urandom").await?.read_exact(&mut random).await?;
        let layer = self.folder.path().join("random");
        fs::write(&layer, random)?;
        let direct = format!("127.0.0.1:{}/{name}", self.port);
        let container = docker(&["create", "docker.io/busybox", "sh"]).await?;
        let container = container.trim();
        let copied =
            docker(&["cp", &layer.display().to_string(), &format!("{container}:/random")]).await;
        let committed = match copied {
            Ok(_) => docker(&["commit", container, &direct]).await,
            failed => failed,
        };
        docker(&["rm", container]).await?;
        committed?;
        let settings = self.folder.path().join("pushes").display().to_string();
        docker(&["--config", &settings, "push", &direct]).await?;
        docker(&["rmi", &direct]).await?;
        self.images.push(self.image(name));
        Ok(self.image(name))
    }

    /// Makes layer downloads stall partway through, until [`Self::open`] is called.
    pub fn close(&self) {
        self.gate.set(Pace::Closed);
    }

    /// Limits layer downloads to the given rate.
    pub fn slow_down(&self, bytes_per_second: usize) {
        self.gate.set(Pace::Slow(bytes_per_second));
    }

    /// Lifts all restrictions and resumes stalled downloads.
    pub fn open(&self) {
        self.gate.set(Pace::Free);
    }

    /// Number of requests for an image manifest so far. Every pull sends one, even if the image is present.
    pub fn manifests(&self) -> usize {
        self.gate.manifests()
    }

    /// Waits until the proxy has stalled at least `layers` downloads in total.
    pub async fn wait_for_stalls(&self, layers: usize) -> Result<()> {
        self.gate.wait_for_stalls(layers, TIMEOUT).await
    }
}

impl Drop for Registry {
    fn drop(&mut self) {
        for image in &self.images {
            // Ignore the result: the command fails if the image was never pulled.
            let _ = std::process::Command::new("docker")
                .args(["rmi", "--force", image])
                .stdout(Stdio::null())
                .stderr(Stdio::null())
                .status();
        }
    }
}

fn config(port: u16, password: &str) -> String {
    let entry = json!({"username": USER, "password": password});
    json!({"auths": {format!("127.0.0.1:{port}"): entry}}).to_string()
}

/// Reads the registry's port from its log. The registry picks the port itself, because a port chosen in advance could
/// be taken by another process before the registry binds it.
fn listening_port(log: &str) -> Result<u16> {
    // The line contains `msg="listening on 127.0.0.1:39609"`.
    let (_, rest) = log.split_once("listening on 127.0.0.1:").context("it is not listening yet")?;
    let (port, _) = rest.split_once('"').context("its log line is incomplete")?;
    Ok(port.parse()?)
}
