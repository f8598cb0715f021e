//! The raw input of the strategy form, and its conversion to and from an app's strategy (upgrade, rebalancing and drain
//! settings).
//!
//! The same parsing runs in the browser and, for forms submitted without JavaScript, on the server.

use std::collections::BTreeMap;

use console_data::escape;
use wire::strategy::{CanaryStep, MAX_SECONDS, MAX_STEPS, Strategy, Upgrade, default_timeout};

/// Maximum number of characters per field to include in a URL. Any reasonable value is shorter.
const MAX_TEXT_CHARS: usize = 40;

/// A field of the form. Steps are counted from 0.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Field {
    /// `rolling`, `canary` or `blue_green`.
    Upgrade,
    /// The percentage of traffic that the new instances get in a canary step.
    Share(usize),
    /// How long to wait at a canary step. If empty, the upgrade waits for manual promotion.
    StepWait(usize),
    /// How long a blue/green upgrade waits before switching traffic. If empty, the upgrade waits for manual promotion.
    SwitchWait,
    /// How long the old instances keep running after a blue/green upgrade switches traffic.
    Keep,
    /// How long new instances may take to become ready.
    Timeout,
    /// How long to wait for load balancers to drain an instance before killing it.
    Drain,
    /// `true` if the app's instances are rebalanced automatically.
    Rebalance,
}

impl Field {
    /// The name under which a browser submits the field.
    pub fn name(self) -> String {
        match self {
            Self::Upgrade => "upgrade".to_owned(),
            Self::Share(step) => format!("share-{step}"),
            Self::StepWait(step) => format!("wait-{step}"),
            Self::SwitchWait => "wait".to_owned(),
            Self::Keep => "keep".to_owned(),
            Self::Timeout => "timeout".to_owned(),
            Self::Drain => "drain".to_owned(),
            Self::Rebalance => "rebalance".to_owned(),
        }
    }

    fn all() -> impl Iterator<Item = Self> {
        let steps = (0..MAX_STEPS).flat_map(|step| [Self::Share(step), Self::StepWait(step)]);
        steps.chain([
            Self::Upgrade,
            Self::SwitchWait,
            Self::Keep,
            Self::Timeout,
            Self::Drain,
            Self::Rebalance,
        ])
    }
}

/// The input expected in a field that failed validation.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Expected {
    /// One of the kinds of upgrade.
    Upgrade,
    /// A percentage greater than the given value.
    PercentAbove(f64),
    /// The field must be empty, because an earlier canary step already reaches 100%.
    NoFurtherStep,
    /// A whole number of seconds, no less than the given value.
    SecondsFrom(u32),
}

/// The invalid fields, in page order.
pub type Problems = Vec<(Field, Expected)>;

/// The text of every field.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct StrategyForm(BTreeMap<Field, String>);

impl StrategyForm {
    /// Fills the form from `strategy`. Fields that do not apply to the strategy's kind of upgrade get default values.
    pub fn of(strategy: &Strategy) -> Self {
        let optional =
            |seconds: Option<u32>| seconds.map(|value| value.to_string()).unwrap_or_default();
        let mut form = Self::default();
        form.put(Field::Share(0), "10");
        form.put(Field::StepWait(0), "60");
        form.put(Field::Keep, "0");
        let (kind, timeout) = match &strategy.upgrade {
            Upgrade::Rolling {} => ("rolling", default_timeout()),
            Upgrade::Canary { steps, timeout_seconds } => {
                for (index, step) in steps.iter().enumerate() {
                    form.put(Field::Share(index), move_point(step.share, 2).to_string());
                    form.put(Field::StepWait(index), optional(step.wait_seconds));
                }
                ("canary", *timeout_seconds)
            }
            Upgrade::BlueGreen { wait_seconds, keep_seconds, timeout_seconds } => {
                form.put(Field::SwitchWait, optional(*wait_seconds));
                form.put(Field::Keep, keep_seconds.to_string());
                ("blue_green", *timeout_seconds)
            }
        };
        form.put(Field::Upgrade, kind);
        form.put(Field::Timeout, timeout.to_string());
        form.put(Field::Drain, strategy.drain_seconds.to_string());
        form.put(Field::Rebalance, strategy.rebalance.to_string());
        form
    }

    /// Builds the form from submitted name-value pairs. Returns `None` if none of the names is a field of this form.
    pub fn from_pairs(pairs: &[(String, String)]) -> Option<Self> {
        let mut form = Self::default();
        for field in Field::all() {
            let name = field.name();
            if let Some((_, text)) = pairs.iter().find(|(key, _)| *key == name) {
                form.put(field, text);
            }
        }
        (!form.0.is_empty()).then_some(form)
    }

    /// The form as a query string without `?`.
    pub fn to_query(&self) -> String {
        let pairs = self.0.iter().filter(|(_, text)| !text.is_empty()).map(|(field, text)| {
            let text: String = text.chars().take(MAX_TEXT_CHARS).collect();
            format!("{}={}", field.name(), escape(&text))
        });
        pairs.collect::<Vec<_>>().join("&")
    }

    /// The text of a field.
    pub fn text(&self, field: Field) -> &str {
        self.0.get(&field).map_or("", String::as_str)
    }

    /// Replaces the text of a field.
    pub fn put(&mut self, field: Field, text: impl Into<String>) {
        self.0.insert(field, text.into());
    }

    /// Removes a canary step, and moves the later ones up.
    pub fn remove_step(&mut self, step: usize) {
        for index in step..MAX_STEPS {
            for field in [Field::Share, Field::StepWait] {
                let next = self.0.remove(&field(index + 1)).unwrap_or_default();
                self.put(field(index), next);
            }
        }
    }

    /// Parses the form into a strategy. Ignores empty canary steps, and fields that belong to an upgrade type other
    /// than the selected one.
    ///
    /// # Errors
    /// Returns an error for each invalid field.
    pub fn parse(&self) -> Result<Strategy, Problems> {
        let mut problems = Problems::new();
        let upgrade = match self.text(Field::Upgrade) {
            "rolling" => Upgrade::Rolling {},
            "canary" => Upgrade::Canary {
                steps: self.steps(&mut problems),
                timeout_seconds: self.seconds(Field::Timeout, 1, &mut problems),
            },
            "blue_green" => Upgrade::BlueGreen {
                wait_seconds: self.wait(Field::SwitchWait, &mut problems),
                keep_seconds: self.seconds(Field::Keep, 0, &mut problems),
                timeout_seconds: self.seconds(Field::Timeout, 1, &mut problems),
            },
            _ => return Err(vec![(Field::Upgrade, Expected::Upgrade)]),
        };
        let drain_seconds = self.seconds(Field::Drain, 0, &mut problems);
        let rebalance = self.text(Field::Rebalance) == "true";
        if problems.is_empty() {
            Ok(Strategy { upgrade, rebalance, drain_seconds })
        } else {
            Err(problems)
        }
    }

    fn steps(&self, problems: &mut Problems) -> Vec<CanaryStep> {
        let (mut steps, mut reached) = (Vec::new(), 0.0);
        for index in 0..MAX_STEPS {
            let (share, wait) = (Field::Share(index), Field::StepWait(index));
            if self.is_blank(share) && self.is_blank(wait) {
                continue;
            }
            match self.text(share).trim().trim_end_matches(['%', ' ']).parse::<f64>() {
                Ok(percent) if percent > reached && percent <= 100.0 => reached = percent,
                _ if reached >= 100.0 => problems.push((share, Expected::NoFurtherStep)),
                _ => problems.push((share, Expected::PercentAbove(reached))),
            }
            steps.push(CanaryStep {
                share: move_point(reached, -2),
                wait_seconds: self.wait(wait, problems),
            });
        }
        if steps.is_empty() {
            problems.push((Field::Share(0), Expected::PercentAbove(0.0)));
        }
        steps
    }

    fn wait(&self, field: Field, problems: &mut Problems) -> Option<u32> {
        (!self.is_blank(field)).then(|| self.seconds(field, 0, problems))
    }

    fn seconds(&self, field: Field, min: u32, problems: &mut Problems) -> u32 {
        match self.text(field).trim().parse() {
            Ok(seconds) if (min..=MAX_SECONDS).contains(&seconds) => seconds,
            _ => {
                problems.push((field, Expected::SecondsFrom(min)));
                min
            }
        }
    }

    fn is_blank(&self, field: Field) -> bool {
        self.text(field).trim().is_empty()
    }
}

/// Moves the decimal point `places` digits to the right. This is done on the number's text, because floating-point
/// multiplication would turn 0.07 into 7.000000000000001%.
fn move_point(number: f64, places: i8) -> f64 {
    format!("{number}e{places}").parse().unwrap_or(number)
}

#[cfg(test)]
mod tests {
    use console_data::query_pairs;

    use super::*;

    fn form(query: &str) -> StrategyForm {
        StrategyForm::from_pairs(&query_pairs(query).collect::<Vec<_>>()).unwrap()
    }

    fn canary(steps: &str) -> StrategyForm {
        form(&format!("upgrade=canary&timeout=5&drain=0&{steps}"))
    }

    #[test]
    fn a_strategy_round_trips_through_the_form_and_its_query_string() {
        let steps = vec![
            CanaryStep { share: 0.07, wait_seconds: None },
            CanaryStep { share: 0.333, wait_seconds: Some(0) },
        ];
        for upgrade in [
            Upgrade::Rolling {},
            Upgrade::Canary { steps, timeout_seconds: 9 },
            Upgrade::BlueGreen { wait_seconds: Some(3), keep_seconds: 4, timeout_seconds: 5 },
        ] {
            let strategy = Strategy { upgrade, rebalance: true, drain_seconds: 7 };
            assert_eq!(form(&StrategyForm::of(&strategy).to_query()).parse(), Ok(strategy));
        }
    }

    #[test]
    fn validation_errors_name_their_field() {
        for (steps, field, expected) in [
            ("", Field::Share(0), Expected::PercentAbove(0.0)),
            ("share-0=NaN", Field::Share(0), Expected::PercentAbove(0.0)),
            ("share-0=101", Field::Share(0), Expected::PercentAbove(0.0)),
            ("share-0=50&share-2=50", Field::Share(2), Expected::PercentAbove(50.0)),
            ("share-0=100&wait-1=5", Field::Share(1), Expected::NoFurtherStep),
            ("share-0=5&wait-0=1.5", Field::StepWait(0), Expected::SecondsFrom(0)),
            ("share-0=5&wait-0=604801", Field::StepWait(0), Expected::SecondsFrom(0)),
        ] {
            assert_eq!(canary(steps).parse(), Err(vec![(field, expected)]), "{steps}");
        }
    }

    #[test]
    fn fields_of_unselected_upgrade_types_are_ignored() {
        assert_eq!(
            form("upgrade=rolling&drain=30&share-0=x&keep=x").parse(),
            Ok(Strategy::default())
        );
    }

    #[test]
    fn later_steps_move_up_when_one_is_removed() {
        let mut typed = canary("share-0=5&wait-0=1&share-1=50");
        typed.remove_step(0);
        assert_eq!(typed.to_query(), canary("share-0=50").to_query());
    }
}
