//! Strings of "Add a machine".

kit::words! {
    /// Strings for adding a machine.
    MachineWords {
        title: "Add a machine", "添加机器";
        about: "You get one line to run on the new machine. It then runs tasks.", "你将得到一行命令，在新机器上执行后，它即可运行任务。";
        also: "It also runs", "同时运行";
        master: "A master", "主节点";
        master_hint: "Three masters survive the loss of one. Whoever has this line can take over the cluster.", "三个主节点可以承受其中一个故障。持有这行命令的人可以接管整个集群。";
        lb: "A load balancer", "负载均衡器";
        lb_hint: "Serves the apps on ports 80 and 443. Needs HAProxy.", "在 80 和 443 端口对外提供应用服务，需要 HAProxy。";
        dns: "A name server", "域名服务器";
        dns_hint: "Answers for the names of tasks on port 53.", "在 53 端口解析任务的域名。";
        run: "Install Ekiden on the new machine, and run this as root:", "在新机器上安装 Ekiden，然后以 root 身份执行：";
        valid: "The line is shown only once, and works for 24 hours on any number of machines. Keep it secret; “ekiden token revoke” ends it early.", "这行命令只显示一次，24 小时内可用于任意数量的机器，请妥善保密；可用“ekiden token revoke”提前吊销。";
        back: "Back to the agents", "返回节点列表";
    }
}
