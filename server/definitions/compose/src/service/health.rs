//! `healthcheck`.

use serde_json::json;

use super::Reader;
use crate::Result;
use crate::node::Node;

/// A service gets no traffic before it is healthy, so a rare check would keep it dark for long.
const MAX_INTERVAL: u32 = 10;
/// Docker lets a service become healthy however late, so few files give it enough time.
const MIN_GRACE: u32 = 300;

impl Reader<'_, '_> {
    pub(super) fn health(&mut self) -> Result<()> {
        let Some(check) = self.node.at("healthcheck")? else { return Ok(()) };
        let command = match (check.read("disable", Node::switch)?, check.read("test", command)?) {
            (Some(true), _) | (_, Some(None)) => {
                check.pass_over();
                self.parameter("no-healthcheck", "true");
                return Ok(());
            }
            (_, None) => return Ok(()),
            (_, Some(Some(command))) => command,
        };
        let or = |key, read: fn(&Node) -> Result<u32>, default: u32| {
            Ok(check.read(key, read)?.filter(|it| *it > 0).unwrap_or(default))
        };
        let interval = or("interval", Node::seconds, 30)?;
        let patience = interval.saturating_mul(or("retries", Node::count, 3)?);
        self.service.own["healthChecks"] = json!([{
            "protocol": "COMMAND",
            "command": {"value": command},
            "delaySeconds": 1,
            "gracePeriodSeconds": or("start_period", Node::seconds, 0)?.max(MIN_GRACE),
            "intervalSeconds": interval.min(MAX_INTERVAL),
            "timeoutSeconds": or("timeout", Node::seconds, 30)?,
            "maxConsecutiveFailures": patience.div_ceil(interval.min(MAX_INTERVAL)),
        }]);
        Ok(())
    }
}

/// A shell line, or a JSON array for an image that may have no shell. `None` turns the check off.
fn command(test: &Node) -> Result<Option<String>> {
    if let Ok(line) = test.text() {
        return Ok(Some(line.to_owned()));
    }
    match test.words()?.split_first().map(|(form, words)| (form.as_str(), words)) {
        Some(("NONE", _)) => Ok(None),
        Some(("CMD", words @ [_, ..])) => Ok(Some(json!(words).to_string())),
        Some(("CMD-SHELL", [line])) => Ok(Some(line.clone())),
        Some(("CMD-SHELL", words @ [_, ..])) => {
            Ok(Some(json!([&["/bin/sh".to_owned(), "-c".to_owned()], words].concat()).to_string()))
        }
        _ => Err(test.expected("[CMD, curl, -f, localhost]")),
    }
}
