//! What the agent tells the master about its machine: resources, address and boot id.

use std::path::Path;

use model::v1::{attributes_to_v1, resources_to_v1};
use model::{Ranges, Resources, Scalar};
use proto::link::AgentDescription;
use proto::mesos::v1::{self, agent_info};
use web::build_info::MESOS_VERSION;

use super::config::{AgentConfig, Engine};

/// The ports to offer if none are given.
const PORTS: (u64, u64) = (31_000, 32_000);

const MIB: u64 = 1 << 20;

/// Why the machine's resources could not be detected.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    #[error("could not determine the amount of memory: {0}")]
    Memory(#[from] sysinfo::Error),
    #[error("could not determine the size of the file system of `{path}`")]
    FileSystem {
        path: String,
        #[source]
        source: std::io::Error,
    },
    #[error("--resources has {0} `gpus`, but only whole GPUs can be offered")]
    PartOfGpu(Scalar),
    #[error(
        "--resources has {offered} `gpus`, but --nvidia_gpu_devices lists {listed}; make the numbers equal"
    )]
    Gpus { offered: usize, listed: usize },
}

/// The numbers of the GPUs to offer: those `listed`, or else the first as many as are specified, or else all that have a
/// file in `devices`. The numbers are those of `nvidia-smi`, which counts from 0 whatever the files are called.
pub(crate) fn gpus(
    specified: &Resources,
    listed: Option<&[u32]>,
    devices: &Path,
) -> Result<Vec<u32>, Error> {
    let thousandths = specified.gpus().thousandths();
    let offered = usize::try_from(thousandths / 1_000).ok().filter(|_| thousandths % 1_000 == 0);
    let offered = offered.ok_or(Error::PartOfGpu(specified.gpus()))?;
    let is_gpu = |entry: &std::fs::DirEntry| {
        let name = entry.file_name();
        name.to_str()
            .and_then(|it| it.strip_prefix("nvidia"))
            .is_some_and(|it| it.parse::<u32>().is_ok())
    };
    let count = match listed {
        Some(listed) if offered == 0 || offered == listed.len() => return Ok(listed.to_vec()),
        Some(listed) => return Err(Error::Gpus { offered, listed: listed.len() }),
        None if offered > 0 => offered,
        None => std::fs::read_dir(devices).into_iter().flatten().flatten().filter(is_gpu).count(),
    };
    Ok((0..).take(count).collect())
}

/// The resources to offer: those that the operator specified, plus auto-detected values for the rest.
///
/// Compat: as in Mesos, some resources are left for the operating system: 1 GB of memory and 5 GB of disk. If the
/// machine has less than 2 GB of memory or 10 GB of disk, half of that resource is left instead.
pub(crate) fn resources(
    specified: &Resources,
    gpus: &[u32],
    work_dir: &Path,
) -> Result<Resources, Error> {
    let mut all = specified.clone();
    if !specified.has("cpus") {
        let cpus = std::thread::available_parallelism()
            .map_or(1, |cpus| u32::try_from(cpus.get()).unwrap_or(1));
        all = all.with_scalar("cpus", Scalar::from_units(cpus));
    }
    if !specified.has("mem") {
        let mut system = sysinfo::System::new()?;
        system.refresh_memory();
        all = all.with_scalar("mem", mebibytes(minus_reserve(system.total_memory() / MIB, 1_024)));
    }
    if !specified.filter(|kind| kind.source().is_none()).has("disk") {
        let space = rustix::fs::statvfs(work_dir).map_err(|source| Error::FileSystem {
            path: work_dir.display().to_string(),
            source: source.into(),
        })?;
        all = all.with_scalar(
            "disk",
            mebibytes(minus_reserve(space.f_blocks * space.f_frsize / MIB, 5_120)),
        );
    }
    if !specified.has("gpus") {
        all = all.with_scalar("gpus", Scalar::from_units(u32::try_from(gpus.len()).unwrap_or(0)));
    }
    if !specified.has("ports") {
        all = all.with_ports(Ranges::from_pairs([PORTS]));
    }
    Ok(all)
}

/// `total` minus the system's `reserve`, but at least half of `total`.
fn minus_reserve(total: u64, reserve: u64) -> u64 {
    if total < 2 * reserve { total / 2 } else { total - reserve }
}

fn mebibytes(amount: u64) -> Scalar {
    Scalar::from_units(u32::try_from(amount).unwrap_or(u32::MAX))
}

/// In a work directory, what tells the boots of a simulated machine apart. They all have the host's boot id.
const SIMULATED_BOOT: &str = "meta/simulated-boot";

/// Identifies this boot of the machine. Containers do not survive a reboot.
fn boot_id(work_dir: &Path) -> Option<String> {
    let text = std::fs::read_to_string("/proc/sys/kernel/random/boot_id").ok()?;
    let simulated = std::fs::read_to_string(work_dir.join(SIMULATED_BOOT)).unwrap_or_default();
    Some(text.trim().to_owned() + &simulated)
}

/// Has the next agent in `work_dir` find that its machine has rebooted.
///
/// # Errors
/// If an agent has used the folder, and it cannot be written to.
pub fn simulate_reboot(work_dir: &Path) -> std::io::Result<()> {
    match std::fs::write(work_dir.join(SIMULATED_BOOT), format!("+{}", uuid::Uuid::new_v4())) {
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => Ok(()),
        written => written,
    }
}

/// The description that the agent sends to the master.
pub(crate) fn description(config: &AgentConfig, resources: &Resources) -> AgentDescription {
    let capability = |capability: agent_info::capability::Type| agent_info::Capability {
        r#type: Some(capability as i32),
    };
    AgentDescription {
        info: v1::AgentInfo {
            hostname: config.hostname.clone(),
            port: Some(config.port.into()),
            resources: resources_to_v1(resources, None),
            attributes: attributes_to_v1(&config.attributes),
            domain: config.domain.clone(),
            ..v1::AgentInfo::default()
        },
        address: v1::Address {
            hostname: Some(config.hostname.clone()),
            ip: Some(config.advertised_ip.to_string()),
            port: config.port.into(),
        },
        version: MESOS_VERSION.to_owned(),
        release: Some(model::release::VERSION.to_owned()),
        // For masters of 0.32.0, which lead while the agents on the other masters' machines are upgraded.
        runs_executors: Some(true),
        runs_task_groups: Some(true),
        joins_network: Some(true),
        shares_volumes: Some(true),
        keeps_content: Some(true),
        runs_services: Some(true),
        lacks_docker: Some(config.engine == Engine::None),
        lacks_commands: Some(!config.runs_commands()),
        capabilities: vec![
            capability(agent_info::capability::Type::MultiRole),
            capability(agent_info::capability::Type::HierarchicalRole),
            capability(agent_info::capability::Type::ReservationRefinement),
            capability(agent_info::capability::Type::ResizeVolume),
            capability(agent_info::capability::Type::AgentOperationFeedback),
            capability(agent_info::capability::Type::AgentDraining),
            capability(agent_info::capability::Type::TaskResourceLimits),
        ],
        boot_id: boot_id(&config.work_dir),
        incarnation: Some(uuid::Uuid::new_v4().to_string()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_simulated_reboot_changes_the_boot_id_of_a_work_directory() {
        let folder = tempfile::tempdir().unwrap();
        let (work_dir, mut seen) = (folder.path(), Vec::new());
        std::fs::create_dir(work_dir.join("meta")).unwrap();
        for _ in 0..3 {
            assert!(!seen.contains(&boot_id(work_dir)));
            seen.push(boot_id(work_dir));
            assert_eq!(seen.last(), Some(&boot_id(work_dir)));
            simulate_reboot(work_dir).unwrap();
        }
    }

    #[test]
    fn gpus_are_listed_counted_or_found() {
        let devices = tempfile::TempDir::new().unwrap();
        for name in ["nvidia0", "nvidia3", "nvidiactl", "nvidia-uvm"] {
            std::fs::write(devices.path().join(name), "").unwrap();
        }
        let gpus = |text, listed| gpus(&Resources::parse(text).unwrap(), listed, devices.path());
        assert_eq!(gpus("", None).unwrap(), [0, 1]);
        assert_eq!(gpus("gpus:1", None).unwrap(), [0]);
        assert_eq!(gpus("gpus:1", Some(&[4])).unwrap(), [4]);
        assert!(gpus("gpus:2", Some(&[4])).is_err() && gpus("gpus:0.5", None).is_err());
        let offered = resources(&Resources::new(), &[0, 1], Path::new("/")).unwrap();
        assert_eq!(offered.gpus(), Scalar::from_units(2));
    }

    #[test]
    fn specified_resources_are_offered_and_the_rest_are_detected() {
        let specified = Resources::parse("cpus:3;ports:[4000-4001]").unwrap();
        let all = resources(&specified, &[], Path::new("/")).unwrap();
        assert_eq!(all.cpus(), Scalar::from_units(3));
        assert_eq!(all.ports().len(), 2);
        assert!(all.mem() > Scalar::ZERO && all.disk() > Scalar::ZERO);
        let reserved = Resources::parse("cpus(web):1;mem:512").unwrap();
        let all = resources(&reserved, &[], Path::new("/")).unwrap();
        assert_eq!(all.cpus(), Scalar::from_units(1), "a reserved amount counts as given");
    }

    #[test]
    fn a_small_machine_reserves_half_for_the_system() {
        assert_eq!(minus_reserve(1_500, 1_024), 750);
        assert_eq!(minus_reserve(8_192, 1_024), 7_168);
    }
}
