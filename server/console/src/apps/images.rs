//! Asks the agents what the images of a compose file are, as `ekiden deploy` does, and with the rights of the user.

use axum::http::{Request, StatusCode};
use compose::{Input, Member, Problem, Project, Remark, Resolved, Translation, translate};
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use kit::api::FailedChange;
use model::content::ImageName;
use serde_json::{Value, json};
use wire::content::{Found, LOOKUP_PATH, Listing, Lookup, PATH, Pull};

use super::AppsConsole;
use crate::forms::exchange;

const AT_ONCE: usize = 4;

/// What the agents have found, or why they have not.
type Outcome = Result<Found, String>;

/// The answers so far. Without any, each service keeps the image that is deployed under its name.
#[derive(Debug, Clone, Default)]
pub(super) struct Images(Vec<(Lookup, Outcome)>);

/// A translation, and the questions whose answers would change it.
pub(super) struct Attempt {
    pub(super) translation: Translation,
    pub(super) open: Vec<Lookup>,
}

impl Images {
    pub(super) fn translate(&self, input: &mut Input<'_>) -> Attempt {
        input.images.clear();
        let first = translate(input);
        let Ok(Project { members, .. }) = &first.project else {
            return Attempt { translation: first, open: Vec::new() };
        };
        let (mut open, mut warnings, mut refusal) = (Vec::<Lookup>::new(), Vec::new(), None);
        for member in members {
            let name = member.id.name().unwrap_or_default();
            let remark = |problem| Remark { place: member.place.clone(), problem };
            let deployed = input.member(name);
            let mut image = deployed.and_then(|it| kept(member, it));
            if let Some(question) = question(member, image.as_ref()) {
                if let Some((_, outcome)) = self.0.iter().find(|it| is_same(&it.0, &question)) {
                    let (mut new, problem) =
                        Resolved::looked_up(&question.image, outcome.as_ref(), image.as_ref());
                    // The question may have been about the pin, only to learn its health check.
                    new.written = image.map_or(new.written, |it| it.written);
                    if deployed.is_some_and(|it| !new.may_replace(it)) {
                        let why = outcome.clone().err().unwrap_or_default();
                        refusal.get_or_insert(remark(Problem::ImageStays {
                            name: question.image,
                            why,
                        }));
                    } else {
                        warnings.extend(problem.map(remark));
                    }
                    image = Some(new);
                } else if !open.iter().any(|it| is_same(it, &question)) {
                    open.push(question);
                }
            }
            input.images.extend(image.map(|it| (name.to_owned(), it)));
        }
        let mut translation = if input.images.is_empty() { first } else { translate(input) };
        translation
            .warnings
            .retain(|it| open.is_empty() || !matches!(it.problem, Problem::UnseenVolumes(_)));
        translation.warnings.extend(warnings);
        translation.project = refusal.map_or(translation.project, Err);
        Attempt { translation, open }
    }
}

/// The image that is deployed, if the file still has its name.
pub(super) fn kept(member: &Member, deployed: &Value) -> Option<Resolved> {
    let is_meant =
        |it: &Resolved| member.image.name.as_ref().is_none_or(|name| *name == it.written);
    Resolved::recorded(deployed).filter(is_meant)
}

fn question(member: &Member, kept: Option<&Resolved>) -> Option<Lookup> {
    let wanted = &member.image;
    let (app, platform) = (member.id.to_string(), wanted.platform.clone());
    // A browser builds nothing, so what has been built stays. A tag of the store means what was pushed last.
    let written = wanted.name.as_ref().filter(|_| kept.is_none() || wanted.build.is_none());
    let pull =
        |it: &str| wanted.policy.pull(it, kept.is_some() && ImageName::of(it).is_none(), false);
    let (image, pull) = written.and_then(|it| Some((it, pull(it)?))).or_else(|| {
        let unchecked = kept.filter(|it| it.check.is_none() && !member.kind.is_job())?;
        Some((&unchecked.name, Pull::Missing))
    })?;
    Some(Lookup { app, image: image.clone(), platform, pull })
}

fn is_same(a: &Lookup, b: &Lookup) -> bool {
    (&a.image, &a.platform, a.pull) == (&b.image, &b.platform, b.pull)
}

impl AppsConsole {
    /// This takes as long as an agent needs to pull the images. The error is for the user.
    pub(super) async fn look_up(&self, questions: Vec<Lookup>) -> Result<Images, String> {
        let ask = async |question: Lookup| match self.ask_agents(&question).await {
            Ok(outcome) => Ok((question, outcome)),
            Err(why) => Err(format!("{}: {why}", question.image)),
        };
        stream::iter(questions).map(ask).buffered(AT_ONCE).try_collect().await.map(Images)
    }

    async fn ask_agents(&self, question: &Lookup) -> Result<Outcome, String> {
        let failure = match self.call("POST", LOOKUP_PATH, Some(json!(question).to_string())).await
        {
            Ok(found) => return serde_json::from_str(&found).map(Ok).map_err(|it| it.to_string()),
            Err(failure) => failure,
        };
        // The second is also for a cluster without an engine so far, in which the service waits for one.
        let is_missing = failure.status == StatusCode::NOT_FOUND
            || (failure.status == StatusCode::UNPROCESSABLE_ENTITY && self.has_store().await);
        if is_missing { Ok(Err(failure.reason())) } else { Err(failure.reason()) }
    }

    async fn has_store(&self) -> bool {
        let listing = self.call("GET", PATH, None).await.unwrap_or_default();
        serde_json::from_str::<Listing>(&listing).is_ok_and(|it| it.unavailable.is_none())
    }

    pub(super) async fn call(
        &self,
        method: &str,
        path: &str,
        body: Option<String>,
    ) -> Result<String, FailedChange> {
        let (mut head, ()) = Request::new(()).into_parts();
        head.extensions.insert(self.observer.caller.clone());
        exchange(self.api.clone(), method, path.to_owned(), body, &head).await
    }
}
