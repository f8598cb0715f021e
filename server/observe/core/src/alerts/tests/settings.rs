//! The settings of receivers and of mutes.

use serde_json::Value;

use super::*;
use crate::alerts::receiver::{Access, Security, settle};

type Settled = (Receiver, Access);

fn after(old: Option<&Settled>, settings: Value) -> Result<Settled, String> {
    let old = old.map(|(shown, access)| (shown, Some(access.clone())));
    settle("值班 1", old, serde_json::from_value(settings).unwrap(), START_MS)
}

#[test]
fn the_kind_follows_from_the_address_unless_it_was_chosen() {
    let mut last = None;
    for (settings, kind) in [
        (json!({"address": "https://hooks.slack.com/services/x"}), Kind::Slack),
        (json!({"address": "https://oapi.dingtalk.com/robot/send?access_token=x"}), Kind::DingTalk),
        (json!({"address": "https://open.larksuite.com/open-apis/bot/v2/hook/x"}), Kind::Feishu),
        (json!({"address": "https://qyapi.weixin.qq.com/cgi-bin/webhook/send?key=x"}), Kind::WeCom),
        (json!({"address": "https://discord.com/api/webhooks/1/x"}), Kind::Discord),
        (json!({"address": "https://discord.com/api/webhooks/1/x/slack"}), Kind::Slack),
        (
            json!({"address": "https://api.telegram.org/bot1:x/sendMessage?chat_id=2"}),
            Kind::Telegram,
        ),
        (json!({"address": "https://a.environment.api.powerplatform.com/x"}), Kind::Teams),
        (json!({"address": "https://ntfy.sh/x", "kind": "webhook"}), Kind::Webhook),
        (json!({"severity": "critical"}), Kind::Webhook),
        (json!({"address": "https://ntfy.sh/x"}), Kind::Ntfy),
        (json!({"address": "https://notdiscord.com/x"}), Kind::Webhook),
        (json!({"address": " https://hooks.slack.com.evil.test/x\n"}), Kind::Webhook),
        (json!({"kind": "heartbeat"}), Kind::Heartbeat),
        (json!({"address": "https://other.test/ping"}), Kind::Heartbeat),
    ] {
        last = Some(after(last.as_ref(), settings).unwrap());
        assert_eq!(last.as_ref().unwrap().0.kind, kind);
    }
}

#[test]
fn a_change_keeps_the_rest_but_no_password_goes_to_another_host() {
    let first = json!({"address": "smtp://ops%40a.test@mail.test", "secret": "p#w", "to": ["b@a.test"], "groups": ["shop"]});
    let first = after(None, first).unwrap();
    let second = after(Some(&first), json!({"severity": "critical", "groups": ["/"]})).unwrap();
    let expected = Receiver { severity: Severity::Critical, groups: Vec::new(), ..first.0.clone() };
    assert_eq!((&second.0, first.0.from.as_deref()), (&expected, Some("ops@a.test")));
    let smtp = second.1.smtp().unwrap();
    assert_eq!(
        (smtp.port, smtp.security, smtp.login.unwrap().1.0),
        (587, Security::StartTls, "p#w".to_owned())
    );
    let moved = after(Some(&first), json!({"address": "smtp://ops@evil.test"})).unwrap_err();
    assert!(moved.contains("needs a password"), "{moved}");
}

#[test]
fn mistakes_get_a_cure_that_repeats_no_secret() {
    let mail = |address: &str| json!({"address": address, "from": "a@a.test", "to": ["b@a.test"]});
    let hook = "https://hooks.slack.com/sesame";
    for (settings, cure) in [
        (json!({}), "needs an address"),
        (json!({"address": "hooks.test/sesame"}), "begins with https://"),
        (json!({"address": "file:///etc/sesame"}), "begins with https://"),
        (json!({"address": "sesame@a.test"}), "mail needs a server"),
        (mail("smtp://u:sesame@h:465"), "smtps://"),
        (mail("smtp://u:sesame@h?tls=none"), "not sent without TLS"),
        (mail("smtp://u:se#same@h"), "as the secret"),
        (mail(hook), "has no `from`"),
        (json!({"address": "smtp://u:sesame@h", "to": ["b@a.test"]}), "needs a sender"),
        (json!({"address": "smtp://u:sesame@h"}), "recipient"),
        (json!({"address": hook, "kind": "mail"}), "must begin with smtp://"),
        (json!({"address": hook, "secret": "sesame"}), "has no `secret`"),
        (json!({"address": hook, "kind": "heartbeat", "groups": ["/a"]}), "has no `groups`"),
        (json!({"address": hook, "groups": ["/A B"]}), "is no group"),
        (json!({"address": hook, "language": "fr"}), "`en` or `zh-CN`"),
        (json!({"address": hook, "console_url": "javascript:x"}), "`console_url`"),
    ] {
        let refusal = after(None, settings).unwrap_err();
        assert!(refusal.contains(cure) && !refusal.contains("sesame"), "{cure}: {refusal}");
    }
    assert!(settle("a'; rm", None, Settings::default(), 0).unwrap_err().contains("letters"));
}

#[test]
fn a_mute_names_one_thing_for_a_limited_time_and_replaces_an_earlier_one() {
    let mut night = Night::new();
    for (request, cure) in [
        (json!({"seconds": 60}), "exactly one"),
        (json!({"app": "/a", "host": "n", "seconds": 60}), "exactly one"),
        (json!({"app": "", "seconds": 60}), "`/` mutes everything"),
        (json!({"app": "/a", "seconds": 0}), "30 days"),
        (json!({"alert": 1, "seconds": 60}), "not open"),
    ] {
        let refusal = night.core.book().target_of(&serde_json::from_value(request).unwrap());
        assert!(refusal.unwrap_err().to_string().contains(cure), "{cure}");
    }
    night.mute(json!({"app": "a", "seconds": 600}));
    let shorter = night.mute(json!({"app": "/a", "seconds": 60}));
    assert_eq!(Vec::from_iter(night.core.book().mutes.values()), [&shorter]);
}

#[test]
fn headers_are_kept_like_a_secret_and_a_flawed_one_is_refused_without_its_value() {
    let first = json!({"address": "https://a.test/x", "headers": ["X-Key:  sesame ", ""]});
    let first = after(None, first).unwrap();
    let names = |settings| after(Some(&first), settings).unwrap().0.headers;
    assert_eq!(names(json!({"address": "https://a.test/y"})), ["X-Key"]);
    assert!(
        names(json!({"address": "https://b.test/x"})).is_empty()
            && names(json!({"headers": [""]})).is_empty()
    );
    assert_eq!(requests::discreet("bad key sesame", &first.1), "bad key ***");
    for (settings, words) in [
        (json!({"headers": ["sesame"]}), "header 1 must be like"),
        (json!({"headers": ["A: 1", "B: sesame\r\nC: 2"]}), "header 2 must be like"),
        (json!({"headers": ["HOST: sesame"]}), "is set by Ekiden"),
        (json!({"address": "smtp://a.test", "headers": ["A: sesame"]}), "has no `headers`"),
        (json!({"address": "https://api.telegram.org/botsesame"}), "sendMessage?chat_id="),
        (json!({"address": "https://ntfy.sh"}), "TOPIC"),
        (json!({"kind": "gotify"}), "/message?token="),
    ] {
        let error = after(Some(&first), settings).unwrap_err();
        assert!(error.contains(words) && !error.contains("sesame"), "{error}");
    }
}
