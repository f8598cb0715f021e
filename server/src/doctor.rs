//! `ekiden doctor`: checks this machine and its cluster, and names the cure for each finding. It changes nothing.
//!
//! `node` and `cluster` collect facts, and `findings` judges them.

mod cluster;
mod encryption;
mod findings;
mod node;

use std::io::Write as _;
use std::process::ExitCode;

use clap::Args;
use cli::flags::{Format, Target};
use host::text::inert;

use self::findings::{Finding, Level};

// Not a doc comment, because clap would show it as the command's help.
#[derive(Debug, Args)]
#[command(
    after_help = "Exits with 1 if there is a problem.\n\nExamples:\n  ekiden doctor\n  ekiden doctor --json"
)]
pub(crate) struct DoctorFlags {
    #[command(flatten)]
    format: Format,
    #[command(flatten)]
    target: Target,
}

#[tokio::main(flavor = "current_thread")]
pub(crate) async fn run(DoctorFlags { format, target }: DoctorFlags) -> ExitCode {
    let (of_node, of_cluster) =
        tokio::join!(Box::pin(node::examine()), Box::pin(cluster::examine(target)));
    let mut all = [of_node, of_cluster].concat();
    // The worst comes last, where the eye is when the command ends.
    all.sort_by_key(|finding| finding.level);
    let text = format.show(all.as_slice(), report).unwrap_or_else(|error| error.to_string());
    let _ = write!(std::io::stdout(), "{text}");
    ExitCode::from(u8::from(all.iter().any(|finding| finding.level == Level::Problem)))
}

fn report(all: &[Finding]) -> String {
    let lines = |Finding { level, topic, text, cure }: &Finding| {
        let cure = cure.as_ref().map(|cure| format!("{:23}cure: {}\n", "", inert(cure)));
        format!("{:9}{topic:14}{}\n{}", level.name(), inert(text), cure.unwrap_or_default())
    };
    all.iter().map(lines).collect()
}
