//! `healthcheck`, and the `HEALTHCHECK` of the image.

use model::lifetime::ImageCheck;
use serde_json::json;

use super::Reader;
use crate::Result;
use crate::image::{CHECK_LABEL, recorded_check};
use crate::node::Node;

/// For so many seconds, a service that has been healthy may be unhealthy before it is replaced.
const TOLERATED: u32 = 120;

impl Reader<'_, '_> {
    /// As under Docker, each value that the file leaves open is the image's, or else the default.
    pub(super) fn health(&mut self) -> Result<()> {
        let (image, node) = (self.image_check(), self.node);
        let is_disabled = node.read("healthcheck.disable", Node::switch)? == Some(true);
        let test = node.at("healthcheck.test")?;
        let own =
            test.filter(|it| !it.words().is_ok_and(|it| it.is_empty())).map(command).transpose()?;
        if is_disabled || own.is_some() {
            // The engine would run the image's check beside ours, and Traefik goes by that.
            self.parameter("no-healthcheck", "true");
        }
        let inherited = || image.test.as_deref().and_then(line).flatten();
        let Some(command) = own.clone().unwrap_or_else(inherited).filter(|_| !is_disabled) else {
            node.at("healthcheck")?
                .filter(|_| is_disabled || own.is_some())
                .into_iter()
                .for_each(Node::pass_over);
            return Ok(());
        };
        let time = |key: &str, nanoseconds: u64, default: u32| -> Result<u32> {
            let of_image = u32::try_from(nanoseconds.div_ceil(1_000_000_000)).ok();
            let given = node.read(key, Node::seconds)?;
            Ok(given.into_iter().chain(of_image).find(|it| *it > 0).unwrap_or(default))
        };
        let interval = time("healthcheck.interval", image.interval, 30)?;
        let given = node.read("healthcheck.retries", Node::count)?;
        let retries = given.into_iter().chain([image.retries]).find(|it| *it > 0).unwrap_or(3);
        // The first probes come more quickly than Docker's, so the time that its retries take stands in for their number.
        let grace = time("healthcheck.start_period", image.start_period, 0)?
            .saturating_add(interval.saturating_mul(retries));
        let most = i32::MAX.unsigned_abs();
        self.service.own["healthChecks"] = json!([{
            "protocol": "COMMAND",
            "command": {"value": command},
            "delaySeconds": 0,
            "gracePeriodSeconds": grace.min(most),
            "intervalSeconds": interval,
            "timeoutSeconds": time("healthcheck.timeout", image.timeout, 30)?,
            "maxConsecutiveFailures": retries.saturating_add(TOLERATED.div_ceil(interval)).min(most),
        }]);
        let start_interval = time("healthcheck.start_interval", image.start_interval, 5)?;
        self.service.task["service"]["lifetime"]["patientCheck"] =
            json!({"retries": retries, "startIntervalSeconds": start_interval});
        Ok(())
    }

    /// Records it for later deploys. An image that nobody has seen is taken to have that of its predecessor.
    fn image_check(&mut self) -> ImageCheck {
        let seen = self.cx.input.images.get(&self.service.id).and_then(|it| it.check.clone());
        let check = seen.or_else(|| recorded_check(self.deployed()?)).unwrap_or_default();
        if check != ImageCheck::default() {
            self.service.own["labels"][CHECK_LABEL] = json!(check).to_string().into();
        }
        check
    }
}

/// A shell line, or a JSON array for an image that may have no shell. `None` turns the check off.
fn command(test: &Node) -> Result<Option<String>> {
    if let Ok(line) = test.text() {
        return Ok(Some(line.to_owned()));
    }
    line(&test.words()?).ok_or_else(|| test.expected("[CMD, curl, -f, localhost]"))
}

/// The same for a test as a list; `None` if that is malformed.
fn line(test: &[String]) -> Option<Option<String>> {
    let (form, words) = test.split_first()?;
    match (form.as_str(), words) {
        ("NONE", _) => Some(None),
        ("CMD", [_, ..]) => Some(Some(json!(words).to_string())),
        ("CMD-SHELL", [line]) => Some(Some(line.clone())),
        ("CMD-SHELL", [_, ..]) => Some(Some(
            json!([&["/bin/sh".to_owned(), "-c".to_owned()], words].concat()).to_string(),
        )),
        _ => None,
    }
}
