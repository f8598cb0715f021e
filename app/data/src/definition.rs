//! The definition of an app or a pod.
//!
//! A pod stays plain JSON, because no form edits it, and its types would add much to the browser's code.

use serde::{Deserialize, Deserializer, Serialize, de};
use serde_json::Value;
use wire::hidden::masked;
use wire::marathon::App;
use wire::marathon::additions::{AUTOSCALE, DOMAINS, ON_EVERY_AGENT};

/// A whole definition, without runtime fields.
#[derive(Debug, Clone, PartialEq, Serialize)]
#[serde(untagged)]
pub enum Definition {
    App(Box<App>),
    Pod(Value),
}

/// Whether this JSON defines a pod, and not an app.
pub fn is_pod(json: &Value) -> bool {
    json.get("containers").is_some()
}

/// The same for JSON that has not been parsed. Text that is not JSON counts as an app.
pub fn is_pod_text(text: &[u8]) -> bool {
    serde_json::from_slice(text).is_ok_and(|json| is_pod(&json))
}

impl Definition {
    /// Reads either kind.
    pub fn from_json(json: Value) -> serde_json::Result<Self> {
        if is_pod(&json) {
            Ok(Self::Pod(json))
        } else {
            wire::lean::from_value(&json).map(Self::App)
        }
    }

    pub fn json(&self) -> Value {
        serde_json::to_value(self).unwrap_or_default()
    }

    pub fn is_pod(&self) -> bool {
        matches!(self, Self::Pod(_))
    }

    pub fn id(&self) -> &str {
        match self {
            Self::App(app) => &app.id,
            Self::Pod(pod) => pod["id"].as_str().unwrap_or_default(),
        }
    }

    pub fn is_on_every_agent(&self) -> bool {
        match self {
            Self::App(app) => app.on_every_agent,
            Self::Pod(pod) => pod[ON_EVERY_AGENT] == true,
        }
    }

    pub fn has_health_checks(&self) -> bool {
        match self {
            Self::App(app) => !app.health_checks.is_empty(),
            Self::Pod(pod) => pod["containers"]
                .as_array()
                .into_iter()
                .flatten()
                .any(|it| it["healthCheck"].is_object()),
        }
    }

    /// The number of instances, and everything whose change replaces them.
    pub(crate) fn without_instances(&self) -> (u32, Value) {
        let mut rest = self.json();
        for member in [AUTOSCALE, DOMAINS] {
            rest.as_object_mut().and_then(|it| it.remove(member));
        }
        let count =
            rest.pointer_mut(if self.is_pod() { "/scaling/instances" } else { "/instances" });
        let count = count.and_then(|it| u32::try_from(it.take().as_u64()?).ok());
        (count.unwrap_or_default(), rest)
    }

    /// With its values hidden, as [`masked`] does it.
    #[must_use]
    pub fn masked(&self, other: &Self) -> Self {
        masked(self, other)
    }
}

impl Default for Definition {
    fn default() -> Self {
        Self::App(Box::default())
    }
}

impl<'de> Deserialize<'de> for Definition {
    fn deserialize<D: Deserializer<'de>>(source: D) -> Result<Self, D::Error> {
        Self::from_json(Value::deserialize(source)?).map_err(de::Error::custom)
    }
}
