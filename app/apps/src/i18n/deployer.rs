//! The sentences about what a deployer may do.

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
        "You can define Docker applications in {groups}. Commands without an image, privileged containers and host volumes need an operator.",
        "你可以在 {groups} 中定义 Docker 应用。不使用镜像的命令、特权容器和主机目录挂载须由运维人员定义。"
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
