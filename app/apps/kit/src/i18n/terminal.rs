//! UI text for the terminal in an instance.

use kit::boot::Lang;
use kit::{say, words};
use wire::terminal::{End, IDLE_MINUTES, Reason};

words! {
    /// Strings of the Terminal tab.
    TerminalWords {
        terminal: "Terminal", "终端";
        details: "Details", "详情";
        instance: "Instance", "实例";
        others: "Other instances", "其他实例";
        screen: "Terminal screen. Press Enter to type.", "终端屏幕，按 Enter 开始输入。";
        field: "Terminal input. Ctrl+] leaves it.", "终端输入，按 Ctrl+] 离开。";
        connecting: "Connecting…", "正在连接…";
        connected: "Connected", "已连接";
        closed: "Closed", "已关闭";
        disconnect: "Disconnect", "断开";
        reconnect: "Reconnect", "重新连接";
        change: "Change shell…", "更换 Shell…";
        command: "Program", "程序";
        best_shell: "bash, or else sh", "bash，没有则用 sh";
        command_help: "A program with its arguments. Starting it ends what runs now.", "程序及其参数。启动后，当前运行的程序会被终止。";
        start: "Start", "启动";
        expand: "Fill the window", "铺满窗口";
        leaves: "leaves the terminal", "离开终端";
        shared: "Your commands count against the instance's limits. Changes outside volumes are lost when it is replaced.", "你的命令会占用该实例的资源限额。实例被替换后，卷以外的更改会丢失。";
        left: "You have disconnected, which ended the program.", "你已断开连接，程序随之终止。";
        not_loaded: "The terminal could not be loaded. Reload the page.", "无法加载终端，请刷新页面。";
        no_socket: "The terminal could not connect. Check that you are signed in, and that a proxy in between passes WebSockets on.", "终端无法连接。请确认你已登录，且中间的代理会转发 WebSocket。";
        needs_script: "A terminal needs JavaScript.", "终端需要 JavaScript。";
        viewer: "Viewers cannot open a terminal. Ask an operator for another role.", "只读用户不能打开终端。如有需要，请联系运维人员更改角色。";
        waiting: "This instance is not running. The terminal opens as soon as it is.", "该实例当前未运行，运行后终端会自动打开。";
        ended: "This instance has ended.", "该实例已结束。";
    }
}

/// What everybody who opens a terminal should know.
pub fn terms(lang: Lang) -> String {
    say!(
        lang,
        "The audit trail shows who opened this. It closes when you leave the page, or after {IDLE_MINUTES} idle minutes.",
        "打开终端会记入审计日志。离开此页面或空闲 {IDLE_MINUTES} 分钟后，终端会关闭。"
    )
}

/// Why a terminal has ended.
pub fn end(lang: Lang, end: &End) -> String {
    let status = end.status.unwrap_or_default();
    match end.reason {
        Reason::Exited => {
            say!(lang, "The program ended with status {status}.", "程序已退出，状态码为 {status}。")
        }
        Reason::Idle => say!(
            lang,
            "Closed after {IDLE_MINUTES} minutes without input or output.",
            "{IDLE_MINUTES} 分钟没有输入或输出，终端已关闭。"
        ),
        Reason::Forbidden => say!(
            lang,
            "You may not open a terminal in this instance.",
            "你无权在该实例中打开终端。"
        ),
        Reason::Revoked => say!(
            lang,
            "Your sign-in has ended, or your account has changed.",
            "你的登录已失效，或账户已被更改。"
        ),
        Reason::NotRunning => say!(lang, "This instance is not running.", "该实例未在运行。"),
        Reason::Invalid => say!(
            lang,
            "The program could not be started. Choose another with “Change shell…”.",
            "无法启动该程序。请通过“更换 Shell…”另选一个。"
        ),
        Reason::AgentLost => {
            say!(lang, "The instance's agent does not answer.", "该实例所在的节点没有应答。")
        }
        Reason::Disconnected => {
            say!(lang, "The connection to the master was lost.", "与 Master 的连接已中断。")
        }
        Reason::Standalone => say!(
            lang,
            "A Marathon that runs apart from the masters has no terminals.",
            "独立于 Master 运行的 Marathon 不提供终端。"
        ),
        Reason::Failed => say!(lang, "The terminal has failed.", "终端出错。"),
    }
}
