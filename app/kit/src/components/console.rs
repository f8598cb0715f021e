//! The root of a console, which provides the leptos context for every page.

use leptos::prelude::*;
use leptos_meta::provide_meta_context;
use leptos_router::components::Router;

use super::{Frame, Times, ToastHost, Toasts};
use crate::boot::{Boot, Now};
use crate::live::Stream;

/// All that the browser takes over: the frame, and in it the page that `routes` chooses.
pub fn console(boot: Boot, routes: fn() -> AnyView) -> AnyView {
    provide_meta_context();
    provide_context(Now(RwSignal::new(boot.now_ms)));
    provide_context(boot);
    Times::provide();
    Toasts::provide();
    let stream = Stream::provide();
    #[cfg(feature = "hydrate")]
    crate::boot::start_after_hydration(stream);
    #[cfg(not(feature = "hydrate"))]
    let _ = stream;
    view! { <Router><Frame><ToastHost/>{routes()}</Frame></Router> }.into_any()
}
