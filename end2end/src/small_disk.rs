//! A small file system that a test can fill up.

use std::{
    fs::{self, File},
    io::{ErrorKind, Write as _},
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::{Context, Result, ensure};

/// A tmpfs mounted on a folder, and unmounted when dropped. Requires root.
#[derive(Debug)]
pub struct SmallDisk {
    folder: PathBuf,
}

impl SmallDisk {
    /// Creates `folder` and mounts an empty file system of `mib` MiB there.
    pub fn mount(folder: &Path, mib: u32) -> Result<Self> {
        fs::create_dir_all(folder)?;
        let size = format!("size={mib}m");
        let mut mount = Command::new("mount");
        mount.args(["-t", "tmpfs", "-o", &size, "ekiden-test"]).arg(folder);
        let output = mount.output().context("could not start `mount`")?;
        let errors = String::from_utf8_lossy(&output.stderr).trim().to_owned();
        ensure!(
            output.status.success(),
            "could not mount a small tmpfs, which requires root: {errors}"
        );
        Ok(Self { folder: folder.to_owned() })
    }

    /// Uses up all free space, to the last byte.
    pub fn fill(&self) -> Result<()> {
        let mut file = File::options().create(true).append(true).open(self.filler())?;
        // Write large pieces first, for speed. Finish with single bytes, so that no free space remains.
        for bytes in [1 << 20, 1 << 12, 1] {
            let piece = vec![7; bytes];
            loop {
                match file.write(&piece) {
                    Ok(0) => break,
                    Ok(_) => {}
                    Err(error) if error.kind() == ErrorKind::StorageFull => break,
                    Err(error) => return Err(error).context("could not fill the disk"),
                }
            }
        }
        Ok(())
    }

    /// Shrinks the disk until `percent` of it are in use.
    pub fn shrink_to(&self, percent: u64) -> Result<()> {
        let used =
            Command::new("df").args(["--output=used", "-k"]).arg(&self.folder).output()?.stdout;
        let used = String::from_utf8(used)?;
        let used: u64 = used.split_whitespace().last().context("`df` said nothing")?.parse()?;
        let size = format!("remount,size={}k", used * 100 / percent);
        let status = Command::new("mount").args(["-o", &size]).arg(&self.folder).status()?;
        ensure!(status.success(), "could not shrink the disk");
        Ok(())
    }

    /// Frees the space that [`Self::fill`] used up.
    pub fn free(&self) -> Result<()> {
        fs::remove_file(self.filler()).context("the disk was not filled")
    }

    fn filler(&self) -> PathBuf {
        self.folder.join("filler")
    }
}

impl Drop for SmallDisk {
    fn drop(&mut self) {
        // Unmount lazily: a process left behind by a failed test may still have files open.
        let _ = Command::new("umount").arg("--lazy").arg(&self.folder).output();
    }
}
