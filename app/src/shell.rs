//! The HTML document around the app. Only the server renders it.

use kit::boot::{Boot, ConsoleKind};
use kit::components::console;
use kit::i18n::ShellWords;
use leptos::nonce::use_nonce;
use leptos::prelude::*;
use leptos_meta::MetaTags;

use crate::sign_in::SignInPage;

/// All icons, embedded once in every page.
const SPRITE: &str = include_str!("../public/icons.svg");

/// What has to work without the WebAssembly program: keeping the session's proof; redirecting URLs of the original Mesos
/// and Marathon UIs (`/#/agents`), whose fragments the server never sees; typing before the program has arrived; and
/// reporting its end.
const SCRIPT: &str = concat!(
    include_str!("../public/proof.js"),
    include_str!("../public/old-addresses.js"),
    include_str!("../public/typing.js"),
    include_str!("../public/stopped.js"),
);

/// URLs of the files that a page loads.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Bundle {
    /// Style sheets, in load order.
    pub styles: Vec<String>,
    /// The JavaScript module and the WebAssembly file; `None` in a build without them.
    pub program: Option<(String, String)>,
    /// The same for the terminal, which is loaded only when somebody opens one.
    pub terminal: Option<(String, String)>,
}

/// What a document shows. Only a console has a program.
#[derive(Debug, Clone)]
pub enum Content {
    Console {
        /// Whether the page reloads periodically in browsers without JavaScript. Must be off where the user types.
        refreshes: bool,
    },
    /// With the name that was last tried.
    SignIn(String),
}

/// The whole document.
#[component]
pub fn Document(
    /// The page's boot data.
    boot: Boot,
    /// Files to load.
    bundle: Bundle,
    content: Content,
) -> impl IntoView {
    let data = serde_json::to_string(&boot).unwrap_or_default();
    let script = if boot.has_script { "any" } else { "none" };
    let (lang, theme) = (boot.lang.tag(), boot.theme.name());
    let words = ShellWords::of(boot.lang);
    let styles = bundle
        .styles
        .iter()
        .map(|href| view! { <link rel="stylesheet" href=href.clone()/> })
        .collect_view();
    let refresh = r#"<meta http-equiv="refresh" content="30">"#;
    let refresh = matches!(content, Content::Console { refreshes: true })
        .then(|| view! { <noscript inner_html=refresh></noscript> });
    let routes = match boot.kind {
        ConsoleKind::Cluster => cluster_pages::routes,
        ConsoleKind::Apps => apps_pages::routes,
    };
    let program = bundle.program.filter(|_| matches!(content, Content::Console { .. }));
    view! {
        <!DOCTYPE html>
        <html lang=lang data-theme=theme data-boot=data data-script=script>
            <head>
                <meta charset="utf-8"/>
                <meta name="viewport" content="width=device-width, initial-scale=1"/>
                <meta name="color-scheme" content="light dark"/>
                <link rel="icon" href="/ui/assets/mark.svg" type="image/svg+xml"/>
                {styles}
                {refresh}
                <MetaTags/>
                <Scripts program=program terminal=bundle.terminal/>
            </head>
            <body>
                <div class="sprite" aria-hidden="true" inner_html=SPRITE></div>
                <div id="stopped" class="strip danger with-action" role="alert" hidden data-testid="stopped" data-reloading=words.stopped_reloading data-waiting=words.stopped>
                    <span></span>
                    <a class="btn sm" href="">{words.reload}</a>
                </div>
                <div id="unloaded" class="strip warn" role="alert" hidden>{words.unloaded}</div>
                <div id="console">
                    {match content {
                        Content::Console { .. } => console(boot, routes),
                        Content::SignIn(name) => view! { <SignInPage boot=boot name=name/> }.into_any(),
                    }}
                </div>
            </body>
        </html>
    }
}

/// The tags that load and start the WebAssembly program.
#[component]
fn Scripts(
    /// URLs of the module and the WebAssembly file.
    program: Option<(String, String)>,
    /// The same for the terminal.
    terminal: Option<(String, String)>,
) -> impl IntoView {
    let nonce = use_nonce();
    let inline = view! { <script nonce=nonce.clone() inner_html=SCRIPT></script> };
    let terminal = terminal.map_or_else(String::new, |(module, wasm)| {
        format!(
            " let terminal; window.newTerminal = async (...parts) => new (await (terminal ??= import({module:?})\
             .then(async it => (await it.default({{ module_or_path: {wasm:?} }}), it.Terminal))))(...parts);"
        )
    });
    let program = program.map(|(module, wasm)| {
        let start = format!(
            "import start, {{ hydrate, withParts }} from {module:?}; \
             withParts(start, {wasm:?}).then(() => keepingInput(hydrate));{terminal}"
        );
        view! {
            <link rel="modulepreload" href=module nonce=nonce.clone()/>
            <link rel="preload" href=wasm r#as="fetch" r#type="application/wasm" crossorigin="anonymous"/>
            <script type="module" nonce=nonce inner_html=start></script>
        }
    });
    view! { {inline}{program} }
}
