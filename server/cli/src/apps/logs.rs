//! `ekiden logs`: reads the past in pages, and then follows a stream from the last line on, through any master.

use std::io::{IsTerminal as _, stderr, stdout};
use std::time::Duration;

use anstyle::AnsiColor;
use anyhow::{Result, ensure};
use console_data::escape;
use http::{Method, StatusCode};
use http_body_util::BodyExt as _;
use net::client::Body;
use tokio::time::{sleep, timeout};
use wire::logs::{Line, LineId, PATH, Page, Partial, Stream, Unanswered};
use wording::format::task_tag;

use super::Api;
use super::bytes::Copier;
use crate::client::{Failure, RETRY_PAUSE, request};
use crate::flags::LogsFlags;
use crate::output::{DIM, RED, json_line, note, paint, print, visible, warn};

pub(super) const PAGE_LINES: usize = 5_000;
/// A stream has a heartbeat every 15 s, so one that is silent for this long has lost its master.
const SILENCE: Duration = Duration::from_secs(25);
const OMITTED: &str = "some ended instances are left out; choose a shorter period with --since";

pub(crate) async fn run(api: &Api, flags: &LogsFlags) -> Result<()> {
    if flags.raw {
        return Box::pin(raw(api, flags)).await;
    }
    api.find_app(&flags.of.id).await?;
    let mut reader =
        Reader { api, flags, since: flags.since.clone(), last: LineId::MIN, warned: Vec::new() };
    let resume = reader.past().await?;
    if flags.follow {
        // An age would mean a later time with every new connection.
        reader.since = (reader.last == LineId::MIN).then_some(resume);
        reader.follow().await?;
    }
    Ok(())
}

async fn raw(api: &Api, flags: &LogsFlags) -> Result<()> {
    let id = &flags.of.id;
    ensure!(
        !stdout().is_terminal(),
        "--raw could garble the terminal; send it to a file or a pipe"
    );
    let instances = api.detail(id).await?.instances;
    ensure!(!instances.is_empty(), "{id} has no instance; without --raw, ended ones are read too");
    let mut flaws = Vec::new();
    for task in instances.iter().map(|it| &it.task) {
        for stream in Stream::BOTH {
            if stream == Stream::Stderr && stderr().is_terminal() {
                continue;
            }
            let mut copier = Copier::new(stream);
            copier.advance(api, task, true).await?;
            flaws.extend(
                copier
                    .flaw
                    .map(|it| format!("{} of {task} may be incomplete: {it}", stream.name())),
            );
        }
    }
    ensure!(flaws.is_empty(), flaws.join("\n"));
    Ok(())
}

struct Reader<'a> {
    api: &'a Api,
    flags: &'a LogsFlags,
    since: Option<String>,
    /// The newest line that has been dealt with.
    last: LineId,
    warned: Vec<String>,
}

impl Reader<'_> {
    fn path(&self, rest: &str) -> String {
        let filters = [("q", &self.flags.grep), ("since", &self.since)];
        let filters = filters
            .iter()
            .filter_map(|(name, it)| Some(format!("&{name}={}", escape(it.as_ref()?))));
        format!("{PATH}?app={}{}&{rest}", self.flags.of.id, filters.collect::<String>())
    }

    /// Prints what has been written so far. Returns a time from which to go on.
    async fn past(&mut self) -> Result<String> {
        let tail = self.flags.tail;
        let limit = |have: usize| tail.map_or(PAGE_LINES, |it| (it - have).clamp(1, PAGE_LINES));
        // The newest lines are read first, which sets an end even if the app writes faster than we read.
        let Page { mut lines, mut older, resume, .. } =
            self.page(&format!("limit={}", limit(0))).await?;
        if let Some(tail) = tail {
            while let Some(before) = older.filter(|_| lines.len() < tail) {
                let page =
                    self.page(&format!("limit={}&before={before}", limit(lines.len()))).await?;
                lines.splice(..0, page.lines);
                older = page.older;
            }
            self.last = lines.last().map_or(LineId::MIN, |it| it.id);
            lines.truncate(tail);
        } else if let Some(before) = older {
            let mut next = Some(LineId::MIN);
            while let Some(after) = next {
                let page =
                    self.page(&format!("limit={PAGE_LINES}&after={after}&before={before}")).await?;
                self.print(&page.lines)?;
                next = page.newer;
            }
        }
        self.print(&lines).map(|()| resume)
    }

    async fn page(&mut self, rest: &str) -> Result<Page> {
        let mut page: Page = self.api.get(&self.path(rest)).await?;
        // The stream sends such a line once it is whole.
        page.lines.retain(|it| !self.flags.follow || it.partial != Some(Partial::Unfinished));
        for warning in page
            .unanswered
            .iter()
            .map(missing)
            .chain(page.tasks_omitted.then(|| OMITTED.to_owned()))
        {
            if !self.warned.contains(&warning) {
                warn(&warning);
                self.warned.push(warning);
            }
        }
        Ok(page)
    }

    async fn follow(&mut self) -> Result<()> {
        let mut is_lost = false;
        loop {
            let request = request(
                Method::GET,
                &self.path(&format!("follow=true&after={}", self.last)),
                Vec::new(),
            )?;
            match Box::pin(self.api.client.stream(request, SILENCE)).await {
                Ok(body) => {
                    is_lost = false;
                    self.events(body).await?;
                }
                Err(error) if Failure::has_status(&error, StatusCode::NOT_FOUND) => {
                    note(&format!("{} has been destroyed.", self.flags.of.id));
                    return Ok(());
                }
                Err(error) if !Failure::is_passing(&error) => return Err(error),
                Err(_) if is_lost => {}
                Err(_) => {
                    is_lost = true;
                    warn("no master answers; the lines go on when one does");
                }
            }
            sleep(RETRY_PAUSE).await;
        }
    }

    /// Prints server-sent events until their stream ends or breaks.
    async fn events(&mut self, mut body: Body) -> Result<()> {
        let mut buffer = Vec::new();
        while let Ok(Some(Ok(frame))) = timeout(SILENCE, body.frame()).await {
            buffer.extend_from_slice(&frame.into_data().unwrap_or_default());
            let end = buffer.windows(2).rposition(|it| it == b"\n\n").map_or(0, |at| at + 2);
            let mut lines = Vec::new();
            for event in String::from_utf8_lossy(&buffer[..end]).split("\n\n") {
                let field = |name: &str| event.lines().find_map(|it| it.strip_prefix(name));
                match (field("event: "), field("data: ")) {
                    (None, Some(data)) => lines.push(serde_json::from_str(data)?),
                    (Some("unanswered"), Some(data)) => {
                        warn(&missing(&serde_json::from_str(data)?))
                    }
                    (Some("tasks_omitted"), _) => warn(OMITTED),
                    _ => {}
                }
            }
            buffer.drain(..end);
            self.print(&lines)?;
        }
        Ok(())
    }

    fn print(&mut self, lines: &[Line]) -> Result<()> {
        self.last = lines.iter().map(|it| it.id).fold(self.last, LineId::max);
        let shown = lines
            .iter()
            .map(|it| if self.flags.format.json { json_line(it) } else { Ok(render(it)) });
        print(&shown.collect::<Result<String>>()?)
    }
}

pub(super) fn missing(Unanswered { host, reason, .. }: &Unanswered) -> String {
    format!("no lines from {host} for now: {reason}")
}

fn render(Line { time, task, stream, text, .. }: &Line) -> String {
    const COLOURS: [AnsiColor; 5] =
        [AnsiColor::Cyan, AnsiColor::Green, AnsiColor::Yellow, AnsiColor::Magenta, AnsiColor::Blue];
    let tag = task_tag(task);
    let colour = COLOURS[tag.bytes().map(usize::from).sum::<usize>() % COLOURS.len()];
    let stream = paint(if *stream == Stream::Stderr { RED } else { DIM }, stream.name());
    format!(
        "{} {} {stream} {}\n",
        paint(DIM, time),
        paint(colour.on_default(), &tag),
        visible(text)
    )
}
