//! A job scheduler in its own libp2p swarm. Any peer submits a job by gossiping its name, and so does a line of input.
//! The leader assigns each job to a registered worker, which runs it under a lock.
//!
//! Put a secret into the file `secret`, and run three seats and any number of further workers:
//!
//! ```sh
//! cargo run --example scheduler -- 1 /ip4/127.0.0.1/tcp/7441
//! cargo run --example scheduler -- 2 /ip4/127.0.0.1/tcp/7442 /ip4/127.0.0.1/tcp/7441
//! cargo run --example scheduler -- 3 /ip4/127.0.0.1/tcp/7443 /ip4/127.0.0.1/tcp/7441
//! cargo run --example scheduler -- - /ip4/127.0.0.1/tcp/0 /ip4/127.0.0.1/tcp/7441
//! ```

use futures::StreamExt;
use libp2p::connection_limits::{self, ConnectionLimits};
use libp2p::swarm::{NetworkBehaviour, SwarmEvent};
use libp2p::{
    Multiaddr, Swarm, SwarmBuilder, gossipsub, identify, identity, kad, noise, ping, relay, tcp, yamux,
};
use paxoskv::libp2p::Event::{Seated, Unseated};
use paxoskv::{Cluster, Error, NativeBuilder, NativeNode};
use serde::{Deserialize, Serialize};
use tokio::io::{AsyncBufReadExt, BufReader};

type Fallible<T> = Result<T, Box<dyn std::error::Error + Send + Sync>>;

#[derive(NetworkBehaviour)]
pub(crate) struct Scheduler {
    limits: connection_limits::Behaviour,
    gossipsub: gossipsub::Behaviour,
    kad: kad::Behaviour<kad::store::MemoryStore>,
    identify: identify::Behaviour,
    ping: ping::Behaviour,
    relay: relay::client::Behaviour,
    paxoskv: paxoskv::libp2p::Behaviour,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) enum Job {
    Queued,
    Assigned(String),
    Done,
}

/// Starts a node and its swarm, with a new key.
pub(crate) async fn start(node: NativeBuilder) -> Fallible<(NativeNode, Swarm<Scheduler>)> {
    let key = identity::Keypair::generate_ed25519();
    let id = key.public().to_peer_id();
    let (node, paxoskv) = node.start_in_swarm(id).await?;
    let limits =
        connection_limits::Behaviour::new(ConnectionLimits::default().with_max_established(Some(64)));
    let mut gossipsub =
        gossipsub::Behaviour::new(gossipsub::MessageAuthenticity::Signed(key.clone()), <_>::default())?;
    gossipsub.subscribe(&gossipsub::IdentTopic::new("jobs"))?;
    let mut kad = kad::Behaviour::new(id, kad::store::MemoryStore::new(id));
    kad.set_mode(Some(kad::Mode::Server));
    let identify = identify::Behaviour::new(identify::Config::new("/scheduler/1".into(), key.public()));
    let swarm = SwarmBuilder::with_existing_identity(key)
        .with_tokio()
        .with_tcp(tcp::Config::default(), noise::Config::new, yamux::Config::default)?
        .with_relay_client(noise::Config::new, yamux::Config::default)?
        .with_behaviour(|_, relay| Scheduler {
            limits,
            gossipsub,
            kad,
            identify,
            ping: <_>::default(),
            relay,
            paxoskv,
        })?;
    Ok((node, swarm.build()))
}

/// Polls the swarm. This loop must not await a call, because the reply needs the swarm.
pub(crate) async fn poll(mut swarm: Swarm<Scheduler>, cluster: Cluster) {
    loop {
        let SwarmEvent::Behaviour(event) = swarm.select_next_some().await else { continue };
        let own = swarm.behaviour_mut();
        match event {
            SchedulerEvent::Gossipsub(gossipsub::Event::Message { message, .. }) => {
                tokio::spawn(submit(cluster.clone(), String::from_utf8_lossy(&message.data).into()));
            }
            SchedulerEvent::Identify(identify::Event::Received { peer_id, info, .. }) => {
                info.listen_addrs.into_iter().for_each(|address| _ = own.kad.add_address(&peer_id, address));
            }
            SchedulerEvent::Relay(event) => own.paxoskv.on_relay_event(&event),
            SchedulerEvent::Paxoskv(Seated { peer, .. }) => own.limits.bypass_peer_id(&peer),
            SchedulerEvent::Paxoskv(Unseated { peer, .. }) => own.limits.remove_peer_id(&peer),
            _ => {}
        }
    }
}

/// Every peer submits a gossiped job, but only the first creates it.
pub(crate) async fn submit(cluster: Cluster, name: String) {
    let create = |job: Option<Job>| job.is_none().then_some(Job::Queued);
    if let Err(error) = cluster.update_if(format!("jobs/{name}"), create).await {
        eprintln!("{name} was not submitted: {error}");
    }
}

/// Whenever this node leads, assigns the jobs that are new or have lost their worker.
pub(crate) async fn lead(cluster: &Cluster, name: &str) -> Result<(), Error> {
    let mut turn = 0;
    loop {
        let leadership = cluster.election("scheduler").campaign(name).await?;
        let (mut jobs, mut workers) =
            (cluster.watch_map::<Job>("jobs/").await?, cluster.watch_map::<bool>("workers/").await?);
        loop {
            let registered = workers.snapshot();
            for (key, job) in jobs.snapshot().iter() {
                if *job == Job::Queued
                    || matches!(job, Job::Assigned(worker) if !registered.contains_key(worker))
                {
                    turn += 1;
                    let worker = registered.keys().nth(turn % registered.len().max(1));
                    let assign = |now: Option<Job>| {
                        worker.filter(|_| now.as_ref() == Some(job)).cloned().map(Job::Assigned)
                    };
                    cluster.update_if(key, assign).await?;
                }
            }
            tokio::select! {
                _ = leadership.lost() => break,
                changed = jobs.changed() => changed?,
                changed = workers.changed() => changed?,
            }
        }
    }
}

/// Runs this worker's jobs. The lock keeps a job's next worker waiting until this one is done, or has lost its session.
pub(crate) async fn work<F: Future>(
    cluster: &Cluster,
    name: &str,
    run: impl Fn(String) -> F,
) -> Result<(), Error> {
    let me = format!("workers/{name}");
    let _registration = cluster.register_key(&me, &true).await?;
    let (mine, mut jobs) = (Job::Assigned(me), cluster.watch_map::<Job>("jobs/").await?);
    loop {
        for (key, _) in jobs.snapshot().iter().filter(|(_, job)| **job == mine) {
            let guard = cluster.lock(key).await?;
            if cluster.get_or(key, Job::Done).await? == mine {
                run(key.clone()).await;
                cluster.set(key, &Job::Done).await?;
            }
            guard.release().await?;
        }
        jobs.changed().await?;
    }
}

#[tokio::main]
async fn main() -> Fallible<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [seat, listen, peers @ ..] = &arguments[..] else {
        return Err("usage: SEAT|- LISTEN [PEER…]".into());
    };
    let mut node = paxoskv::native("scheduler").secret(paxoskv::Secret::new(&std::fs::read("secret")?)?);
    if seat != "-" {
        node = node.seat(seat.parse()?).data(format!("data/{seat}"));
    }
    let (node, mut swarm) = start(node).await?;
    swarm.listen_on(listen.parse()?)?;
    for peer in peers {
        swarm.dial(peer.parse::<Multiaddr>()?)?;
    }
    let (cluster, name) = (node.cluster(), swarm.local_peer_id().to_string());
    tokio::spawn(poll(swarm, cluster.clone()));
    let mut input = BufReader::new(tokio::io::stdin()).lines();
    let submitting = async {
        while let Ok(Some(job)) = input.next_line().await {
            submit(cluster.clone(), job).await;
        }
    };
    let result = tokio::select! {
        () = submitting => Ok(()),
        result = lead(cluster, &name) => result,
        result = work(cluster, &name, async |job| println!("running {job}")) => result,
        result = node.stopped() => result,
    };
    node.leave().await;
    Ok(result?)
}
