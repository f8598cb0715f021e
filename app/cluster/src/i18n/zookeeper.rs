//! Strings for the ZooKeeper page. Fields of a znode's `Stat` keep the names that `zkCli.sh` prints.

use kit::boot::Lang;
use kit::{format, words};

words! {
    /// Strings for the ZooKeeper page.
    ZnodeWords {
        go_to_path: "Go to path", "跳转到路径";
        go: "Go", "跳转";
        details: "Node details", "ZNode 详情";
        kind: "Kind", "类型";
        persistent: "Persistent", "持久";
        ephemeral: "Ephemeral", "临时";
        container: "Container", "容器";
        data: "Data", "数据";
        data_format: "Data format", "数据格式";
        text: "Text", "文本";
        hex: "Hex", "十六进制";
        null_data: "No data (null).", "没有数据（null）。";
        empty_data: "The data is empty (0 bytes).", "数据为空（0 字节）。";
        lossy: "Unprintable bytes are shown as �. Choose Hex to see their values.", "无法显示的字节以 � 代替，切换到十六进制可查看原值。";
        children: "Children", "子 ZNode";
        no_children: "No children.", "没有子 ZNode。";
        stat: "Stat", "状态信息 Stat";
        acl: "ACL", "访问控制 ACL";
        acl_legend: "c create, d delete, r read, w write, a admin", "c 创建，d 删除，r 读取，w 写入，a 管理";
        owner: "Held by", "持有者";
        session: "Session", "会话";
        client: "Client", "客户端";
        master: "Master", "主节点";
        master_itself: "The master itself", "主节点自身";
        timeout: "Timeout", "超时时间";
        tree: "Whole tree", "整棵树";
        nodes: "Nodes", "ZNode 数";
        protected_title: "This node is protected", "此 ZNode 受保护";
        protected_text: "The console shows data and children only if world:anyone may read them. Use a ZooKeeper client that the ACL allows.", "控制台只显示 world:anyone 可读的数据和子 ZNode。请使用具有相应权限的 ZooKeeper 客户端。";
        missing_title: "This node does not exist", "此 ZNode 不存在";
        missing_text: "It may have been deleted, or it was ephemeral and its session has ended. Paths are case-sensitive.", "它可能已被删除，或者是会话已结束的临时 ZNode。路径区分大小写。";
        invalid_title: "This is not a valid path", "路径无效";
        invalid_text: "A name in a path cannot be empty, “.” or “..”, and cannot contain control characters or emoji.", "路径中的名称不能为空，不能是“.”或“..”，也不能包含控制字符或表情符号。";
    }
}

/// "Go to /kafka".
pub fn go_to(lang: Lang, path: &str) -> String {
    match lang {
        Lang::En => format!("Go to {path}"),
        Lang::ZhCn => format!("前往 {path}"),
    }
}

/// The note shown below a znode's data when that data has been truncated.
pub fn truncated(lang: Lang, shown: u64, length: u64) -> String {
    let (shown, length) = (format::count(shown), format::count(length));
    match lang {
        Lang::En => format!(
            "Showing the first {shown} of {length} bytes. Use “ekiden zk get” to read them all."
        ),
        Lang::ZhCn => {
            format!("共 {length} 字节，仅显示前 {shown} 字节。可用“ekiden zk get”读取完整数据。")
        }
    }
}
