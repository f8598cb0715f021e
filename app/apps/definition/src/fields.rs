//! Single-value form fields: their JSON paths and the values they accept.

use serde_json::Value;

use super::constraints;

/// The most instances that Marathon accepts for an app.
pub const MAX_INSTANCES: u32 = 200_000;

/// The values that a field accepts.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Kind {
    /// Any text.
    Text,
    /// The id of an app.
    Id,
    /// The name of a persistent volume.
    Name,
    /// A path that begins with `/`.
    AbsolutePath,
    /// The path of a file, absolute or not.
    File,
    /// A number in a range. `max` may be infinite.
    Number {
        /// Minimum.
        min: f64,
        /// Maximum.
        max: f64,
        /// Whether only whole numbers are accepted.
        is_whole: bool,
    },
    /// `true` or `false`.
    Flag,
    /// One of the listed options.
    Choice(&'static [&'static str]),
    /// Comma-separated strings.
    Words,
    /// Constraints in the form `field:OPERATOR:value`, separated by commas.
    Constraints,
    /// The path of a custom executor, or `//cmd`.
    Executor,
}

/// The default executor.
pub(super) const EXECUTOR: &str = "//cmd";

/// Whole numbers from `min` to `max`.
pub(super) const fn whole(min: u32, max: u32) -> Kind {
    Kind::Number { min: min as f64, max: max as f64, is_whole: true }
}

/// Port numbers; 0 means any port.
pub(super) const PORT: Kind = whole(0, 65_535);
/// The largest allowed count, because Marathon stores counts as signed 32-bit integers.
pub(super) const MAX_COUNT: u32 = 2_147_483_647;
/// A non-negative integer, such as a count or a number of seconds.
pub(super) const COUNT: Kind = whole(0, MAX_COUNT);
/// A fraction of the instances.
const FRACTION: Kind = Kind::Number { min: 0.0, max: 1.0, is_whole: false };

const fn at_least(min: f64) -> Kind {
    Kind::Number { min, max: f64::INFINITY, is_whole: false }
}

impl Kind {
    /// Formats a JSON value as the text of a field. If the value is missing, returns `default` for checkboxes and
    /// drop-down lists, and an empty string for other fields.
    pub(super) fn show(self, value: Option<&str>, default: &str) -> String {
        let Some(value) = value.filter(|value| *value != "null") else {
            let is_never_empty = matches!(self, Self::Flag | Self::Choice(_));
            return if is_never_empty { default.to_owned() } else { String::new() };
        };
        if value.starts_with('"') {
            return serde_json::from_str(value).unwrap_or_default();
        }
        match (self, serde_json::from_str(value)) {
            (Self::Words, Ok(Value::Array(words))) => {
                let words: Vec<&str> = words.iter().filter_map(Value::as_str).collect();
                words.join(", ")
            }
            (Self::Constraints, Ok(Value::Array(all))) => constraints::show(&all),
            // Arrays and objects are shown on one line, however they are laid out in the JSON text.
            (_, Ok(value @ (Value::Array(_) | Value::Object(_)))) => value.to_string(),
            // Marathon returns whole numbers as floats (`32.0`), so strip the `.0`.
            _ => value.trim_suffix(".0").to_owned(),
        }
    }

    /// Converts the user's input to JSON; `None` means that the member should be removed. Invalid input is stored as a
    /// JSON string, so it is not lost and validation still rejects it.
    pub(super) fn read(self, input: &str) -> Option<String> {
        let quoted = |text: &str| Some(Value::from(text).to_string());
        if input.is_empty() {
            return match self {
                Self::Id => quoted(""),
                Self::Constraints => Some("[]".to_owned()),
                _ => None,
            };
        }
        match self {
            Self::Flag => Some(input.to_owned()),
            Self::Number { .. } => number(input).or_else(|| quoted(input)),
            Self::Words => {
                // Also accept the full-width comma that Chinese input methods produce.
                let words = input.split([',', '，']).map(str::trim);
                let words = words.filter(|word| !word.is_empty());
                Some(Value::from_iter(words).to_string())
            }
            Self::Constraints => match constraints::read(input) {
                Some(all) => Some(Value::from(all).to_string()),
                None => quoted(input),
            },
            Self::Text
            | Self::Id
            | Self::Name
            | Self::AbsolutePath
            | Self::File
            | Self::Choice(_)
            | Self::Executor => quoted(input),
        }
    }
}

/// Converts input to a JSON number. Valid JSON is kept verbatim; other forms are normalised (`.5` becomes `0.5`).
fn number(input: &str) -> Option<String> {
    let input = input.trim();
    let number: f64 = input.parse().ok().filter(|number: &f64| number.is_finite())?;
    let is_json = serde_json::from_str::<serde_json::Number>(input).is_ok();
    Some(if is_json { input.to_owned() } else { number.to_string() })
}

/// A form field with a single value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Field {
    /// Id of the app.
    Id,
    /// Number of CPUs.
    Cpus,
    /// Memory in MiB.
    Mem,
    /// Disk in MiB.
    Disk,
    /// Desired number of instances.
    Instances,
    /// Whether every agent runs an instance.
    OnEveryAgent,
    /// Shell command.
    Cmd,
    /// Docker image.
    Image,
    /// Network mode of the container.
    Network,
    /// Name of the network, for modes that have one.
    NetworkName,
    /// Whether the image is pulled even if it is present.
    ForcePull,
    /// Whether the container runs privileged, with the agent's devices and capabilities.
    Privileged,
    /// Whether the declared ports must be used as the host ports.
    RequirePorts,
    /// Placement constraints.
    Constraints,
    /// Roles whose resources may be used.
    Roles,
    /// Operating system user that runs the task.
    User,
    /// Executor that runs the task.
    Executor,
    /// Fraction of the instances that must stay healthy during an update.
    MinimumHealthCapacity,
    /// Fraction of additional instances that may run during an update.
    MaximumOverCapacity,
    /// The jobs that a job follows.
    After,
    /// What becomes of a job's run while another is active.
    Overlap,
    /// How many attempts may follow a failed one.
    Retries,
    /// How long a run may take, in seconds.
    Deadline,
}

impl Field {
    /// All fields, in the order of the enum.
    pub const ALL: [Self; 23] = [
        Self::Id,
        Self::Cpus,
        Self::Mem,
        Self::Disk,
        Self::Instances,
        Self::OnEveryAgent,
        Self::Cmd,
        Self::Image,
        Self::Network,
        Self::NetworkName,
        Self::ForcePull,
        Self::Privileged,
        Self::RequirePorts,
        Self::Constraints,
        Self::Roles,
        Self::User,
        Self::Executor,
        Self::MinimumHealthCapacity,
        Self::MaximumOverCapacity,
        Self::After,
        Self::Overlap,
        Self::Retries,
        Self::Deadline,
    ];

    /// HTML id of the field.
    pub fn name(self) -> &'static str {
        match self {
            Self::Id => "appId",
            Self::Cpus => "cpus",
            Self::Mem => "mem",
            Self::Disk => "disk",
            Self::Instances => "instances",
            Self::OnEveryAgent => "onEveryAgent",
            Self::Cmd => "cmd",
            Self::Image => "dockerImage",
            Self::Network => "dockerNetwork",
            Self::NetworkName => "networkName",
            Self::ForcePull => "dockerForcePullImage",
            Self::Privileged => "dockerPrivileged",
            Self::RequirePorts => "requirePorts",
            Self::Constraints => "constraints",
            Self::Roles => "acceptedResourceRoles",
            Self::User => "user",
            Self::Executor => "executor",
            Self::MinimumHealthCapacity => "minimumHealthCapacity",
            Self::MaximumOverCapacity => "maximumOverCapacity",
            Self::After => "after",
            Self::Overlap => "overlap",
            Self::Retries => "retries",
            Self::Deadline => "deadlineSeconds",
        }
    }

    /// The field's JSON path in the app definition. The network mode is an exception: where it is stored depends on the
    /// definition's format. For the network mode, this method returns the path under which its errors are reported.
    pub fn keys(self) -> &'static [&'static str] {
        match self {
            Self::Id => &["id"],
            Self::Cpus => &["cpus"],
            Self::Mem => &["mem"],
            Self::Disk => &["disk"],
            Self::Instances => &["instances"],
            Self::OnEveryAgent => &["onEveryAgent"],
            Self::Cmd => &["cmd"],
            Self::Image => &["container", "docker", "image"],
            Self::Network | Self::NetworkName => &["networks"],
            Self::ForcePull => &["container", "docker", "forcePullImage"],
            Self::Privileged => &["container", "docker", "privileged"],
            Self::RequirePorts => &["requirePorts"],
            Self::Constraints => &["constraints"],
            Self::Roles => &["acceptedResourceRoles"],
            Self::User => &["user"],
            Self::Executor => &["executor"],
            Self::MinimumHealthCapacity => &["upgradeStrategy", "minimumHealthCapacity"],
            Self::MaximumOverCapacity => &["upgradeStrategy", "maximumOverCapacity"],
            Self::After => &["after"],
            Self::Overlap => &["overlap"],
            Self::Retries => &["retries"],
            Self::Deadline => &["deadlineSeconds"],
        }
    }

    /// The values that the field accepts.
    pub fn kind(self) -> Kind {
        match self {
            Self::Id => Kind::Id,
            Self::Cpus => at_least(0.001),
            Self::Mem | Self::Disk => at_least(0.0),
            Self::Instances => whole(0, MAX_INSTANCES),
            Self::Network => Kind::Choice(&["host", "bridge", "user"]),
            Self::ForcePull | Self::Privileged | Self::OnEveryAgent | Self::RequirePorts => {
                Kind::Flag
            }
            Self::Constraints => Kind::Constraints,
            Self::Executor => Kind::Executor,
            Self::Roles | Self::After => Kind::Words,
            Self::Overlap => Kind::Choice(&["skip", "queue", "replace", "allow"]),
            Self::Retries => Kind::Number { min: -1.0, max: MAX_COUNT as f64, is_whole: true },
            Self::Deadline => whole(1, MAX_COUNT),
            Self::MinimumHealthCapacity | Self::MaximumOverCapacity => FRACTION,
            Self::Cmd | Self::Image | Self::NetworkName | Self::User => Kind::Text,
        }
    }

    /// The default that Marathon uses if the definition has no value for this field.
    pub fn default(self) -> &'static str {
        match self {
            Self::Cpus
            | Self::Instances
            | Self::MinimumHealthCapacity
            | Self::MaximumOverCapacity => "1",
            Self::Mem => "128",
            Self::Disk | Self::Retries => "0",
            Self::Overlap => "skip",
            Self::Network => "host",
            Self::Executor => EXECUTOR,
            Self::ForcePull | Self::Privileged | Self::OnEveryAgent | Self::RequirePorts => "false",
            Self::Id
            | Self::Cmd
            | Self::Image
            | Self::NetworkName
            | Self::Constraints
            | Self::Roles
            | Self::After
            | Self::Deadline
            | Self::User => "",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numeric_input_is_normalised_to_json() {
        let read = |input| Field::Cpus.kind().read(input).unwrap();
        for (input, expected) in
            [("0.20", "0.20"), (".5", "0.5"), ("1.", "1"), ("08", "8"), (" 2 ", "2")]
        {
            assert_eq!(read(input), expected);
        }
        assert_eq!(read("128m"), "\"128m\"", "invalid input is kept as a string");
    }

    #[test]
    fn list_items_are_split_on_ascii_and_full_width_commas() {
        assert_eq!(Field::Roles.kind().read("*, web，db，").unwrap(), r#"["*","web","db"]"#);
    }

    #[test]
    fn all_lists_the_fields_in_enum_order() {
        for (index, field) in Field::ALL.into_iter().enumerate() {
            assert_eq!(field as usize, index);
        }
    }
}
