//! The start page that is shown when there are no apps yet.

use kit::boot::Boot;
use kit::components::{Command, Icon};
use kit::{lazy_view, words};
use leptos::prelude::*;

words! {
    /// Strings for a cluster without apps.
    FirstWords {
        none_created: "No Applications Created", "尚未创建应用";
        examples: "Start from an example", "从示例开始";
        example_nginx: "A container on any free host port, at most one per host", "使用空闲主机端口的容器，每台主机一个";
        example_tomcat: "A Java web server on a bridged network", "使用桥接网络的 Java Web 服务器";
        from_terminal: "Or from a terminal", "或在终端中执行";
        begin: "Begin with what you have.", "从你手头已有的东西开始。";
        image: "Image", "镜像";
        image_help: "Name a Docker image or a command in a form", "在表单中填写 Docker 镜像或命令";
        compose: "Compose file", "Compose 文件";
        compose_help: "Drop a project's folder, or paste its file or a docker run line", "拖入项目文件夹，或粘贴其文件或 docker run 命令";
        database: "Database", "数据库";
        database_help: "PostgreSQL, MySQL or Redis, with a volume and its snapshots", "PostgreSQL、MySQL 或 Redis，带有卷及其快照";
        json: "JSON", "JSON";
        json_help: "Paste the definition of a Marathon application or pod", "粘贴 Marathon 应用或 Pod 的定义";
    }
}

/// Explains how to create the first app.
#[component]
pub(super) fn Empty() -> impl IntoView {
    lazy_view!(Page, first, first_steps())
}

fn first_steps() -> impl IntoView {
    let words = FirstWords::here();
    let way = |(modal, icon, title, help): (&str, &'static str, &'static str, &'static str)| {
        view! { <a class="card" href=format!("/ui/apps?modal={modal}") data-noscroll=""><b><Icon name=icon/>{title}</b><span>{help}</span></a> }
    };
    let ways = [
        ("new-app", "box", words.image, words.image_help),
        ("new-compose", "file", words.compose, words.compose_help),
        ("new-database", "volume", words.database, words.database_help),
        ("new-app&template=json", "edit", words.json, words.json_help),
    ];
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
                <p>{words.begin}</p>
            </div>
        </section>
        <div class="tpl ways" data-testid="ways">{ways.map(way)}</div>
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
