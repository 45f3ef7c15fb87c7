//! A cluster of `paxoskv node` processes.

use std::ffi::OsStr;
use std::path::PathBuf;

use anyhow::{Result, ensure};

use super::client::Node;
use super::credentials::Credentials;
use super::http::Http;
use super::one_shot::OneShot;
use crate::servers::{Process, Site, free_ports, tied};

/// The name of every cluster. Each knows only its own addresses.
const NAME: &str = "bench";

/// A cluster on this machine.
pub(crate) struct Cluster {
    program: PathBuf,
    folder: PathBuf,
    ports: Vec<u16>,
    addresses: Vec<String>,
    /// Extra options for every seat.
    options: Vec<&'static str>,
    /// `None` in a cluster without a secret.
    credentials: Option<Credentials>,
}

impl Cluster {
    /// Allocates ports, a data directory and a secret, without starting any seat.
    pub(crate) fn new(site: &Site, name: &str, seats: usize) -> Result<Self> {
        let ports = free_ports(seats)?;
        let addresses = ports.iter().map(|port| format!("127.0.0.1:{port}")).collect();
        let folder = site.folder(name)?;
        let credentials = Some(Credentials::create(&folder)?);
        Ok(Self { program: site.program.clone(), folder, ports, addresses, options: Vec::new(), credentials })
    }

    /// Leaves the links unencrypted, which only a cluster on loopback can.
    pub(crate) fn without_secret(self) -> Self {
        Self { credentials: None, ..self }
    }

    fn secret_option(&self) -> Option<&str> {
        self.credentials.as_ref().map(|credentials| &*credentials.option)
    }

    /// The access token of HTTP clients.
    pub(crate) fn pass(&self) -> Option<&str> {
        self.credentials.as_ref().map(|credentials| &*credentials.pass)
    }

    /// An HTTP client of a seat.
    pub(crate) fn http(&self, seat: usize) -> Http {
        Http::new(self.address(seat), self.pass())
    }

    /// This many HTTP clients, spread over the seats.
    pub(crate) fn http_clients(&self, count: usize) -> Vec<Http> {
        (1..=self.addresses.len()).cycle().take(count).map(|seat| self.http(seat)).collect()
    }

    /// A CLI client that lists the last seat first.
    pub(crate) fn one_shot(&self) -> OneShot {
        let addresses = self.addresses.iter().rev().map(|address| format!("--at={address}"));
        let options = addresses.chain(self.secret_option().map(str::to_owned)).collect();
        OneShot { program: self.program.clone(), options }
    }

    /// Starts each seat with these options.
    pub(crate) fn with(mut self, options: &[&'static str]) -> Self {
        self.options = options.to_vec();
        self
    }

    /// Starts a seat. Seats are numbered from 1.
    pub(crate) fn start(&self, seat: usize) -> Result<Process> {
        self.start_with(seat, &[], &[])
    }

    /// Starts a seat that reads commands from its standard input.
    pub(crate) fn start_shell(&self, seat: usize) -> Result<Process> {
        self.start_with(seat, &[], &["--shell"])
    }

    /// Starts a seat behind a command prefix, such as `env NAME=VALUE`.
    pub(crate) fn start_under(&self, seat: usize, prefix: &[&str]) -> Result<Process> {
        self.start_with(seat, prefix, &[])
    }

    /// Starts `paxoskv lock` with a shell script as its command.
    pub(crate) fn start_lock(&self, name: &str, script: &str) -> Result<Process> {
        let options = ["lock", name, "--at", self.address(1)].into_iter().chain(self.secret_option());
        let args = options.chain(["--", "sh", "-c", script]);
        Process::start("the holder", &self.program, args, &self.folder)
    }

    /// Runs `paxoskv backup`.
    pub(crate) async fn backup(&self) -> Result<()> {
        let file = self.folder.join("backup");
        let mut command = tokio::process::Command::from(tied(&self.program));
        let output = command
            .arg("backup")
            .arg(&file)
            .args(["--at", self.address(1)])
            .args(self.secret_option())
            .kill_on_drop(true)
            .output()
            .await?;
        ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr).trim());
        Ok(())
    }

    /// The number of records in a seat's memory.
    pub(crate) async fn records(&self, seat: usize) -> Result<u64> {
        self.http(seat).counter("paxoskv_keys").await
    }

    /// The bytes that count towards a seat's quota.
    pub(crate) async fn quota_use(&self, seat: usize) -> Result<u64> {
        self.http(seat).counter("paxoskv_store_bytes").await
    }

    fn start_with(&self, seat: usize, prefix: &[&str], options: &[&str]) -> Result<Process> {
        let role = [
            seat.to_string(),
            format!("--cluster-size={}", self.addresses.len()),
            format!("--join={}", self.addresses.join(",")),
        ];
        self.start_node(seat, prefix, &[&role.each_ref().map(String::as_str), options].concat())
    }

    /// Starts an instance with `--peers` at a seat's address, behind a command prefix.
    pub(crate) fn start_instance(&self, seat: usize, prefix: &[&str]) -> Result<Process> {
        self.start_node(seat, prefix, &[&format!("--peers={}", self.addresses.join(","))])
    }

    fn start_node(&self, seat: usize, prefix: &[&str], role: &[&str]) -> Result<Process> {
        let common = [
            format!("--cluster={NAME}"),
            format!("--data={}", self.data(seat).display()),
            format!("--listen={}", self.address(seat)),
        ];
        let options = role.iter().chain(&self.options).copied().chain(self.secret_option());
        let mut words: Vec<&OsStr> = prefix.iter().map(OsStr::new).collect();
        words.extend([self.program.as_os_str(), OsStr::new("node")]);
        words.extend(options.chain(common.iter().map(String::as_str)).map(OsStr::new));
        Process::start(&format!("seat {seat}"), words[0], &words[1..], &self.folder)
    }

    /// Starts all seats.
    pub(crate) fn start_all(&self) -> Result<Vec<Process>> {
        (1..=self.addresses.len()).map(|seat| self.start(seat)).collect()
    }

    fn builder(&self) -> paxoskv::NativeBuilder {
        self.credentials.iter().fold(paxoskv::native(NAME), |node, known| node.secret(known.secret.clone()))
    }

    /// The configuration of a node in this process: an observer, unless it is given a seat.
    pub(crate) fn node(&self) -> paxoskv::NativeBuilder {
        self.addresses.iter().fold(self.builder(), |node, address| node.join(address))
    }

    /// A seat in this process.
    pub(crate) fn seat(&self, seat: u8) -> paxoskv::NativeBuilder {
        let n = usize::from(seat);
        self.node().cluster_size(self.ports.len() as u8).seat(seat).data(self.data(n)).listen(self.address(n))
    }

    /// Starts all seats in this process, and waits until they see one another.
    pub(crate) async fn embed_all(&self) -> Result<Vec<paxoskv::Cluster>> {
        let mut seats = Vec::new();
        for seat in (1..).take(self.addresses.len()) {
            seats.push(self.seat(seat).start().await?.cluster().clone());
        }
        for seat in &seats {
            Node::new(seat.clone()).until_up(seats.len()).await?;
        }
        Ok(seats)
    }

    /// Starts a seat in this process, and waits until it sees all others.
    pub(crate) async fn embed(&self, seat: u8) -> Result<Node> {
        self.connect(self.seat(seat)).await
    }

    /// Starts an instance with `peers` in this process, and waits until the cluster has all its seats.
    pub(crate) async fn embed_instance(&self, seat: usize) -> Result<Node> {
        let builder = self.builder().peers(&self.addresses).data(self.data(seat)).listen(self.address(seat));
        let instance = builder.http().start().await?;
        instance.ready().await?;
        let node = Node::new(instance.cluster().clone());
        node.until_up(self.addresses.len()).await?;
        Ok(node)
    }

    pub(crate) fn addresses(&self) -> &[String] {
        &self.addresses
    }

    pub(crate) fn port(&self, seat: usize) -> u16 {
        self.ports[seat - 1]
    }

    /// Where a seat listens.
    pub(crate) fn address(&self, seat: usize) -> &str {
        &self.addresses[seat - 1]
    }

    /// Where a seat keeps its data.
    pub(crate) fn data(&self, seat: usize) -> PathBuf {
        self.folder.join(seat.to_string())
    }

    /// An observer that was given the address of one seat alone.
    pub(crate) async fn observer_at(&self, seat: usize) -> Result<paxoskv::NativeNode> {
        Ok(self.builder().join(self.address(seat)).start().await?)
    }

    /// An observer that sees all seats.
    pub(crate) async fn observer(&self) -> Result<Node> {
        self.connect(self.node()).await
    }

    /// Starts a node in this process, and waits until it sees all seats.
    pub(crate) async fn connect(&self, node: paxoskv::NativeBuilder) -> Result<Node> {
        let node = Node::new(node.start().await?.cluster().clone());
        node.until_up(self.addresses.len()).await?;
        Ok(node)
    }
}
