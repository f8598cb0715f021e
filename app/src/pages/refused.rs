//! The page shown when the server rejects a form posted to `/ui/do/:action`. If JavaScript is available, the dialog
//! shows the error instead.

use apps_pages::api::batch::Operation;
use apps_pages::i18n::AppWords;
use apps_pages::i18n::folders::FolderWords;
use kit::boot::{Boot, Refused};
use kit::components::{FormFields, HomeLink, Icon, NotFound, PageTitle};
use kit::i18n::ShellWords;
use leptos::prelude::*;
use leptos_router::hooks::use_location;

/// The error page for a rejected form. It is only reached by submitting a form, never by a link.
#[component]
pub fn RefusedPage() -> impl IntoView {
    let words = ShellWords::here();
    let Some(Refused { message, again }) = Boot::here().refused else {
        return view! { <NotFound/> }.into_any();
    };
    let action = use_location().pathname;
    // A bulk action may have partly succeeded, so its page gets a different title. For actions on groups or on several
    // apps, the page also omits the general notice that a deployment is blocking the action. The error message of such
    // an action already says what is blocked.
    let operation = action.with_untracked(|path| Operation::from_name(path.rsplit('/').next()?));
    let is_bulk = operation.is_some_and(Operation::is_bulk);
    let title = if is_bulk { FolderWords::here().incomplete } else { words.refused };
    let force_form = again.map(|fields| {
        view! {
            {operation.is_none().then(|| view! { <p>{AppWords::here().locked}</p> })}
            <form method="post" action=action>
                <FormFields fields=fields/>
                <input type="hidden" name="force" value="true"/>
                <button class="btn danger" data-testid="force">{words.force}</button>
            </form>
        }
    });
    let way_back = match Boot::here().refused_form {
        Some(href) => view! { <a class="btn" href=href>{words.back_to_form}</a> }.into_any(),
        None => view! { <HomeLink/> }.into_any(),
    };
    view! {
        <PageTitle text=title/>
        <div class="shell solo">
            <main class="main" id="main">
                <section class="panel empty" data-testid="refused">
                    <h1>{title}</h1>
                    <p class="banner danger lines" role="alert"><Icon name="warn"/><span>{message}</span></p>
                    {force_form}
                    {way_back}
                </section>
            </main>
        </div>
    }
    .into_any()
}
