//! Follows the whole deployment guide on a cluster of three agents: in Chromium, and again with `curl`.
//!
//! In the browser, the consoles are opened over plain HTTP, using the master's host name from the guide. The first app
//! definition is pasted exactly as the guide prints it; the others are typed into the form key by key. The test
//! compares what the consoles show with what the APIs and the Docker Engine report.

mod chinese;
mod form;
mod log;

use std::{fs, time::Duration};

use anyhow::{Context, Result, ensure};
use end2end::{
    browser::{Browser, BrowserProfile, hook, row},
    cluster::Cluster,
    commands,
    curl::{delete, get, send},
    fixture,
    guide_file_lock::GuideFileLock,
    waiting::until,
};
use serde_json::{Value, json};

use self::log::Log;

/// Timeout for waits. It is long because containers may have to be created while the machine is busy compiling.
const TIMEOUT: Duration = Duration::from_secs(60);
/// The folder that the guide mounts into nginx.
const PAGES: &str = "/opt/web/www";
/// The guide's value of `/etc/mesos-slave/containerizers`.
const AGENT_FLAGS: &[&str] = &["--containerizers=docker,mesos"];
/// Host name of the master in the guide, defined in the test's own hosts file.
const MASTER: &str = "master-1.com";

#[tokio::test]
async fn the_whole_guide_works_in_a_browser() -> Result<()> {
    let mut cluster = Cluster::prepare(3, AGENT_FLAGS)?;
    cluster.name_master(MASTER)?;
    cluster.run().await?;
    let reader = BrowserProfile::ENGLISH;
    Browser::run_with_hosts("guide-story", reader, cluster.hosts(), async |browser| {
        let walkthrough = Walkthrough { cluster: &cluster, browser: Some(browser) };
        walkthrough.follow().await?;
        let errors = browser.console_errors().await?;
        // Ignore three kinds of message:
        // * favicon errors from the containers' own pages,
        // * the expected 409 from scaling an app during a deployment,
        // * Chromium's advice to serve downloads over HTTPS.
        let is_expected_conflict =
            |error: &str| error.contains("/v2/apps/tomcat") && error.contains("409");
        let is_advice = |error: &str| error.contains("should be served over HTTPS");
        let is_ours = |error: &&String| {
            error.contains(MASTER) && !is_expected_conflict(error) && !is_advice(error)
        };
        let errors: Vec<_> = errors.iter().filter(is_ours).collect();
        ensure!(errors.is_empty(), "the browser's console has errors: {errors:?}");
        Ok(())
    })
    .await
}

#[tokio::test]
async fn the_whole_guide_works_with_curl() -> Result<()> {
    let cluster = Cluster::start_with(3, AGENT_FLAGS).await?;
    Walkthrough { cluster: &cluster, browser: None }.follow().await
}

/// The test's cluster, plus a browser if the test uses the consoles.
struct Walkthrough<'a> {
    cluster: &'a Cluster,
    browser: Option<&'a Browser>,
}

impl Walkthrough<'_> {
    async fn follow(&self) -> Result<()> {
        self.marathon_is_found_among_the_frameworks().await?;
        self.nginx_shows_its_page().await.context("nginx")?;
        self.destroy("nginx").await?;
        self.tomcat_scales_to_one_instance_per_agent().await.context("tomcat")?;
        self.the_volume_shows_the_hosts_folder().await.context("nginx-volume")?;
        self.destroy("nginx").await?;
        // Destroy tomcat first: one of its random ports could collide with the next app's fixed port.
        self.destroy("tomcat").await?;
        self.the_fixed_port_is_on_every_agent().await.context("nginx-fixed-port")?;
        self.destroy("nginx").await?;
        self.the_shell_task_writes_its_file().await.context("basic-0")?;
        let apps = get(&self.cluster.marathon("/v2/apps")).await?.expect(200)?;
        ensure!(apps == json!({"apps": []}), "{apps}");
        Ok(())
    }

    /// The "Frameworks" page of the cluster console lists Marathon and links to it.
    async fn marathon_is_found_among_the_frameworks(&self) -> Result<()> {
        until("Marathon has registered with Mesos", TIMEOUT, async || {
            let found = get(&self.cluster.master("/frameworks")).await?.expect(200)?;
            ensure!(found["frameworks"][0]["name"] == "marathon", "{found}");
            Ok(())
        })
        .await?;
        let Some(browser) = self.browser else { return Ok(()) };
        browser.go(&cluster_console("/")).await?;
        browser.click("nav a[href=\"/ui/frameworks\"]").await?;
        browser.click(&format!("{} a[href*=\":8080\"]", hook("table-active-frameworks"))).await?;
        browser.find(&hook("btn-create-app")).await?;
        Ok(())
    }

    async fn nginx_shows_its_page(&self) -> Result<()> {
        self.create_from_the_guides_json().await?;
        let app = self.cluster.settled("nginx", 1).await?;
        let task = &app["tasks"][0];
        let containers = self.cluster.running("docker.io/nginx").await?;
        ensure!(
            containers.len() == 1 && containers[0].name().starts_with("mesos-"),
            "{containers:?}"
        );
        let published = containers[0].published("80/tcp").context("80/tcp is not published")?;
        ensure!(task["ports"] == json!([published.1]), "{published:?}: {task}");
        ensure!((31_000..=32_000).contains(&published.1), "{published:?}");
        self.page(&address(task)?, "Welcome to nginx!").await?;
        self.is_among_the_active_tasks(task).await?;
        self.view_and_download_logs("nginx", "stdout", "GET / HTTP/1.1").await
    }

    async fn tomcat_scales_to_one_instance_per_agent(&self) -> Result<()> {
        self.create("tomcat", "tomcat").await?;
        let app = self.cluster.settled("tomcat", 1).await?;
        self.page(&address(&app["tasks"][0])?, "Tomcat").await?;
        self.scale("tomcat", 2).await?;
        self.on_different_agents("tomcat", 2).await?;
        self.the_open_page_gains_the_instances("tomcat").await?;
        self.scale("tomcat", 4).await?;
        self.the_waiting_instance_is_explained().await?;
        self.edit("tomcat", &[("instances", "2")]).await?;
        self.cluster.settled("tomcat", 2).await?;
        self.on_different_agents("tomcat", 2).await?;
        let queue = get(&self.cluster.marathon("/v2/queue")).await?.expect(200)?;
        ensure!(queue == json!({"queue": []}), "{queue}");
        self.view_and_download_logs("tomcat", "stderr", "Server startup").await
    }

    /// Checks that nginx serves the mounted host folder: a page is missing until the test writes it on the host.
    async fn the_volume_shows_the_hosts_folder(&self) -> Result<()> {
        self.create("nginx-volume", "nginx").await?;
        self.cluster.settled("nginx", 1).await?;
        self.edit("nginx", &[("mem", "64")]).await?;
        let app = self.cluster.settled("nginx", 1).await?;
        ensure!(app["mem"] == 64.0, "{app}");
        let page = format!("ekiden-{}.html", std::process::id());
        let url = format!("{}{page}", address(&app["tasks"][0])?);
        until("nginx returns 404 for the missing page", TIMEOUT, async || {
            let status = get(&url).await?.status;
            ensure!(status == 404, "status {status}");
            Ok(())
        })
        .await?;
        let file = Page::write(&page, "<p>written on the host, 写在主机上</p>")?;
        self.page(&url, "written on the host").await?;
        drop(file);
        let containers = self.cluster.running("docker.io/nginx").await?;
        let binds = containers[0].at("/HostConfig/Binds").to_string();
        ensure!(binds.contains(&format!("{PAGES}:/usr/share/nginx/html:rw")), "{binds}");
        if let Some(browser) = self.browser {
            browser.go(&apps_console("/nginx/-/configuration")).await?;
            browser.text(&hook("definition"), |text| text.contains(PAGES)).await?;
        }
        self.view_and_download_logs("nginx", "stdout", &format!("GET /{page}")).await
    }

    async fn the_fixed_port_is_on_every_agent(&self) -> Result<()> {
        self.create("nginx-fixed-port", "nginx").await?;
        self.cluster.settled("nginx", 1).await?;
        self.scale("nginx", 3).await?;
        let app = self.cluster.settled("nginx", 3).await?;
        ensure!(app["container"]["portMappings"][0]["servicePort"] == 33_180, "{app}");
        for agent in 1..=3 {
            let host = self.cluster.agent_host(agent);
            self.page(&format!("http://{host}:31030/"), "Welcome to nginx!").await?;
        }
        self.view_and_download_logs("nginx", "stdout", "GET / HTTP/1.1").await
    }

    async fn the_shell_task_writes_its_file(&self) -> Result<()> {
        let file = GuideFileLock::take().await?;
        let guide = definition("basic-0")?;
        self.create("basic-0", "basic-0").await?;
        let app = self.cluster.settled("basic-0", 1).await?;
        for name in ["cmd", "cpus", "mem", "instances"] {
            ensure!(app[name] == guide[name], "{name}: {} is not {}", app[name], guide[name]);
        }
        ensure!(app["container"].is_null(), "{app}");
        until("the file grows every five seconds", TIMEOUT, async || {
            let text = fs::read_to_string(file.path()).unwrap_or_default();
            ensure!(text.starts_with("Hello hello\nHello hello\n"), "it contains `{text}`");
            Ok(())
        })
        .await?;
        self.is_among_the_active_tasks(&app["tasks"][0]).await?;
        self.view_and_download_logs("basic-0", "stderr", "").await?;
        self.destroy("basic-0").await?;
        commands::wait_for_cleanup(self.cluster.data()).await
    }

    /// Creates an app from one of the guide's files, by typing it into the form or by posting it.
    async fn create(&self, file: &str, app: &str) -> Result<()> {
        let Some(browser) = self.browser else {
            self.cluster.post(&fixture(&format!("guide/{file}.json"))).await?.expect(201)?;
            return Ok(());
        };
        self.open_new_application(browser).await?;
        form::fill_in(browser, &definition(file)?).await?;
        self.submit(browser, app).await
    }

    /// Pastes the guide's first app definition verbatim, with its comment, and checks that the form shows its values.
    async fn create_from_the_guides_json(&self) -> Result<()> {
        let Some(browser) = self.browser else { return self.create("nginx", "nginx").await };
        self.open_new_application(browser).await?;
        browser.click(&hook("json-toggle")).await?;
        let printed = fs::read_to_string(fixture("guide/as-printed/nginx.json"))?;
        browser.paste(&hook("json-editor"), &printed).await?;
        browser.click(&hook("btn-cure")).await?;
        browser.gone(&hook("form-errors"), TIMEOUT).await?;
        browser.click(&hook("json-toggle")).await?;
        form::shows(browser, &definition("nginx")?).await?;
        self.submit(browser, "nginx").await
    }

    async fn open_new_application(&self, browser: &Browser) -> Result<()> {
        browser.go(&apps_console("")).await?;
        browser.find(&hook("btn-create-app")).await?;
        browser.mark().await?;
        browser.click(&hook("btn-create-app")).await
    }

    async fn submit(&self, browser: &Browser, app: &str) -> Result<()> {
        browser.click(&hook("btn-submit-app")).await?;
        browser.text("h1", |name| name == app).await?;
        browser.click(&hook("nav-apps")).await?;
        let status = format!("{} {}", row(&format!("/{app}")), hook("app-status"));
        browser.attribute(&status, "data-status", "running", TIMEOUT).await?;
        browser.ensure_not_reloaded().await
    }

    /// Changes the number of instances, even during a deployment.
    async fn scale(&self, app: &str, instances: u64) -> Result<()> {
        let Some(browser) = self.browser else {
            let url = self.cluster.marathon(&format!("/v2/apps/{app}?force=true"));
            send("PUT", &url, &json!({"instances": instances})).await?.expect(200)?;
            return Ok(());
        };
        browser.go(&apps_console(&format!("/{app}"))).await?;
        browser.mark().await?;
        browser.click(&hook("btn-scale")).await?;
        browser.type_into(&hook("dialog-input"), &instances.to_string()).await?;
        self.confirm(browser, app, &hook("dialog-confirm")).await
    }

    /// Checks that the page on which the app was scaled lists every instance, without having been loaded again.
    async fn the_open_page_gains_the_instances(&self, app: &str) -> Result<()> {
        let Some(browser) = self.browser else { return Ok(()) };
        for task in self.cluster.app(app).await?["tasks"].as_array().context("no tasks")? {
            let id = task["id"].as_str().context("no task id")?;
            browser.find(&format!("{} {}", hook("table-instances"), row(id))).await?;
        }
        browser.ensure_not_reloaded().await
    }

    /// Changes fields under Configuration → Edit and checks the summary of the changes before submitting.
    async fn edit(&self, app: &str, fields: &[(&str, &str)]) -> Result<()> {
        let Some(browser) = self.browser else {
            let change =
                fields.iter().map(|(name, value)| Ok(((*name).to_owned(), value.parse()?)));
            let change: serde_json::Map<String, Value> = change.collect::<Result<_>>()?;
            let url = self.cluster.marathon(&format!("/v2/apps/{app}?force=true"));
            send("PUT", &url, &Value::from(change)).await?.expect(200)?;
            return Ok(());
        };
        browser.go(&apps_console(&format!("/{app}"))).await?;
        browser.click(&hook("tab-configuration")).await?;
        browser.click(&hook("btn-edit")).await?;
        for (name, value) in fields {
            browser.type_into(&hook(&format!("field-{name}")), value).await?;
        }
        browser.click(&hook("btn-review")).await?;
        for (name, value) in fields {
            let is_named = |text: &str| {
                text.lines().any(|line| line.starts_with(name) && line.contains(value))
            };
            browser.text(&hook("changes"), is_named).await?;
        }
        self.confirm(browser, app, &hook("btn-submit-app")).await
    }

    /// Submits a change. If another deployment is in progress, the dialog first reports the conflict, and a second
    /// click forces the change.
    async fn confirm(&self, browser: &Browser, app: &str, button: &str) -> Result<()> {
        let deploying = self.cluster.app(app).await?["deployments"] != json!([]);
        browser.click(button).await?;
        if deploying {
            browser.find(&hook("form-errors")).await?;
            browser.click(button).await?;
        }
        browser.gone(button, TIMEOUT).await
    }

    async fn on_different_agents(&self, app: &str, count: usize) -> Result<()> {
        let wanted = u64::try_from(count)?;
        let app = self.cluster.settled(app, wanted).await?;
        let tasks = app["tasks"].as_array().context("no tasks")?;
        let mut hosts: Vec<&str> = tasks.iter().filter_map(|task| task["host"].as_str()).collect();
        hosts.sort_unstable();
        hosts.dedup();
        ensure!(hosts.len() == count, "{count} instances run on {hosts:?}");
        Ok(())
    }

    /// Checks that the launch queue and the console explain why the fourth instance is waiting: a constraint allows
    /// only three instances on the three agents.
    async fn the_waiting_instance_is_explained(&self) -> Result<()> {
        until("the queue has the reason", TIMEOUT, async || {
            let running = self.cluster.app("tomcat").await?["tasksRunning"].clone();
            ensure!(running == 3, "{running} are running");
            let queue = get(&self.cluster.marathon("/v2/queue")).await?.expect(200)?;
            let item = &queue["queue"][0];
            ensure!(item["count"] == 1 && item["app"]["id"] == "/tomcat", "{queue}");
            let reasons = item["processedOffersSummary"]["rejectSummaryLastOffers"].as_array();
            let constraint = reasons.into_iter().flatten();
            let constraint = constraint.filter(|one| one["reason"] == "UnfulfilledConstraint");
            let declined: u64 = constraint.filter_map(|one| one["declined"].as_u64()).sum();
            ensure!(declined == 3, "{queue}");
            Ok(())
        })
        .await?;
        let Some(browser) = self.browser else { return Ok(()) };
        browser.go(&apps_console("/tomcat")).await?;
        browser.attribute(&hook("app-status"), "data-status", "waiting", TIMEOUT).await?;
        browser.click(&hook("tab-debug")).await?;
        browser.text(&hook("why"), |text| text.contains("hostname:UNIQUE")).await?;
        Ok(())
    }

    async fn is_among_the_active_tasks(&self, task: &Value) -> Result<()> {
        let tasks = get(&self.cluster.master("/tasks")).await?.expect(200)?;
        let mut shown = tasks["tasks"].as_array().into_iter().flatten();
        let shown = shown.find(|shown| shown["id"] == task["id"]).context("not in /tasks")?;
        ensure!(
            shown["state"] == "TASK_RUNNING" && shown["slave_id"] == task["slaveId"],
            "{shown}"
        );
        let Some(browser) = self.browser else { return Ok(()) };
        browser.go(&cluster_console("/")).await?;
        let id = task["id"].as_str().context("no task id")?;
        browser.find(&format!("{} {}", hook("table-active-tasks"), row(id))).await?;
        Ok(())
    }

    /// Waits until `url` returns a page that contains `wanted`, and opens it in the browser.
    async fn page(&self, url: &str, wanted: &str) -> Result<()> {
        until(&format!("{url} is served"), TIMEOUT, async || {
            let page = get(url).await?;
            ensure!(page.status == 200 && page.body.contains(wanted), "{}", page.body);
            Ok(())
        })
        .await?;
        let Some(browser) = self.browser else { return Ok(()) };
        browser.go(url).await?;
        browser.text_by_reloading("body", |text| text.contains(wanted)).await
    }

    /// Reads the `stdout` and `stderr` of every instance directly from its agent, and `stream` of the last instance through
    /// each of the two consoles. The log named by `stream` must contain `wanted`.
    async fn view_and_download_logs(&self, app: &str, stream: &str, wanted: &str) -> Result<()> {
        let tasks = self.cluster.app(app).await?["tasks"].clone();
        let tasks = tasks.as_array().context("no tasks")?;
        for task in tasks {
            let browser = self.browser.filter(|_| tasks.last() == Some(task));
            for name in ["stdout", "stderr"] {
                let log = Log { task, name, wanted: if name == stream { wanted } else { "" } };
                log.check_on_agent().await.with_context(|| format!("{name} at the agent"))?;
                let Some(browser) = browser.filter(|_| name == stream) else { continue };
                let console = log.check_in_application_console(browser, app).await;
                console.with_context(|| format!("{name} in the application console"))?;
                let console = log.check_in_cluster_console(browser).await;
                console.with_context(|| format!("{name} in the cluster console"))?;
            }
        }
        Ok(())
    }

    /// Destroys an app. Its containers exit but are kept, as shown by the guide's `docker ps -a`.
    async fn destroy(&self, app: &str) -> Result<()> {
        let url = self.cluster.marathon(&format!("/v2/apps/{app}"));
        match self.browser {
            Some(browser) => {
                browser.go(&apps_console(&format!("/{app}"))).await?;
                browser.mark().await?;
                browser.click(&hook("btn-gear")).await?;
                browser.causes(404, app).await?;
                browser.click(&hook("btn-destroy")).await?;
                browser.type_into(&hook("dialog-input"), app).await?;
                browser.click(&hook("dialog-confirm")).await?;
                // Wait for the list of apps first. The app's own page has no row for the app, so the check below would
                // pass there too early.
                browser.find(&hook("btn-create-app")).await?;
                browser.gone(&row(&format!("/{app}")), TIMEOUT).await?;
                browser.ensure_not_reloaded().await?;
            }
            None => {
                delete(&url).await?.expect(200)?;
            }
        }
        until("the app is destroyed", TIMEOUT, async || get(&url).await?.expect(404)).await?;
        self.cluster.idle().await?;
        let image = format!("docker.io/{app}");
        until("its containers have exited", TIMEOUT, async || {
            let running = self.cluster.running(&image).await?.len();
            ensure!(running == 0, "{running} are running");
            let tasks = get(&self.cluster.master("/tasks")).await?.expect(200)?;
            let mut tasks = tasks["tasks"].as_array().into_iter().flatten();
            let active = tasks.find(|task| task["name"] == app && task["state"] == "TASK_RUNNING");
            ensure!(active.is_none(), "{active:?} is still active");
            Ok(())
        })
        .await
    }
}

/// An HTML file in the folder that nginx serves. The file is deleted on drop.
struct Page(String);

impl Page {
    fn write(name: &str, text: &str) -> Result<Self> {
        // The folder already exists, because Docker created it when mounting the volume.
        let path = format!("{PAGES}/{name}");
        fs::write(&path, text).with_context(|| format!("could not write {path}"))?;
        Ok(Self(path))
    }
}

impl Drop for Page {
    fn drop(&mut self) {
        let _ = fs::remove_file(&self.0);
    }
}

/// One of the guide's app definitions.
fn definition(file: &str) -> Result<Value> {
    let text = fs::read_to_string(fixture(&format!("guide/{file}.json")))?;
    Ok(serde_json::from_str(&text)?)
}

/// URL of a page of the cluster console, with the guide's host name.
fn cluster_console(path: &str) -> String {
    format!("http://{MASTER}:5050{path}")
}

/// URL of a page of the application console.
fn apps_console(path: &str) -> String {
    format!("http://{MASTER}:8080/ui/apps{path}")
}

/// URL of a task's first port.
fn address(task: &Value) -> Result<String> {
    let host = task["host"].as_str().context("the task has no host")?;
    Ok(format!("http://{host}:{}/", task["ports"][0]))
}
