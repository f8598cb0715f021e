//! `--mount`: fields such as `type=bind,source=/srv,target=/data,readonly`.
//!
//! Source: docker/cli: opts/mount.go.

use super::grammar::{bytes, fields};
use crate::engine_options::{Mount, MountKind};

/// Parses a mount; a relative source is relative to `sandbox`.
pub(super) fn mount(value: &str, sandbox: &str) -> Result<Mount, String> {
    let mut mount = Mount::default();
    for field in fields(value).ok_or("unterminated quote")? {
        let (key, text) = field.split_once('=').unwrap_or((&field, ""));
        set(&mut mount, key, text, field.contains('='))?;
    }
    if !mount.target.starts_with('/') {
        return Err("the target must be an absolute path".to_owned());
    }
    if mount.kind == MountKind::Bind {
        let source = mount.source.as_deref().ok_or("a bind mount needs a source")?;
        mount.source = Some(super::host_path(source, sandbox).ok_or("the source must be a path")?);
    }
    Ok(mount)
}

fn set(mount: &mut Mount, key: &str, text: &str, has_value: bool) -> Result<(), String> {
    let bad_value = || format!("`{key}` cannot be `{text}`");
    let is_on = || match text {
        "" if !has_value => Ok(true),
        "true" | "1" => Ok(true),
        "false" | "0" => Ok(false),
        _ => Err(bad_value()),
    };
    let pair = || {
        let (name, value) = text.split_once('=').unwrap_or((text, ""));
        (name.to_owned(), value.to_owned())
    };
    match key {
        "type" => {
            mount.kind = match text.to_ascii_lowercase().as_str() {
                "bind" => MountKind::Bind,
                "volume" => MountKind::Volume,
                "tmpfs" => MountKind::Tmpfs,
                "image" => MountKind::Image,
                _ => return Err(bad_value()),
            }
        }
        "source" | "src" => mount.source = Some(text.to_owned()).filter(|text| !text.is_empty()),
        "target" | "dst" | "destination" => text.clone_into(&mut mount.target),
        "readonly" | "ro" => mount.is_read_only = is_on()?,
        "bind-propagation" => {
            let known = ["private", "rprivate", "shared", "rshared", "slave", "rslave"];
            mount.propagation = Some(text.to_owned()).filter(|text| known.contains(&text.as_str()));
            mount.propagation.as_ref().ok_or_else(bad_value)?;
        }
        "bind-nonrecursive" => mount.is_not_recursive = is_on()?,
        "bind-recursive" => match text {
            "enabled" => mount.is_not_recursive = false,
            "disabled" => mount.is_not_recursive = true,
            _ => return Err(bad_value()),
        },
        "volume-nocopy" => mount.no_copy = is_on()?,
        "volume-subpath" | "image-subpath" => mount.subpath = Some(text.to_owned()),
        "volume-driver" => mount.driver = Some(text.to_owned()),
        "volume-opt" => mount.driver_options.extend([pair()]),
        "volume-label" => mount.labels.extend([pair()]),
        "tmpfs-size" => mount.size = Some(bytes(text).ok_or_else(bad_value)?),
        "tmpfs-mode" => mount.mode = Some(i64::from_str_radix(text, 8).map_err(|_| bad_value())?),
        // Ignored, because only Docker on macOS uses this field.
        "consistency" => {}
        _ => return Err(format!("unknown field `{key}`")),
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mount_is_read_field_by_field() {
        let parse = |value: &str| mount(value, "/sandbox");
        let bind =
            parse("type=bind,source=./conf,target=/etc/app,readonly,bind-propagation=rslave");
        let bind = bind.unwrap();
        assert_eq!((bind.kind, bind.source.as_deref()), (MountKind::Bind, Some("/sandbox/conf")));
        assert!(bind.is_read_only && bind.propagation.as_deref() == Some("rslave"));
        let volume =
            parse(r#"src=data,dst=/data,volume-driver=local,"volume-opt=o=addr=a,rw""#).unwrap();
        assert_eq!(volume.driver_options["o"], "addr=a,rw");
        let memory = parse("type=tmpfs,target=/run,tmpfs-size=1m,tmpfs-mode=1770").unwrap();
        assert_eq!((memory.size, memory.mode), (Some(1 << 20), Some(0o1770)));
        for (invalid, reason) in [
            ("type=bind,source=/a", "the target must be an absolute path"),
            ("type=bind,target=/a", "a bind mount needs a source"),
            ("type=disk,target=/a", "`type` cannot be `disk`"),
            ("target=/a,colour=red", "unknown field `colour`"),
            ("target=/a,ro=maybe", "`ro` cannot be `maybe`"),
        ] {
            assert_eq!(parse(invalid).unwrap_err(), reason);
        }
    }
}
