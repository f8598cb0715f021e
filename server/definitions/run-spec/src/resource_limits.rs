//! Upper limits on how far an app's tasks may exceed their requested resources.

use model::Scalar;
use serde_json::Value;

/// The resource limits of one instance. If a resource has no limit here, the agent's default applies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct ResourceLimits {
    /// CPU time.
    pub cpus: Option<Limit>,
    /// Memory in MiB.
    pub mem: Option<Limit>,
}

/// The limit of one resource.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Limit {
    /// A fixed limit, which is at least the requested amount.
    At(Scalar),
    /// No limit.
    Unlimited,
}

/// The JSON value that means "no limit".
const UNLIMITED: &str = "unlimited";

impl ResourceLimits {
    /// The limits that are set, with the names of their resources.
    pub fn named(&self) -> impl Iterator<Item = (&'static str, Limit)> {
        let all = [("cpus", self.cpus), ("mem", self.mem)];
        all.into_iter().filter_map(|(name, limit)| Some((name, limit?)))
    }
}

impl Limit {
    /// Parses a limit: either `"unlimited"` or a number no smaller than `request`.
    ///
    /// # Errors
    /// If the value is not valid. The message is the same as in the original Marathon.
    pub(super) fn read(value: &Value, request: Scalar) -> Result<Self, String> {
        let number = match value.as_str() {
            Some(text) if text.eq_ignore_ascii_case(UNLIMITED) => return Ok(Self::Unlimited),
            Some(text) => text.parse().ok(),
            None => value.as_f64(),
        };
        let Some(limit) = number.and_then(|number| Scalar::from_f64(number).ok()) else {
            let shown = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
            let hint = format!("It must be '{UNLIMITED}' or a number");
            return Err(format!("'{shown}' is an invalid resource limit. {hint}"));
        };
        if limit < request {
            let request = request.to_f64();
            return Err(format!(
                "resource limit must be greater than or equal to requested resource ({request:?})"
            ));
        }
        Ok(Self::At(limit))
    }

    /// The limit as written in an app definition.
    pub(crate) fn to_json(self) -> Value {
        match self {
            Self::At(amount) => amount.to_f64().into(),
            Self::Unlimited => UNLIMITED.into(),
        }
    }

    /// The value for Mesos, where infinity means no limit.
    pub fn to_f64(self) -> f64 {
        match self {
            Self::At(amount) => amount.to_f64(),
            Self::Unlimited => f64::INFINITY,
        }
    }
}
