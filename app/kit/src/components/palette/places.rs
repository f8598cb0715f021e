//! The pages, and the commands that need no name.

use console_data::escape;
use wire::accounts::Role;

use super::entries::{Entry, Step};
use crate::boot::ConsoleKind::{Apps, Cluster};
use crate::boot::{Boot, Lang};
use crate::i18n::masters::MasterWords;
use crate::i18n::palette::PaletteWords;
use crate::i18n::{AccountWords, ShellWords};
use crate::link::Link;

/// All that the user may use, named in `lang`. `address` is that of the open page.
pub(super) fn all(boot: &Boot, lang: Lang, address: &str) -> Vec<Entry> {
    [pages(boot, lang), commands(boot, lang, address)].concat()
}

fn pages(boot: &Boot, lang: Lang) -> Vec<Entry> {
    let (shell, words) = (ShellWords::of(lang), PaletteWords::of(lang));
    let operates = boot.role() == Role::Operator;
    let mut pages = [
        (true, Apps, "app", shell.applications, "/apps"),
        (true, Apps, "deploy", shell.deployments, "/deployments"),
        (true, Apps, "clock", shell.history, "/changes"),
        (true, Apps, "globe", shell.domains, "/domains"),
        (true, Apps, "role", shell.secrets, "/secrets"),
        (true, Apps, "run", shell.jobs, "/jobs"),
        (true, Apps, "volume", shell.volumes, "/volumes"),
        (true, Apps, "bell", shell.alerts, "/alerts"),
        (true, Cluster, "cluster", shell.key_home, ""),
        (true, Cluster, "cluster", MasterWords::of(lang).masters, "/masters"),
        (true, Cluster, "task", shell.tasks, "/tasks"),
        (true, Cluster, "framework", shell.frameworks, "/frameworks"),
        (true, Cluster, "agent", shell.agents, "/agents"),
        (true, Cluster, "columns", shell.agent_map, "/agents/map"),
        (true, Cluster, "role", shell.roles, "/roles"),
        (true, Cluster, "wrench", shell.maintenance, "/maintenance"),
        (operates, Cluster, "tree", shell.zookeeper, "/zookeeper"),
        (operates, Cluster, "clock", shell.audit, "/audit"),
        (operates, boot.accounts_in, "user", AccountWords::of(lang).users, "/users"),
    ];
    pages.sort_by_key(|(_, console, ..)| *console != boot.kind);
    let pages = pages.into_iter().filter(|(is_offered, ..)| *is_offered);
    pages
        .map(|(_, console, icon, name, path)| {
            Entry::new(icon, name, words.page, Step::Go(Link::to(boot, console, path)))
        })
        .collect()
}

fn commands(boot: &Boot, lang: Lang, address: &str) -> Vec<Entry> {
    let (words, account, role) = (PaletteWords::of(lang), AccountWords::of(lang), boot.role());
    let deploy = |path| (role != Role::Viewer).then(|| Link::to(boot, Apps, path));
    let add_user =
        (role == Role::Operator).then(|| Link::to(boot, boot.accounts_in, "/users?modal=user-add"));
    let own = |rest: &str| {
        Some(Link::to(
            boot,
            boot.accounts_in,
            &format!("/users/{}{rest}", boot.user.as_ref()?.name),
        ))
    };
    let prefer = |choice: &str| {
        Some(
            Link::to(boot, boot.kind, &format!("/preferences?{choice}&back={}", escape(address)))
                .loaded(),
        )
    };
    let links = [
        ("plus", words.create, deploy("/apps?modal=new-app")),
        ("plus", words.create_json, deploy("/apps?modal=new-app&template=json")),
        ("plus", words.set_secret, deploy("/secrets?modal=set-secret")),
        ("plus", words.add_user, add_user),
        ("user", account.own_page, own("")),
        ("user", words.set_password, own("?modal=user-password")),
        ("user", words.add_token, own("?modal=user-token")),
        ("help", words.manual, Some(Link::to(boot, boot.kind, "/manual").loaded())),
        ("sun", words.light, prefer("theme=light")),
        ("moon", words.dark, prefer("theme=dark")),
        ("half", words.system, prefer("theme=system")),
    ];
    // It has the same name in either list, so that "English" does not find the way to Chinese.
    let language = (
        "globe",
        PaletteWords::of(boot.lang).other_language,
        prefer(&format!("lang={}", boot.lang.other().tag())),
    );
    let links = links
        .into_iter()
        .chain([language])
        .filter_map(|(icon, name, link)| Some((icon, name, Step::Go(link?))));
    let sign_out = boot.user.is_some().then_some(("user", account.sign_out, Step::SignOut));
    links
        .chain(sign_out)
        .map(|(icon, name, step)| Entry::new(icon, name, words.command, step))
        .collect()
}
