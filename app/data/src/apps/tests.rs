use super::*;

#[test]
fn an_apps_query_round_trips_through_its_query_string() {
    let query = "status=running,waiting&health=unhealthy&q=web&sort=-cpu&page=2";
    let request = AppsQuery::from_query(query);
    assert_eq!(request.status, [AppStatus::Running, AppStatus::Waiting]);
    assert_eq!(request.order(), ("cpu", true));
    assert_eq!(AppsQuery::from_query(&request.to_query()), request);
    assert_eq!(AppsQuery::default().to_query(), "");
    let group = AppsQuery::from_query("group=%2Fprod%2Fweb");
    assert_eq!(group.group.as_deref(), Some("/prod/web"));
    assert_eq!(group.to_query(), "group=/prod/web");
    assert_eq!(AppsQuery::from_query("group=prod").group, None, "the id is not absolute");
}

#[test]
fn filters_from_the_original_marathon_ui_are_parsed() {
    let request = AppsQuery::from_query(
        "filterText=ngi&filterStatus%5B%5D=0&filterStatus%5B%5D=4&filterHealth%5B%5D=healthy",
    );
    assert_eq!(request.list.q, "ngi");
    assert_eq!(request.status, [AppStatus::Running, AppStatus::Waiting]);
    assert_eq!(request.health, [AppHealth::Healthy]);
}

#[test]
fn a_status_filter_can_be_toggled_on_and_off() {
    let request = AppsQuery::from_query("page=3");
    let narrowed = request.toggled_status(AppStatus::Waiting);
    assert_eq!(narrowed.to_query(), "status=waiting");
    assert_eq!(narrowed.toggled_status(AppStatus::Waiting).to_query(), "");
    assert_eq!(narrowed.only_status(Some(AppStatus::Running)).to_query(), "status=running");
    assert_eq!(narrowed.only_status(None).to_query(), "");
}

#[test]
fn labels_are_parsed_from_legacy_and_current_urls() {
    let old = AppsQuery::from_query("filterLabels%5B%5D=team%253Aweb&filterLabels%5B%5D=beta%253A");
    assert_eq!(old.to_query(), "label=beta&label=team:web");
    assert_eq!(old.toggled_label("beta".to_owned()).to_query(), "label=team:web");
    let odd = old.toggled_label("hosts:a,b & 100%3A+".to_owned());
    assert_eq!(AppsQuery::from_query(&odd.to_query()), odd);
}

#[test]
fn a_column_sorts_ascending_first_then_descending() {
    let request = AppsQuery::default().sorted_by("cpu");
    assert_eq!(request.order(), ("cpu", false));
    assert_eq!(request.sorted_by("cpu").order(), ("cpu", true));
    assert_eq!(AppsQuery::default().sorted_by("name").order(), ("name", true));
}

#[test]
fn the_tally_derives_unknown_surplus_and_unscheduled_counts() {
    let tally = Tally { wanted: 4, running: 3, staged: 0, healthy: 1, unhealthy: 1, ended: 0 };
    assert_eq!((tally.unknown(), tally.over(), tally.unscheduled()), (1, 0, 1));
    let more = Tally { wanted: 1, running: 2, staged: 1, healthy: 0, unhealthy: 0, ended: 0 };
    assert_eq!((more.unknown(), more.over(), more.unscheduled()), (2, 2, 0));
}
