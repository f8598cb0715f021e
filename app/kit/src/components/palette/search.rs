//! Keeps the list in step with the typing, with one request under way at a time.

use console_data::manual::{Matches, MatchesQuery};
use console_data::{DEFAULT_RESULTS, FindQuery, FindResults, MAX_RESULTS};
use futures_util::future::{LocalBoxFuture, join3};
use leptos::prelude::*;

use super::entries::{Answer, Listing, listing};
use super::verbs::Order;
use crate::backend::ConsoleError;
use crate::boot::Boot;

#[derive(Clone, Copy)]
pub(super) struct Search {
    /// The text, and how many results of each kind are wanted.
    wanted: RwSignal<(String, usize)>,
    /// The open page and its address.
    page: StoredValue<(Boot, String)>,
    pub(super) listing: RwSignal<Listing>,
    /// Whether `listing` is for an earlier text.
    pub(super) is_behind: RwSignal<bool>,
}

impl Search {
    pub(super) fn start(boot: Boot, address: String) -> Self {
        let search = Self {
            wanted: RwSignal::default(),
            page: StoredValue::new((boot, address)),
            listing: RwSignal::default(),
            is_behind: RwSignal::new(false),
        };
        search.look_for(String::new());
        search
    }

    pub(super) fn text(self) -> String {
        self.wanted.get().0
    }

    pub(super) fn look_for(self, text: String) {
        self.ask((text, DEFAULT_RESULTS));
    }

    pub(super) fn show_more(self) {
        self.ask((self.wanted.get_untracked().0, MAX_RESULTS));
    }

    fn ask(self, wanted: (String, usize)) {
        self.wanted.set(wanted);
        if self.is_behind.get_untracked() {
            return;
        }
        self.is_behind.set(true);
        let (boot, address) = self.page.get_value();
        leptos::task::spawn_local(async move {
            let mut asked = None;
            while let Some(wanted) =
                self.wanted.try_get_untracked().filter(|it| Some(it) != asked.as_ref())
            {
                let loaded = list(boot.clone(), address.clone(), wanted.clone()).await;
                self.listing.try_set(loaded.await);
                asked = Some(wanted);
            }
            self.is_behind.try_set(false);
        });
    }
}

/// Its code is loaded on demand. The field is not, so that no key is lost.
#[leptos::wasm_split::wasm_split(palette, wasm_split_path = ::leptos::wasm_split)]
fn list(boot: Boot, address: String, wanted: (String, usize)) -> LocalBoxFuture<'static, Listing> {
    Box::pin(async move { listing(&boot, &address, &answer(&wanted.0, wanted.1).await) })
}

async fn answer(text: &str, limit: usize) -> Answer {
    let target = Order::parse(text).map(|order| order.target).unwrap_or_default();
    let (named, targets, manual) =
        join3(find(text, limit), find(&target, limit), in_manual(text)).await;
    let has_failed = named.is_err() || targets.is_err();
    Answer {
        text: text.to_owned(),
        named: named.unwrap_or_default(),
        targets: targets.unwrap_or_default(),
        manual,
        has_failed,
    }
}

/// One or two letters begin a word in every section.
async fn in_manual(text: &str) -> Matches {
    if text.trim().len() < 3 {
        return Matches::default();
    }
    crate::read(MatchesQuery { text: text.to_owned() }).await.unwrap_or_default()
}

async fn find(text: &str, limit: usize) -> Result<FindResults, ConsoleError> {
    if text.trim().is_empty() {
        return Ok(FindResults::default());
    }
    crate::read(FindQuery { limit, typos: true, ..FindQuery::new(text) }).await
}
