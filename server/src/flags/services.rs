//! `--services`: which of the three daemons a master node runs.

use super::value::FlagValue;

/// The services that run beside the Mesos master.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Services {
    zookeeper: bool,
    marathon: bool,
}

impl Services {
    /// Whether ZooKeeper's client port is served.
    pub(crate) fn has_zookeeper(self) -> bool {
        self.zookeeper
    }

    pub(crate) fn has_marathon(self) -> bool {
        self.marathon
    }
}

impl FlagValue for Services {
    fn parse(text: &str) -> Result<Self, String> {
        let names: Vec<_> =
            text.split(',').map(str::trim).filter(|name| !name.is_empty()).collect();
        if let Some(other) =
            names.iter().find(|name| !matches!(**name, "zookeeper" | "mesos" | "marathon"))
        {
            return Err(format!(
                "expected `zookeeper`, `mesos` or `marathon`, but found `{other}`"
            ));
        }
        if !names.contains(&"mesos") {
            return Err(
                "`mesos` cannot be left out; for Marathon alone, run `ekiden marathon`".to_owned()
            );
        }
        Ok(Self { zookeeper: names.contains(&"zookeeper"), marathon: names.contains(&"marathon") })
    }

    fn shown(&self) -> String {
        let zookeeper = if self.has_zookeeper() { "zookeeper," } else { "" };
        let marathon = if self.has_marathon() { ",marathon" } else { "" };
        format!("{zookeeper}mesos{marathon}")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_service_but_mesos_can_be_left_out() {
        assert_eq!(Services::parse("mesos, zookeeper").unwrap().shown(), "zookeeper,mesos");
        assert_eq!(Services::parse("marathon,mesos").unwrap().shown(), "mesos,marathon");
        assert!(Services::parse("marathon").unwrap_err().contains("`ekiden marathon`"));
        assert!(Services::parse("mesos,chronos").unwrap_err().contains("found `chronos`"));
    }
}
