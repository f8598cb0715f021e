//! Finds the services and certificates that HAProxy would refuse, and takes them out of a plan with a warning.
//!
//! HAProxy refuses a whole configuration if any part is wrong, and asking it is slow. So files are looked at first, and
//! a verdict is kept until the labels or the files change.

use std::collections::BTreeMap;
use std::io::Read as _;
use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};
use std::{fs, io, mem};

use anyhow::{Result, bail};
use wire::routes::{App, Port, Routes, Target};

use super::certificates::Served;
use super::haproxy::{Haproxy, Refused};
use super::plan::{Plan, Service, Settings};

const MAX_FILE_BYTES: u64 = 1 << 20;

/// For each file of a service, what changes when it is written, replaced or given other permissions.
type Stamps = Vec<Option<(u64, i64, i64)>>;

#[derive(Debug)]
struct Verdict {
    service: Service,
    stamps: Stamps,
    /// Why the service is not served.
    problem: Option<String>,
}

#[derive(Debug, Default)]
pub(super) struct Refusals {
    /// By backend, for the services that have files or were refused.
    services: BTreeMap<String, Verdict>,
    certificates: BTreeMap<PathBuf, String>,
}

impl Refusals {
    /// Forgets the verdicts on raw labels, which can name files and hosts that we do not watch.
    pub(super) fn refresh(&mut self) {
        self.services.retain(|_, verdict| {
            verdict.service.options.raw.is_empty()
                && verdict.service.options.server_options.is_empty()
        });
    }

    /// Looks at the files that are new or have changed, and forgets the verdicts that no longer apply.
    pub(super) async fn review(&mut self, plan: &Plan) -> Result<()> {
        self.certificates.retain(|file, _| plan.certificates.iter().any(|it| it.file == *file));
        let mut known = mem::take(&mut self.services);
        let concerned = plan
            .services
            .iter()
            .filter(|it| !it.options.certificates.is_empty() || known.contains_key(&it.backend));
        let concerned: Vec<_> = concerned.cloned().collect();
        if concerned.is_empty() {
            return Ok(());
        }
        let review = move |service: Service| {
            let files = &service.options.certificates;
            let stamp =
                |file| fs::metadata(file).ok().map(|it| (it.ino(), it.ctime(), it.ctime_nsec()));
            let stamps: Stamps = files.iter().map(stamp).collect();
            let earlier = known
                .remove(&service.backend)
                .filter(|it| it.service.options == service.options && it.stamps == stamps);
            let problem = earlier
                .map_or_else(|| files.iter().find_map(|file| problem_of(file)), |it| it.problem);
            (service.backend.clone(), Verdict { service, stamps, problem })
        };
        self.services =
            tokio::task::spawn_blocking(move || concerned.into_iter().map(review).collect())
                .await?;
        Ok(())
    }

    /// Removes what is known to be refused.
    pub(super) fn remove_from(&self, plan: &mut Plan) {
        for service in mem::take(&mut plan.services) {
            match self.services.get(&service.backend).and_then(|verdict| verdict.problem.as_ref()) {
                Some(problem) => {
                    plan.warn(
                        &service.app,
                        format!("{} is not served: {problem}", service.backend),
                    );
                    plan.refused.insert(service.backend);
                }
                None => plan.services.push(service),
            }
        }
        for served in mem::take(&mut plan.certificates) {
            match self.certificates.get(&served.file) {
                Some(reason) => plan.warn(
                    "https",
                    format!("HAProxy refuses the certificate {}: {reason}", served.file.display()),
                ),
                None => plan.certificates.push(served),
            }
        }
    }

    /// Bisects the plan to find the services and certificates that HAProxy refuses.
    pub(super) async fn find(
        &mut self,
        haproxy: &Haproxy,
        settings: &Settings,
        plan: &Plan,
    ) -> Result<()> {
        if haproxy.rejection_reason(settings, plan).await?.is_none() {
            return Ok(());
        }
        if let Some(reason) = haproxy.rejection_reason(settings, &sample(settings)).await? {
            bail!(Refused(format!(
                "HAProxy refuses even the configuration of plain apps; version 2.6 or later is needed: {reason}"
            )));
        }
        let mut parts: Vec<(&[Service], &[Served])> =
            vec![(&plan.services, &[]), (&[], &plan.certificates)];
        while let Some((services, certificates)) = parts.pop() {
            let servers = services.iter().filter_map(|it| plan.servers.get_key_value(&it.backend));
            let part = Plan {
                services: services.to_vec(),
                certificates: certificates.to_vec(),
                servers: servers
                    .map(|(backend, servers)| (backend.clone(), servers.clone()))
                    .collect(),
                ..Plan::default()
            };
            let Some(reason) = haproxy.rejection_reason(settings, &part).await? else { continue };
            match (services, certificates) {
                ([], []) => {
                    bail!(Refused(format!("HAProxy cannot check configurations: {reason}")))
                }
                ([service], _) => {
                    let new =
                        || Verdict { service: service.clone(), stamps: Vec::new(), problem: None };
                    let verdict = self.services.entry(service.backend.clone()).or_insert_with(new);
                    verdict.problem = Some(format!("HAProxy refuses its labels: {reason}"));
                }
                (_, [served]) => drop(self.certificates.insert(served.file.clone(), reason)),
                _ => {
                    let services = services.split_at(services.len() / 2);
                    let certificates = certificates.split_at(certificates.len() / 2);
                    parts.extend([(services.0, certificates.0), (services.1, certificates.1)]);
                }
            }
        }
        Ok(())
    }
}

/// A plan with an HTTP app and a TCP app. If HAProxy refuses it, the fault is not that of a label.
fn sample(settings: &Settings) -> Plan {
    let app = |service_port, check: &str| {
        let target = Target {
            task: "task".to_owned(),
            host: String::new(),
            port: 1,
            weight: 1,
            inside: None,
            alias: None,
        };
        let port = Port {
            service_port,
            is_tcp: true,
            health_check: Some(check.to_owned()),
            targets: vec![target],
            ..Port::default()
        };
        App { id: "/sample".to_owned(), ports: vec![port], ..App::default() }
    };
    let routes = Routes { apps: vec![app(1, "HTTP"), app(2, "TCP")], ..Routes::default() };
    let hosts = BTreeMap::from([(String::new(), [127, 0, 0, 1].into())]);
    Plan::new(&Settings { groups: vec!["*".to_owned()], ..settings.clone() }, &routes, &hosts)
}

/// Why HAProxy could not use a file as a certificate. It would block for ever on a pipe or a device.
fn problem_of(file: &str) -> Option<String> {
    let look = || {
        let kind = fs::metadata(file)?.file_type();
        if !kind.is_file() {
            return Ok((!kind.is_dir()).then(|| "must be a regular file or a folder".to_owned()));
        }
        let mut bytes = Vec::new();
        fs::File::open(file)?.take(MAX_FILE_BYTES).read_to_end(&mut bytes)?;
        let text = String::from_utf8_lossy(&bytes);
        let has_key =
            text.contains("PRIVATE KEY-----") || Path::new(&format!("{file}.key")).exists();
        let is_complete = has_key && text.contains("CERTIFICATE-----");
        io::Result::Ok(
            (!is_complete).then(|| "must hold a certificate and its key as PEM".to_owned()),
        )
    };
    let problem = look().unwrap_or_else(|error| Some(format!("cannot be read: {error}")))?;
    Some(format!("its certificate {file} {problem}"))
}
