//! Prints what a run writes, each stream to our own of that name.

use std::collections::BTreeMap;

use anyhow::Result;
use model::PathId;
use tokio::time::sleep;
use wire::jobs::Run;
use wire::logs::{LineId, PATH, Page, Partial, Stream};

use super::{find_run, tables};
use crate::apps::Api;
use crate::apps::logs::{PAGE_LINES, missing};
use crate::client::RETRY_PAUSE;
use crate::output::{DIM, note, paint, print, visible, warn};

/// Returns the run as it was last seen.
pub(super) async fn print_run(api: &Api, job: &PathId, mut run: Run, follows: bool) -> Result<Run> {
    let (mut reader, mut said) =
        (Reader { api, job, printed: BTreeMap::new(), warned: None }, None);
    let mut done = 0;
    loop {
        for attempt in run.attempts.iter().filter(move |it| it.number > done) {
            let is_last_read = attempt.ended_ms.is_some() || !follows;
            reader.print_task(&attempt.task, is_last_read).await?;
            if is_last_read {
                done = attempt.number;
            }
        }
        if run.ended_ms.is_some() || !follows {
            return Ok(run);
        }
        if std::mem::replace(&mut said, run.reason.clone()) != run.reason && said.is_some() {
            note(&paint(DIM, &tables::outcome(&run)));
        }
        sleep(RETRY_PAUSE).await;
        run = find_run(&api.job(job).await?, &run.id)?.clone();
    }
}

struct Reader<'a> {
    api: &'a Api,
    job: &'a PathId,
    /// For each task, the newest line that has been printed.
    printed: BTreeMap<String, LineId>,
    warned: Option<String>,
}

impl Reader<'_> {
    async fn print_task(&mut self, task: &str, is_last_read: bool) -> Result<()> {
        let last = self.printed.entry(task.to_owned()).or_insert(LineId::MIN);
        let mut next = Some(*last);
        while let Some(after) = next {
            let page: Page = self
                .api
                .get(&format!(
                    "{PATH}?app={}&task={task}&limit={PAGE_LINES}&after={after}",
                    self.job
                ))
                .await?;
            let warning = page.unanswered.first().map(missing);
            if std::mem::replace(&mut self.warned, warning) != self.warned {
                self.warned.iter().for_each(|it| warn(it));
            }
            // An unfinished line gets a later id when it grows. Until then it holds back the others, so that it is not lost.
            for line in &page.lines {
                if !is_last_read && line.partial == Some(Partial::Unfinished) {
                    return Ok(());
                }
                *last = line.id;
                match line.stream {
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
