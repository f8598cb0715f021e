//! A page of the manual.

use kit::boot::Boot;
use kit::components::{HomeLink, Mark, PageTitle};
use kit::i18n::ShellWords;
use leptos::prelude::*;
use leptos_meta::provide_meta_context;

/// The address of the table of contents. The pages are below it.
pub const ADDRESS: &str = "/ui/manual";

#[derive(Debug, Clone)]
pub struct Chapter {
    pub title: String,
    /// Made from our own files, never from a request.
    pub html: String,
}

pub(crate) fn page(boot: Boot, Chapter { title, html }: Chapter) -> AnyView {
    provide_meta_context();
    provide_context(boot);
    view! {
        <PageTitle text=title/>
        <header class="nav"><a class="brand" href="/ui"><Mark/>"Ekiden"</a></header>
        <main class="manual" id="main">
            <nav class="row"><a class="btn" href=ADDRESS>{ShellWords::here().manual}</a><HomeLink/></nav>
            <article lang="en" inner_html=html></article>
        </main>
    }
    .into_any()
}
