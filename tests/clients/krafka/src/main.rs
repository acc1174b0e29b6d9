//! Runs the steps, or the named ones, on a broker with krafka: `krafka HOST:PORT [STEP...]` prints a line a step.

mod cluster;
mod remote;
mod steps;
mod transform;

use std::error::Error;
use std::time::Duration;

use krafka::consumer::GroupProtocol;
use tokio::time::timeout;

use cluster::Cluster;

const STEP_WITHIN: Duration = Duration::from_secs(60);
const STEPS: [&str; 10] = [
    "init",
    "commit",
    "abort",
    "fence",
    "timeout",
    "transform",
    "kip-848",
    "isolation",
    "partitions",
    "recover",
];

type Outcome<T = ()> = Result<T, Box<dyn Error + Send + Sync>>;

#[tokio::main]
async fn main() -> Outcome {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let (bootstrap, named) = arguments
        .split_first()
        .ok_or("krafka HOST:PORT [STEP...]")?;
    let cluster = Cluster::connect(bootstrap).await?;
    if let [step, transactional_id] = named
        && step == "remote"
    {
        return remote::remote(&cluster, transactional_id).await;
    }
    for step in STEPS {
        if !named.is_empty() && !named.iter().any(|it| it == step) {
            continue;
        }
        match timeout(STEP_WITHIN, run(step, &cluster)).await {
            Ok(Ok(())) => println!("ok {step}"),
            Ok(Err(problem)) => {
                let words: Vec<String> = problem
                    .to_string()
                    .split_whitespace()
                    .map(str::to_owned)
                    .collect();
                println!("failed {step}: {}", words.join(" "));
            }
            Err(_) => println!("failed {step}: not done within {STEP_WITHIN:?}"),
        }
    }
    Ok(())
}

async fn run(step: &str, cluster: &Cluster) -> Outcome {
    match step {
        "init" => steps::init(cluster).await,
        "commit" => steps::commit(cluster).await,
        "abort" => steps::abort(cluster).await,
        "fence" => steps::fence(cluster).await,
        "timeout" => steps::time_out(cluster).await,
        "transform" => transform::transform(cluster, GroupProtocol::Classic).await,
        "kip-848" => transform::transform(cluster, GroupProtocol::Consumer).await,
        "isolation" => steps::isolation(cluster).await,
        "partitions" => steps::partitions(cluster).await,
        "recover" => steps::recover(cluster).await,
        other => Err(format!("there is no step {other}").into()),
    }
}
