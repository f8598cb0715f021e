//! The repeatable parts of the app form, where each item is a row: ports, volumes, environment variables and so on.

use super::fields::{COUNT, Kind, MAX_COUNT, PORT, whole};
use super::form::Row;
use super::secrets::{self, Declared, FILE, VARIABLE};
use super::volumes;
use crate::json::{Node, parse, remove, set};

/// A column of a list in the form, that is, a field present in every row.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct Column {
    /// Name of the column in HTML ids and error paths.
    pub name: &'static str,
    /// Path to the value in the row's JSON object.
    pub(super) keys: &'static [&'static str],
    /// The values that the field accepts.
    pub kind: Kind,
    /// Marathon's default if the row has no value.
    pub default: &'static str,
    /// Whether the row is invalid without a value.
    pub is_required: bool,
}

const fn column(
    name: &'static str,
    keys: &'static [&'static str],
    kind: Kind,
    default: &'static str,
) -> Column {
    Column { name, keys, kind, default, is_required: false }
}

const fn required(name: &'static str, keys: &'static [&'static str], kind: Kind) -> Column {
    Column { name, keys, kind, default: "", is_required: true }
}

const PROTOCOL: Column =
    column("protocol", &["protocol"], Kind::Choice(&["tcp", "udp", "udp,tcp"]), "tcp");
const PORT_NAME: Column = column("name", &["name"], Kind::Text, "");
const CHECK_PROTOCOLS: &[&str] =
    &["HTTP", "HTTPS", "TCP", "COMMAND", "MESOS_HTTP", "MESOS_HTTPS", "MESOS_TCP"];

const PAIR: &[Column] =
    &[required("key", &["key"], Kind::Text), column("value", &["value"], Kind::Text, "")];
const CONFIG_FILE: &[Column] =
    &[required("path", &["path"], Kind::File), column("text", &["text"], Kind::Text, "")];
const MAPPING: &[Column] = &[
    required("containerPort", &["containerPort"], PORT),
    column("hostPort", &["hostPort"], PORT, "0"),
    column("servicePort", &["servicePort"], PORT, "0"),
    PROTOCOL,
    PORT_NAME,
];
const DEFINITION: &[Column] = &[column("port", &["port"], PORT, "0"), PROTOCOL, PORT_NAME];
const CHECK: &[Column] = &[
    column("protocol", &["protocol"], Kind::Choice(CHECK_PROTOCOLS), "HTTP"),
    column("path", &["path"], Kind::Text, "/"),
    column("command", &["command", "value"], Kind::Text, ""),
    column("portIndex", &["portIndex"], COUNT, "0"),
    column("port", &["port"], whole(1, 65_535), ""),
    column("gracePeriodSeconds", &["gracePeriodSeconds"], COUNT, "300"),
    column("intervalSeconds", &["intervalSeconds"], whole(1, MAX_COUNT), "60"),
    column("timeoutSeconds", &["timeoutSeconds"], whole(1, MAX_COUNT), "20"),
    column("maxConsecutiveFailures", &["maxConsecutiveFailures"], COUNT, "3"),
    column("delaySeconds", &["delaySeconds"], COUNT, "15"),
    column("ignoreHttp1xx", &["ignoreHttp1xx"], Kind::Flag, "false"),
];
const VOLUME: &[Column] = &[
    required("containerPath", &["containerPath"], Kind::Text),
    required("hostPath", &["hostPath"], Kind::Text),
    MODE,
];
const MODE: Column = column("mode", &["mode"], Kind::Choice(&["RW", "RO"]), "RW");
const NAMED: &[Column] = &[
    required("name", &["hostPath"], Kind::Name),
    column("size", &["persistent", "size"], whole(1, MAX_COUNT), ""),
    // A command has the volume at a relative path, in its sandbox.
    required("containerPath", &["containerPath"], Kind::Text),
    MODE,
];
const PERSISTENT: &[Column] = &[
    required("name", &["containerPath"], Kind::Name),
    required("size", &["persistent", "size"], whole(1, MAX_COUNT)),
    // This one belongs to a second volume, which shows the first.
    column("containerPath", &["containerPath"], Kind::AbsolutePath, ""),
];
const EXTERNAL: &[Column] = &[
    required("name", &["external", "name"], Kind::Text),
    required("driver", &["external", "options", "dvdi/driver"], Kind::Text),
    required("containerPath", &["containerPath"], Kind::Text),
    MODE,
];
const SECRET: &[Column] = &[
    required("source", &["source"], Kind::Text),
    column("kind", &["kind"], Kind::Choice(&[VARIABLE, FILE]), VARIABLE),
    required("target", &["target"], Kind::Text),
];
const SCHEDULE: &[Column] = &[
    column("cron", &["cron"], Kind::Text, ""),
    column("every", &["every"], Kind::Text, ""),
    column("at", &["at"], Kind::Text, ""),
    column("timezone", &["timezone"], Kind::Text, "UTC"),
];
const FETCH: &[Column] = &[
    required("uri", &["uri"], Kind::Text),
    column("extract", &["extract"], Kind::Flag, "true"),
    column("executable", &["executable"], Kind::Flag, "false"),
    column("cache", &["cache"], Kind::Flag, "false"),
];

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum List {
    /// Options of `docker run`.
    Parameters,
    /// Port mappings, for containers that have their own network.
    Mappings,
    /// Port definitions, for apps that use host networking.
    Definitions,
    /// Environment variables.
    Env,
    /// Labels.
    Labels,
    /// Health checks.
    Checks,
    /// Persistent volumes.
    Persistent,
    /// Volumes of the group. A row has the name without its `volume:`.
    Named,
    /// Files and folders of the agent.
    Volumes,
    /// Volumes of Docker's drivers.
    External,
    /// Config files.
    Files,
    /// Files to fetch into the sandbox.
    Fetch,
    /// Environment variables and files whose value comes from a secret.
    Secrets,
    /// When the runs of a job are due.
    Schedules,
}

impl List {
    /// All lists, in the order of the enum.
    pub const ALL: [Self; 14] = [
        Self::Parameters,
        Self::Mappings,
        Self::Definitions,
        Self::Env,
        Self::Labels,
        Self::Checks,
        Self::Persistent,
        Self::Named,
        Self::Volumes,
        Self::External,
        Self::Files,
        Self::Fetch,
        Self::Secrets,
        Self::Schedules,
    ];

    /// Name of the list in HTML ids.
    pub fn name(self) -> &'static str {
        match self {
            Self::Parameters => "dockerParameters",
            Self::Mappings => "dockerPortMappings",
            Self::Definitions => "portDefinitions",
            Self::Env => "env",
            Self::Labels => "labels",
            Self::Checks => "healthChecks",
            Self::Persistent => "localVolumes",
            Self::Named => "namedVolumes",
            Self::Volumes => "containerVolumes",
            Self::External => "externalVolumes",
            Self::Files => "configFiles",
            Self::Fetch => "fetch",
            Self::Secrets => "secrets",
            Self::Schedules => "schedules",
        }
    }

    pub fn columns(self) -> &'static [Column] {
        match self {
            Self::Parameters | Self::Env | Self::Labels => PAIR,
            Self::Mappings => MAPPING,
            Self::Definitions => DEFINITION,
            Self::Checks => CHECK,
            Self::Persistent => PERSISTENT,
            Self::Named => NAMED,
            Self::Volumes => VOLUME,
            Self::External => EXTERNAL,
            Self::Files => CONFIG_FILE,
            Self::Fetch => FETCH,
            Self::Secrets => SECRET,
            Self::Schedules => SCHEDULE,
        }
    }

    /// Path to the list in a definition.
    pub(super) fn keys(self) -> &'static [&'static str] {
        match self {
            Self::Parameters => &["container", "docker", "parameters"],
            Self::Mappings => &["container", "portMappings"],
            Self::Definitions => &["portDefinitions"],
            Self::Env => &["env"],
            Self::Labels => &["labels"],
            Self::Checks => &["healthChecks"],
            Self::Persistent | Self::Named | Self::Volumes | Self::External => {
                &["container", "volumes"]
            }
            Self::Files => &["configFiles"],
            Self::Fetch => &["fetch"],
            Self::Secrets => &["secrets"],
            Self::Schedules => &["schedules"],
        }
    }

    /// The list's JSON path before Marathon 1.5; `None` if the path has not changed. Items at the old path may be plain
    /// values, or objects in the current format.
    fn old_keys(self) -> Option<&'static [&'static str]> {
        match self {
            Self::Mappings => Some(&["container", "docker", "portMappings"]),
            Self::Definitions => Some(&["ports"]),
            Self::Fetch => Some(&["uris"]),
            Self::Parameters
            | Self::Env
            | Self::Labels
            | Self::Checks
            | Self::Persistent
            | Self::Named
            | Self::Volumes
            | Self::External
            | Self::Files
            | Self::Secrets
            | Self::Schedules => None,
        }
    }

    /// The list's JSON path in the given definition, which may use the old or the current format.
    fn keys_in(self, root: &Node) -> &'static [&'static str] {
        let old = self.old_keys().filter(|keys| root.at(keys).is_some());
        old.filter(|_| root.at(self.keys()).is_none()).unwrap_or(self.keys())
    }

    /// Whether the list is a JSON object with one member per row.
    pub(super) fn is_map(self) -> bool {
        matches!(self, Self::Env | Self::Labels | Self::Files)
    }

    /// Reads this list's rows from a definition. The caller must assign the row keys.
    pub(super) fn rows(self, text: &str, root: &Node) -> Vec<Row> {
        if self == Self::Secrets {
            return secrets::rows(text);
        }
        if volumes::LISTS.contains(&self) {
            return volumes::rows(self, &volumes::read(text));
        }
        let mut rows = self.all_rows(text, root);
        if self == Self::Env {
            let declared = Declared::read(text);
            rows.retain(|row| row.raw.as_ref().is_none_or(|raw| declared.source_of(raw).is_none()));
        }
        rows
    }

    /// Returns one row for each entry in the list's JSON. This includes the entries that the form shows in its secrets
    /// section rather than in this list.
    fn all_rows(self, text: &str, root: &Node) -> Vec<Row> {
        let Some(list) = root.at(self.keys_in(root)) else { return Vec::new() };
        let slice = |node: &Node| text[node.span.clone()].to_owned();
        if self.is_map() {
            let row = |member: &crate::json::Member| {
                let raw = slice(&member.value);
                let cells = vec![member.key.clone(), Kind::Text.show(Some(&raw), "")];
                Row { key: 0, raw: Some(raw), cells }
            };
            return list.members().iter().map(row).collect();
        }
        let row = |item: &Node| {
            let raw = slice(item);
            if raw.starts_with('{') {
                return Row { key: 0, cells: self.cells(&raw), raw: Some(raw) };
            }
            // An item in the old format is a plain value rather than an object. Such items are converted to the new
            // format when the list is edited.
            let mut cells = self.cells("{}");
            cells[0] = self.columns()[0].kind.show(Some(&raw), "");
            Row { key: 0, raw: None, cells }
        };
        list.items().iter().map(row).collect()
    }

    /// Reads each field's text from a row's JSON object.
    pub(super) fn cells(self, object: &str) -> Vec<String> {
        let root = parse(object);
        let value = |column: &Column| {
            let node = root.as_ref().and_then(|root| root.at(column.keys));
            column.kind.show(node.map(|node| &object[node.span.clone()]), column.default)
        };
        self.columns().iter().map(value).collect()
    }

    /// Whether to show the field in `column`, given the other values in its row. For example, a health check shows
    /// `path` only if it uses HTTP or HTTPS.
    pub(super) fn is_shown(self, cells: &[String], column: usize) -> bool {
        if self != Self::Checks {
            return true;
        }
        let protocol = cells[0].as_str();
        match self.columns()[column].name {
            "path" => protocol.contains("HTTP"),
            "command" => protocol == "COMMAND",
            "portIndex" | "port" => protocol != "COMMAND",
            // `delaySeconds` applies only to health checks that the agent runs. The option to ignore 1xx responses
            // applies only to health checks that Marathon runs.
            "delaySeconds" => protocol == "COMMAND" || protocol.starts_with("MESOS_"),
            "ignoreHttp1xx" => matches!(protocol, "HTTP" | "HTTPS"),
            _ => true,
        }
    }

    /// Whether a row's field is read-only because it holds a secret reference, `{"secret": "name"}`, instead of a
    /// string.
    pub(super) fn is_read_only(self, row: &Row, column: usize) -> bool {
        let is_text = row.raw.as_ref().is_none_or(|raw| !raw.starts_with(['{', '[']));
        self.is_map() && self.columns()[column].name == "value" && !is_text
    }

    /// Whether the field is written to the definition. A health check's port index is left out if its port is set,
    /// because Marathon does not accept both.
    fn is_sent(self, cells: &[String], column: usize) -> bool {
        let is_index = self == Self::Checks && self.columns()[column].name == "portIndex";
        let has_port = is_index && !cells[column + 1].is_empty();
        self.is_shown(cells, column) && !has_port
    }

    /// The row as JSON. Writes every value for a new row, but only the changed values for an existing one.
    pub(super) fn row_text(self, row: &Row) -> String {
        if self.is_map() {
            let (old, mut new) = (Kind::Text.show(row.raw.as_deref(), ""), row.cells[1].clone());
            // A browser gives every line of a text area the same ending, whatever it was loaded with.
            if old.contains("\r\n") && !new.contains('\r') {
                new = new.replace('\n', "\r\n");
            }
            let value = row.raw.clone().filter(|_| old == new).unwrap_or_else(|| quoted(&new));
            return format!("{}: {value}", quoted(&row.cells[0]));
        }
        let original = row.raw.as_ref().map(|raw| self.cells(raw));
        let mut text = row.raw.clone().unwrap_or_else(|| volumes::blank(self).to_owned());
        let own =
            if self == Self::Persistent { &PERSISTENT[..volumes::ALIAS] } else { self.columns() };
        for (index, column) in own.iter().enumerate() {
            let is_sent = self.is_sent(&row.cells, index);
            let is_kept = original.as_ref().is_some_and(|original| {
                let never_applied =
                    !self.is_shown(original, index) && !self.is_shown(&row.cells, index);
                never_applied || (is_sent && original[index] == row.cells[index])
            });
            if is_kept {
                continue;
            }
            let value = column.kind.read(&row.cells[index]).filter(|_| is_sent);
            let changed = match value {
                Some(value) => set(&text, column.keys, &value),
                // Without its inner object, a volume would turn into one of another kind.
                None if self != Self::Named && volumes::LISTS.contains(&self) => {
                    remove(&text, column.keys)
                }
                None => remove(&text, &column.keys[..1]),
            };
            text = changed.unwrap_or(text);
        }
        text
    }

    /// All rows as JSON.
    pub(super) fn text(self, rows: &[&Row]) -> String {
        let rows: Vec<String> = rows.iter().map(|row| self.row_text(row)).collect();
        self.enclose(&rows)
    }

    /// Joins the JSON of rows into an object or an array.
    pub(super) fn enclose(self, rows: &[String]) -> String {
        let rows = rows.join(", ");
        if self.is_map() { format!("{{{rows}}}") } else { format!("[{rows}]") }
    }

    /// Returns a copy of the definition in which this list is set to `rows`. If `rows` is `None`, the list is removed.
    pub(super) fn write(self, text: &str, rows: Option<&str>) -> Option<String> {
        let root = parse(text)?;
        let keys = self.keys_in(&root);
        let Some(rows) = rows else { return remove(text, keys) };
        let is_plain = root.at(keys).is_some_and(|list| {
            !self.is_map() && list.items().first().is_some_and(|item| !item.is_object())
        });
        if !is_plain {
            return set(text, keys, rows);
        }
        set(&remove(text, keys)?, self.keys(), rows)
    }
}

fn quoted(text: &str) -> String {
    serde_json::Value::from(text).to_string()
}
