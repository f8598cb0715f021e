//! Tests the two lease state machines, `Holder` and `Deadlines`. Each is tested on its own, and then both are tested
//! together under delays, pauses and clock drift.

use proptest::prelude::*;

use super::*;

const SESSION: SessionId = SessionId(7);
const OTHER: SessionId = SessionId(8);

fn at(millis: u64) -> Instant {
    Instant::from_millis(millis)
}

#[test]
fn a_lease_is_timed_from_the_request_and_not_from_the_response() {
    let mut lease = Holder::default();
    assert!(!lease.is_held(Instant::ZERO));
    lease.confirmed(at(1_000), Timing::default().quorum_lease());
    assert!(lease.is_held(at(1_319)) && !lease.is_held(at(1_320)));
    lease.confirmed(at(1_100), Timing::default().renewal_lease());
    assert!(lease.is_held(at(1_579)) && !lease.is_held(at(1_580)));
    // The response to an older request arrives late.
    lease.confirmed(at(1_050), Timing::default().renewal_lease());
    assert_eq!(lease.until(), at(1_580));
    lease.ended();
    assert!(!lease.is_held(at(0)));
}

#[test]
fn a_session_is_due_once_it_has_not_been_renewed_for_the_timeout() {
    let mut deadlines = Deadlines::default();
    deadlines.observe([SESSION, OTHER], at(0));
    deadlines.renewed(SESSION, at(300));
    assert_eq!(deadlines.due(at(599)).count(), 0);
    assert_eq!(deadlines.due(at(600)).collect::<Vec<_>>(), [OTHER]);
    assert_eq!(deadlines.due(at(900)).collect::<Vec<_>>(), [SESSION, OTHER]);
}

#[test]
fn observing_keeps_existing_deadlines_and_forgets_closed_sessions() {
    let mut deadlines = Deadlines::default();
    deadlines.observe([SESSION, OTHER], at(0));
    deadlines.observe([SESSION], at(500));
    assert_eq!(deadlines.due(at(600)).collect::<Vec<_>>(), [SESSION]);
    deadlines.renewed(OTHER, at(500));
    deadlines.observe([SESSION, OTHER], at(700));
    assert_eq!(deadlines.due(at(1_299)).collect::<Vec<_>>(), [SESSION]);
}

#[test]
fn a_session_that_is_being_closed_cannot_be_renewed() {
    let mut deadlines = Deadlines::default();
    deadlines.observe([SESSION], at(0));
    assert!(deadlines.renewed(SESSION, at(700)) && !deadlines.renewed(OTHER, at(700)));
    deadlines.closing(SESSION, at(2_000));
    assert!(!deadlines.renewed(SESSION, at(1_400)));
}

#[test]
fn a_pending_close_is_not_proposed_again_until_it_times_out() {
    let mut deadlines = Deadlines::default();
    deadlines.observe([SESSION], at(0));
    deadlines.closing(SESSION, at(5_600));
    deadlines.observe([SESSION], at(1_200));
    assert_eq!(deadlines.due(at(5_599)).count(), 0);
    assert_eq!(deadlines.due(at(5_600)).collect::<Vec<_>>(), [SESSION]);
}

#[test]
fn the_former_leaders_session_is_timed_from_its_last_message() {
    let mut deadlines = Deadlines::default();
    deadlines.observe([SESSION, OTHER], at(590));
    deadlines.leader_replaced(SESSION, at(10));
    assert_eq!(deadlines.due(at(609)).count(), 0);
    assert_eq!(deadlines.due(at(610)).collect::<Vec<_>>(), [SESSION]);
}

/// One renewal of the lease: how long the lease holder waits before sending the request, how long the request is in
/// transit, and whether it is lost. The durations are in true time, unaffected by clock drift.
#[derive(Debug, Clone)]
struct Renewal {
    pause: u64,
    delay: u64,
    is_lost: bool,
}

fn renewal() -> impl Strategy<Value = Renewal> {
    // The holder may be paused (SIGSTOP, a sleeping machine), and messages may be slow or lost.
    let pause = prop_oneof![8 => 80..120_u64, 1 => 120..2_000_u64];
    let travel = prop_oneof![8 => 0..20_u64, 1 => 0..1_500_u64];
    (pause, travel, prop::bool::weighted(0.1)).prop_map(|(pause, delay, is_lost)| Renewal {
        pause,
        delay,
        is_lost,
    })
}

/// The time that a drifting clock shows at real time `true_us`. A `rate` of 1,000 means no drift.
fn clock_at(true_us: u64, rate: u64, offset: u64) -> Instant {
    Instant::from_nanos(true_us * rate + offset)
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2_000))]

    #[test]
    fn no_session_is_closed_while_its_holder_may_act(
        renewals in prop::collection::vec(renewal(), 1..30),
        holder_rate in 900..=1_100_u64, leader_rate in 900..=1_100_u64,
        holder_offset in 0..1_u64 << 40, leader_offset in 0..1_u64 << 40,
    ) {
        let mut arrivals = Vec::new();
        let mut now = 0;
        for renewal in &renewals {
            now += renewal.pause * 1_000;
            if !renewal.is_lost {
                arrivals.push(now + renewal.delay * 1_000);
            }
        }
        arrivals.sort_unstable();
        // Every 10 ms, the leader checks whether the session has expired, and closes it if so. Once the session is
        // closed, the lease holder must no longer consider its lease valid.
        let mut deadlines = Deadlines::default();
        deadlines.observe([SESSION], clock_at(0, leader_rate, leader_offset));
        let end = now + 4_000_000;
        let mut arrivals = arrivals.into_iter().peekable();
        let closed = (0..end).step_by(10_000).find(|check_at| {
            while let Some(arrival) = arrivals.next_if(|arrival| arrival <= check_at) {
                deadlines.renewed(SESSION, clock_at(arrival, leader_rate, leader_offset));
            }
            deadlines.due(clock_at(*check_at, leader_rate, leader_offset)).next().is_some()
        });
        let closed = closed.expect("renewals stop, so the session must be closed");
        let held = replay(&renewals, closed, holder_rate, holder_offset);
        prop_assert!(!held, "the holder may still act at {closed} us");
    }

    #[test]
    fn a_quorum_lease_expires_before_another_node_can_be_elected(
        acknowledged in 0..10_000_u64, travel in 0..1_000_u64,
        holder_rate in 900..=1_100_u64, other_rate in 900..=1_100_u64,
    ) {
        // A follower that acknowledges at `acknowledged + travel` does not vote for another candidate until 400 ms (the
        // leader lease) have passed on the follower's own clock.
        let received = (acknowledged + travel) * 1_000;
        let earliest_vote = received + 400 * 1_000 * 1_000 / other_rate;
        let mut lease = Holder::default();
        lease.confirmed(clock_at(acknowledged * 1_000, holder_rate, 0), Timing::default().quorum_lease());
        prop_assert!(!lease.is_held(clock_at(earliest_vote, holder_rate, 0)));
    }

    #[test]
    fn a_response_never_shortens_a_lease(
        answers in prop::collection::vec((0..10_000_u64, any::<bool>()), 1..40)
    ) {
        let mut lease = Holder::default();
        for (sent, is_quorum) in answers {
            let before = lease.until();
            let length = if is_quorum { Timing::default().quorum_lease() } else { Timing::default().renewal_lease() };
            lease.confirmed(at(sent), length);
            prop_assert!(lease.until() >= before && lease.is_held(at(sent)));
        }
    }
}

/// Replays `renewals`, and returns whether the lease is still held at `closed`, which is a real time rather than a
/// reading of the holder's clock. A renewal counts only if its response has arrived by that time.
fn replay(renewals: &[Renewal], closed: u64, rate: u64, offset: u64) -> bool {
    let mut lease = Holder::default();
    let mut now = 0;
    for renewal in renewals {
        now += renewal.pause * 1_000;
        if !renewal.is_lost && now + renewal.delay * 1_000 <= closed {
            // However late the response arrives, the lease counts from when the renewal was sent.
            lease.confirmed(clock_at(now, rate, offset), Timing::default().renewal_lease());
        }
    }
    lease.is_held(clock_at(closed, rate, offset))
}

#[test]
fn only_a_renewal_with_time_to_spare_waits_and_the_wait_does_not_move_its_deadline() {
    let (session, at) = (SessionId(1), |millis| Instant::ZERO + Duration::from_millis(millis));
    let mut deadlines = Deadlines::default();
    deadlines.observe([session], at(0));
    assert!(!deadlines.postpone(session, at(10)), "it has no lease yet");
    assert!(deadlines.renewed(session, at(10)));
    assert!(deadlines.postpone(session, at(110)));
    assert_eq!([709, 710].map(|now| deadlines.due(at(now)).count()), [0, 1]);
    assert!(!deadlines.postpone(session, at(210)), "the one before was not granted");
    deadlines.restart(at(900));
    assert!(!deadlines.postpone(session, at(910)), "its lease ran out while the leader stalled");
}
