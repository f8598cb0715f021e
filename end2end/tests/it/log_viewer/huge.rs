//! Files that are too large to read as a whole: they are followed, searched and downloaded in parts.

use std::{
    fs::{self, File},
    io::{Seek as _, SeekFrom},
    path::Path,
    process::Stdio,
    time::Duration,
};

use anyhow::{Result, ensure};
use end2end::{
    browser::{Browser, BrowserProfile, hook},
    curl::curl,
};
use tokio::process::Command;

use super::*;

const HUGE: u64 = 10 << 30;
const MIB: u64 = 1 << 20;

fn huge_log(sandbox: &Sandbox) -> Result<()> {
    let mut file = File::create_new(sandbox.path("huge.log"))?;
    file.set_len(HUGE)?;
    file.seek(SeekFrom::End(0))?;
    Ok(file.write_all("\n最后一行 the last line\n".as_bytes())?)
}

#[tokio::test]
async fn viewing_a_ten_gibibyte_log_uses_bounded_memory() -> Result<()> {
    let sandbox = Sandbox::create().await?;
    huge_log(&sandbox)?;
    sandbox.append("small.log", b"a line\n")?;
    let page = |name| sandbox.page(&sandbox.cluster.marathon(""), name);
    Browser::run("log-huge", BrowserProfile::ENGLISH, async |browser| {
        browser.go(&page("small.log")).await?;
        shows(browser, "a line").await?;
        let before = sandbox.memory()?;
        browser.go(&page("huge.log")).await?;
        shows(browser, "最后一行 the last line").await?;
        browser.text(&hook("log-size"), |text| text.contains("10")).await?;
        check_following_fast_output(&sandbox, browser).await?;
        for top in ["0", "0", "lines.scrollHeight", "0"] {
            scroll(browser, top).await?;
        }
        check_page_is_small(browser).await?;
        browser.go(&format!("{}&offset=5368709120", page("huge.log"))).await?;
        browser.text(&hook("log-kind"), |text| text == "Binary").await?;
        check_page_is_small(browser).await?;
        let grown = sandbox.memory()?.saturating_sub(before);
        ensure!(
            grown < 48 * MIB,
            "master and agent use {} MiB more memory than before",
            grown / MIB
        );
        Ok(())
    })
    .await
}

/// Writes 40 MiB while the viewer follows the file. The viewer must show the last line, and must discard old lines so
/// that the page stays small.
async fn check_following_fast_output(sandbox: &Sandbox, browser: &Browser) -> Result<()> {
    let line = format!("{}\n", "日志".repeat(40));
    let piece = line.repeat(usize::try_from(MIB)? / line.len());
    for round in 0..40 {
        sandbox.append("huge.log", piece.as_bytes())?;
        if round % 10 == 0 {
            check_page_is_small(browser).await?;
        }
    }
    sandbox.append("huge.log", "写完了 done\n".as_bytes())?;
    shows(browser, "写完了 done").await?;
    follows(browser, true).await?;
    check_page_is_small(browser).await
}

async fn check_page_is_small(browser: &Browser) -> Result<()> {
    let nodes = number(browser, "return document.querySelectorAll('*').length;").await?;
    ensure!(nodes < 12_000.0, "the page has {nodes} elements");
    // Collect garbage first, so that only memory that the page still holds is counted.
    let heap = "window.gc(); return performance.memory.usedJSHeapSize / 1048576;";
    let heap = number(browser, heap).await?;
    ensure!(heap < 96.0, "the page's heap uses {heap} MiB");
    Ok(())
}

/// Writes two search matches far from the end of the file, in a part that the viewer has not loaded. Returns the
/// offsets of both matches and of the last line.
fn write_far_matches(sandbox: &Sandbox) -> Result<[u64; 3]> {
    let offsets = [HUGE - 300 * MIB - 5, HUGE - 40 * MIB + 7, HUGE + 1];
    let mut file = File::options().write(true).open(sandbox.path("huge.log"))?;
    for offset in &offsets[..2] {
        file.seek(SeekFrom::Start(offset - 1))?;
        file.write_all("\n针 in the dark\n".as_bytes())?;
    }
    Ok(offsets)
}

#[tokio::test]
async fn a_match_is_found_wherever_it_is_in_a_huge_file() -> Result<()> {
    let sandbox = Sandbox::create().await?;
    huge_log(&sandbox)?;
    let offsets = write_far_matches(&sandbox)?;
    let page = |name| sandbox.page(&sandbox.cluster.marathon(""), name);
    Browser::run("log-search", BrowserProfile::ENGLISH, async |browser| {
        browser.go(&page("huge.log")).await?;
        shows(browser, "最后一行 the last line").await?;
        let before = sandbox.memory()?;
        // Entering the text starts a backward search from the end of the file. The test then goes to an older match,
        // and forward again.
        browser.paste(&hook("log-search"), "针 IN").await?;
        is_at_byte(browser, offsets[1]).await?;
        browser.click(PREVIOUS_MATCH).await?;
        is_at_byte(browser, offsets[0]).await?;
        browser.click(NEXT_MATCH).await?;
        is_at_byte(browser, offsets[1]).await?;
        is_at_match(browser, "针 in").await?;
        check_page_is_small(browser).await?;
        let grown = sandbox.memory()?.saturating_sub(before);
        ensure!(
            grown < 24 * MIB,
            "master and agent use {} MiB more memory than before",
            grown / MIB
        );
        // Searching 10 GiB without a match takes a while. The page shows the progress and lets the user cancel.
        browser.paste(&hook("log-search"), "nowhere at all").await?;
        let has_progress = |text: &str| {
            let percent = text.strip_circumfix("Searching… ", '%');
            percent.is_some_and(|percent| percent.parse::<u8>().is_ok_and(|percent| percent > 0))
        };
        browser.text(&format!("{} [role=status]", hook("log-hunt")), has_progress).await?;
        browser.click(&hook("log-search-cancel")).await?;
        browser.gone(&hook("log-hunt"), TIMEOUT).await?;
        // The file is truncated during a search.
        browser.click(PREVIOUS_MATCH).await?;
        browser.find(&hook("log-search-cancel")).await?;
        File::options().write(true).open(sandbox.path("huge.log"))?.set_len(0)?;
        sandbox.append("huge.log", "anew\n".as_bytes())?;
        search_status_is(browser, "The file has been replaced. Search again.").await?;
        shows(browser, "anew").await?;
        let errors = browser.console_errors().await?;
        ensure!(errors.is_empty(), "the browser's console has errors: {errors:?}");
        Ok(())
    })
    .await
}

/// Waits until the search has selected the line that starts at this offset.
async fn is_at_byte(browser: &Browser, wanted: u64) -> Result<()> {
    let line = format!("{LINES} p.at");
    browser.attribute(&line, "id", &format!("B{wanted}"), TIMEOUT).await
}

#[tokio::test]
async fn a_huge_file_is_read_and_searched_in_parts() -> Result<()> {
    let sandbox = Sandbox::create().await?;
    huge_log(&sandbox)?;
    range_requests_return_parts_of_a_huge_file(&sandbox).await.context("ranges")?;
    the_search_endpoint_scans_one_chunk_per_request(&sandbox).await.context("the search")
}

async fn the_search_endpoint_scans_one_chunk_per_request(sandbox: &Sandbox) -> Result<()> {
    let offsets = write_far_matches(sandbox)?;
    let path = sandbox.path("huge.log");
    let size = fs::metadata(&path)?.len();
    for base in sandbox.bases() {
        let search = async |query: &str| {
            get(&format!("{base}/search?path={}&{query}", path.display())).await?.expect(200)
        };
        // `针` is E9 92 88 in UTF-8.
        let found = search(&format!("text=%E9%92%88&offset={}&back=true", offsets[2])).await?;
        ensure!(found["found"].is_null() && found["size"] == size, "{base}: {found}");
        let next = found["next"].as_u64().context("the response has no `next`")?;
        let piece = offsets[2] - next;
        ensure!((MIB..=32 * MIB).contains(&piece), "{base}: {piece} bytes were searched at once");
        let found = search(&format!("text=%E9%92%88+IN&offset={}", offsets[1] - MIB + 1)).await?;
        ensure!(found["found"] == offsets[1] && found["next"].is_null(), "{base}: {found}");
        // A search that starts after the last match completes without finding anything.
        let found = search(&format!("text=line&offset={}", size - 4)).await?;
        ensure!(found["found"].is_null() && found["next"].is_null(), "{base}: {found}");
        for wrong in ["text=", "text=a%0Ab", "text=x&offset=-1", "text=x&back=up"] {
            let reply = get(&format!("{base}/search?path={}&{wrong}", path.display())).await?;
            ensure!(reply.status == 400, "{base}: {wrong}: {reply:?}");
        }
        let long = "x".repeat(513);
        let reply = get(&format!("{base}/search?path={}&text={long}", path.display())).await?;
        ensure!(reply.status == 400 && reply.body.contains("512"), "{base}: {reply:?}");
    }
    Ok(())
}

async fn range_requests_return_parts_of_a_huge_file(sandbox: &Sandbox) -> Result<()> {
    let path = sandbox.path("huge.log");
    let size = fs::metadata(&path)?.len();
    for base in sandbox.bases() {
        let url = format!("{base}/download?path={}", path.display());
        let part = async |range: &str| curl(&["-r", range, &url]).await;
        let end = part(&format!("{}-", HUGE + 1)).await?;
        ensure!(end.status == 206 && end.body == "最后一行 the last line\n", "{base}: {end:?}");
        let content_range = format!("bytes {}-{}/{size}", HUGE + 1, size - 1);
        ensure!(
            end.headers.get("content-range") == Some(&content_range),
            "{base}: {:?}",
            end.headers
        );
        let tail = part("-10").await?;
        ensure!(tail.status == 206 && tail.body == "last line\n", "{base}: {tail:?}");
        let middle = part(&format!("{}-{}", HUGE + 14, HUGE + 16)).await?;
        ensure!(middle.status == 206 && middle.body == "the", "{base}: {middle:?}");
        let beyond = part(&format!("{size}-")).await?;
        let content_range = format!("bytes */{size}");
        ensure!(beyond.status == 416, "{base}: {beyond:?}");
        ensure!(beyond.headers.get("content-range") == Some(&content_range), "{base}: {beyond:?}");
        // A request for several ranges gets the whole file, which the RFC allows. Use HEAD, so that the file is not
        // actually transferred.
        let several = curl(&["--head", "-r", "0-1,5-6", &url]).await?;
        ensure!(several.status == 200, "{base}: {several:?}");
        ensure!(several.headers.get("content-length") == Some(&size.to_string()), "{several:?}");
        ensure!(several.headers.get("accept-ranges").is_some_and(|unit| unit == "bytes"), "{base}");
        ensure!(
            several
                .headers
                .get("content-disposition")
                .is_some_and(|value| value.contains("huge.log")),
            "{base}: {:?}",
            several.headers
        );
    }
    for base in &sandbox.bases()[1..] {
        let read = format!("{base}/read?path={}&offset=-1&length=24", path.display());
        let read = get(&read).await?.expect(200)?;
        ensure!(
            read["size"] == size
                && read["data"].as_str().is_some_and(|data| data.ends_with("the last line\n")),
            "{read}"
        );
    }
    Ok(())
}

#[tokio::test]
async fn a_huge_download_is_streamed_with_bounded_memory() -> Result<()> {
    let sandbox = Sandbox::create().await?;
    huge_log(&sandbox)?;
    let path = sandbox.path("huge.log");
    let [agent, _, marathon] = sandbox.bases();
    let nowhere = Path::new("/dev/null");
    let before = sandbox.memory()?;
    for base in [&agent, &marathon] {
        let url = format!("{base}/download?path={}", path.display());
        // Download slowly, then abort. The server must not read the file faster than the client consumes it.
        let slow = ["--limit-rate", "1M", "--max-time", "4", &url];
        let (code, slow) = download(nowhere, &slow, &sandbox).await?;
        ensure!(code == 28, "`curl` with a rate limit exited with {code}");
        ensure!(slow < before + 32 * MIB, "{base}: {} MiB", slow.saturating_sub(before) / MIB);
        // Download 1 GiB without a rate limit.
        let (code, fast) = download(nowhere, &["-r", "0-1073741823", &url], &sandbox).await?;
        ensure!(code == 0, "`curl` without a rate limit exited with {code}");
        ensure!(fast < before + 32 * MIB, "{base}: {} MiB", fast.saturating_sub(before) / MIB);
    }
    Ok(())
}

/// Runs `curl`. Returns its exit code, and the peak memory use of the master and the agent during the download.
pub(super) async fn download(into: &Path, args: &[&str], sandbox: &Sandbox) -> Result<(i32, u64)> {
    let mut command = Command::new("curl");
    command.args(["--silent", "--noproxy", "*", "--output"]).arg(into).args(args);
    let mut process = command.stdin(Stdio::null()).kill_on_drop(true).spawn()?;
    let mut peak = 0;
    let mut tick = tokio::time::interval(Duration::from_millis(50));
    loop {
        tokio::select! {
            status = process.wait() => return Ok((status?.code().unwrap_or(-1), peak)),
            _ = tick.tick() => peak = peak.max(sandbox.memory()?),
        }
    }
}
