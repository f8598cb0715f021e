//! Strings for the app form, the change review and older versions.

pub mod phrases;

use kit::words;

use app_definition::{Field, List, Place};

words! {
    /// Strings about app definitions.
    FormWords {
        edit: "Edit", "编辑";
        new_app: "New Application", "新建应用";
        edit_app: "Edit Application", "编辑应用";
        apply_version: "Apply Older Version", "应用旧版本";
        create_app: "Create Application", "创建应用";
        review: "Review Changes", "查看更改";
        deploy: "Change and Deploy Configuration", "更改并部署配置";
        deploy_forced: "Stop Current Deployment and Deploy", "停止当前部署并部署";
        back: "Back to Editing", "返回编辑";
        sections: "Sections", "部分";
        json_mode: "JSON Mode", "JSON 模式";
        format_json: "Format", "格式化";
        copy_curl: "Copy as curl", "复制为 curl";
        problem: "There was a problem with your configuration", "配置有问题";
        unconfirmed: "The change was not confirmed", "更改未得到确认";
        not_json: "This is not valid JSON yet", "这还不是有效的 JSON";
        clean_up: "Clean Up", "清理";
        not_saved: "Discard your changes?", "放弃已输入的内容？";
        discard: "Discard", "放弃";
        keep_editing: "Keep Editing", "继续编辑";
        other_id: "The ID cannot be changed. To use another ID, create a new application.", "应用的 ID 不能更改。如需其他 ID，请新建应用。";
        nothing_differs: "Nothing has been changed.", "没有任何更改。";
        before: "Now", "当前";
        after: "Afterwards", "更改后";
        difference: "Difference", "差异";
        will_run: "What will run", "将要运行";
        apply: "Apply…", "应用此版本…";

        schedule: "Schedule", "计划";
        cron: "Cron Line", "Cron 表达式";
        every: "Or Every", "或每隔";
        at: "Or Once At", "或在某一时刻";
        timezone: "Time Zone", "时区";
        add_schedule: "Add Schedule", "添加计划";
        schedules_help: "Write a cron line such as 30 2 * * *, a period such as 90m, or a time such as 2030-01-01T09:00. Without a schedule, the job runs when you start it.", "可填写 30 2 * * * 这样的 cron 表达式、90m 这样的周期，或 2030-01-01T09:00 这样的时刻。没有计划时，作业只在手动启动后运行。";
        after_jobs: "After These Jobs", "在这些作业之后";
        after_help: "IDs of existing jobs, with commas between them", "已有作业的 ID，用逗号分隔";
        overlap: "While Another Run Is Active", "上一次运行尚未结束时";
        skip: "Skip the new run", "跳过新的运行";
        queue: "Let the new run wait", "让新的运行排队";
        replace: "Stop the old run", "停止旧的运行";
        allow: "Run both", "同时运行";
        retries: "Retries", "重试次数";
        retries_help: "-1 for no limit", "-1 表示不限";
        deadline: "Deadline (s)", "时限（秒）";

        general: "General", "常规";
        docker: "Docker Container", "Docker 容器";
        ports: "Ports", "端口";
        environment: "Environment Variables", "环境变量";
        labels: "Labels", "标签";
        health_checks: "Health Checks", "健康检查";
        volumes: "Volumes", "卷";
        config_files: "Config Files", "配置文件";
        secrets: "Secrets", "密钥";
        optional: "Optional", "可选";

        id: "ID", "ID";
        required: "required", "必填";
        cpus: "CPUs", "CPU 数";
        memory_mib: "Memory (MiB)", "内存 (MiB)";
        disk_mib: "Disk Space (MiB)", "磁盘空间 (MiB)";
        instances: "Instances", "实例数";
        one_per_agent: "Run one instance on every agent that meets the constraints", "在每个满足约束的节点上运行一个实例";
        scale_per_agent: "The number is for each agent: 1 runs it on all of them, and 0 suspends it.", "该数量针对每个节点：1 表示在所有节点上运行，0 表示停用。";
        always_rolling: "An application on every agent is always upgraded by rolling, and never rebalanced.", "在每个节点上运行的应用始终滚动升级，也不会重新均衡。";
        on_every_agent: "on every agent", "每个节点一个";
        command: "Command", "命令";
        arguments_help: "Runs without a shell. Put quotes around an argument that has spaces", "不经 shell 运行。含空格的参数请加引号";
        command_help: "May be left blank if a container image is supplied", "提供容器镜像时可留空";
        image: "Image", "镜像";
        network: "Network", "网络";
        bridged: "Bridged", "桥接";
        host_network: "Host", "主机";
        user_network: "User", "自定义";
        network_name: "Network Name", "网络名称";
        network_name_help: "With ekiden, apps reach each other by name on any machine. Other names are Docker networks.", "填 ekiden 后，应用可跨机器按名称互访。其他名称指 Docker 网络。";
        force_pull: "Force pull image on every launch", "每次启动都拉取镜像";
        privileged: "Extend runtime privileges", "扩展运行时权限";
        require_ports: "Use exactly these host ports", "必须使用这些主机端口";
        constraints: "Constraints", "约束";
        constraints_help: "For example hostname:UNIQUE; separate several with commas", "例如 hostname:UNIQUE；多个约束用逗号分隔";
        dependencies: "Dependencies", "依赖";
        run_command: "Run a command…", "运行命令…";
        roles: "Accepted Resource Roles", "接受的资源角色";
        roles_help: "Separate values with commas", "多个角色用逗号分隔";
        user: "User", "用户";
        executor: "Executor", "执行器";
        executor_help: "Path of a custom executor, which gets the command as its arguments", "自定义执行器的路径，命令将作为它的参数";
        minimum_health: "Minimum Health Capacity", "最低健康比例";
        minimum_health_help: "Share of instances kept healthy during an upgrade, 0 to 1", "升级期间保持健康的实例比例，0 到 1";
        maximum_over: "Maximum Over Capacity", "最大超出比例";
        maximum_over_help: "Share of extra instances allowed during an upgrade, 0 to 1", "升级期间允许超出的实例比例，0 到 1";

        key: "Key", "键";
        value: "Value", "值";
        secret_help: "Refers to a secret; can be changed in JSON Mode", "引用了密钥，可在 JSON 模式中更改";
        secret_source: "Secret Path", "密钥路径";
        secret_kind: "Provide As", "提供方式";
        secret_target: "Variable or File Name", "变量名或文件名";
        variable: "Variable", "环境变量";
        file: "File", "文件";
        container_port: "Container Port", "容器端口";
        host_port: "Host Port", "主机端口";
        service_port: "Service Port", "服务端口";
        port: "Port", "端口";
        protocol: "Protocol", "协议";
        name: "Name", "名称";
        path: "Path", "路径";
        port_index: "Port Index", "端口索引";
        port_number: "Port Number", "端口号";
        port_number_help: "If set, Port Index is ignored", "填写后忽略索引";
        grace_period: "Grace Period (s)", "宽限期（秒）";
        interval: "Interval (s)", "间隔（秒）";
        timeout: "Timeout (s)", "超时（秒）";
        max_failures: "Max. Consecutive Failures", "最大连续失败次数";
        check_delay: "Delay Before the First Check (s)", "首次检查前的延迟（秒）";
        ignore_1xx: "Ignore HTTP 1xx responses", "忽略 HTTP 1xx 响应";
        container_path: "Container Path", "容器路径";
        host_path: "Host Path", "主机路径";
        mode: "Mode", "模式";
        read_write: "Read and Write", "读写";
        read_only: "Read Only", "只读";
        uri: "URI", "URI";
        extract: "Extract", "解压";
        executable: "Executable", "可执行";
        cache: "Cache", "缓存";

        parameters: "Parameters", "参数";
        parameters_help: "Options of docker run, without dashes", "docker run 的选项，不带短横线";
        ports_help: "Host port 0 picks a free port on the agent and passes it to the task as $PORT0, $PORT1 …", "主机端口 0 表示使用代理节点的空闲端口，以 $PORT0、$PORT1 … 传给任务";
        fetch: "URIs", "URI";
        remove: "Remove", "移除";
        add_parameter: "Add Parameter", "添加参数";
        add_port: "Add Port", "添加端口";
        add_variable: "Add Variable", "添加变量";
        add_label: "Add Label", "添加标签";
        add_check: "Add Health Check", "添加健康检查";
        add_volume: "Add Host Volume", "添加主机卷";
        add_persistent: "Add Persistent Volume", "添加持久卷";
        add_external: "Add External Volume", "添加外部卷";
        persistent_volume: "persistent volume", "持久卷";
        external_volume: "external volume", "外部卷";
        persistent_volumes: "Persistent Volumes", "持久卷";
        named_volumes: "Named Volumes", "命名卷";
        add_named: "Add Named Volume", "添加命名卷";
        named_help: "A volume of the group, which outlives the application. All instances share it and run on its agent. With a size, it is created if it does not exist.", "属于应用组的卷，应用销毁后依然存在。所有实例共用它，并在其所在节点上运行。填写大小后，若不存在则自动创建。";
        host_volumes: "Host Volumes", "主机卷";
        host_help: "A path on the agent. One that begins with files: or copy: comes from ekiden deploy, and works on every agent.", "节点上的路径。以 files: 或 copy: 开头的路径来自 ekiden deploy，在所有节点上均可使用。";
        external_volumes: "External Volumes", "外部卷";
        persistent_help: "Each instance gets its own, and always restarts on that agent. It is in the sandbox under its name, and at the container path if you give one; without an image, that path must exist on the agent. Later it can grow, but none can be added or removed.", "每个实例各有一个，并始终在同一节点上重启。它以其名称出现在沙箱中；填写容器路径后也会出现在该路径（没有镜像时，该路径须已存在于节点上）。之后可以扩大，但不能增减。";
        external_help: "Provided by a Docker volume driver on any agent. Needs a Docker image.", "由 Docker 卷驱动在任意节点上提供，需要 Docker 镜像。";
        size_mib: "Size (MiB)", "大小（MiB）";
        driver: "Driver", "驱动";
        add_file: "Add Config File", "添加配置文件";
        content: "Content", "内容";
        files_help: "Mounted read-only at a path such as /etc/app.conf. A relative path starts from the sandbox; without an image, an absolute one must exist on the agent. Put passwords into secrets.", "以只读方式挂载到 /etc/app.conf 这样的路径。相对路径从沙箱算起；没有镜像时，绝对路径须已存在于节点上。密码请放入密钥。";
        add_secret: "Add Secret", "添加密钥";
        secrets_help: "Enter a path such as /shop/db. If there is no such secret yet, you are asked for its value.", "请填写路径，例如 /shop/db。如果该密钥尚不存在，会请你填写它的值。";
        add_uri: "Add URI", "添加 URI";
        json_only: "Everything else can be edited in JSON Mode and stays as it is.", "其余内容可在 JSON 模式中编辑，否则保持不变。";
    }
}

impl FormWords {
    /// Label of a form field.
    pub fn label(&self, place: Place) -> &'static str {
        match place {
            Place::Field(field) => self.field(field),
            Place::Cell(..) if is_health_check_port(place) => self.port_number,
            Place::Cell(list, _, column) => self.column(list.columns()[column].name),
        }
    }

    fn field(&self, field: Field) -> &'static str {
        match field {
            Field::Id => self.id,
            Field::Cpus => self.cpus,
            Field::Mem => self.memory_mib,
            Field::Disk => self.disk_mib,
            Field::Instances => self.instances,
            Field::OnEveryAgent => self.one_per_agent,
            Field::Cmd => self.command,
            Field::Image => self.image,
            Field::Network => self.network,
            Field::NetworkName => self.network_name,
            Field::ForcePull => self.force_pull,
            Field::Privileged => self.privileged,
            Field::RequirePorts => self.require_ports,
            Field::Constraints => self.constraints,
            Field::Roles => self.roles,
            Field::User => self.user,
            Field::Executor => self.executor,
            Field::MinimumHealthCapacity => self.minimum_health,
            Field::MaximumOverCapacity => self.maximum_over,
            Field::After => self.after_jobs,
            Field::Overlap => self.overlap,
            Field::Retries => self.retries,
            Field::Deadline => self.deadline,
        }
    }

    fn column(&self, name: &'static str) -> &'static str {
        match name {
            "key" => self.key,
            "value" => self.value,
            "containerPort" => self.container_port,
            "hostPort" => self.host_port,
            "servicePort" => self.service_port,
            "port" => self.port,
            "protocol" => self.protocol,
            "name" => self.name,
            "path" => self.path,
            "text" => self.content,
            "command" => self.command,
            "portIndex" => self.port_index,
            "gracePeriodSeconds" => self.grace_period,
            "intervalSeconds" => self.interval,
            "timeoutSeconds" => self.timeout,
            "maxConsecutiveFailures" => self.max_failures,
            "delaySeconds" => self.check_delay,
            "ignoreHttp1xx" => self.ignore_1xx,
            "containerPath" => self.container_path,
            "hostPath" => self.host_path,
            "size" => self.size_mib,
            "driver" => self.driver,
            "mode" => self.mode,
            "uri" => self.uri,
            "extract" => self.extract,
            "executable" => self.executable,
            "cache" => self.cache,
            "cron" => self.cron,
            "every" => self.every,
            "at" => self.at,
            "timezone" => self.timezone,
            "source" => self.secret_source,
            "kind" => self.secret_kind,
            "target" => self.secret_target,
            other => other,
        }
    }

    /// Help text of a form field, shown while the field is valid; may be empty.
    pub fn help(&self, place: Place) -> &'static str {
        match place {
            Place::Field(Field::Cmd) => self.command_help,
            Place::Field(Field::Constraints) => self.constraints_help,
            Place::Field(Field::NetworkName) => self.network_name_help,
            Place::Field(Field::After) => self.after_help,
            Place::Field(Field::Retries) => self.retries_help,
            Place::Field(Field::Roles) => self.roles_help,
            Place::Field(Field::Executor) => self.executor_help,
            Place::Field(Field::MinimumHealthCapacity) => self.minimum_health_help,
            Place::Field(Field::MaximumOverCapacity) => self.maximum_over_help,
            Place::Cell(..) if is_health_check_port(place) => self.port_number_help,
            Place::Field(_) | Place::Cell(..) => "",
        }
    }

    /// Text of an option in a select field.
    pub fn choice(&self, value: &'static str) -> &'static str {
        match value {
            "host" => self.host_network,
            "bridge" => self.bridged,
            "user" => self.user_network,
            "RW" => self.read_write,
            "RO" => self.read_only,
            "variable" => self.variable,
            "file" => self.file,
            "skip" => self.skip,
            "queue" => self.queue,
            "replace" => self.replace,
            "allow" => self.allow,
            other => other,
        }
    }

    /// Title, help text and button text of a list.
    pub fn list(&self, list: List) -> (&'static str, &'static str, &'static str) {
        match list {
            List::Parameters => (self.parameters, self.parameters_help, self.add_parameter),
            List::Mappings | List::Definitions => ("", self.ports_help, self.add_port),
            List::Env => ("", "", self.add_variable),
            List::Labels => ("", "", self.add_label),
            List::Checks => ("", "", self.add_check),
            List::Persistent => {
                (self.persistent_volumes, self.persistent_help, self.add_persistent)
            }
            List::Named => (self.named_volumes, self.named_help, self.add_named),
            List::Volumes => (self.host_volumes, self.host_help, self.add_volume),
            List::External => (self.external_volumes, self.external_help, self.add_external),
            List::Files => ("", self.files_help, self.add_file),
            List::Fetch => (self.fetch, "", self.add_uri),
            List::Schedules => ("", self.schedules_help, self.add_schedule),
            List::Secrets => ("", self.secrets_help, self.add_secret),
        }
    }
}

/// Whether this is the port number field of a health check. That field needs help text to distinguish it from the port
/// index field next to it.
fn is_health_check_port(place: Place) -> bool {
    matches!(place, Place::Cell(List::Checks, _, column) if List::Checks.columns()[column].name == "port")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_column_has_a_human_readable_label() {
        let words = &FormWords::EN;
        for column in List::ALL.iter().flat_map(|list| list.columns()) {
            assert_ne!(words.column(column.name), column.name);
        }
    }
}
