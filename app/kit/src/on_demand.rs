//! Pages and dialogs whose code the browser loads when it first shows them.
//!
//! Each belongs to a named part, into which the bundler moves the code that the rest of the program does not need. The
//! server marks the parts that it has rendered, and the browser loads those before it hydrates. So hydration never
//! waits, and sees what the server saw.

use futures_util::FutureExt as _;
use futures_util::future::LocalBoxFuture;
use leptos::prelude::*;

use crate::components::{Modal, Skeleton};
use crate::i18n::ShellWords;

/// The view of a route, whose code is in `part`: `lazy_page!(cluster, RolesPage)`.
#[macro_export]
macro_rules! lazy_page {
    ($part:ident, $page:ident) => {{
        // With a function pointer, the router's code is the same for all routes.
        let view: fn() -> AnyView = || $crate::lazy_view!(Page, $part, $page());
        view
    }};
}

/// A dialog whose code is in `part`: `lazy_dialog!(editor, Editor(props: EditorProps))`.
#[macro_export]
macro_rules! lazy_dialog {
    ($($call:tt)*) => { $crate::lazy_view!(Dialog, $($call)*) };
}

/// A view whose code is in `part`, with the placeholder of a [`Kind`]: `lazy_view!(Page, folder, quota(role: Role))`.
#[macro_export]
macro_rules! lazy_view {
    ($kind:ident, $part:ident, $view:ident($($name:ident: $type:ty),* $(,)?)) => {{
        // The module keeps a component's name from the lint for functions; that name makes the symbol unique.
        #[allow(non_snake_case)]
        mod part {
            use super::*;

            #[leptos::wasm_split::wasm_split($part, wasm_split_path = ::leptos::wasm_split)]
            pub(super) fn $view() -> fn($($type),*) -> AnyView {
                |$($name),*| super::$view($($name),*).into_any()
            }
        }
        let code = Box::pin(async move {
            let view = part::$view().await;
            Box::new(move || view($($name),*)) as $crate::on_demand::Code
        });
        $crate::on_demand::show($crate::on_demand::Kind::$kind, stringify!($part), code)
    }};
}

/// Builds a view whose part has been loaded.
pub type Code = Box<dyn FnOnce() -> AnyView + Send + Sync>;

/// What is being waited for.
#[derive(Debug, Clone, Copy)]
pub enum Kind {
    Page,
    Dialog,
    /// A piece of a page, which takes no room until it has arrived.
    Inline,
}

/// Shows the view at once if its part has been loaded, and else a placeholder until it is.
pub fn show(kind: Kind, part: &'static str, mut code: LocalBoxFuture<'static, Code>) -> AnyView {
    // The first poll asks the loader, and the second one finds its answer.
    if let Some(view) = (0..2).find_map(|_| code.as_mut().now_or_never()) {
        return view! { <span hidden data-part=part></span>{untrack(view)} }.into_any();
    }
    let arrived = RwSignal::new(None);
    leptos::task::spawn_local(async move {
        arrived.try_set(Some(code.await));
    });
    let view = move || {
        arrived.track();
        let view = arrived.try_update_untracked(Option::take).flatten();
        view.map_or_else(|| placeholder(kind), untrack)
    };
    view.into_any()
}

/// The loader, the shortcuts and `typing.js` look for `data-awaited`.
fn placeholder(kind: Kind) -> AnyView {
    match kind {
        Kind::Page => view! { <div data-awaited="page"><Skeleton/></div> }.into_any(),
        Kind::Inline => view! { <span hidden data-awaited="inline"></span> }.into_any(),
        Kind::Dialog => {
            let (words, close) = (ShellWords::here(), Modal::here().closing());
            view! {
                <div class="scrim" data-awaited="dialog">
                    <div class="toast" role="status">{words.loading}<button type="button" class="btn sm" on:click=move |_| close.run(())>{words.cancel}</button></div>
                </div>
            }
            .into_any()
        }
    }
}
