//! Tells the faults of a page from the errors that a browser also logs for a sound one.

/// Whether this error in the browser's console shows a fault.
pub(super) fn is_fault(error: &str) -> bool {
    !is_unlucky_refresh(error)
}

/// A page refreshes its data by itself, so a request can cross the removal of the page's app, task or volume, or a
/// stall of the leader. The answer is then rightly 404 or 503. Data that never arrives fails the step that waits for it.
fn is_unlucky_refresh(error: &str) -> bool {
    const DATA: &str = "/ui/api/v1/";
    let Some((address, reason)) = error.split_once(" - ") else { return false };
    [DATA, wire::logs::PATH].iter().any(|path| address.contains(path))
        && ["status of 404", "status of 503"].iter().any(|status| reason.contains(status))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_404_or_503_of_a_pages_own_data_is_no_fault() {
        for (path, status, expected) in [
            ("/ui/api/v1/use?period=hour&app=%2Fnotes", 404, false),
            ("/ui/api/v1/app?id=%2Fnotes", 404, false),
            ("/ui/api/v1/use?period=hour", 500, true),
            ("/ui/api/v1/app?id=%2Fnotes", 503, false),
            ("/ekiden/v1/logs?app=%2Fnotes", 503, false),
            ("/ekiden/v1/logs?app=%2Fnotes", 404, false),
            ("/v2/apps/notes", 503, true),
            ("/ui/assets/app.wasm", 404, true),
            ("/v2/apps/notes", 404, true),
        ] {
            let error = format!(
                "http://127.0.22.1:8080{path} - Failed to load resource: the server responded with a status of {status}"
            );
            assert_eq!(is_fault(&error), expected, "{error}");
        }
    }
}
