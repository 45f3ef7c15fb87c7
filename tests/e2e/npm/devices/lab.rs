//! Devices on a bridge without an uplink. Each is a browser process in a network namespace of its own.

use std::ops::Deref;
use std::process::Command;

use paxoskv_browsers::{self as browsers, Browser, Kind, Tab};
use paxoskv_harness::network::{Mapping, Network};
use paxoskv_harness::processes::Process;
use paxoskv_harness::tls::{Authority, Issued};

/// The machine that runs the servers.
pub(crate) const SERVER: u8 = 1;
/// Its address.
pub(crate) const HOST: &str = "10.77.1.1";
/// An empty page, with the package under `pkg/` and the demo page under `www/`.
pub(crate) const SITE: &str = "https://10.77.1.1/";
/// The address of [`Lab::relay`].
pub(crate) const RELAY: &str = "wss://10.77.1.1:8443";

pub(crate) struct Lab {
    _site: browsers::Process,
    pub(crate) network: Network,
    certificate: Issued,
    _authority: Authority,
}

impl Lab {
    /// A network with only the web server.
    pub(crate) fn new() -> Self {
        let (mut network, authority) = (Network::new(1), Authority::new());
        assert_eq!(network.machine(&[1]), SERVER);
        let certificate = authority.self_signed("server", &format!("IP:{HOST}"));
        let script = concat!(env!("CARGO_MANIFEST_DIR"), "/npm/devices/site.mjs");
        let site =
            serve(&network, &["node", script, &certificate.cert, &certificate.key, RELAY], "listening");
        Self { _site: site, network, certificate, _authority: authority }
    }

    /// Starts `paxoskv relay` with further options. Dropping it kills it.
    pub(crate) fn relay(&self, options: &[&str]) -> Process {
        let (Issued { cert, key }, address) = (&self.certificate, RELAY.trim_start_matches("wss://"));
        let arguments = ["relay", "--listen", address, "--tls-cert", cert, "--tls-key", key];
        let relay = self.network.start(SERVER, &[&arguments, options].concat());
        relay.prints(0);
        relay
    }

    /// Starts a STUN and TURN server with further options. Dropping the result kills it.
    pub(super) fn coturn(&self, options: &str) -> (browsers::Process, tempfile::TempDir) {
        let files = tempfile::tempdir().unwrap();
        let command = format!(
            "turnserver -n -L {HOST} -E {HOST} {options} -r lab --no-tls --no-dtls --no-cli \
             --log-file stdout --pidfile {0}/pid --db {0}/db",
            files.path().display()
        );
        (serve(&self.network, &command.split(' ').collect::<Vec<_>>(), "Total General servers"), files)
    }

    /// Cuts a device off from the others and from the relay, but not from the web server, until it is unblocked.
    pub(super) fn isolate(&self, device: &Device) {
        self.network.block_udp(device.machine);
        self.network.block(device.machine, "tcp sport != 443 tcp dport != 443");
    }

    /// Plugs in a new device, which shows the empty page.
    pub(crate) fn device(&mut self, kind: Kind) -> Device {
        Device::new(self.browser(kind))
    }

    /// Like [`device`](Self::device), on a private network with a router of its own.
    pub(super) fn device_behind_nat(&mut self, kind: Kind, mapping: Mapping) -> Device {
        let bridge = self.network.bridge();
        let router = self.network.router_with(1, bridge, mapping);
        Device::new(self.browser_on(kind, bridge, router))
    }

    /// Plugs in a new machine, and starts a browser on it.
    pub(super) fn browser(&mut self, kind: Kind) -> (u8, Browser) {
        // Chromium gathers no candidates without a default route. The server forwards nothing.
        self.browser_on(kind, 1, SERVER)
    }

    fn browser_on(&mut self, kind: Kind, bridge: u8, gateway: u8) -> (u8, Browser) {
        let machine = self.network.machine(&[bridge]);
        // A link-local address appears a moment later, and Chromium aborts its requests when addresses change.
        self.network.disable_ipv6(machine);
        self.network.route(machine, bridge, gateway);
        (machine, Browser::in_namespace(kind, &self.network.on(machine)))
    }
}

/// A command that runs on a machine.
pub(super) fn command(network: &Network, machine: u8, words: &[&str]) -> Command {
    let enter = network.on(machine);
    let mut command = Command::new(&enter[0]);
    command.args(&enter[1..]).args(words);
    command
}

/// Runs a command on the server, and waits for a line that contains `ready`.
pub(super) fn serve(network: &Network, words: &[&str], ready: &str) -> browsers::Process {
    browsers::Process::start(command(network, SERVER, words), |line| line.contains(ready).then_some(())).0
}

/// A browser with one tab. Dropping it sends SIGKILL to all of its processes.
pub(crate) struct Device {
    /// Its number in the network.
    pub(crate) machine: u8,
    tab: Tab,
}

impl Device {
    fn new((machine, browser): (u8, Browser)) -> Self {
        let device = Self { machine, tab: browser.open(SITE) };
        device.prepare();
        device
    }

    /// Defines the globals of `device.js` in a page that has just loaded.
    pub(super) fn prepare(&self) {
        self.run("await import('/device.js')");
    }
}

impl Deref for Device {
    type Target = Tab;

    fn deref(&self) -> &Tab {
        &self.tab
    }
}
