//! Which tab an address asks for.

use console_data::project::{ProjectQuery, ProjectTab};
use console_data::{AppsQuery, query_pairs};
use leptos::prelude::*;
use leptos_router::hooks::use_location;

use apps_kit::urls;

/// In pixels. The style sheets draw the same line.
const WIDEST_PHONE: f64 = 639.0;

#[derive(Debug, Clone, PartialEq)]
struct Place {
    query: ProjectQuery,
    /// Whether the List tab is open only because of the list's own parameters.
    is_implied: bool,
}

pub(crate) fn query(group: String) -> Memo<ProjectQuery> {
    let (location, is_phone) = (use_location(), RwSignal::new(false));
    // The first view must be the server's, which does not know the screen.
    Effect::new(move |_| {
        let width = window().inner_width().ok().and_then(|it| it.as_f64());
        is_phone.set(width.is_some_and(|it| it <= WIDEST_PHONE));
    });
    let place = Memo::new(move |last: Option<&Place>| {
        let (path, search) = (location.pathname.get(), location.search.get());
        let search = search.trim_start_matches('?');
        match last {
            // The page stays for a moment after the address has become that of another.
            Some(last) if urls::group_of(&path, search).as_ref() != Some(&group) => last.clone(),
            _ => read(&group, search, last),
        }
    });
    Memo::new(move |_| {
        let query = place.get().query;
        let tab = query.tab.or(is_phone.get().then_some(ProjectTab::List));
        ProjectQuery { tab, ..query }
    })
}

/// The links of the list name no tab, and one who clears the last filter stays in the list.
fn read(group: &str, search: &str, last: Option<&Place>) -> Place {
    let query = ProjectQuery { group: group.to_owned(), ..ProjectQuery::from_query(search) };
    let is_implied = query.tab.is_none()
        && (query.list != AppsQuery::default()
            || query_pairs(search).any(|(key, _)| key == "app")
            || last.is_some_and(|it| it.is_implied));
    let tab = query.tab.or(is_implied.then_some(ProjectTab::List));
    Place { query: ProjectQuery { tab, ..query }, is_implied }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_parameters_of_the_list_open_it_and_clearing_them_keeps_it_open() {
        let tab = |search, last: Option<&Place>| read("/a", search, last).query.tab;
        assert_eq!(tab("group=/a&modal=new-app&part=/a/b", None), None);
        for search in ["q=x", "status=running", "sort=-cpu", "page=2", "modal=scale&app=/a/b"] {
            assert_eq!(tab(search, None), Some(ProjectTab::List), "{search}");
        }
        assert_eq!(tab("tab=logs&q=x", None), Some(ProjectTab::Logs));
        assert_eq!(tab("group=/a", Some(&read("/a", "q=x", None))), Some(ProjectTab::List));
        assert_eq!(tab("group=/a", Some(&read("/a", "tab=list", None))), None, "Back leaves it");
    }
}
