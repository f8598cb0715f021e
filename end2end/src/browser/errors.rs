//! The errors in a browser's console. Each is a fault, unless the journey has said beforehand that it causes it.

use anyhow::{Result, ensure};

#[derive(Debug, Default)]
pub(super) struct Errors {
    faults: Vec<String>,
    /// Statuses that are no fault, each for the addresses that contain a text.
    allowed: Vec<(u16, String)>,
}

impl Errors {
    pub(super) fn allow(&mut self, status: u16, part: &str) {
        self.allowed.push((status, part.to_owned()));
    }

    pub(super) fn note(&mut self, error: String) {
        let is_allowed = |(address, status): (&str, u16)| {
            self.allowed.iter().any(|(it, part)| *it == status && address.contains(part))
        };
        if !failed_request(&error).is_some_and(is_allowed) {
            self.faults.push(error);
        }
    }

    pub(super) fn take(&mut self) -> Vec<String> {
        std::mem::take(&mut self.faults)
    }

    /// A page recovers from these two by itself, so no step of a journey would notice them.
    pub(super) fn ensure_no_refusal(&self) -> Result<()> {
        let mut requests = self.faults.iter().filter_map(|it| failed_request(it));
        ensure!(
            requests.all(|(_, status)| !matches!(status, 404 | 503)),
            "a page got a 404 or a 503; if the journey causes that, it must say so with `Browser::causes`"
        );
        Ok(())
    }
}

/// The address and the status in Chromium's message about a request.
fn failed_request(error: &str) -> Option<(&str, u16)> {
    let (address, reason) = error.split_once(" - ")?;
    Some((address, reason.split_once("status of ")?.1.get(..3)?.parse().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn error(app: &str, status: u16) -> String {
        format!(
            "http://127.0.22.1:8080/ui/api/v1/app?id={app} - Failed to load resource: the server responded with a status of {status} ()"
        )
    }

    #[test]
    fn a_refusal_is_a_fault_unless_its_status_and_address_were_announced_before_it() {
        let mut errors = Errors::default();
        errors.note(error("notes", 404));
        errors.allow(404, "notes");
        for (app, status) in [("notes", 404), ("notes", 503), ("web", 404)] {
            errors.note(error(app, status));
        }
        assert!(errors.ensure_no_refusal().is_err());
        assert_eq!(errors.take(), [error("notes", 404), error("notes", 503), error("web", 404)]);
    }
}
