//! The pods of the Deployment in `packaging`, through what Kubernetes and its machines do to them. Clients write keys
//! and take locks throughout.
//!
//! `PAXOSKV_TEST_SEED` chooses other events for the long test.

use std::thread::sleep;
use std::time::{Duration, Instant};

use paxoskv_harness::processes::{Shell, Signal, instead, run};
use paxoskv_support::dice::Dice;

use super::journal::Journal;
use super::kubernetes::Pods;
use super::poll;
use crate::nemesis::number;

/// The clients' machine. Each pod gets a new one.
const CLIENTS: u8 = 1;

/// Longer than the time after which an instance resolves its peers again.
const DNS_PERIOD: Duration = Duration::from_secs(6);

#[test]
fn pods_survive_deployments_and_a_lost_quorum() {
    let mut deployment = Deployment::new(1);
    deployment.event("scale up", |it| it.scale(5));
    deployment.event("scale to one", |it| it.scale(1));
    deployment.event("scale back", |it| it.scale(3));
    deployment.event("drain", Deployment::drain_two);
    deployment.event("surge", Deployment::surge);
    deployment.event("kill", Deployment::kill_one);
    deployment.event("empty directory", Deployment::empty_directory);
    deployment.event("partition", |it| it.partition(Duration::ZERO));
    deployment.event("DNS", Deployment::change_dns);
    deployment.event("lost quorum", Deployment::lose_quorum);
    deployment.check();
}

#[test]
fn pods_survive_random_events() {
    let mut deployment = Deployment::new(number("PAXOSKV_TEST_SEED").unwrap_or(1));
    for _ in 0..40 {
        let size = deployment.dice.one_of([1, 2, 3, 4, 5]);
        let time = Duration::from_secs(deployment.dice.below(15));
        // Fewer than three pods have one seat, which tolerates no fault.
        let choices = if deployment.live.len() < 3 { 3 } else { 9 };
        match deployment.dice.below(choices) {
            0 | 1 => deployment.event(&format!("scale to {size}"), |it| it.scale(size)),
            2 => deployment.event("surge", Deployment::surge),
            3 => deployment.event("drain", Deployment::drain_two),
            4 => deployment.event("kill", Deployment::kill_one),
            5 => deployment.event("empty directory", Deployment::empty_directory),
            6 => deployment.event(&format!("partition for {time:?}"), |it| it.partition(time)),
            7 => deployment.event("DNS", Deployment::change_dns),
            _ => {
                deployment.event("scale to 3", |it| it.scale(3));
                deployment.event("lost quorum", Deployment::lose_quorum);
            }
        }
    }
    deployment.check();
}

fn address(pod: u8) -> String {
    format!("10.77.1.{pod}:7401")
}

struct Deployment {
    clients: Shell,
    journal: Journal,
    /// The pods that exist, oldest first.
    live: Vec<u8>,
    /// The name of the headless service.
    service: String,
    dice: Dice,
    pods: Pods,
}

impl Deployment {
    fn new(seed: u64) -> Self {
        let (pods, service) = Pods::of_deployment();
        let journal = Journal::new(&pods.lan);
        let pass = run(&["ticket", "--secret-file", &pods.lan.path("secret"), "--for", "1d"]).done();
        let mut by = pods.lan.network.on(CLIENTS);
        by.extend(["env".into(), journal.variable()]);
        by.extend(instead("node".as_ref()));
        let script = concat!(env!("CARGO_MANIFEST_DIR"), "/network/deployment/service_client.mjs");
        let clients = Shell::start_by(&by, &[script, pass.line()]);
        let mut this = Self { clients, journal, live: Vec::new(), service, dice: Dice::new(seed), pods };
        this.event("create", |it| it.scale(3));
        this
    }

    /// After each event, the cluster must heal without help.
    fn event(&mut self, name: &str, act: impl FnOnce(&mut Self)) {
        println!("{name}, with the pods {:?}", self.live);
        let start = Instant::now();
        act(self);
        self.wait_until_ready();
        if self.live.len() >= 3 {
            self.live.iter().for_each(|pod| self.pods.lan.wait_for_three_seats(CLIENTS, &address(*pod)));
        }
        self.journal.wait_for_progress();
        println!("  healed after {:.1?}", start.elapsed());
    }

    fn check(mut self) {
        let ended = self.clients.close();
        assert_eq!(ended.status, Some(0), "{ended:?}");
        self.journal.check(&self.pods.lan, CLIENTS, &address(self.live[0]));
    }

    fn wait_until_ready(&self) {
        for &pod in &self.live {
            poll(&format!("pod {pod} to be ready"), || self.pods.passes(pod, "readinessProbe"));
            assert!(self.pods.passes(pod, "livenessProbe"));
        }
    }

    fn wait_until_unready(&self, pod: u8) {
        poll(&format!("pod {pod} to miss its quorum"), || !self.pods.passes(pod, "readinessProbe"));
        assert!(self.pods.passes(pod, "livenessProbe"));
    }

    /// Sets the pods that the headless service resolves to.
    fn resolve_to(&self, pods: &[u8]) {
        let hosts: String = pods.iter().map(|pod| format!("10.77.1.{pod} {}\n", self.service)).collect();
        std::fs::write(self.pods.lan.path("hosts"), hosts).unwrap();
    }

    /// Publishes all pods. Clients also use those that are not ready, which must not give wrong answers.
    fn publish(&mut self) {
        self.resolve_to(&self.live);
        let addresses: Vec<String> = self.live.iter().copied().map(address).collect();
        self.clients.ask(&format!("pods {}", addresses.join(" ")));
    }

    /// Starts pods with new addresses and empty directories.
    fn add(&mut self, count: usize) {
        let new: Vec<u8> = (0..count).map(|_| self.pods.lan.network.machine(&[1])).collect();
        self.live.extend(&new);
        self.resolve_to(&self.live);
        new.into_iter().for_each(|pod| self.pods.start(pod));
        self.publish();
    }

    /// Signals pods together. Each stays published until it has exited, and then its address falls silent.
    fn remove(&mut self, pods: &[u8], signal: Signal) {
        pods.iter().for_each(|pod| self.pods.running[pod].signal(signal));
        for pod in pods {
            let status = self.pods.running[pod].end().status;
            assert!(signal == Signal::SIGKILL || status == Some(0), "pod {pod} exited with {status:?}");
            self.pods.lan.network.pull(*pod, 1);
            self.live.retain(|other| other != pod);
            self.publish();
        }
    }

    fn choose(&mut self, count: usize) -> Vec<u8> {
        let mut left = self.live.clone();
        (0..count).map(|_| left.remove(self.dice.index(left.len()))).collect()
    }

    /// Scaling down removes the oldest pods, which are the likeliest to have seats.
    fn scale(&mut self, size: usize) {
        let surplus = self.live[..self.live.len().saturating_sub(size)].to_vec();
        self.remove(&surplus, Signal::SIGTERM);
        self.add(size - self.live.len());
    }

    /// Two pods leave together, and the others serve before the replacements start.
    fn drain_two(&mut self) {
        let pods = self.choose(2);
        self.remove(&pods, Signal::SIGTERM);
        self.journal.wait_for_progress();
        self.add(2);
    }

    /// A rolling update, in which each new pod is ready before an old one leaves.
    fn surge(&mut self) {
        for old in self.live.clone() {
            self.add(1);
            self.wait_until_ready();
            self.remove(&[old], Signal::SIGTERM);
        }
    }

    fn kill_one(&mut self) {
        let pods = self.choose(1);
        self.remove(&pods, Signal::SIGKILL);
        self.add(1);
    }

    /// A pod is killed, and returns at the same address without its data.
    fn empty_directory(&mut self) {
        let pod = self.choose(1)[0];
        self.pods.running[&pod].signal(Signal::SIGKILL);
        self.pods.running[&pod].end();
        self.pods.wipe(pod);
        self.pods.start(pod);
    }

    /// Cuts a pod off from the others, until `time` after it has noticed. Clients still reach both sides.
    fn partition(&mut self, time: Duration) {
        let pod = self.choose(1)[0];
        let between_pods = format!("ip saddr != 10.77.1.{CLIENTS} ip daddr != 10.77.1.{CLIENTS}");
        self.pods.lan.network.block(pod, &between_pods);
        self.wait_until_unready(pod);
        self.journal.wait_for_progress();
        sleep(time);
        self.pods.lan.network.unblock(pod);
    }

    /// The name resolves to nothing. Then a pod starts, and it resolves to that, one other pod and an unused address.
    fn change_dns(&mut self) {
        self.resolve_to(&[]);
        sleep(DNS_PERIOD);
        self.journal.wait_for_progress();

        let (old, new) = (self.choose(1)[0], self.pods.lan.network.machine(&[1]));
        self.resolve_to(&[old, new, 254]);
        self.pods.start(new);
        sleep(DNS_PERIOD);
        self.journal.wait_for_progress();

        self.live.push(new);
        self.publish();
        self.wait_until_ready();
        self.remove(&[old], Signal::SIGTERM);
    }

    /// Two of three pods are killed and replaced, which only `recover` heals.
    fn lose_quorum(&mut self) {
        let chosen = self.choose(3);
        let (survivor, killed) = (chosen[0], &chosen[1..]);
        let recover = format!("recover --yes --at {}", address(survivor));
        let refused = self.pods.lan.command(CLIENTS, &recover);
        assert!(refused.status != Some(0) && refused.err.concat().contains("quorum"), "{refused:?}");

        // A single seat may lack the latest writes, which `recover` is then allowed to lose.
        self.clients.ask(&format!("settle {}", address(survivor)));
        self.remove(killed, Signal::SIGKILL);
        self.add(2);
        self.live.iter().for_each(|pod| self.wait_until_unready(*pod));
        self.clients.ask("resume");
        let recovered = self.pods.lan.command(CLIENTS, &recover);
        assert_eq!(recovered.status, Some(0), "{recovered:?}");
    }
}
