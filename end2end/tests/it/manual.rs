//! The manual's first pages agree with the files that they print, and with their Chinese versions.

use std::fs;

use anyhow::{Result, ensure};
use end2end::tutorial::blocks;
use xtask::Workspace;

/// Reads a file by its path from the manual's folder.
fn read(path: &str) -> Result<String> {
    Ok(fs::read_to_string(Workspace::locate()?.root().join("server/docs").join(path))?)
}

#[test]
fn pages_print_their_files_as_they_are_in_the_repository() -> Result<()> {
    let clock = ["clock/compose.yaml", "clock/nginx.conf", "clock/tick.sh", "clock/.env"];
    for (page, files) in [("../../README.md", &["web.yaml"][..]), ("compose-tutorial.md", &clock)] {
        let printed = read(page)?;
        for file in files {
            let text = read(&format!("examples/{file}"))?;
            ensure!(printed.contains(&format!("\n{text}```")), "{page} differs from {file}");
        }
    }
    Ok(())
}

#[test]
fn the_tutorial_writes_the_files_of_its_example() -> Result<()> {
    let page = read("tutorial.md")?;
    for file in ["web/index.cgi", "web/Dockerfile", "compose.yaml", "inbox.py"] {
        let text = read(&format!("examples/guestbook/{file}"))?;
        ensure!(page.contains(&format!("cat > {file} <<'EOF'\n{text}EOF\n")), "{file} differs");
    }
    Ok(())
}

#[test]
fn chinese_pages_have_the_blocks_of_the_english_pages_and_both_link_to_each_other() -> Result<()> {
    for (english, chinese) in [
        ("../../README.md", "readme.zh.md"),
        ("concepts.md", "concepts.zh.md"),
        ("tutorial.md", "tutorial.zh.md"),
        ("production.md", "production.zh.md"),
    ] {
        let (original, translation) = (read(english)?, read(chinese)?);
        assert_eq!(blocks(&original), blocks(&translation), "{chinese}");
        for (page, other) in [(original, chinese), (translation, english)] {
            let below_title = page.lines().nth(2).unwrap_or_default();
            ensure!(below_title.contains(&format!("{other})")), "no link leads to {other}");
        }
    }
    Ok(())
}
