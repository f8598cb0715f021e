//! The keys of the specification that mean nothing here, each with the Ekiden way to its end.

use wording::{Lang, say};

/// What to do in place of a key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Way {
    Addresses,
    Attestations,
    BuildSecrets,
    Devices,
    Endpoints,
    ImageMount,
    Labels,
    Mounts,
    Networks,
    OncePerDeploy,
    OwnService,
    Permissions,
    Privileges,
    Pull,
    Restarts,
    Rollouts,
    SecretSources,
    Socket,
    Spread,
    Umask,
    Windows,
}

/// Each holds for all keys below it too. One without a top is a key of a service.
const WAYS: [(Way, &[&str]); 18] = [
    (
        Way::Addresses,
        &[
            "networks.*.ipv4_address",
            "networks.*.ipv6_address",
            "networks.*.link_local_ips",
            "/networks.*.ipam",
        ],
    ),
    (Way::Attestations, &["build.provenance", "build.sbom"]),
    (Way::BuildSecrets, &["build.secrets.gid", "build.secrets.mode", "build.secrets.uid"]),
    (
        Way::Devices,
        &[
            "deploy.resources.reservations.devices.options",
            "deploy.resources.reservations.generic_resources",
            "gpus.options",
        ],
    ),
    (Way::Endpoints, &["deploy.endpoint_mode"]),
    (Way::ImageMount, &["volumes.image"]),
    (
        Way::Labels,
        &[
            "ports.name",
            "volumes.volume.labels",
            "/configs.*.labels",
            "/networks.*.labels",
            "/secrets.*.labels",
            "/volumes.*.labels",
        ],
    ),
    (Way::Mounts, &["volumes.bind.recursive"]),
    (
        Way::Networks,
        &[
            "networks.*.driver_opts",
            "networks.*.gw_priority",
            "networks.*.interface_name",
            "networks.*.mac_address",
            "networks.*.priority",
            "networks.*.use_service_name_alias",
            "/networks.*.driver_opts",
            "/networks.*.enable_ipv4",
            "/networks.*.enable_ipv6",
        ],
    ),
    (Way::OwnService, &["models", "provider", "/models"]),
    (Way::Pull, &["pull_refresh_after"]),
    (Way::Restarts, &["deploy.restart_policy.window"]),
    (
        Way::Rollouts,
        &[
            "deploy.rollback_config",
            "deploy.update_config.delay",
            "deploy.update_config.failure_action",
            "deploy.update_config.max_failure_ratio",
            "deploy.update_config.monitor",
            "deploy.update_config.parallelism",
        ],
    ),
    (
        Way::SecretSources,
        &[
            "/configs.*.template_driver",
            "/secrets.*.driver",
            "/secrets.*.driver_opts",
            "/secrets.*.template_driver",
        ],
    ),
    (Way::Socket, &["use_api_socket"]),
    (Way::Spread, &["deploy.placement.preferences"]),
    (Way::Umask, &["umask"]),
    (
        Way::Windows,
        &["build.isolation", "cpu_count", "cpu_percent", "credential_spec", "isolation"],
    ),
];

impl Way {
    /// For a key such as `services.*.umask`.
    pub(crate) fn of(key: &str) -> Option<Self> {
        let key = key.strip_prefix("services.*.").map_or_else(|| format!("/{key}"), str::to_owned);
        let covers =
            |it: &&str| key.strip_prefix(it).is_some_and(|it| it.is_empty() || it.starts_with('.'));
        WAYS.iter().find(|it| it.1.iter().any(covers)).map(|it| it.0)
    }

    pub(crate) fn text(self, lang: Lang) -> String {
        let (english, chinese) = match self {
            Self::Addresses => (
                "the cluster chooses all addresses, so nothing answers at this one; wherever the file has it, write the service's name",
                "地址均由集群分配，该地址不会有任何应答；请把文件中用到它的地方改为服务名",
            ),
            Self::Attestations => (
                "an attestation would make every build a change; build and push the image yourself, and name it in `image`",
                "附带证明会使每次构建都成为变更；请自行构建并推送镜像，再写入 `image`",
            ),
            Self::BuildSecrets => (
                "give it in the Dockerfile's `RUN --mount=type=secret`",
                "请在 Dockerfile 的 `RUN --mount=type=secret` 中指定",
            ),
            Self::Devices => (
                "pass a device with `devices` or `gpus`, and choose its machines with `x-ekiden.constraints`",
                "请用 `devices` 或 `gpus` 传入设备，并用 `x-ekiden.constraints` 选择机器",
            ),
            Self::Endpoints => (
                "a service's name has one address, and `tasks.NAME` has those of all its instances",
                "服务名对应一个地址，`tasks.NAME` 对应其所有实例的地址",
            ),
            Self::ImageMount => (
                "copy the files with `COPY --from` in a `build`",
                "请在 `build` 中用 `COPY --from` 复制这些文件",
            ),
            Self::Labels => {
                ("only services have labels; leave it out", "只有服务带有标签，请删除此项")
            }
            Self::Mounts => (
                "a path is mounted with all that is mounted below it; mount only the folders that you need",
                "路径会连同其下的挂载点一起挂载；请只挂载需要的文件夹",
            ),
            Self::Networks => (
                "each container has one interface on the cluster's network; use `aliases` for names, and `network_mode: host` for the machine's interfaces",
                "每个容器在集群网络上只有一个网卡；名称请用 `aliases`，机器的网卡请用 `network_mode: host`",
            ),
            Self::OncePerDeploy => (
                "the step runs once for all replicas; put what each of them needs into its `entrypoint`",
                "该步骤对所有副本只运行一次；每个副本都需要的操作请写入 `entrypoint`",
            ),
            Self::OwnService => (
                "run it as a service with an `image`, and give its address to the others in `environment`",
                "请把它作为带 `image` 的服务运行，并通过 `environment` 把地址告知其他服务",
            ),
            Self::Permissions => (
                "whoever may deploy the project may run its jobs; give the others the role `viewer`",
                "能部署该项目的用户都能运行其任务；请给其他用户 `viewer` 角色",
            ),
            Self::Privileges => (
                "a hook has the privileges of its container; set `privileged` for the service",
                "钩子的权限与其容器相同；请为服务设置 `privileged`",
            ),
            Self::Pull => (
                "a tag is pinned until you run `ekiden deploy --pull`, or set `pull_policy: always`",
                "标签会保持固定，直到运行 `ekiden deploy --pull` 或设置 `pull_policy: always`",
            ),
            Self::Restarts => (
                "failures are counted without a window; use `max_attempts` and `delay`",
                "失败次数不按时间窗口统计；请使用 `max_attempts` 和 `delay`",
            ),
            Self::Rollouts => (
                "an upgrade goes on as new instances become healthy; `ekiden deploy --rollback` takes a failed one back",
                "升级随新实例变为健康而推进；`ekiden deploy --rollback` 可撤销失败的升级",
            ),
            Self::SecretSources => (
                "give the value in `file` or `environment`, or store it with `ekiden secret set` and say `external: true`",
                "请通过 `file` 或 `environment` 提供内容，或用 `ekiden secret set` 保存后写上 `external: true`",
            ),
            Self::Socket => (
                "mount `/var/run/docker.sock` under `volumes`",
                "请在 `volumes` 中挂载 `/var/run/docker.sock`",
            ),
            Self::Spread => (
                "spread instances with `x-ekiden: {constraints: [\"rack:GROUP_BY\"]}`",
                "请用 `x-ekiden: {constraints: [\"rack:GROUP_BY\"]}` 分散实例",
            ),
            Self::Umask => (
                "begin the command with `sh -c 'umask 0027 && exec …'`",
                "请让命令以 `sh -c 'umask 0027 && exec …'` 开头",
            ),
            Self::Windows => (
                "it is for Windows containers; limit a service with `cpus`, and give it credentials with `secrets`",
                "它只适用于 Windows 容器；请用 `cpus` 限制服务，用 `secrets` 提供凭据",
            ),
        };
        say!(lang, "has no effect here: {english}", "在这里不起作用：{chinese}")
    }
}
