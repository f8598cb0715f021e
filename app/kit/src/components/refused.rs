//! The page shown when the server rejects a form posted to `/ui/do/:action`. If JavaScript is available, the dialog
//! shows the error instead.

use leptos::prelude::*;
use leptos_router::hooks::use_location;

use super::{FormFields, HomeLink, Icon, NotFound, PageTitle};
use crate::boot::{Boot, Refused};
use crate::i18n::ShellWords;

/// The error page for a rejected form. It is only reached by submitting a form, never by a link.
#[component]
pub fn RefusedPage(
    /// In place of "Nothing was changed".
    #[prop(optional_no_strip)]
    title: Option<&'static str>,
    /// What blocks a change that can be forced.
    #[prop(optional_no_strip)]
    obstacle: Option<&'static str>,
) -> impl IntoView {
    let words = ShellWords::here();
    let Some(Refused { message, again }) = Boot::here().refused else {
        return view! { <NotFound/> }.into_any();
    };
    let action = use_location().pathname;
    let title = title.unwrap_or(words.refused);
    let force_form = again.map(|fields| {
        view! {
            {obstacle.map(|text| view! { <p>{text}</p> })}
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
