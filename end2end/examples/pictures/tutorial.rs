//! Follows the tutorial, and takes its pictures in both languages. They become part of the program, so `pngquant`
//! reduces their colours.

use anyhow::{Context as _, Result, ensure};
use end2end::browser::{Browser, BrowserProfile, hook};
use end2end::tutorial::Reader;
use tokio::process::Command;
use xtask::Workspace;

const MAX_BYTES: u64 = 60_000;

struct Picture {
    name: &'static str,
    /// Words of the block of commands after which it is taken.
    after: &'static str,
    /// The path in the application console.
    page: &'static str,
    /// A test hook, and a text in it that shows that the page is ready.
    shows: (&'static str, &'static str),
    window: (u32, u32),
}

const PICTURES: [Picture; 4] = [
    Picture {
        name: "domain",
        after: "ekiden domain check",
        page: "domains",
        shows: ("leg-balancers", "443"),
        window: (1100, 392),
    },
    Picture {
        name: "project",
        after: "Our guestbook",
        page: "apps?group=/guestbook",
        shows: ("graph", "HTTPS"),
        window: (1100, 400),
    },
    Picture {
        name: "snapshots",
        after: "ekiden volume restore",
        page: "volumes",
        shows: ("table-snapshots", "127.0.0."),
        window: (1280, 600),
    },
    Picture {
        name: "alert",
        after: "ekiden local kill",
        page: "alerts",
        shows: ("table-alerts", "on-call"),
        window: (1100, 330),
    },
];

pub(crate) async fn take_all() -> Result<()> {
    let mut reader = Reader::start().await?;
    for picture in PICTURES {
        reader.follow_through(picture.after).await?;
        let _visit = reader.desk.host.machine.visit()?;
        picture.take("en", "png").await?;
        picture.take("zh-CN", "zh.png").await?;
    }
    Ok(())
}

impl Picture {
    async fn take(&self, language: &'static str, ending: &str) -> Result<()> {
        let name = format!("server/docs/pictures/{}.{ending}", self.name);
        let file = Workspace::locate()?.root().join(&name);
        let profile = BrowserProfile { language, window: self.window, ..BrowserProfile::ENGLISH };
        Browser::run(self.name, profile, async |browser| {
            browser.go(&format!("http://127.0.0.1:8080/ui/{}", self.page)).await?;
            browser.long_text(&hook(self.shows.0), self.shows.1).await?;
            browser.picture(&file).await
        })
        .await?;
        let mut reduce = Command::new("pngquant");
        reduce.args(["--force", "--strip", "--nofs", "--speed=1", "--ext=.png", "128"]).arg(&file);
        let status = reduce.status().await.context("could not start `pngquant`; install it")?;
        ensure!(status.success(), "`pngquant` has failed for {name}");
        let bytes = file.metadata()?.len();
        ensure!(bytes <= MAX_BYTES, "{name} has {bytes} bytes, more than {MAX_BYTES}");
        println!("{name} ({} KiB)", bytes / 1024);
        Ok(())
    }
}
