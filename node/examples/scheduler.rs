//! A job scheduler in its own libp2p swarm. Any peer submits a job by gossiping its name, and so does a line of input.
//! The leader assigns each job to a registered worker, which runs it under a lock.
//!
//! Put a secret into the file `secret`, and run seats 1 to 3. With `-` for its seat, a node is only a worker.
//!
//! ```sh
//! cargo run --example scheduler -- 1 /ip4/127.0.0.1/tcp/7441
//! cargo run --example scheduler -- 2 /ip4/127.0.0.1/tcp/7442 /ip4/127.0.0.1/tcp/7441
//! ```

use std::time::Duration;

use futures::StreamExt;
use libp2p::connection_limits::{self, ConnectionLimits};
use libp2p::gossipsub::{self, IdentTopic, MessageAuthenticity::Signed};
use libp2p::swarm::{NetworkBehaviour, SwarmEvent};
use libp2p::{Multiaddr, Swarm, SwarmBuilder, identify, identity, kad, noise, ping, relay, tcp, yamux};
use paxoskv::libp2p::Event::{Seated, Unseated};
use paxoskv::{Cluster, Error, NativeBuilder, NativeNode};
use tokio::io::{AsyncBufReadExt, BufReader};

type Fallible<T> = Result<T, Box<dyn std::error::Error + Send + Sync>>;

#[derive(NetworkBehaviour)]
pub(crate) struct App {
    limits: connection_limits::Behaviour,
    gossip: gossipsub::Behaviour,
    kad: kad::Behaviour<kad::store::MemoryStore>,
    identify: identify::Behaviour,
    ping: ping::Behaviour,
    relay: relay::client::Behaviour,
    paxoskv: paxoskv::libp2p::Behaviour,
}

/// Starts a node and its swarm, with a new key.
pub(crate) async fn start(node: NativeBuilder) -> Fallible<(NativeNode, Swarm<App>)> {
    let key = identity::Keypair::generate_ed25519();
    let id = key.public().to_peer_id();
    let (node, paxoskv) = node.start_in_swarm(id).await?;
    let limits = ConnectionLimits::default().with_max_established(Some(64));
    let (limits, ping) = (connection_limits::Behaviour::new(limits), ping::Behaviour::default());
    let mut gossip = gossipsub::Behaviour::new(Signed(key.clone()), gossipsub::Config::default())?;
    gossip.subscribe(&IdentTopic::new("jobs"))?;
    let mut kad = kad::Behaviour::new(id, kad::store::MemoryStore::new(id));
    kad.set_mode(Some(kad::Mode::Server));
    let identify = identify::Behaviour::new(identify::Config::new("/scheduler/1".into(), key.public()));
    let swarm = SwarmBuilder::with_existing_identity(key)
        .with_tokio()
        .with_tcp(tcp::Config::default(), noise::Config::new, yamux::Config::default)?
        .with_relay_client(noise::Config::new, yamux::Config::default)?
        .with_behaviour(|_, relay| App { limits, gossip, kad, identify, ping, relay, paxoskv })?;
    Ok((node, swarm.build()))
}

/// Polls the swarm. This loop must not await a call, because the reply needs the swarm.
pub(crate) async fn poll(mut swarm: Swarm<App>, cluster: Cluster) {
    loop {
        let SwarmEvent::Behaviour(event) = swarm.select_next_some().await else { continue };
        let App { limits, kad, paxoskv, .. } = swarm.behaviour_mut();
        match event {
            AppEvent::Gossip(gossipsub::Event::Message { message, .. }) => {
                tokio::spawn(submit(cluster.clone(), String::from_utf8_lossy(&message.data).into()));
            }
            AppEvent::Identify(identify::Event::Received { peer_id, info, .. }) => {
                info.listen_addrs.into_iter().for_each(|address| _ = kad.add_address(&peer_id, address));
            }
            AppEvent::Relay(event) => paxoskv.on_relay_event(&event),
            AppEvent::Paxoskv(Seated { peer, .. }) => limits.bypass_peer_id(&peer),
            AppEvent::Paxoskv(Unseated { peer, .. }) => {
                limits.remove_peer_id(&peer);
                kad.remove_peer(&peer);
            }
            _ => {}
        }
    }
}

/// A job's key holds `QUEUED`, its worker's key, or `DONE`.
const QUEUED: &str = "queued";
pub(crate) const DONE: &str = "done";

/// Every peer submits a gossiped job, but only the first creates it.
pub(crate) async fn submit(cluster: Cluster, name: String) -> Result<(), Error> {
    let create = |job: Option<String>| job.is_none().then(|| QUEUED.into());
    cluster.update_if(format!("jobs/{name}"), create).await.map(drop)
}

/// Whenever this node leads, assigns the jobs that are new or have lost their worker.
pub(crate) async fn lead(cluster: &Cluster, name: &str) -> Result<(), Error> {
    loop {
        let leadership = cluster.election("scheduler").campaign(name).await?;
        let mut jobs = cluster.watch_map::<String>("jobs/").await?;
        let mut workers = cluster.watch_map::<bool>("workers/").await?;
        loop {
            let (all, registered) = (jobs.snapshot(), workers.snapshot());
            for ((key, job), worker) in all.iter().zip(registered.keys().cycle()) {
                if job != DONE && !registered.contains_key(job) {
                    cluster.update_if(key, |now| (now.as_ref() == Some(job)).then(|| worker.clone())).await?;
                }
            }
            tokio::select! {
                () = leadership.stopping() => break,
                changed = jobs.changed() => changed?,
                changed = workers.changed() => changed?,
            }
        }
    }
}

/// Runs this worker's jobs. The lock keeps a job's next worker waiting until this one is done, or has lost its session.
pub(crate) async fn work(cluster: &Cluster, name: &str, run: impl Fn(&str)) -> Result<(), Error> {
    let me = format!("workers/{name}");
    let _registration = cluster.register_key(&me, &true).await?;
    let mut jobs = cluster.watch_map::<String>("jobs/").await?;
    loop {
        for (key, _) in jobs.snapshot().iter().filter(|(_, worker)| **worker == me) {
            let guard = cluster.lock(key).await?;
            if cluster.get_or(key, String::new()).await? == me {
                run(key);
                cluster.set(key, DONE).await?;
            }
            guard.release().await?;
        }
        jobs.changed().await?;
    }
}

#[tokio::main]
async fn main() -> Fallible<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [seat, listen, peers @ ..] = &arguments[..] else { Err("usage: scheduler SEAT|- LISTEN [PEER…]")? };
    let node = paxoskv::native("scheduler").secret(paxoskv::Secret::new(&std::fs::read("secret")?)?);
    let node = if seat == "-" { node } else { node.seat(seat.parse()?).data(format!("data/{seat}")) };
    let (node, mut swarm) = start(node).await?;
    swarm.listen_on(listen.parse()?)?;
    peers.iter().try_for_each(|peer| Fallible::Ok(swarm.dial(peer.parse::<Multiaddr>()?)?))?;
    let (cluster, name) = (node.cluster(), swarm.local_peer_id().to_string());
    tokio::spawn(poll(swarm, cluster.clone()));
    let mut input = BufReader::new(tokio::io::stdin()).lines();
    let submitting = async {
        while let Ok(Some(job)) = input.next_line().await {
            submit(cluster.clone(), job).await?;
        }
        Ok(())
    };
    // These are tasks, so that a job keeps running while the node drains.
    let (leader, worker, own_name) = (cluster.clone(), cluster.clone(), name.clone());
    let leading = tokio::spawn(async move { lead(&leader, &own_name).await });
    let working = tokio::spawn(async move { work(&worker, &name, |job| println!("running {job}")).await });
    let result: Result<(), Error> = tokio::select! {
        result = leading => result?,
        result = working => result?,
        Err(error) = submitting => Err(error),
        result = node.stopped() => result,
        result = terminated() => Ok(result?),
    };
    node.drain(Duration::from_secs(10)).await;
    result?;
    // Returning would wait for the next line of input.
    std::process::exit(0)
}

async fn terminated() -> std::io::Result<()> {
    #[cfg(unix)]
    let mut signal = tokio::signal::unix::signal(tokio::signal::unix::SignalKind::terminate())?;
    #[cfg(windows)]
    let mut signal = tokio::signal::windows::ctrl_close()?;
    tokio::select! {
        _ = signal.recv() => Ok(()),
        result = tokio::signal::ctrl_c() => result,
    }
}
