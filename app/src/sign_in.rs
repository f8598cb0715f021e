//! The sign-in page of both consoles. It is public, so it contains no cluster data. It is rendered only on the server.

use console_data::query_pairs;
use kit::boot::Boot;
use kit::components::{Icon, LangToggle, Mark, ThemeToggle};
use kit::i18n::AccountWords;
use kit::say;
use leptos::prelude::*;
use leptos_meta::{Title, provide_meta_context};
use leptos_router::components::Router;
use leptos_router::hooks::use_location;

/// The manual has this too, but only for those who are signed in.
const RESET: &str =
    "sudo EKIDEN_CREDENTIALS_FILE=/var/lib/ekiden/master/operator_token ekiden user password NAME";

/// Renders the contents of the `<body>` element.
#[component]
pub fn SignInPage(boot: Boot, name: String) -> impl IntoView {
    provide_meta_context();
    let title = format!("{} · Ekiden", AccountWords::of(boot.lang).sign_in);
    provide_context(boot);
    view! {
        <Title text=title/>
        <Router>
            <header class="nav">
                <span class="brand"><Mark/>"Ekiden"</span>
                <span class="grow"></span>
                <div class="nav-end"><LangToggle/><ThemeToggle/></div>
            </header>
            <main class="sign-in" id="main"><Credentials name=name/></main>
        </Router>
    }
}

fn parameter(name: &str) -> String {
    let search = use_location().search.get_untracked();
    let found = query_pairs(search.trim_start_matches('?')).find(|(key, _)| key == name);
    found.map(|(_, value)| value).unwrap_or_default()
}

/// For a browser that a cluster without accounts does not serve by its address.
fn code_form() -> AnyView {
    let (words, lang) = (AccountWords::here(), Boot::here().lang);
    let problem = (parameter("problem") == "wrong").then(|| {
        let text = say!(lang, "This code is wrong, used or too old.", "此验证码有误、已使用或已过期。");
        view! { <p class="banner danger" role="alert" data-testid="form-errors"><Icon name="warn"/><span>{text}</span></p> }
    });
    view! {
        <form class="panel" method="post" action="/ui/do/sign-in">
            <h1>{words.sign_in}</h1>
            {problem}
            <input type="hidden" name="next" value=parameter("next")/>
            <p>{say!(lang, "This cluster has no accounts, so it has to know that you can use a master's machine. Run this there:", "此集群没有账户，因此需要确认你可以使用主节点所在的机器。请在那台机器上运行：")}</p>
            <div class="curl"><code class="code">"sudo ekiden user code"</code></div>
            <div class="field">
                <label for="code">{say!(lang, "One-time code", "一次性验证码")}</label>
                <input class="in" type="text" id="code" name="code" autocomplete="one-time-code" autocapitalize="off" spellcheck="false" required=true autofocus=true/>
            </div>
            <button type="submit" class="btn primary" data-testid="sign-in">{words.sign_in}</button>
        </form>
    }
    .into_any()
}

#[component]
fn Credentials(name: String) -> impl IntoView {
    if parameter("with") == "code" {
        return code_form();
    }
    let (words, lang) = (AccountWords::here(), Boot::here().lang);
    let next = parameter("next");
    let problem = match parameter("problem").as_str() {
        "wrong" => Some(words.wrong),
        "throttled" => Some(words.throttled),
        "unavailable" => Some(words.unavailable),
        "balancer" => Some(words.not_for_balancers),
        "unsaved" => Some(words.unsaved),
        _ => None,
    };
    let news = match parameter("after").as_str() {
        "first-user" => Some(words.first_added),
        "new-password" => Some(words.password_changed),
        _ => None,
    };
    let news = news.map(|text| view! { <p class="banner" role="status" data-testid="news"><Icon name="ok"/><span>{text}</span></p> });
    let name = Some(name).filter(|name| problem.is_some() && !name.is_empty());
    let has_name = name.is_some();
    let described_by = problem.map(|_| "problem");
    let problem = problem.map(|text| {
        view! { <p class="banner danger" id="problem" role="alert" data-testid="form-errors"><Icon name="warn"/><span>{text}</span></p> }.into_any()
    });
    view! {
        <form class="panel" method="post" action="/ui/do/sign-in">
            <h1>{words.sign_in}</h1>
            {problem}{news}
            <input type="hidden" name="next" value=next/>
            <div class="field">
                <label for="name">{words.name}</label>
                <input class="in" type="text" id="name" name="name" value=name autocomplete="username" autocapitalize="off" spellcheck="false" required=true autofocus=!has_name aria-describedby=described_by/>
            </div>
            <div class="field">
                <label for="password">{words.password}</label>
                <input class="in" type="password" id="password" name="password" autocomplete="current-password" required=true autofocus=has_name aria-describedby=described_by/>
            </div>
            <button type="submit" class="btn primary" data-testid="sign-in">{words.sign_in}</button>
            <p class="muted">{words.help}</p>
            <details class="by-command">
                <summary>{say!(lang, "Are you the only operator?", "你是唯一的运维人员？")}</summary>
                <p>{say!(lang, "Run this on a master to set a new password:", "在主节点上运行以下命令即可重设密码：")}</p>
                <div class="curl"><code class="code">{RESET}</code></div>
            </details>
        </form>
    }
    .into_any()
}
