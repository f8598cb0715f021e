//! The app form's state: the text of every field, read from a JSON app definition.

use std::collections::BTreeSet;

use super::arguments;
use super::fields::{Field, Kind};
use super::job;
use super::lists::List;
use super::network;
use super::permissions;
use super::problem::{Problem, problem};
use super::secrets::{self, FILE, KIND, SOURCE, TARGET};
use super::volumes;
use crate::json::{parse, remove, set, value_at};

/// A field of the form.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Place {
    /// A single field.
    Field(Field),
    /// One cell of a list. It is identified by the list, the row's key and the column index.
    Cell(List, u32, usize),
}

impl Place {
    /// The values that the field accepts.
    pub fn kind(self) -> Kind {
        match self {
            Self::Field(field) => field.kind(),
            Self::Cell(list, _, column) => list.columns()[column].kind,
        }
    }

    /// The default that applies if the field is empty.
    pub fn default(self) -> &'static str {
        match self {
            Self::Field(field) => field.default(),
            Self::Cell(list, _, column) => list.columns()[column].default,
        }
    }

    /// HTML id of the field. It does not change as long as the row exists.
    pub fn id(self) -> String {
        match self {
            Self::Field(field) => field.name().to_owned(),
            Self::Cell(list, key, column) => {
                format!("{}-{key}-{}", list.name(), list.columns()[column].name)
            }
        }
    }
}

/// One row of a list.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Row {
    /// Identifies the row for as long as the form exists.
    pub(super) key: u32,
    /// The JSON that the row was read from; `None` for a new row.
    pub(super) raw: Option<String>,
    /// The text of each field in the row.
    pub(super) cells: Vec<String>,
}

/// The current text of every field in the form.
///
/// Rows that do not apply to the selected network mode stay in the form, but are left out of the definition. They
/// reappear when the user switches back to the previous mode.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Form {
    values: Vec<String>,
    lists: Vec<Vec<Row>>,
    next_key: u32,
    /// Whether it was read from a job.
    pub is_job: bool,
    /// Whether the field for the command stands for `args`.
    pub has_arguments: bool,
    /// The fields that were lowered for an app on every agent: to what, and from what.
    lowered: Vec<(Field, &'static str, String)>,
    /// One flag per volume in the original JSON: whether that volume is a secret file.
    file_flags: Vec<bool>,
    /// The other volumes of the original JSON.
    volumes: Vec<volumes::Entry>,
}

impl Form {
    /// Reads a definition; `None` if it is not a JSON object.
    pub fn read(text: &str) -> Option<Self> {
        match job::flattened(text) {
            Some(flat) => Self::read_flat(&flat, true),
            None => Self::read_flat(text, false),
        }
    }

    fn read_flat(text: &str, is_job: bool) -> Option<Self> {
        let root = parse(text).filter(crate::json::Node::is_object)?;
        let (mode, name) = network::read(text);
        let arguments = arguments::read(text);
        let value = |field: Field| match field {
            Field::Cmd if let Some(line) = &arguments => line.clone(),
            Field::Network => mode.clone(),
            Field::NetworkName => name.clone(),
            _ => {
                let value = root.at(field.keys()).map(|node| &text[node.span.clone()]);
                field.kind().show(value, field.default())
            }
        };
        let values = Field::ALL.into_iter().map(value).collect();
        let mut form = Self {
            values,
            lists: Vec::new(),
            next_key: 0,
            is_job,
            has_arguments: arguments.is_some(),
            lowered: Vec::new(),
            file_flags: secrets::file_flags(text),
            volumes: volumes::read(text),
        };
        for list in List::ALL {
            let mut rows = list.rows(text, &root);
            for row in &mut rows {
                row.key = form.new_key();
            }
            form.lists.push(rows);
        }
        Some(form)
    }

    fn new_key(&mut self) -> u32 {
        self.next_key += 1;
        self.next_key
    }

    fn value(&self, field: Field) -> &str {
        &self.values[field as usize]
    }

    fn list(&self, list: List) -> &[Row] {
        &self.lists[list as usize]
    }

    fn row(&self, list: List, key: u32) -> Option<&Row> {
        self.list(list).iter().find(|row| row.key == key)
    }

    /// The text of a field; empty if its row has been removed.
    pub fn text(&self, place: Place) -> &str {
        match place {
            Place::Field(field) => self.value(field),
            Place::Cell(list, key, column) => {
                self.row(list, key).map(|row| row.cells[column].as_str()).unwrap_or_default()
            }
        }
    }

    /// Whether the field is read-only because its value is not a string.
    pub fn is_read_only(&self, place: Place) -> bool {
        match place {
            Place::Field(_) => false,
            Place::Cell(list, key, column) => {
                self.row(list, key).is_some_and(|row| list.is_read_only(row, column))
            }
        }
    }

    /// Sets the text of a field, unless it is read-only.
    pub fn put(&mut self, place: Place, text: String) {
        if self.is_read_only(place) {
            return;
        }
        if place == Place::Field(Field::OnEveryAgent) {
            self.limit_per_agent(text == "true");
        }
        match place {
            Place::Field(field) => self.values[field as usize] = text,
            Place::Cell(list, key, column) => {
                let row = self.lists[list as usize].iter_mut().find(|row| row.key == key);
                if let Some(row) = row {
                    row.cells[column] = text;
                }
            }
        }
    }

    /// Lowers the values that Marathon refuses for an app on every agent, or brings them back.
    fn limit_per_agent(&mut self, is_on: bool) {
        for (field, most, earlier) in std::mem::take(&mut self.lowered) {
            if self.value(field) == most {
                self.values[field as usize] = earlier;
            }
        }
        for (field, most) in [(Field::Instances, "1"), (Field::MaximumOverCapacity, "0")] {
            if is_on && !matches!(self.value(field), "" | "0") {
                let earlier = std::mem::replace(&mut self.values[field as usize], most.to_owned());
                self.lowered.push((field, most, earlier));
            }
        }
    }

    /// Keys of the rows of a list.
    pub fn keys(&self, list: List) -> Vec<u32> {
        self.list(list).iter().map(|row| row.key).collect()
    }

    /// Adds a row and returns its key.
    pub fn add(&mut self, list: List) -> u32 {
        let key = self.new_key();
        self.lists[list as usize].push(Row { key, raw: None, cells: list.cells("{}") });
        key
    }

    /// Sets the value of a variable, a label or a config file, in a new row unless one has this name. Returns the row's key.
    pub fn assign(&mut self, list: List, name: String, value: String) -> u32 {
        let known = self.list(list).iter().find(|row| row.cells[0] == name).map(|row| row.key);
        let key = known.unwrap_or_else(|| self.add(list));
        self.put(Place::Cell(list, key, 0), name);
        self.put(Place::Cell(list, key, 1), value);
        key
    }

    /// Removes a row.
    pub fn take(&mut self, list: List, key: u32) {
        self.lists[list as usize].retain(|row| row.key != key);
    }

    /// Whether the field is relevant, given the form's other values.
    pub fn is_shown(&self, place: Place) -> bool {
        match place {
            Place::Field(Field::NetworkName) => self.value(Field::Network) == "user",
            Place::Field(Field::RequirePorts) => self.value(Field::Network) == "host",
            Place::Field(field) => job::has_field(self.is_job, field),
            Place::Cell(list, key, column) => {
                self.row(list, key).is_some_and(|row| list.is_shown(&row.cells, column))
            }
        }
    }

    /// Whether the list is relevant, given the form's other values.
    pub fn has(&self, list: List) -> bool {
        match list {
            List::Mappings => self.value(Field::Network) != "host",
            List::Definitions => self.value(Field::Network) == "host",
            List::Schedules => self.is_job,
            List::Checks | List::Persistent => !self.is_job,
            _ => true,
        }
    }

    /// The rows that become part of the definition. New rows that were never filled in are left out.
    fn included_rows(&self, list: List) -> Vec<&Row> {
        let blank = list.cells("{}");
        let needs_input =
            list == List::Schedules || list.columns().iter().any(|column| column.is_required);
        let is_blank = |row: &&Row| needs_input && row.raw.is_none() && row.cells == blank;
        self.list(list).iter().filter(|row| !is_blank(row)).collect()
    }

    /// The list as JSON; `None` if it does not apply to the selected network mode.
    fn list_text(&self, list: List) -> Option<String> {
        self.has(list).then(|| list.text(&self.included_rows(list)))
    }

    /// Writes the form's changed values into `text`, leaving the rest untouched.
    pub fn write(&self, text: &str) -> String {
        match job::flattened(text) {
            Some(flat) => job::nested(text, &self.write_flat(&flat)),
            None => self.write_flat(text),
        }
    }

    fn write_flat(&self, text: &str) -> String {
        let Some(read) = Self::read_flat(text, self.is_job) else { return text.to_owned() };
        let mut out = text.to_owned();
        let differs = |field: Field| self.value(field) != read.value(field);
        for field in Field::ALL.into_iter().filter(|field| differs(*field)) {
            let changed = match (field, field.kind().read(self.value(field))) {
                (Field::Network | Field::NetworkName, _) => {
                    network::write(&out, self.value(Field::Network), self.value(Field::NetworkName))
                }
                (Field::Cmd, _) if self.has_arguments => arguments::write(&out, self.value(field)),
                (_, Some(value)) => set(&out, field.keys(), &value),
                (_, None) => remove(&out, field.keys()),
            };
            out = changed.unwrap_or(out);
        }
        out = crate::limits::follow(out, text);
        for list in
            List::ALL.into_iter().filter(|it| *it != List::Secrets && !volumes::LISTS.contains(it))
        {
            let (now, before) = (self.list_text(list), read.list_text(list));
            let was_and_is_empty =
                read.list(list).is_empty() && self.included_rows(list).is_empty();
            if now != before && !(now.is_some() && was_and_is_empty) {
                out = list.write(&out, now.as_deref()).unwrap_or(out);
            }
        }
        let [now, before] = [self, &read]
            .map(|form| Vec::from_iter(form.volume_entries().into_iter().map(|it| it.1)));
        if now != before {
            out = set(&out, List::Volumes.keys(), &List::Volumes.enclose(&now)).unwrap_or(out);
        }
        // Write the secrets last. The code above rewrites the environment variables and the volumes, and in doing so
        // drops any variable or volume that refers to a secret. This step adds those back.
        let out = secrets::write(out, read.list(List::Secrets), &self.included_rows(List::Secrets));
        let out = permissions::follow(out, &read.files(), &self.files());
        let is_container_new = self.secret_files().len() != read.secret_files().len()
            || differs(Field::Image)
            || now != before;
        if is_container_new { self.with_type(out, keeps_mesos(text)) } else { out }
    }

    /// Sets the container type based on the image and volumes.
    ///
    /// If there is no image, the Docker options are removed. If that leaves the container empty, it is removed too.
    fn with_type(&self, text: String, keeps_mesos: bool) -> String {
        let changed = if !self.value(Field::Image).is_empty() {
            set(&text, &["container", "type"], if keeps_mesos { "\"MESOS\"" } else { "\"DOCKER\"" })
        } else if !self.volume_entries().is_empty()
            || !self.secret_files().is_empty()
            || has_hidden_members(&text)
        {
            let without = remove(&text, &["container", "docker"]);
            set(without.as_deref().unwrap_or(&text), &["container", "type"], "\"MESOS\"")
        } else {
            remove(&text, &["container"])
        };
        changed.unwrap_or(text)
    }

    /// The path that Marathon uses in errors about this field.
    pub fn path(&self, place: Place) -> String {
        let path = self.flat_path(place);
        if self.is_job { job::nested_path(path) } else { path }
    }

    fn flat_path(&self, place: Place) -> String {
        match place {
            Place::Field(field) => format!("/{}", field.keys().join("/")),
            Place::Cell(List::Secrets, key, SOURCE) => {
                let name = self.row(List::Secrets, key).and_then(secrets::name_of);
                format!("/secrets/{}/source", name.unwrap_or_default())
            }
            Place::Cell(List::Secrets, key, TARGET) => {
                match self.secret_files().iter().position(|row| row.key == key) {
                    Some(index) => {
                        format!("/container/volumes({})", self.volume_index(index, true))
                    }
                    None => format!("/env/{}", self.text(place)),
                }
            }
            Place::Cell(list, key, column) => {
                let path = format!("/{}", list.keys().join("/"));
                if list.is_map() {
                    return format!("{path}/{}", self.text(Place::Cell(list, key, 0)));
                }
                let index = if volumes::LISTS.contains(&list) {
                    let all = self.volume_entries();
                    let find =
                        |column| all.iter().position(|it| it.0 == Place::Cell(list, key, column));
                    self.volume_index(find(column).or(find(0)).unwrap_or(usize::MAX), false)
                } else {
                    self.included_rows(list).iter().position(|row| row.key == key).unwrap_or(0)
                };
                format!("{path}({index})/{}", list.columns()[column].keys.join("/"))
            }
        }
    }

    fn volume_entries(&self) -> Vec<(Place, String)> {
        let rows = |list| self.included_rows(list).into_iter().map(move |row| (list, row));
        volumes::write(volumes::LISTS.into_iter().flat_map(rows), &self.volumes)
    }

    fn files(&self) -> Vec<permissions::File<'_>> {
        let configs = self.included_rows(List::Files).into_iter().map(|it| (it, &*it.cells[0]));
        configs.chain(self.secret_files().into_iter().map(|it| (it, &*it.cells[TARGET]))).collect()
    }

    fn secret_files(&self) -> Vec<&Row> {
        self.included_rows(List::Secrets)
            .into_iter()
            .filter(|row| row.cells[KIND] == FILE)
            .collect()
    }

    /// Maps a row index in the form to an index in the JSON `volumes` array. The form lists secret files and ordinary
    /// volumes separately, while the array holds both.
    fn volume_index(&self, at: usize, is_secret: bool) -> usize {
        let mut indices =
            (0..self.file_flags.len()).filter(|index| self.file_flags[*index] == is_secret);
        indices.nth(at).unwrap_or(at)
    }

    /// Whether another row sets the same environment variable or file as the row `secret`.
    fn is_target_taken(&self, secret: &Row) -> bool {
        let ordinary = if secret.cells[KIND] == FILE { List::Volumes } else { List::Env };
        let is_same =
            |row: &Row| row.key != secret.key && row.cells[KIND..] == secret.cells[KIND..];
        self.list(List::Secrets).iter().any(is_same)
            || self.list(ordinary).iter().any(|row| row.cells[0] == secret.cells[TARGET])
    }

    /// All fields that are relevant, given the form's current values.
    fn places(&self) -> Vec<Place> {
        let fields = Field::ALL.into_iter().map(Place::Field);
        let lists = List::ALL.into_iter().filter(|list| self.has(*list));
        let cells = lists.flat_map(|list| {
            let columns = 0..list.columns().len();
            let keys = self.keys(list).into_iter();
            keys.flat_map(move |key| {
                columns.clone().map(move |index| Place::Cell(list, key, index))
            })
        });
        fields.chain(cells).filter(|place| self.is_shown(*place)).collect()
    }

    /// The field that an error path refers to, or else the nearest enclosing field.
    pub fn place_of(&self, path: &str) -> Option<Place> {
        // For an old-format definition, Marathon may report errors under the old JSON paths.
        let path = path.replace("/container/docker/portMappings", "/container/portMappings");
        // What a job's task lacks as a whole is its command.
        if self.is_job && path == "/task" {
            return Some(Place::Field(Field::Cmd));
        }
        let unmatched_len = |place: &Place| {
            let rest = path.strip_prefix(&self.path(*place))?;
            (rest.is_empty() || rest.starts_with(['/', '('])).then_some(rest.len())
        };
        let places = self.places().into_iter().filter(|place| unmatched_len(place).is_some());
        places.min_by_key(|place| unmatched_len(place))
    }

    /// Errors that can be detected locally, without a request to Marathon, in field order.
    pub fn problems(&self) -> Vec<(Place, Problem)> {
        let found = self.places().into_iter().filter_map(|place| {
            let text = self.text(place);
            let problem = problem(place.kind(), text).or_else(|| self.missing(place, text))?;
            Some((place, problem))
        });
        found.collect()
    }

    fn missing(&self, place: Place, text: &str) -> Option<Problem> {
        let (list, key, column) = match place {
            Place::Field(Field::Id | Field::NetworkName) => {
                return text.trim().is_empty().then_some(Problem::Missing);
            }
            Place::Field(_) => return None,
            Place::Cell(list, key, column) => (list, key, column),
        };
        let rows = self.included_rows(list);
        let column = &list.columns()[column];
        let is_command = list == List::Checks && column.name == "command";
        if (column.is_required || is_command) && text.is_empty() {
            return rows.iter().any(|row| row.key == key).then_some(Problem::Missing);
        }
        if place == Place::Cell(List::Secrets, key, TARGET) {
            return self.is_target_taken(self.row(list, key)?).then_some(Problem::Duplicate);
        }
        let names: BTreeSet<&str> = rows.iter().map(|row| row.cells[0].as_str()).collect();
        let is_duplicate = (list.is_map() || list == List::Persistent)
            && place == Place::Cell(list, key, 0)
            && names.len() < rows.len()
            && rows.iter().filter(|row| row.cells[0] == text).count() > 1;
        is_duplicate.then_some(Problem::Duplicate)
    }
}

/// Whether the type MESOS is meant, and does not only follow from the lack of an image.
fn keeps_mesos(text: &str) -> bool {
    let has = |keys: &[&str]| {
        value_at(text, keys).is_some_and(|it| it.is_object() || it.as_f64() > Some(0.0))
    };
    value_at(text, &["container", "type"]).is_some_and(|it| it == "MESOS")
        && (has(&["container", "docker"]) || has(&["container", "linuxInfo"]) || has(&["gpus"]))
}

/// Whether the container has members that the form does not show.
fn has_hidden_members(text: &str) -> bool {
    const SHOWN: [&str; 4] = ["type", "docker", "volumes", "portMappings"];
    let root = parse(text);
    let container = root.as_ref().and_then(|root| root.at(&["container"]));
    container.is_some_and(|container| {
        container.members().iter().any(|member| !SHOWN.contains(&member.key.as_str()))
    })
}
