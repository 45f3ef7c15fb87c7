//! The bare page and the package, served from a port of their own, which makes an origin with stores of its own.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener};
use std::process::Command;
use std::sync::{LazyLock, Mutex};

use tempfile::TempDir;
use tokio::runtime::Runtime;
use xtask::history::{self, future};

const BARE: &str = include_str!("bare.html");

/// The bare pages of this release, each with the package's directory that it imports from.
const ENTRIES: [(&str, &str); 3] = [("index.html", ""), ("ws.html", "ws/"), ("libp2p.html", "libp2p/")];

/// The addresses of all sites so far. None is used twice, since a browser may still have its data.
static SERVED: Mutex<BTreeSet<SocketAddr>> = Mutex::new(BTreeSet::new());

/// Whether a page at this URL leaves nothing in a browser that a later test could see.
pub(super) fn leaves_no_trace(url: &str) -> bool {
    let Some(rest) = url.strip_prefix("http://") else { return !url.starts_with("https:") };
    let address = rest.split('/').next().and_then(|address| address.parse().ok());
    address.is_some_and(|address| SERVED.lock().unwrap().contains(&address))
}

/// Static files on a port.
pub struct Site {
    address: SocketAddr,
    /// Dropping this ends the server.
    _server: Runtime,
    _folder: TempDir,
}

impl Site {
    /// Serves on loopback, which browsers trust.
    #[track_caller]
    pub fn new() -> Self {
        Self::at(Ipv4Addr::LOCALHOST.into())
    }

    /// Serves at an address of this machine.
    #[track_caller]
    pub fn at(address: IpAddr) -> Self {
        Self::serve(address, Self::files())
    }

    /// Like [`new`](Self::new), but the bare pages load one bundle instead of some 70 modules, which saves a fifth of
    /// a tab's CPU time. Modules that a test imports from `/pkg` share no classes or state with the bundle.
    #[track_caller]
    pub fn bundled() -> Self {
        static BUNDLES: LazyLock<[Vec<u8>; 3]> = LazyLock::new(|| ENTRIES.map(|(_, entry)| bundle(entry)));
        let (folder, package) = (Self::files(), xtask::package::folder().join("pkg"));
        for ((page, entry), bundle) in ENTRIES.iter().zip(&*BUNDLES) {
            let directory = folder.path().join("bundled").join(entry);
            std::fs::create_dir(&directory).unwrap();
            std::fs::write(directory.join("paxoskv.js"), bundle).unwrap();
            for file in [package.join(entry).join("paxoskv_bg.wasm"), package.join("lib/clock_worker.js")] {
                std::os::unix::fs::symlink(&file, directory.join(file.file_name().unwrap())).unwrap();
            }
            let html = BARE.replace("/pkg/", &format!("/bundled/{entry}"));
            std::fs::write(folder.path().join(page), html).unwrap();
        }
        Self::of(folder)
    }

    #[track_caller]
    fn files() -> TempDir {
        let package = xtask::package::folder().join("pkg");
        assert!(package.join("paxoskv.js").exists(), "there is no package: `cargo xtask web` builds it");
        let folder = TempDir::new().unwrap();
        std::fs::write(folder.path().join("worker.js"), include_str!("worker.js")).unwrap();
        for (page, entry) in ENTRIES {
            std::fs::write(folder.path().join(page), BARE.replace("/pkg/", &format!("/pkg/{entry}")))
                .unwrap();
        }
        for (name, release) in [
            ("before", history::package_folder()),
            ("previous-rooms", history::rooms_folder()),
            ("later", future::package_folder()),
        ] {
            let page = BARE.replace("/pkg/", &format!("/{name}/"));
            std::fs::write(folder.path().join(format!("{name}.html")), page).unwrap();
            std::os::unix::fs::symlink(release, folder.path().join(name)).unwrap();
        }
        // The answer of an application's server.
        std::fs::write(folder.path().join("token"), r#"{ "token": "of the server", "lifetime": 3600 }"#)
            .unwrap();
        // The server adds `Clear-Site-Data`.
        std::fs::write(folder.path().join("logout"), "").unwrap();
        // Bundlers leave the WebAssembly to whoever serves the bundle.
        let react = folder.path().join("react");
        std::fs::create_dir(&react).unwrap();
        std::fs::write(react.join("index.html"), include_str!("react.html")).unwrap();
        for file in [xtask::package::examples().join("leader.js"), package.join("paxoskv_bg.wasm")] {
            std::os::unix::fs::symlink(&file, react.join(file.file_name().unwrap())).unwrap();
        }
        std::os::unix::fs::symlink(package, folder.path().join("pkg")).unwrap();
        std::os::unix::fs::symlink(xtask::package::folder().join("www"), folder.path().join("www")).unwrap();
        let rust = xtask::run::root().join(xtask::rust_tabs::CLIENT);
        std::os::unix::fs::symlink(rust, folder.path().join("rust")).unwrap();
        folder
    }

    /// Serves a folder on loopback.
    #[track_caller]
    pub fn of(folder: TempDir) -> Self {
        Self::serve(Ipv4Addr::LOCALHOST.into(), folder)
    }

    fn serve(address: IpAddr, folder: TempDir) -> Self {
        let bind = || TcpListener::bind((address, 0)).unwrap_or_else(|e| panic!("{address}: {e}"));
        let is_new = |listener: &TcpListener| SERVED.lock().unwrap().insert(listener.local_addr().unwrap());
        let listener = std::iter::repeat_with(bind).find(is_new).unwrap();
        let address = listener.local_addr().unwrap();
        let server =
            tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build().unwrap();
        let path = folder.path().to_path_buf();
        server.spawn(async move { xtask::serve::serve(listener, &path).await.map(|never| match never {}) });
        Self { address, _server: server, _folder: folder }
    }

    /// The address of the bare page.
    pub fn url(&self) -> String {
        format!("http://{}/", self.address)
    }

    /// The address of the bare page with the package's build with WebSocket.
    pub fn ws_url(&self) -> String {
        format!("{}ws.html", self.url())
    }

    /// The address of the bare page with the package's build with libp2p.
    pub fn libp2p_url(&self) -> String {
        format!("{}libp2p.html", self.url())
    }

    /// The address of the bare page with the package of the previous release.
    pub fn before_url(&self) -> String {
        format!("{}before.html", self.url())
    }

    /// The address of the bare page with a package that has later versions of the protocol and of the store.
    pub fn later_url(&self) -> String {
        format!("{}later.html", self.url())
    }

    /// The address of the example with React.
    pub fn react_url(&self) -> String {
        format!("{}react/", self.url())
    }

    /// The address of the page for people, for a cluster of that name.
    pub fn page_url(&self, cluster: &str) -> String {
        format!("{}www/?cluster={cluster}", self.url())
    }

    /// The pages' origin, as browsers send it.
    pub fn origin(&self) -> String {
        format!("http://{}", self.address)
    }
}

fn bundle(entry: &str) -> Vec<u8> {
    let web = xtask::package::folder();
    let mut esbuild = Command::new(web.join("node_modules/.bin/esbuild"));
    esbuild.arg(web.join("pkg").join(entry).join("paxoskv.js")).args(["--bundle", "--format=esm"]);
    let output = esbuild.output().expect("`cargo xtask web` installs esbuild");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    output.stdout
}

impl Default for Site {
    fn default() -> Self {
        Self::new()
    }
}
