//! The addresses of the application console. The start page is in its program, and all others are loaded on demand.

use account_pages::{UserPage, UsersPage, new_token_page};
use alert_pages::{alerts_page, returned_form};
use domain_pages::domains_page;
use kit::components::{NotFound, RefusedPage};
use kit::lazy_page;
use kit::manual::ManualPage;
use leptos::prelude::*;
use leptos_router::components::{Route, Routes};
use leptos_router::hooks::use_location;
use leptos_router::path;
use sandbox_pages::SandboxPage;

use crate::app::AppPage;
use crate::changes::{ChangePage, ChangesPage};
use crate::deployments::DeploymentsPage;
use crate::list::AppsPage;
use apps_kit::api::batch::Operation;
use apps_kit::i18n::AppWords;
use apps_kit::i18n::folders::FolderWords;
use job_pages::JobsPage;
use secret_pages::SecretsPage;
use volume_pages::VolumesPage;

/// The page at the current address.
pub fn routes() -> AnyView {
    let start: fn() -> AnyView = || AppsPage().into_any();
    let jobs = lazy_page!(jobs, JobsPage);
    let manual = lazy_page!(manual, ManualPage);
    view! {
        <Routes fallback=NotFound>
            <Route path=path!("/ui") view=start/>
            <Route path=path!("/ui/apps") view=start/>
            <Route path=path!("/ui/apps/*id") view=lazy_page!(app, AppPage)/>
            <Route path=path!("/ui/group/*id") view=start/>
            <Route path=path!("/ui/deployments") view=lazy_page!(pages, DeploymentsPage)/>
            <Route path=path!("/ui/deployments/:id") view=lazy_page!(pages, DeploymentsPage)/>
            <Route path=path!("/ui/jobs") view=jobs/>
            <Route path=path!("/ui/jobs/*id") view=jobs/>
            <Route path=path!("/ui/domains") view=lazy_page!(domains, domains_page)/>
            <Route path=path!("/ui/secrets") view=lazy_page!(pages, SecretsPage)/>
            <Route path=path!("/ui/volumes") view=lazy_page!(pages, VolumesPage)/>
            <Route path=path!("/ui/changes") view=lazy_page!(pages, ChangesPage)/>
            <Route path=path!("/ui/changes/:version") view=lazy_page!(pages, ChangePage)/>
            <Route path=path!("/ui/alerts") view=lazy_page!(alerts, alerts_page)/>
            <Route path=path!("/ui/users") view=lazy_page!(accounts, UsersPage)/>
            <Route path=path!("/ui/users/:name") view=lazy_page!(accounts, UserPage)/>
            <Route path=path!("/ui/do/:action") view=lazy_page!(accounts, form_result)/>
            <Route path=path!("/ui/agents/:id/browse") view=lazy_page!(sandbox, SandboxPage)/>
            <Route path=path!("/ui/manual") view=manual/>
            <Route path=path!("/ui/manual/:page") view=manual/>
        </Routes>
    }
    .into_any()
}

/// What a form shows if it does not lead to another page.
fn form_result() -> AnyView {
    let operation = use_location()
        .pathname
        .with_untracked(|path| Operation::from_name(path.rsplit('/').next()?));
    // A bulk action may have partly succeeded.
    let title = operation.is_some_and(Operation::is_bulk).then(|| FolderWords::here().incomplete);
    // The message about a group or about several apps already says what is blocked.
    let obstacle = operation.is_none().then(|| AppWords::here().locked);
    new_token_page()
        .or_else(returned_form)
        .unwrap_or_else(|| view! { <RefusedPage title=title obstacle=obstacle/> }.into_any())
}
