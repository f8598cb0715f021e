//! Every command of the manual's tutorial, pasted in order. `Reader` compares each output with the page.

use anyhow::{Result, ensure};
use end2end::tutorial::Reader;

const MESSAGE: &str = "Hello from the tutorial";
const VISIT: &str = "curl -fsS --cacert cert.pem https://guestbook.test/";

#[tokio::test]
async fn the_tutorial_leads_to_a_site_with_https_a_restored_row_and_an_alert() -> Result<()> {
    let mut reader = Reader::start().await?;
    reader.follow_through("ekiden domain check").await?;
    let page = reader.paste(&format!("{VISIT} -d 'message=%3Cb%3E%27%29'")).await?;
    ensure!(page.contains(MESSAGE) && page.contains("&lt;b&gt;')"), "{page}");

    reader.follow_through("delete from entries").await?;
    let page = reader.paste(VISIT).await?;
    ensure!(page.contains("Our guestbook") && !page.contains(MESSAGE), "{page}");
    reader.follow_through("ekiden volume restore").await?;
    let page = reader.paste(VISIT).await?;
    ensure!(page.contains(MESSAGE), "{page}");

    reader.follow_through("ekiden local kill").await?;
    let inbox = reader.paste("cat inbox.log").await?;
    ensure!(inbox.contains("] Agent 127.0.0.12 does not answer"), "{inbox}");

    reader.follow_through("ekiden down").await?;
    ensure!(reader.is_done(), "the page has commands after its clean-up");
    let left = reader.paste("docker ps --quiet; cat /etc/hosts").await?;
    ensure!(left == "127.0.0.1 localhost\n", "{left}");
    Ok(())
}
