//! The name of a volume that belongs to a group, such as `/shop/data`.

use std::fmt;
use std::path::Path;
use std::sync::Arc;

use crate::{AppId, PathId, VolumeId};

/// With two `#` and a uuid, a path makes a file name.
const MAX_BYTES: usize = 255 - 2 - 36;
/// Stands between an instance and the name of its own volume. No app has it in its id, and no compose file in a name.
const OWN: char = '~';
/// Begins the name of a volume whose folder is a path of a machine. No compose file has it in a name.
const HOST: char = '@';
/// So much of such a path is enough to recognise it.
const MAX_HOST_BYTES: usize = 80;

/// A group and a name. Volumes do not share their names with apps, and may be spelt as in a compose file.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct VolumePath {
    group: PathId,
    name: Arc<str>,
}

/// Why a text is not a [`VolumePath`].
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{text:?} cannot name a volume: {rule}")]
pub struct InvalidVolumePath {
    text: String,
    rule: &'static str,
}

impl VolumePath {
    /// # Errors
    /// If `name` could not be part of a file name.
    pub fn new(group: PathId, name: &str) -> Result<Self, InvalidVolumePath> {
        let rule = if matches!(name, "" | "." | "..") || name.trim() != name {
            "the name must not be empty, `.` or `..`, nor begin or end with a space"
        } else if name.contains(|c: char| c.is_control() || "/#:\\".contains(c)) {
            "the name must not contain `/`, `#`, `:`, `\\` or a control character"
        } else if group.as_str().len() + name.len() > MAX_BYTES {
            "group and name together may have 217 bytes"
        } else {
            return Ok(Self { group, name: name.into() });
        };
        Err(InvalidVolumePath { text: name.chars().take(MAX_BYTES).collect(), rule })
    }

    /// # Errors
    /// Unless `text` is the absolute id of a group, and a name.
    pub fn parse(text: &str) -> Result<Self, InvalidVolumePath> {
        let parts = text.rsplit_once('/').filter(|_| text.starts_with('/'));
        match parts
            .and_then(|(group, name)| Some((PathId::parse(&format!("{group}/")).ok()?, name)))
        {
            Some((group, name)) => Self::new(group, name),
            None => Err(InvalidVolumePath {
                text: text.chars().take(MAX_BYTES).collect(),
                rule: "write the id of a group and a name, such as `/shop/data`",
            }),
        }
    }

    /// The volume that the instance with `number` has for `copy:NAME`, such as `/shop/db.2~data`. A long name is cut to fit.
    pub fn of_instance(app: &AppId, number: u32, name: &str) -> Option<Self> {
        let (group, name) = (app.parent()?, format!("{}.{number}{OWN}{name}", app.name()?));
        let end = name.floor_char_boundary(MAX_BYTES.checked_sub(group.as_str().len())?);
        Self::new(group, name[..end].trim_end()).ok().filter(|it| split_own(&it.name).is_some())
    }

    /// The names for a volume whose folder is `path` on a machine, best first: `/shop/@srv-db`, `/shop/@srv-db.2` and so on.
    pub fn for_host_path(group: &PathId, path: &Path) -> impl Iterator<Item = Self> {
        let plain = |c: char| if c.is_alphanumeric() || "._".contains(c) { c } else { '-' };
        let text = String::from_iter(path.to_string_lossy().chars().skip(1).map(plain));
        // A suffix has at most 11 bytes.
        let room = MAX_BYTES.saturating_sub(group.as_str().len() + 12).min(MAX_HOST_BYTES);
        let text = text[text.ceil_char_boundary(text.len().saturating_sub(room))..].to_owned();
        (1..=u32::MAX).map_while(move |number| {
            let suffix = if number == 1 { String::new() } else { format!(".{number}") };
            Self::new(group.clone(), &format!("{HOST}{text}{suffix}")).ok()
        })
    }

    /// The arguments of [`Self::of_instance`]; `None` for a volume of the whole group.
    pub fn instance(&self) -> Option<(AppId, u32, &str)> {
        let (app, number, name) = split_own(&self.name)?;
        Some((PathId::resolve(app, &self.group).ok()?, number, name))
    }

    /// The group whose apps, pods and jobs may mount the volume.
    pub const fn group(&self) -> &PathId {
        &self.group
    }

    /// What they call it.
    pub fn name(&self) -> &str {
        &self.name
    }
}

impl VolumeId {
    /// Whether it was made for a path from [`VolumePath::of_instance`].
    pub fn is_of_instance(&self) -> bool {
        self.as_str().split('#').nth(1).and_then(split_own).is_some()
    }
}

fn split_own(name: &str) -> Option<(&str, u32, &str)> {
    let (instance, name) = name.split_once(OWN)?;
    let (app, number) = instance.rsplit_once('.')?;
    Some((app, number.parse().ok()?, name))
}

impl fmt::Display for VolumePath {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.group.as_str().trim_end_matches('/'), self.name)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_volume_of_an_instance_names_its_app_and_its_number() {
        let app = AppId::parse("/shop/db.2").unwrap();
        let path = VolumePath::of_instance(&app, 3, "a~b.4").unwrap();
        assert_eq!(path.to_string(), "/shop/db.2.3~a~b.4");
        assert_eq!(path.instance(), Some((app.clone(), 3, "a~b.4")));
        assert!(VolumePath::of_instance(&app, 3, &"é".repeat(108)).is_some());
        for text in ["/shop/db.2", "/shop/folder.a~", "/shop/db~2.data"] {
            assert_eq!(VolumePath::parse(text).unwrap().instance(), None, "{text}");
        }
    }

    #[test]
    fn a_path_of_a_machine_gives_names_that_need_no_quoting() {
        let group = PathId::parse("/shop").unwrap();
        let names = |path: &str| {
            Vec::from_iter(
                VolumePath::for_host_path(&group, path.as_ref()).take(2).map(|it| it.to_string()),
            )
        };
        assert_eq!(
            names("/srv/我的 db/a.1~b"),
            ["/shop/@srv-我的-db-a.1-b", "/shop/@srv-我的-db-a.1-b.2"]
        );
        assert_eq!(names("/"), ["/shop/@", "/shop/@.2"]);
        assert_eq!(
            names(&format!("/{}/db", "é".repeat(200)))[0],
            format!("/shop/@{}-db", "é".repeat(38))
        );
    }

    #[test]
    fn a_path_is_shown_as_it_was_written_or_refused() {
        for text in ["/data", "/shop/DB_data", "/a/b/folder.我的 文件"] {
            assert_eq!(VolumePath::parse(text).unwrap().to_string(), text);
        }
        for text in
            ["data", "/", "/shop/", "/shop/..", "/Shop/a", "/a#b", "/a\n", &format!("/{:0217}", 0)]
        {
            assert!(VolumePath::parse(text).is_err(), "{text}");
        }
    }
}
