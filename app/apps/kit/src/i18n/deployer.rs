//! The sentences about what a deployer may do.

use console_data::BeyondRole;
use kit::boot::Lang;
use kit::say;

pub fn limits(lang: Lang, groups: &str, is_trusted: bool) -> String {
    if is_trusted {
        return say!(
            lang,
            "You can define applications in {groups}.",
            "你可以在 {groups} 中定义应用。"
        );
    }
    say!(
        lang,
        "You can define Docker applications in {groups}. Commands without an image, privileged containers, the host's network, and host or external volumes need an operator.",
        "你可以在 {groups} 中定义 Docker 应用。不使用镜像的命令、特权容器、主机网络、主机目录挂载和外部卷须由运维人员定义。"
    )
}

pub fn outside(lang: Lang, groups: &str) -> [String; 2] {
    [
        say!(lang, "This is outside your groups", "不在你的应用组内"),
        say!(
            lang,
            "Your role covers only {groups}. An operator can give you more groups.",
            "你的角色只能访问 {groups}。如需其他应用组，请联系运维人员。"
        ),
    ]
}

pub fn beyond(lang: Lang, beyond: &BeyondRole) -> String {
    match beyond {
        BeyondRole::Outside { app } => {
            say!(lang, "{app} is outside your groups.", "{app} 不在你的应用组内。")
        }
        BeyondRole::Command => say!(
            lang,
            "Only an operator may define a command without a Docker image.",
            "只有运维人员可以定义不使用 Docker 镜像的命令。"
        ),
        BeyondRole::HostAccess { setting } => say!(
            lang,
            "Only an operator may define an application with {setting}.",
            "只有运维人员可以定义能访问节点的应用（{setting}）。"
        ),
    }
}
