//! Tasks that use the network of another.

use model::TaskState;
use model::protocol::OwnLabel;
use model::standing::{Namespace, Standing};
use proto::mesos::v1;

use super::harness::*;
use crate::fixtures::nginx_task;

fn guest(id: &str, label: Option<String>) -> v1::TaskInfo {
    let labels = vec![v1::Label { key: OwnLabel::Standing.key().to_owned(), value: label }];
    v1::TaskInfo { labels: Some(v1::Labels { labels }), ..nginx_task(id, 31_001) }
}

#[test]
fn a_task_starts_in_the_network_of_a_running_task_or_not_at_all() {
    let namespaces = vec![Namespace::Network, Namespace::Pid];
    let label =
        Standing { guest_of: Some("vpn".into()), namespaces, ..Standing::default() }.label();
    let mut agent = Harness::admitted();
    agent.run_info(guest("early", label.clone()));
    let vpn = agent.running("vpn");
    let begun = launch(&agent.run_info(guest("guest", label.clone())));
    assert_eq!(begun.spec.network.mode(), format!("container:{vpn}"));
    assert_eq!(
        (begun.spec.options.pid, begun.spec.options.ipc),
        (Some(format!("container:{vpn}")), None)
    );
    agent.run_info(guest("garbled", Some("{".to_owned())));
    agent.ended(&vpn, 1);
    agent.run_info(guest("late", label));
    let states = ["early", "garbled", "late"].map(|it| agent.state(it));
    assert_eq!(states, [TaskState::Failed, TaskState::Error, TaskState::Failed]);
}

#[test]
fn a_container_can_ask_for_any_name_but_one_of_an_agent() {
    let named =
        |it: &str| Standing { container_name: Some(it.to_owned()), ..Standing::default() }.label();
    let mut agent = Harness::admitted();
    let spec = launch(&agent.run_info(guest("db", named("shop-db")))).spec;
    assert_eq!(spec.options.known_name.as_deref(), Some("shop-db"));
    assert_eq!(spec.labels[crate::container::NAME_LABEL], spec.name);
    agent.run_info(guest("thief", named(&spec.name)));
    assert_eq!(agent.state("thief"), TaskState::Error);
}
