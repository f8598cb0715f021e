//! Ekiden as a contestant, in any version that has several masters.

use std::path::PathBuf;

use anyhow::Result;
use end2end::cluster::Cluster;
use end2end::ensemble::leaders_at;
use serde_json::json;

use super::{Leaders, Platform};

pub(super) struct Ekiden(Cluster);

impl Ekiden {
    pub(super) async fn start(program: PathBuf) -> Result<Self> {
        let mut cluster = Cluster::prepare(1, &["--containerizers=mesos"])?;
        cluster.set_masters(3);
        cluster.start_from(program);
        cluster.run().await?;
        Ok(Self(cluster))
    }
}

impl Platform for Ekiden {
    const APPS: &str = "/v2/apps";

    fn definition(name: &str, command: &str, instances: usize) -> String {
        json!({"id": name, "cmd": command, "cpus": 0.001, "mem": 16, "instances": instances})
            .to_string()
    }

    fn address(&self, master: usize) -> String {
        format!("{}:8080", self.0.network().address([1, 2, 3][master]))
    }

    fn pids(&self) -> Result<Vec<u32>> {
        ["master-1", "master-2", "master-3", "agent-1"].iter().map(|it| self.0.pid_of(it)).collect()
    }

    async fn leaders(&self) -> Result<Leaders> {
        let leaders = leaders_at(&format!("{}:5050", self.0.network().address(1))).await?;
        Ok(Leaders { raft: leaders.raft - 1, api: leaders.marathon - 1 })
    }
}
