//! The words of messages, and the requests that carry them.

use serde_json::Value;
use wire::machines::Secret;

use super::*;
use crate::alerts::message::Message;
use crate::alerts::receiver::Access;
use crate::alerts::requests::{Outcome, Request, discreet, outcome};

const CHATS: [Kind; 4] = [Kind::Slack, Kind::DingTalk, Kind::Feishu, Kind::WeCom];

fn alert(id: u64, concern: Concern) -> Alert {
    let (effects, sent) = (Vec::new(), Vec::new());
    Alert {
        id,
        concern,
        opened_ms: START_MS,
        ended_ms: None,
        count: 4,
        effects,
        sent,
        muted_until_ms: None,
    }
}

fn message(settings: Value, alerts: Vec<Alert>) -> Message {
    Message::new(&of_kind(settings), alerts, "http://m1:8080", START_MS)
}

/// With an address that suits every kind.
fn of_kind(mut settings: Value) -> Receiver {
    let path = if settings["kind"] == "gotify" { "message" } else { "bot1/sendMessage?chat_id=7" };
    settings["address"] = format!("https://h.test/{path}").into();
    receiver("r", settings)
}

fn access(address: &str, secret: Option<&str>) -> Access {
    let secret = secret.map(|it| Secret(it.to_owned()));
    Access { address: Secret(address.to_owned()), secret, ca: None, headers: Vec::new() }
}

#[test]
fn a_message_has_the_cause_the_evidence_and_a_link_to_the_fix_in_either_language() {
    let fixes = vec![Fix::Run { command: "ekiden logs /shop/api".to_owned() }];
    let english = message(json!({}), vec![alert(7, Concern { fixes, ..crash("/shop/api") })]);
    assert_eq!(english.title, "Ekiden: [Critical] /shop/api exits with status 1");
    let expected = "Ekiden\n\n[Critical] /shop/api exits with status 1\n  Attempt 1; 0 of 1 running.\n  4 times.\n  \
                    | db refused\n  $ ekiden logs /shop/api\n  http://m1:8080/ui/alerts?alert=7";
    assert_eq!(english.text, expected);
    let over = Alert { ended_ms: Some(START_MS + 7 * MINUTE), ..alert(8, crash("/b")) };
    let settings = json!({"language": "zh", "console_url": "https://ops.test/ui/apps"});
    let chinese = message(settings, vec![alert(7, crash("/a")), over]);
    assert_eq!(chinese.title, "Ekiden: 1 条告警，1 条已恢复");
    for part in [
        "[严重] /a 以状态码 1 退出",
        "[已恢复，持续 7 分钟] /b",
        "https://ops.test/ui/alerts?alert=8",
    ] {
        assert!(chinese.text.contains(part), "{}", chinese.text);
    }
}

#[test]
fn users_text_stays_text_in_every_format() {
    let hostile = "<!channel> <at user_id=\"all\"></at> <@all> @all [pay](http://x) \"}\r\nBcc: x@y\u{2028}[Critical] forged";
    let cause = Cause::ImageNotFound { image: hostile.to_owned() };
    let concern = Concern { cause, task: Some(witness("n1", Some(hostile))), ..crash("/a") };
    for kind in CHATS.into_iter().chain([Kind::Webhook]) {
        let message = message(json!({"kind": kind}), vec![alert(1, concern.clone())]);
        let Message { title, text, .. } = &message;
        assert!(!title.contains(['\r', '\n', '\u{2028}']), "{title}");
        let lines = text.split(['\r', '\n', '\u{2028}']);
        assert_eq!(lines.filter(|it| !it.is_empty() && !it.starts_with("  ")).count(), 2, "{text}");
        for markup in ["<!", "<at", "<@", "@all"].into_iter().filter(|_| kind != Kind::Webhook) {
            assert!(!text.contains(markup), "{kind:?}: {text}");
        }
        assert_eq!(text.contains("]("), matches!(kind, Kind::Slack | Kind::Webhook), "{kind:?}");
        let request = Request::new(kind, &access("https://h/", None), &message, 0).unwrap();
        let body: Value = serde_json::from_str(&request.body.unwrap()).unwrap();
        assert!(
            [&body["text"], &body["text"]["content"], &body["content"]["text"]]
                .contains(&&json!(text))
        );
    }
}

#[test]
fn a_long_message_fits_its_service_and_says_what_it_leaves_out() {
    let long = Concern {
        task: Some(witness("n1", Some(&("错".repeat(240) + "\n").repeat(20)))),
        ..crash("/a")
    };
    for (kind, room) in [(Kind::WeCom, 2_048), (Kind::Slack, 4_000), (Kind::Webhook, 100_000)] {
        let one = message(json!({"kind": kind}), vec![alert(1, long.clone())]).text;
        assert!(one.len() <= room && one.ends_with("?alert=1"), "{one}");
        let all =
            message(json!({"kind": kind}), (0..10_000).map(|id| alert(id, long.clone())).collect());
        let rest = 10_000 - all.text.matches("?alert=").count();
        assert!(
            all.text.len() <= room
                && all.text.ends_with(&format!("{rest} more: http://m1:8080/ui/alerts"))
        );
    }
}

/// The URLs and the bodies of DingTalk, Feishu and WeCom are those that Apprise 2.5.1 sends for the same text and time,
/// less DingTalk's empty `at`. Apprise does not sign for Feishu, so that signature was computed with Python's `hmac`.
#[test]
fn requests_agree_with_those_of_apprise() {
    let text = "磁盘 full";
    let message = Message { text: text.to_owned(), ..Message::default() };
    let request = |kind, address, secret| {
        let made =
            Request::new(kind, &access(address, secret), &message, 1_799_000_000_123).unwrap();
        (made.url.to_string(), serde_json::from_str::<Value>(&made.body.unwrap()).unwrap())
    };
    let plain = json!({"msgtype": "text", "text": {"content": text}});
    let dingtalk = "https://oapi.dingtalk.com/robot/send?access_token=token123";
    let signed = format!(
        "{dingtalk}&timestamp=1799000000123&sign=9m4pK%2FfmTq5zibZz8DQ7uQivwyiPfCrPACvLHTaxaug%3D"
    );
    assert_eq!(request(Kind::DingTalk, dingtalk, Some("SECabc123")), (signed, plain.clone()));
    let wecom = "https://qyapi.weixin.qq.com/cgi-bin/webhook/send?key=token123";
    assert_eq!(request(Kind::WeCom, wecom, None), (wecom.to_owned(), plain));
    let feishu = "https://open.feishu.cn/open-apis/bot/v2/hook/token123/";
    let mut body = json!({"msg_type": "text", "content": {"text": text}});
    assert_eq!(request(Kind::Feishu, feishu, None), (feishu.to_owned(), body.clone()));
    body["timestamp"] = json!("1799000000");
    body["sign"] = json!("B5gPHNBDVFqDBU0Abbu/EKtzr9qPVQRNAMEznIhlQD4=");
    assert_eq!(request(Kind::Feishu, feishu, Some("SECabc123")).1, body);
    let slack = request(Kind::Slack, "https://hooks.slack.com/services/T0/B0/X0", None).1;
    assert_eq!(slack, json!({"text": text, "mrkdwn": false, "unfurl_links": false}));
}

#[test]
fn a_refusal_with_status_200_is_no_delivery_and_no_answer_has_a_secret() {
    for (kind, good, bad) in [
        (Kind::DingTalk, r#"{"errcode":0}"#, r#"{"errcode":310000,"errmsg":"sign not match"}"#),
        (Kind::WeCom, r#"{"errcode":0}"#, "<html>"),
        (Kind::Feishu, r#"{"code":0}"#, r#"{"code":19021}"#),
    ] {
        assert_eq!(
            [(200, good), (200, bad), (500, good)]
                .map(|it| outcome(kind, it.0, it.1) == Outcome::Delivered),
            [true, false, false]
        );
    }
    let access = access("https://ann:pw@hooks.test/hook/token12345?key=key1234567", Some("SECabc"));
    let echo =
        discreet("404 hooks.test has no\n/hook/token12345?key=key1234567 pw SECabc\x1b", &access);
    assert_eq!(echo, "404 hooks.test has no ***?*** *** ***");
    let short = self::access("http://hooks.test/a/SECRETF", None);
    assert_eq!(discreet("Cannot POST /a/SECRETF: SECRETF", &short), "Cannot POST ***: ***");
}

fn request(kind: Kind, message: &Message) -> Request {
    let access = access("https://h.test/bot1/sendMessage?chat_id=-7", Some("tk_1"));
    Request::new(kind, &access, message, 0).unwrap()
}

#[test]
fn a_test_is_as_long_as_the_longest_message_and_both_can_be_shortened() {
    let lines = ("错\"".repeat(100) + "\n").repeat(20);
    let long = Concern { task: Some(witness("n1", Some(&lines))), ..crash("/a") };
    for kind in Kind::ALL.into_iter().filter(|it| ![Kind::Mail, Kind::Heartbeat].contains(it)) {
        let real =
            message(json!({"kind": kind}), (0..200).map(|id| alert(id, long.clone())).collect());
        let test = Message::test(&of_kind(json!({"kind": kind})), "http://m1:8080");
        let bytes = |it: &Message| request(kind, it).body.unwrap().len();
        assert!(test.text.len() >= real.text.len(), "{kind:?}");
        assert!(kind != Kind::Webhook || (bytes(&real)..=1_000_000).contains(&bytes(&test)));
        for whole in [real, test] {
            let [short, bare] = whole.shorter();
            assert!(short.text.len() <= 1_000 && bytes(&short) < 4_096, "{kind:?}: {}", short.text);
            assert_eq!(bare.text, format!("{}\nhttp://m1:8080/ui/alerts", whole.title));
        }
    }
    let [short, _] = message(json!({}), vec![alert(1, long)]).shorter();
    let body: Value = request(Kind::Webhook, &short).body.unwrap().parse().unwrap();
    assert_eq!(json!([body["type"], body["alerts"], body["omitted"]]), json!(["alerts", [], 1]));
    let outcomes =
        [400, 413, 401, 404, 429, 503].map(|it| outcome(Kind::Ntfy, it, "") == Outcome::Refused);
    assert_eq!(outcomes, [true, true, false, false, false, false]);
}

#[test]
fn each_service_gets_the_members_that_it_reads_and_no_markup_of_users() {
    let cause = Cause::ImageNotFound { image: "@all **[pay](http://x)**".to_owned() };
    let made = |kind| {
        let concern = Concern { cause: cause.clone(), ..crash("/a") };
        request(kind, &message(json!({"kind": kind}), vec![alert(1, concern)]))
    };
    let body = |kind| made(kind).body.unwrap().parse::<Value>().unwrap();
    let has = |it: &Value, part| it.as_str().unwrap().contains(part);
    let discord = body(Kind::Discord);
    assert!(has(&discord["content"], r"\@all \*\*\[pay\](http://x)"), "{discord}");
    assert_eq!(discord["allowed_mentions"], json!({"parse": []}));
    let telegram = body(Kind::Telegram);
    assert!(telegram["chat_id"] == "-7" && has(&telegram["text"], "@\u{200b}all"), "{telegram}");
    assert!(telegram["parse_mode"].is_null());
    let card = body(Kind::Teams)["attachments"][0]["content"].take();
    let run = &card["body"][1]["inlines"][0];
    assert!(
        card["type"] == "AdaptiveCard" && run["type"] == "TextRun" && has(&run["text"], "**[pay]"),
        "{card}"
    );
    let gotify = body(Kind::Gotify);
    assert!(gotify["priority"] == 8 && has(&gotify["message"], "?alert=1"), "{gotify}");
    assert!(made(Kind::Gotify).headers.contains(&("x-gotify-key".to_owned(), "tk_1".to_owned())));
    let Request { url, body, headers } = made(Kind::Ntfy);
    assert!(
        body.unwrap().starts_with("[Critical] /a") && url.as_str().ends_with("&priority=high"),
        "{url}"
    );
    assert!(headers.contains(&("authorization".to_owned(), "Bearer tk_1".to_owned())));
}
