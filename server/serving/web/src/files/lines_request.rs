//! The parameters of an agent's `/files/lines`. Marathon's leader writes them, and master and agent check them.

use std::num::NonZeroUsize;

use console_data::escape;
use console_data::search::Needle;
use logs::{Direction, MAX_LINES, MAX_SANDBOXES};
use wire::logs::{LineId, Stream};

use crate::query::Query;

/// A request for the lines of several sandboxes of one agent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LinesRequest {
    pub framework: String,
    /// Each with the id after which its lines are wanted.
    pub executors: Vec<(String, LineId)>,
    pub before: LineId,
    /// `None` for both.
    pub stream: Option<Stream>,
    pub needle: Option<Needle>,
    pub direction: Direction,
    pub limit: usize,
}

impl LinesRequest {
    /// Reads all parameters.
    pub fn parse(query: &Query) -> Result<Self, String> {
        let executor = |text: &str| {
            let parts =
                text.rsplit_once('@').and_then(|(id, after)| Some((id, after.parse().ok()?)));
            let (id, after) = parts.unwrap_or((text, LineId::MIN));
            Ok((folder_name("executor", id)?, after))
        };
        let executors: Vec<_> =
            query.all("executor").map(executor).collect::<Result<_, String>>()?;
        if executors.len() > MAX_SANDBOXES {
            return Err(format!(
                "{} executors are named, but the limit is {MAX_SANDBOXES}",
                executors.len()
            ));
        }
        let is_backward = query.bool("back", false).map_err(|error| error.to_string())?;
        Ok(Self {
            framework: folder_name("framework", query.get("framework").unwrap_or_default())?,
            executors,
            direction: if is_backward { Direction::Backward } else { Direction::Forward },
            ..Self::parse_filters(query)?
        })
    }

    /// Reads `before`, `stream`, `q` and `limit`, which `/ekiden/v1/logs` has too.
    pub fn parse_filters(query: &Query) -> Result<Self, String> {
        let limit = query.parsed("limit", |text| {
            let limit = text.parse().ok().map(NonZeroUsize::get).filter(|it| *it <= MAX_LINES);
            limit.ok_or(format!("a number from 1 to {MAX_LINES}"))
        })?;
        let needle = query.get("q").filter(|text| !text.is_empty()).map(Needle::of).transpose();
        Ok(Self {
            framework: String::new(),
            executors: Vec::new(),
            before: query.parsed("before", str::parse)?.unwrap_or(LineId::MAX),
            stream: query.parsed("stream", str::parse)?,
            needle: needle.map_err(|problem| problem.to_string())?,
            direction: Direction::Forward,
            limit: limit.unwrap_or(200),
        })
    }

    /// Formats the request as a query string without `?`.
    pub fn to_query(&self) -> String {
        let Self { before, limit, .. } = self;
        let executors =
            self.executors.iter().map(|(id, after)| format!("&executor={}@{after}", escape(id)));
        format!(
            "framework={}&before={before}&limit={limit}&back={}&stream={}&q={}{}",
            escape(&self.framework),
            self.direction == Direction::Backward,
            self.stream.map_or("", Stream::name),
            escape(&self.needle.as_ref().map(Needle::text).unwrap_or_default()),
            executors.collect::<String>(),
        )
    }

    /// The paths of the sandboxes, in the order of `executors`.
    pub fn paths(&self) -> impl Iterator<Item = String> {
        let framework = &self.framework;
        self.executors
            .iter()
            .map(move |(id, _)| format!("/frameworks/{framework}/executors/{id}/runs/latest"))
    }

    /// The files that the caller must be allowed to read. `stderr` has the same rules.
    pub fn outputs(&self) -> impl Iterator<Item = String> {
        self.paths().map(|sandbox| format!("{sandbox}/stdout"))
    }
}

fn folder_name(parameter: &str, id: &str) -> Result<String, String> {
    if matches!(id, "" | "." | "..") || id.contains(['/', '\0']) {
        return Err(format!("{parameter} is `{id}`, but must be an id"));
    }
    Ok(id.to_owned())
}
