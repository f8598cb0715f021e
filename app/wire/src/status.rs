//! The public routes with which the command line follows apps and tries out changes.

/// `GET` returns a page of apps, with the totals and the masters.
pub const APPS_PATH: &str = "/ekiden/v1/status/apps";
/// `GET` with `id=ID` returns an app with its instances and versions.
pub const APP_PATH: &str = "/ekiden/v1/status/app";
/// `GET` returns a page of jobs, or with `job=ID` that one with its runs. Passwords are hidden from viewers.
pub const JOBS_PATH: &str = "/ekiden/v1/status/jobs";
/// `POST` of a definition or an update returns what would be stored. It changes nothing.
pub const REVIEW_PATH: &str = "/ekiden/v1/review";
/// `POST` of the same returns where its instances would go. It changes nothing.
pub const FIT_PATH: &str = "/ekiden/v1/fit";
/// `GET` of `/TASK/download/FILE` below this redirects to a file of the task's sandbox.
pub const TASKS_PATH: &str = "/ekiden/v1/tasks";
