//! The URL specifies which dialog is open: `?modal=scale&app=/nginx`. As a result, dialogs can be opened by links,
//! survive a reload, and work without JavaScript.

use console_data::{escape, query_pairs};
use leptos::prelude::*;
use leptos_router::NavigateOptions;
use leptos_router::hooks::{use_location, use_navigate};

/// URL parameters that belong to dialogs.
const KEYS: [&str; 10] =
    ["modal", "app", "template", "version", "instances", "max", "task", "subject", "secret", "fix"];

/// Reads from the page's URL which dialog is open, and builds URLs that open or close dialogs.
#[derive(Debug, Clone, Copy)]
pub struct Modal {
    path: Memo<String>,
    search: Memo<String>,
    close: Callback<()>,
}

impl Modal {
    /// Reads the dialog state from the current page's URL.
    pub fn here() -> Self {
        let location = use_location();
        let (path, search) = (location.pathname, location.search);
        let navigate = use_navigate();
        let close = Callback::new(move |()| {
            let url = without_dialog(&path.get_untracked(), &search.get_untracked());
            let options =
                NavigateOptions { replace: true, scroll: false, ..NavigateOptions::default() };
            navigate(&url, options);
        });
        Self { path, search, close }
    }

    /// The value of a URL parameter; empty if it is missing.
    pub fn value(self, name: &'static str) -> Memo<String> {
        Memo::new(move |_| {
            self.search
                .with(|search| {
                    query_pairs(strip_question_mark(search))
                        .find(|(key, _)| key == name)
                        .map(|(_, value)| value)
                })
                .unwrap_or_default()
        })
    }

    /// Returns a callback that closes the dialog.
    pub fn closing(self) -> Callback<()> {
        self.close
    }

    /// URL that opens a dialog on this page.
    pub fn href(self, kind: &str, app: &str) -> String {
        self.href_with(kind, "app", app)
    }

    /// URL that opens a dialog about an earlier version of the page's app.
    pub fn href_of_version(self, kind: &str, version: &str) -> String {
        self.href_with(kind, "version", version)
    }

    /// URL that opens the dialog `kind`. Adds `key=value` unless `value` is empty.
    pub fn href_with(self, kind: &str, key: &str, value: &str) -> String {
        let url = without_dialog(&self.path.get(), &self.search.get());
        let separator = if url.contains('?') { '&' } else { '?' };
        let more =
            if value.is_empty() { String::new() } else { format!("&{key}={}", escape(value)) };
        format!("{url}{separator}modal={kind}{more}")
    }
}

fn strip_question_mark(search: &str) -> &str {
    search.trim_start_matches('?')
}

/// The URL with its dialog parameters removed.
pub(crate) fn without_dialog(path: &str, search: &str) -> String {
    let kept: Vec<&str> = strip_question_mark(search)
        .split('&')
        .filter(|pair| !pair.is_empty())
        .filter(|pair| !KEYS.contains(&pair.split('=').next().unwrap_or_default()))
        .collect();
    if kept.is_empty() { path.to_owned() } else { format!("{path}?{}", kept.join("&")) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn closing_a_dialog_keeps_the_other_query_parameters() {
        assert_eq!(
            without_dialog("/ui/apps", "?status=running&modal=scale&app=%2Fa"),
            "/ui/apps?status=running"
        );
        assert_eq!(without_dialog("/ui/apps", "?modal=new-app"), "/ui/apps");
    }
}
