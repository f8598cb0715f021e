//! The names of the forms below `/ui/do`. Each has the job's id as its `subject`, which is empty for a new one.

pub const FORMS: [&str; 6] = [SAVE, RUN, STOP, PAUSE, RESUME, REMOVE];
pub const SAVE: &str = editor_pages::SAVE_JOB;
pub const RUN: &str = "run-job";
pub const STOP: &str = "stop-job";
pub const PAUSE: &str = "pause-job";
pub const RESUME: &str = "resume-job";
pub const REMOVE: &str = "remove-job";
