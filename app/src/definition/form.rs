//! The form: the text of every field, as read from the JSON of a definition.

use std::collections::BTreeSet;

use super::fields::{Field, Kind};
use super::lists::List;
use super::network;
use super::problem::{Problem, problem};
use crate::json::{parse, remove, set};

/// A field of the form.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Place {
    /// A single field.
    Field(Field),
    /// A field in a row of a list: the list, the row's key and the column.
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
    /// The text of its fields.
    pub(super) cells: Vec<String>,
}

/// The text of all fields.
///
/// Rows that do not apply to the selected network are kept but left out of the definition. They reappear when the
/// previous network is selected again.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Form {
    values: Vec<String>,
    lists: Vec<Vec<Row>>,
    next_key: u32,
}

impl Form {
    /// Reads a definition; `None` if it is not a JSON object.
    pub fn read(text: &str) -> Option<Self> {
        let root = parse(text).filter(crate::json::Node::is_object)?;
        let (mode, name) = network::read(text);
        let value = |field: Field| match field {
            Field::Network => mode.clone(),
            Field::NetworkName => name.clone(),
            _ => {
                let value = root.at(field.keys()).map(|node| &text[node.span.clone()]);
                field.kind().show(value, field.default())
            }
        };
        let values = Field::ALL.into_iter().map(value).collect();
        let mut form = Self { values, lists: Vec::new(), next_key: 0 };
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
    pub fn is_fixed(&self, place: Place) -> bool {
        match place {
            Place::Field(_) => false,
            Place::Cell(list, key, column) => {
                self.row(list, key).is_some_and(|row| list.is_fixed(row, column))
            }
        }
    }

    /// Sets the text of a field, unless it is read-only.
    pub fn put(&mut self, place: Place, text: String) {
        if self.is_fixed(place) {
            return;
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

    /// Removes a row.
    pub fn take(&mut self, list: List, key: u32) {
        self.lists[list as usize].retain(|row| row.key != key);
    }

    /// Whether the field is relevant, given the form's other values.
    pub fn is_shown(&self, place: Place) -> bool {
        match place {
            Place::Field(Field::NetworkName) => self.value(Field::Network) == "user",
            Place::Field(Field::RequirePorts) => self.value(Field::Network) == "host",
            Place::Field(_) => true,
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
            _ => true,
        }
    }

    /// The rows that become part of the definition. New rows that were never filled in are left out.
    fn sent(&self, list: List) -> Vec<&Row> {
        let blank = list.cells("{}");
        let needs_something = list.columns().iter().any(|column| column.is_needed);
        let is_blank = |row: &&Row| needs_something && row.raw.is_none() && row.cells == blank;
        self.list(list).iter().filter(|row| !is_blank(row)).collect()
    }

    /// The list as JSON; `None` if it does not apply to the selected network.
    fn list_text(&self, list: List) -> Option<String> {
        self.has(list).then(|| list.text(&self.sent(list)))
    }

    /// Writes the form's changed values into `text`, leaving the rest untouched.
    pub fn write(&self, text: &str) -> String {
        let Some(read) = Self::read(text) else { return text.to_owned() };
        let mut out = text.to_owned();
        let differs = |field: Field| self.value(field) != read.value(field);
        for field in Field::ALL.into_iter().filter(|field| differs(*field)) {
            let changed = match (field, field.kind().read(self.value(field))) {
                (Field::Network | Field::NetworkName, _) => {
                    network::write(&out, self.value(Field::Network), self.value(Field::NetworkName))
                }
                (_, Some(value)) => set(&out, field.keys(), &value),
                (_, None) => remove(&out, field.keys()),
            };
            out = changed.unwrap_or(out);
        }
        for list in List::ALL {
            let (now, before) = (self.list_text(list), read.list_text(list));
            let was_never_there = read.list(list).is_empty() && self.sent(list).is_empty();
            if now != before && !(now.is_some() && was_never_there) {
                out = list.write(&out, now.as_deref()).unwrap_or(out);
            }
        }
        let is_container_new =
            differs(Field::Image) || self.list_text(List::Volumes) != read.list_text(List::Volumes);
        if is_container_new { self.with_type(out) } else { out }
    }

    /// Sets the container type based on the image and volumes.
    ///
    /// If there is no image, the Docker options are removed. If that leaves the container empty, it is removed too.
    fn with_type(&self, text: String) -> String {
        let changed = if !self.value(Field::Image).is_empty() {
            set(&text, &["container", "type"], "\"DOCKER\"")
        } else if !self.sent(List::Volumes).is_empty() || has_hidden_members(&text) {
            let without = remove(&text, &["container", "docker"]);
            set(without.as_deref().unwrap_or(&text), &["container", "type"], "\"MESOS\"")
        } else {
            remove(&text, &["container"])
        };
        changed.unwrap_or(text)
    }

    /// The path that Marathon uses in errors about this field.
    pub fn path(&self, place: Place) -> String {
        match place {
            Place::Field(field) => format!("/{}", field.keys().join("/")),
            Place::Cell(list, key, column) => {
                let path = format!("/{}", list.keys().join("/"));
                if list.is_map() {
                    return format!("{path}/{}", self.text(Place::Cell(list, key, 0)));
                }
                let at = self.sent(list).iter().position(|row| row.key == key).unwrap_or(0);
                format!("{path}({at})/{}", list.columns()[column].keys.join("/"))
            }
        }
    }

    /// All fields that currently apply.
    fn places(&self) -> Vec<Place> {
        let fields = Field::ALL.into_iter().map(Place::Field);
        let lists = List::ALL.into_iter().filter(|list| self.has(*list));
        let cells = lists.flat_map(|list| {
            let columns = 0..list.columns().len();
            let keys = self.keys(list).into_iter();
            keys.flat_map(move |key| columns.clone().map(move |at| Place::Cell(list, key, at)))
        });
        fields.chain(cells).filter(|place| self.is_shown(*place)).collect()
    }

    /// The field that an error path refers to, or else the nearest enclosing field.
    pub fn place_of(&self, path: &str) -> Option<Place> {
        // Marathon may use old paths in the errors for definitions in the old format.
        let path = path.replace("/container/docker/portMappings", "/container/portMappings");
        let fits = |place: &Place| {
            let rest = path.strip_prefix(&self.path(*place))?;
            (rest.is_empty() || rest.starts_with(['/', '('])).then_some(rest.len())
        };
        let places = self.places().into_iter().filter(|place| fits(place).is_some());
        places.min_by_key(|place| fits(place))
    }

    /// Errors that can be found without asking Marathon, in field order.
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
        let sent = self.sent(list);
        let column = &list.columns()[column];
        let is_command = list == List::Checks && column.name == "command";
        if (column.is_needed || is_command) && text.is_empty() {
            return sent.iter().any(|row| row.key == key).then_some(Problem::Missing);
        }
        let names: BTreeSet<&str> = sent.iter().map(|row| row.cells[0].as_str()).collect();
        let is_twice = list.is_map()
            && column.name == "key"
            && names.len() < sent.len()
            && sent.iter().filter(|row| row.cells[0] == text).count() > 1;
        is_twice.then_some(Problem::Twice)
    }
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
