//! Tests the ZooKeeper service on port 2181: clients cannot tell Ekiden from Apache ZooKeeper, and cannot harm Mesos or
//! Marathon.

mod bad_packets;
mod ensembles;
mod four_letter_words;
mod notation;
mod platform;
mod programs;
mod protocol;
mod raw_client;
mod rust_clients;
mod transcript;

/// A setting that makes `super:admin` the superuser's credentials.
const SUPERUSER: &str =
    "DigestAuthenticationProvider.superDigest=super:xQJmxLMiHGwaqBvst5y6rkB6HQs=";
