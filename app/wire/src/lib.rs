//! The JSON of the public APIs. This crate contains no logic beyond encoding and decoding.
//!
//! * [`mesos::v0`]: the JSON of the original endpoints of master and agent.
//! * [`marathon`]: the JSON of Marathon's API.
//! * [`changes`], [`progress`], [`strategy`]: the JSON of our additions to that API.
//! * [`directory`]: the JSON that the master streams to name servers.
//! * [`history`]: the JSON of the history API on both ports.
//! * [`logs`]: the JSON of an app's log lines.
//! * [`accounts`]: the roles of users.
//! * [`members`]: the JSON about the masters of a cluster.
//! * [`machines`]: the JSON with which machines join and leave.
//! * [`routes`]: the JSON that load balancers exchange with Marathon.
//! * [`certificates`]: the JSON about the certificates of virtual hosts.
//! * [`secrets`]: the JSON about stored secrets.
//! * [`scaling`]: the JSON about apps that scale themselves.
//! * [`projects`]: the JSON of a group that changes as one with its jobs and secrets.
//! * [`jobs`]: the JSON about jobs and their runs.
//! * [`status`]: the routes with which the command line follows apps.
//! * [`json_text`]: explanations for invalid JSON.
//!
//! Domain types are defined elsewhere and never serialize themselves for a public API.
#![forbid(unsafe_code)]

pub mod accounts;
pub mod alerts;
pub mod attention;
pub mod audit;
pub mod certificates;
pub mod changes;
pub mod compose;
pub mod consumers;
pub mod content;
pub mod directory;
pub mod domains;
pub mod hidden;
pub mod history;
pub mod jobs;
pub mod json_text;
pub mod lean;
pub mod logs;
pub mod machines;
pub mod marathon;
pub mod members;
pub mod mesos;
pub mod network;
pub mod offsite;
pub mod progress;
pub mod projects;
pub mod routes;
pub mod scaling;
pub mod secrets;
pub mod sessions;
pub mod status;
pub mod strategy;
pub mod tagged;
pub mod terminal;
pub mod variables;
pub mod volumes;
