//! Validates the manifests, and runs their containers' command lines without Kubernetes.

use std::collections::BTreeMap;
use std::process::Command;

use paxoskv_harness::processes::{Printed, Process, Signal, until};
use serde_json::{Value as Json, json};

use super::{Lan, output, packaged};

const STATEFUL_SET: &str = "kubernetes.yaml";
const DEPLOYMENT: &str = "kubernetes-elastic.yaml";

fn objects(manifest: &str) -> Vec<Json> {
    let script = "import json, sys, yaml; print(json.dumps(list(yaml.safe_load_all(open(sys.argv[1])))))";
    serde_json::from_str(&output(Command::new("python3").args(["-c", script]).arg(packaged(manifest))))
        .unwrap()
}

fn items(list: &Json) -> &[Json] {
    list.as_array().unwrap()
}

fn text(value: &Json) -> String {
    value.as_str().unwrap().to_owned()
}

#[test]
fn the_manifest_matches_the_schema() {
    validate(STATEFUL_SET);
}

#[test]
fn the_elastic_manifest_matches_the_schema() {
    validate(DEPLOYMENT);
}

fn validate(manifest: &str) {
    let options = ["--strict", "-k", "1.31", "-k", "1.37"];
    let printed = output(Command::new("kubernetes-validate").args(options).arg(packaged(manifest)));
    // An unknown kind is only a warning.
    assert_eq!(printed.matches("passed for resource").count(), 2 * objects(manifest).len(), "{printed}");
}

/// The pods of a manifest, each on its own machine.
pub(super) struct Pods {
    pub(super) running: BTreeMap<u8, Process>,
    pub(super) lan: Lan,
    objects: Vec<Json>,
    container: Json,
}

impl Pods {
    /// For the StatefulSet.
    fn new() -> Self {
        let objects = objects(STATEFUL_SET);
        let set = objects.iter().find(|object| object["kind"] == "StatefulSet").unwrap();
        assert_eq!((&set["spec"]["ordinals"]["start"], &set["spec"]["replicas"]), (&json!(1), &json!(3)));
        let (name, service) = (text(&set["metadata"]["name"]), text(&set["spec"]["serviceName"]));
        let container = set["spec"]["template"]["spec"]["containers"][0].clone();
        let lan = Lan::new(5, |n| format!("{name}-{n}.{service}"));
        Self { running: BTreeMap::new(), lan, objects, container }
    }

    /// For the Deployment, with one machine so far. Also returns the name of its headless service.
    pub(super) fn of_deployment() -> (Self, String) {
        let objects = objects(DEPLOYMENT);
        let template =
            &objects.iter().find(|object| object["kind"] == "Deployment").unwrap()["spec"]["template"];
        let service = objects.iter().find(|object| object["spec"]["clusterIP"] == "None").unwrap();
        assert_eq!(service["spec"]["publishNotReadyAddresses"], true);
        assert_eq!(service["spec"]["selector"], template["metadata"]["labels"]);
        let (name, container) =
            (text(&service["metadata"]["name"]), template["spec"]["containers"][0].clone());
        let lan = Lan::new(1, |n| format!("machine-{n}"));
        (Self { running: BTreeMap::new(), lan, objects, container }, name)
    }

    fn environment(&self) -> BTreeMap<String, String> {
        let mut all = BTreeMap::new();
        for source in items(&self.container["envFrom"]).iter().map(|source| &source["configMapRef"]) {
            let is_it = |map: &&Json| map["kind"] == "ConfigMap" && map["metadata"]["name"] == source["name"];
            let data = self.objects.iter().find(is_it).unwrap()["data"].as_object().unwrap();
            all.extend(data.iter().map(|(name, value)| (name.clone(), text(value))));
        }
        for variable in items(&self.container["env"]) {
            let value = match variable["valueFrom"]["fieldRef"]["fieldPath"].as_str() {
                Some("metadata.namespace") => "shop".into(),
                _ => text(&variable["value"]),
            };
            all.insert(text(&variable["name"]), value);
        }
        all
    }

    /// Runs `paxoskv` in a pod, with its variables expanded and its volumes mapped to temporary directories.
    fn spawn(&self, pod: u8, arguments: impl Iterator<Item = String>) -> Process {
        let environment = self.environment();
        let resolve = |mut word: String| {
            for (name, value) in &environment {
                word = word.replace(&format!("$({name})"), value);
            }
            for mount in items(&self.container["volumeMounts"]) {
                let directory = if mount["name"] == "data" { pod.to_string() } else { String::new() };
                word = word.replace(
                    &format!("={}", text(&mount["mountPath"])),
                    &format!("={}", self.lan.path(&directory)),
                );
            }
            word
        };
        let variables: Vec<String> =
            environment.iter().map(|(name, value)| resolve(format!("{name}={value}"))).collect();
        self.lan.start(pod, &variables, &arguments.map(resolve).collect::<Vec<_>>())
    }

    pub(super) fn start(&mut self, pod: u8) {
        let node = self.spawn(pod, items(&self.container["args"]).iter().map(text));
        node.logs("listening on");
        self.running.insert(pod, node);
    }

    fn stop(&mut self, pod: u8) {
        self.running[&pod].signal(Signal::SIGTERM);
        self.running[&pod].end();
    }

    pub(super) fn wipe(&self, pod: u8) {
        std::fs::remove_dir_all(self.lan.path(&pod.to_string())).unwrap();
    }

    #[track_caller]
    fn exec(&self, pod: u8, line: &str) -> Printed {
        self.spawn(pod, line.split(' ').map(str::to_owned)).end().done()
    }

    pub(super) fn passes(&self, pod: u8, probe: &str) -> bool {
        let get = &self.container[probe]["httpGet"];
        self.lan.http_status(pod, &format!("{}{}", get["port"], text(&get["path"])), &[]) == "200"
    }

    #[track_caller]
    fn wait_until_ready(&self, pods: u8) {
        for pod in 1..=pods {
            until("readiness", || self.passes(pod, "readinessProbe").then_some(()));
        }
    }

    #[track_caller]
    fn wait_for_seats(&self, seats: u8) {
        let wanted = format!("{seats} of {seats} seats");
        until(&wanted, || self.exec(1, "status").text().contains(&wanted).then_some(()));
    }
}

#[test]
fn the_pods_bootstrap_once_restart_and_grow() {
    let mut pods = Pods::new();
    (1..=3).for_each(|pod| pods.start(pod));
    pods.wait_until_ready(3);
    pods.exec(1, "put kept 1");
    assert_eq!(pods.lan.http_status(1, "7401/v1/status", &["-H", "Host: paxoskv.shop.svc:7401"]), "401");

    for pod in (1..=3).rev() {
        pods.stop(pod);
        pods.start(pod);
        pods.wait_until_ready(3);
    }

    (4..=5).for_each(|pod| pods.start(pod));
    pods.wait_until_ready(5);
    pods.exec(1, "resize 5 --timeout 1m");
    pods.wait_for_seats(5);

    pods.stop(2);
    pods.wipe(2);
    pods.start(2);
    pods.wait_for_seats(5);
    assert_eq!(pods.exec(2, "get kept").line(), "1");

    (1..=5).for_each(|pod| pods.stop(pod));
    for pod in 1..=2 {
        pods.wipe(pod);
        pods.start(pod);
    }
    pods.running[&1].logs("waiting for paxoskv-3");
    let probes = ["startupProbe", "livenessProbe", "readinessProbe"];
    assert_eq!(probes.map(|probe| pods.passes(1, probe)), [true, true, false]);
}

/// Earlier manifests gave each pod a seat number, and the same volume.
#[test]
fn the_pods_replace_those_with_fixed_seats_one_by_one() {
    let mut pods = Pods::new();
    for pod in 1..=3 {
        let line = format!(
            "node {pod} --listen=0.0.0.0:7401 --data=/data/store --join=paxoskv-1.paxoskv-peers:7401"
        );
        pods.running.insert(pod, pods.spawn(pod, line.split(' ').map(str::to_owned)));
    }
    pods.running.values().for_each(|node| node.seats(true, 3));
    pods.exec(1, "put kept 1");
    for pod in (1..=3).rev() {
        pods.stop(pod);
        pods.start(pod);
        pods.wait_until_ready(3);
        assert_eq!(pods.exec(pod, "get kept").line(), "1");
    }
    assert!(pods.exec(1, "status").text().contains("epoch 0"), "the stores have kept their seats");
}
