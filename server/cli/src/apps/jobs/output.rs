//! Prints what a run writes, each stream to our own of that name: as harmless lines on a terminal, and else as it is.

use std::collections::BTreeMap;
use std::io::{IsTerminal as _, stderr, stdout};

use anyhow::{Result, anyhow};
use model::PathId;
use tokio::time::sleep;
use wire::jobs::Run;
use wire::logs::{LineId, PATH, Page, Partial, Stream};

use super::{find_run, tables};
use crate::apps::Api;
use crate::apps::bytes::Copier;
use crate::apps::logs::{PAGE_LINES, missing};
use crate::client::RETRY_PAUSE;
use crate::output::{DIM, note, paint, print, visible, warn};

/// Returns the run as it was last seen, and whether standard output has got every byte of its last attempt.
pub(super) async fn print_run(
    api: &Api,
    job: &PathId,
    mut run: Run,
    follows: bool,
) -> Result<(Run, Result<()>)> {
    // A file must get the output of one attempt, and which is the last is known only at the end.
    let retries = api.find_job(job).await?.and_then(|it| it.definition?.retries);
    let holds = run.attempts.len() > 1 || (follows && retries.is_some_and(|it| it != 0));
    let (mut reader, mut said, mut done, mut flaw) = (Reader::new(api, job, holds), None, 0, None);
    let mut has_written = false;
    loop {
        for attempt in run.attempts.iter().filter(move |it| it.number > done) {
            if has_written {
                let mixed = anyhow!(
                    "attempt {} has begun, but the output of a failed one is written already; `ekiden job logs {job}` prints the last",
                    attempt.number
                );
                return Ok((run, Err(mixed)));
            }
            let is_last_read = attempt.ended_ms.is_some() || !follows;
            reader.print_task(&attempt.task, is_last_read).await?;
            if is_last_read {
                let data = std::mem::replace(&mut reader, Reader::new(api, job, holds))
                    .copiers
                    .remove(&Stream::Stdout);
                (has_written, flaw) = data.map_or((false, None), |it| (it.offset > 0, it.flaw));
                done = attempt.number;
            }
        }
        if run.ended_ms.is_some() || !follows {
            if let Some(last) = run.attempts.last().filter(|_| holds && !stdout().is_terminal()) {
                let mut copier = Copier::new(Stream::Stdout);
                Box::pin(copier.advance(api, &last.task, true)).await?;
                flaw = copier.flaw;
            }
            let problem =
                flaw.map(|it| anyhow!("the output of run #{} may be incomplete: {it}", run.number));
            return Ok((run, problem.map_or(Ok(()), Err)));
        }
        if std::mem::replace(&mut said, run.reason.clone()) != run.reason && said.is_some() {
            note(&paint(DIM, &tables::outcome(&run)));
        }
        sleep(RETRY_PAUSE).await;
        run = find_run(&api.job(job).await?, &run.id)?.clone();
    }
}

/// Reads one task.
struct Reader<'a> {
    api: &'a Api,
    job: &'a PathId,
    /// For each stream that goes to a terminal, the place up to which its lines have been printed.
    printed: BTreeMap<Stream, LineId>,
    /// For the others.
    copiers: BTreeMap<Stream, Copier>,
    warned: Option<String>,
}

impl<'a> Reader<'a> {
    /// With `holds_data`, it leaves standard output out unless that is a terminal.
    fn new(api: &'a Api, job: &'a PathId, holds_data: bool) -> Self {
        let (mut printed, mut copiers) = (BTreeMap::new(), BTreeMap::new());
        for (stream, is_terminal) in
            Stream::BOTH.into_iter().zip([stdout().is_terminal(), stderr().is_terminal()])
        {
            if is_terminal {
                printed.insert(stream, LineId::MIN);
            } else if !(holds_data && stream == Stream::Stdout) {
                copiers.insert(stream, Copier::new(stream));
            }
        }
        Self { api, job, printed, copiers, warned: None }
    }

    async fn print_task(&mut self, task: &str, is_last_read: bool) -> Result<()> {
        for copier in self.copiers.values_mut() {
            Box::pin(copier.advance(self.api, task, is_last_read)).await?;
        }
        // Both are read together while they are at the same place, which keeps the order of their lines.
        let places = Vec::from_iter(self.printed.clone());
        for together in places.chunk_by(|one, other| one.1 == other.1) {
            self.print_lines(task, together.iter().map(|it| it.0).collect(), is_last_read).await?;
        }
        Ok(())
    }

    async fn print_lines(
        &mut self,
        task: &str,
        mut streams: Vec<Stream>,
        is_last_read: bool,
    ) -> Result<()> {
        let only =
            if let [one] = streams[..] { format!("&stream={}", one.name()) } else { String::new() };
        let mut next = Some(self.printed[&streams[0]]);
        while let Some(after) = next {
            let path = format!(
                "{PATH}?app={}&task={task}&limit={PAGE_LINES}&after={after}{only}",
                self.job
            );
            let page: Page = self.api.get(&path).await?;
            let warning = page.unanswered.first().map(missing);
            if std::mem::replace(&mut self.warned, warning) != self.warned {
                self.warned.iter().for_each(|it| warn(it));
            }
            for line in &page.lines {
                // An unfinished line gets a later id when it grows. Its stream waits before it, so that it is not lost.
                if !is_last_read && line.partial == Some(Partial::Unfinished) {
                    streams.retain(|it| *it != line.stream);
                }
                self.printed.extend(streams.iter().map(|it| (*it, line.id)));
                match line.stream {
                    held if !streams.contains(&held) => {}
                    Stream::Stdout if line.partial == Some(Partial::Split) => {
                        print(&visible(&line.text))?
                    }
                    Stream::Stdout => print(&(visible(&line.text) + "\n"))?,
                    Stream::Stderr => note(&visible(&line.text)),
                }
            }
            next = page.newer;
        }
        Ok(())
    }
}
