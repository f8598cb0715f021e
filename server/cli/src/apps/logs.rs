//! `ekiden logs`: reads the past in pages, and then follows a stream from the last line on, through any master.

use std::io::{IsTerminal as _, stderr, stdout};
use std::time::Duration;

use anstyle::AnsiColor;
use anyhow::{Result, ensure};
use console_data::escape;
use http::{Method, StatusCode};
use http_body_util::BodyExt as _;
use model::identity::{app_of, instance_of};
use model::{PathId, TaskId};
use net::client::Body;
use tokio::time::{sleep, timeout};
use wire::logs::{Line, LineId, PATH, Page, Partial, Stream, Unanswered};
use wording::format::task_tag;

use super::bytes::Copier;
use super::{Api, Kind};
use crate::client::{Failure, RETRY_PAUSE, request};
use crate::flags::LogsFlags;
use crate::output::{DIM, RED, json_line, note, paint, print, visible, warn};

pub(super) const PAGE_LINES: usize = 5_000;
/// Enough to find a whole line among unfinished ones.
const NEWEST_LINES: usize = 100;
/// A stream has a heartbeat every 15 s, so one that is silent for this long has lost its master.
const SILENCE: Duration = Duration::from_secs(25);
const OMITTED: &str = "some ended instances are left out; choose a shorter period with --since";

pub(crate) async fn run(api: &Api, flags: &LogsFlags) -> Result<()> {
    let id = &flags.of.id()?;
    if flags.raw {
        return Box::pin(raw(api, id)).await;
    }
    if flags.no_color {
        anstream::ColorChoice::Never.write_global();
    }
    let members = members(api, id).await?;
    let names = members.as_ref().map(|it| Names::new(id, it));
    let since = flags.since.clone();
    let mut reader = Reader { api, id, flags, since, names, last: LineId::MIN, warned: Vec::new() };
    let resume = match (flags.tail.and_then(|it| it.0), members) {
        (None, _) => reader.past().await?,
        (Some(count), members) => {
            reader.tails(&members.unwrap_or_else(|| vec![id.clone()]), count).await?
        }
    };
    if flags.follow {
        // An age would mean a later time with every new connection.
        reader.since = (reader.last == LineId::MIN).then_some(resume);
        return reader.follow().await;
    }
    ensure!(reader.warned.is_empty(), "lines of {id} are missing");
    Ok(())
}

/// The apps and jobs of a group; `None` for an app or a job.
async fn members(api: &Api, id: &PathId) -> Result<Option<Vec<PathId>>> {
    let found = api.find(id).await;
    if found.as_ref().is_ok_and(|(kind, _)| *kind != Kind::Group) {
        return Ok(None);
    }
    let mut jobs = api.jobs_within(id).await?;
    // A service of a compose file may have become a job.
    if found.is_err() && jobs.iter().any(|it| it.id == id.as_str()) {
        return Ok(None);
    }
    jobs.retain(|it| it.id != id.as_str());
    if found.is_ok() && !jobs.is_empty() && api.is_viewer().await? {
        note("A viewer gets no lines of jobs.");
        jobs.clear();
    }
    // Jobs alone make no group of Marathon's.
    let apps = match found {
        Ok((_, rows)) => rows,
        Err(error) if jobs.is_empty() => return Err(error),
        Err(_) => Vec::new(),
    };
    let ids = apps.iter().map(|it| &it.id).chain(jobs.iter().map(|it| &it.id));
    Ok(Some(ids.flat_map(|it| PathId::parse(it)).collect()))
}

async fn raw(api: &Api, id: &PathId) -> Result<()> {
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
    id: &'a PathId,
    flags: &'a LogsFlags,
    since: Option<String>,
    /// For a group.
    names: Option<Names>,
    /// The newest line that has been dealt with.
    last: LineId,
    warned: Vec<String>,
}

impl Reader<'_> {
    fn path(&self, id: &PathId, rest: &str) -> String {
        let filters =
            [("q", &self.flags.grep), ("since", &self.since), ("until", &self.flags.until)];
        let filters = filters
            .iter()
            .filter_map(|(name, it)| Some(format!("&{name}={}", escape(it.as_ref()?))));
        format!("{PATH}?app={id}{}&{rest}", filters.collect::<String>())
    }

    /// Prints what has been written so far. Returns a time from which to go on.
    async fn past(&mut self) -> Result<String> {
        let id = self.id;
        // The newest lines are read first, which sets an end even if the app writes faster than we read.
        let Page { lines, older, resume, .. } =
            self.page(id, &format!("limit={PAGE_LINES}")).await?;
        let mut next = Some(LineId::MIN);
        while let Some((after, before)) = next.zip(older) {
            let page =
                self.page(id, &format!("limit={PAGE_LINES}&after={after}&before={before}")).await?;
            self.print(&page.lines)?;
            next = page.newer;
        }
        self.print(&lines).map(|()| resume)
    }

    /// Like [`Self::past`], for the last `count` lines of each of `members`.
    async fn tails(&mut self, members: &[PathId], count: usize) -> Result<String> {
        // All end at the same line, so that following from there skips and repeats nothing.
        let newest = self.page(self.id, &format!("limit={NEWEST_LINES}")).await?;
        let last = newest.lines.last().map(|it| it.id);
        let mut all = Vec::new();
        for id in members {
            let (mut older, mut missing) = (last.map(LineId::next).or(newest.older), count);
            while let Some(before) = older.filter(|_| missing > 0) {
                let page = self
                    .page(id, &format!("limit={}&before={before}", missing.min(PAGE_LINES)))
                    .await;
                let page = match page {
                    Err(error) if Failure::has_status(&error, StatusCode::NOT_FOUND) => break,
                    page => page?,
                };
                (older, missing) = (page.older, missing.saturating_sub(page.lines.len()));
                all.extend(page.lines);
            }
        }
        all.sort_by_key(|it| it.id);
        self.last = last.unwrap_or(LineId::MIN);
        self.print(&all).map(|()| newest.resume)
    }

    async fn page(&mut self, id: &PathId, rest: &str) -> Result<Page> {
        let mut page: Page = self.api.get(&self.path(id, rest)).await?;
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
                &self.path(self.id, &format!("follow=true&after={}", self.last)),
                Vec::new(),
            )?;
            match Box::pin(self.api.client.stream(request, SILENCE)).await {
                Ok(body) => {
                    is_lost = false;
                    self.events(body).await?;
                }
                Err(error) if Failure::has_status(&error, StatusCode::NOT_FOUND) => {
                    note(&format!("{} has been destroyed.", self.id));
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
        let mut text = String::new();
        for line in lines {
            text += &match self.flags {
                LogsFlags { format, .. } if format.json => json_line(line)?,
                LogsFlags { no_log_prefix: false, .. } => render(line, self.names.as_mut()),
                LogsFlags { timestamps: false, .. } => visible(&line.text) + "\n",
                _ => format!("{} {}\n", paint(DIM, &line.time), visible(&line.text)),
            };
        }
        print(&text)
    }
}

/// Names the members of a group, in a column as wide as the longest name so far.
struct Names {
    group: PathId,
    width: usize,
}

impl Names {
    fn new(group: &PathId, members: &[PathId]) -> Self {
        let names = Self { group: group.clone(), width: 0 };
        Self { width: members.iter().map(|it| names.short(it).len()).max().unwrap_or(0), ..names }
    }

    fn short<'a>(&self, member: &'a PathId) -> &'a str {
        member
            .as_str()
            .strip_prefix(self.group.as_str())
            .unwrap_or_default()
            .trim_start_matches('/')
    }

    /// With the spaces after it.
    fn of(&mut self, task: &str) -> String {
        let member = TaskId::named(task).and_then(|it| app_of(&instance_of(&it)?.0));
        let name = member.as_ref().map_or("", |it| self.short(it));
        self.width = self.width.max(name.len());
        format!("{name:0$} ", self.width)
    }
}

pub(super) fn missing(Unanswered { host, reason, .. }: &Unanswered) -> String {
    format!("no lines from {host} for now: {reason}")
}

fn render(Line { time, task, stream, text, .. }: &Line, names: Option<&mut Names>) -> String {
    const COLOURS: [AnsiColor; 5] =
        [AnsiColor::Cyan, AnsiColor::Green, AnsiColor::Yellow, AnsiColor::Magenta, AnsiColor::Blue];
    let tag = names.map(|it| it.of(task)).unwrap_or_default() + &task_tag(task);
    let colour = COLOURS[tag.bytes().map(usize::from).sum::<usize>() % COLOURS.len()];
    let stream = paint(if *stream == Stream::Stderr { RED } else { DIM }, stream.name());
    format!(
        "{} {} {stream} {}\n",
        paint(DIM, time),
        paint(colour.on_default(), &tag),
        visible(text)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_of_a_group_has_the_name_of_its_app_or_job_in_one_column() {
        let id = |text| PathId::parse(text).unwrap();
        let mut names = Names::new(&id("/shop"), &[id("/shop/db"), id("/shop/seed")]);
        let tasks = [
            "shop_db.instance-1",
            "shop_seed.job-2",
            "shop_back_new.instance-3",
            "shop_db.instance-1",
        ];
        let shown = tasks.map(|it| names.of(&format!("{it}._app.1")));
        assert_eq!(shown, ["db   ", "seed ", "back/new ", "db       "]);
    }
}
