//! `cargo xtask images`: builds local substitutes for the Docker images used in the guide, for machines that cannot
//! reach a registry.
//!
//! Each image contains the real program from Debian's packages and is created with `docker import`. An image that came
//! from a registry is never replaced. Downloads and finished root file systems are cached outside the checkout, so that
//! the images can be imported into another Docker engine within seconds.

use std::{
    env, fs,
    path::{Path, PathBuf},
    process::Command,
};

use crate::{
    Failure, Result,
    command::{capture, run as execute},
    machine,
    waiting::Stopwatch,
};

mod recipes;
mod root;
mod system;

use recipes::{Contents, Recipe};
pub(crate) use root::Packages;
pub(crate) use system::origin;

/// Docker label on the images that this command creates; its value is the recipe's version (`edition`).
const LABEL: &str = "ekiden.stand-in";

/// Builds the images that are missing or older than their recipe.
pub(crate) fn run() -> Result<()> {
    if !machine::docker_answers() {
        return Err(Failure::new(
            "no Docker Engine is running; start it with `systemctl start docker`, or install it with `apt-get install docker.io`",
        ));
    }
    recipes::ALL.iter().try_for_each(ensure)
}

/// Builds the Debian image in which tests install packages, and returns the image's name.
pub fn make_debian() -> Result<&'static str> {
    ensure(&recipes::DEBIAN)?;
    Ok(recipes::DEBIAN.image)
}

/// Builds the image with Debian's PostgreSQL, and returns its name.
pub fn make_postgres() -> Result<&'static str> {
    ensure(&recipes::POSTGRES)?;
    Ok(recipes::POSTGRES.image)
}

fn ensure(recipe: &Recipe) -> Result<()> {
    let docker = || Command::new("docker");
    let edition = recipe.edition.to_string();
    let format = format!("{{{{index .Config.Labels \"{LABEL}\"}}}}");
    match capture(docker().args(["image", "inspect", "--format", &format, recipe.image])) {
        Ok(found) if found.trim() == edition => {
            println!("{}: up to date", recipe.image);
            return Ok(());
        }
        Ok(found) if matches!(found.trim(), "" | "<no value>") => {
            println!("{}: skipped, because another image already has this name", recipe.image);
            return Ok(());
        }
        Ok(_) | Err(_) => {}
    }
    let watch = Stopwatch::start();
    let archive = archive(recipe)?;
    let mut import = docker();
    import.arg("import").args(["--change", &format!("LABEL {LABEL}={edition}")]);
    for change in recipe.changes {
        import.args(["--change", change]);
    }
    capture(import.arg(&archive).arg(recipe.image))?;
    println!(
        "{}: built from Debian's packages in {:.1} s",
        recipe.image,
        watch.elapsed().as_secs_f64()
    );
    Ok(())
}

/// Tar archive of the image's root file system, built once per recipe version.
fn archive(recipe: &Recipe) -> Result<PathBuf> {
    let cache = cache()?;
    let archive = cache.join(format!("{}-{}.tar", recipe.name, recipe.edition));
    if archive.is_file() {
        return Ok(archive);
    }
    if !machine::has_debian_packages() {
        return Err(Failure::new(format!(
            "`{}` is built from Debian's packages, but `apt-get` is missing; pull the image from a registry instead",
            recipe.image
        )));
    }
    let work = cache.join(format!("{}.{}", recipe.name, std::process::id()));
    let result = make(recipe, &cache, &work, &archive);
    let _ = fs::remove_dir_all(&work);
    result.map(|()| archive)
}

fn make(recipe: &Recipe, cache: &Path, work: &Path, archive: &Path) -> Result<()> {
    let folder = work.join("root");
    match recipe.contents {
        Contents::Files(fill) => {
            let (downloads, unpacked) = (cache.join("packages"), work.join("packages"));
            let packages = Packages::unpack(recipe.packages, &downloads, &unpacked)?;
            fill(&root::Root::new(&folder, &packages)?)?;
        }
        Contents::System => system::install(recipe.packages, &folder)?,
    }
    // Write to a temporary name first, so that an incomplete archive never looks finished.
    let partial = work.join("root.tar");
    execute(
        Command::new("tar")
            .args(["--create", "--owner=0", "--group=0", "--numeric-owner", "--file"])
            .arg(&partial)
            .arg("--directory")
            .arg(&folder)
            .arg("."),
    )?;
    fs::rename(&partial, archive).map_err(|error| Failure::file("write", archive, &error))
}

/// `$XDG_CACHE_HOME/ekiden/images`, or `~/.cache/ekiden/images` if that variable is not set.
fn cache() -> Result<PathBuf> {
    let base = env::var_os("XDG_CACHE_HOME")
        .map(PathBuf::from)
        .filter(|folder| folder.is_absolute())
        .or_else(|| env::var_os("HOME").map(|home| Path::new(&home).join(".cache")))
        .ok_or_else(|| {
            Failure::new(
                "neither XDG_CACHE_HOME nor HOME is set, so there is no cache folder for downloads",
            )
        })?;
    let cache = base.join("ekiden").join("images");
    fs::create_dir_all(&cache).map_err(|error| Failure::file("create", &cache, &error))?;
    Ok(cache)
}
