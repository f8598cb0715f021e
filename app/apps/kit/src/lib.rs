//! What the subjects of the application console share: requests, addresses, words and small views.
#![forbid(unsafe_code)]
#![recursion_limit = "512"]

pub mod announce;
pub mod api;
pub mod app_status;
pub mod change_form;
pub mod definition_text;
pub mod deployer;
pub mod events;
pub mod files;
pub mod fit;
pub mod handover;
pub mod health_bar;
pub mod history;
pub mod i18n;
pub mod images;
pub mod json_editor;
pub mod left_behind;
pub mod pod;
pub mod review;
pub mod state;
pub mod step_bar;
pub mod strategy_form;
pub mod timeline;
pub mod urls;
