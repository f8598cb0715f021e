//! What the master makes of silent machines.

use model::RequestId;
use model::protocol::OwnLabel;
use model::roster::Notice;
use proto::link::{Pong, agent_frame};
use proto::mesos::v1 as pb;

use super::*;
use crate::fixture::{
    TestMaster, cluster, config, events, framework_info, offers, persisted, updates,
};
use crate::{Command, Config, Effect};

const TOTAL: &str = "cpus:4;mem:1024";

fn id(number: usize) -> AgentId {
    format!("m-S{number}").parse().unwrap()
}

/// So many agents, and a framework that follows them.
fn followed(mut cluster: TestMaster, agents: usize) -> TestMaster {
    (0..agents).for_each(|_| drop(cluster.register(TOTAL)));
    let labels = Some(pb::Labels { labels: vec![OwnLabel::FollowsAgents.with("true")] });
    cluster.subscribe(pb::FrameworkInfo { labels, ..framework_info("F") });
    cluster
}

impl TestMaster {
    /// Rounds in which these machines give no sign, and all others do.
    fn rounds(&mut self, count: u32, silent: &[usize]) -> Vec<Effect> {
        let (silent, mut effects) = (Vec::from_iter(silent.iter().copied().map(id)), Vec::new());
        for _ in 0..count {
            let state = self.master.snapshot();
            let unacknowledged =
                silent.iter().filter_map(|it| state.agents.get(it)?.link).collect();
            let (silent, answered) =
                state.doubts.keys().cloned().partition(|it| silent.contains(it));
            let sounding = Sounding { unacknowledged, answered, silent };
            effects.extend(self.apply(Command::Sounded { request: RequestId(0), sounding }));
        }
        effects
    }
}

fn told(effects: &[Effect]) -> String {
    let messages = events(effects).into_iter().filter_map(|it| it.message.as_ref());
    let entries =
        messages.flat_map(|it| model::copying::decode::<Notice>(&it.data).unwrap().agents);
    Vec::from_iter(entries.map(|(id, it)| format!("{id} {:?}", it.unwrap().presence))).join(", ")
}

#[test]
fn a_silent_machine_is_suspect_after_five_rounds_and_lost_after_sixteen_and_nothing_is_stored_or_ended()
 {
    let mut cluster = followed(cluster(), 1).running("t", "cpus:1;mem:32");
    cluster.wait(6);
    assert_eq!(told(&cluster.rounds(4, &[0])), "");
    let mut effects = cluster.rounds(1, &[0]);
    assert_eq!(told(&effects), "m-S0 Suspect");
    effects.extend(cluster.wait(1));
    assert!(cluster.master.offers.is_empty(), "a replacement must not be launched there");
    assert_eq!(told(&cluster.rounds(10, &[0])), "");
    effects.extend(cluster.rounds(1, &[0]));
    assert_eq!(told(&effects), "m-S0 Suspect, m-S0 Lost");
    assert!(persisted(&effects).is_empty() && updates(&effects).is_empty());

    let link = cluster.get_agent("m-S0").link.unwrap();
    let mut effects = cluster.frame(link, agent_frame::Body::Pong(Pong::default()));
    assert_eq!(told(&effects), "m-S0 Present");
    effects.extend(cluster.wait(1));
    assert_eq!(offers(&effects).len(), 1);
}

#[test]
fn one_answer_starts_the_count_over() {
    let mut cluster = followed(cluster(), 3);
    let effects =
        [cluster.rounds(15, &[1]), cluster.rounds(1, &[]), cluster.rounds(15, &[1])].concat();
    assert_eq!(told(&effects), "m-S1 Suspect, m-S1 Present, m-S1 Suspect");
}

#[test]
fn after_an_agent_has_closed_its_link_silence_counts_only_if_its_port_has_answered() {
    let mut cluster = followed(cluster(), 3);
    cluster.close_link("m-S1");
    assert_eq!(told(&cluster.rounds(40, &[1])), "", "a firewall may drop the knocks");
    assert_eq!(told(&cluster.rounds(40, &[])), "", "only the agent is down");
    assert_eq!(told(&cluster.rounds(16, &[1])), "m-S1 Suspect, m-S1 Lost");
}

#[test]
fn a_new_leader_sounds_the_agents_that_have_not_returned() {
    let mut cluster = followed(cluster(), 3).fail_over();
    let labels = Some(pb::Labels { labels: vec![OwnLabel::FollowsAgents.with("true")] });
    cluster.subscribe(pb::FrameworkInfo { labels, ..framework_info("F") });
    assert_eq!(told(&cluster.rounds(16, &[2])), "m-S2 Suspect, m-S2 Lost");
    assert_eq!(told(&cluster.reregister("m-S2", TOTAL, &[])), "m-S2 Present");
    cluster.wait(61);
    assert!(cluster.master.snapshot().doubts.is_empty(), "unreachable agents are not sounded");
}

#[test]
fn several_silent_machines_are_left_to_the_pings_if_they_are_over_a_third() {
    assert_eq!(
        told(&followed(cluster(), 6).rounds(16, &[0, 1])),
        "m-S0 Suspect, m-S1 Suspect, m-S0 Lost, m-S1 Lost"
    );
    let mut cluster = followed(cluster(), 5);
    assert_eq!(told(&cluster.rounds(40, &[0, 1])), "");
    assert_eq!(
        told(&cluster.rounds(13, &[1])),
        "m-S1 Suspect",
        "the last to return is not lost at once"
    );
}

#[test]
fn without_early_replacement_a_machine_stays_suspect() {
    let mut cluster = cluster();
    cluster.restart(Config { gravest_presence: Presence::Suspect, ..config("m") }, 0);
    assert_eq!(told(&followed(cluster, 3).rounds(40, &[0])), "m-S0 Suspect");
}
