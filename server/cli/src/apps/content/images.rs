//! Builds, looks up and pushes images, until each has the name that goes into its definition.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context as _, Result, ensure};
use compose::{Input, Project, Resolved};
use futures_util::{StreamExt as _, TryStreamExt as _, stream};
use http::{Method, StatusCode};
use model::content::{Digest, ImageName};
use model::lifetime::ImageCheck;
use wire::content::{Found, LOOKUP_PATH, Lookup, Pull};

use super::choice::Step;
use super::docker::{self, Image};
use super::names::{repository, tag};
use super::{Release, Wish, home, pushed};
use crate::client::{Failure, request};
use crate::flags::ImageFlags;
use crate::output::{inert_lines, note, warn};
use crate::progress::Progress;

/// An agent may have to pull the image first.
const LONGEST: Duration = Duration::from_secs(3_600);
pub(super) const AT_ONCE: usize = 4;

/// What the agents have found, or why they have not.
pub(super) type Outcome = std::result::Result<Found, String>;

/// One wish on its way.
struct Case<'a> {
    wish: &'a Wish,
    step: Step,
    /// What the user's engine has under its name.
    local: Option<Image>,
}

impl Release<'_> {
    /// The outcomes, in the order of the wishes. Nothing is uploaded yet.
    pub(in crate::apps) async fn resolve(
        &mut self,
        wishes: &[Wish],
        flags: ImageFlags,
        is_dry_run: bool,
    ) -> Result<Vec<Resolved>> {
        let cases =
            wishes.iter().map(|wish| Case { wish, step: wish.step(flags, None), local: None });
        // One service may run the image that another builds, so those come first.
        let (mut built, mut others): (Vec<_>, Vec<_>) =
            cases.partition(|it| it.wish.wanted.build.is_some());
        self.look_up(&mut built).await?;
        self.build(&mut built, flags).await?;
        find_locally(&mut others, &built, flags).await;
        self.look_up(&mut others).await?;
        let (mut all, mut digests) = (BTreeMap::new(), BTreeMap::new());
        for Case { wish, step, .. } in built.into_iter().chain(others) {
            let written = wish.written();
            let (name, Image { volumes, check, .. }) = match step {
                Step::Upload(image) => {
                    let digest = Some(self.pack(&image, &home(&wish.id)).await?);
                    (ImageName { path: wish.id.clone(), tag: None, digest }.to_string(), image)
                }
                Step::Push(image) => {
                    let key = (image.id.clone(), Digest::split(&written).0.to_owned());
                    if is_dry_run {
                        note(&format!("{} would be pushed.", inert_lines(&key.1)));
                    } else if !digests.contains_key(&key) {
                        digests.insert(key.clone(), docker::push(&image, &key.1).await?);
                    }
                    let digest = digests.get(&key).copied().or(image.digest_at(&written));
                    (Digest::join(&key.1, digest), image)
                }
                Step::Done(resolved) => {
                    all.insert(&wish.id, resolved);
                    continue;
                }
                Step::Pushed | Step::Build | Step::LookUp(_) => {
                    let found = pushed(&self.listing, &written);
                    all.insert(&wish.id, found.unwrap_or_else(|| Resolved::unseen(&written)));
                    continue;
                }
            };
            all.insert(
                &wish.id,
                Resolved { written, name, volumes: Some(volumes), check: Some(check) },
            );
        }
        Ok(wishes.iter().filter_map(|it| all.get(&it.id).cloned()).collect())
    }

    /// Asks for the `HEALTHCHECK`s that are still unknown: of pushed images, and of pins from before 0.28.0.
    pub(in crate::apps) async fn learn_checks(
        &self,
        draft: &Project,
        input: &mut Input<'_>,
    ) -> Result<()> {
        for member in draft.members.iter().filter(|it| !it.kind.is_job()) {
            let image = input.images.get_mut(member.id.name().unwrap_or_default());
            let Some(image) = image.filter(|it| it.check.is_none() && it.volumes.is_some()) else {
                continue;
            };
            let (app, platform) = (member.id.to_string(), member.image.platform.clone());
            let question = Lookup { app, image: image.name.clone(), platform, pull: Pull::Missing };
            let found = Box::pin(self.ask(&question)).await?.ok().and_then(|it| it.healthcheck);
            image.check = found.as_ref().map(ImageCheck::of);
            if found.is_none() {
                warn(&format!(
                    "{}: no agent has told whether {} has a HEALTHCHECK; give the service a `healthcheck` if it needs one",
                    member.id, image.written
                ));
            }
        }
        Ok(())
    }

    async fn build(&self, cases: &mut [Case<'_>], flags: ImageFlags) -> Result<()> {
        let mut open = Vec::from_iter(cases.iter_mut().filter(|it| it.step == Step::Build));
        for Wish { id, wanted, before, .. } in open.iter().map(|it| it.wish) {
            ensure!(
                !flags.push || wanted.name.is_some(),
                "--push needs to know where the image of {id} goes; give it a name such as `image: registry.example.com/shop/web`"
            );
            // A build that changes nothing needs no upload.
            if !flags.push && before.is_none() {
                self.need_store(&format!("the image of {id}"))?;
            }
        }
        let mut done: Vec<(&Wish, Image)> = Vec::new();
        let asks = !open.is_empty() && !self.listing.platforms.is_empty();
        let own = if asks { docker::platform().await.ok() } else { None };
        for case in &mut open {
            let (wish @ Wish { id, wanted, .. }, written) = (case.wish, case.wish.written());
            let Some(build) = &wanted.build else { continue };
            let twin = done.iter().find(|it| it.0.wanted == *wanted);
            let image = if let Some((_, image)) = twin {
                image.clone()
            } else {
                note(&format!("Building the image of {id}."));
                let platform = wish.platform(own.as_deref(), &self.listing.platforms)?;
                let image = (Digest::split(&written).0, platform.as_deref());
                let image =
                    Box::pin(docker::build(build, image, self.trees, self.is_verbose)).await;
                image.with_context(|| format!("cannot build the image of {id}"))?
            };
            done.push((wish, image.clone()));
            case.step = if flags.push { Step::Push(image) } else { Step::Upload(image) };
        }
        Ok(())
    }

    /// Asks the cluster about each distinct image once.
    async fn look_up(&self, cases: &mut [Case<'_>]) -> Result<()> {
        let is_same = |a: &Lookup, b: &Lookup| {
            (&a.image, &a.platform, a.pull) == (&b.image, &b.platform, b.pull)
        };
        let mut questions: Vec<Lookup> = Vec::new();
        for question in cases.iter().filter_map(Case::question) {
            if !questions.iter().any(|it| is_same(it, &question)) {
                questions.push(question);
            }
        }
        let names = Vec::from_iter(questions.iter().map(|it| &*it.image)).join(", ");
        let text = || format!("the agents look up {}", wording::format::clipped(&names, 200));
        let asking = stream::iter(&questions).map(|it| Box::pin(self.ask(it))).buffered(AT_ONCE);
        let outcomes: Vec<Outcome> = Progress::during(asking.try_collect(), text).await?;
        for case in cases {
            let Some(own) = case.question() else { continue };
            if let Some((_, outcome)) =
                questions.iter().zip(&outcomes).find(|it| is_same(it.0, &own))
            {
                let remark;
                (case.step, remark) = after_lookup(case.wish, outcome, case.local.take());
                remark.iter().for_each(|it| warn(&format!("{}: {it}", case.wish.id)));
            }
        }
        Ok(())
    }

    pub(super) async fn ask(&self, question: &Lookup) -> Result<Outcome> {
        let request = request(Method::POST, LOOKUP_PATH, serde_json::to_vec(question)?)?;
        let error = match self.api.client.repeat(request, LONGEST).await {
            Ok(response) => return Ok(Ok(serde_json::from_slice(response.body())?)),
            Err(error) => error,
        };
        self.need_store(&format!("pinning {}", question.image))?;
        // The second is for a cluster without an engine so far, in which the service waits for one.
        let statuses = [StatusCode::NOT_FOUND, StatusCode::UNPROCESSABLE_ENTITY];
        if statuses.iter().any(|it| Failure::has_status(&error, *it)) {
            return Ok(Err(error.to_string()));
        }
        Err(error.context(format!("cannot look up the image {}", question.image)))
    }
}

impl Case<'_> {
    fn question(&self) -> Option<Lookup> {
        let Step::LookUp(pull) = self.step else { return None };
        let (app, platform) = (self.wish.id.to_string(), self.wish.wanted.platform.clone());
        Some(Lookup { app, image: self.wish.written(), platform, pull })
    }
}

/// Gives the services without `build` what has just been built, or what the user's engine has. There need be no engine.
async fn find_locally(cases: &mut [Case<'_>], built: &[Case<'_>], flags: ImageFlags) {
    let mut known = BTreeMap::new();
    for case in cases {
        let name = case.wish.written();
        let is_namesake = |it: &str| (repository(it), tag(it)) == (repository(&name), tag(&name));
        let mut builds =
            built.iter().filter(|it| matches!(it.step, Step::Upload(_) | Step::Push(_)));
        if Digest::split(&name).1.is_some() {
            continue;
        } else if let Some(other) = builds.find(|it| is_namesake(&it.wish.written())) {
            case.step = other.step.clone();
        } else if matches!(
            case.step,
            Step::LookUp(_) | Step::Done(Resolved { volumes: Some(_), .. })
        ) {
            if !known.contains_key(&name) {
                known.insert(name.clone(), Box::pin(local_image(case.wish)).await);
            }
            case.local = known[&name].clone();
            case.step = case.wish.step(flags, case.local.as_ref());
        }
    }
}

/// What the user's engine has under the name of `wish`.
async fn local_image(wish: &Wish) -> Option<Image> {
    let name = wish.written();
    let image = docker::inspect(&name).await.ok()?;
    // The registry has confirmed the pin that is deployed, and an image of the store is uploaded wherever it has come from.
    let is_settled = |it: &Resolved| {
        ImageName::of(&it.name).is_some() || Digest::split(&it.name).1 == image.digest_at(&name)
    };
    if wish.kept().is_some_and(is_settled) {
        return Some(image);
    }
    Some(image.confirmed(&name).await.unwrap_or_else(|error| {
        if wish.kept().is_some() {
            warn(&format!(
                "{}: your engine has another {name} than is deployed, and its registry cannot say whether you have built that, so the deployed one stays: {error}",
                wish.id
            ));
        }
        image.clone()
    }))
}

/// The next step, and what to tell the user.
fn after_lookup(wish: &Wish, outcome: &Outcome, local: Option<Image>) -> (Step, Option<String>) {
    let is_stored = |it: &Resolved| ImageName::of(&it.name).is_some();
    match (outcome, local, wish.kept()) {
        (Err(_), ..) if wish.wanted.build.is_some() => (Step::Build, None),
        // A registry that is down must not put an old image from the user's engine in the place of a pin.
        (Err(why), Some(local), kept) if kept.is_none_or(is_stored) => (
            Step::Upload(local),
            Some(format!(
                "your engine's {} is uploaded, since the agents cannot pull it: {why}",
                wish.written()
            )),
        ),
        // An agent that shares the user's engine has it, and no other could get it.
        (Ok(Found { digest: None, .. }), Some(local), kept) if kept.is_none_or(is_stored) => {
            (Step::Upload(local), None)
        }
        (_, _, kept) => {
            let (resolved, problem) = Resolved::looked_up(&wish.written(), outcome.as_ref(), kept);
            (Step::Done(resolved), problem.map(|it| it.text(wording::Lang::En)))
        }
    }
}

#[cfg(test)]
mod tests {
    use compose::{Build, Wanted};
    use model::PathId;

    use super::*;

    #[test]
    fn what_the_agents_do_not_find_is_built_uploaded_kept_or_left_to_them() {
        let wanted = Wanted { name: Some("web:1".into()), ..Wanted::default() };
        let mut wish =
            Wish { id: PathId::parse("/a").unwrap(), wanted, before: None, lacks_store: false };
        let (digest, gone, local) = (Digest([1; 32]), Err("no such image".into()), Image::default);
        let found = Ok(Found { digest: Some(digest.to_string()), ..Found::default() });
        let (Step::Done(pin), None) = after_lookup(&wish, &found, None) else { panic!("no pin") };
        assert_eq!(pin.name, format!("web:1@{digest}"));
        assert!(
            after_lookup(&wish, &Ok(Found::default()), None).1.unwrap().contains("no registry")
        );
        assert_eq!(after_lookup(&wish, &gone, None).0, Step::Done(Resolved::unseen("web:1")));
        let (step, remark) = after_lookup(&wish, &gone, Some(local()));
        assert!(
            step == Step::Upload(local())
                && remark.unwrap().ends_with("cannot pull it: no such image")
        );
        assert_eq!(
            after_lookup(&wish, &Ok(Found::default()), Some(local())).0,
            Step::Upload(local())
        );
        wish.before = Some(pin.clone());
        assert_eq!(after_lookup(&wish, &gone, Some(local())).0, Step::Done(pin));
        wish.wanted.build = Some(Build::default());
        assert_eq!(after_lookup(&wish, &gone, None).0, Step::Build);
    }
}
