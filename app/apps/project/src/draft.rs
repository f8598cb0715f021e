//! What has been edited and not deployed. The browser's tab keeps it, so it outlasts a reload but not the session.

use std::collections::BTreeMap;

use console_data::FieldChange;
use console_data::compose::Folder;
use console_data::project::{Field, FieldEdit, Member};
use kit::boot::{Boot, Lang};
use kit::components::{Icon, Modal};
use kit::format::clipped;
use leptos::prelude::*;
use leptos::web_sys::Storage;
use serde::{Deserialize, Serialize};
use wire::hidden::HIDDEN;
use wire::projects::Source;

use crate::i18n::{self as say, ProjectWords};
use crate::{Project, review};
use apps_kit::i18n::deployments;

/// How many edits the banner names.
const MAX_NAMED: usize = 4;

/// An edited compose file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct FileEdit {
    /// What was deployed when the editing began.
    pub(crate) base: Option<Source>,
    pub(crate) source: Source,
}

/// The draft of one group.
#[derive(Clone, Copy)]
pub(crate) struct Unsent {
    pub(crate) edits: RwSignal<Vec<FieldEdit>>,
    pub(crate) file: RwSignal<Option<FileEdit>>,
    /// The files that the compose file needs and the cluster does not keep. They may have passwords, and are not stored.
    pub(crate) others: RwSignal<BTreeMap<String, String>>,
    /// The folder that the file has come from. It is not stored either.
    pub(crate) folder: RwSignal<Option<Folder>>,
}

fn storage() -> Option<Storage> {
    window().session_storage().ok()?
}

impl Unsent {
    pub(crate) fn of(group: &str) -> Self {
        let this = Self {
            edits: RwSignal::default(),
            file: RwSignal::default(),
            others: RwSignal::default(),
            folder: RwSignal::default(),
        };
        let user = Boot::here().user.map(|it| it.name).unwrap_or_default();
        let key = format!("ekiden-draft:{user}:{group}");
        // The first run reads, after hydration, and each later one writes.
        Effect::new(move |last: Option<()>| {
            let now = (this.edits.get(), this.file.get());
            let Some(storage) = storage() else { return };
            if last.is_none() {
                let text = storage.get_item(&key).ok().flatten().unwrap_or_default();
                if let Ok((edits, file)) = wire::lean::from_str::<(_, Option<_>)>(&text) {
                    this.edits.set(edits);
                    this.file.set(now.1.or(file));
                }
            } else if now == (Vec::new(), None) {
                let _ = storage.remove_item(&key);
            } else {
                // A full storage only loses the draft at a reload.
                let _ = storage.set_item(&key, &serde_json::to_string(&now).unwrap_or_default());
            }
        });
        this
    }

    /// Forgets the edited file, and all that came with it.
    pub(crate) fn drop_file(self) {
        self.file.try_set(None);
        self.others.try_set(BTreeMap::new());
        self.folder.try_set(None);
    }

    pub(crate) fn set(self, member: &Member, field: Field, value: Option<String>) {
        self.edits.update(|all| set(all, member, field, value));
    }

    pub(crate) fn cell(self, member: Memo<Option<Member>>, field: Field) -> Cell {
        let field = StoredValue::new(field);
        let deployed = Memo::new(move |_| member.with(|it| it.as_ref()?.shown(&field.get_value())));
        let edit = Memo::new(move |_| {
            let (id, field) = (member.with(|it| Some(it.as_ref()?.id.clone()))?, field.get_value());
            self.edits
                .with(|all| all.iter().find(|it| it.member == id && it.field == field).cloned())
        });
        Cell { unsent: self, member, field, deployed, edit }
    }
}

/// An edit remembers the value from which it began, and ends when the deployed value is typed again.
fn set(all: &mut Vec<FieldEdit>, member: &Member, field: Field, value: Option<String>) {
    let deployed = member.shown(&field);
    match all.iter().position(|it| it.member == member.id && it.field == field) {
        Some(at) if value == deployed => drop(all.remove(at)),
        Some(at) => all[at].value = value,
        None if value == deployed => {}
        None => all.push(FieldEdit { member: member.id.clone(), field, was: deployed, value }),
    }
}

/// One field of one member, as an input sees it.
#[derive(Clone, Copy)]
pub(crate) struct Cell {
    unsent: Unsent,
    member: Memo<Option<Member>>,
    field: StoredValue<Field>,
    pub(crate) deployed: Memo<Option<String>>,
    edit: Memo<Option<FieldEdit>>,
}

impl Cell {
    pub(crate) fn is_edited(self) -> bool {
        self.edit.with(Option::is_some)
    }

    /// `None` for a variable that is removed.
    pub(crate) fn value(self) -> Option<String> {
        self.edit.get().map_or_else(|| self.deployed.get(), |it| it.value)
    }

    pub(crate) fn set(self, value: Option<String>) {
        if let Some(member) = self.member.get_untracked() {
            self.unsent.set(&member, self.field.get_value(), value);
        }
    }

    pub(crate) fn reset(self) {
        self.set(self.deployed.get_untracked());
    }
}

/// Says what is waiting, on every tab.
pub(crate) fn banner(project: Project) -> AnyView {
    let (lang, words, modal, edits) =
        (Boot::here().lang, ProjectWords::here(), Modal::here(), project.unsent.edits);
    let has_edits = Memo::new(move |_| !edits.with(Vec::is_empty));
    let summary = move || {
        edits.with(|all| {
            let named = all
                .iter()
                .take(MAX_NAMED)
                .map(|it| format!("{}: {}", project.name_of(&it.member), describe(lang, it)));
            let more = (all.len() > MAX_NAMED).then(|| "…".to_owned());
            Vec::from_iter(named.chain(more)).join(" · ")
        })
    };
    let view = move || {
        has_edits.get().then(|| view! {
            <div class="banner info draft" data-testid="draft">
                <Icon name="edit"/>
                <div class="grow"><b role="status">{move || say::not_deployed(lang, edits.with(Vec::len))}</b>" "{summary}</div>
                <div class="row">
                    <button type="button" class="btn quiet" data-testid="btn-discard" on:click=move |_| edits.set(Vec::new())>{words.discard}</button>
                    <a class="btn primary" href=move || modal.href(review::OF_EDITS, "") data-noscroll="" data-testid="btn-review">{words.review}</a>
                </div>
            </div>
        })
    };
    view.into_any()
}

fn describe(lang: Lang, FieldEdit { field, was, value, .. }: &FieldEdit) -> String {
    let shown = |text: &Option<String>| {
        let text = text.as_deref()?;
        Some(if matches!(field, Field::Variable(_)) {
            HIDDEN.to_owned()
        } else {
            clipped(text, 40)
        })
    };
    deployments::field(
        lang,
        &FieldChange { path: field.path().to_owned(), from: shown(was), to: shown(value) },
    )
}

#[cfg(test)]
mod tests {
    use console_data::project::MemberKind;

    use super::*;

    fn web(mem: f64) -> Member {
        let (id, kind) = ("/a/web".to_owned(), MemberKind::App(Box::default()));
        Member { id, kind, image: None, instances: None, cpus: 1.0, mem, variables: Vec::new() }
    }

    #[test]
    fn an_edit_remembers_where_it_began_and_ends_at_the_deployed_value() {
        let mut all = Vec::new();
        set(&mut all, &web(128.0), Field::Mem, Some("2".to_owned()));
        set(&mut all, &web(200.0), Field::Mem, Some("256".to_owned()));
        assert_eq!(describe(Lang::En, &all[0]), "memory 128 → 256 MiB");
        set(&mut all, &web(200.0), Field::Mem, Some("200".to_owned()));
        assert_eq!(all, []);
        set(&mut all, &web(1.0), Field::Variable("DB_PASSWORD".to_owned()), Some("x".to_owned()));
        assert_eq!(describe(Lang::En, &all[0]), "DB_PASSWORD – → •••");
    }
}
