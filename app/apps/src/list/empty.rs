//! The start page that is shown when there are no apps yet.

use kit::boot::Boot;
use kit::components::Command;
use leptos::prelude::*;

use apps_common::i18n::AppWords;

/// Explains how to create the first app.
#[component]
pub(super) fn Empty() -> impl IntoView {
    let words = AppWords::here();
    let origin = Boot::here().origin;
    let command =
        format!("curl -X POST {origin}/v2/apps -H 'Content-Type: application/json' -d @nginx.json");
    view! {
        <section class="panel">
            <div class="empty first" data-testid="empty">
                <svg class="art" viewBox="0 0 264 96" aria-hidden="true">
                    <path class="b" d="M66 48h38M160 48h38"></path>
                    <path class="o d" d="M40 22l22.5 13v26L40 74 17.5 61V35z"></path>
                    <path class="o d" d="M224 22l22.5 13v26L224 74l-22.5-13V35z"></path>
                    <g transform="translate(84 0) scale(4)">
                        <path class="f" d="M17.89 4.9 12 1.5 2.91 6.75v6.8zM6.11 19.1 12 22.5l9.09-5.25v-6.8z"></path>
                        <path class="s" d="m19.19 5.65 1.9 1.1v2.19L4.81 18.35l-1.9-1.1v-2.19z"></path>
                    </g>
                </svg>
                <h2>{words.none_created}</h2>
                <p>{words.none_created_text}</p>
                <div class="row">
                    <a class="btn" href="/ui/apps?modal=new-app&template=json" data-noscroll="">{words.paste_json}</a>
                </div>
            </div>
        </section>
        <h2>{words.examples}</h2>
        <div class="tpl">
            <a class="card" href="/ui/apps?modal=new-app&template=nginx" data-noscroll="">
                <b>"nginx"</b><span>{words.example_nginx}</span><code>"docker.io/nginx · 0.2 CPUs · 32 MiB"</code>
            </a>
            <a class="card" href="/ui/apps?modal=new-app&template=tomcat" data-noscroll="">
                <b>"tomcat"</b><span>{words.example_tomcat}</span><code>"docker.io/tomcat · 1 CPU · 128 MiB"</code>
            </a>
        </div>
        <section class="panel">
            <div class="panel-head"><h2>{words.from_terminal}</h2></div>
            <Command text=command/>
        </section>
    }
}
