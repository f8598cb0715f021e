//! The latest requests to each domain, as the balancers have reported them. They are kept in memory only.

use std::collections::{BTreeMap, VecDeque};

use model::Timestamp;
use wire::domains::requests::Request;

const MAX_PER_DOMAIN: usize = 200;
const MAX_REQUESTS: usize = 50_000;

#[derive(Debug, Default)]
pub(super) struct RequestLog {
    domains: BTreeMap<String, VecDeque<Request>>,
    count: usize,
    last_number: u64,
}

impl RequestLog {
    /// The numbers follow the clock, so that a reader can go on with the next leader.
    pub(super) fn add(&mut self, requests: Vec<Request>, now: Timestamp) {
        self.last_number = self.last_number.max(now.as_millis().unsigned_abs() * 1_000);
        for request in requests {
            self.last_number += 1;
            let own = self.domains.entry(request.domain.clone()).or_default();
            own.push_back(Request { number: self.last_number, ..request });
            if own.len() > MAX_PER_DOMAIN {
                own.pop_front();
            } else {
                self.count += 1;
            }
        }
        if self.count > MAX_REQUESTS {
            self.forget_older_half();
        }
    }

    pub(super) fn of(&self, domain: &str) -> impl Iterator<Item = &Request> {
        self.domains.get(domain).into_iter().flatten()
    }

    fn forget_older_half(&mut self) {
        let mut numbers = Vec::from_iter(self.domains.values().flatten().map(|it| it.number));
        let first = *numbers.select_nth_unstable(self.count / 2).1;
        self.domains.values_mut().for_each(|own| own.retain(|it| it.number >= first));
        self.domains.retain(|_, own| !own.is_empty());
        self.count -= self.count / 2;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_domain_and_the_whole_are_bounded_and_the_newest_requests_stay() {
        let mut log = RequestLog::default();
        for domain in 0..300 {
            let request = Request { domain: domain.to_string(), ..Request::default() };
            log.add(vec![request; 300], Timestamp::from_millis(1));
        }
        assert_eq!(log.count, log.domains.values().map(VecDeque::len).sum::<usize>());
        assert!(log.count <= MAX_REQUESTS);
        assert_eq!(["0", "299"].map(|it| log.of(it).count()), [0, MAX_PER_DOMAIN]);
        assert_eq!(log.of("299").last().map(|it| it.number), Some(1_000 + 300 * 300));
    }
}
