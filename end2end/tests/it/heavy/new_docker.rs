//! The cluster's network through an upgrade of Docker and behind a closed port, and releases with the newest Docker.

use anyhow::{Result, ensure};
use end2end::clients;
use end2end::engine_hosts::{IMAGE, TIMEOUT, TwoAgents, web};
use end2end::private_engine::PrivateEngine;
use end2end::waiting::until;
use end2end::workshop::Workshop;
use serde_json::json;

#[tokio::test]
async fn apps_reach_each_other_after_an_upgrade_of_docker_and_a_closed_port_is_named() -> Result<()>
{
    let newest = clients::python_with("newest").await?.with_file_name("");
    let mut cluster = TwoAgents::start().await?;
    cluster.marathon().deploy(json!([web("/shop/a", 11), web("/shop/b", 12)])).await?;
    cluster.agents[0].sees("shop/a", "wget -qO- b", "/shop/b").await?;

    cluster.agents[1].engine.upgrade(&newest).await?;
    let [one, two] = &cluster.agents;
    two.sees("shop/b", "timeout 3 wget -qO- a", "/shop/a").await?;
    one.sees("shop/a", "timeout 3 wget -qO- b", "/shop/b").await?;
    let rules = two.host.run("iptables -t raw -S").await?;
    ensure!(
        rules.contains("-j DROP"),
        "this engine drops nothing, so the journey shows nothing: {rules}"
    );
    let id = two.engine.docker(&["ps", "--quiet"]).await?;
    let settings = two.engine.docker(&["inspect", id.trim()]).await?;
    ensure!(settings.contains("nofile"), "{settings}");

    for (change, is_closed) in [("-I", true), ("-D", false)] {
        two.host.run(&format!("iptables {change} INPUT -p udp --dport 4789 -j DROP")).await?;
        until("the agents notice", TIMEOUT, async || {
            let said = cluster.marathon().get(wire::network::PATH).await?.to_string();
            let signs =
                [said.contains("192.0.2.12; open UDP port 4789"), said.contains("impaired")];
            ensure!(signs == [is_closed; 2], "{said}");
            Ok(())
        })
        .await?;
    }
    Ok(())
}

/// If the engine is 29.10 or newer, the entry of `insecure-registries` also makes it insist on TLS for loopback.
async fn with_containerds_store(engine: &mut PrivateEngine) -> Result<()> {
    let newest = clients::python_with("newest").await?.with_file_name("");
    engine.configure(&json!({"features": {"containerd-snapshotter": true}, "insecure-registries": ["192.0.2.99:5000"]}))?;
    engine.upgrade(&newest).await?;
    let facts = engine.docker(&["info"]).await?;
    ensure!(facts.contains("io.containerd.snapshotter"), "{facts}");
    // Each store has images of its own.
    engine.copy_image(IMAGE).await
}

#[tokio::test]
async fn a_project_is_released_and_rolled_back_with_containerds_image_store() -> Result<()> {
    Box::pin(super::release::journey(with_containerds_store)).await
}

#[tokio::test]
async fn an_image_that_was_built_by_hand_reaches_every_agent_from_either_store() -> Result<()> {
    for has_containerd in [false, true] {
        let prepare = async |engine: &mut PrivateEngine| {
            if has_containerd { with_containerds_store(engine).await } else { Ok(()) }
        };
        let shop = Box::pin(Workshop::start(2, prepare)).await?;
        let web = json!({"image": "mine:1", "command": "sleep 999", "stop_signal": "SIGKILL", "deploy": {"mode": "global"}});
        let file = json!({"name": "shop", "services": {"web": web}});
        for word in ["one", "two"] {
            let build = format!(
                "mkdir -p app; echo {word} > app/word; printf 'FROM {IMAGE}\\nCOPY word /\\n' > app/Dockerfile; docker build -q -t mine:1 app"
            );
            shop.run(&format!("{build}; echo '{file}' > compose.yaml; ekiden deploy")).await?;
            let read =
                shop.run("for it in 1 2; do ekiden exec --index $it web cat /word; done").await?;
            ensure!(
                read == format!("{word}\n{word}\n"),
                "with containerd: {has_containerd}: {read}"
            );
        }
    }
    Ok(())
}
