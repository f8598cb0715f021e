//! `filePermissions`: the modes and owners of config and secret files.

use std::collections::BTreeMap;

use model::content::Permissions;
use serde_json::{Map, Value};
use wire::marathon::PostedApp;

use crate::parse::volumes_of;
use crate::{Violations, Workload};

const FIELD: &str = "/filePermissions";
const EXAMPLE: &str = r#"{"mode": "600", "uid": 70, "gid": 70}"#;

/// What a definition says about its files, by their paths.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct FilePermissions(BTreeMap<String, Given>);

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct Given {
    mode: Option<u32>,
    uid: Option<u32>,
    gid: Option<u32>,
}

impl FilePermissions {
    /// Whether all files have the default.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn parse(posted: &PostedApp, errors: &mut Violations) -> Self {
        let Some(given) = &posted.file_permissions else { return Self::default() };
        let Some(files) = given.as_object() else {
            errors.add(
                FIELD,
                format!("must be an object that has, for the path of a file, one like {EXAMPLE}"),
            );
            return Self::default();
        };
        let all = files.iter().map(|(path, it)| {
            let field = format!("{FIELD}/{path}");
            let error =
                "must be the path of a file in `configFiles`, or the `containerPath` of a secret";
            errors.forbid(!has_file(posted, path), &field, error);
            (path.clone(), Given::parse(it, &field, errors))
        });
        Self(all.collect())
    }

    pub(crate) fn to_json(&self) -> Option<Value> {
        self.json_of(|_| true)
    }

    /// What a definition keeps that says nothing about permissions: those of the files that it still has.
    pub(crate) fn kept_in(&self, posted: &PostedApp) -> Option<Value> {
        self.json_of(|path| has_file(posted, path))
    }

    fn json_of(&self, is_wanted: impl Fn(&str) -> bool) -> Option<Value> {
        let wanted = self.0.iter().filter(|(path, _)| is_wanted(path));
        let files = Map::from_iter(wanted.map(|(path, it)| (path.clone(), it.to_json())));
        (!files.is_empty()).then(|| files.into())
    }
}

impl Given {
    fn parse(given: &Value, field: &str, errors: &mut Violations) -> Self {
        errors.forbid(!given.is_object(), field, format!("must be an object like {EXAMPLE}"));
        let mut parsed = Self::default();
        for (name, value) in given.as_object().into_iter().flatten().filter(|(_, it)| !it.is_null())
        {
            let field = format!("{field}/{name}");
            let (place, number, rule) = match name.as_str() {
                "mode" => {
                    (&mut parsed.mode, mode(value), r#"octal digits in quotes, at most "777""#)
                }
                "uid" => (&mut parsed.uid, id(value), "the number of a user"),
                "gid" => (&mut parsed.gid, id(value), "the number of a group"),
                _ => {
                    errors.add(field, "is unknown; there are `mode`, `uid` and `gid`");
                    continue;
                }
            };
            errors.forbid(number.is_none(), field, format!("must be {rule}, got {value}"));
            *place = number;
        }
        parsed
    }

    fn to_json(self) -> Value {
        let members = [
            ("mode", self.mode.map(|it| Value::from(format!("{it:03o}")))),
            ("uid", self.uid.map(Value::from)),
            ("gid", self.gid.map(Value::from)),
        ];
        members.into_iter().filter_map(|(name, it)| Some((name, it?))).collect()
    }
}

impl Workload {
    /// The permissions of the files that [`Self::file_permissions`] names, with the defaults filled in.
    pub fn permissions(&self) -> BTreeMap<&str, Permissions> {
        let all = self.file_permissions.0.iter().map(|(path, it)| {
            let text = self.config_files.iter().find(|(at, _)| at == path).map_or("", |it| it.1);
            let Permissions { mode, uid, gid } = Permissions::default_for(text.as_bytes());
            let (uid, gid) = (it.uid.unwrap_or(uid), it.gid.unwrap_or(gid));
            (path.as_str(), Permissions { mode: it.mode.unwrap_or(mode), uid, gid })
        });
        all.collect()
    }
}

fn has_file(posted: &PostedApp, path: &str) -> bool {
    posted.config_files.as_ref().is_some_and(|it| it.contains_key(path))
        || volumes_of(posted)
            .any(|it| it.secret.is_some() && it.container_path.as_deref() == Some(path))
}

fn mode(value: &Value) -> Option<u32> {
    let digits = value.as_str().filter(|it| !it.starts_with('+'))?;
    u32::from_str_radix(digits, 8).ok().filter(|it| *it <= 0o777)
}

/// To `chown`, the largest number means no change.
fn id(value: &Value) -> Option<u32> {
    u32::try_from(value.as_u64()?).ok().filter(|it| *it != u32::MAX)
}
