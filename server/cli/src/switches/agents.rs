//! The `ekiden agents` command. If the user gives a name that matches several agents, the name is rejected as
//! ambiguous.

use std::io::Write as _;
use std::time::Duration;

use anyhow::{Context as _, Result, bail, ensure};
use host::duration::FlagDuration;
use http::Method;
use proto::agent_list::{AgentList, AgentState, ListedAgent};
use proto::mesos::v1::MachineId;
use serde_json::{Value, json};

use super::table;
use crate::Client;
use crate::flags::AgentsCommand;

const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// How many consecutive polls may fail; enough for `--wait` to survive a master restart.
const MAX_FAILED_POLLS: u32 = 120;

pub(super) async fn run(client: &Client, command: AgentsCommand) -> Result<String> {
    let agents = list(client).await?;
    let (agent, state) = match command {
        AgentsCommand::List(format) => {
            return format.show(&agents, |agents| {
                table(
                    ["ID", "HOST", "IP", "STATE", "CONNECTED", "TASKS", "NAME"],
                    agents.iter().map(row),
                )
            });
        }
        AgentsCommand::Drain { name, max_grace_period, mark_gone, wait } => {
            let agent = find(&agents, &resolved(&agents, &name.agent).await)?;
            let mut arguments = json!({"mark_gone": mark_gone});
            if let Some(FlagDuration(period)) = max_grace_period {
                arguments["max_grace_period"] =
                    json!({"seconds": period.as_secs(), "nanos": period.subsec_nanos()});
            }
            call(client, "DRAIN_AGENT", agent, arguments).await?;
            (
                agent,
                if wait { until_drained(client, &agent.id).await? } else { AgentState::Draining },
            )
        }
        AgentsCommand::CancelDrain(name) => {
            let agent = find(&agents, &resolved(&agents, &name.agent).await)?;
            let body = json!({"agent_id": {"value": agent.id}});
            client.send(Method::POST, "/ekiden/v1/drain/cancel", &body).await?;
            (agent, AgentState::Active)
        }
        AgentsCommand::Deactivate(name) => {
            let agent = find(&agents, &resolved(&agents, &name.agent).await)?;
            call(client, "DEACTIVATE_AGENT", agent, json!({})).await?;
            // Deactivation changes the state only if the agent was active. For example, a draining agent keeps
            // draining.
            (
                agent,
                if agent.state == AgentState::Active {
                    AgentState::Deactivated
                } else {
                    agent.state
                },
            )
        }
        AgentsCommand::Reactivate(name) => {
            let agent = find(&agents, &resolved(&agents, &name.agent).await)?;
            ensure!(
                agent.state != AgentState::Draining,
                "{} is still draining; wait, or use `ekiden agents cancel-drain`",
                name.agent
            );
            call(client, "REACTIVATE_AGENT", agent, json!({})).await?;
            (agent, AgentState::Active)
        }
        AgentsCommand::Gone { name, force } => {
            let agent = find(&agents, &resolved(&agents, &name.agent).await)?;
            let is_busy = agent.connected && agent.tasks != Some(0);
            ensure!(
                force || !is_busy,
                "{} runs tasks; move them with `ekiden agents drain --mark_gone`, or kill them with --force",
                name.agent
            );
            call(client, "MARK_AGENT_GONE", agent, json!({})).await?;
            (agent, AgentState::Gone)
        }
    };
    Ok(format!("agent {} is {}\n", agent.id, state.name()))
}

pub(super) async fn list(client: &Client) -> Result<Vec<ListedAgent>> {
    Ok(client.get::<AgentList>("/ekiden/v1/agents").await?.agents)
}

/// Whether `name` is the machine's host name or address.
pub(super) fn is_named(machine: &MachineId, name: &str) -> bool {
    !name.is_empty() && (machine.hostname().eq_ignore_ascii_case(name) || machine.ip() == name)
}

fn is_meant(agent: &ListedAgent, name: &str) -> bool {
    agent.id == name || agent.name.as_deref() == Some(name) || is_named(&agent.machine, name)
}

/// `name`, or else the address behind it if only that names an agent. An agent is often told its address as its name.
async fn resolved(agents: &[ListedAgent], name: &str) -> String {
    let is_known = |name: &str| agents.iter().any(|it| is_meant(it, name));
    let addresses =
        if is_known(name) { None } else { tokio::net::lookup_host((name, 0)).await.ok() };
    let mut ips = addresses.into_iter().flatten().map(|address| address.ip().to_string());
    ips.find(|ip| is_known(ip)).unwrap_or_else(|| name.to_owned())
}

fn find<'a>(agents: &'a [ListedAgent], name: &str) -> Result<&'a ListedAgent> {
    let found: Vec<_> = agents.iter().filter(|it| is_meant(it, name)).collect();
    match found[..] {
        [agent] => Ok(agent),
        [] => bail!("there is no agent `{name}`; see `ekiden agents list`"),
        _ => {
            let ids: Vec<_> = found.iter().map(|agent| agent.id.as_str()).collect();
            bail!("`{name}` matches several agents; specify one of these ids: {}", ids.join(", "))
        }
    }
}

async fn call(
    client: &Client,
    kind: &str,
    agent: &ListedAgent,
    mut arguments: Value,
) -> Result<()> {
    arguments["agent_id"] = json!({"value": agent.id});
    let call = json!({"type": kind, (kind.to_lowercase()): arguments});
    client.send(Method::POST, "/api/v1", &call).await.map(drop)
}

/// Waits for a drain to end, reporting progress on standard error. Returns the agent's final state.
async fn until_drained(client: &Client, id: &str) -> Result<AgentState> {
    let (mut failures, mut shown) = (0, String::new());
    loop {
        let polled = list(client).await;
        failures = if polled.is_ok() { 0 } else { failures + 1 };
        let progress = match polled {
            Ok(agents) => {
                let agent = find(&agents, id).context("the agent has left the cluster")?;
                match (agent.state, agent.tasks.filter(|_| agent.connected)) {
                    (AgentState::Drained | AgentState::Gone, _) => return Ok(agent.state),
                    (AgentState::Active | AgentState::Deactivated, _) => {
                        bail!("the drain was cancelled")
                    }
                    (AgentState::Draining, Some(tasks)) => format!("tasks left: {tasks}"),
                    (AgentState::Draining, None) => "waiting for the agent to connect".to_owned(),
                }
            }
            Err(error) if failures > MAX_FAILED_POLLS => {
                return Err(error
                    .context("cannot monitor the drain's progress; the drain itself continues"));
            }
            Err(_) => "waiting for a master".to_owned(),
        };
        if progress != shown {
            let _ = writeln!(std::io::stderr(), "{progress}");
            shown = progress;
        }
        tokio::time::sleep(POLL_INTERVAL).await;
    }
}

fn row(agent: &ListedAgent) -> [String; 7] {
    let connected = if agent.connected { "yes" } else { "no" };
    let tasks = agent.tasks.map(|tasks| tasks.to_string()).unwrap_or_default();
    let (host, ip) = (agent.machine.hostname(), agent.machine.ip());
    let state = if agent.lost { "lost" } else { agent.state.name() };
    [
        agent.id.as_str(),
        host,
        ip,
        state,
        connected,
        tasks.as_str(),
        agent.name.as_deref().unwrap_or_default(),
    ]
    .map(str::to_owned)
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    /// Two agents share the machine `a`, and two machines share the name `b`.
    pub(crate) fn agents() -> [ListedAgent; 4] {
        [("S0", "a", 1), ("S1", "a", 1), ("S2", "b", 2), ("S3", "b", 3)].map(|(id, host, ip)| {
            ListedAgent {
                id: id.to_owned(),
                machine: MachineId {
                    hostname: Some(host.to_owned()),
                    ip: Some(format!("10.0.0.{ip}")),
                },
                name: Some(format!("n{ip}")),
                state: AgentState::Active,
                connected: true,
                lost: false,
                tasks: Some(0),
            }
        })
    }

    #[tokio::test]
    async fn a_name_may_resolve_to_an_agents_address() {
        let mut agents = agents();
        agents[0].machine.ip = Some("127.0.0.1".to_owned());
        assert_eq!(resolved(&agents, "localhost").await, "127.0.0.1");
        assert_eq!(resolved(&agents[1..], "localhost").await, "localhost");
    }

    #[test]
    fn a_name_must_match_exactly_one_agent() {
        let agents = agents();
        for name in ["S2", "B", "10.0.0.2", "n2"] {
            assert_eq!(find(&agents[..3], name).unwrap().id, "S2");
        }
        for (name, problem) in
            [("a", "one of these ids: S0, S1"), ("S", "no agent"), ("", "no agent")]
        {
            assert!(find(&agents, name).unwrap_err().to_string().contains(problem), "{name}");
        }
    }

    #[test]
    fn a_lost_agent_is_not_shown_as_active() {
        let [agent, ..] = agents();
        assert_eq!(
            row(&ListedAgent { lost: true, connected: false, ..agent })[3..5],
            ["lost", "no"]
        );
    }
}
