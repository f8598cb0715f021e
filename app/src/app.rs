//! The root component, which provides the leptos context for every page and defines the routes of both consoles.

use kit::boot::{Boot, ConsoleKind, Now};
use kit::components::{Frame, NotFound, Times, ToastHost, Toasts};
use kit::live::Stream;
use leptos::prelude::*;
use leptos_meta::provide_meta_context;
use leptos_router::components::{Route, Router, Routes};
use leptos_router::path;
use sandbox_pages::SandboxPage;

use crate::pages::refused::RefusedPage;

/// Renders the contents of the `<body>` element.
#[component]
pub fn App(
    /// Data that the server embedded in the page.
    boot: Boot,
) -> impl IntoView {
    provide_meta_context();
    let kind = boot.kind;
    provide_context(Now(RwSignal::new(boot.now_ms)));
    provide_context(boot);
    Times::provide();
    let stream = Stream::provide();
    #[cfg(feature = "hydrate")]
    kit::boot::start_after_hydration(stream);
    #[cfg(not(feature = "hydrate"))]
    let _ = stream;

    view! {
        <Router>
            <Frame>
                {match kind {
                    ConsoleKind::Cluster => view! { <ClusterRoutes/> }.into_any(),
                    ConsoleKind::Apps => view! { <AppsRoutes/> }.into_any(),
                }}
            </Frame>
        </Router>
    }
}

#[component]
fn ClusterRoutes() -> impl IntoView {
    Toasts::provide();
    view! {
        <ToastHost/>
        <Routes fallback=NotFound>
            <Route path=path!("/") view=cluster_pages::HomePage/>
            <Route path=path!("/ui") view=cluster_pages::HomePage/>
            <Route path=path!("/ui/agents") view=cluster_pages::AgentsPage/>
            <Route path=path!("/ui/agents/map") view=cluster_pages::MapPage/>
            <Route path=path!("/ui/agents/:id") view=cluster_pages::AgentPage/>
            <Route path=path!("/ui/agents/:id/browse") view=SandboxPage/>
            <Route path=path!("/ui/agents/:id/frameworks/:framework") view=cluster_pages::FrameworkPage/>
            <Route path=path!("/ui/agents/:id/frameworks/:framework/executors/:executor") view=cluster_pages::ExecutorPage/>
            <Route path=path!("/ui/frameworks") view=cluster_pages::FrameworksPage/>
            <Route path=path!("/ui/frameworks/:framework") view=cluster_pages::FrameworkPage/>
            <Route path=path!("/ui/roles") view=cluster_pages::RolesPage/>
            <Route path=path!("/ui/maintenance") view=cluster_pages::MaintenancePage/>
            <Route path=path!("/ui/users") view=account_pages::UsersPage/>
            <Route path=path!("/ui/users/:name") view=account_pages::UserPage/>
            <Route path=path!("/ui/do/:action") view=form_result/>
            <Route path=path!("/ui/zookeeper") view=cluster_pages::ZooKeeperPage/>
            <Route path=path!("/ui/audit") view=cluster_pages::AuditPage/>
        </Routes>
    }
}

#[component]
fn AppsRoutes() -> impl IntoView {
    Toasts::provide();
    view! {
        <ToastHost/>
        <Routes fallback=NotFound>
            <Route path=path!("/ui") view=apps_pages::AppsPage/>
            <Route path=path!("/ui/apps") view=apps_pages::AppsPage/>
            <Route path=path!("/ui/apps/*id") view=apps_pages::AppPage/>
            <Route path=path!("/ui/group/*id") view=apps_pages::AppsPage/>
            <Route path=path!("/ui/deployments") view=apps_pages::DeploymentsPage/>
            <Route path=path!("/ui/deployments/:id") view=apps_pages::DeploymentsPage/>
            <Route path=path!("/ui/secrets") view=apps_pages::SecretsPage/>
            <Route path=path!("/ui/changes") view=apps_pages::ChangesPage/>
            <Route path=path!("/ui/changes/:version") view=apps_pages::ChangePage/>
            <Route path=path!("/ui/users") view=account_pages::UsersPage/>
            <Route path=path!("/ui/users/:name") view=account_pages::UserPage/>
            <Route path=path!("/ui/do/:action") view=form_result/>
            <Route path=path!("/ui/agents/:id/browse") view=SandboxPage/>
        </Routes>
    }
}

/// What a form shows if it does not lead to another page.
fn form_result() -> AnyView {
    account_pages::new_token_page().unwrap_or_else(|| view! { <RefusedPage/> }.into_any())
}
