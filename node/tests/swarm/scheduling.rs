//! The scheduler of `examples/scheduler.rs`.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use futures::StreamExt;
use libp2p::multiaddr::Protocol;
use libp2p::swarm::{NetworkBehaviour, SwarmEvent};
use libp2p::{Multiaddr, Swarm, SwarmBuilder, gossipsub, identity, noise, relay, tcp, yamux};
use paxoskv::{NativeBuilder, NativeNode};
use tempfile::TempDir;
use tokio::task::JoinSet;
use tokio::time::timeout;

use crate::peer::{ANY_PORT, LIMIT, eventually, observer};
use crate::scheduler::{self, DONE};

const JOBS_PER_ROUND: usize = 4;

struct Instance {
    node: NativeNode,
    address: Multiaddr,
    tasks: JoinSet<()>,
}

struct Deployment {
    directory: TempDir,
    /// The keys of the jobs that any worker has run.
    ran: Arc<Mutex<BTreeSet<String>>>,
}

async fn listen<B: NetworkBehaviour>(swarm: &mut Swarm<B>, address: Multiaddr) -> Multiaddr {
    swarm.listen_on(address).unwrap();
    let listening = async {
        loop {
            if let SwarmEvent::NewListenAddr { address, .. } = swarm.select_next_some().await {
                return address;
            }
        }
    };
    timeout(LIMIT, listening).await.unwrap()
}

fn swarm<B: NetworkBehaviour>(behaviour: impl FnOnce(&identity::Keypair) -> B) -> Swarm<B> {
    let builder = SwarmBuilder::with_new_identity().with_tokio();
    let builder =
        builder.with_tcp(tcp::Config::default(), noise::Config::new, yamux::Config::default).unwrap();
    builder.with_behaviour(behaviour).unwrap().build()
}

impl Deployment {
    fn new() -> Self {
        Self { directory: TempDir::new().unwrap(), ran: Arc::default() }
    }

    fn seat(&self, seat: usize) -> NativeBuilder {
        observer().seat(seat as u8).data(self.directory.path().join(seat.to_string()))
    }

    /// Does what the example's `main` does.
    async fn start(&self, node: NativeBuilder, address: &Multiaddr, peer: Option<&Multiaddr>) -> Instance {
        let (node, mut swarm) = scheduler::start(node).await.unwrap();
        let address = listen(&mut swarm, address.clone()).await;
        peer.inspect(|&peer| swarm.dial(peer.clone()).unwrap());
        let (cluster, name, ran) =
            (node.cluster().clone(), swarm.local_peer_id().to_string(), self.ran.clone());
        let mut tasks = JoinSet::new();
        tasks.spawn(scheduler::poll(swarm, cluster.clone()));
        tasks.spawn(async move {
            let run = |job: &str| _ = ran.lock().unwrap().insert(job.to_owned());
            let error =
                tokio::try_join!(scheduler::lead(&cluster, &name), scheduler::work(&cluster, &name, run));
            eprintln!("{name} has stopped: {error:?}");
        });
        Instance { node, address, tasks }
    }

    async fn start_seats(&self, address: &Multiaddr) -> Vec<Instance> {
        let mut seats = vec![self.start(self.seat(1), address, None).await];
        for seat in 2..=3 {
            seats.push(self.start(self.seat(seat), address, Some(&seats[0].address)).await);
        }
        seats
    }

    /// Waits until each of `seats` is linked to all, and has a registered worker.
    async fn until_whole(&self, seats: &[Instance], workers: usize) {
        for Instance { node, .. } in seats {
            let mut statuses = node.cluster().statuses();
            let all_up = async { while statuses.next().await.unwrap().up() < seats.len() {} };
            timeout(LIMIT, all_up).await.expect("timed out waiting for all seats");
        }
        let registered = seats[0].node.cluster().watch_map::<bool>("workers/").timeout(LIMIT).await.unwrap();
        eventually("the workers", async || registered.snapshot().len() == workers).await;
    }

    async fn submit(&self, at: &Instance, round: usize) {
        for job in 0..JOBS_PER_ROUND {
            let submitted = scheduler::submit(at.node.cluster().clone(), format!("{round}.{job}"));
            timeout(LIMIT, submitted).await.unwrap().unwrap();
        }
    }

    async fn until_done(&self, at: &Instance, count: usize) {
        let jobs = at.node.cluster().watch_map::<String>("jobs/").timeout(LIMIT).await.unwrap();
        eventually("the jobs", async || jobs.snapshot().values().filter(|job| *job == DONE).count() == count)
            .await;
        assert_eq!(*self.ran.lock().unwrap(), jobs.snapshot().keys().cloned().collect());
    }
}

impl Instance {
    async fn stop(&mut self) {
        self.node.leave().await;
        self.tasks.shutdown().await;
    }
}

/// Publishes a job from a peer that is no member. Its connection lasts as long as the result.
fn gossip(to: &Multiaddr, job: &'static str) -> JoinSet<()> {
    let signed = |key: &identity::Keypair| gossipsub::MessageAuthenticity::Signed(key.clone());
    let mut swarm: Swarm<gossipsub::Behaviour> =
        swarm(|key| gossipsub::Behaviour::new(signed(key), <_>::default()).unwrap());
    swarm.dial(to.clone()).unwrap();
    let mut task = JoinSet::new();
    task.spawn(async move {
        loop {
            if let SwarmEvent::Behaviour(gossipsub::Event::Subscribed { topic, .. }) =
                swarm.select_next_some().await
            {
                swarm.behaviour_mut().publish(topic, job).unwrap();
            }
        }
    });
    task
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn finishes_its_jobs_while_every_seat_restarts_with_a_new_key() {
    let (deployment, any_port) = (Deployment::new(), ANY_PORT.parse().unwrap());
    let mut seats = deployment.start_seats(&any_port).await;
    let first = seats[0].address.clone();
    let worker = deployment.start(observer(), &any_port, Some(&first)).await;
    deployment.until_whole(&seats, 4).await;
    let _publisher = gossip(&first, "gossiped");
    deployment.until_done(&worker, 1).await;

    for index in 0..seats.len() {
        deployment.submit(&worker, index).await;
        seats[index].stop().await;
        // Seat 1 knows nobody, so the others have to find it.
        let peer = Some(&first).filter(|_| index > 0);
        seats[index] = deployment.start(deployment.seat(index + 1), &seats[index].address, peer).await;
        deployment.until_whole(&seats, 4).await;
    }
    deployment.until_done(&worker, 1 + seats.len() * JOBS_PER_ROUND).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn finishes_its_jobs_through_a_relay_with_the_default_limits() {
    let mut relay = swarm(|key| relay::Behaviour::new(key.public().to_peer_id(), relay::Config::default()));
    let address = listen(&mut relay, ANY_PORT.parse().unwrap()).await;
    relay.add_external_address(address.clone());
    let circuit = address.with(Protocol::P2p(*relay.local_peer_id())).with(Protocol::P2pCircuit);
    tokio::spawn(relay.for_each(async |_| {}));

    let deployment = Deployment::new();
    let mut seats = deployment.start_seats(&circuit).await;
    deployment.until_whole(&seats, 3).await;
    for index in 0..seats.len() {
        let next = (index + 1) % seats.len();
        deployment.submit(&seats[next], index).await;
        seats[index].stop().await;
        // A relayed address ends with its peer ID, so only the seat itself can tell the others its new one.
        seats[index] =
            deployment.start(deployment.seat(index + 1), &circuit, Some(&seats[next].address)).await;
        deployment.until_whole(&seats, 3).await;
    }
    deployment.until_done(&seats[0], seats.len() * JOBS_PER_ROUND).await;
}
