//! Simulated users of the platform. They create, scale, restart and delete apps, and remember the cluster's responses.
//!
//! The cluster must honour every response that it sends. If a response is lost, the request may or may not have been
//! applied. The next leader's state shows whether the request was applied, and that outcome must not change afterwards.

use std::collections::BTreeMap;

use coordination::Election;
use marathon_core::Command;
use marathon_core::command::{AfterKill, AppChange, ChangeApps, KillTasks, TaskSelection};
use marathon_core::effect::Reply;
use marathon_core::run_spec::RunSpec;
use model::{AppId, RequestId};
use serde_json::{Value, json};

use crate::borrower::BORROWER;
use crate::event::{Event, ProcessId};
use crate::world::World;

/// What a client knows about an app: the instance count, and a string that marks the app's version. `None` if the app
/// does not exist.
pub(crate) type AppState = Option<(u32, String)>;

/// A request that has not been answered.
#[derive(Debug)]
struct Pending {
    node: usize,
    leadership: u64,
    app: AppId,
    /// The state that the app will have if the request is applied. `None` if the request does not change the app's
    /// definition; `Some(None)` if the request deletes the app.
    outcome: Option<AppState>,
}

/// The combined state of all simulated clients.
#[derive(Debug, Default)]
pub(crate) struct Client {
    /// Possible states of each app. There are several if the outcome of a request is unknown.
    pub(crate) apps: BTreeMap<AppId, Vec<AppState>>,
    pending: BTreeMap<RequestId, Pending>,
    requests: u64,
    marks: u64,
}

impl Client {
    /// Whether a request for this app has not been answered yet.
    pub(crate) fn is_waiting(&self, app: &AppId) -> bool {
        self.pending.values().any(|pending| pending.app == *app)
    }
}

/// Builds an app definition; `mark` distinguishes its versions.
fn definition(
    app: &AppId,
    instances: u32,
    mark: &str,
    capacities: (f64, f64),
    unreachable: &Value,
    checks: &Value,
) -> Value {
    json!({
        "id": app.to_string(),
        "instances": instances,
        "cpus": 0.5,
        "mem": 64,
        "container": {
            "type": "DOCKER",
            "docker": {"image": "docker.io/nginx"},
            "portMappings": [{"containerPort": 80, "hostPort": 0}]
        },
        "networks": [{"mode": "container/bridge"}],
        "env": {"MARK": mark},
        "healthChecks": checks,
        "backoffSeconds": 1,
        "maxLaunchDelaySeconds": 5,
        "unreachableStrategy": unreachable,
        "upgradeStrategy": {
            "minimumHealthCapacity": capacities.0,
            "maximumOverCapacity": capacities.1
        }
    })
}

/// Returns a health check, run by the agent or by Marathon, that fails an unresponsive task within a few seconds.
pub(crate) fn health_check(protocol: &str) -> Value {
    json!([{"protocol": protocol, "portIndex": 0, "delaySeconds": 0, "gracePeriodSeconds": 10,
        "intervalSeconds": 2, "timeoutSeconds": 1, "maxConsecutiveFailures": 2}])
}

impl World {
    pub(crate) fn client_acts(&mut self) {
        if self.faults.is_over {
            return;
        }
        let pause = self.random.pick(&[50, 500, 3_000, 8_000]).unwrap_or(500);
        let next = self.now + self.random.millis(pause / 4, pause);
        self.schedule(next, Event::Client);
        let leading = (0..self.nodes.len()).filter(|node| {
            self.is_responsive(ProcessId::Node(*node)) && self.nodes[*node].marathon.is_some()
        });
        let leading: Vec<usize> = leading.collect();
        let Some(node) = self.random.pick(&leading) else { return };
        self.vary_isolation(node);
        let name = self.random.pick(&["/web", "/group/api", "/batch"]).unwrap_or("/web");
        let name = if name == "/batch" && self.check.copies.has_borrower { BORROWER } else { name };
        let Ok(app) = AppId::parse(name) else { return };
        if let [_, _, ..] = leading.as_slice() {
            // Several nodes believe that they are the leader, although all but one have been deposed. Read from each of
            // them.
            for node in &leading {
                self.client_reads(*node, &app);
            }
        }
        if self.random.percent(30) {
            return self.client_reads(node, &app);
        }
        if self.client.is_waiting(&app) {
            return;
        }
        if self.nodes[node].disk.is_full {
            return; // The HTTP layer refuses changes before they reach the core.
        }
        let known = self.client.apps.entry(app.clone()).or_insert_with(|| vec![None]);
        // Do not change an app whose state is uncertain.
        let [known] = known.as_slice() else { return };
        let known = known.clone();
        self.request(node, app, known);
    }

    /// Reads an app from a node. The node answers only if it holds the leader's lease.
    fn client_reads(&mut self, node: usize, app: &AppId) {
        if self.holds_lease(node, Election::Marathon) {
            self.trace.note(self.now, || format!("client: reads {app} from node {node}"));
            self.check_read(node, app);
        }
    }

    fn request(&mut self, node: usize, app: AppId, known: AppState) {
        self.send_request(node, app, |world, request, app| match known {
            None => {
                let (spec, outcome) = world.new_definition(app);
                (world.change(request, AppChange::Create(spec)), Some(outcome))
            }
            Some((instances, mark)) => world.random_change(request, app, instances, mark),
        });
    }

    /// Gives an app a new definition, in place of a deployment that cannot finish.
    pub(crate) fn client_corrects(&mut self, node: usize, app: AppId) {
        if self.client.is_waiting(&app) {
            return;
        }
        self.send_request(node, app, |world, request, app| {
            let (spec, outcome) = world.new_definition(app);
            let changes = vec![AppChange::Put { spec: Box::new(spec), based_on: None }];
            let change = ChangeApps { request, changes, force: true, caller: None };
            (Command::ChangeApps(change), Some(outcome))
        });
    }

    fn send_request(
        &mut self,
        node: usize,
        app: AppId,
        make: impl FnOnce(&mut Self, RequestId, &AppId) -> (Command, Option<AppState>),
    ) {
        self.client.requests += 1;
        let request = RequestId(self.client.requests);
        let Some(leadership) = self.leadership_of(node, Election::Marathon) else { return };
        let (command, outcome) = make(self, request, &app);
        let outcome = outcome.map(|it| it.map(|(number, mark)| (self.known_number(number), mark)));
        self.trace.note(self.now, || {
            let what = match &command {
                Command::ChangeApps(change) => match change.changes.first() {
                    Some(AppChange::Create(_)) => "create",
                    Some(AppChange::Put { .. }) => "put",
                    Some(AppChange::Scale { .. }) => "scale",
                    Some(AppChange::Restart(_)) => "restart",
                    Some(AppChange::Delete(_)) => "delete",
                    None => "nothing",
                },
                _ => "kill",
            };
            format!("client: request {} to node {node}: {what} {app} -> {outcome:?}", request.0)
        });
        if let Some(outcome) = &outcome {
            let possible = self.client.apps.entry(app.clone()).or_default();
            possible.push(outcome.clone());
        }
        if let Some(endings) = &mut self.check.endings {
            endings.requested(&app);
        }
        self.client.pending.insert(request, Pending { node, leadership, app, outcome });
        self.enqueue_for_marathon(node, command);
    }

    #[cfg(test)]
    pub(crate) fn client_creates(&mut self, node: usize, app: &str) -> AppId {
        let app = AppId::parse(app).expect("the test's path is valid");
        self.request(node, app.clone(), None);
        app
    }

    fn new_definition(&mut self, app: &AppId) -> (RunSpec, AppState) {
        self.client.marks += 1;
        let mark = format!("m{}", self.client.marks);
        let mut instances = u32::try_from(self.random.between(1, 4)).unwrap_or(1);
        let capacities = [(1.0, 1.0), (0.5, 0.5), (0.5, 0.0), (0.0, 0.0), (1.0, 0.0)];
        let capacities = self.random.pick(&capacities).unwrap_or((1.0, 1.0));
        let after = |inactive: u32, expunge: u32| json!({"inactiveAfterSeconds": inactive, "expungeAfterSeconds": expunge});
        let strategies = [after(0, 0), after(0, 5), after(2, 8), after(5, 40), json!("disabled")];
        let unreachable = self.random.pick(&strategies).unwrap_or_default();
        let checks = self.random.pick(&[None, None, Some("MESOS_HTTP"), Some("TCP")]).flatten();
        let checks = checks.map_or(json!([]), health_check);
        let mut posted = definition(app, instances, &mark, capacities, &unreachable, &checks);
        if self.check.residents.is_some() && app.as_str() == crate::residents::APP {
            // Every upgrade makes the volume larger, and most change the reservation.
            let persistent = json!({"size": self.client.marks});
            posted["container"]["volumes"] =
                json!([{"containerPath": "data", "persistent": persistent}]);
            posted["mem"] = json!(64 + self.client.marks % 3);
            posted["unreachableStrategy"] = json!("disabled");
            posted["upgradeStrategy"]["maximumOverCapacity"] = json!(0);
        }
        self.vary_loan(&mut posted, &mut instances);
        self.vary_network(&mut posted);
        self.vary_ports(&mut posted);
        self.vary_dependencies(&mut posted);
        self.vary_spread(&mut posted, &mut instances);
        self.vary_ties(&mut posted);
        self.vary_replicas(&mut posted);
        self.vary_losses(&mut posted);
        self.vary_endings(&mut posted);
        self.vary_scaling(&mut posted);
        if self.check.has_pods
            && app.as_str() != "/batch"
            && posted["container"]["volumes"].is_null()
        {
            return (crate::pods::like(&posted), Some((instances, mark)));
        }
        let posted = serde_json::from_value(posted).expect("the JSON is an app");
        (RunSpec::parse(posted).expect("the app is valid"), Some((instances, mark)))
    }

    fn change(&mut self, request: RequestId, change: AppChange) -> Command {
        // Compat: as in the original Marathon, if a forced scale request interrupts an upgrade, instances of the old
        // version keep running. The simulated client therefore never forces a scale request.
        let may_force = !matches!(change, AppChange::Scale { .. });
        let force = may_force && self.random.percent(50);
        Command::ChangeApps(ChangeApps { request, changes: vec![change], force, caller: None })
    }

    fn random_change(
        &mut self,
        request: RequestId,
        app: &AppId,
        instances: u32,
        mark: String,
    ) -> (Command, Option<AppState>) {
        // Without its lender, the borrower could never settle.
        let is_fixed = self.check.copies.has_borrower && app.as_str() == crate::residents::APP;
        match self.random.below(100) {
            0..30 => {
                let (spec, outcome) = self.new_definition(app);
                let put = AppChange::Put { spec: Box::new(spec), based_on: None };
                (self.change(request, put), Some(outcome))
            }
            30..60 if !is_fixed => {
                let wanted = u32::try_from(self.random.between(0, 5)).unwrap_or(1);
                let scale = AppChange::Scale { app: app.clone(), instances: wanted };
                (self.change(request, scale), Some(Some((wanted, mark))))
            }
            60..72 => {
                let restart = AppChange::Restart(app.clone());
                (self.change(request, restart), Some(Some((instances, mark))))
            }
            72..82 if !is_fixed => {
                (self.change(request, AppChange::Delete(app.clone())), Some(None))
            }
            _ => {
                let tasks = TaskSelection::OfApp { app: app.clone(), host: None };
                let after =
                    if self.random.percent(50) { AfterKill::Relaunch } else { AfterKill::Wipe };
                (
                    Command::KillTasks(KillTasks {
                        request,
                        tasks,
                        after,
                        force: false,
                        caller: None,
                    }),
                    None,
                )
            }
        }
    }

    /// Handles the response to one of the simulated client's requests. From now on, the cluster's state must be
    /// consistent with that response.
    pub(crate) fn client_answered(&mut self, request: RequestId, reply: &Reply) {
        let Some(Pending { app, outcome, .. }) = self.client.pending.remove(&request) else {
            return;
        };
        let Some(outcome) = outcome else { return };
        let Some(possible) = self.client.apps.get_mut(&app) else { return };
        if let Reply::Refused(_) = reply {
            possible.pop();
        } else {
            *possible = vec![outcome];
        }
    }

    /// Forgets the requests that were sent to a process that has since crashed or lost leadership. Those requests will
    /// never be answered.
    pub(crate) fn client_lost(&mut self, node: usize, leadership: Option<u64>) {
        self.client.pending.retain(|_, pending| {
            pending.node != node
                || leadership.is_some_and(|leadership| leadership != pending.leadership)
        });
    }
}
