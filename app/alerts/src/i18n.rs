//! The words of the page and its dialogs.

use console_data::alerts::Period;
use kit::boot::Lang;
use kit::{say, words};
use wire::alerts::{Kind, Receiver};
use wire::attention::Severity;

words! {
    /// Strings about alerts, mutes and receivers.
    AlertWords {
        period: "Period", "时间范围";
        day: "Day", "一天";
        week: "Week", "一周";
        month: "Month", "一个月";
        what: "What", "内容";
        when: "When", "时间";
        now: "now", "现在";
        sent_to: "Sent to", "已通知";
        nobody: "Nobody", "无";
        none: "No alerts in this period", "此时间范围内没有告警";
        none_text: "A failure that lasts becomes an alert. It is kept for 30 days, with its cause and its last lines.", "持续存在的故障会成为告警，并连同原因和最后几行输出保留 30 天。";
        see_month: "Show the whole month", "查看整个月";
        first_page: "First page", "第一页";
        next_page: "Older", "更早";
        incomplete: "Alerts that have ended may be missing.", "已恢复的告警可能不完整。";
        missing: "This alert is no longer kept, or you may not see it.", "该告警已不再保留，或你无权查看。";
        began: "It began", "开始";
        ended: "It was over", "已恢复";
        effects: "Effects", "影响";
        untold: "Nobody has been told.", "未通知任何接收方。";
        kept: "These lines are kept with the alert, also after the sandbox is gone.", "这些输出随告警一起保留，沙箱删除后仍可查看。";
        mute: "Mute", "静默";
        mutes: "Muted", "静默中";
        unmute: "Unmute", "取消静默";
        mute_text: "Receivers hear nothing new for this time. Alerts are kept all the same.", "在此期间，接收方不会收到新消息。告警仍会被保留。";
        unmute_text: "Receivers hear of it again.", "接收方将重新收到相关消息。";
        muted: "The mute is in force.", "静默已生效。";
        unmuted: "The mute has ended.", "静默已取消。";
        this_alert: "This alert, also if it comes back", "此告警（再次出现时同样静默）";
        some_app: "An application, job or group", "某个应用、作业或应用组";
        some_host: "A machine", "某台机器";
        everything: "Everything", "全部";
        id: "Id", "ID";
        id_hint: "Such as /shop or /shop/api", "例如 /shop 或 /shop/api";
        host: "Host name", "主机名";
        lasting: "For", "时长";
        one_hour: "1 hour", "1 小时";
        four_hours: "4 hours", "4 小时";
        one_day: "1 day", "1 天";
        one_week: "1 week", "1 周";
        thirty_days: "30 days", "30 天";
        receivers: "Who is told", "通知对象";
        no_receivers: "Nobody is told yet. Add a chat, an e-mail address or a webhook.", "目前不会通知任何人。请添加群聊、邮件或 Webhook。";
        unused: "Nothing has been sent yet", "尚未发送消息";
        failing: "Not delivered", "未送达";
        add: "Add Receiver", "添加接收方";
        edit: "Edit", "编辑";
        edit_title: "Edit Receiver", "编辑接收方";
        save: "Save", "保存";
        remove: "Remove", "删除";
        remove_title: "Remove Receiver", "删除接收方";
        remove_text: "It gets no more messages, and its address is deleted.", "它将不再收到消息，其地址也会被删除。";
        saved: "The receiver has been saved.", "接收方已保存。";
        removed: "The receiver has been removed.", "接收方已删除。";
        test: "Send a test", "发送测试消息";
        testing: "Waiting for the answer…", "正在等待应答…";
        back: "Back to Alerts", "返回告警";
        name: "Name", "名称";
        name_hint: "Such as On call", "例如：值班群";
        kind: "Kind", "类型";
        recognised: "Recognise it from the address", "根据地址识别";
        address: "Address", "地址";
        address_hint: "The public chat services are recognised by their addresses. For a server of your own, choose the kind, or it gets JSON. The address is never shown again.", "公共聊天服务可根据地址识别。自建服务器请选择类型，否则将收到 JSON。地址保存后不再显示。";
        keeps: "Leave it empty to keep the stored one.", "留空则保留已保存的内容。";
        heartbeat: "It gets no alerts, but a request every minute. Use a service that warns you when they stop.", "它不接收告警，而是每分钟收到一次请求。请使用能在请求中断时提醒你的服务。";
        secret: "Signing secret or token", "签名密钥或令牌";
        secret_hint: "Optional; for DingTalk, Feishu, ntfy, Gotify and webhooks.", "可选，适用于钉钉、飞书、ntfy、Gotify 和 Webhook。";
        drop_secret: "Remove the stored secret", "删除已保存的密钥";
        server: "SMTP server", "SMTP 服务器";
        server_hint: "Such as smtp.example.com:587", "例如 smtp.example.com:587";
        server_keeps: "Leave it empty to keep the stored server, encryption and user.", "留空则保留已保存的服务器、加密方式和用户名。";
        security: "Encryption", "加密方式";
        by_port: "STARTTLS, or TLS on port 465", "STARTTLS（端口 465 使用 TLS）";
        plain: "None", "不加密";
        user: "User", "用户名";
        password: "Password", "密码";
        from: "From", "发件人";
        from_hint: "By default, the user.", "默认为用户名。";
        to: "To", "收件人";
        to_hint: "Separate several with commas.", "多个地址用逗号分隔。";
        severity: "About", "通知级别";
        critical: "What is down", "仅严重故障";
        warning: "Failures and warnings", "严重故障和警告";
        notice: "Everything, with notices", "全部（含提示）";
        groups: "In", "范围";
        groups_hint: "Such as /shop, /blog. Empty for all groups and machines.", "例如 /shop, /blog。留空表示所有应用组和机器。";
        language: "Language", "语言";
        logs: "Send the last lines of logs, which may contain private data", "发送最后几行日志（可能包含敏感数据）";
        more: "Links, headers and certificate", "链接、请求头和证书";
        headers: "Further headers", "附加请求头";
        headers_hint: "One on each line, such as Authorization: Bearer TOKEN. They are never shown again.", "每行一个，例如 Authorization: Bearer TOKEN。保存后不再显示。";
        drop_headers: "Remove the stored headers", "删除已保存的请求头";
        console_url: "Address of this console", "此控制台的地址";
        console_url_hint: "The links in messages lead there.", "消息中的链接将指向此地址。";
        ca: "Certificate to trust", "要信任的证书";
        ca_hint: "Optional: the server's own, or that of a private authority, as PEM.", "可选：服务器自己的证书或私有 CA 的证书，PEM 格式。";
        drop_ca: "Remove the stored certificate", "删除已保存的证书";
        needed: "Fill in this field.", "请填写此项。";
        taken: "There is a receiver of this name. Choose another name, or edit that one.", "已存在同名的接收方。请换一个名称，或编辑该接收方。";
        choose_mail: "For e-mail, choose the kind E-mail, and enter its server.", "如需发送邮件，请将类型设为“邮件”，并填写服务器。";
        bare_server: "Enter only a host name and a port, such as smtp.example.com:587.", "请只填写主机名和端口，例如 smtp.example.com:587。";
        server_again: "Enter the server again to change the user or the encryption.", "如需更改用户名或加密方式，请重新填写服务器。";
    }
}

impl AlertWords {
    pub(crate) fn of_period(&self, period: Period) -> &'static str {
        match period {
            Period::Day => self.day,
            Period::Week => self.week,
            Period::Month => self.month,
        }
    }

    fn of_severity(&self, severity: Severity) -> &'static str {
        match severity {
            Severity::Critical => self.critical,
            Severity::Warning => self.warning,
            Severity::Notice => self.notice,
        }
    }
}

/// Names, one after another.
pub(crate) fn listed(lang: Lang, names: &[String]) -> String {
    names.join(if lang == Lang::En { ", " } else { "、" })
}

/// "2 open · 3 ended". Those that have ended are counted only if one page has them all.
pub(crate) fn counts(lang: Lang, open: usize, ended: Option<usize>) -> String {
    match ended {
        Some(ended) => {
            say!(lang, "{open} open · {ended} ended", "{open} 条未恢复 · {ended} 条已恢复")
        }
        None => say!(lang, "{open} open", "{open} 条未恢复"),
    }
}

/// "Muted until 18:00"
pub(crate) fn muted_until(lang: Lang, time: &str) -> String {
    say!(lang, "Muted until {time}", "静默至 {time}")
}

/// What a receiver is sent.
pub(crate) fn interest(lang: Lang, receiver: &Receiver) -> String {
    let (what, groups) =
        (AlertWords::of(lang).of_severity(receiver.severity), listed(lang, &receiver.groups));
    let text = match receiver.kind {
        Kind::Heartbeat => return say!(lang, "A request every minute", "每分钟一次请求"),
        _ if groups.is_empty() => say!(lang, "{what}, anywhere", "{what}，范围不限"),
        _ => say!(lang, "{what}, in {groups}", "{what}，范围：{groups}"),
    };
    if receiver.logs {
        say!(lang, "{text}; with lines of logs", "{text}；附带日志")
    } else {
        text
    }
}

/// What a test has found.
pub fn tested(lang: Lang, answer: &wire::alerts::Answer) -> String {
    let text = &answer.answer;
    if let Some(problem) = &answer.problem {
        say!(lang, "Delivered only in part: {problem}", "仅部分送达：{problem}")
    } else if answer.is_delivered {
        say!(lang, "Delivered. The answer: {text}", "已送达。应答：{text}")
    } else {
        say!(lang, "Not delivered: {text}", "未送达：{text}")
    }
}
