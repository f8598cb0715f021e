//! The rule that the pages of a console are loaded on demand, so that their code does not slow down its start page.

use super::{File, Finding};

/// The name that a `routes.rs` gives to the view of its start page, which is in the console's main program.
const START_PAGE: &str = "start";

/// Rejects a route whose view is neither the start page nor made by `lazy_page!`.
pub(super) fn eager_routes(file: &File) -> Vec<Finding> {
    if !file.path.starts_with("app/") || file.is_test() {
        return Vec::new();
    }
    let text = file.text().unwrap_or_default();
    let mut findings = Vec::new();
    for (offset, _) in text.match_indices("<Route") {
        let rest = &text[offset + "<Route".len()..];
        // `<Routes>` is the list around them.
        if !rest.starts_with(char::is_whitespace) {
            continue;
        }
        let Some((_, view)) = rest.split_once("view=") else { continue };
        if !is_allowed(view, text) {
            let line = text[..offset].matches('\n').count() + 1;
            findings.push(Finding::Violation(format!(
                "{}:{line}: this page would be loaded with the start page; wrap it in `lazy_page!`",
                file.path
            )));
        }
    }
    findings
}

/// `view` is the text after `view=`. A variable is looked up in `source`.
fn is_allowed(view: &str, source: &str) -> bool {
    let name = view.split(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap_or_default();
    name == "lazy_page"
        || name == START_PAGE
        || source.contains(&format!("let {name} = lazy_page!("))
}

#[cfg(test)]
mod tests {
    use super::{
        super::{file, violations},
        *,
    };

    const ROUTES: &str = r#"let manual = lazy_page!(manual, ManualPage);
<Routes fallback=NotFound>
    <Route path=path!("/") view=start/>
    <Route path=path!("/ui/roles") view=lazy_page!(pages, RolesPage)/>
    <Route path=path!("/ui/manual") view=manual/>
"#;

    fn found(text: &str) -> Vec<String> {
        violations(eager_routes(&file("app/cluster/src/routes.rs", text)))
    }

    #[test]
    fn the_start_page_and_lazy_pages_are_accepted() {
        assert_eq!(found(ROUTES), [""; 0]);
    }

    #[test]
    fn any_other_view_is_reported_with_its_line() {
        for route in [
            "<Route path=path!(\"/a\") view=AgentsPage/>",
            "<Route path=path!(\"/a\") view=|| AgentsPage()/>",
            "<Route\n path=path!(\"/a\")\n view=started\n/>",
        ] {
            let found = found(&format!("{ROUTES}{route}"));
            assert_eq!(found.len(), 1, "{route}");
            assert!(found[0].starts_with("app/cluster/src/routes.rs:6: "), "{found:?}");
        }
    }
}
