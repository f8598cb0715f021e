//! Strings for the application console.

pub mod definition;
pub mod deployer;
pub mod deployments;
pub mod files;
pub mod fit;
pub mod folders;
pub mod history;
pub mod instances;
pub mod overview;
pub mod phrases;
pub mod pods;
pub mod roles;
pub mod scaling;
pub mod secrets;
pub mod terminal;
pub mod timeline;
pub mod traffic;

pub use definition::FormWords;
pub use deployments::DeploymentWords;
pub use instances::InstanceWords;
pub use pods::PodWords;
pub use secrets::SecretWords;

use kit::words;

words! {
    /// Strings for the application console.
    AppWords {
        applications: "Applications", "应用";
        create_app: "Create Application", "创建应用";
        status: "Status", "状态";
        health: "Health", "健康状况";
        name: "Name", "名称";
        cpu: "CPU", "CPU";
        memory: "Memory", "内存";
        running_instances: "Running Instances", "运行实例";
        endpoint: "Endpoint", "访问地址";
        more_actions: "More Actions", "更多操作";
        filters: "Filters", "筛选";
        clear: "Clear", "清除";
        all: "All", "全部";
        running: "Running", "运行中";
        deploying: "Deploying", "部署中";
        suspended: "Suspended", "已停用";
        asleep: "Asleep", "休眠中";
        until_request: "until the next request", "收到请求后唤醒";
        has_ended: "Ended", "已结束";
        delayed: "Delayed", "等待重试";
        waiting: "Waiting", "等待资源";
        down: "Down", "已中断";
        unscheduled: "Unscheduled", "未调度";
        healthy: "Healthy", "健康";
        unhealthy: "Unhealthy", "不健康";
        unknown: "Unknown", "未知";
        staged: "Staged", "启动中";
        over_capacity: "Over-capacity", "超出数量";
        why_waiting: "Why is it waiting?", "为什么在等待？";
        none_found: "No Applications Found", "未找到应用";
        none_found_text: "No applications match your criteria.", "没有符合条件的应用。";
        show_all: "Show all Applications", "显示全部应用";
        not_connected: "Marathon has no connection to a Mesos master. No new instances can start until it reconnects.", "Marathon 未连接到 Mesos 主节点（Master）。恢复连接之前不会启动新实例。";

        scale: "Scale", "扩缩容 Scale";
        scale_app: "Scale Application", "扩缩容应用";
        scale_invalid: "Enter a whole number from 0 to 200000", "请输入 0 到 200000 之间的整数";
        scale_force: "Stop Current Deployment and Scale", "停止当前部署并扩缩容";
        restart: "Restart", "重启 Restart";
        restart_app: "Restart Application", "重启应用";
        restart_force: "Stop Current Deployment and Restart", "停止当前部署并重启";
        suspend: "Suspend", "停用 Suspend";
        suspend_app: "Suspend Application", "停用应用";
        destroy: "Destroy…", "销毁 Destroy…";
        destroy_app: "Destroy Application", "销毁应用";
        destroy_force: "Stop Current Deployment and Destroy", "停止当前部署并销毁";
        reset_delay: "Reset Delay", "重置延迟";
        roll_back: "Roll back", "回滚";
        cancel: "Cancel", "取消";
        close: "Close", "关闭";
        locked: "A deployment is changing this application. Stop it to make your change.", "该应用正由一个部署进行更改。停止该部署后即可执行此更改。";
        by_command: "Or run this in a terminal:", "在终端中执行同样的操作：";
        no_script_action: "JavaScript is off. Run this command instead:", "JavaScript 已关闭，请改为运行以下命令：";

        json_label: "Application definition", "应用定义";
        pod: "Pod", "Pod";
        ports: "Ports", "端口";
        id: "ID", "ID";
        cpus: "CPUs", "CPU 数";
        instances: "Instances", "实例";
        command: "Command", "命令";
        image: "Image", "镜像";
        network: "Network", "网络";
        constraints: "Constraints", "约束";
        unspecified: "Unspecified", "未指定";

        instances_tab: "Instances", "实例";
        configuration: "Configuration", "配置";
        debug: "Debug", "调试";
        host: "Host", "主机";
        error_log: "Error Log", "错误日志";
        output_log: "Output Log", "输出日志";
        view_log: "View", "查看";
        check_hint: "The last result of the application's check. For information only.", "应用 check 的最近一次结果，仅供参考";
        version: "Version", "版本";
        updated: "Updated", "更新时间";
        killing: "Killing", "终止中";
        unreachable: "Unreachable", "失联";
        no_instances: "No instance is running", "没有运行中的实例";
        no_instances_text: "Instances appear here once they have a place on an agent.", "实例被调度到节点后会显示在这里。";
        sandbox: "Sandbox", "沙箱 Sandbox";
        gone: "This application does not exist", "该应用不存在";
        gone_text: "It was destroyed or never existed.", "它已被销毁，或从未创建。";
        back_to_list: "Return to Applications", "返回应用列表";
        current_version: "Current Version", "当前版本";
        no_older: "There is no older version.", "没有旧版本。";
        copy_json: "Copy JSON", "复制 JSON";
        labels: "Labels", "标签";
        environment: "Environment", "环境变量";
        last_changes: "Last Changes", "最近更改";
        scale_or_restart: "Scale or Restart", "扩缩容或重启";
        no_scaling: "No operation since last config change", "自上次配置更改后无操作";
        last_failure: "Last Task Failure", "最近的任务失败";
        no_failure: "This app does not have failed tasks", "该应用没有失败的任务";
        task_id: "Task ID", "任务 ID";
        state: "State", "状态";
        message: "Message", "消息";
        timestamp: "Timestamp", "时间";
        placement: "Placement", "调度";
        not_waiting: "All instances are placed.", "所有实例都已调度。";
        offers: "Offers", "资源 Offer";
        matched_seen: "matched / seen", "匹配 / 收到";
        agents: "Agents", "节点 Agents";
        agent: "Agent", "节点 Agent";
        reason: "Reason", "原因";
        what_it_meets: "How the latest offers match", "下一个实例会遇到的情况";
        what_helps: "What would help", "可行的办法";
        no_offers: "No offers were declined.", "没有被拒绝的 Offer。";
        seen_at: "Seen", "时间";

        deployments: "Deployments", "部署";
        step_done: "done", "已完成";
        step_next: "next", "待执行";
    }
}
