//! Controls for lists that are filtered, sorted and paged on the server: links, filter box, column headers and pager.
//!
//! Everything is a link or a form, so it works without JavaScript. The state of a list is in the page's URL.

use console_data::{Direction, ListQuery, PageNumbers, StateCount, query_pairs};
use leptos::prelude::*;
use leptos_router::NavigateOptions;
use leptos_router::hooks::{use_location, use_navigate};

use crate::boot::Boot;
use crate::components::Icon;
use crate::format;
use crate::i18n::{ShellWords, phrases};

/// Query parameters of a list, without their prefix. `before` is the page of a list that is ordered by time.
const KEYS: [&str; 7] = ["q", "state", "sort", "dir", "page", "size", "before"];

/// Reads one list's query from the page's URL, and builds links that change only that list.
#[derive(Debug, Clone, Copy)]
pub struct ListLinks {
    path: Memo<String>,
    search: Memo<String>,
    prefix: &'static str,
}

impl ListLinks {
    /// Creates the link builder for the list whose query parameters start with `prefix`.
    pub fn here(prefix: &'static str) -> Self {
        let location = use_location();
        Self { path: location.pathname, search: location.search, prefix }
    }

    /// The list's current query.
    pub fn query(self) -> Memo<ListQuery> {
        Memo::new(move |_| {
            self.search
                .with(|search| ListQuery::from_query(strip_question_mark(search), self.prefix))
        })
    }

    /// The page's URL with this list's query replaced.
    pub fn href(self, query: &ListQuery) -> String {
        let search = self
            .search
            .with(|search| replace_list_params(strip_question_mark(search), self.prefix, query));
        let path = self.path.get();
        if search.is_empty() { path } else { format!("{path}?{search}") }
    }

    /// The head of a column of use in this list.
    pub fn use_head(self) -> AnyView {
        let query = self.query();
        super::use_head(Callback::new(move |column: &'static str| {
            query.with(|query| {
                let order = (query.sort == column).then_some(query.dir == Direction::Desc);
                (self.href(&query.sorted_by(column, &query.sort)), order)
            })
        }))
    }

    /// The URL's query parameters that do not belong to this list.
    fn others(self) -> Vec<(String, String)> {
        self.search.with(|search| {
            query_pairs(strip_question_mark(search))
                .filter(|(key, _)| !is_list_param(key, self.prefix))
                .collect()
        })
    }
}

fn strip_question_mark(search: &str) -> &str {
    search.trim_start_matches('?')
}

fn is_list_param(key: &str, prefix: &str) -> bool {
    key.strip_prefix(prefix).is_some_and(|key| KEYS.contains(&key))
}

/// Returns a copy of the query string `search` in which `query` replaces this list's parameters (those starting with
/// `prefix`).
fn replace_list_params(search: &str, prefix: &str, query: &ListQuery) -> String {
    let kept = search.split('&').filter(|part| {
        let key = part.split_once('=').map_or(*part, |(key, _)| key);
        !part.is_empty() && !is_list_param(key, prefix)
    });
    let own = query.to_query(prefix);
    kept.chain((!own.is_empty()).then_some(own.as_str())).collect::<Vec<_>>().join("&")
}

/// The filter box. If JavaScript is available, it filters the list as the user types; otherwise it is submitted as a
/// plain form.
#[component]
pub fn Find(
    /// The list to filter.
    links: ListLinks,
    /// What can be found, if that is not obvious.
    #[prop(optional)]
    label: Option<&'static str>,
) -> impl IntoView {
    let label = label.unwrap_or(ShellWords::here().find);
    let query = links.query();
    let navigate = use_navigate();
    let apply_filter = move |text: String| {
        let next = ListQuery { q: text, page: 0, ..query.get_untracked() };
        let options =
            NavigateOptions { replace: true, scroll: false, ..NavigateOptions::default() };
        navigate(&untrack(|| links.href(&next)), options);
    };
    let submit = {
        let apply_filter = apply_filter.clone();
        move |event: leptos::ev::SubmitEvent| {
            event.prevent_default();
            apply_filter(query.get_untracked().q);
        }
    };
    let hidden = move || {
        let ListQuery { state, sort, dir, size, .. } = query.get();
        let size = if size > 0 { size.to_string() } else { String::new() };
        let dir = if dir == Direction::Asc { "asc".to_owned() } else { String::new() };
        let own = [("state", state), ("sort", sort), ("dir", dir), ("size", size)];
        let own = own.into_iter().map(|(key, value)| (format!("{}{key}", links.prefix), value));
        own.chain(links.others())
            .filter(|(_, value)| !value.is_empty())
            .map(|(name, value)| view! { <input type="hidden" name=name value=value/> })
            .collect_view()
    };
    view! {
        <form method="get" action=links.path role="search" on:submit=submit>
            <label class="find" class:on=move || query.with(|query| !query.q.is_empty())>
                <Icon name="filter"/>
                <span class="sr">{label}</span>
                <input
                    name=format!("{}q", links.prefix)
                    placeholder=label
                    autocomplete="off"
                    data-testid="filter-input"
                    value=query.get_untracked().q
                    prop:value=move || query.with(|query| query.q.clone())
                    on:input=move |event| apply_filter(event_target_value(&event))
                />
            </label>
            {hidden}
        </form>
    }
}

/// A column header that sorts the list.
#[component]
pub fn SortHead(
    /// The list to sort.
    links: ListLinks,
    /// Name of the column in the `sort` parameter.
    column: &'static str,
    /// Title of the column.
    label: &'static str,
    /// The column by which the list is sorted by default.
    default: &'static str,
    /// Whether the column has numbers, which are aligned to the right.
    #[prop(optional)]
    is_number: bool,
    /// Whether the column identifies the row. Such a column stays visible when the table scrolls sideways.
    #[prop(optional)]
    is_key: bool,
) -> impl IntoView {
    let class = if is_key { Some("head") } else { is_number.then_some("num") };
    let query = links.query();
    let current = move || {
        query.with(
            |query| if query.sort.is_empty() { default.to_owned() } else { query.sort.clone() },
        )
    };
    let order = move || {
        (current() == column).then(|| match query.with(|query| query.dir) {
            Direction::Asc => "ascending",
            Direction::Desc => "descending",
        })
    };
    let href = move || links.href(&query.with(|query| query.sorted_by(column, &current())));
    let arrow = move || {
        order().map(
            |order| view! { <Icon name=if order == "ascending" { "sortu" } else { "sortd" }/> },
        )
    };
    view! {
        <th scope="col" class=class aria-sort=order>
            <a href=href>{label}{arrow}</a>
        </th>
    }
}

/// One filter button for each state that a row can have. Only one button can be selected at a time.
#[component]
pub fn StateChips(
    /// The list to filter.
    links: ListLinks,
    /// Number of rows without a filter.
    #[prop(into)]
    total: Signal<u64>,
    /// Number of rows in each state.
    #[prop(into)]
    states: Signal<Vec<StateCount>>,
    /// Returns the translated label for a state.
    word: fn(&str) -> String,
) -> impl IntoView {
    let words = ShellWords::here();
    let query = links.query();
    let chip = move |state: String, word: String, count: u64| {
        let target_state = state.clone();
        let href =
            move || links.href(&ListQuery { state: target_state.clone(), page: 0, ..query.get() });
        let is_on = move || query.with(|query| query.state == state).then_some("true");
        view! { <a class="chip" href=href aria-current=is_on>{word}" "<span class="n">{format::count(count)}</span></a> }
    };
    let chips = move || {
        let all = chip(String::new(), words.all.to_owned(), total.get());
        let states = states
            .get()
            .into_iter()
            .map(|entry| chip(entry.state.clone(), word(&entry.state), entry.count));
        view! { {all}{states.collect_view()} }
    };
    view! { <div class="row chips">{chips}</div> }
}

/// Shows "1-50 of 120" and links to the pages.
#[component]
pub fn Pager(
    links: ListLinks,
    /// The current page number, row range and totals.
    numbers: Memo<PageNumbers>,
) -> impl IntoView {
    let words = ShellWords::here();
    let lang = Boot::here().lang;
    let query = links.query();
    let text = move || {
        let PageNumbers { first, last, matching, .. } = numbers.get();
        phrases::range_of(lang, first, last, matching)
    };
    let shown = Memo::new(move |_| numbers.with(|it| page_numbers(it.page, it.pages)));
    // The links are keyed, so that the one that was followed keeps the focus.
    let link = move |number: u32| {
        let gap = move || {
            (number > 1 && !shown.read().contains(&(number - 1)))
                .then(|| view! { <span>"…"</span> })
        };
        let href = move || links.href(&query.get().at_page(number));
        let is_current = move || (number == numbers.get().page).then_some("page");
        view! { {gap}<a href=href aria-current=is_current>{number}</a> }.into_any()
    };
    view! {
        <div class="pager" role="group" class:none=move || numbers.get().matching == 0 aria-label=words.pages data-testid="pager"><span>{text}</span><For each=move || shown.get() key=|number| *number children=link/></div>
    }
}

/// Page numbers to link to: first, last, and the current page with two on either side. A single page needs no link.
fn page_numbers(current: u32, pages: u32) -> Vec<u32> {
    let is_shown = |number: &u32| [1, pages].contains(number) || number.abs_diff(current) <= 2;
    if pages > 1 { (1..=pages).filter(is_shown).collect() } else { Vec::new() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_replaces_only_its_own_query_parameters() {
        let query = ListQuery { q: "web".to_owned(), ..ListQuery::default() };
        assert_eq!(
            replace_list_params("page=2&c-q=old&c-page=3&file=stdout", "c-", &query),
            "page=2&file=stdout&c-q=web"
        );
        assert_eq!(replace_list_params("page=2&c-q=old", "", &ListQuery::default()), "c-q=old");
        assert_eq!(replace_list_params("", "", &query), "q=web");
    }

    #[test]
    fn the_pager_shows_the_first_last_and_nearby_pages() {
        assert!(page_numbers(1, 1).is_empty());
        assert_eq!(page_numbers(1, 3), [1, 2, 3]);
        assert_eq!(page_numbers(6, 12), [1, 4, 5, 6, 7, 8, 12]);
    }
}
