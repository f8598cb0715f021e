//! The sentences about the legs of a domain.

use std::net::IpAddr;

use serde_json::Value;
use wire::certificates::Source;
use wire::domains::InvalidName;
use wire::domains::checks::{AppCheck, BalancerCheck, CertificateCheck, Checks, Leg, NameCheck};

use crate::Lang;

/// The title of a leg.
pub fn title(lang: Lang, leg: Leg) -> String {
    match leg {
        Leg::Name => say!(lang, "Name", "域名解析"),
        Leg::Balancers => say!(lang, "Balancers", "负载均衡器"),
        Leg::Certificate => say!(lang, "Certificate", "证书"),
        Leg::App => say!(lang, "Application", "应用"),
    }
}

/// What has been found about a leg.
pub fn finding(lang: Lang, checks: &Checks, leg: Leg) -> String {
    match leg {
        Leg::Name => name(lang, &checks.name),
        Leg::Balancers => balancers(lang, &checks.balancers),
        Leg::Certificate => certificate(lang, &checks.certificate),
        Leg::App => app(lang, &checks.app),
    }
}

/// The broken leg in a few words.
pub fn obstacle(lang: Lang, checks: &Checks) -> Option<String> {
    Some(match checks.broken()? {
        // Nothing else would help.
        _ if checks.app == AppCheck::Missing => {
            say!(lang, "The application does not exist", "应用不存在")
        }
        Leg::Name if checks.name == NameCheck::Unknown => {
            say!(lang, "The name has no address", "域名没有解析记录")
        }
        Leg::Name => say!(lang, "The name leads elsewhere", "域名指向了别处"),
        Leg::Balancers => say!(lang, "No balancer serves it", "没有负载均衡器为其服务"),
        Leg::Certificate => say!(lang, "No valid certificate", "没有有效的证书"),
        Leg::App => say!(lang, "The application does not answer", "应用无法响应"),
    })
}

/// The state of HTTPS in a few words.
pub fn https(lang: Lang, check: &CertificateCheck) -> String {
    match *check {
        CertificateCheck::Off => say!(lang, "Off", "未启用"),
        CertificateCheck::Ordering => say!(lang, "Being ordered", "正在申请"),
        CertificateCheck::Present { days_left: ..0, .. } => say!(lang, "Expired", "已过期"),
        CertificateCheck::Present { days_left, is_due, .. } => {
            let time = match days_left {
                0 => say!(lang, "less than a day", "不足 1 天"),
                1 => say!(lang, "1 day", "1 天"),
                _ => say!(lang, "{days_left} days", "{days_left} 天"),
            };
            if is_due {
                say!(lang, "Expires in {time}", "即将过期，剩余 {time}")
            } else {
                say!(lang, "Valid for {time}", "有效，剩余 {time}")
            }
        }
        _ => say!(lang, "No certificate", "没有证书"),
    }
}

/// Where a certificate is from.
pub fn origin(lang: Lang, source: Source) -> String {
    match source {
        Source::Acme => say!(lang, "Renews itself", "自动续期"),
        Source::Upload => say!(lang, "Uploaded", "手动上传"),
        Source::File => say!(lang, "From a balancer's file", "来自负载均衡器的文件"),
    }
}

/// What to type in place of something that is no name.
pub fn invalid(lang: Lang, why: InvalidName) -> String {
    match why {
        InvalidName::Host => say!(
            lang,
            "Enter a name such as shop.example.com or *.example.com.",
            "请输入 shop.example.com 或 *.example.com 这样的域名。"
        ),
        InvalidName::NotAscii => say!(
            lang,
            "Enter it as your registrar shows it, beginning with xn--.",
            "请按注册商显示的形式输入，即以 xn-- 开头的编码。"
        ),
        InvalidName::Port => say!(
            lang,
            "Leave out the port. The balancers use their own.",
            "请去掉端口。负载均衡器使用自己的端口。"
        ),
        InvalidName::Address => {
            say!(lang, "Enter a name, not an IP address.", "请输入域名，而不是 IP 地址。")
        }
        InvalidName::Path => say!(
            lang,
            "A path is like /api, with at most 200 letters, digits and -._~/",
            "路径形如 /api，最多 200 个字母、数字或 -._~/"
        ),
    }
}

/// The names in one side of a difference, each with those of its settings, if its `path` is that of the whole list of domains.
pub fn names(path: &str, side: &Value) -> Option<String> {
    let all = side.as_array().filter(|_| path == "domains")?;
    let named = |it: &Value| {
        let mut settings = Vec::from_iter(
            it["settings"].as_object().into_iter().flatten().map(|it| it.0.as_str()),
        );
        settings.sort_unstable();
        let name = it["name"].as_str()?;
        Some(if settings.is_empty() {
            name.to_owned()
        } else {
            format!("{name} ({})", settings.join(", "))
        })
    };
    Some(Vec::from_iter(all.iter().filter_map(named)).join(", "))
}

/// For a certificate in a binary file, as Windows exports it.
pub fn not_pem(lang: Lang, file: &str) -> String {
    let (pfx, der) = ("openssl pkcs12 -nodes -in FILE", "openssl x509 -inform der -in FILE");
    say!(
        lang,
        "{file} is not PEM text. Convert a .pfx or .p12 with “{pfx}”, and a .cer with “{der}”.",
        "{file} 不是 PEM 文本。.pfx 或 .p12 请用“{pfx}”转换，.cer 请用“{der}”转换。"
    )
}

fn listed(lang: Lang, addresses: &[IpAddr]) -> String {
    let all = Vec::from_iter(addresses.iter().map(IpAddr::to_string));
    all.join(if lang == Lang::En { ", " } else { "、" })
}

fn name(lang: Lang, check: &NameCheck) -> String {
    match check {
        NameCheck::Asking => say!(lang, "Is being looked up.", "正在解析。"),
        NameCheck::Skipped => say!(
            lang,
            "Is not checked for a wildcard, or behind a proxy.",
            "通配域名和经过代理的域名不作检查。"
        ),
        NameCheck::Unknown => say!(lang, "Has no address.", "没有解析记录。"),
        NameCheck::Found { addresses } | NameCheck::Right { addresses } => {
            let all = listed(lang, addresses);
            say!(lang, "Leads to {all}.", "指向 {all}。")
        }
        NameCheck::Elsewhere { addresses, is_partly } => {
            let all = listed(lang, addresses);
            if *is_partly {
                say!(
                    lang,
                    "Also leads to {all}, where no balancer serves it.",
                    "还指向 {all}，那里没有为其服务的负载均衡器。"
                )
            } else {
                say!(
                    lang,
                    "Leads to {all}, where no balancer serves it.",
                    "指向 {all}，那里没有为其服务的负载均衡器。"
                )
            }
        }
    }
}

fn balancers(lang: Lang, check: &BalancerCheck) -> String {
    match check {
        BalancerCheck::Missing => say!(lang, "None runs.", "没有运行中的负载均衡器。"),
        BalancerCheck::Silent { balancer } => say!(
            lang,
            "{balancer} is out of contact. Start it again.",
            "{balancer} 已失联，请重新启动。"
        ),
        BalancerCheck::OtherGroup { group } if group.is_empty() => say!(
            lang,
            "None serves it, since the application has no label HAPROXY_GROUP.",
            "应用没有 HAPROXY_GROUP 标签，因此没有负载均衡器为其服务。"
        ),
        BalancerCheck::OtherGroup { group } => {
            say!(lang, "None serves the group {group}.", "没有负载均衡器服务于分组 {group}。")
        }
        BalancerCheck::Failing { balancer, reason, .. } => {
            say!(
                lang,
                "{balancer} does not serve it: {reason}.",
                "{balancer} 未为其提供服务：{reason}。"
            )
        }
        BalancerCheck::Serving { count, http_port, https_port } => {
            let ports = match https_port {
                Some(port) => {
                    say!(lang, "ports {http_port} and {port}", "端口 {http_port} 和 {port}")
                }
                None => say!(lang, "port {http_port}", "端口 {http_port}"),
            };
            match count {
                1 => say!(lang, "One serves it, on {ports}.", "1 个正在服务，使用{ports}。"),
                _ => say!(
                    lang,
                    "All {count} serve it, on {ports}.",
                    "{count} 个正在服务，使用{ports}。"
                ),
            }
        }
    }
}

fn certificate(lang: Lang, check: &CertificateCheck) -> String {
    match check {
        CertificateCheck::Off => {
            say!(lang, "None. It is served by HTTP.", "没有证书，通过 HTTP 提供服务。")
        }
        CertificateCheck::NotUploaded => {
            say!(lang, "None has been uploaded for this name.", "尚未为此域名上传证书。")
        }
        CertificateCheck::NoAuthority => say!(
            lang,
            "None is ordered until an operator has agreed to an authority's terms.",
            "运维人员同意证书颁发机构的条款后才会申请。"
        ),
        CertificateCheck::NoSecret { balancer } => say!(
            lang,
            "{balancer} cannot read the cluster's certificates. Start it with --cluster_secret_file.",
            "{balancer} 无法读取集群的证书。请使用 --cluster_secret_file 启动它。"
        ),
        CertificateCheck::Waiting => say!(
            lang,
            "Is ordered as soon as a balancer serves the domain.",
            "有负载均衡器为此域名服务后即会申请。"
        ),
        CertificateCheck::Ordering => say!(lang, "Is being ordered.", "正在申请。"),
        CertificateCheck::Failed { .. } => say!(
            lang,
            "The order has failed, and is repeated by itself.",
            "申请失败，稍后会自动重试。"
        ),
        CertificateCheck::Present { source, error, .. } => {
            let state = https(lang, check);
            let rest = match error {
                Some(_) => say!(lang, "Its renewal has failed", "续期失败"),
                None => origin(lang, *source),
            };
            say!(lang, "{state}. {rest}.", "{state}。{rest}。")
        }
    }
}

fn app(lang: Lang, check: &AppCheck) -> String {
    match check {
        AppCheck::Missing => say!(
            lang,
            "It does not exist. The domain waits for one with this id.",
            "应用不存在。再次创建同名应用后域名即可恢复。"
        ),
        AppCheck::NoPort => say!(
            lang,
            "It no longer has the port that the domain was given, or balancers cannot reach it. Give the domain another.",
            "应用已没有为此域名选定的端口，或负载均衡器无法访问该端口。请为域名另选端口。"
        ),
        AppCheck::Failing => say!(
            lang,
            "All its latest requests have failed with 5xx. See that it listens on this port, and read its logs.",
            "最近的请求全部以 5xx 失败。请确认应用在此端口监听，并查看日志。"
        ),
        AppCheck::Asleep => say!(
            lang,
            "It is asleep, and the next request wakes it.",
            "应用正在休眠，下一个请求会唤醒它。"
        ),
        AppCheck::Instances { wanted: 0, ready: 0 } => {
            say!(lang, "It is suspended.", "应用已暂停。")
        }
        AppCheck::Instances { ready, wanted } => say!(
            lang,
            "Instances that take requests: {ready} of {wanted}.",
            "可接收请求的实例：{ready}/{wanted}。"
        ),
    }
}
