//! Decides where the image of an app or a job comes from.

use anyhow::{Result, ensure};
use compose::{Policy, Resolved, Wanted};
use model::PathId;
use model::content::{Digest, ImageName};
use wire::content::Pull;

use super::docker::Image;
use super::own_tag;
use crate::flags::ImageFlags;

/// An image that a definition asks for.
#[derive(Debug, Clone)]
pub(in crate::apps) struct Wish {
    pub(in crate::apps) id: PathId,
    pub(in crate::apps) wanted: Wanted,
    /// What is deployed, if that has been pinned.
    pub(in crate::apps) before: Option<Resolved>,
    /// Whether only a flag pins its image: the cluster has no store.
    pub(in crate::apps) lacks_store: bool,
}

/// What is to be done for a wish.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Step {
    /// It names an image of the store.
    Pushed,
    Build,
    LookUp(Pull),
    Upload(Image),
    Push(Image),
    Done(Resolved),
}

impl Wish {
    pub(super) fn written(&self) -> String {
        self.wanted.name.clone().unwrap_or_else(|| own_tag(&self.id))
    }

    /// What is deployed under the same name.
    pub(super) fn kept(&self) -> Option<&Resolved> {
        self.before.as_ref().filter(|it| it.written == self.written())
    }

    /// What its image is built for, unless that is the `own` platform of the user's engine.
    pub(super) fn platform(
        &self,
        own: Option<&str>,
        of_agents: &[String],
    ) -> Result<Option<String>> {
        let Wanted { platform: None, build: Some(build), .. } = &self.wanted else {
            return Ok(self.wanted.platform.clone());
        };
        let is_same = |a: &str, b: &str| a.split('/').take(2).eq(b.split('/').take(2));
        let can_be_built = |it: &&String| {
            build.platforms.is_empty() || build.platforms.iter().any(|own| is_same(own, it))
        };
        let possible = Vec::from_iter(of_agents.iter().filter(can_be_built));
        ensure!(
            of_agents.is_empty() || !possible.is_empty(),
            "the image of {} is built for {}, but the agents run {}; add that to `build.platforms`",
            self.id,
            build.platforms.join(" and "),
            of_agents.join(" and ")
        );
        let is_native = possible.iter().any(|it| own.is_none_or(|own| is_same(own, it)));
        Ok(possible.first().filter(|_| !is_native).map(ToString::to_string))
    }

    /// `local` is what the user's engine has under its name.
    pub(super) fn step(&self, flags: ImageFlags, local: Option<&Image>) -> Step {
        let (Wanted { name, build, policy, .. }, written) = (&self.wanted, self.written());
        let is_stored = |it: &Resolved| ImageName::of(&it.name).is_some();
        let is_asked = name.is_none() || flags.build || flags.push;
        if build.is_some() && (is_asked || self.before.as_ref().is_some_and(is_stored)) {
            return Step::Build;
        } else if ImageName::of(&written).is_some() {
            return if build.is_some() { Step::Build } else { Step::Pushed };
        } else if self.lacks_store && self.before.is_none() && !flags.pull {
            return Step::Done(Resolved::unseen(&written));
        } else if build.is_some() && *policy == Policy::Build {
            return Step::Build;
        }
        let pull = policy.pull(&written, self.kept().is_some(), flags.pull);
        let has_digest = Digest::split(&written).1.is_some();
        match (local.filter(|_| !has_digest), self.kept().filter(|_| pull.is_none())) {
            (Some(local), _) if local.digest_at(&written).is_none() => Step::Upload(local.clone()),
            // An image that the store knows by its id is neither read nor sent.
            (Some(local), Some(kept)) if is_stored(kept) => Step::Upload(local.clone()),
            (_, Some(kept)) => Step::Done(kept.clone()),
            (_, None) => Step::LookUp(pull.unwrap_or_default()),
        }
    }
}

#[cfg(test)]
mod tests {
    use compose::Build;

    use super::*;

    const NONE: ImageFlags = ImageFlags { build: false, push: false, pull: false };
    const BUILD: ImageFlags = ImageFlags { build: true, ..NONE };
    const PULL: ImageFlags = ImageFlags { pull: true, ..NONE };

    /// The words say what the service has, and what is deployed.
    fn wish(words: &str) -> Wish {
        let has = |word| words.split(' ').any(|it| it == word);
        let pins = [
            ("pinned", "web", "web"),
            ("stored", "web", "ekiden.invalid/a"),
            ("other", "old", "old"),
        ];
        let before = pins.into_iter().find(|it| has(it.0)).map(|(_, written, name)| Resolved {
            written: written.into(),
            name: Digest::join(name, Some(Digest([1; 32]))),
            volumes: Some(Vec::new()),
            check: None,
        });
        let wanted = Wanted {
            name: has("image").then(|| "web".to_owned()),
            build: has("build").then(Build::default),
            policy: if has("always") { Policy::Always } else { Policy::Missing },
            platform: None,
        };
        Wish { id: PathId::parse("/a").unwrap(), wanted, before, lacks_store: has("storeless") }
    }

    #[test]
    fn a_tag_is_looked_up_once_and_built_only_on_request() {
        let kept = Step::Done(wish("pinned").before.unwrap());
        for (words, flags, step) in [
            ("build", NONE, Step::Build),
            ("build storeless", NONE, Step::Build),
            ("image build", NONE, Step::LookUp(Pull::Missing)),
            ("image build", BUILD, Step::Build),
            ("image build stored", NONE, Step::Build),
            ("image build pinned", NONE, kept.clone()),
            ("image build storeless", NONE, Step::Done(Resolved::unseen("web"))),
            ("image build storeless", BUILD, Step::Build),
            ("image storeless always", BUILD, Step::Done(Resolved::unseen("web"))),
            ("image storeless", PULL, Step::LookUp(Pull::Always)),
            ("image storeless pinned", NONE, kept.clone()),
            ("image pinned", NONE, kept),
            ("image other", NONE, Step::LookUp(Pull::Missing)),
            ("image pinned always", NONE, Step::LookUp(Pull::Always)),
        ] {
            assert_eq!(wish(words).step(flags, None), step, "{words}");
        }
    }

    #[test]
    fn a_build_is_for_the_processor_of_the_agents() {
        let (amd, arm) = ("linux/amd64".to_owned(), "linux/arm64".to_owned());
        let mut wish = wish("build");
        let chosen = |wish: &Wish, agents: &[&String]| {
            wish.platform(Some(&arm), &Vec::from_iter(agents.iter().copied().cloned()))
        };
        assert_eq!(chosen(&wish, &[&amd]).unwrap(), Some(amd.clone()));
        assert_eq!(
            [chosen(&wish, &[&amd, &arm]).unwrap(), chosen(&wish, &[]).unwrap()],
            [None, None]
        );
        wish.wanted.build =
            Some(Build { platforms: vec!["linux/amd64/v2".to_owned()], ..Build::default() });
        assert_eq!(chosen(&wish, &[&amd, &arm]).unwrap(), Some(amd.clone()));
        assert!(
            chosen(&wish, &[&arm])
                .unwrap_err()
                .to_string()
                .contains("add that to `build.platforms`")
        );
    }

    #[test]
    fn a_local_image_is_uploaded_unless_it_has_come_from_its_registry() {
        let from = |name| Image {
            repo_digests: vec![Digest::join(name, Some(Digest([2; 32])))],
            ..Image::default()
        };
        for (words, local, is_uploaded) in [
            ("image pinned", Image::default(), true),
            ("image", from("base"), true),
            ("image", from("docker.io/library/web"), false),
            ("image stored", from("web"), true),
            ("image storeless", Image::default(), false),
        ] {
            let step = wish(words).step(NONE, Some(&local));
            assert_eq!(step == Step::Upload(local), is_uploaded, "{words}");
        }
    }
}
