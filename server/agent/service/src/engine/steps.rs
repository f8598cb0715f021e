//! Carries out the steps of launches. The core decides which step comes next.

use std::borrow::Cow;
use std::fmt::Display;
use std::path::Path;
use std::sync::{Arc, MutexGuard, PoisonError};
use std::time::Duration;

use agent_core::container::{ContainerName, ContainerSpec, Kind, ProcessSpec};
use agent_core::engine_options::Credentials;
use agent_core::{Command, Launch, LaunchFailure, Spec, Step};
use containerizer::{Error, Owner, Pull, PullOutcome};
use futures_util::future::OptionFuture;
use model::cause::{EndCause, is_missing_image};
use model::hooks::Hook;
use model::mounting::Mounting;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tracing::{debug, warn};

use super::{Containers, secret_files};
use crate::content::{Fetches, NoHolder};
use crate::images::Held;
use crate::network::resolv_conf;
use crate::{tokens, volumes, work_dir};

/// Interval between two progress reports of a pull.
const PROGRESS_INTERVAL: Duration = Duration::from_secs(3);
/// What Go says when a server answers its TLS in plain text.
const WANTS_TLS: &str = "HTTP response to HTTPS client";

/// What is kept for each launch until its container has been created, and again while its hooks are due.
pub(super) type Preparations = std::collections::BTreeMap<ContainerName, Preparation>;

#[derive(Default)]
pub(super) struct Preparation {
    pub(super) cancel: CancellationToken,
    pub(super) hooks: Vec<Hook>,
    /// Keeps the image from being collected between the pull and the creation.
    image: Option<Held>,
}

/// Who could not provide an image.
enum PullError {
    Engine(Error),
    Store(anyhow::Error),
}

impl Containers {
    /// Takes one step, and reports how it went.
    pub(crate) fn take_step(&self, step: Step, launch: Arc<Launch>) {
        let cancel = matches!(step, Step::Prepare | Step::Pull).then(|| {
            let mut preparations = self.preparations();
            preparations.entry(launch.name.clone()).or_default().cancel.clone()
        });
        if step == Step::Start && !launch.post_start.is_empty() {
            let hooks = launch.post_start.clone();
            self.preparations().entry(launch.name.clone()).or_default().hooks = hooks;
        }
        let this = self.clone();
        self.spawn(async move {
            let work = Box::pin(this.step(step, &launch));
            let outcome = cancel.unwrap_or_default().run_until_cancelled(work).await;
            let outcome = outcome.unwrap_or(Err(LaunchFailure::Cancelled));
            if step == Step::Create || outcome.is_err() {
                this.preparations().remove(&launch.name);
            }
            let name = launch.name.clone();
            this.report(match outcome {
                Ok(()) => Command::StepTaken(name, step),
                Err(failure) => Command::LaunchFailed(name, failure),
            })
            .await;
        });
    }

    /// Cuts a fetch or a pull short, and lets go of the image.
    pub(crate) fn cancel(&self, name: &ContainerName) {
        if let Some(preparation) = self.preparations().remove(name) {
            preparation.cancel.cancel();
        }
    }

    async fn step(&self, step: Step, launch: &Launch) -> Result<(), LaunchFailure> {
        let engine = self.engine(&launch.name);
        let answer = match (step, &launch.spec) {
            (Step::Prepare, _) => {
                let fetches = self.prepare(launch).await;
                let fetches = fetches
                    .map_err(|text| LaunchFailure::Failed(self.note_failure(launch, text)))?;
                self.fetch(launch, fetches).await?;
                return self.await_writers(launch).await;
            }
            (Step::Pull, Spec::Docker(spec)) => {
                let provided = self.provide_image(&launch.name, spec).await;
                provided.map_err(|error| self.pull_failure(launch, spec, error))?;
                return self.await_writers(launch).await;
            }
            (Step::Pull, Spec::Process(_) | Spec::Sandbox(_)) => Ok(()),
            (Step::Create, _) => {
                let spec = self.spec_with_token(launch).await.map_err(LaunchFailure::Failed)?;
                let spec =
                    Box::pin(self.content.complete(launch, spec)).await.map_err(|error| {
                        LaunchFailure::Failed(self.note_failure(launch, format!("{error:#}")))
                    })?;
                let spec = Box::pin(self.with_mounting(spec))
                    .await
                    .map_err(|text| LaunchFailure::Failed(self.note_failure(launch, text)))?;
                let volumes = match spec.as_ref() {
                    Spec::Docker(spec) => &spec.volumes[..],
                    Spec::Process(spec) => &spec.volumes,
                    Spec::Sandbox(_) => &[],
                };
                secret_files::write(&launch.secret_files, volumes).await?;
                resolv_conf::write(&self.secrets.of(launch.name.as_str()), &spec).await?;
                match spec.as_ref() {
                    Spec::Docker(spec) => engine.create(spec).await,
                    Spec::Process(spec) => self.create_process(spec).await,
                    Spec::Sandbox(_) => Ok(()),
                }
            }
            (Step::Start, _) => {
                self.line_times.watch(launch.sandbox()).await;
                engine.start(launch.name.as_str()).await
            }
        };
        answer.map_err(|error| {
            if step == Step::Create && error.is_missing_image() {
                return LaunchFailure::ImageGone(error.to_string());
            }
            self.engine_failure(launch, &error)
        })
    }

    /// Follows each step that may take long, since a program may write meanwhile.
    async fn await_writers(&self, launch: &Launch) -> Result<(), LaunchFailure> {
        let waited = Box::pin(self.content.await_writers(launch)).await;
        waited
            .map_err(|error| LaunchFailure::Failed(self.note_failure(launch, format!("{error:#}"))))
    }

    fn engine_failure(&self, launch: &Launch, error: &Error) -> LaunchFailure {
        let message = secret_files::explain(&launch.secret_files, error.to_string());
        let message = self.note_failure(launch, message);
        match error {
            Error::Pull { image, message: answer } if is_missing_image(answer) => {
                LaunchFailure::Because(EndCause::ImageNotFound(image.clone()), message)
            }
            Error::Pull { image, .. } => {
                LaunchFailure::Because(EndCause::PullFailed(image.clone()), message)
            }
            _ if error.is_engine_response() || launch.name.kind() == Kind::Process => {
                LaunchFailure::Failed(message)
            }
            _ => LaunchFailure::NoResponse(message),
        }
    }

    fn pull_failure(
        &self,
        launch: &Launch,
        spec: &ContainerSpec,
        error: PullError,
    ) -> LaunchFailure {
        let error = match error {
            PullError::Engine(error) => return self.engine_failure(launch, &error),
            PullError::Store(error) => error,
        };
        let cause =
            if error.is::<NoHolder>() { EndCause::ImageNotFound } else { EndCause::PullFailed };
        let error = Error::Pull { image: spec.image.clone(), message: format!("{error:#}") };
        LaunchFailure::Because(
            cause(spec.image.clone()),
            self.note_failure(launch, error.to_string()),
        )
    }

    /// Closes the volumes that are new, and puts subpaths in the place of their volumes.
    async fn with_mounting<'a>(&self, spec: Cow<'a, Spec>) -> Result<Cow<'a, Spec>, String> {
        let mut container = match spec.as_ref() {
            Spec::Docker(it) if it.options.mounting != Mounting::default() => it.clone(),
            Spec::Docker(_) | Spec::Process(_) | Spec::Sandbox(_) => return Ok(spec),
        };
        let subpaths = self.subpaths.clone();
        let work = move || {
            let options = &container.options;
            for it in options.seeded_folders.iter().filter(|_| options.mounting.closes_new_volumes)
            {
                volumes::unused::close(Path::new(it))
                    .map_err(|error| format!("could not set the mode of `{it}`: {error}"))?;
            }
            subpaths.pin(&mut container).map(|()| container)
        };
        let container = tokio::task::spawn_blocking(work).await.map_err(text)??;
        Ok(Cow::Owned(Spec::Docker(container)))
    }

    async fn create_process(&self, spec: &ProcessSpec) -> Result<(), Error> {
        let mut spec = spec.clone();
        if let Some(holder) = spec.surroundings.holder.clone() {
            self.engines.of(Kind::Docker).admit(&holder, &mut spec).await?;
        }
        self.engines.of(Kind::Process).create_process(&spec).await
    }

    async fn spec_with_token<'a>(&self, launch: &'a Launch) -> Result<Cow<'a, Spec>, String> {
        let mut spec = Cow::Borrowed(&launch.spec);
        if launch.needs_token {
            let (tokens, name) = (self.tokens.clone(), launch.name.clone());
            let token =
                tokio::task::spawn_blocking(move || tokens.issue(&name)).await.map_err(text)?;
            let token =
                token.map_err(|error| format!("the executor cannot get a token: {error}"))?;
            spec.to_mut().set_variable(tokens::VARIABLE, token);
        }
        Ok(spec)
    }

    /// Creates the sandbox. Returns what is to be fetched into it, and for whom.
    async fn prepare(&self, launch: &Launch) -> Result<(Fetches, Option<Owner>), String> {
        let (user, is_handed_over) = match &launch.spec {
            Spec::Docker(spec) => (spec.sandbox_owner.as_deref(), true),
            // The command's supervisor will make the user the owner of the sandbox.
            Spec::Process(spec) => {
                (spec.user.as_deref().filter(|_| !launch.fetch.is_empty()), false)
            }
            Spec::Sandbox(_) => (None, false),
        };
        let may_be_of_image =
            matches!(&launch.spec, Spec::Docker(it) if it.options.has_mesos_defaults);
        let owner = match OptionFuture::from(user.map(work_dir::ids)).await {
            Some(Err(work_dir::Error::NoUser(_))) if may_be_of_image => None,
            found => found.transpose().map_err(text)?,
        };
        self.on_sandbox(launch, move |sandbox| {
            work_dir::create_sandbox(sandbox)?;
            let owner = owner.filter(|_| is_handed_over);
            owner.map_or(Ok(()), |owner| work_dir::chown_sandbox(sandbox, owner))
        })
        .await?;
        if launch.wants_network()
            && self.engine(&launch.name).has_network(overlay::NAME).await.map_err(text)?
        {
            self.report(Command::NamesakeFound(launch.name.clone())).await;
        }
        for folder in launch.volumes.clone() {
            let require = move || volumes::require(Path::new(&folder));
            tokio::task::spawn_blocking(require).await.map_err(text)?.map_err(text)?;
        }
        for folder in launch.shared_folders.clone() {
            let create = move || work_dir::create_shared_folder(Path::new(&folder));
            tokio::task::spawn_blocking(create).await.map_err(text)?.map_err(text)?;
        }
        let provided = tokio::select! {
            provided = Box::pin(self.content.provide(launch)) => provided,
            never = self.report_store(&launch.name) => match never {},
        };
        let fetches = provided.map_err(|error| format!("{error:#}"))?;
        Ok((fetches, owner.map(|(uid, gid)| Owner { uid, gid })))
    }

    /// A fetch delays only its own launch.
    async fn fetch(
        &self,
        launch: &Launch,
        (Fetches { files, folders }, owner): (Fetches, Option<Owner>),
    ) -> Result<(), LaunchFailure> {
        if launch.fetch.is_empty() {
            return Ok(());
        }
        let sandbox = Path::new(launch.sandbox());
        let failed = |text| LaunchFailure::Failed(self.note_failure(launch, text));
        let fetch = async {
            self.fetcher.fetch(&files, sandbox, owner).await.map_err(|error| {
                let cause = EndCause::FetchFailed(error.uri().to_owned());
                LaunchFailure::Because(cause, self.note_failure(launch, error.to_string()))
            })?;
            let copied = self.content.copy_folders(folders, sandbox, owner).await;
            copied.map_err(|it| failed(format!("{it:#}")))
        };
        let fetched = tokio::select! {
            fetched = fetch => fetched,
            never = self.report_fetch(launch) => match never {},
        };
        self.activity.counts().fetches_succeeded += u64::from(fetched.is_ok());
        self.activity.counts().fetches_failed += u64::from(fetched.is_err());
        fetched?;
        self.on_sandbox(launch, |_| Ok(())).await.map_err(failed)
    }

    /// Changes a sandbox, and then sets its permissions.
    async fn on_sandbox(
        &self,
        launch: &Launch,
        change: impl FnOnce(&Path) -> Result<(), work_dir::Error> + Send + 'static,
    ) -> Result<(), String> {
        let (access, sandbox, kind) =
            (self.access, launch.sandbox().to_owned(), launch.name.kind());
        let _turn = self.sandbox_turns.acquire().await;
        let work = tokio::task::spawn_blocking(move || {
            change(Path::new(&sandbox)).map_err(text)?;
            let protected = access.protect(Path::new(&sandbox), kind);
            protected
                .map_err(|error| format!("could not set the permissions of `{sandbox}`: {error}"))
        });
        work.await.map_err(text)?
    }

    /// Sends a progress report if the fetch is slow, so that the launch does not look stuck.
    async fn report_fetch(&self, launch: &Launch) -> ! {
        tokio::time::sleep(PROGRESS_INTERVAL).await;
        let count = launch.fetch.len();
        let text = format!("Fetching {count} {}", if count == 1 { "file" } else { "files" });
        self.report(Command::LaunchProgress(launch.name.clone(), text)).await;
        std::future::pending().await
    }

    /// Reports again and again, so that Marathon does not take a long copy for a launch that is stuck.
    async fn report_store(&self, name: &ContainerName) -> ! {
        for round in 1..u32::MAX {
            tokio::time::sleep(PROGRESS_INTERVAL).await;
            let seconds = (PROGRESS_INTERVAL * round).as_secs();
            let text = format!("Fetching from the cluster's store for {seconds} s");
            self.report(Command::LaunchProgress(name.clone(), text)).await;
        }
        std::future::pending().await
    }

    /// Pulls an image of the store from this agent's own registry, and any other from where it says.
    async fn provide_image(
        &self,
        name: &ContainerName,
        spec: &ContainerSpec,
    ) -> Result<(), PullError> {
        let served = self.content.served(&spec.image).await.map_err(PullError::Store)?;
        let held = self
            .images
            .as_ref()
            .map(|it| it.hold(served.as_ref().map_or(&spec.image, |it| &it.name)));
        if let Some(preparation) = self.preparations().get_mut(name) {
            preparation.image = held;
        }
        let Some(served) = served else {
            return self.pull(name, spec).await.map_err(PullError::Engine);
        };
        let must_pull = tokio::select! {
            fetched = Box::pin(self.content.fetch_image(&served)) => fetched.map_err(PullError::Store)?,
            never = self.report_store(name) => match never {},
        };
        if !must_pull {
            return Ok(());
        }
        if !served.is_loaded() {
            let mut local =
                ContainerSpec { image: served.name.clone(), force_pull: false, ..spec.clone() };
            local.options.credentials = Some(Credentials(served.credentials.clone()));
            match self.pull(name, &local).await {
                Err(Error::Pull { message, .. }) if message.contains(WANTS_TLS) => {}
                Err(error @ Error::Pull { .. }) => {
                    self.content.doubt(served.root).await;
                    return Err(PullError::Engine(error));
                }
                pulled => return pulled.map_err(PullError::Engine),
            }
        }
        let loaded = tokio::select! {
            loaded = Box::pin(self.content.load_image(&served)) => loaded.map_err(PullError::Store)?,
            never = self.report_store(name) => match never {},
        };
        if let Some(images) = &self.images {
            images.note(&loaded).await;
        }
        Ok(())
    }

    /// Makes sure that the image is present, and reports the progress of a pull.
    async fn pull(&self, name: &ContainerName, spec: &ContainerSpec) -> Result<(), Error> {
        let (sender, updates) = watch::channel(String::new());
        let progress = move |text| drop(sender.send_replace(text));
        let request = Pull {
            image: &spec.image,
            force: spec.force_pull,
            platform: spec.options.platform.as_deref(),
            sandbox: Path::new(&spec.sandbox),
            credentials: spec.options.credentials.as_ref().map(|it| it.0.as_str()),
            progress: &progress,
        };
        let start = tokio::time::Instant::now();
        let pulled = tokio::select! {
            biased;
            pulled = self.engine(name).pull(&request) => pulled?,
            never = self.report_pull(name, updates) => match never {},
        };
        if let (PullOutcome::Image, Some(images)) = (pulled, self.images.clone()) {
            self.activity.record_pull(start.elapsed());
            // A cancellation must not leave a pulled image unrecorded, or it would never be collected.
            let image = spec.image.clone();
            let _stopping = self.spawn(async move { images.note(&image).await }).await;
        }
        Ok(())
    }

    async fn report_pull(&self, name: &ContainerName, mut updates: watch::Receiver<String>) -> ! {
        loop {
            tokio::time::sleep(PROGRESS_INTERVAL).await;
            if updates.has_changed().unwrap_or(false) {
                let text = updates.borrow_and_update().clone();
                self.report(Command::LaunchProgress(name.clone(), text)).await;
            }
        }
    }

    /// Logs why a launch failed, and writes it to the sandbox, where users look first.
    fn note_failure(&self, launch: &Launch, message: String) -> String {
        let (name, sandbox) = (&launch.name, launch.sandbox().to_owned());
        warn!(container.name = %name, "the container of `{sandbox}` could not be launched: {message}");
        let note = format!("Failed to launch container: {message}");
        let written = self.tracker.spawn_blocking(move || {
            if let Err(error) = work_dir::note_failure(Path::new(&sandbox), &note) {
                debug!("could not write the launch failure to `{sandbox}`: {error}");
            }
            sandbox
        });
        let line_times = self.line_times.clone();
        self.spawn(async move {
            if let Ok(sandbox) = written.await {
                line_times.finish(&sandbox).await;
            }
        });
        message
    }

    pub(super) fn preparations(&self) -> MutexGuard<'_, Preparations> {
        self.preparations.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn text(error: impl Display) -> String {
    error.to_string()
}
