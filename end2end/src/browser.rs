//! Drives a headless Chromium as a user would, by clicking, typing and reading the page.
//!
//! Pages update live, so every step keeps looking up its element until it succeeds or times out. Elements are found by
//! their test hooks, which are the consoles' stable `data-testid` attributes.

mod chromedriver;
mod errors;

use std::{
    cell::RefCell,
    fs,
    path::{Path, PathBuf},
    time::Duration,
};

use anyhow::{Context, Result, ensure};
use serde_json::json;
use tempfile::TempDir;
use thirtyfour::{ChromiumLikeCapabilities as _, prelude::*};
use tokio::process::Child;
use xtask::Workspace;

use self::errors::Errors;
use crate::{hosts_file::HostsFile, waiting::until};

/// How long to wait for a page to show the expected content.
const TIMEOUT: Duration = Duration::from_secs(60);
/// Whether a page has failed to load, is empty, or has a notice in place of its data. The notice of something that does not
/// exist differs by its link.
const IS_SPOILED: &str = "return document.readyState === 'complete' && (
    location.protocol === 'chrome-error:' || !document.body?.hasChildNodes()
    || !!document.querySelector('[data-testid=error-row]:not(:has([data-testid=way-back]))'))";
/// One request in place of WebDriver's own check, which sends and compiles a large script for every element.
const FIRST_SHOWN: &str = "
    const hasSize = it => (box => box.width && box.height)(it.getBoundingClientRect()) || [...it.children].some(hasSize);
    const isShown = it => getComputedStyle(it).display === 'contents' ? [...it.children].some(isShown)
        : it.checkVisibility({ opacityProperty: true, visibilityProperty: true }) && (it instanceof SVGElement || hasSize(it));
    return [...document.querySelectorAll(arguments[0])].find(it => isShown(it.closest('select') ?? it)) ?? null";
const ALERTS: &str = "return [...document.querySelectorAll('[role=alert]')].filter(it => it.checkVisibility()).map(it => it.innerText);";
/// Chromium without its own tabs and toolbars. It needs half the processor time to start and to load a page.
const HEADLESS_SHELL: &str = "/usr/lib/chromium/chromium-headless-shell";

/// Preferences of the person who uses the browser.
#[derive(Debug, Clone, Copy)]
pub struct BrowserProfile {
    /// Language that the browser requests.
    pub language: &'static str,
    /// Whether the system prefers dark colours.
    pub is_dark: bool,
    /// Whether JavaScript is enabled.
    pub has_scripts: bool,
    /// Width and height of the window in pixels.
    pub window: (u32, u32),
    /// Whether to continue past the certificate warning caused by a test cluster's own CA.
    pub accepts_any_certificate: bool,
    /// Whether a new tab hides the previous one. That takes the whole Chromium instead of its headless shell.
    pub has_tabs: bool,
}

impl BrowserProfile {
    /// English, light colours, an ordinary window size.
    pub const ENGLISH: Self = Self {
        language: "en",
        is_dark: false,
        has_scripts: true,
        window: (1280, 860),
        accepts_any_certificate: false,
        has_tabs: false,
    };
    /// Chinese, dark colours.
    pub const CHINESE_DARK: Self = Self { language: "zh-CN", is_dark: true, ..Self::ENGLISH };
}

/// A browser with one window.
#[derive(Debug)]
pub struct Browser {
    driver: WebDriver,
    has_scripts: bool,
    errors: RefCell<Errors>,
    downloads: TempDir,
    _process: Child,
}

impl Browser {
    /// Runs `work` in a new browser. If `work` fails, a screenshot is saved as `<name>.png`.
    ///
    /// Also fails if a page has got a 404 or a 503 that `work` has not announced with [`Self::causes`].
    pub async fn run(
        name: &str,
        profile: BrowserProfile,
        work: impl AsyncFnOnce(&Self) -> Result<()>,
    ) -> Result<()> {
        Self::run_with_hosts(name, profile, None, work).await
    }

    /// Like [`Self::run`], but with a custom hosts file, so that pages can be opened by host name. This matters because
    /// browsers treat a page at a loopback address as a secure context. A page that is opened by host name is not a
    /// secure context, so it has the same restrictions as a page that another machine serves over plain HTTP.
    pub async fn run_with_hosts(
        name: &str,
        profile: BrowserProfile,
        hosts: Option<&HostsFile>,
        work: impl AsyncFnOnce(&Self) -> Result<()>,
    ) -> Result<()> {
        let browser = Self::open(profile, hosts).await?;
        let mut outcome = work(&browser).await;
        if outcome.is_ok() {
            outcome =
                browser.read_log().await.and_then(|()| browser.errors.borrow().ensure_no_refusal());
        }
        if outcome.is_err() {
            let screenshot = match browser.keep_screenshot(name).await {
                Ok(file) => format!("the screenshot is in {}", file.display()),
                Err(error) => format!("could not take a screenshot: {error:#}"),
            };
            let address = browser
                .driver
                .current_url()
                .await
                .map_or_else(|error| error.to_string(), |url| url.to_string());
            // Whoever has only the test's output cannot see the screenshot.
            let alerts = browser.script(ALERTS).await.unwrap_or_default();
            let errors = browser.console_errors().await.unwrap_or_default();
            outcome = outcome.with_context(|| {
                format!("at {address}, with alerts {alerts} and errors {errors:?}; {screenshot}")
            });
        }
        browser.driver.quit().await?;
        outcome
    }

    async fn open(profile: BrowserProfile, hosts: Option<&HostsFile>) -> Result<Self> {
        let (process, port) = chromedriver::start().await?;
        let downloads = TempDir::with_prefix("ekiden-downloads-")?;
        // `reqwest` is built without a default TLS provider, because the server's crates enable `rustls-no-provider`.
        // The tests share that build, so they must install a provider too. This call does nothing if a provider is
        // already installed.
        #[expect(deprecated, reason = "the program uses ring too; see `net::tls::algorithms`")]
        let _ = rustls::crypto::ring::default_provider().install_default();
        let driver =
            WebDriver::new(format!("http://127.0.0.1:{port}"), capabilities(profile, hosts)?)
                .await?;
        let into_our_folder = json!({"behavior": "allow", "downloadPath": downloads.path()});
        driver.cdp().send_raw("Browser.setDownloadBehavior", into_our_folder).await?;
        Ok(Self {
            driver,
            has_scripts: profile.has_scripts,
            errors: RefCell::default(),
            downloads,
            _process: process,
        })
    }

    /// Loads a page. If it is a console page and JavaScript is enabled, also waits for hydration: before that, a click
    /// would reload the page and typed text would be lost.
    pub async fn go(&self, address: &str) -> Result<()> {
        let open = async {
            self.load(address).await?;
            if self.has_scripts { Box::pin(self.hydrated()).await } else { Ok(()) }
        };
        open.await.with_context(|| format!("could not open {address}"))
    }

    /// Waits until the page is hydrated. Returns at once for pages that load no WebAssembly, such as the sign-in page
    /// or a page that is served by a deployed app.
    async fn hydrated(&self) -> Result<()> {
        let script = "return !document.querySelector('html[hidden], html[data-boot]:not([data-hydrated]) link[rel=modulepreload]');";
        until("the page is hydrated", TIMEOUT, async || {
            ensure!(self.script(script).await? == true, "its WebAssembly has not started");
            Ok(())
        })
        .await
    }

    /// Waits for the first visible element that `css` selects, and returns it.
    pub async fn find(&self, css: &str) -> Result<WebElement> {
        until(&format!("`{css}` is shown"), TIMEOUT, async || self.find_now(css).await).await
    }

    /// Like [`Self::find`], but for a browser without JavaScript, which sees a change of the cluster only after a reload.
    pub async fn find_by_reloading(&self, css: &str) -> Result<WebElement> {
        self.reload_until(&format!("`{css}` is shown"), async || self.find_now(css).await).await
    }

    /// Only a sound page is reloaded: one that has come without its data fails the step.
    async fn reload_until<T>(&self, what: &str, attempt: impl AsyncFn() -> Result<T>) -> Result<T> {
        let found = until(what, TIMEOUT, async || match attempt().await {
            Ok(found) => Ok(Some(found)),
            Err(_) if self.script(IS_SPOILED).await? == true => Ok(None),
            Err(missing) => {
                self.driver.refresh().await?;
                Err(missing)
            }
        });
        found.await?.with_context(|| format!("{what}: the page came without its content"))
    }

    /// Clicks the first visible element that `css` selects.
    pub async fn click(&self, css: &str) -> Result<()> {
        until(&format!("`{css}` can be clicked"), TIMEOUT, async || {
            let element = self.find_now(css).await?;
            ensure!(element.is_enabled().await?, "the element is disabled");
            Ok(element.click().await?)
        })
        .await
    }

    /// Keeps the mouse button down on an element for half a second.
    pub async fn click_slowly(&self, css: &str) -> Result<()> {
        let element = self.find(css).await?;
        element.scroll_into_view().await?;
        let slowly = self.driver.action_chain_with_delay(None, Some(Duration::from_millis(500)));
        Ok(slowly.click_and_hold_element(&element).move_by_offset(1, 0).release().perform().await?)
    }

    /// Clicks a form's submit button in a browser without JavaScript, and waits until the form has been accepted. The
    /// page must not be reloaded before then. A reload could cancel the request or, if the form was rejected, submit
    /// the form again.
    pub async fn submit(&self, button: &str) -> Result<()> {
        self.click(button).await?;
        self.gone(button, TIMEOUT).await?;
        self.gone(&hook("refused"), TIMEOUT).await
    }

    /// Waits until the element's text satisfies `wanted`; returns the text.
    pub async fn text(&self, css: &str, wanted: impl Fn(&str) -> bool) -> Result<String> {
        until(&format!("the text of `{css}` is as expected"), TIMEOUT, async || {
            let text = self.find_now(css).await?.text().await?;
            ensure!(wanted(&text), "the text is `{text}`");
            Ok(text)
        })
        .await
    }

    /// Waits until the text of a large element, such as a log, contains `wanted`; returns the text. [`Self::text`] runs a
    /// script over every node, which takes seconds for a thousand lines.
    pub async fn long_text(&self, css: &str, wanted: &str) -> Result<String> {
        until(&format!("`{css}` shows `{wanted}`"), TIMEOUT, async || {
            let text = self.find_now(css).await?.prop("innerText").await?.unwrap_or_default();
            ensure!(text.contains(wanted), "the text is `{text}`");
            Ok(text)
        })
        .await
    }

    /// Like [`Self::text`], but for a browser without JavaScript, where the text changes only when the page is
    /// reloaded.
    pub async fn text_by_reloading(&self, css: &str, wanted: impl Fn(&str) -> bool) -> Result<()> {
        self.reload_until(&format!("the text of `{css}` is as expected"), async || {
            let text = self.find_now(css).await?.text().await?;
            ensure!(wanted(&text), "the text is `{text}`");
            Ok(())
        })
        .await
    }

    /// Returns the current value of an input.
    pub async fn value(&self, css: &str) -> Result<String> {
        Ok(self.find(css).await?.prop("value").await?.unwrap_or_default())
    }

    /// Waits until the element has `name` set to `value`.
    pub async fn attribute(
        &self,
        css: &str,
        name: &str,
        value: &str,
        timeout: Duration,
    ) -> Result<()> {
        until(&format!("`{css}` has {name}=\"{value}\""), timeout, async || {
            let found = self.find_now(css).await?.attr(name.to_owned()).await?;
            ensure!(found.as_deref() == Some(value), "the attribute is {found:?}");
            Ok(())
        })
        .await
    }

    /// Waits until `css` selects no visible element.
    pub async fn gone(&self, css: &str, timeout: Duration) -> Result<()> {
        until(&format!("`{css}` is gone"), timeout, async || {
            ensure!(self.first_shown(css).await?.is_none(), "the element is still shown");
            Ok(())
        })
        .await
    }

    /// Replaces the whole text of an input or editor, like pasting over a selection.
    pub async fn paste(&self, css: &str, text: &str) -> Result<()> {
        until(&format!("`{css}` accepts text"), TIMEOUT, async || {
            let element = self.find_now(css).await?;
            element.click().await?;
            element.send_keys(Key::Control + "a").await?;
            let script = "return document.execCommand('insertText', false, arguments[0]);";
            let done = self.driver.execute(script, vec![json!(text)]).await?;
            ensure!(done.json() == true, "the page refused the text");
            Ok(())
        })
        .await
    }

    /// Gives a file or a folder to an input, as the browser's own dialog would.
    pub async fn attach(&self, css: &str, path: &Path) -> Result<()> {
        until(&format!("`{css}` takes a file"), TIMEOUT, async || {
            let input = self.driver.find(By::Css(css)).await?;
            Ok(input.send_keys(path.display().to_string()).await?)
        })
        .await
    }

    /// Clears a field and types into it key by key. Each key goes to the focused element, as it would for a person.
    pub async fn type_into(&self, css: &str, text: &str) -> Result<()> {
        // WebDriver would leave the field at the very edge of its dialog, where no person types.
        self.script(&format!(
            "document.querySelector({})?.scrollIntoView({{block: 'center'}})",
            json!(css)
        ))
        .await?;
        self.click(css).await?;
        // The typing is not retried, so the test fails if the field loses the focus or drops a keystroke.
        let select_all =
            self.driver.action_chain().key_down(Key::Control).send_keys("a").key_up(Key::Control);
        select_all.send_keys(Key::Delete).send_keys(text).perform().await?;
        let typed = self.value(css).await?;
        ensure!(typed == text, "typed `{text}` into `{css}`, but it contains `{typed}`");
        Ok(())
    }

    /// Focuses the first visible element that `css` selects, and presses keys in it.
    pub async fn press_in(&self, css: &str, keys: &str) -> Result<()> {
        until(&format!("`{css}` accepts keys"), TIMEOUT, async || {
            let element = self.find_now(css).await?;
            Ok(element.send_keys(keys).await?)
        })
        .await
    }

    /// Presses keys in the focused element.
    pub async fn press(&self, keys: impl Into<TypingData>) -> Result<()> {
        Ok(self.driver.active_element().await?.send_keys(keys).await?)
    }

    /// Types at the caret. [`Self::press`] may first move it to the end of the field.
    pub async fn keys(&self, text: &str) -> Result<()> {
        Ok(self.driver.action_chain().send_keys(text).perform().await?)
    }

    /// Presses a key with Ctrl, and leaves the selection as it is.
    pub async fn with_control(&self, key: char) -> Result<()> {
        let held = self.driver.action_chain().key_down(Key::Control);
        Ok(held.send_keys(key.to_string()).key_up(Key::Control).perform().await?)
    }

    /// Types `letters` into an input method, and takes its candidate `text`.
    pub async fn compose(&self, letters: &str, text: &str) -> Result<()> {
        for end in 1..=letters.len() {
            let typed = json!({"text": letters[..end], "selectionStart": end, "selectionEnd": end});
            self.driver.cdp().send_raw("Input.imeSetComposition", typed).await?;
        }
        self.driver.cdp().send_raw("Input.insertText", json!({"text": text})).await?;
        Ok(())
    }

    /// Returns the `data-testid` attribute of the focused element, or the element's tag name if it has no such
    /// attribute.
    pub async fn focused(&self) -> Result<String> {
        let script = "const at = document.activeElement; return at.dataset.testid ?? at.tagName;";
        Ok(self.script(script).await?.as_str().unwrap_or_default().to_owned())
    }

    /// In a `select` element, chooses the option that has this value.
    pub async fn choose(&self, css: &str, value: &str) -> Result<()> {
        self.click(&format!("{css} option[value=\"{value}\"]")).await?;
        until(&format!("`{css}` is set"), TIMEOUT, async || {
            let chosen = self.value(css).await?;
            ensure!(chosen == value, "the selected value is `{chosen}`");
            Ok(())
        })
        .await
    }

    /// Goes back in the browser's history.
    pub async fn back(&self) -> Result<()> {
        Ok(self.driver.back().await?)
    }

    /// Opens another tab and switches to it. See [`BrowserProfile::has_tabs`].
    pub async fn open_tab(&self) -> Result<()> {
        let tab = self.driver.new_tab().await?;
        Ok(self.driver.switch_to_window(tab).await?)
    }

    /// Runs a script in the page and returns its value.
    pub async fn script(&self, script: &str) -> Result<serde_json::Value> {
        Ok(self.driver.execute(script, Vec::new()).await?.json().clone())
    }

    /// Runs `script` in every page that is loaded from now on, before the page's own scripts.
    pub async fn before_every_page(&self, script: &str) -> Result<()> {
        let source = json!({"source": script});
        self.driver.cdp().send_raw("Page.addScriptToEvaluateOnNewDocument", source).await?;
        Ok(())
    }

    /// Loads a page without waiting for hydration.
    pub async fn load(&self, address: &str) -> Result<()> {
        Ok(self.driver.goto(address).await?)
    }

    /// Sets a marker variable on `window`. Any page load clears the marker, which lets tests detect reloads.
    pub async fn mark(&self) -> Result<()> {
        self.script("window.markOfTheTest = 'still here'; return null;").await.map(drop)
    }

    /// Fails if a page has been loaded since [`Self::mark`].
    pub async fn ensure_not_reloaded(&self) -> Result<()> {
        let mark = self.script("return window.markOfTheTest ?? null;").await?;
        ensure!(mark == "still here", "the page was reloaded");
        Ok(())
    }

    /// Whether JavaScript is disabled; only then does the browser render `noscript`.
    pub async fn has_scripts_disabled(&self) -> Result<bool> {
        Ok(!self.driver.find_all(By::Css("noscript > *")).await?.is_empty())
    }

    /// Waits for a finished download whose content satisfies `wanted`; returns the content.
    pub async fn download(&self, wanted: impl Fn(&str) -> bool) -> Result<String> {
        until("a file is downloaded", TIMEOUT, async || {
            for entry in fs::read_dir(self.downloads.path())? {
                let path = entry?.path();
                // Skip the browser's temporary files: dotfiles and unfinished `.crdownload` files.
                let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
                if name.starts_with('.') || name.ends_with(".crdownload") {
                    continue;
                }
                let content = fs::read_to_string(&path)?;
                if wanted(&content) {
                    fs::remove_file(&path)?;
                    return Ok(content);
                }
            }
            anyhow::bail!("no matching file was downloaded")
        })
        .await
    }

    /// For how long the page's main thread has worked since the first call.
    pub async fn busy(&self) -> Result<Duration> {
        self.driver.cdp().send_raw("Performance.enable", json!({})).await?;
        let all = self.driver.cdp().send_raw("Performance.getMetrics", json!({})).await?;
        let metric =
            all["metrics"].as_array().into_iter().flatten().find(|it| it["name"] == "TaskDuration");
        Ok(Duration::from_secs_f64(
            metric.and_then(|it| it["value"].as_f64()).context("there is no TaskDuration")?,
        ))
    }

    /// Puts the browser into a time zone, such as `Asia/Shanghai`.
    pub async fn set_time_zone(&self, zone: &str) -> Result<()> {
        let wish = json!({"timezoneId": zone});
        self.driver.cdp().send_raw("Emulation.setTimezoneOverride", wish).await?;
        Ok(())
    }

    /// What the page's scripts and elements hold after a garbage collection.
    pub async fn heap_bytes(&self) -> Result<f64> {
        self.driver.cdp().send_raw("HeapProfiler.collectGarbage", json!({})).await?;
        let usage = self.driver.cdp().send_raw("Runtime.getHeapUsage", json!({})).await?;
        let sizes = ["usedSize", "embedderHeapUsedSize"].iter().map(|name| usage[name].as_f64());
        sizes.sum::<Option<f64>>().with_context(|| format!("a size is missing in {usage}"))
    }

    /// Takes the errors in the browser's console, except those that the journey [causes](Self::causes).
    pub async fn console_errors(&self) -> Result<Vec<String>> {
        self.read_log().await?;
        Ok(self.errors.borrow_mut().take())
    }

    /// Announces that from now on, requests with `part` in their address may rightly get `status`. A page refreshes its
    /// data by itself, so a request can cross the removal of its app, or the end of a leader.
    pub async fn causes(&self, status: u16, part: &str) -> Result<()> {
        self.read_log().await?;
        self.errors.borrow_mut().allow(status, part);
        Ok(())
    }

    async fn read_log(&self) -> Result<()> {
        let errors = self.driver.browser_log().await?.into_iter().filter(|it| it.level == "SEVERE");
        errors.for_each(|it| self.errors.borrow_mut().note(it.message));
        Ok(())
    }

    /// Saves a screenshot in the target folder, outside the checkout, and returns its path.
    pub async fn keep_screenshot(&self, name: &str) -> Result<PathBuf> {
        let folder = Workspace::locate()?.target().join("end2end");
        fs::create_dir_all(&folder)?;
        let file = folder.join(format!("{name}.png"));
        self.picture(&file).await?;
        Ok(file)
    }

    /// Opens the target of a link, which may be in the other console, and waits until that page is interactive.
    pub async fn follow(&self, link: &str) -> Result<()> {
        let address =
            self.find(link).await?.prop("href").await?.context("the link has no target")?;
        self.go(&address).await
    }

    /// Saves a screenshot as `file`.
    pub async fn picture(&self, file: &Path) -> Result<()> {
        Ok(self.driver.screenshot(file).await?)
    }

    async fn find_now(&self, css: &str) -> Result<WebElement> {
        self.first_shown(css).await?.context("the page shows no such element")
    }

    async fn first_shown(&self, css: &str) -> Result<Option<WebElement>> {
        let found = self.driver.execute(FIRST_SHOWN, vec![json!(css)]).await?;
        Ok(if found.json().is_null() { None } else { Some(found.element()?) })
    }
}

/// CSS selector of a test hook.
pub fn hook(name: &str) -> String {
    format!("[data-testid=\"{name}\"]")
}

/// CSS selector of the table row with this key.
pub fn row(key: &str) -> String {
    format!("[data-testid=\"row\"][data-key=\"{key}\"]")
}

fn capabilities(
    profile: BrowserProfile,
    hosts: Option<&HostsFile>,
) -> Result<thirtyfour::ChromeCapabilities> {
    let mut chrome = DesiredCapabilities::chrome();
    chrome.accept_insecure_certs(profile.accepts_any_certificate)?;
    if profile.has_tabs {
        chrome.add_arg("--headless=new")?;
    } else {
        chrome.set_binary(HEADLESS_SHELL)?;
    }
    let (width, height) = profile.window;
    for argument in [
        "--no-sandbox",
        "--disable-gpu",
        "--disable-dev-shm-usage",
        "--no-proxy-server",
        "--hide-scrollbars",
        // Chromium otherwise ignores navigations beyond 20 a second.
        "--disable-ipc-flooding-protection",
        // Without a graphics card, every frame of an animation costs processor time.
        "--force-prefers-reduced-motion",
        // Lets tests collect garbage before they measure a page's heap.
        "--js-flags=--expose-gc",
        &format!("--window-size={width},{height}"),
        &format!("--lang={}", profile.language),
        &format!("--accept-lang={}", profile.language),
        // The value 0 selects the dark colour scheme.
        &format!(
            "--blink-settings=preferredColorScheme={},scriptEnabled={}",
            u8::from(!profile.is_dark),
            profile.has_scripts
        ),
    ] {
        chrome.add_arg(argument)?;
    }
    if let Some(hosts) = hosts {
        chrome.add_arg(&hosts.chromium_argument())?;
    }
    chrome.set_browser_log_level(thirtyfour::LoggingPrefsLogLevel::Severe)?;
    Ok(chrome)
}
