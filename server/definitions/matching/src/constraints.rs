//! Placement constraints.

use std::collections::BTreeMap;

use model::Attributes;
use run_spec::{Constraint, Operator, RunSpec, VersionedRunSpec};

use crate::offer::Offer;

/// How the instances of an app are spread over the values of its constraints' fields.
#[derive(Debug)]
pub struct Spread {
    /// One for each constraint, in order.
    tallies: Vec<Tally>,
}

/// How many instances have each value of one field.
#[derive(Debug, Default)]
struct Tally {
    counts: BTreeMap<String, u32>,
    /// For each of those counts, how many values have it.
    sizes: BTreeMap<u32, u32>,
    first: Option<String>,
}

impl Spread {
    /// That of an app without instances.
    pub fn new(definition: &VersionedRunSpec) -> Self {
        Self { tallies: definition.spec.constraints().iter().map(|_| Tally::default()).collect() }
    }

    /// Counts one more instance, on an agent with this name and these attributes.
    pub fn add(&mut self, definition: &VersionedRunSpec, host: &str, attributes: &Attributes) {
        for (constraint, tally) in definition.spec.constraints().iter().zip(&mut self.tallies) {
            if let Some(value) = field_value(&constraint.field, host, attributes) {
                tally.add(value);
            }
        }
    }

    /// Whether UNIQUE or MAX_PER keeps another instance from such an agent. Unlike GROUP_BY, they do so until one leaves.
    pub fn is_full(
        &self,
        definition: &VersionedRunSpec,
        host: &str,
        attributes: &Attributes,
    ) -> bool {
        definition.spec.constraints().iter().zip(&self.tallies).any(|(constraint, tally)| {
            matches!(constraint.operator, Operator::Unique | Operator::MaxPer(_))
                && !tally.allows(
                    constraint,
                    field_value(&constraint.field, host, attributes).as_deref(),
                    0,
                )
        })
    }

    /// Whether the constraints allow another instance on the offer's agent.
    pub(crate) fn allows(&self, definition: &VersionedRunSpec, offer: &Offer) -> bool {
        definition.spec.constraints().iter().zip(&self.tallies).all(|(constraint, tally)| {
            let offered = compared(constraint, &offer.host, &offer.attributes);
            tally.allows(constraint, offered.as_deref(), definition.spec.instances())
        })
    }
}

impl Tally {
    fn add(&mut self, value: String) {
        self.first.get_or_insert_with(|| value.clone());
        let count = self.counts.entry(value).or_default();
        if let Some(values) = self.sizes.remove(count).filter(|values| *values > 1) {
            self.sizes.insert(*count, values - 1);
        }
        *count += 1;
        *self.sizes.entry(*count).or_default() += 1;
    }

    fn allows(&self, constraint: &Constraint, offered: Option<&str>, instances: u32) -> bool {
        let Some(offered) = offered else {
            return matches!(constraint.operator, Operator::Unlike(_));
        };
        let same = self.counts.get(offered).copied().unwrap_or(0);
        match &constraint.operator {
            Operator::Unique => same == 0,
            Operator::Cluster(Some(value)) => value == offered,
            Operator::Cluster(None) => self.first.as_ref().is_none_or(|first| first == offered),
            Operator::GroupBy(groups) => self.stays_even(same, *groups, instances),
            Operator::Like(pattern) => pattern.matches(offered),
            Operator::Unlike(pattern) => !pattern.matches(offered),
            Operator::MaxPer(limit) => same < *limit,
            Operator::Is(value) => value == offered || numbers_equal(value, offered),
        }
    }

    /// Whether a value with `count` instances may get another under GROUP_BY. Uses Marathon 1.10's rule if a group
    /// count is given, and 1.9's rule otherwise.
    fn stays_even(&self, count: u32, groups: Option<u32>, instances: u32) -> bool {
        let Some(groups) = groups.filter(|groups| *groups > 0) else {
            return count == 0 || self.sizes.keys().next() == Some(&count);
        };
        if count == 0 {
            return self.counts.len() < groups as usize;
        }
        let (desired, remainder) = (instances / groups, instances % groups);
        let beyond = |(count, values): (&u32, &u32)| count.saturating_sub(desired) * values;
        let consumed: u32 = self.sizes.iter().map(beyond).sum();
        count < desired || (count == desired && remainder > consumed)
    }
}

/// Whether the constraints allow a first instance on an agent with this name and these attributes.
pub fn admit(spec: &RunSpec, host: &str, attributes: &Attributes) -> bool {
    spec.constraints()
        .iter()
        .all(|it| Tally::default().allows(it, compared(it, host, attributes).as_deref(), 1))
}

/// The value that a constraint is held against. In one that names hosts, a machine's name stands for its host name.
fn compared(
    Constraint { field, operator, .. }: &Constraint,
    host: &str,
    attributes: &Attributes,
) -> Option<String> {
    let is_named = |name: &String| match operator {
        Operator::Like(pattern) | Operator::Unlike(pattern) => pattern.matches(name),
        Operator::Is(value) | Operator::Cluster(Some(value)) => value == name,
        Operator::Cluster(None) | Operator::Unique | Operator::GroupBy(_) | Operator::MaxPer(_) => {
            false
        }
    };
    let name = attributes.get(Attributes::MACHINE).filter(|_| field.trim_prefix('@') == "hostname");
    name.map(ToString::to_string).filter(is_named).or_else(|| field_value(field, host, attributes))
}

/// The agent's value for the field that a constraint refers to; `None` if the agent does not have that field.
pub fn field_value(field: &str, host: &str, attributes: &Attributes) -> Option<String> {
    match field {
        "hostname" | "@hostname" => Some(host.to_owned()),
        name => attributes.get(name).map(|value| value.to_string().replace(", ", ",")),
    }
}

fn numbers_equal(a: &str, b: &str) -> bool {
    let number = |text: &str| text.parse().ok().and_then(|n| model::Scalar::from_f64(n).ok());
    number(a).is_some() && number(a) == number(b)
}
