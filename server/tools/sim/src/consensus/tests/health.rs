//! What masters say about a member that runs but cannot do its work.

use coordination::Member;

use super::*;

impl Scenario {
    fn listed(&self, asked: usize, host: usize) -> Option<Member> {
        self.masters.cluster(asked)?.members().borrow().get(host).cloned()
    }

    fn problem(&self, host: usize) -> Option<String> {
        self.masters.session(host)?.problem()
    }
}

#[test]
fn a_master_at_a_new_address_is_not_up_and_names_the_cure_until_it_is_moved() -> Outcome {
    let mut scenario = three_masters(3);
    let [leader, moved, _] = scenario.roles()?;
    // The simulated network reads "02" as host 2.
    let (old, new) = (moved.to_string(), format!("0{moved}"));
    let change = |scenario: &Scenario, address: &str| {
        let (cluster, change) = (
            scenario.masters.cluster(leader).unwrap(),
            MemberChange::Move(number(moved), address.to_owned()),
        );
        scenario.masters.spawn(leader, async move { cluster.change(change).await });
    };
    // The others know only its old address, but it reaches them.
    scenario.masters.hosts[moved].config.masters.insert(number(moved), new.clone());
    scenario.masters.hosts[moved].config.address.clone_from(&new);
    scenario.masters.network.retire(&old);
    scenario.crash(moved, ms(0));
    let waiting_for = scenario.masters.hosts[moved].config.waiting_for.subscribe();
    let cure = format!("run `ekiden member move {} {new}`", number(moved));
    scenario.run_until("it names the cure", |_| {
        waiting_for.borrow().as_ref().is_some_and(|it| it.contains(&cure))
    })?;
    assert_eq!(scenario.listed(leader, moved).unwrap().progress, None);

    change(&scenario, &new);
    scenario.converge()?;
    assert_eq!(scenario.listed(leader, moved).unwrap().address, new);
    Ok(())
}

#[test]
fn the_list_shows_the_address_at_which_a_master_was_found() -> Outcome {
    let mut scenario = three_masters(4);
    scenario.converge()?;
    scenario.masters.network.retire("2");
    scenario.masters.hosts[2].config.address = "02".to_owned();
    for host in 0..3 {
        scenario.masters.hosts[host].config.masters.insert(number(2), "02".to_owned());
        scenario.crash(host, ms(0));
    }
    scenario.converge()?;
    assert_eq!(scenario.listed(0, 2).unwrap().address, "02");
    Ok(())
}

#[test]
fn a_master_reports_a_problem_while_it_is_cut_off_but_not_during_an_election() -> Outcome {
    let mut scenario = three_masters(5);
    let [leader, follower, _] = scenario.roles()?;
    scenario.masters.isolate(leader, ms(8_000));
    scenario.run_until("it reports the problem", |it| {
        assert_eq!(it.problem(follower), None);
        it.problem(leader).is_some_and(|it| it.contains("more than half"))
    })?;
    scenario.run_until("it has recovered", |it| it.problem(leader).is_none())
}

#[test]
fn marathons_latch_is_freed_only_when_no_marathon_campaigns() -> Outcome {
    let mut scenario = three_masters(6);
    let is_free = |it: &Scenario| it.masters.cluster(0).unwrap().state().client().is_latch_free();
    // Only the masters run, without the counters that campaign.
    let run_masters = |it: &mut Scenario| {
        (0..3).for_each(|host| it.masters.start(host));
        (0..500).try_for_each(|_| it.masters.step())
    };
    let free =
        |it: &Scenario| it.masters.spawn(0, it.masters.session(0).unwrap().free_marathons_latch());
    run_masters(&mut scenario)?;
    free(&scenario);
    run_masters(&mut scenario)?;
    assert!(is_free(&scenario));

    scenario.converge()?;
    free(&scenario);
    scenario.run_for(ms(1_500))?;
    assert!(!is_free(&scenario));
    Ok(())
}
