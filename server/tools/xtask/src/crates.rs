//! The crates of the workspace, found by their manifests.

use crate::tidy::File;

/// One of our crates.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Crate<'a> {
    pub(crate) name: &'a str,
    /// Relative to the root of the checkout.
    pub(crate) folder: &'a str,
    manifest: &'a str,
}

impl<'a> Crate<'a> {
    /// The crates among these files. Only members of the workspace take their version from it.
    pub(crate) fn all(files: &'a [File]) -> Vec<Self> {
        let of = |file: &'a File| {
            let folder = file.path.strip_suffix("/Cargo.toml")?;
            let manifest =
                file.text().filter(|text| text.contains("\nversion.workspace = true"))?;
            let name = manifest.lines().find_map(|line| line.strip_prefix("name = "))?;
            Some(Self { name: name.trim_matches('"'), folder, manifest })
        };
        files.iter().filter_map(of).collect()
    }

    /// The crate to which a file belongs. Crates nest, so it is the nearest one.
    pub(crate) fn of(crates: &[Self], file: &File) -> Option<Self> {
        let is_above = |it: &&Self| {
            file.path.strip_prefix(it.folder).is_some_and(|rest| rest.starts_with('/'))
        };
        crates.iter().filter(is_above).max_by_key(|it| it.folder.len()).copied()
    }

    /// The names of its dependencies, except those that only its tests have.
    pub(crate) fn dependencies(self) -> impl Iterator<Item = &'a str> {
        let mut is_inside = false;
        self.manifest.lines().filter_map(move |line| {
            if let Some(heading) = line.strip_prefix('[') {
                is_inside =
                    heading.ends_with("dependencies]") && !heading.contains("dev-dependencies");
                return heading.strip_circumfix("dependencies.", ']');
            }
            let name = line.split(['=', '.', ' ']).next()?;
            (is_inside && name.starts_with(char::is_alphabetic)).then_some(name)
        })
    }
}
