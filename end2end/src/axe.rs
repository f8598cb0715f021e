//! Checks a page's accessibility with axe.

use anyhow::{Context as _, Result, ensure};
use xtask::Workspace;

use crate::browser::Browser;

/// Colours are judged as they are when all animations have ended.
const CHECK: &str = "
    const still = new CSSStyleSheet();
    still.replaceSync('* { animation: none !important; transition: none !important }');
    document.adoptedStyleSheets = [still];
    const root = document.documentElement, isAtEdge = it => Math.abs(it.getBoundingClientRect().right - root.scrollWidth) < 1;
    const widest = () => [...root.querySelectorAll('*')].findLast(isAtEdge)?.outerHTML.slice(0, 300);
    const wide = root.scrollWidth > root.clientWidth ? [`wider than the window: ${widest()}`] : [];
    return axe.run({ resultTypes: ['violations'], preload: false }).then(({ violations }) =>
        wide.concat(violations.map(it => `${it.id}: ${it.nodes[0].html} ${it.nodes[0].failureSummary}`)))";

/// Puts axe into every page that is loaded from now on.
pub async fn install(browser: &Browser) -> Result<()> {
    let file = Workspace::locate()?.target().join("clients/axe/axe_playwright_python/axe.min.js");
    let source =
        std::fs::read_to_string(file).context("axe is missing; `cargo xtask test` installs it")?;
    browser.before_every_page(&source).await
}

/// Fails if axe has a finding on the present page, or if the page scrolls sideways.
pub async fn check(browser: &Browser) -> Result<()> {
    let findings: Vec<String> = serde_json::from_value(browser.script(CHECK).await?)?;
    ensure!(findings.is_empty(), "{findings:#?}");
    Ok(())
}
