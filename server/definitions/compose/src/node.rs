//! The tree of a compose file. Scalars stay text until they are read, since any of them may come from a variable.

use std::cell::Cell;

use indexmap::IndexMap;

use crate::lending::Loan;
use crate::{Place, Problem, Remark, Result};

/// About the memory of one node.
const NODE_BYTES: usize = 200;

#[derive(Debug, Clone, Default)]
pub(crate) struct Node {
    pub(crate) value: Value,
    pub(crate) place: Place,
    pub(crate) tag: Option<Tag>,
    /// Whether a password that the user has typed is part of it.
    pub(crate) is_secret: bool,
    /// Whether it is a path that the file has as a relative one, whatever it has become since.
    pub(crate) was_relative: bool,
    /// For an item of `volumes` that has come through `volumes_from`.
    pub(crate) loan: Option<Box<Loan>>,
    /// For a member of `services`, where the file has it.
    pub(crate) part: Part,
    is_read: Cell<bool>,
}

/// Jobs and steps are read as services are.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Part {
    #[default]
    Service,
    /// Under `jobs`.
    Job,
    /// In a service's `pre_start`.
    Step,
}

#[derive(Debug, Clone, Default)]
pub(crate) enum Value {
    #[default]
    Null,
    Text(String),
    List(Vec<Node>),
    Map(IndexMap<String, Node>),
}

/// How a node acts on that of an earlier file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Tag {
    Reset,
    Override,
}

impl Node {
    pub(crate) fn new(value: Value, place: Place) -> Self {
        Self { value, place, ..Self::default() }
    }

    pub(crate) fn expected(&self, example: &'static str) -> Remark {
        self.place.has(Problem::Expected(example))
    }

    pub(crate) fn is_null(&self) -> bool {
        matches!(self.value, Value::Null)
    }

    pub(crate) fn is_map(&self) -> bool {
        matches!(self.value, Value::Map(_))
    }

    fn map(&self) -> Result<Option<&IndexMap<String, Self>>> {
        match &self.value {
            Value::Map(members) => Ok(Some(members)),
            Value::Null => Ok(None),
            Value::Text(_) | Value::List(_) => Err(self.expected("key: value")),
        }
    }

    /// One member, even if it is null. It counts as read from now on.
    pub(crate) fn member(&self, name: &str) -> Result<Option<&Self>> {
        Ok(self.map()?.and_then(|it| it.get(name)).inspect(|it| it.is_read.set(true)))
    }

    /// One member, to change it. It does not count as read for that.
    pub(crate) fn member_mut(&mut self, name: &str) -> Option<&mut Self> {
        self.map_mut()?.get_mut(name)
    }

    pub(crate) fn map_mut(&mut self) -> Option<&mut IndexMap<String, Self>> {
        if let Value::Map(members) = &mut self.value { Some(members) } else { None }
    }

    /// The members of the member `name`, such as all services.
    pub(crate) fn each_mut(&mut self, name: &str) -> impl Iterator<Item = &mut Self> + use<'_> {
        self.member_mut(name).and_then(Self::map_mut).into_iter().flat_map(IndexMap::values_mut)
    }

    /// The items of the member `name`, where a single one needs no list.
    pub(crate) fn list_mut(&mut self, name: &str) -> &mut [Self] {
        match self.member_mut(name) {
            Some(Self { value: Value::List(items), .. }) => items,
            Some(single) => std::slice::from_mut(single),
            None => &mut [],
        }
    }

    /// The member `name`, which gets the value `empty` if it is missing or null. `None` if this is no map.
    pub(crate) fn member_or(&mut self, name: &str, empty: Value) -> Option<&mut Self> {
        let key = format!("{}.{name}", self.place.key);
        let place = Place { key: key.trim_start_matches('.').into(), ..self.place.clone() };
        let member =
            self.map_mut()?.entry(name.to_owned()).or_insert(Self::new(Value::Null, place));
        if member.is_null() {
            member.value = empty;
        }
        Some(member)
    }

    /// Whether the two say the same, wherever they are written.
    pub(crate) fn is_like(&self, other: &Self) -> bool {
        let (own, others) = (self.children(), other.children());
        self.text().ok() == other.text().ok()
            && own.len() == others.len()
            && own.iter().zip(&others).all(|(a, b)| a.0 == b.0 && a.1.is_like(b.1))
    }

    /// Whether it has this member, which does not count as read for that.
    pub(crate) fn has(&self, name: &str) -> bool {
        matches!(&self.value, Value::Map(members) if members.contains_key(name))
    }

    /// All members. They count as read.
    pub(crate) fn members(&self) -> Result<Vec<(&str, &Self)>> {
        let all = self.map()?.into_iter().flatten().inspect(|(_, it)| it.is_read.set(true));
        Ok(all.map(|(name, it)| (name.as_str(), it)).collect())
    }

    /// What is at a path such as `deploy.replicas`, unless that is null.
    pub(crate) fn at(&self, path: &str) -> Result<Option<&Self>> {
        match path.split_once('.') {
            Some((first, rest)) => self.member(first)?.map_or(Ok(None), |it| it.at(rest)),
            None => Ok(self.member(path)?.filter(|it| !it.is_null())),
        }
    }

    pub(crate) fn read<'a, T>(
        &'a self,
        path: &str,
        read: fn(&'a Self) -> Result<T>,
    ) -> Result<Option<T>> {
        self.at(path)?.map(read).transpose()
    }

    /// A member of an item in its long form. The short form has none.
    pub(crate) fn detail(&self, path: &str) -> Result<Option<&Self>> {
        if self.is_map() { self.at(path) } else { Ok(None) }
    }

    /// The items at `path`, where a single one needs no list.
    pub(crate) fn list(&self, path: &str) -> Result<&[Self]> {
        Ok(self.at(path)?.map_or(&[], Self::items))
    }

    pub(crate) fn members_at(&self, path: &str) -> Result<Vec<(&str, &Self)>> {
        Ok(self.read(path, Self::members)?.unwrap_or_default())
    }

    pub(crate) fn items(&self) -> &[Self] {
        if let Value::List(items) = &self.value { items } else { std::slice::from_ref(self) }
    }

    pub(crate) fn text(&self) -> Result<&str> {
        match &self.value {
            Value::Text(text) => Ok(text),
            Value::Null => Ok(""),
            Value::List(_) | Value::Map(_) => Err(self.expected("\"some text\"")),
        }
    }

    /// Its members with their names, or its items. None counts as read for that.
    pub(crate) fn children(&self) -> Vec<(Option<&str>, &Self)> {
        match &self.value {
            Value::Map(members) => members.iter().map(|(name, it)| (Some(&**name), it)).collect(),
            Value::List(items) => items.iter().map(|it| (None, it)).collect(),
            Value::Null | Value::Text(_) => Vec::new(),
        }
    }

    /// Counts all below it as read.
    pub(crate) fn pass_over(&self) {
        self.is_read.set(true);
        self.children().iter().for_each(|(_, it)| it.pass_over());
    }

    pub(crate) fn is_read(&self) -> bool {
        self.is_read.get()
    }

    /// The bytes that a copy takes.
    pub(crate) fn weight(&self) -> usize {
        let below =
            self.children().into_iter().map(|(name, it)| name.map_or(0, str::len) + it.weight());
        NODE_BYTES + self.text().map_or(0, str::len) + below.sum::<usize>()
    }

    pub(crate) fn depth(&self) -> usize {
        self.children().iter().map(|(_, it)| it.depth() + 1).max().unwrap_or(0)
    }
}
