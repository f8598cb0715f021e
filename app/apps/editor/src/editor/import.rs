//! The state of the dialog while its text is a compose file or a `docker run` line. The server translates it.

use std::collections::BTreeMap;

use console_data::compose::{Item, Pasted, Plan, Remark, Role};
use kit::boot::{Boot, Lang};
use kit::components::{Toasts, focus_on};
use leptos::prelude::*;
use leptos::task::spawn_local;

use super::draft::Draft;
use super::editing::Finish;
use crate::api as compose;
use crate::folder::{self, Folder, MAX_TEXT};
use apps_kit::announce::announce;
use apps_kit::api::Outcome;
use apps_kit::files::{Chosen, Progress, store};
use apps_kit::fit::PAUSE;
use apps_kit::handover::Handover;
use apps_kit::i18n::phrases::Done;
use apps_kit::urls;
use wire::volumes::DataChoice;

/// What the user has typed, by the names of variables or the paths of files.
pub(super) type Answers = RwSignal<BTreeMap<String, String>>;

#[derive(Clone, Copy)]
pub(super) struct Import {
    draft: Draft,
    pub(super) is_active: Memo<bool>,
    pub(super) group: RwSignal<String>,
    pub(super) variables: Answers,
    pub(super) files: Answers,
    pub(super) folder: RwSignal<Option<Folder>>,
    pub(super) progress: RwSignal<Option<Progress>>,
    /// Why what was chosen last could not be taken.
    pub(super) file_problem: RwSignal<Option<String>>,
    /// The latest answer, which stays until the next one.
    pub(super) plan: RwSignal<Option<Plan>>,
    /// The group that the text is meant for, if that is a project already. Its own page then takes the text.
    pub(super) project: RwSignal<Option<String>>,
    pub(super) is_busy: RwSignal<bool>,
    pub(super) data: RwSignal<DataChoice>,
    question: Memo<Option<Pasted>>,
    lang: Lang,
    toasts: Toasts,
}

impl Import {
    /// `parent` is the group that is being viewed; `None` if the dialog takes no compose file. With `is_meant`, it takes
    /// nothing else.
    pub(super) fn new(draft: Draft, parent: Option<String>, is_meant: bool) -> Self {
        let (group, folder) = (RwSignal::new(String::new()), RwSignal::new(None::<Folder>));
        let (variables, files, lang): (Answers, Answers, Lang) =
            (RwSignal::default(), RwSignal::default(), Boot::here().lang);
        let is_new = parent.is_some();
        let is_active = Memo::new(move |_| {
            is_meant
                || (is_new
                    && draft.is_json.get()
                    && draft.text.with(|it| wire::compose::is_meant(it)))
        });
        let question = Memo::new(move |_| {
            let text =
                Some(draft.text.get()).filter(|it| is_active.get() && !it.trim().is_empty())?;
            Some(Pasted {
                text,
                group: group.get(),
                parent: parent.clone()?,
                variables: variables.get(),
                files: files.get(),
                lang: lang.tag().to_owned(),
                folder: folder.with(|it| Some(it.as_ref()?.listed.clone())),
                is_draft: true,
            })
        });
        let import = Self {
            draft,
            is_active,
            group,
            variables,
            files,
            folder,
            progress: RwSignal::new(None),
            file_problem: RwSignal::new(None),
            plan: RwSignal::new(None),
            project: RwSignal::new(None),
            is_busy: RwSignal::new(false),
            data: RwSignal::default(),
            question,
            lang,
            toasts: Toasts::here(),
        };
        Effect::new(move |_| match question.get() {
            Some(asked) => set_timeout(
                move || spawn_local(async move { drop(import.ask(&asked, true).await) }),
                PAUSE,
            ),
            None => {
                import.plan.set(None);
                import.project.set(None);
            }
        });
        import
    }

    /// Takes a project's folder, a compose file, or single files that it needs.
    pub(super) fn choose(self, chosen: Vec<Chosen>) {
        spawn_local(async move {
            self.file_problem.try_set(self.take(chosen).await.err());
            self.progress.try_set(None);
        });
    }

    async fn take(self, mut chosen: Vec<Chosen>) -> Result<(), String> {
        let asked = self
            .plan
            .try_with_untracked(|it| Some(it.as_ref()?.files.clone()))
            .flatten()
            .unwrap_or_default();
        let place =
            |name: &str| asked.iter().find(|it| it.rsplit('/').next() == Some(name)).cloned();
        if let [only] = &chosen[..]
            && !only.path.contains('/')
            && place(&only.path).is_none()
            && [".yaml", ".yml"].iter().any(|it| only.path.ends_with(it))
        {
            self.draft.text.try_set(only.text(self.lang, MAX_TEXT).await?);
        } else if let Some((name, main)) = folder::locate(&mut chosen) {
            let text = main.text(self.lang, MAX_TEXT).await?;
            self.folder.try_set(Some(Folder::list(self.lang, name, chosen, self.progress).await?));
            self.draft.text.try_set(text);
        } else if chosen.iter().any(|it| it.path.contains('/')) {
            return Err(crate::i18n::ComposeWords::of(self.lang).no_file.to_owned());
        } else {
            for file in chosen {
                let text = file.text(self.lang, MAX_TEXT).await?;
                self.files
                    .try_update(|all| all.insert(place(&file.path).unwrap_or(file.path), text));
            }
        }
        Ok(())
    }

    /// `None` if the user has typed on, the server has not answered, or it needs more of the folder.
    async fn ask(self, asked: &Pasted, is_draft: bool) -> Option<Plan> {
        let if_wanted =
            || self.question.try_with_untracked(|it| it.as_ref() == Some(asked)).filter(|it| *it);
        if_wanted()?;
        let answer =
            compose::plan(&Pasted { is_draft, ..asked.clone() }).await.map_err(|it| it.reason());
        let project = compose::project(asked, answer.as_ref().ok()).await;
        if_wanted()?;
        self.project.set(project);
        let plan = answer.map_err(|it| self.fail(it)).ok()?;
        if let Some(folder) = self.folder.get_untracked().filter(|_| !plan.unread.is_empty()) {
            let folder = folder
                .with_contents(self.lang, &plan.unread)
                .await
                .map_err(|it| self.fail(it))
                .ok()?;
            if_wanted()?;
            // That is a new question.
            self.folder.set(Some(folder));
            return None;
        }
        self.plan.set(Some(plan.clone()));
        Some(plan)
    }

    fn fail(self, text: String) {
        let refusal = Remark { text, ..Remark::default() };
        self.plan.try_update(|it| it.get_or_insert_default().refusal = Some(refusal));
    }

    /// Plans once more, since the text or the cluster may have changed, and creates the result.
    pub(super) fn submit(self, finish: Finish) {
        if self.question.with_untracked(Option::is_none) {
            return focus_on(EDITOR);
        }
        if std::mem::replace(&mut *self.is_busy.write(), true) {
            return;
        }
        spawn_local(async move {
            match self.create().await {
                Ok(Some(page)) => return finish.try_run(Some(page)).unwrap_or(()),
                Ok(None) => {}
                Err(why) => self.fail(why),
            }
            self.is_busy.try_set(false);
            self.progress.try_set(None);
            focus_on(
                "[data-testid=compose-refusal], [data-testid=left-behind], [data-lacks-image], [data-testid=compose-fit]",
            );
        });
    }

    /// Returns the page that comes next; `None` if the plan says why there is none.
    async fn create(self) -> Result<Option<String>, String> {
        let knows_of_image =
            self.plan.with_untracked(|shown| shown.as_ref().is_some_and(|plan| plan.lacks_image));
        let (asked, plan) = loop {
            let Some(asked) = self.question.try_get_untracked().flatten() else { return Ok(None) };
            match self.ask(&asked, false).await {
                Some(plan) => break (asked, plan),
                None if self.question.try_with_untracked(|it| it.as_ref() == Some(&asked))
                    == Some(true) =>
                {
                    return Ok(None);
                }
                None => {}
            }
        };
        let project = self.project.get_untracked();
        // Images are looked up only now, so the user has yet to see that one is missing.
        let data = self.data.get_untracked();
        let needs_user = (plan.lacks_image && !knows_of_image)
            || !plan.left_behind.iter().all(|it| data.settles(it));
        if project.is_none() && (plan.requests.is_empty() || needs_user) {
            return Ok(None);
        }
        // The review of a project uploads what is text, but does not have the files of a folder.
        let blobs = self.folder.with_untracked(|it| it.as_ref().map(Folder::blobs));
        if project.is_none() || blobs.is_some() {
            store::upload(self.lang, &plan.uploads, blobs.unwrap_or_default(), self.progress)
                .await?;
        }
        if let Some(group) = project {
            let page = format!("{}&tab=file&modal=review-file", urls::group(&group));
            let folder = asked.folder.zip(plan.source);
            Handover { group, text: asked.text, others: asked.files, folder }.leave();
            return Ok(Some(page));
        }
        let deployment = compose::create(&plan, data).await.map_err(|it| it.reason())?;
        let (id, page) = match &plan.items[..] {
            [Item { id, role: Role::App, .. }] => (id, urls::app(id)),
            [Item { id, .. }] => (id, urls::job(id)),
            _ => (&plan.group, urls::group(&plan.group)),
        };
        announce(
            self.lang,
            self.toasts,
            &Done::Created(id.clone()),
            &Outcome { app: None, deployment },
        );
        Ok(Some(page))
    }
}

const EDITOR: &str = "[data-testid=json-editor]";
