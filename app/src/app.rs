//! The root component, which provides the leptos context for every page and defines the routes of both consoles.

use leptos::prelude::*;
use leptos_meta::{Title, provide_meta_context};
use leptos_router::components::{Route, Router, Routes};
use leptos_router::path;

use crate::boot::{Boot, ConsoleKind, Now};
use crate::components::{Frame, NotFound, Times, ToastHost, Toasts};
use crate::live::Stream;
use crate::pages::refused::RefusedPage;
use crate::pages::sandbox::SandboxPage;
use crate::pages::{apps, cluster};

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
    crate::boot::start_after_hydration(stream);
    #[cfg(not(feature = "hydrate"))]
    let _ = stream;

    view! {
        <Title formatter=page_title/>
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

/// Title of the browser tab.
fn page_title(text: String) -> String {
    if text.is_empty() { "Ekiden".to_owned() } else { format!("{text} · Ekiden") }
}

#[component]
fn ClusterRoutes() -> impl IntoView {
    Toasts::provide();
    view! {
        <ToastHost/>
        <Routes fallback=NotFound>
            <Route path=path!("/") view=cluster::HomePage/>
            <Route path=path!("/ui") view=cluster::HomePage/>
            <Route path=path!("/ui/agents") view=cluster::AgentsPage/>
            <Route path=path!("/ui/agents/:id") view=cluster::AgentPage/>
            <Route path=path!("/ui/agents/:id/browse") view=SandboxPage/>
            <Route path=path!("/ui/frameworks") view=cluster::FrameworksPage/>
            <Route path=path!("/ui/roles") view=cluster::RolesPage/>
            <Route path=path!("/ui/maintenance") view=cluster::MaintenancePage/>
            <Route path=path!("/ui/do/:action") view=RefusedPage/>
            <Route path=path!("/ui/zookeeper") view=cluster::ZooKeeperPage/>
            <Route path=path!("/ui/audit") view=cluster::AuditPage/>
        </Routes>
    }
}

#[component]
fn AppsRoutes() -> impl IntoView {
    Toasts::provide();
    view! {
        <ToastHost/>
        <Routes fallback=NotFound>
            <Route path=path!("/ui") view=apps::AppsPage/>
            <Route path=path!("/ui/apps") view=apps::AppsPage/>
            <Route path=path!("/ui/apps/*id") view=apps::AppPage/>
            <Route path=path!("/ui/group/*id") view=apps::AppsPage/>
            <Route path=path!("/ui/deployments") view=apps::DeploymentsPage/>
            <Route path=path!("/ui/deployments/:id") view=apps::DeploymentsPage/>
            <Route path=path!("/ui/secrets") view=apps::SecretsPage/>
            <Route path=path!("/ui/changes") view=apps::ChangesPage/>
            <Route path=path!("/ui/changes/:version") view=apps::ChangePage/>
            <Route path=path!("/ui/do/:action") view=RefusedPage/>
            <Route path=path!("/ui/agents/:id/browse") view=SandboxPage/>
        </Routes>
    }
}
