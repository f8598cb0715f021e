//! The pages and forms of accounts, behind a real gate and on a real replicated log.

use console_data::forms::{Accepted, Rejected};
use coordination::{Config, Election, Node, NodeId};
use host::clock::Clock;
use host::cluster_secret::ClusterSecret;
use web::audit::samples::Recorder;
use web::auth::{self, Accounts, Gate, Login, Registrar, Rules, Source};

use super::*;

const PASSWORD: &str = "password=long+enough&repeated=long+enough";
const JSON: (&str, &str) = ("accept", "application/json");

struct Console {
    router: Router,
    trail: Recorder,
    _running: Box<dyn Send>,
}

fn login(name: &str) -> Login {
    Login::password(name, "long enough")
}

impl Console {
    async fn start(rules: Rules) -> Self {
        let (folder, election) = (tempfile::tempdir().unwrap(), Election::Mesos);
        let settings = Config::new(NodeId(1), folder.path(), || Clock.wall());
        let node = Box::pin(Node::start(settings)).await.unwrap();
        let leadership = node.session().campaign(election, bytes::Bytes::new()).await.unwrap();
        let accounts = Accounts::new(
            node.session(),
            Arc::new(ClusterSecret::of_masters(None, 1)),
            Default::default(),
        );
        let following =
            host::tasks::owned(accounts.clone().run(election, folder.path().to_owned()));
        let registrar = Some(Registrar { accounts: accounts.clone(), election });
        let config = ConsoleConfig { registrar, form_token: "t".into(), ..config() };
        let trail = Recorder::start(tempfile::tempdir().unwrap());
        let router =
            cluster_router(Arc::new(SampleCluster::default()), ChangeFeed::new().1, config)
                .merge(auth::session_routes(accounts.clone(), election))
                .layer(axum::Extension(trail.history.clone()));
        let router = trail.behind(Gate { rules, source: Source::Replica(accounts) }, router);
        Self { router, trail, _running: Box::new((following, leadership, node, folder)) }
    }

    /// With the operator `ann` and the viewer `vic`.
    async fn with_users() -> Self {
        let console = Self::start(Rules::default()).await;
        let first = console
            .accepts(&Login::None, "add", &format!("user=ann&role=operator&{PASSWORD}"))
            .await;
        assert!(first.reloads && first.next.unwrap().starts_with("/ui/sign-in?after=first-user"));
        console.accepts(&login("ann"), "add", &format!("user=+vic+&role=viewer&{PASSWORD}")).await;
        console
    }

    async fn get(&self, login: &Login, path: &str) -> TestResponse {
        send(self.router.clone(), login.sign(Request::get(path).body(Body::empty()).unwrap())).await
    }

    async fn post(
        &self,
        login: &Login,
        action: &str,
        body: &str,
        header: (&str, &str),
    ) -> TestResponse {
        let request =
            Request::post(format!("/ui/do/{action}")).header("sec-fetch-site", "same-origin");
        let request =
            request.header(header.0, header.1).body(Body::from(format!("{body}&token=t")));
        send(self.router.clone(), login.sign(request.unwrap())).await
    }

    async fn accepts(&self, login: &Login, form: &str, body: &str) -> Accepted {
        let answer = self.post(login, &format!("user-{form}"), body, JSON).await;
        assert_eq!(answer.status, 200, "{form} {body}: {}", answer.body);
        serde_json::from_str(&answer.body).unwrap()
    }

    async fn users(&self) -> String {
        self.get(&login("ann"), "/ui/api/v1/users").await.body
    }
}

#[tokio::test]
async fn users_are_listed_filtered_and_paged_and_groups_are_read_as_people_type_them() {
    let (console, ann) = (Console::with_users().await, login("ann"));
    console.accepts(&ann, "role", "user=vic&role=deployer&groups=+/shop/,+/blog，/a/b、").await;
    assert_has(&console.get(&ann, "/ui/users/vic").await, &["Deployer · /shop, /blog, /a/b"]);
    for query in ["q=BLOG", "state=deployer", "size=1&page=2"] {
        let page = console.get(&ann, &format!("/ui/users?{query}")).await.body;
        assert!(page.contains("data-key=\"vic\"") && !page.contains("data-key=\"ann\""), "{query}");
    }
    console.accepts(&ann, "role", "user=vic&role=operator&groups=/shop").await;
    assert!(console.accepts(&ann, "role", "user=ann&role=viewer").await.reloads);
    assert_eq!(console.get(&login("vic"), "/ui/users/nobody").await.status, 404);
}

#[tokio::test]
async fn wrong_input_is_explained_at_its_field_and_changes_nothing() {
    let (console, ann) = (Console::with_users().await, login("ann"));
    console.accepts(&ann, "token", "user=vic&label=ci").await;
    let before = console.users().await;
    for (form, body, status, field) in [
        ("add", "user=&role=viewer", 422, "user"),
        ("add", "user=&role=deployer&password=&repeated=", 422, "user"),
        ("add", "user=张三&role=viewer", 422, "user"),
        ("add", "user=vic&role=viewer", 409, "user"),
        ("add", "user=bob&role=viewer&password=short&repeated=short", 422, "password"),
        ("add", "user=bob&role=viewer&repeated=long+enouhg", 422, "repeated"),
        ("add", "user=bob&role=deployer&groups=,", 422, "groups"),
        ("role", "user=vic&role=deployer&groups=shop", 422, "groups"),
        ("role", "user=vic&role=", 422, ""),
        ("role", "user=ann&role=viewer", 409, ""),
        ("password", "user=ann&old_password=", 422, "old_password"),
        ("password", "user=ann&old_password=guess", 403, "old_password"),
        ("remove", "user=vic&typed=ann", 422, "typed"),
        ("remove", "user=ann&typed=ann&open_cluster=true", 409, ""),
        ("token", "user=vic&label=", 422, "label"),
        ("token", "user=vic&label=ci", 409, "label"),
        ("revoke", "user=vic&label=cd", 404, ""),
    ] {
        let (action, body) = (format!("user-{form}"), format!("{body}&{PASSWORD}"));
        let answer = console.post(&ann, &action, &body, JSON).await;
        let why: Rejected = serde_json::from_str(&answer.body).unwrap();
        assert_eq!(
            (answer.status.as_u16(), why.field.as_deref().unwrap_or("")),
            (status, field),
            "{body}"
        );
        let page = console.post(&ann, &action, &body, ("accept-language", "zh")).await;
        assert_has(&page, &["未做任何更改", "返回表单", &format!("?modal={action}")]);
        assert!(!page.body.contains(&why.message) && !page.body.contains("long enough"), "{body}");
    }
    assert_eq!(console.users().await, before);
    assert!(
        !console.trail.lines(30).await.concat().contains("张三"),
        "an invalid name was recorded"
    );
}

#[tokio::test]
async fn a_viewer_manages_only_their_own_password_and_tokens() {
    let (console, vic) = (Console::with_users().await, login("vic"));
    let before = console.users().await;
    for path in ["users", "users/ann", "users/nobody", "api/v1/users", "api/v1/users/ann", "audit"]
    {
        assert_eq!(console.get(&vic, &format!("/ui/{path}")).await.status, 403, "{path}");
    }
    for (form, user) in [
        ("add", "eve"),
        ("role", "vic"),
        ("remove", "vic"),
        ("password", "ann"),
        ("token", "ann"),
        ("revoke", "ann"),
    ] {
        let body = format!("user={user}&typed={user}&role=operator&label=x&{PASSWORD}");
        assert_eq!(
            console.post(&vic, &format!("user-{form}"), &body, JSON).await.status,
            403,
            "{form}"
        );
    }
    let forged = console.post(&vic, "user-token", "user=vic&label=x&token=forged", JSON).await;
    assert_eq!((forged.status.as_u16(), console.users().await), (403, before));
    let page = console.get(&vic, "/ui/users/vic?modal=user-role").await;
    assert_has(&page, &["open-user-password", "open-user-token"]);
    for hidden in ["open-user-role", "open-user-remove", "<dialog", "nav-users"] {
        assert!(!page.body.contains(hidden), "{hidden}");
    }
    let body =
        "user=vic&old_password=long+enough&password=+密码+%26+more+&repeated=+密码+%26+more+";
    assert!(console.accepts(&vic, "password", body).await.reloads);
    assert_eq!(console.get(&vic, "/ui/users/vic").await.status, 401);
    assert_eq!(
        console.get(&Login::password("vic", " 密码 & more "), "/ui/users/vic").await.status,
        200
    );
}

#[tokio::test]
async fn a_token_is_shown_once_works_until_it_is_revoked_and_stays_out_of_the_trail() {
    let (console, vic) = (Console::with_users().await, login("vic"));
    let page = console.post(&vic, "user-token", "user=vic&label=ci", ("accept", "text/html")).await;
    assert_eq!(page.headers["cache-control"], "no-store");
    assert!(!page.body.contains("http-equiv"), "a refresh would lose the token");
    let token = page.body.split(['<', '>']).find(|it| it.starts_with("ekiden_")).unwrap();
    let script = Login::token(token).unwrap();
    let later = console.get(&script, "/ui/users/vic").await;
    assert!(later.body.contains("data-key=\"ci\"") && !later.body.contains(token));
    console.accepts(&vic, "revoke", "user=vic&label=ci").await;
    assert_eq!(console.get(&script, "/ui/users/vic").await.status, 401);
    let lines = console.trail.lines(4).await;
    let (added, rest) = lines[2].split_once(" expires=").unwrap();
    assert_eq!(
        (added, rest.split_once(' ').unwrap().1),
        ("vic POST /ui/do/user-token ADD_TOKEN", "label=ci vic done")
    );
    assert_eq!(lines[3], "vic POST /ui/do/user-revoke REVOKE_TOKEN label=ci vic done");
}

#[tokio::test]
async fn removing_the_last_user_opens_the_cluster_only_on_request() {
    let (console, ann) = (Console::with_users().await, login("ann"));
    console.accepts(&ann, "remove", "user=vic&typed=vic").await;
    assert_has(&console.get(&ann, "/ui/users/ann?modal=user-remove").await, &["open_cluster"]);
    assert_eq!(console.post(&ann, "user-remove", "user=ann&typed=ann", JSON).await.status, 409);
    console.accepts(&ann, "remove", "user=ann&typed=ann&open_cluster=true").await;
    assert_has(&console.get(&Login::None, "/ui/users").await, &["No users yet"]);
    console.trail.lines(5).await;
    assert_has(
        &console.get(&Login::None, "/ui/audit").await,
        &["tried to remove user ann", "opened the cluster to everybody by removing user ann"],
    );
}

#[tokio::test]
async fn no_spelling_of_an_address_gets_around_the_credentials_for_administration() {
    let console = Console::start(Rules { locks_administration: true, ..Rules::default() }).await;
    let body = format!("user=eve&role=operator&{PASSWORD}");
    for (action, status) in [("user-add", 401), ("%75ser-add", 404), ("user%2Dadd", 404)] {
        assert_eq!(
            console.post(&Login::None, action, &body, JSON).await.status,
            status,
            "{action}"
        );
    }
    for path in ["users", "%75sers", "/users", "x/../users", "audit", "%61udit", "x/../audit"] {
        let page = console.get(&Login::None, &format!("/ui/{path}")).await.body;
        assert!(!page.contains("open-user-add") && !page.contains("btn-filter"), "{path}");
    }
}

#[tokio::test]
async fn a_balancer_that_opens_a_page_is_led_back_to_the_sign_in() {
    let console = Console::with_users().await;
    console.accepts(&login("ann"), "role", "user=vic&role=balancer").await;
    assert_eq!(console.get(&login("vic"), "/ui/api/v1/cluster").await.status, 403);
    let request = Request::get("/").header("accept", "text/html").body(Body::empty()).unwrap();
    let answer = send(console.router.clone(), login("vic").sign(request)).await;
    let page = console.get(&login("vic"), answer.headers["location"].to_str().unwrap()).await;
    assert_has(&page, &["cannot use the consoles", "current-password"]);
}
