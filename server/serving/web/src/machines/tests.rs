//! The register on a master with a real log, behind its gate and its TLS.

use std::fs;

use ::http::Request;
use axum::routing::get;
use axum::{Extension, Router};
use bytes::Bytes;
use coordination::{NodeId, Timing};
use futures_util::FutureExt as _;
use http_body_util::BodyExt as _;
use model::Timestamp;
use net::certificate::seal::Purpose;
use net::joining::{Invitation, JoinToken, NodeFolder, Renewal};
use net::tls::authority::{Holder, YEAR, term_of};
use net::tls::request::{NewKey, ProvenKey};
use net::tls::{self, Role, Settings};
use serde_json::{Value, json};
use tempfile::TempDir;
use wire::machines::{
    Admission, Application, JOIN_PATH, NODE_PATH, NewToken, PATH, Scope, TOKENS_PATH,
};

use super::*;
use crate::audit::samples::Recorder;
use crate::auth::users::NewUser;
use crate::auth::{Accounts, Caller, Gate, Identity, Login, Registrar, Rules, Source};
use crate::{Access, Site, listen};

const SECRET: [u8; 32] = [7; 32];
const PASSWORD: &str = "long enough";
const CLUSTER: Caller = Caller { identity: Identity::Cluster, acls: None };
const LONG_AGO: Timestamp = Timestamp::from_millis(1_600_000_000_000);

struct Master {
    machines: Machines,
    address: String,
    folder: TempDir,
    trail: Recorder,
    _running: (coordination::Leadership, coordination::Node),
}

/// A machine with one node.
struct Joined {
    name: NodeName,
    key: NewKey,
    admission: Admission,
}

fn ip(last: u8) -> IpAddr {
    [192, 0, 2, last].into()
}

fn application(service: Service, address: IpAddr, key: &NewKey) -> Application {
    let nodes = [(service, key.request.clone())].into();
    Application { address, name: "a".to_owned(), hosts: Vec::new(), ports: Vec::new(), nodes }
}

#[track_caller]
fn assert_refused<T: fmt::Debug>(outcome: Result<T, ApiError>, words: &str) {
    let message = outcome.unwrap_err().message;
    assert!(message.contains(words), "expected `{words}` in `{message}`");
}

impl Master {
    /// With the operator `ann` and the viewer `vic`.
    async fn start() -> Self {
        let (folder, election) = (tempfile::tempdir().unwrap(), Election::Mesos);
        let node = coordination::Node::start(coordination::Config {
            address: "127.0.0.1:2888".to_owned(),
            timing: Timing { election_timeout: Duration::from_secs(2) },
            ..coordination::Config::new(NodeId(1), folder.path().join("data"), || Clock.wall())
        });
        let node = Box::pin(node).await.unwrap();
        let leadership = node.session().campaign(election, Bytes::new()).await.unwrap();
        let own = Holder::parse(Role::Master, "127.0.0.1").unwrap();
        let own = Authority::open(folder.path(), LONG_AGO)
            .unwrap()
            .issue(&own, Clock.wall(), YEAR)
            .unwrap();
        let endpoint =
            Endpoint::new(Settings::of_folder(Role::Master, &own), Clock.wall()).unwrap();
        let listener = listen::bind(([127, 0, 0, 1], 0).into()).await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let secret = Arc::new(ClusterSecret::from_bytes(SECRET));
        let config = Config {
            secret: Some(Arc::clone(&secret)),
            tls: Tls::Folder(folder.path().to_owned()),
            address: Server::parse(&address, 0).unwrap(),
            http_port: 8080,
            peer_port: 2888,
            certificate_lifetime: YEAR,
            settings: SharedSettings::default(),
            is_encrypted: |_| false,
            endpoints: vec![Arc::clone(&endpoint)],
        };
        let machines = Machines::new(&node, config);
        tokio::spawn(machines.clone().run());
        let accounts = || Accounts::new(node.session(), Arc::clone(&secret), Default::default());
        let registrar = Registrar { accounts: accounts(), election };
        for (name, role) in [("ann", "operator"), ("vic", "viewer")] {
            let user: NewUser =
                serde_json::from_value(json!({"name": name, "role": role, "password": PASSWORD}))
                    .unwrap();
            registrar.add(&CLUSTER, user).await.unwrap();
        }
        let gate = Gate {
            rules: Rules::default(),
            source: Source::Replica(accounts().with_machines(machines.clone())),
        };
        let has_seal = async |seal: Option<Extension<BalancerSeal>>| seal.is_some().to_string();
        let router = Router::new()
            .route(wire::certificates::STORE_PATH, get(has_seal))
            .merge(machines.routes());
        let trail = Recorder::start(tempfile::tempdir().unwrap());
        let site =
            Site::new(trail.behind(gate, router), Access::default().with_tls(Some(endpoint)));
        tokio::spawn(listen::serve(listener, site, Default::default(), Default::default()));
        Self { machines, address, folder, trail, _running: (leadership, node) }
    }

    async fn token(&self, scope: Scope) -> JoinToken {
        let created =
            self.machines.create_token(&CLUSTER, NewToken { scope, valid_for_seconds: None }).await;
        created.unwrap().command.0.split(' ').nth(2).unwrap().parse::<Invitation>().unwrap().token
    }

    async fn admit(
        &self,
        token: &JoinToken,
        service: Service,
        address: IpAddr,
        from: IpAddr,
    ) -> Result<Joined, ApiError> {
        let key = NewKey::generate().unwrap();
        let admission =
            self.machines.admit(&token.id, &application(service, address, &key), from).await?;
        Ok(Joined { name: NodeName { service, address }, key, admission })
    }

    async fn join(&self, service: Service, last: u8) -> Joined {
        self.admit(&self.token(Scope::Master).await, service, ip(last), ip(last)).await.unwrap()
    }

    /// The status and the body.
    async fn send(&self, login: &Login, line: &str, body: Value) -> String {
        let settings = Settings {
            authorities: vec![self.folder.path().join("ca.pem")],
            ..Settings::new(Role::Client)
        };
        self.send_with(settings, login, line, body).await
    }

    async fn send_with(
        &self,
        settings: Settings,
        login: &Login,
        line: &str,
        body: Value,
    ) -> String {
        let (method, path) = line.split_once(' ').unwrap();
        let request =
            Request::builder().method(method).uri(path).header("content-type", "application/json");
        let body = if body.is_null() { Bytes::new() } else { body.to_string().into() };
        let endpoint = Endpoint::new(settings, Clock.wall()).ok();
        let stream = tls::connect_with(endpoint, &self.address, Role::Master).await.unwrap();
        let response = net::client::send(stream, login.sign(request.body(body).unwrap())).await;
        let (head, body) = response.unwrap().into_parts();
        format!(
            "{} {}",
            head.status.as_u16(),
            String::from_utf8_lossy(&body.collect().await.unwrap().to_bytes())
        )
    }
}

impl Joined {
    fn token(&self) -> String {
        joining::node_token(
            self.name,
            &ClusterSecret::from_bytes(self.admission.nodes[&self.name.service].secret.0),
        )
    }

    fn login(&self) -> Login {
        Login::token(&self.token()).unwrap()
    }

    async fn install(&self) -> (TempDir, NodeFolder) {
        let folder = tempfile::tempdir().unwrap();
        for (name, text) in [
            ("ca.pem", self.admission.authority.as_ref().unwrap()),
            ("cert.pem", self.admission.nodes[&self.name.service].certificate.as_ref().unwrap()),
            ("key.pem", &self.key.key.0),
            ("token", &self.token()),
        ] {
            fs::write(folder.path().join(name), text).unwrap();
        }
        let node = NodeFolder::at(folder.path());
        net::masters::remember(node.masters_file(), self.admission.masters.clone()).await.unwrap();
        (folder, node)
    }
}

#[tokio::test]
async fn a_token_for_agents_brings_nothing_that_a_master_has() {
    let master = Master::start().await;
    let token = master.token(Scope::Agent).await;
    assert_refused(
        master.admit(&token, Service::Master, ip(2), ip(2)).await.map(drop),
        "cannot make a master",
    );
    assert_eq!(master.machines.members().await.unwrap().len(), 1);
    let cluster = Seal::new(&ClusterSecret::from_bytes(SECRET));
    let stored = cluster.close(Purpose::Secret("/db"), &"value");
    for service in [Service::Agent, Service::Lb, Service::Dns] {
        let joined = master.admit(&token, service, ip(2), ip(2)).await.unwrap();
        assert!(joined.admission.master.is_none());
        let own = Seal::new(&ClusterSecret::from_bytes(joined.admission.nodes[&service].secret.0));
        assert_eq!(own.open::<String>(Purpose::Secret("/db"), &stored), None);
        let (folder, _) = joined.install().await;
        let as_master =
            Endpoint::new(Settings::of_folder(Role::Master, folder.path()), Clock.wall());
        assert!(as_master.unwrap_err().to_string().contains("`master` is needed"));
    }
}

#[tokio::test]
async fn a_master_gets_the_next_number_and_keeps_it_when_it_applies_again() {
    let master = Master::start().await;
    for (last, number) in [(7, 2), (8, 3), (7, 2)] {
        let keys = master.join(Service::Master, last).await.admission.master.unwrap();
        assert_eq!((keys.number, keys.cluster_secret.0), (number, SECRET));
    }
}

#[tokio::test]
async fn removing_a_member_also_revokes_its_node() {
    let master = Master::start().await;
    let node = master.machines.node(master.join(Service::Master, 2).await.name).unwrap();
    master.machines.0.cluster.change(coordination::MemberChange::Remove(NodeId(2))).await.unwrap();
    master.machines.removed(&node).await;
    assert_eq!(master.machines.records().machines(), []);
}

#[tokio::test]
async fn expired_revoked_and_foreign_tokens_are_told_apart() {
    let master = Master::start().await;
    let token = master.token(Scope::Agent).await;
    let tomorrow = Timestamp::from_millis(Clock.wall().as_millis() + 86_400_000);
    let records = master.machines.records();
    assert!(matches!(
        records.check_token(&token.id, [].iter(), tomorrow),
        Err(Refusal::Expired(_))
    ));
    assert_eq!([Clock.wall(), tomorrow].map(|now| records.tokens(now).len()), [1, 0]);

    master.machines.revoke_token(&CLUSTER, &token.id).await.unwrap();
    // An agent that was set up by hand has the cluster secret.
    let guessed = JoinToken::derive(&ClusterSecret::from_bytes(SECRET), &token.id, None);
    for (token, words) in [(token, "has been revoked"), (guessed, "not one of this cluster's")] {
        let application = application(Service::Agent, ip(2), &NewKey::generate().unwrap());
        let envelope = token.close(Purpose::Joining(JOIN_PATH), &application);
        let answer = master.send(&Login::None, &format!("POST {JOIN_PATH}"), json!(envelope)).await;
        assert!(answer.starts_with("403") && answer.contains(words), "{answer}");
    }
    assert!(
        master
            .trail
            .lines(2)
            .await
            .iter()
            .all(|it| it.contains("ADD_MACHINE") && it.ends_with("refused"))
    );
    assert_eq!(master.machines.records().machines(), []);
}

#[tokio::test]
async fn only_a_machine_itself_can_replace_its_nodes() {
    let master = Master::start().await;
    let (first, token) = (master.join(Service::Agent, 2).await, master.token(Scope::Agent).await);
    let node = master.machines.node(first.name).unwrap();
    master.machines.invite_master(ip(3)).await.unwrap();
    for taken in [ip(2), ip(3), [127, 0, 0, 1].into()] {
        assert_refused(
            master.admit(&token, Service::Agent, taken, ip(9)).await.map(drop),
            "correct --ip",
        );
    }
    let again = application(Service::Agent, ip(2), &first.key);
    master.machines.admit(&token.id, &again, ip(2)).await.unwrap();
    assert!(master.machines.removed(&node).now_or_never().is_none());
    master.join(Service::Agent, 2).await;
    master.machines.removed(&node).await;
    assert_refused(master.machines.admit(&token.id, &again, ip(2)).await, "was removed");
}

#[tokio::test]
async fn a_bad_application_stores_nothing() {
    let master = Master::start().await;
    let (token, here) = (master.token(Scope::Master).await, IpAddr::from([127, 0, 0, 2]));
    let closed = tokio::net::TcpSocket::new_v4().unwrap();
    closed.bind((here, 0).into()).unwrap();
    let good = application(Service::Master, here, &NewKey::generate().unwrap());
    for (bad, words) in [
        (
            Application { ports: vec![closed.local_addr().unwrap().port()], ..good.clone() },
            "in the firewall",
        ),
        (Application { ports: vec![1; 5], ..good.clone() }, "4 ports"),
        (Application { hosts: vec!["a b".to_owned()], ..good.clone() }, "neither a host name"),
        (Application { address: [0, 0, 0, 0].into(), ..good.clone() }, "correct --ip"),
        (Application { nodes: [].into(), ..good.clone() }, "needs a node"),
        (
            Application { nodes: [(Service::Agent, String::new())].into(), ..good.clone() },
            "not valid",
        ),
    ] {
        assert_refused(master.machines.admit(&token.id, &bad, here).await, words);
    }
    assert_eq!(master.machines.records().machines(), []);
    assert_eq!(master.machines.members().await.unwrap().len(), 1);
}

#[tokio::test]
async fn only_operators_see_and_make_tokens_and_the_trail_has_no_secret() {
    let master = Master::start().await;
    let (ann, vic) = (Login::password("ann", PASSWORD), Login::password("vic", PASSWORD));
    let create = format!("POST {TOKENS_PATH}");
    let created: Value =
        serde_json::from_str(&master.send(&ann, &create, json!({})).await[4..]).unwrap();
    let id = created["id"].as_str().unwrap();
    assert_eq!(
        master.trail.lines(1).await,
        [format!("ann {create} ADD_JOIN_TOKEN {id} (agent) done")]
    );
    for body in
        [json!({"valid_for_seconds": 0}), json!({"valid_for_seconds": u64::MAX}), json!({"ttl": 1})]
    {
        assert!(master.send(&ann, &create, body).await.starts_with("422"));
    }
    let (agent, lb) =
        (master.join(Service::Agent, 2).await.login(), master.join(Service::Lb, 2).await.login());
    for line in [
        create,
        format!("GET {TOKENS_PATH}"),
        format!("GET {PATH}"),
        format!("DELETE {TOKENS_PATH}/{id}"),
    ] {
        for (login, status) in
            [(&Login::None, "401"), (&agent, "401"), (&lb, "403"), (&vic, "403"), (&ann, "20")]
        {
            let body = if line.starts_with("POST") { json!({}) } else { Value::Null };
            let answer = master.send(login, &line, body).await;
            assert!(answer.starts_with(status), "{line}: {answer}");
        }
    }
}

#[tokio::test]
async fn only_a_balancer_gets_a_key_for_the_stored_certificates() {
    let (master, line) = (Master::start().await, format!("GET {}", wire::certificates::STORE_PATH));
    for (service, expected) in
        [(Service::Lb, "200 true"), (Service::Dns, "200 false"), (Service::Agent, "401")]
    {
        let answer = master.send(&master.join(service, 2).await.login(), &line, Value::Null).await;
        assert!(answer.starts_with(expected), "{service}: {answer}");
    }
}

#[tokio::test]
async fn a_removed_nodes_certificate_and_token_stop_working() {
    let master = Master::start().await;
    let joined = master.join(Service::Agent, 2).await;
    let ((folder, _), renew) = (joined.install().await, format!("POST {NODE_PATH}"));
    let with_certificate = async || {
        master
            .send_with(
                Settings::of_folder(Role::Agent, folder.path()),
                &joined.login(),
                &renew,
                Value::Null,
            )
            .await
    };
    assert!(with_certificate().await.starts_with("200 -----BEGIN"));
    let removed = master.machines.removed(&master.machines.node(joined.name).unwrap());
    master.machines.revoke(joined.name).await.unwrap();
    removed.await;
    assert!(with_certificate().await.contains("removed from the cluster"));
    assert!(master.send(&joined.login(), &renew, Value::Null).await.starts_with("401"));
}

#[tokio::test]
async fn nodes_that_were_off_for_years_get_new_certificates() {
    let master = Master::start().await;
    for service in [Service::Agent, Service::Master] {
        let joined = master.join(service, 2).await;
        let (_folder, node) = joined.install().await;
        let (authority, holder) = (
            master.machines.authority().unwrap().unwrap(),
            joining::holder(service, ip(2), &[]).unwrap(),
        );
        let old = authority.certify(
            &holder,
            &ProvenKey::parse(&joined.key.request).unwrap(),
            LONG_AGO,
            YEAR,
        );
        fs::write(node.certificate_file(), old.unwrap()).unwrap();
        let mut renewal = Renewal::FromMasters(node.clone());
        if service == Service::Master {
            fs::write(node.path().join(AUTHORITY_KEY_FILE), authority.key()).unwrap();
            fs::write(node.path().join("holder.json"), json!(holder).to_string()).unwrap();
            renewal = Renewal::Own(node.clone(), YEAR);
        }
        renewal.replace_expired().await;
        assert!(term_of(&node.certificate_file()).unwrap().1 > Clock.wall());
        Endpoint::new(Settings::of_folder(Role::Agent, node.path()), Clock.wall()).unwrap();
    }
}

#[tokio::test]
async fn a_cluster_that_cannot_admit_anybody_makes_no_token() {
    let master = Master::start().await;
    let [key, away] = [AUTHORITY_KEY_FILE, "away"].map(|name| master.folder.path().join(name));
    fs::rename(&key, &away).unwrap();
    assert_refused(
        master.machines.create_token(&CLUSTER, NewToken::default()).await,
        "copy `ca-key.pem`",
    );
    fs::rename(away, key).unwrap();
    master.join(Service::Agent, 2).await;
}
