//! Folders with thousands of files, and with file names that are not UTF-8.

use std::{ffi::OsStr, os::unix::ffi::OsStrExt};

use super::*;

const FILES: usize = 20_000;

#[tokio::test]
async fn a_folder_of_twenty_thousand_files_is_read_in_pages() -> Result<()> {
    let sandbox = Sandbox::create().await?;
    for number in 0..FILES {
        File::create(sandbox.path(&format!("part-{number:05}")))?;
    }
    // `日.txt` encoded in GBK, as it might be when extracted from an old Windows archive.
    let gbk_file = sandbox.folder.join(OsStr::from_bytes(b"\xc8\xd5.txt"));
    fs::write(&gbk_file, "found by its bytes\n")?;
    let folder = format!("{}/folder?path={}", sandbox.bases()[2], sandbox.folder.display());
    let listed = get(&folder).await?.expect(200)?;
    ensure!(listed["page"]["rows"].as_array().is_some_and(|rows| rows.len() == 50), "{listed}");
    Browser::run("many-files", BrowserProfile::ENGLISH, async |browser| {
        for console in [sandbox.cluster.master(""), sandbox.cluster.marathon("")] {
            let folder = sandbox.folder.display();
            let page = format!("{console}/ui/agents/{}/browse?path={folder}", sandbox.agent);
            browser.go(&page).await?;
            browser.text(&hook("pager"), |text| text.contains("of 20,003")).await?;
            browser.go(&format!("{page}&q=.txt&size=60")).await?;
            let name = format!("{} {} a", hook("table-files"), hook("cell-name"));
            browser.text(&name, |text| text == "\u{fffd}C8\u{fffd}D5.txt").await?;
            browser.click(&name).await?;
            shows(browser, "found by its bytes").await?;
        }
        Ok(())
    })
    .await
}
