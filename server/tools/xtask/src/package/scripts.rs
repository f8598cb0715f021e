//! The scripts that a package manager runs.
//!
//! They must work before the package's files are there and after they are gone. So the functions that both formats
//! share, in `server/packaging/scripts`, are pasted in wherever a script has a line `#include NAME`.

use std::{fs, path::Path};

use crate::{Failure, Result};

/// The complete text of the script at `path` below the folder `packaging`.
pub(super) fn text(packaging: &Path, path: &str) -> Result<String> {
    let read =
        |file: &Path| fs::read_to_string(file).map_err(|it| Failure::file("read", file, &it));
    let line = |line: &str| match line.strip_prefix("#include ") {
        Some(name) => read(&packaging.join("scripts").join(name)),
        None => Ok(format!("{line}\n")),
    };
    read(&packaging.join(path))?.lines().map(line).collect()
}
