//! The words of the page and its forms.

use console_data::domains::{Answers, DomainRow, Domains, Target};
use kit::boot::Lang;
use kit::{format, say, words};
use wire::domains::checks::{AppCheck, Verdict};
use wire::domains::{Https, InvalidSetting, LETS_ENCRYPT};
pub use wording::domains::invalid;

words! {
    /// Strings about domains and their certificates.
    DomainWords {
        domain: "Domain", "域名";
        leads_to: "Leads to", "指向";
        rate: "Requests/s", "请求/秒";
        errors: "Errors (5xx)", "错误（5xx）";
        lately: "In the last five minutes", "最近五分钟";
        none: "No domains yet", "还没有域名";
        none_found: "No domain matches", "没有匹配的域名";
        show_broken: "Only broken ones", "仅显示故障";
        show_all: "Show all", "显示全部";
        about: "A domain gives an application an address that stays the same, with HTTPS.", "域名为应用提供固定的访问地址，并可启用 HTTPS。";
        missing: "There is no such domain, or you may not see it.", "该域名不存在，或你无权查看。";
        way: "The way of a request", "请求经过的各环节";
        good: "works", "正常";
        skipped: "not checked", "未检查";
        pending: "under way", "进行中";
        warning: "needs attention", "需要关注";
        broken: "broken", "故障";
        check_again: "Check again", "重新检查";
        set_records: "Set these records where the domain is managed.", "请在域名服务商处添加以下解析记录。";
        or_proxy: "Behind NAT or a proxy, the name rightly leads there instead.", "如果前面有 NAT 或代理，域名指向那里是正常的。";
        public_open: "Set the public address…", "设置公网地址…";
        skip_open: "Skip this check…", "跳过此检查…";
        record_type: "Type", "类型";
        record_name: "Name", "名称";
        record_value: "Value", "记录值";
        balancer: "Balancer", "负载均衡器";
        public_address: "Public address", "公网地址";
        copy_address: "Copy address", "复制地址";
        no_https: "Requests to this domain are not encrypted.", "发往此域名的请求未加密。";
        needs_authority: "It is served by HTTP until it has a certificate.", "获得证书之前，此域名通过 HTTP 提供服务。";
        needs_upload: "It is served by HTTP until an operator uploads its certificate.", "运维人员上传证书之前，此域名通过 HTTP 提供服务。";
        replace_soon: "An uploaded certificate does not renew itself.", "手动上传的证书不会自动续期。";
        turn_on_open: "Turn HTTPS on…", "启用 HTTPS…";
        order_open: "Get certificates automatically…", "自动申请证书…";
        renew_open: "Renew automatically…", "改为自动续期…";
        from_definition: "To change this domain, edit the compose file or the definition of", "要更改此域名，请编辑此应用的 Compose 文件或定义：";
        from_label: "This domain is in a label HAPROXY_n_VHOST, whose change restarts", "此域名来自 HAPROXY_n_VHOST 标签，更改标签会重启：";
        no_balancer: "No balancer runs.", "没有运行中的负载均衡器。";
        silent: "A balancer is out of contact. Start it again:", "负载均衡器已失联，请重新启动：";
        no_balancer_text: "Domains can be added now, and work as soon as one does.", "现在即可添加域名，负载均衡器启动后便会生效。";
        ask_for_balancer: "Ask an operator to start one.", "请联系运维人员启动。";
        on_founder: "Run this as root on the machine that founded the cluster, on RHEL with dnf in place of apt. This page notices it by itself.", "请在创建集群的机器上以 root 身份运行以下命令（在 RHEL 上将 apt 换成 dnf），本页会自动更新。";
        other_ways: "On another machine, or in a local cluster", "在其他机器上，或在本地集群中";
        on_joined: "A machine that has joined: run its line ekiden join again, with --lb.", "已加入的机器：加上 --lb 再次运行它的 ekiden join 命令。";
        on_local: "A local cluster: start ekiden local again with --lb. Its applications keep running.", "本地集群：加上 --lb 重新启动 ekiden local，应用会继续运行。";
        by_hand: "A cluster that was set up by hand, with a copy of the masters' secret:", "手动搭建的集群，需要主节点的集群密钥副本：";
        add_title: "Add a domain", "添加域名";
        add: "Add domain", "添加";
        added: "The domain has been added.", "域名已添加。";
        name_help: "It may have a path, as in example.com/api.", "可以带路径，例如 example.com/api。";
        no_restart: "No instance restarts.", "不会重启任何实例。";
        choose: "Choose an application", "请选择应用";
        no_ports: "No port here is open to balancers. Give the service ports: [80] in its compose file, or edit the application and enter the host port 0. That restarts it once.", "这里没有对负载均衡器开放的端口。请在 Compose 文件中为服务添加 ports: [80]，或编辑应用并把主机端口填为 0。应用会因此重启一次。";
        many_ports: "Only the first 500 are listed. For another, start on the application's page.", "仅列出前 500 个。其他应用请从其页面添加。";
        https_auto: "Get and renew a certificate", "自动申请并续期证书";
        https_own: "Use my own", "使用自己的证书";
        https_none: "None", "不启用";
        redirect: "Redirect HTTP to HTTPS", "将 HTTP 重定向到 HTTPS";
        proxied: "The name leads to a proxy, so do not check it", "域名指向代理，不检查其解析";
        first_order: "Certificates for all domains of the cluster come from Let's Encrypt, unless you name another authority. You are asked this once.", "除非指定其他颁发机构，集群中所有域名的证书都将向 Let's Encrypt 申请。只需设置一次。";
        ask_for_authority: "An operator has yet to choose an authority. Until then the domain is served by HTTP.", "运维人员尚未选择证书颁发机构。在此之前，域名通过 HTTP 提供服务。";
        ask_for_upload: "An operator uploads the certificate.", "证书需由运维人员上传。";
        email: "E-mail for the authority (optional)", "提供给颁发机构的邮箱（可选）";
        other_authority: "Another ACME authority", "使用其他 ACME 颁发机构";
        directory: "URL of its directory", "目录 URL";
        root: "Its root certificate", "根证书";
        root_help: "Only for a private authority that the balancers' machines do not trust yet.", "仅当负载均衡器所在机器尚不信任该私有机构时才需要。";
        root_drop: "Or drop its file here.", "或将文件拖到此处。";
        terms: "I agree to the authority's terms of service.", "我同意该颁发机构的服务条款。";
        terms_link: "Those of Let's Encrypt", "Let's Encrypt 的条款";
        pem: "Certificate and private key", "证书和私钥";
        pem_help: "In PEM format, with its issuers. It is used for every domain that it covers, and replaces an upload for the same names.", "PEM 格式，包含证书链。它将用于所覆盖的所有域名，并替换此前为相同域名上传的证书。";
        pem_optional: "In PEM format, with its issuers. Leave it empty if an earlier upload covers the name.", "PEM 格式，包含证书链。如果已上传的证书覆盖此域名，可留空。";
        pem_drop: "Or drop their files here.", "或将文件拖到此处。";
        upload_open: "Upload a certificate…", "上传证书…";
        upload: "Upload Certificate", "上传证书";
        uploaded: "The certificate has been stored.", "证书已保存。";
        change_open: "Change…", "更改…";
        change: "Change Domain", "更改域名";
        changed: "The domain has been changed.", "域名已更改。";
        remove_open: "Remove…", "移除…";
        remove: "Remove Domain", "移除域名";
        remove_text: "Requests for this name no longer reach the application, which keeps running. Its certificate stays.", "发往此域名的请求将不再到达应用，应用会继续运行。证书将保留。";
        removed: "The domain has been removed.", "域名已移除。";
        authority_open: "Change the authority…", "更改颁发机构…";
        again_open: "Order again now…", "立即重新申请…";
        again: "Order Again", "重新申请";
        again_text: "Mend the cause first. Let's Encrypt allows five failures an hour for a name.", "请先排除故障原因。Let's Encrypt 对每个域名每小时只允许失败 5 次。";
        ordered: "The certificate is being ordered.", "正在申请证书。";
        settings: "Settings", "设置";
        edit_open: "Edit…", "编辑…";
        save_settings: "Save Settings", "保存设置";
        saved: "The settings are in effect.", "设置已生效。";
        come_from: "Certificates come from", "证书来源";
        only_uploads: "Uploads only", "仅手动上传";
        orders: "Get and renew certificates automatically", "自动申请并续期证书";
        addresses: "Public addresses", "公网地址";
        own_addresses: "Those of the balancers", "即负载均衡器自身的地址";
        addresses_help: "Only if clients reach the balancers through NAT or another balancer. Separate them by commas.", "仅当客户端经由 NAT 或其他负载均衡器访问时才需填写，用逗号分隔。";
        needs_target: "Choose the application and its port.", "请选择应用及其端口。";
        needs_terms: "No certificate is issued without your agreement.", "不同意条款则无法签发证书。";
        bad_directory: "Enter a URL that begins with https://.", "请输入以 https:// 开头的 URL。";
        bad_email: "Enter one address such as ops@example.com.", "请输入一个邮箱地址，例如 ops@example.com。";
        bad_root: "Enter one certificate in PEM format, without a key.", "请输入一份 PEM 格式的证书，不要包含私钥。";
        bad_addresses: "Enter at most 100 IP addresses, such as 203.0.113.21.", "请输入不超过 100 个 IP 地址，例如 203.0.113.21。";
        needs_both: "Enter the certificate and its one private key, both in PEM format.", "请同时提供 PEM 格式的证书及其私钥（仅一个）。";
        not_covered: "No earlier upload covers this name. Enter its certificate and key, or choose None for now.", "已上传的证书均不覆盖此域名。请提供其证书和私钥，或暂时选择“不启用”。";
        other_key: "The private key does not belong to this certificate.", "私钥与证书不匹配。";
        expired: "This certificate has expired.", "此证书已过期。";
        other_port: "Another port", "其他端口";
        other_port_help: "Any port on which a container of the cluster's network listens.", "集群网络中的容器所监听的任意端口。";
        bad_port: "Enter the port on which the application listens, from 1 to 65535.", "请输入应用监听的端口（1 至 65535）。";
        any_port: "the port below", "下方填写的端口";
        route: "Settings of the domain", "域名设置";
        no_route: "No password, limit or redirect is set.", "未设置密码、限制或重定向。";
        alias_of: "This name redirects to", "此域名重定向至";
        aliases: "Redirect from", "重定向来源";
        aliases_help: "Other hosts that lead here, such as www.example.com.", "重定向到此域名的其他主机名，例如 www.example.com。";
        bad_aliases: "Enter at most 10 other hosts, without paths or wildcards. A wildcard has none.", "请输入最多 10 个其他主机名，不含路径或通配符。通配符域名不能设置此项。";
        user: "Visitors' user name", "访客用户名";
        user_help: "With a name, visitors are asked for it and for the password.", "填写后，访客须输入此用户名和密码。";
        password: "Password", "密码";
        password_kept: "Leave it empty to keep the present one.", "留空则保留当前密码。";
        bad_password: "Enter a user name of letters, digits and -._@, and a password of at most 128 bytes.", "请输入由字母、数字和 -._@ 组成的用户名，以及不超过 128 字节的密码。";
        allow: "Allowed networks", "允许的网络";
        allow_help: "Visitors from anywhere else are refused.", "来自其他地址的访客将被拒绝。";
        bad_allow: "Enter at most 100 addresses or networks, such as 203.0.113.0/24.", "请输入最多 100 个地址或网段，例如 203.0.113.0/24。";
        strip_prefix: "Strip the domain's path, so that /api/orders arrives as /orders", "去除域名中的路径前缀，使 /api/orders 以 /orders 到达应用";
        bad_strip_prefix: "Only a domain with a path, such as example.com/api, has a prefix.", "只有带路径的域名（例如 example.com/api）才有前缀。";
        rate_limit: "Rate limit", "速率限制";
        rate_limit_help: "Requests a minute from one address.", "每个地址每分钟的请求数。";
        bad_rate_limit: "Enter a whole number from 1 on.", "请输入不小于 1 的整数。";
        maintenance: "Maintenance notice", "维护公告";
        maintenance_help: "With a text, all visitors get that in place of the site. The application goes on running.", "填写后，所有访客将看到此公告而非网站。应用继续运行。";
        bad_maintenance: "The notice may have at most 200 characters.", "公告最多 200 个字符。";
        h2c: "The application speaks HTTP/2, as for gRPC", "应用使用 HTTP/2（例如 gRPC）";
        requests: "Recent requests", "最近的请求";
        only_failed: "Only failed ones", "仅显示失败";
        no_requests: "No requests yet. Balancers report them every few seconds.", "暂无请求。负载均衡器每隔几秒上报一次。";
        not_kept: "Queries, headers and bodies are not kept.", "不保存查询参数、请求头和请求体。";
        time: "Time (UTC)", "时间（UTC）";
        request: "Request", "请求";
        answer: "Answer", "响应";
        took: "Took", "耗时";
        client: "From", "来源";
        served_by: "Served by", "处理实例";
        bad_certificate: "This certificate cannot be used:", "无法使用此证书：";
    }
}

impl DomainWords {
    /// What to enter in its place.
    pub fn invalid_setting(&self, why: InvalidSetting) -> &'static str {
        match why {
            InvalidSetting::Aliases => self.bad_aliases,
            InvalidSetting::Password => self.bad_password,
            InvalidSetting::Allow => self.bad_allow,
            InvalidSetting::StripPrefix => self.bad_strip_prefix,
            InvalidSetting::Maintenance => self.bad_maintenance,
        }
    }

    pub(crate) fn https(&self, https: Https) -> &'static str {
        [self.https_auto, self.https_own, self.https_none][https as usize]
    }

    pub(crate) fn verdict(&self, verdict: Verdict) -> &'static str {
        [self.good, self.skipped, self.pending, self.warning, self.broken][verdict as usize]
    }
}

/// "4 domains · 2 balancers in service"
pub(crate) fn counts(lang: Lang, domains: u64, balancers: usize) -> String {
    let [s, other] = [domains == 1, balancers == 1].map(|is_one| if is_one { "" } else { "s" });
    let domains = format::count(domains);
    say!(
        lang,
        "{domains} domain{s} · {balancers} balancer{other} in service",
        "{domains} 个域名 · {balancers} 个负载均衡器在运行"
    )
}

/// "Last 5 minutes: 1,200 requests, 3 failed, 95 % answered within 50 ms"
pub(crate) fn answers(lang: Lang, Answers { requests, errors, p95_ms, .. }: Answers) -> String {
    let s = if requests == 1 { "" } else { "s" };
    let [requests, errors, time] = [requests, errors.into(), p95_ms.into()].map(format::count);
    say!(
        lang,
        "Last 5 minutes: {requests} request{s}, {errors} failed, 95 % answered within {time} ms",
        "最近 5 分钟：{requests} 个请求，{errors} 个失败，95 % 在 {time} 毫秒内响应"
    )
}

fn port(lang: Lang, Target { port, port_index, is_any, .. }: &Target) -> String {
    match port {
        None if *is_any => DomainWords::of(lang).any_port.to_owned(),
        Some(port) => say!(lang, "port {port}", "端口 {port}"),
        None => format!("$PORT{port_index}"),
    }
}

/// "/shop/web, port 80"
pub(crate) fn target(lang: Lang, target: &Target) -> String {
    let (app, port) = (&target.app, port(lang, target));
    say!(lang, "{app}, {port}", "{app}，{port}")
}

/// "port 80 · 4 instances"
pub(crate) fn port_and_instances(lang: Lang, row: &DomainRow) -> String {
    let (Some(target), &AppCheck::Instances { ready, .. }) = (&row.target, &row.checks.app) else {
        return String::new();
    };
    let (port, s) = (port(lang, target), if ready == 1 { "" } else { "s" });
    say!(lang, "{port} · {ready} instance{s}", "{port} · {ready} 个实例")
}

/// Where certificates are ordered: by the settings, and by the flags of balancers.
pub(crate) fn authorities(lang: Lang, data: &Domains) -> Vec<String> {
    let named =
        |it: &str| if it == LETS_ENCRYPT { "Let's Encrypt".to_owned() } else { it.to_owned() };
    let stored = data.authority.iter().map(|it| match (named(&it.directory), &it.email) {
        (name, Some(email)) => say!(lang, "{name}, for {email}", "{name}，联系邮箱 {email}"),
        (name, None) => name,
    });
    let own = data.balancers.iter().filter_map(|it| {
        let (name, balancer) = (named(it.own_authority.as_ref()?), &it.name);
        Some(say!(
            lang,
            "{name}, by the flags of {balancer}",
            "{name}，由 {balancer} 的启动参数指定"
        ))
    });
    let none = (!data.has_authority()).then(|| DomainWords::of(lang).only_uploads.to_owned());
    stored.chain(own).chain(none).collect()
}

/// When a failed order is repeated.
pub(crate) fn next_order(lang: Lang, at_ms: i64) -> String {
    let at_ms = at_ms.max(0).cast_unsigned();
    let (day, time) = (format::day(lang, at_ms), format::clock_time(at_ms, false));
    say!(lang, "The next attempt is on {day} at {time} UTC.", "将于 {day} {time} UTC 再次尝试。")
}

/// For a certificate that does not cover the domain for which it is meant.
pub fn other_hosts(lang: Lang, host: &str, hosts: &[String]) -> String {
    let hosts = format::clipped(&hosts.join(", "), 200);
    say!(
        lang,
        "This certificate is for {hosts}, not for {host}.",
        "此证书适用于 {hosts}，不适用于 {host}。"
    )
}

/// What an upload is good for.
pub fn stored(lang: Lang, hosts: &[String]) -> String {
    let hosts = format::clipped(&hosts.join(", "), 200);
    say!(lang, "The certificate for {hosts} has been stored.", "{hosts} 的证书已保存。")
}
