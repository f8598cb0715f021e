//! Which columns the table of roles has. The address names the hidden ones: `?hide=gpus,disk`.

use kit::components::{Icon, ListLinks, Modal};
use leptos::prelude::*;

use crate::i18n::ClusterWords;
use crate::i18n::switches::SwitchWords;

const KEYS: [&str; 7] = ["weight", "frameworks", "cpus", "gpus", "mem", "disk", "share"];
/// One value for each column that can be hidden.
type Each<T> = [T; KEYS.len()];

#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Columns {
    is_shown: Each<bool>,
}

impl Columns {
    pub(super) fn here() -> Memo<Self> {
        let hidden = Modal::here().value("hide");
        Memo::new(move |_| Self {
            is_shown: KEYS.map(|key| hidden.get().split(',').all(|it| it != key)),
        })
    }

    /// Keeps what belongs to the shown columns.
    pub(super) fn of<T>(self, all: Each<T>) -> Vec<T> {
        all.into_iter()
            .zip(self.is_shown)
            .filter_map(|(it, is_shown)| is_shown.then_some(it))
            .collect()
    }

    fn toggling(self, column: usize, list: &str) -> String {
        let hidden =
            Self { is_shown: std::array::from_fn(|at| self.is_shown[at] == (at == column)) };
        format!(
            "/ui/roles?{list}{}hide={}",
            if list.is_empty() { "" } else { "&" },
            hidden.of(KEYS).join(",")
        )
    }
}

pub(super) fn labels() -> Each<&'static str> {
    let it = ClusterWords::here();
    [SwitchWords::here().weight, it.frameworks, it.cpus, it.gpus, it.mem, it.disk, it.max_share]
}

pub(super) fn switches(columns: Memo<Columns>) -> AnyView {
    let list = ListLinks::here("").query();
    let switch = |(at, label): (usize, &'static str)| {
        let current = move || columns.get().is_shown[at].then_some("true");
        view! { <a class="btn sm" href=move || columns.get().toggling(at, &list.get().to_query("")) aria-current=current data-noscroll=""><Icon name="ok"/>{label}</a> }
    };
    let all = labels().into_iter().enumerate().map(switch).collect_view();
    view! { <div class="panel-head columns" role="group" aria-labelledby="columns"><span class="muted" id="columns">{SwitchWords::here().columns}</span>{all}</div> }.into_any()
}
