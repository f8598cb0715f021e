//! The addresses of the cluster console. The start page is in its program, and all others are loaded on demand.

use account_pages::{UserPage, UsersPage, new_token_page};
use kit::components::{NotFound, RefusedPage};
use kit::lazy_page;
use kit::manual::ManualPage;
use leptos::prelude::*;
use leptos_router::components::{Route, Routes};
use leptos_router::path;
use sandbox_pages::SandboxPage;

use crate::add_machine::join_line_page;
use crate::agent::AgentPage;
use crate::agents::AgentsPage;
use crate::all_tasks::TasksPage;
use crate::audit::AuditPage;
use crate::executor::ExecutorPage;
use crate::framework::FrameworkPage;
use crate::frameworks::FrameworksPage;
use crate::home::HomePage;
use crate::maintenance::MaintenancePage;
use crate::map::MapPage;
use crate::masters::MastersPage;
use crate::roles::RolesPage;
use crate::zookeeper::ZooKeeperPage;

/// The page at the current address.
pub fn routes() -> AnyView {
    let start: fn() -> AnyView = || HomePage().into_any();
    let manual = lazy_page!(manual, ManualPage);
    view! {
        <Routes fallback=NotFound>
            <Route path=path!("/") view=start/>
            <Route path=path!("/ui") view=start/>
            <Route path=path!("/ui/tasks") view=lazy_page!(pages, TasksPage)/>
            <Route path=path!("/ui/agents") view=lazy_page!(pages, AgentsPage)/>
            <Route path=path!("/ui/agents/map") view=lazy_page!(pages, MapPage)/>
            <Route path=path!("/ui/agents/:id") view=lazy_page!(pages, AgentPage)/>
            <Route path=path!("/ui/agents/:id/browse") view=lazy_page!(sandbox, SandboxPage)/>
            <Route path=path!("/ui/agents/:id/frameworks/:framework") view=lazy_page!(pages, FrameworkPage)/>
            <Route path=path!("/ui/agents/:id/frameworks/:framework/executors/:executor") view=lazy_page!(pages, ExecutorPage)/>
            <Route path=path!("/ui/frameworks") view=lazy_page!(pages, FrameworksPage)/>
            <Route path=path!("/ui/frameworks/:framework") view=lazy_page!(pages, FrameworkPage)/>
            <Route path=path!("/ui/masters") view=lazy_page!(pages, MastersPage)/>
            <Route path=path!("/ui/roles") view=lazy_page!(pages, RolesPage)/>
            <Route path=path!("/ui/maintenance") view=lazy_page!(pages, MaintenancePage)/>
            <Route path=path!("/ui/users") view=lazy_page!(accounts, UsersPage)/>
            <Route path=path!("/ui/users/:name") view=lazy_page!(accounts, UserPage)/>
            <Route path=path!("/ui/do/add-machine") view=lazy_page!(pages, join_line_page)/>
            <Route path=path!("/ui/do/:action") view=lazy_page!(accounts, form_result)/>
            <Route path=path!("/ui/zookeeper") view=lazy_page!(pages, ZooKeeperPage)/>
            <Route path=path!("/ui/audit") view=lazy_page!(pages, AuditPage)/>
            <Route path=path!("/ui/manual") view=manual/>
            <Route path=path!("/ui/manual/:page") view=manual/>
        </Routes>
    }
    .into_any()
}

/// What a form shows if it does not lead to another page.
fn form_result() -> AnyView {
    new_token_page().unwrap_or_else(|| view! { <RefusedPage/> }.into_any())
}
