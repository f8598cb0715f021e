//! Commands such as "scale web 3". One that changes something only opens its dialog, so a slip of the hand does no harm.

use console_data::{Closeness, LogQuery, Pattern, escape};
use wire::accounts::Role;

use super::things::Thing;
use crate::boot::{Boot, ConsoleKind, Lang};
use crate::i18n::palette::PaletteWords;
use crate::link::Link;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Verb {
    Scale,
    Logs,
    Edit,
    Restart,
    Suspend,
    Destroy,
    History,
    Terminal,
    Stdout,
    Stderr,
    Kill,
    Drain,
    Deactivate,
    Reactivate,
}

impl Verb {
    const ALL: [Self; 14] = [
        Self::Scale,
        Self::Logs,
        Self::Edit,
        Self::Restart,
        Self::Suspend,
        Self::Destroy,
        Self::History,
        Self::Terminal,
        Self::Stdout,
        Self::Stderr,
        Self::Kill,
        Self::Drain,
        Self::Deactivate,
        Self::Reactivate,
    ];
    /// Offered unasked, for the best result and for the app whose page is open.
    pub(super) const COMMON: [Self; 5] =
        [Self::Scale, Self::Logs, Self::Edit, Self::Restart, Self::Terminal];

    /// Its name, its icon, and other words for it.
    pub(super) fn look(self, lang: Lang) -> (&'static str, &'static str, &'static str) {
        let words = PaletteWords::of(lang);
        match self {
            Self::Scale => (words.scale, "scale", "扩容 缩容"),
            Self::Logs => (words.logs, "logs", "tail"),
            Self::Edit => (words.edit, "edit", ""),
            Self::Restart => (words.restart, "restart", ""),
            Self::Suspend => (words.suspend, "pause", "stop 停止"),
            Self::Destroy => (words.destroy, "trash", "delete 删除"),
            Self::History => (words.history, "clock", "rollback 回滚"),
            Self::Terminal => (words.terminal, "terminal", "shell exec"),
            Self::Stdout => ("stdout", "file", ""),
            Self::Stderr => ("stderr", "file", ""),
            Self::Kill => (words.kill, "stop", ""),
            Self::Drain => (words.drain, "wrench", ""),
            Self::Deactivate => (words.deactivate, "pause", ""),
            Self::Reactivate => (words.reactivate, "run", ""),
        }
    }

    fn spellings(self) -> impl Iterator<Item = &'static str> {
        let ((en, _, others), (zh, ..)) = (self.look(Lang::En), self.look(Lang::ZhCn));
        [en, zh].into_iter().chain(others.split_whitespace())
    }

    /// The verbs that `word` means best, and how well.
    fn meant_by(word: &str) -> Option<(Closeness, Vec<Self>)> {
        let pattern = Pattern::new(word);
        let judge = |verb: &Self| {
            verb.spellings()
                .filter_map(|it| pattern.of_name(it))
                .filter(|it| *it != Closeness::Part)
                .min()
        };
        let best = Self::ALL.iter().filter_map(judge).min().filter(|_| word.len() >= 3)?;
        Some((best, Self::ALL.into_iter().filter(|verb| judge(verb) == Some(best)).collect()))
    }

    fn only_reads(self) -> bool {
        matches!(self, Self::Logs | Self::History | Self::Stdout | Self::Stderr)
    }

    pub(super) fn is_open_to(self, role: &Role) -> bool {
        match self {
            Self::Drain | Self::Deactivate | Self::Reactivate => *role == Role::Operator,
            _ => self.only_reads() || *role != Role::Viewer,
        }
    }

    /// Where the command leads; `None` if it does not apply to the thing, or the user may not do it.
    pub(super) fn link(self, boot: &Boot, thing: &Thing, instances: Option<u32>) -> Option<Link> {
        let (role, name) = (boot.role(), self.look(Lang::En).0.to_ascii_lowercase());
        let is_allowed = match thing {
            Thing::App(id) | Thing::Group(id) | Thing::Job(id) | Thing::Instance(id, _) => {
                self.only_reads() || role.may_deploy(id)
            }
            Thing::Agent(_) | Thing::Task(_) => self.is_open_to(&role),
            Thing::Domain(_) | Thing::Volume(_) | Thing::Secret(_) => false,
        };
        let page = |rest: String| thing.page(boot, &rest);
        let other = |path: String| Link::to(boot, ConsoleKind::Apps, &path);
        let link = match (thing, self, instances) {
            (Thing::App(_), Self::Scale, Some(count)) => {
                page(format!("?modal=scale&instances={count}"))
            }
            (
                Thing::App(_),
                Self::Scale | Self::Edit | Self::Restart | Self::Suspend | Self::Destroy,
                _,
            )
            | (Thing::Agent(_), Self::Drain | Self::Deactivate | Self::Reactivate, _) => {
                page(format!("?modal={name}"))
            }
            (Thing::App(_), Self::Logs | Self::History, _) => page(format!("/-/{name}")),
            (Thing::Group(_), Self::Scale | Self::Suspend | Self::Destroy, _) => {
                page(format!("&modal={name}-group"))
            }
            (Thing::Group(id), Self::History, _) => other(format!("/changes?scope={id}")),
            (Thing::Instance(app, task), Self::Logs, _) => {
                let filter = LogQuery::new(app.clone(), "").toggled(&task.id).to_parameters();
                other(format!("/apps{app}/-/logs{}", filter.replacen('&', "?", 1)))
            }
            // The server redirects these addresses.
            (Thing::Instance(_, task), Self::Stdout | Self::Stderr, _) => {
                other(format!("/tasks/{}/files/{name}", escape(&task.id))).loaded()
            }
            (Thing::Instance(_, task), Self::Terminal, _) if !task.has_ended => {
                page("/terminal".to_owned())
            }
            (Thing::Instance(_, task), Self::Kill, _) if !task.has_ended => {
                page(format!("?modal=kill&task={}", escape(&task.id)))
            }
            _ => return None,
        };
        is_allowed.then_some(link)
    }
}

/// Typed text that begins or ends with a verb.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Order {
    pub(super) verbs: Vec<Verb>,
    pub(super) closeness: Closeness,
    /// Empty while only the verb is there.
    pub(super) target: String,
    /// The number after the name of an app that is to be scaled.
    pub(super) instances: Option<u32>,
}

impl Order {
    pub(super) fn parse(text: &str) -> Option<Self> {
        let mut words: Vec<_> = text.split_whitespace().collect();
        // Chinese has no space after its verb.
        let first = *words.first()?;
        if let Some(at) = first.find(|it: char| it.is_ascii()).filter(|at| *at > 0) {
            words.splice(..1, [&first[..at], &first[at..]]);
        }
        let number = words.last().and_then(|it| it.parse().ok());
        let mut before = words[..words.len() - 1].to_vec();
        before.pop_if(|word| matches!(*word, "to" | "到"));
        match Self::of(before).filter(|it| number.is_some() && it.verbs == [Verb::Scale]) {
            Some(order) => Some(Self { instances: number, ..order }),
            None => Self::of(words),
        }
    }

    fn of(mut words: Vec<&str>) -> Option<Self> {
        let ends = [0, words.len().checked_sub(1)?]
            .into_iter()
            .filter_map(|at| Some((Verb::meant_by(words[at])?, at)));
        let ((closeness, verbs), at) = ends.min_by_key(|((closeness, _), _)| *closeness)?;
        words.remove(at);
        Some(Self { verbs, closeness, target: words.join(" "), instances: None })
    }
}
