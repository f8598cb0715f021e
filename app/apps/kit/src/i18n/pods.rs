//! Strings for pods, and for the settings of containers that no form has.

use kit::words;

words! {
    /// Strings for pods, and for the settings of containers that no form has.
    PodWords {
        containers: "Containers", "容器";
        resources: "Resources", "资源";
        limits: "Limits", "上限";
        gpus: "GPUs", "GPU 数";
        containerizer: "Containerizer", "容器化方式";
        pull_secret: "Registry Login", "镜像仓库登录";
        file_permissions: "File Permissions", "文件权限";
        service: "As a Service", "服务行为";
        ephemeral: "Shared folder", "共享目录";
        only_json: "A pod is edited as JSON, and has no form.", "Pod 以 JSON 方式编辑，没有表单。";
        review: "Review Pod", "核对 Pod";
        create: "Create Pod", "创建 Pod";
        other_kind: "An application cannot become a pod. Create the pod under another ID.", "应用不能改为 Pod。请使用其他 ID 创建 Pod。";
    }
}
