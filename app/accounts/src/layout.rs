//! What surrounds every page of this crate.

use kit::boot::Boot;
use kit::components::PageTitle;
use kit::i18n::AccountWords;
use kit::link::Link;
use leptos::prelude::*;
use leptos_router::hooks::use_location;

use crate::i18n::UserWords;

pub(crate) fn page(title: String, content: AnyView) -> AnyView {
    view! {
        <PageTitle text=title/>
        <div class="shell solo"><main class="main accounts" id="main">{content}</main></div>
    }
    .into_any()
}

/// A page that has only a message, and the way on.
pub(crate) fn signpost(title: &'static str, text: &'static str, link: Link) -> AnyView {
    let content = view! {
        <section class="panel empty" data-testid="error-row">
            <h1>{title}</h1>
            <p>{text}</p>
            <a class="btn" href=link.href rel=link.rel>{UserWords::here().go_on}</a>
        </section>
    };
    page(title.to_owned(), content.into_any())
}

/// The way to the same page in the other console, if that one has the accounts.
pub(crate) fn elsewhere() -> Option<AnyView> {
    let (boot, path) = (Boot::here(), use_location().pathname.get_untracked());
    let link = Link::to(&boot, boot.accounts_in, path.trim_start_matches("/ui"));
    (boot.kind != boot.accounts_in)
        .then(|| signpost(AccountWords::here().users, UserWords::here().elsewhere, link))
}
