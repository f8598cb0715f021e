//! The texts of warnings and errors.

use wording::{Lang, say};

use crate::Problem;
use crate::context::{MAX_DEPENDENCIES, MAX_DEPTH, MAX_MIB, MAX_SERVICES};

impl Problem {
    /// What to say after the key.
    pub fn text(&self, lang: Lang) -> String {
        match self {
            Self::Syntax(why) => say!(lang, "is not valid YAML: {why}", "不是有效的 YAML：{why}"),
            Self::Expected(example) => {
                say!(lang, "must be written like `{example}`", "应写成类似 `{example}` 的形式")
            }
            Self::Twice(name) => say!(
                lang,
                "`{name}` occurs twice; rename or remove one",
                "`{name}` 出现了两次，请重命名或删除其中一个"
            ),
            Self::SameVolume { other, name } => say!(
                lang,
                "would share the volume `{name}` with `{other}`; mount a named volume in place of one of them",
                "会与 `{other}` 共用卷 `{name}`，请将其中一个改为挂载具名卷"
            ),
            Self::TooLarge => say!(
                lang,
                "a project may have {MAX_MIB} MiB with its aliases, variables and files filled in, and this one exceeds that here; split it",
                "项目在展开别名、变量和文件后最多 {MAX_MIB} MiB，而此项目到这里已超出，请拆分项目"
            ),
            Self::TooManyServices(count) => say!(
                lang,
                "a project may have {MAX_SERVICES} services, and this one has {count}; split it",
                "项目最多可有 {MAX_SERVICES} 个服务，而此项目有 {count} 个，请拆分项目"
            ),
            Self::TooManyDependencies(count) => say!(
                lang,
                "a project may have {MAX_DEPENDENCIES} dependencies, and this one has at least {count}; remove those that follow from others",
                "项目最多可有 {MAX_DEPENDENCIES} 个依赖，而此项目至少有 {count} 个，请去掉可由其他依赖推出的依赖"
            ),
            Self::TooDeep(depth) => say!(
                lang,
                "may be nested {MAX_DEPTH} levels deep, and has at least {depth}; write it flatter",
                "最多可嵌套 {MAX_DEPTH} 层，而这里至少有 {depth} 层，请减少嵌套"
            ),
            Self::GroupTaken { name, other, group } => say!(
                lang,
                "the project `{name}` would get the group {group}, which has the project `{other}`; choose another group with --project-name, or name this one to replace that project",
                "项目 `{name}` 将使用分组 {group}，但其中已有项目 `{other}`；请用 --project-name 选择其他分组，或明确指定该分组以替换那个项目"
            ),
            Self::Remote => say!(
                lang,
                "files are not fetched from a registry or a repository; download it, and give its path",
                "不会从镜像仓库或代码仓库获取文件；请先下载，再写出它的路径"
            ),
            Self::NoServices => say!(
                lang,
                "there is no service to run; add one under `services`, or choose a profile",
                "没有可运行的服务，请在 `services` 下添加，或选择一个 profile"
            ),
            Self::NoName => say!(
                lang,
                "a name with Latin letters or digits is needed; for the project, add a line such as `name: shop`",
                "需要包含英文字母或数字的名称；项目名称可写成 `name: shop`"
            ),
            Self::NoImage => say!(
                lang,
                "has no image; name one, such as `image: nginx:1.27`, or a folder to `build`",
                "缺少镜像，请指定一个（例如 `image: nginx:1.27`），或用 `build` 指定要构建的文件夹"
            ),
            Self::NeedsBuild => say!(
                lang,
                "images are not built here; run `ekiden deploy` with this file, which builds and uploads them",
                "这里不构建镜像。请用 `ekiden deploy` 部署此文件，它会构建并上传镜像"
            ),
            Self::Required { variable, message } => say!(
                lang,
                "the variable {variable} needs a value{message}",
                "变量 {variable} 必须有值{message}"
            ),
            Self::Unknown { name, list } => say!(
                lang,
                "`{name}` is not among the `{list}` in use; add it, or check the spelling",
                "启用的 `{list}` 中没有 `{name}`，请添加它或检查拼写"
            ),
            Self::Cycle(name) => say!(
                lang,
                "leads back to `{name}`; remove one link of the circle",
                "循环指回了 `{name}`，请去掉其中一环"
            ),
            Self::Unreadable { path, reason } => {
                say!(lang, "cannot read `{path}`: {reason}", "无法读取 `{path}`：{reason}")
            }
            Self::MissingFile(path) => {
                say!(lang, "the file `{path}` is missing; add it", "缺少文件 `{path}`，请添加")
            }
            Self::NotText(path) => say!(
                lang,
                "`{path}` is not text in UTF-8 or UTF-16; put such files into the image, and data into a named volume",
                "`{path}` 不是 UTF-8 或 UTF-16 文本。请把此类文件放入镜像，把数据放入命名卷"
            ),
            Self::SecretSize => say!(
                lang,
                "a secret must have 1 byte to 64 KiB",
                "密钥的大小必须在 1 字节到 64 KiB 之间"
            ),
            Self::NetworkOf(name) => say!(
                lang,
                "does not go with the network of the service `{name}`; move it to that service",
                "不能与服务 `{name}` 的网络同时使用；请将其移到该服务中"
            ),
            Self::NoNetworkToShare(name) => say!(
                lang,
                "uses the network, the processes or the memory of `{name}`, which must therefore keep running, and be global if this service is",
                "使用了 `{name}` 的网络、进程或共享内存，因此后者必须持续运行；如果本服务是 global，后者也必须是"
            ),
            Self::Unsupported => say!(
                lang,
                "is not supported, and the service would behave differently without it; remove it if that is all right",
                "不受支持，而忽略它会改变服务的行为；如果可以接受，请将其删除"
            ),
            Self::UnknownOption(option) => say!(
                lang,
                "`{option}` is not a known option of `docker run`, or lacks its value",
                "`{option}` 不是 `docker run` 的已知选项，或缺少值"
            ),
            Self::NeedsShell => say!(
                lang,
                "must be one command without pipes or `$(…)`; write the values out, and end continued lines with a backslash",
                "必须是一条不含管道或 `$(…)` 的命令；请直接写出各个值，续行时以反斜杠结尾"
            ),
            Self::Misspelt(meant) => say!(
                lang,
                "is unknown; did you mean `{meant}`?",
                "是未知的键；是否应为 `{meant}`？"
            ),
            Self::PartBesideGone(name) => say!(
                lang,
                "lacks the deployed service `{name}`, which would run on beside a renamed one; deploy the whole project first",
                "缺少已部署的服务 `{name}`，它会与改名后的服务同时运行；请先部署整个项目"
            ),
            Self::PartWithNewVolume { service, volume } => say!(
                lang,
                "shares the volume `{volume}` with `{service}`, which does not mount it yet; deploy the whole project first",
                "与 `{service}` 共用卷 `{volume}`，但后者尚未挂载该卷；请先部署整个项目"
            ),
            Self::NotUtf8 => say!(
                lang,
                "is not UTF-8; save the file as UTF-8",
                "不是 UTF-8 文本；请将文件保存为 UTF-8"
            ),
            Self::Disagrees(other) => say!(
                lang,
                "disagrees with `{other}`; remove one of the two",
                "与 `{other}` 不一致；请删除其中一个"
            ),
            Self::CodeFence => say!(
                lang,
                "remove the Markdown code fence: the lines with ```",
                "请删除 Markdown 代码块标记，即带 ``` 的行"
            ),
            Self::NoBreakSpace => say!(
                lang,
                "has a no-break space; replace it with a plain one",
                "含有不换行空格；请换成普通空格"
            ),
            Self::OtherWay(way) => way.text(lang),
            Self::UnknownKey => say!(
                lang,
                "is no key of Compose that this version knows, and has no effect",
                "不是此版本认识的 Compose 键，不起作用"
            ),
            Self::EndsAtSign(sign) => say!(
                lang,
                "ends at `{sign}`, as under Compose, since no shell reads it; write it as `sh -c '…'`",
                "与 Compose 一样在 `{sign}` 处结束，因为没有 shell 解析它；请写成 `sh -c '…'`"
            ),
            Self::ShareOfDefault(percent) => {
                let cpus = f64::from(*percent) / 1_000.0;
                say!(
                    lang,
                    "means {cpus} CPUs, since a service without `cpus` reserves 0.1; set `cpus` to what an instance may use",
                    "相当于 {cpus} 个 CPU，因为未设置 `cpus` 的服务只预留 0.1；请把 `cpus` 设为每个实例可用的数量"
                )
            }
            Self::NoTraefik { lines, has_middlewares: false } => say!(
                lang,
                "no Traefik runs here to read this; give the service `{lines}` instead",
                "这里没有运行 Traefik 来读取它；请改为给服务加上 `{lines}`"
            ),
            Self::NoTraefik { lines, has_middlewares: true } => say!(
                lang,
                "no Traefik runs here to read this; give the service `{lines}` instead, and each domain the `password` or `allow` of its middlewares",
                "这里没有运行 Traefik 来读取它；请改为给服务加上 `{lines}`，并为每个域名设置与中间件对应的 `password` 或 `allow`"
            ),
            Self::UndeclaredInPlaceOf { name, present } => say!(
                lang,
                "`{name}` is not declared under `volumes`, and would start empty in the place of `{present}`; correct the name, or declare it",
                "`{name}` 未在 `volumes` 中声明，将以空卷取代 `{present}`；请更正名称，或声明该卷"
            ),
            Self::ExternalInPlaceOf { name, own } => say!(
                lang,
                "`external` would take the service off the project's volume `{name}`; add `name: {own}` to keep that, or `name: {name}` for a volume of the engine",
                "`external` 会使服务不再使用本项目的卷 `{name}`；如需保留该卷，请添加 `name: {own}`；如需使用引擎的卷，请添加 `name: {name}`"
            ),
            Self::NoEffect => say!(lang, "has no effect here", "在这里不起作用"),
            Self::OptionIgnored(option) => {
                say!(lang, "`{option}` has no effect here", "`{option}` 在这里不起作用")
            }
            Self::Unset(name) => {
                say!(lang, "the variable {name} has no value", "变量 {name} 没有值")
            }
            Self::NotBuilt => say!(
                lang,
                "this image is not built; push it first, or run `ekiden deploy --build`",
                "不会构建该镜像；请先推送它，或运行 `ekiden deploy --build`"
            ),
            Self::NotSharedByName(name) => say!(
                lang,
                "the project has a volume with this key already, and keeps it; other projects find it as `{name}`, not by its `name`",
                "本项目已有使用此键的卷，并将继续使用它；其他项目要用 `{name}` 而不是它的 `name` 才能找到它"
            ),
            Self::OtherTeamsVolume(path) => say!(
                lang,
                "is the volume {path}, whose project has other deployers than this one; choose another `name`, or have someone who may deploy both add `external: true` to share its data",
                "即卷 {path}，而它所在项目的部署人员与本项目不同；请改用其他 `name`，或请有权部署这两个项目的人添加 `external: true` 以共用其中的数据"
            ),
            Self::SharedVolume(path) => say!(
                lang,
                "is the existing volume {path}, and shares its data; for another volume, choose another `name`",
                "即现有的卷 {path}，并共用其中的数据；如需另一个卷，请改用其他 `name`"
            ),
            Self::UnseenVolumes(name) => say!(
                lang,
                "the image of `{name}` has not been inspected, so its `VOLUME`s are not shared; list them under its `volumes`",
                "尚未检查 `{name}` 的镜像，因此不会共用其中的 `VOLUME`；请把它们写入该服务的 `volumes`"
            ),
            Self::OtherProfile => say!(
                lang,
                "is left out, since neither --profile nor COMPOSE_PROFILES has one of its `profiles`",
                "未用 --profile 或 COMPOSE_PROFILES 选择它的任何 `profiles`，因此跳过该服务"
            ),
            Self::LeftOut(path) => say!(
                lang,
                "`{path}` is missing, so nothing is mounted in its place",
                "`{path}` 不存在，因此不会挂载"
            ),
            Self::EmptyFolder(path) => say!(
                lang,
                "`{path}` is missing, so an empty folder is mounted in its place",
                "`{path}` 不存在，因此将挂载一个空文件夹"
            ),
            Self::Writable(path) => say!(
                lang,
                "`{path}` becomes a volume, which ties the service to its machine once it is written to; `:ro` avoids that",
                "`{path}` 将成为卷，一旦写入，服务就会固定在所在的机器上；加上 `:ro` 可以避免"
            ),
            Self::BecomesFolder(path) => say!(
                lang,
                "`{path}` is missing, so it becomes a folder, as under Docker; if it is meant to be a file, add that",
                "`{path}` 不存在，因此会像在 Docker 中一样成为文件夹；如果它应是文件，请先添加"
            ),
            Self::NoWritableFolder(path) => say!(
                lang,
                "`{path}` has no effect, since no service mounts it as a writable folder",
                "`{path}` 不起作用，因为没有服务把它挂载为可写文件夹"
            ),
            Self::PartOfFolder(path, outer) => say!(
                lang,
                "`{path}` is a part of the writable `{outer}`, which is kept or synced as a whole; mount the two side by side, or use a named volume for the data",
                "`{path}` 属于可写的 `{outer}`，后者只能整体保留或同步；请把两者并列挂载，或为数据使用命名卷"
            ),
            Self::VolumeComesAlong(path) => say!(
                lang,
                "the data that its container has in `{path}` comes along into a volume",
                "其容器在 `{path}` 中的数据会一并迁入卷中"
            ),
            Self::OnAgent(path) => say!(
                lang,
                "`{path}` is that of whichever agent runs the service; for data, use a plain named volume or a constraint",
                "`{path}` 位于运行该服务的那台机器上；如需保存数据，请使用普通命名卷或添加约束"
            ),
            Self::Undeclared(name) => say!(
                lang,
                "`{name}` is not declared under `volumes`, and is created anyway",
                "`{name}` 未在 `volumes` 中声明，但仍会创建"
            ),
            Self::NotReserved => say!(
                lang,
                "GPUs are passed in, but not reserved; choose an agent that has them with `x-ekiden.constraints`",
                "GPU 会传入容器，但不会预留；请用 `x-ekiden.constraints` 选择带 GPU 的机器"
            ),
            Self::ScheduleInSleep => say!(
                lang,
                "a job with a schedule would find the services asleep; remove `x-ekiden.sleep_after`, or put the job into a profile",
                "定时任务运行时服务可能正在休眠；请去掉 `x-ekiden.sleep_after`，或把该任务放入 profile"
            ),
            Self::PassesBytes(port) => say!(
                lang,
                "from this deploy on, balancers pass the bytes for port {port} on unread, and add no X-Forwarded-For; `app_protocol: http` keeps that header",
                "从本次部署起，负载均衡器原样转发发往端口 {port} 的数据，不再添加 X-Forwarded-For；写上 `app_protocol: http` 可保留该请求头"
            ),
            Self::MovesToMachine(port) => say!(
                lang,
                "with this deploy, port {port} moves from the balancers to the machine of the instance; lead its clients there",
                "本次部署会把端口 {port} 从负载均衡器移到实例所在的机器；请让客户端改连该机器"
            ),
            Self::LeavesDomain { service, domain } => say!(
                lang,
                "this deploy removes `{service}`, so the domain {domain} will lead nowhere; give it to another service with `ekiden domain add {domain} APP --force`, which keeps its settings",
                "本次部署会移除 `{service}`，域名 {domain} 将无处可去；请用 `ekiden domain add {domain} APP --force` 把它交给另一个服务，其设置会保留"
            ),
            Self::NotPublished => say!(
                lang,
                "nothing is published, since all networks of the service are `internal`; add one that is not",
                "该服务的所有网络都是 `internal`，因此不会发布任何端口；请再加入一个非 `internal` 的网络"
            ),
            Self::NotSecret(name) => say!(
                lang,
                "`{name}` becomes plain text in the definition; use `secrets` for passwords",
                "`{name}` 将以明文写入定义；密码请使用 `secrets`"
            ),
            Self::OpenQuote => say!(
                lang,
                "ends within quotes or after a backslash; complete the line",
                "在引号内或反斜杠后结束，请补全该行"
            ),
            Self::NoNames => say!(
                lang,
                "this service is not on the cluster's network, so it neither has a name nor finds others by theirs",
                "该服务不在集群网络上，因此无法与其他服务按名称互访"
            ),
            Self::NoHealthCheck(name) => say!(
                lang,
                "neither `{name}` nor its image has a health check, so only its start is awaited",
                "`{name}` 及其镜像都没有健康检查，因此只等待它启动"
            ),
            Self::BadGroup => say!(
                lang,
                "the group must be like `/shop`: lower-case letters, digits and inner `-`",
                "分组应类似 `/shop`，由小写字母、数字和位于中间的 `-` 组成"
            ),
            Self::Exists(id) => say!(
                lang,
                "`{id}` exists; choose another group, or update it with `ekiden deploy`",
                "`{id}` 已存在，请选择其他分组，或用 `ekiden deploy` 更新它"
            ),
            Self::Replaces(id) => {
                say!(lang, "`{id}` exists, and will be replaced", "`{id}` 已存在，将被替换")
            }
            Self::NoSecret(path) => say!(
                lang,
                "the external secret `{path}` does not exist; set it first",
                "外部密钥 `{path}` 不存在，请先设置"
            ),
            Self::ImageStays { name, why } => say!(
                lang,
                "{name} is not found, so the service is not replaced; correct the name: {why}",
                "未找到 {name}，因此不会替换该服务；请更正名称：{why}"
            ),
            Self::NoDigest(name) => say!(
                lang,
                "{name} has come from no registry, so it cannot be pinned; each agent runs its own image of that name",
                "{name} 并非来自镜像仓库，因此无法固定版本；每个节点都会运行自己的同名镜像"
            ),
            Self::ImageNotFound { name, why, is_kept: true } => say!(
                lang,
                "{name} is not found, so it stays what it is: {why}",
                "未找到 {name}，因此保持不变：{why}"
            ),
            Self::ImageNotFound { name, why, is_kept: false } => say!(
                lang,
                "{name} is not found, so it is not pinned, and the data in its `VOLUME`s lasts only from the next deploy that finds it: {why}",
                "未找到 {name}，因此不会固定版本；要等某次部署找到它之后，其 `VOLUME` 中的数据才会持久保存：{why}"
            ),
            Self::Refused(why) => {
                say!(lang, "the cluster would refuse it: {why}", "集群会拒绝它：{why}")
            }
        }
    }
}
