//! `ekiden domain status` and `ekiden domain logs`.

use std::time::Duration;

use anyhow::{Context as _, Result};
use console_data::ListQuery;
use console_data::domains::{DomainRow, Domains, DomainsQuery};
use model::PathId;
use wire::domains::requests::Request;
use wording::Lang::En;
use wording::{domains as say, format};

use super::{Api, check, list, unknown};
use crate::apps::tables::plain;
use crate::flags::Format;
use crate::output::{PLAIN, RED, json_line, note, print, visible};
use crate::table::styled;

/// Balancers report less often than this.
const POLL: Duration = Duration::from_secs(1);

pub(super) async fn status(api: &Api, subject: &str, format: Format) -> Result<()> {
    let mut rows = if subject.starts_with('/') {
        list(api, &PathId::parse(subject)?).await?
    } else {
        vec![check(api, subject).await?]
    };
    rows.retain(|it| it.alias_of.is_none() || !subject.starts_with('/'));
    print(&format.show(&rows[..], table)?)
}

fn table(rows: &[DomainRow]) -> String {
    let row = |it: &DomainRow| {
        let (requests, errors) = it.answers.map_or((0, 0), |it| (it.requests, it.errors));
        let time = |ms: Option<u32>| plain(ms.map(|it| format!("<= {it} ms")).unwrap_or_default());
        let problem = say::obstacle(En, &it.checks).or(it
            .settings
            .maintenance
            .as_ref()
            .map(|_| "In maintenance".to_owned()));
        [
            plain(&it.name),
            plain(&it.app),
            plain(requests.to_string()),
            (if errors > 0 { RED } else { PLAIN }, errors.to_string()),
            time(it.answers.map(|it| it.median_ms)),
            time(it.answers.map(|it| it.p95_ms)),
            (RED, problem.unwrap_or_default()),
        ]
    };
    styled(
        ["DOMAIN", "APP", "REQUESTS", "ERRORS", "MEDIAN", "95 %", "PROBLEM"],
        rows.iter().map(row),
    )
}

pub(super) async fn logs(api: &Api, domain: &str, follows: bool, format: Format) -> Result<()> {
    let list = ListQuery { size: 1, ..ListQuery::default() };
    let mut query =
        DomainsQuery { list, domain: domain.to_owned(), requests: Some(0), ..Default::default() };
    loop {
        let Domains { chosen, requests, .. } = api.get(&query.path()).await?;
        chosen.with_context(|| unknown(domain))?;
        for request in &requests {
            print(&if format.json { json_line(request)? } else { line(request) })?;
        }
        if !follows {
            if requests.is_empty() {
                note(&format!(
                    "The balancers have reported no request to {domain} to the present leader."
                ));
            }
            return Ok(());
        }
        query.requests = requests.last().map(|it| it.number).or(query.requests);
        tokio::time::sleep(POLL).await;
    }
}

fn line(Request { at_ms, method, path, status, took_ms, client, task, .. }: &Request) -> String {
    let status = if *status == 0 { "-".to_owned() } else { status.to_string() };
    let task = task.as_deref().map_or_else(|| "-".to_owned(), format::task_tag);
    visible(&format!(
        "{} {client} {status} {took_ms}ms {task} {method} {path}",
        format::iso(*at_ms)
    )) + "\n"
}
