//! Real headless browsers with several tabs, driven by WebDriver, and the files that they are served.
//!
//! A test gives each tab JavaScript to run, and waits for its result. Everything that a test starts ends with it.
#![cfg(unix)]
#![allow(clippy::unwrap_used, clippy::expect_used)]

mod driver;
mod profile;
mod site;
mod tab;

use std::cell::RefCell;
use std::path::Path;
use std::rc::Rc;
use std::time::Duration;

use hyper::Method;
use serde_json::{Value as Json, json};
use tempfile::TempDir;
use thirtyfour::common::command::FormatRequestData;
use thirtyfour::{
    Capabilities, RequestData, SessionId, TimeoutConfiguration, WebDriver, WebDriverBuilder, WindowHandle,
};
use tokio::runtime::Runtime;
use xtask::tools;

use driver::Driver;
pub use driver::Process;
pub use site::Site;
pub use tab::{Call, Tab, Thrown};

/// How long a browser may take for what it is asked.
const PATIENCE: Duration = Duration::from_secs(60);

/// An argument for Chromium: the timers of a tab that has been hidden for a second fire once a minute.
pub const THROTTLED: &str = "--enable-features=IntensiveWakeUpThrottling:grace_period_seconds/1";

/// Makes a test for each browser of a function that takes the [`Kind`].
#[macro_export]
macro_rules! in_both_browsers {
    ($($test:ident),+ $(,)?) => {
        mod chromium {
            $(#[test]
            fn $test() {
                super::$test($crate::Kind::Chromium);
            })+
        }
        mod firefox {
            $(#[test]
            fn $test() {
                super::$test($crate::Kind::Firefox);
            })+
        }
    };
}

/// Likewise for WebKit: what does not need a tab to crash, or a browser to have a profile.
#[macro_export]
macro_rules! in_webkit {
    ($($test:ident),+ $(,)?) => {
        mod webkit {
            $(#[test]
            fn $test() {
                super::$test($crate::Kind::WebKit);
            })+
        }
    };
}

/// For what works everywhere.
#[macro_export]
macro_rules! in_all_browsers {
    ($($test:ident),+ $(,)?) => {
        $crate::in_both_browsers!($($test),+);
        $crate::in_webkit!($($test),+);
    };
}

/// The kind of a browser.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Chromium.
    Chromium,
    /// Firefox.
    Firefox,
    /// WebKitGTK, which has the same engine as Safari.
    WebKit,
}

/// A browser, with an empty profile of its own. Clones are the same browser.
#[derive(Clone)]
pub struct Browser(Rc<Inner>);

struct Inner {
    kind: Kind,
    runtime: Runtime,
    session: RefCell<Option<WebDriver>>,
    /// The tab that commands go to.
    current: RefCell<Option<WindowHandle>>,
    /// A tab that stays to the end, since a browser without tabs ends.
    keeper: WindowHandle,
    driver: Driver,
    /// It is removed after the browser has ended.
    _profile: Option<TempDir>,
}

impl Browser {
    /// Starts a browser.
    #[track_caller]
    pub fn start(kind: Kind) -> Self {
        if kind != Kind::Firefox {
            return Self::with(kind, &[]);
        }
        let profile = profile::fresh(|folder| {
            let _first = Self::in_profile(kind, folder.path());
            std::thread::sleep(profile::CACHED);
        });
        let folder = profile.path().display().to_string();
        Self::launch(kind, &["-profile", &folder], Some(profile))
    }

    /// Starts a browser that keeps its data in a folder.
    #[track_caller]
    pub fn in_profile(kind: Kind, folder: &Path) -> Self {
        let folder = folder.display().to_string();
        match kind {
            Kind::Chromium => Self::with(kind, &[&format!("--user-data-dir={folder}")]),
            Kind::Firefox => Self::with(kind, &["-profile", &folder]),
            Kind::WebKit => panic!("WebKit keeps no profile for tests"),
        }
    }

    /// Starts a browser with further arguments.
    #[track_caller]
    pub fn with(kind: Kind, arguments: &[&str]) -> Self {
        Self::launch(kind, arguments, None)
    }

    #[track_caller]
    fn launch(kind: Kind, arguments: &[&str], profile: Option<TempDir>) -> Self {
        let need = |tool: tools::Tool| tool.need().unwrap_or_else(|missing| panic!("{missing}"));
        let (program, driver) = match kind {
            Kind::Chromium => (tools::CHROMIUM, tools::CHROMEDRIVER),
            Kind::Firefox => (tools::FIREFOX, tools::GECKODRIVER),
            // It finds its browser by itself.
            Kind::WebKit => (tools::WEBKIT_DRIVER, tools::WEBKIT_DRIVER),
        };
        let (program, driver) = (need(program), Driver::start(kind, &need(driver)));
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
        let (session, current) = (RefCell::new(Some(session)), RefCell::new(Some(keeper.clone())));
        Self(Rc::new(Inner { kind, runtime, session, current, keeper, driver, _profile: profile }))
    }

    /// Its kind.
    pub fn kind(&self) -> Kind {
        self.0.kind
    }

    /// Opens a tab with a page, and waits until that is loaded.
    #[track_caller]
    pub fn open(&self, url: &str) -> Tab {
        let window = self.drive(async |session| session.new_tab().await);
        let tab = Tab::new(self.clone(), window, url);
        tab.go(&tab.url());
        tab
    }

    /// Opens a tab with the bare page.
    #[track_caller]
    pub fn tab(&self, site: &Site) -> Tab {
        let tab = self.open(&site.url());
        tab.ready();
        tab
    }

    /// Opens several tabs with the bare page.
    #[track_caller]
    pub fn tabs<const N: usize>(&self, site: &Site) -> [Tab; N] {
        std::array::from_fn(|_| self.tab(site))
    }

    /// Shows a tab without a page of ours, so that all others are hidden.
    #[track_caller]
    pub fn hide_all(&self) {
        self.switch(&self.0.keeper);
    }

    /// Carries out a command of WebDriver.
    #[track_caller]
    fn drive<T>(&self, command: impl AsyncFnOnce(&WebDriver) -> thirtyfour::error::WebDriverResult<T>) -> T {
        let session = self.0.session.borrow();
        let done = self.0.runtime.block_on(command(session.as_ref().expect("the browser runs")));
        match done {
            Ok(done) => done,
            Err(error) => panic!("{:?}: {error}", self.0.kind),
        }
    }

    #[track_caller]
    fn switch(&self, window: &WindowHandle) {
        if self.0.current.borrow().as_ref() != Some(window) {
            // If that fails, no tab is current.
            self.0.current.replace(None);
            self.drive(async |session| session.switch_to_window(window.clone()).await);
            self.0.current.replace(Some(window.clone()));
        }
    }

    /// Closes a tab.
    #[track_caller]
    fn close(&self, window: &WindowHandle) {
        self.switch(window);
        self.drive(async |session| session.close_window().await);
        self.0.current.replace(None);
        self.hide_all();
    }

    /// Makes the process of a tab crash. The page's address must end with `mark`.
    #[track_caller]
    fn crash(&self, window: &WindowHandle, mark: &str) {
        self.switch(window);
        match self.0.kind {
            Kind::Chromium => {
                let crashed =
                    self.drive(async |session| Ok(session.cdp().send_raw("Page.crash", json!({})).await));
                let error = crashed.expect_err("nobody is left to answer").to_string();
                assert!(error.contains("tab crashed"), "{error}");
                self.hide_all();
                // After a crashed tab, the driver treats the next error of another tab as a broken browser.
                let target = json!({ "targetId": window.to_string() });
                self.drive(async |session| session.cdp().send_raw("Target.closeTarget", target).await);
            }
            Kind::Firefox => {
                let script = r#"
                    // Otherwise the driver ends the whole browser with the tab.
                    Services.env.set("MOZ_CRASHREPORTER_SHUTDOWN", "");
                    const pids = gBrowser.browsers.map((tab) => [
                        tab.currentURI.spec.endsWith(arguments[0]),
                        tab.browsingContext.currentWindowGlobal?.osPid,
                    ]);
                    return [pids.filter(([its]) => its), pids.filter(([its]) => !its)]
                        .map((pids) => pids.map(([, pid]) => pid));
                "#;
                let [its, others]: [Vec<i32>; 2] =
                    serde_json::from_value(self.as_firefox(script, mark)).unwrap();
                assert!(
                    its.len() == 1 && !others.contains(&its[0]),
                    "a process of its own: {its:?} {others:?}"
                );
                nix::sys::signal::kill(nix::unistd::Pid::from_raw(its[0]), nix::sys::signal::SIGKILL)
                    .unwrap();
                self.0.current.replace(None);
                self.hide_all();
            }
            // Its tabs may have one process together.
            Kind::WebKit => panic!("nobody knows which process a tab of WebKit has"),
        }
    }

    /// Discards the tab whose address ends with `mark`.
    #[track_caller]
    fn discard(&self, mark: &str) {
        self.hide_all();
        let discarded = match self.0.kind {
            Kind::Chromium => self.open("chrome://discards/").devtools(
                "Runtime.evaluate",
                json!({ "awaitPromise": true, "expression": format!(
                    "import('chrome://discards/discards.js').then(async (page) => {{
                        const tabs = page.getOrCreateDetailsProvider();
                        const find = async () => (await tabs.getTabDiscardsInfo()).infos.find((tab) => tab.tabUrl.endsWith({mark:?}));
                        await tabs.discardById((await find()).id, 0);
                        return (await find()).discardCount === 1;
                    }})"
                ) }),
            )["result"]["value"]
                .take(),
            Kind::Firefox => self.as_firefox(
                "return gBrowser.discardBrowser(gBrowser.tabs.find((tab) => tab.linkedBrowser.currentURI.spec.endsWith(arguments[0])), true)",
                mark,
            ),
            Kind::WebKit => panic!("WebKit's browser discards no tabs"),
        };
        assert_eq!(discarded, true, "it was to be discarded");
    }

    /// Runs a script as one of Firefox's own.
    #[track_caller]
    fn as_firefox(&self, script: &str, argument: &str) -> Json {
        self.drive(async |session| {
            session.cmd(Context("chrome")).await?;
            let result = session.execute(script, vec![json!(argument)]).await;
            session.cmd(Context("content")).await?;
            result?.convert()
        })
    }

    /// Has the whole browser stand still for a while, as on a machine that sleeps.
    #[track_caller]
    pub fn stop_for(&self, time: Duration) {
        self.0.driver.stop_for(time);
    }

    /// Kills the browser, with all its tabs, of which nobody may have a handle any more.
    pub fn kill(self) {
        if let Some(session) = self.0.session.take() {
            session.leak().expect("it has not quit");
        }
    }

    /// Ends the browser as users do, with all its tabs.
    pub fn quit(self) {
        drop(self);
    }
}

impl Drop for Inner {
    fn drop(&mut self) {
        if let Some(session) = self.session.take() {
            let quit = self.runtime.block_on(session.quit());
            if let (Err(error), false) = (quit, std::thread::panicking()) {
                panic!("{:?} did not quit: {error}", self.kind);
            }
        }
    }
}

fn capabilities(kind: Kind, program: &Path, arguments: &[&str]) -> Capabilities {
    let program = program.display().to_string();
    let map = match kind {
        Kind::Chromium => {
            let mut all = vec!["--headless=new", "--disable-dev-shm-usage", "--disable-gpu"];
            // The address bar would load pages of its own.
            all.push("--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup");
            if nix::unistd::geteuid().is_root() {
                // Chromium refuses its sandbox to root.
                all.push("--no-sandbox");
            }
            all.extend(arguments);
            // The driver would let hidden tabs run like others, and the browser would not show its list of tabs to discard.
            let (unwanted, state) =
                (["disable-background-timer-throttling"], json!({ "internal_only_uis_enabled": true }));
            let unwanted = if arguments.contains(&THROTTLED) { &unwanted[..] } else { &[] };
            json!({ "goog:chromeOptions": { "binary": program, "args": all, "excludeSwitches": unwanted, "localState": state } })
        }
        Kind::Firefox => {
            let all = [&["-headless"], arguments].concat();
            let preferences = json!({
                // A process for each tab, so that they crash one by one.
                "dom.ipc.processCount.webIsolated": 40,
                "dom.ipc.processPrelaunch.enabled": false,
                // Nobody looks at it, and it draws without a graphics card.
                "layout.frame_rate": 10,
                "browser.newtab.preload": false,
            });
            json!({ "moz:firefoxOptions": { "binary": program, "args": all, "prefs": preferences } })
        }
        Kind::WebKit => json!({}),
    };
    match map {
        Json::Object(map) => map.into(),
        _ => unreachable!("it is an object"),
    }
}

/// Whether scripts are the page's or Firefox's own.
#[derive(Debug)]
struct Context(&'static str);

impl FormatRequestData for Context {
    fn format_request(&self, session: &SessionId) -> RequestData {
        RequestData::new(Method::POST, format!("/session/{session}/moz/context"))
            .add_body(json!({ "context": self.0 }))
    }
}
