//! A pool of running browsers. Starting one costs more CPU than most tests, so tests reuse them.
//!
//! That is safe because each [`Site`](crate::Site) is an origin that no earlier test has used.

use std::path::Path;
use std::sync::Mutex;
use std::time::Duration;

use serde_json::{Value as Json, json};
use thirtyfour::error::WebDriverResult;
use thirtyfour::{Capabilities, TimeoutConfiguration, WebDriver, WebDriverBuilder, WindowHandle};
use tokio::runtime::Runtime;
use xtask::tools;

use super::driver::Driver;
use super::{Kind, PATIENCE, THROTTLED};

/// Browsers that no test is using. Their only tab is the `keeper`.
static IDLE: Mutex<Vec<Instance>> = Mutex::new(Vec::new());

/// A browser process and its WebDriver session.
pub(super) struct Instance {
    pub(super) kind: Kind,
    pub(super) runtime: Runtime,
    pub(super) session: WebDriver,
    /// An empty tab that stays open, because a browser without tabs exits.
    pub(super) keeper: WindowHandle,
    pub(super) driver: Driver,
}

impl Instance {
    /// An idle browser, or a new one with an empty profile.
    #[track_caller]
    pub(super) fn take(kind: Kind) -> Self {
        let mut idle = IDLE.lock().unwrap();
        if let Some(at) = idle.iter().position(|instance| instance.kind == kind) {
            return idle.swap_remove(at);
        }
        drop(idle);
        Self::launch(kind, &[])
    }

    /// Starts a new browser with extra command-line arguments.
    #[track_caller]
    pub(super) fn launch(kind: Kind, arguments: &[&str]) -> Self {
        Self::launch_by(kind, arguments, |driver| Driver::start(kind, driver))
    }

    /// Like [`launch`](Self::launch), with a function that starts the driver's binary.
    #[track_caller]
    pub(super) fn launch_by(kind: Kind, arguments: &[&str], start: impl FnOnce(&Path) -> Driver) -> Self {
        let need = |tool: tools::Tool| tool.need().unwrap_or_else(|missing| panic!("{missing}"));
        let (program, driver) = match kind {
            Kind::Chromium => (tools::CHROMIUM, tools::CHROMEDRIVER),
            Kind::Firefox => (tools::FIREFOX, tools::GECKODRIVER),
            // WebKit's driver locates the browser itself.
            Kind::WebKit => (tools::WEBKIT_DRIVER, tools::WEBKIT_DRIVER),
        };
        let (program, driver) = (need(program), start(&need(driver)));
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap();
        let capabilities = capabilities(kind, &program, arguments);
        let (session, keeper) = runtime.block_on(async {
            let builder: WebDriverBuilder = WebDriver::builder(driver.url(), capabilities);
            let session = builder.request_timeout(PATIENCE * 2).await.expect("a session");
            let timeouts = TimeoutConfiguration::new(Some(PATIENCE), Some(PATIENCE), Some(Duration::ZERO));
            session.update_timeouts(timeouts).await.unwrap();
            let keeper = session.window().await.unwrap();
            (session, keeper)
        });
        Self { kind, runtime, session, keeper, driver }
    }

    /// Closes a test's tabs, and returns the browser to the pool. If that fails, the browser is killed.
    pub(super) fn give_back(self) {
        match self.runtime.block_on(self.close_tabs()) {
            Ok(()) => IDLE.lock().unwrap().push(self),
            Err(_) => self.kill(),
        }
    }

    async fn close_tabs(&self) -> WebDriverResult<()> {
        for window in self.session.windows().await?.into_iter().filter(|window| *window != self.keeper) {
            self.session.switch_to_window(window).await?;
            self.session.close_window().await?;
        }
        self.session.switch_to_window(self.keeper.clone()).await
    }

    /// Shuts the browser down, as a user would.
    #[track_caller]
    pub(super) fn quit(self) {
        if let Err(error) = self.runtime.block_on(self.session.quit()) {
            panic!("{:?} did not quit: {error}", self.kind);
        }
    }

    /// Kills the browser and its driver.
    pub(super) fn kill(self) {
        self.session.leak().ok();
    }
}

fn capabilities(kind: Kind, program: &Path, arguments: &[&str]) -> Capabilities {
    let program = program.display().to_string();
    let map = match kind {
        Kind::Chromium => {
            // A kiosk draws no tab strip or toolbar, which take a sixth of the CPU time of opening a page.
            let mut all = vec!["--headless=new", "--kiosk", "--disable-gpu"];
            // The address bar would load pages of its own.
            all.push("--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup");
            if nix::unistd::geteuid().is_root() {
                // Chromium refuses its sandbox to root.
                all.push("--no-sandbox");
            }
            all.extend(arguments);
            // By default the driver disables the throttling of hidden tabs, and `chrome://discards` is unavailable.
            let (unwanted, state) =
                (["disable-background-timer-throttling"], json!({ "internal_only_uis_enabled": true }));
            let unwanted = if arguments.contains(&THROTTLED) { &unwanted[..] } else { &[] };
            json!({ "goog:chromeOptions": { "binary": program, "args": all, "excludeSwitches": unwanted, "localState": state } })
        }
        Kind::Firefox => {
            let all = [&["-headless"], arguments].concat();
            let preferences = json!({
                // One process per tab, so that a test can crash a single tab.
                "dom.ipc.processCount.webIsolated": 40,
                "dom.ipc.processPrelaunch.enabled": false,
                // Rendering is done in software, so a low frame rate saves CPU.
                "layout.frame_rate": 10,
                "browser.newtab.preload": false,
                // Empty tabs share a process, instead of starting one that ends with their first navigation.
                "dom.ipc.processCount": 1,
                "dom.ipc.keepProcessesAlive.web": 1,
                // Background services that cost CPU at start-up or on each page load, and are invisible to pages.
                "browser.pagethumbnails.capturing_disabled": true,
                "browser.translations.enable": false,
                "extensions.blocklist.enabled": false,
                "extensions.webcompat.enable_interventions": false,
                "extensions.webcompat.enable_shims": false,
                "places.history.enabled": false,
                "reader.parse-on-load.enabled": false,
            });
            json!({ "moz:firefoxOptions": { "binary": program, "args": all, "prefs": preferences } })
        }
        Kind::WebKit => json!({}),
    };
    match map {
        Json::Object(mut map) => {
            // Tests issue their own certificates.
            map.extend((kind != Kind::WebKit).then(|| ("acceptInsecureCerts".to_owned(), true.into())));
            map.into()
        }
        _ => unreachable!("capabilities are a JSON object"),
    }
}
