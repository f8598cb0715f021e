//! Strings for the page frame and list controls.

use crate::words;

words! {
    /// Strings for the page frame and list controls.
    ShellWords {
        skip: "Skip to content", "跳到正文";
        console_switch: "Console", "控制台";
        cluster: "Cluster", "集群";
        apps: "Apps", "应用";
        main_navigation: "Main", "主导航";
        breadcrumb: "Breadcrumb", "当前位置";
        menu: "Menu", "菜单";
        help: "Help", "帮助";
        manual: "Manual", "手册（英文）";
        api_reference: "API reference", "API 参考";
        about: "About Ekiden", "关于 Ekiden";
        keys: "Keyboard shortcuts", "键盘快捷键";
        key_find: "Filter the table", "筛选表格";
        key_create: "Create Application", "创建应用";
        key_apps: "Applications", "应用";
        key_deployments: "Deployments", "部署";
        history: "History", "历史";
        jobs: "Jobs", "作业";
        secrets: "Secrets", "密钥";
        volumes: "Volumes", "卷";
        key_home: "Master", "主节点 Master";
        key_agents: "Agents", "节点 Agents";
        key_frameworks: "Frameworks", "框架 Frameworks";
        key_times: "Relative or exact times", "切换相对时间和准确时间";
        key_close: "Close a dialog, leave a field", "关闭对话框，离开输入框";
        key_help: "Show this list", "显示此列表";
        search: "Search", "搜索";
        search_all: "Search, or type a command", "搜索或输入命令";
        frameworks: "Frameworks", "框架 Frameworks";
        agents: "Agents", "节点 Agents";
        agent_map: "Map of the agents", "节点分布图";
        roles: "Roles", "角色";
        maintenance: "Maintenance", "维护";
        zookeeper: "ZooKeeper", "ZooKeeper";
        applications: "Applications", "应用";
        deployments: "Deployments", "部署";
        live: "Live", "实时";
        polling: "Polling", "轮询";
        reconnecting: "Reconnecting…", "正在重新连接…";
        theme_system: "Theme: system", "主题：跟随系统";
        theme_light: "Theme: light", "主题：浅色";
        theme_dark: "Theme: dark", "主题：深色";
        other_language: "中文", "English";
        find: "Find...", "查找…";
        pages: "Pages", "分页";
        copy_id: "Copy ID", "复制 ID";
        copied: "Copied!", "已复制！";
        copy_by_hand: "Press Ctrl+C or ⌘C to copy", "按 Ctrl+C 或 ⌘C 复制";
        all: "All", "全部";
        download: "Download", "下载";
        view: "View", "查看";
        not_found_title: "Page Not Found", "页面不存在";
        not_found_text: "The requested page does not exist.", "请求的页面不存在。";
        back_to_cluster: "Go to the cluster", "返回集群首页";
        back_to_apps: "Go to Applications", "返回应用列表";
        back_to_form: "Back to the form", "返回表单";
        refused: "Nothing was changed", "未做任何更改";
        stale_form: "The server did not accept the form. Reload the page and try again.", "服务器未接受此表单，请刷新页面后重试。";
        force: "Stop the deployment and continue", "停止该部署并继续";
        no_data_title: "No data right now", "暂时没有数据";
        late: "The data is taking too long. Retrying…", "数据加载时间过长，正在重试…";
        offline: "Connection lost.", "连接已断开。";
        unreachable: "The server did not respond. Check whether the change was applied before you try again.", "服务器没有响应。请先确认更改是否已执行，再重试。";
        stale: "Showing the last data received.", "显示的是最近一次收到的数据。";
        unloaded: "A part of the console could not be loaded. Trying again…", "控制台的部分程序加载失败，正在重试…";
        stopped_reloading: "This page has stopped because of an error in the console. Reloading…", "本页因控制台出错而停止运行，正在重新加载…";
        stopped: "This page has stopped because of an error in the console, and is no longer updated. Copy anything that you have typed, then reload it.", "本页因控制台出错而停止运行，不再更新。请先复制已输入的内容，再重新加载。";
        reload: "Reload", "重新加载";
        no_script: "JavaScript is off. This page reloads every 30 seconds.", "JavaScript 已关闭，本页每 30 秒自动刷新。";
        no_bundle: "This build has no live updates. Reload to see changes.", "此版本不含实时页面，请刷新以查看变化。";
        open_without_credentials: "Anyone who can reach this address can change the cluster: it accepts connections from other machines and requires no login. To require one, run this on a master:", "任何能访问此地址的人都可以更改本集群：它接受来自其他机器的连接，并且没有设置账户。要启用登录，请在主节点上运行：";
        disk_full: "The master's disk is full. Changes are refused until space is freed; stored data is safe and can still be read.", "主节点磁盘已满。腾出空间之前无法进行更改；已保存的数据是安全的，仍可读取。";
        log_problem: "The master cannot store changes right now, so they are refused. Stored data is safe and can still be read.", "主节点目前无法保存更改，因此更改会被拒绝。已保存的数据是安全的，仍可读取。";
        loading: "Loading…", "加载中…";
        close: "Close", "关闭";
        cancel: "Cancel", "取消";
        copy_command: "Copy command", "复制命令";
        healthy: "Healthy", "健康";
        unhealthy: "Unhealthy", "不健康";
        audit: "Audit", "审计";
    }
}
