//! What the palette lists for what was typed.

use console_data::manual::{Matches, Section};
use console_data::{AgentMatch, FindResults, MoreMatches, Pattern, TaskMatch};
use wire::accounts::Role;

use super::entries::{Answer, Listing, Step, listing};
use super::verbs::Order;
use crate::boot::{Boot, ConsoleKind};
use crate::link::Link;
use crate::viewer::User;

const TASK: &str = "nginx.instance-f1a121be-2e6d._app.1";

fn found(text: &str) -> FindResults {
    let pattern = Pattern::new(text);
    let named = |ids: &[&str]| {
        ids.iter().filter(|id| pattern.of_name(id).is_some()).map(|id| (*id).to_owned()).collect()
    };
    let agent = AgentMatch { id: "S1".to_owned(), host: "node-1".to_owned() };
    let task = TaskMatch { id: TASK.to_owned(), ..TaskMatch::default() };
    FindResults {
        apps: named(&["/nginx", "/shop/web", "/logs"]),
        groups: named(&["/shop"]),
        agents: pattern.of_agent("S1", "node-1").map(|_| agent).into_iter().collect(),
        tasks: pattern.of_task(TASK, "/nginx").map(|_| task).into_iter().collect(),
        secrets: named(&["/prod/db-password"]),
        domains: named(&["www.example.org"]),
        more: MoreMatches { apps: if text == "shop" { 14 } else { 0 }, ..MoreMatches::default() },
        ..FindResults::default()
    }
}

fn listed(role: Role, address: &str, text: &str) -> Listing {
    let user = Some(User { name: "ann".to_owned(), role });
    let boot =
        Boot { cluster_url: "//h:5050/".to_owned(), user, ..Boot::sample(ConsoleKind::Apps) };
    let targets = found(&Order::parse(text).map(|it| it.target).unwrap_or_default());
    let section = Section { title: "About".to_owned(), path: "/a#b".to_owned() };
    let is_in_manual = ["password", "certificate", "destroy logs"].contains(&text);
    let manual = if is_in_manual {
        Matches { sections: vec![section], more: 2 }
    } else {
        Matches::default()
    };
    let answer =
        Answer { text: text.to_owned(), named: found(text), targets, manual, has_failed: false };
    listing(&boot, address, &answer)
}

fn names(role: Role, text: &str) -> Vec<String> {
    listed(role, "/ui/apps", text).entries.into_iter().map(|entry| entry.name).collect()
}

fn first(address: &str, text: &str) -> Link {
    match listed(Role::Operator, address, text).entries.into_iter().next().map(|it| it.step) {
        Some(Step::Go(link)) => link,
        other => panic!("`{text}` gives {other:?}"),
    }
}

#[test]
fn enter_leads_to_what_was_meant() {
    for (text, href) in [
        ("ngnx", "/ui/apps/nginx"),
        ("shop", "/ui/apps?group=/shop"),
        ("shop web", "/ui/apps/shop/web"),
        ("logs", "/ui/apps/logs"),
        ("f1a1", "/ui/apps/nginx/-/tasks/TASK"),
        ("scale nginx", "/ui/apps/nginx?modal=scale"),
        ("Sacle ngnx to 3", "/ui/apps/nginx?modal=scale&instances=3"),
        ("扩容nginx 0", "/ui/apps/nginx?modal=scale&instances=0"),
        ("scale shop", "/ui/apps?group=/shop&modal=scale-group"),
        ("scale shop 2", "/ui/apps?group=/shop&modal=scale-group"),
        ("web scale 3", "/ui/apps/shop/web?modal=scale&instances=3"),
        ("stop web", "/ui/apps/shop/web?modal=suspend"),
        ("shop web logs", "/ui/apps/shop/web/-/logs"),
        ("term nginx", "/ui/apps/nginx/-/tasks/TASK/terminal"),
        ("help", "/ui/manual"),
        ("stderr f1a1", "/ui/tasks/TASK/files/stderr"),
        ("drain node", "//h:5050/ui/agents/S1?modal=drain"),
        ("停用 node", "//h:5050/ui/agents/S1?modal=deactivate"),
        ("FRAME", "//h:5050/ui/frameworks"),
        ("部署", "/ui/deployments"),
        ("map", "//h:5050/ui/agents/map"),
        ("change pasword", "//h:5050/ui/users/ann?modal=user-password"),
        ("dark", "/ui/preferences?theme=dark&back=%2Fui%2Fapps"),
        ("", "/ui/apps"),
    ] {
        assert_eq!(first("/ui/apps", text).href, href.replace("TASK", TASK), "{text}");
    }
}

#[test]
fn further_matches_are_counted_and_guesses_are_called_so() {
    assert_eq!(
        names(Role::Operator, "shop"),
        ["/shop", "/shop/web", "More applications (14)", "Scale /shop…"]
    );
    assert_eq!(names(Role::Viewer, "logs logs"), ["/logs", "Logs /logs"]);
    let remark = |text| listed(Role::Operator, "/ui/apps", text).remark.unwrap_or_default();
    assert_eq!(
        [remark("nginx"), remark("qqq"), remark("scale ")],
        ["", "Nothing found.", "Now type the name."]
    );
    assert!(remark("destroy ngnx").contains("similar"));
}

#[test]
fn a_verb_alone_means_the_open_app_and_another_apps_dialog_gets_a_page_of_its_own() {
    let link = |href: &str| Link { href: href.to_owned(), rel: None };
    assert_eq!(first("/ui/apps/nginx", "scale 2"), link("/ui/apps/nginx?modal=scale&instances=2"));
    assert_eq!(first("/ui/apps/nginx", "logs"), link("/ui/apps/nginx/-/logs"));
    assert_eq!(first("/ui/apps/nginx", "edit web"), link("/ui/apps/shop/web?modal=edit").loaded());
}

#[test]
fn commands_follow_the_role() {
    assert_eq!(names(Role::Viewer, "nginx"), ["/nginx", "Logs /nginx", "/nginx f1a121be"]);
    let deployer = || Role::Deployer { groups: vec!["/shop/web".to_owned()] };
    assert_eq!(names(deployer(), "destroy /shop"), ["Destroy /shop/web…"]);
    for (role, text) in [(Role::Viewer, "scale nginx"), (deployer(), "drain node")] {
        assert_eq!(listed(role, "/", text).remark, Some("Your role does not allow this command."));
    }
    for hidden in ["Users", "Audit", "Add User…", "Create Application…"] {
        let has = |role| names(role, "").iter().any(|name| name == hidden);
        assert!(has(Role::Operator) && !has(Role::Viewer), "{hidden}");
    }
}

#[test]
fn the_manual_comes_last_and_never_hides_why_a_command_is_missing() {
    let password = names(Role::Viewer, "password");
    assert_eq!(password[0], "/prod/db-password");
    assert_eq!(password[password.len() - 2..], ["About", "More in the manual (2)"]);
    assert_eq!(first("/ui/apps", "certificate").href, "/ui/manual/a#b");
    assert_eq!(listed(Role::Viewer, "/ui/apps", "certificate").remark, None);
    assert_eq!(names(Role::Viewer, "destroy logs"), [""; 0]);
    assert_eq!(first("/ui/apps", "example.org").href, "/ui/domains?domain=www.example.org");
}
