//! Strings for the secrets page.

use kit::words;

words! {
    /// Strings for the secrets page.
    SecretWords {
        path: "Path", "路径";
        changed: "Changed", "更改时间";
        used_by: "Used by", "使用方";
        unused: "Not in use", "未使用";
        none: "No secrets yet", "还没有密钥";
        none_found: "No secret matches the filter", "没有符合筛选条件的密钥";
        about: "A secret is a password or key that applications get as a variable or a file.", "密钥用于保存密码等敏感内容，以环境变量或文件的形式提供给应用。";
        set: "Set Secret", "设置密钥";
        replace: "Replace", "替换";
        delete: "Delete", "删除";
        delete_title: "Delete Secret", "删除密钥";
        delete_help: "The value cannot be recovered.", "删除后无法恢复。";
        path_help: "A secret such as /shop/db can be used by the applications in and below /shop.", "例如，/shop/db 可供 /shop 及其子应用组中的应用使用。";
        exists: "This secret exists. Its old value will be lost.", "此密钥已存在，原来的值将被覆盖。";
        value: "Value", "值";
        value_help: "Up to 64 KiB, on one or more lines. It is never shown again.", "最多 64 KiB，可以有多行。保存后不再显示。";
        restart: "Restart the applications that use it", "重启使用此密钥的应用";
        reveal: "Show hidden values", "显示隐藏的值";
        hide: "Hide them again", "重新隐藏";
        move_to_secret: "Move to a secret:", "移入密钥：";
        move_title: "Move to a Secret", "移入密钥";
        move_help: "The value is stored as a secret, and the application restarts to use it. Earlier versions still contain the value, so replace it afterwards.", "该值将保存为密钥，应用会重启以使用它。较早的版本仍包含该值，因此之后请更换它。";
        taken: "A secret with this path exists. Choose another path.", "此路径的密钥已存在，请选择其他路径。";
        not_listed: "The existing secrets have not been loaded. Open this dialog again.", "尚未加载现有密钥，请重新打开此对话框。";
        bad_path: "Enter a path such as /shop/db_password: a group, then a name made of letters, digits, _, - and dots. The name cannot start or end with a dot.", "请输入类似 /shop/db_password 的路径：先写应用组，再写名称。名称可包含字母、数字、_、- 和位于中间的点。";
        bad_value: "Enter a value of at most 64 KiB.", "请输入不超过 64 KiB 的值。";
        locked: "An application that uses this secret is being deployed. Try again later, or without the restart.", "有使用此密钥的应用正在部署。请稍后重试，或取消勾选重启。";
    }
}
