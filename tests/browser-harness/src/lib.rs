//! Drives headless browsers through WebDriver, and serves their pages.
//!
//! A test gives each tab JavaScript to run, and waits for its result. No process outlives the test binary.
//!
//! The browsers are Chromium, Firefox and `WebKitGTK`. Only Chromium can freeze a tab or clear site data. `WebKitGTK`
//! cannot crash or discard a single tab, or keep data across restarts. Tests reuse running browsers, and are isolated
//! by origin. Many load the package as one bundle, which is cheaper than its modules.
#![cfg(unix)]
#![allow(clippy::unwrap_used, clippy::expect_used)]

mod driver;
mod instance;
mod site;
mod tab;

use std::cell::{Cell, Ref, RefCell};
use std::path::Path;
use std::rc::Rc;
use std::time::Duration;

use hyper::Method;
use serde_json::{Value as Json, json};
use thirtyfour::common::command::FormatRequestData;
use thirtyfour::{RequestData, SessionId, WebDriver, WindowHandle};

use driver::Driver;
pub use driver::Process;
use instance::Instance;
pub use site::Site;
pub use tab::{Call, Tab, Thrown};
pub use xtask::tools::CHROMIUM;

/// The timeout for a script, a page load, or another wait for the browser.
const PATIENCE: Duration = Duration::from_secs(60);

/// An argument for Chromium: the timers of a tab that has been hidden for a second fire once a minute.
pub const THROTTLED: &str = "--enable-features=IntensiveWakeUpThrottling:grace_period_seconds/1";

/// Defines a Chromium test and a Firefox test for each function, which takes the [`Kind`].
#[macro_export]
macro_rules! in_both_browsers {
    ($($test:ident),+ $(,)?) => {
        mod chromium {
            $($crate::in_browser!(Chromium $test);)+
        }
        mod firefox {
            $($crate::in_browser!(Firefox $test);)+
        }
    };
}

/// Defines a WebKit test for each function. WebKit cannot crash a tab, or keep a profile.
#[macro_export]
macro_rules! in_webkit {
    ($($test:ident),+ $(,)?) => {
        mod webkit {
            $($crate::in_browser!(WebKit $test);)+
        }
    };
}

/// Combines [`in_both_browsers`] and [`in_webkit`].
#[macro_export]
macro_rules! in_all_browsers {
    ($($test:ident),+ $(,)?) => {
        $crate::in_both_browsers!($($test),+);
        $crate::in_webkit!($($test),+);
    };
}

/// Defines a single test. Use it through [`in_both_browsers`] or [`in_webkit`].
#[macro_export]
macro_rules! in_browser {
    ($kind:ident $test:ident) => {
        #[test]
        fn $test() {
            super::$test($crate::Kind::$kind);
        }
    };
}

/// A browser engine.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Chromium.
    Chromium,
    /// Firefox.
    Firefox,
    /// WebKitGTK, which has the same engine as Safari.
    WebKit,
}

/// A browser for the exclusive use of one test. Clones refer to the same browser.
#[derive(Clone)]
pub struct Browser(Rc<Inner>);

struct Inner {
    kind: Kind,
    /// `None` once the browser has quit or was killed.
    instance: RefCell<Option<Instance>>,
    /// The tab that commands go to.
    current: RefCell<Option<WindowHandle>>,
    /// Cleared once the test does something that could affect a later test in the same browser.
    is_reusable: Cell<bool>,
}

impl Browser {
    /// Takes a browser from the pool, or starts one. It has no pages open, and no data for the test's origins.
    #[track_caller]
    pub fn start(kind: Kind) -> Self {
        Self::of(Instance::take(kind), kind != Kind::WebKit)
    }

    /// Starts a browser whose profile is in `folder`, so that its data survives a restart.
    #[track_caller]
    pub fn in_profile(kind: Kind, folder: &Path) -> Self {
        let folder = folder.display().to_string();
        match kind {
            Kind::Chromium => Self::with(kind, &[&format!("--user-data-dir={folder}")]),
            Kind::Firefox => Self::with(kind, &["-profile", &folder]),
            Kind::WebKit => panic!("WebKit has no persistent profiles"),
        }
    }

    /// Starts a new browser with extra command-line arguments. It is not reused.
    #[track_caller]
    pub fn with(kind: Kind, arguments: &[&str]) -> Self {
        Self::of(Instance::launch(kind, arguments), false)
    }

    /// Starts Chromium or Firefox through `enter`, a command that runs its arguments in another network namespace.
    #[track_caller]
    pub fn in_namespace(kind: Kind, enter: &[String]) -> Self {
        Self::of(Instance::launch_by(kind, &[], |driver| Driver::in_namespace(kind, driver, enter)), false)
    }

    fn of(instance: Instance, is_reusable: bool) -> Self {
        Self(Rc::new(Inner {
            kind: instance.kind,
            current: RefCell::new(Some(instance.keeper.clone())),
            instance: RefCell::new(Some(instance)),
            is_reusable: Cell::new(is_reusable),
        }))
    }

    #[track_caller]
    fn instance(&self) -> Ref<'_, Instance> {
        Ref::map(self.0.instance.borrow(), |instance| instance.as_ref().expect("the browser is running"))
    }

    /// Keeps later tests from using this browser.
    fn use_up(&self) {
        self.0.is_reusable.set(false);
    }

    /// The browser's engine.
    pub fn kind(&self) -> Kind {
        self.0.kind
    }

    /// Opens `url` in a new tab, and waits for the page to load.
    #[track_caller]
    pub fn open(&self, url: &str) -> Tab {
        let window = self.drive(async |session| session.new_tab().await);
        let tab = Tab::new(self.clone(), window, url);
        tab.go(&tab.url());
        tab
    }

    /// Opens `bare.html`, a page that only imports the package and defines test helpers, and waits until it is ready.
    #[track_caller]
    pub fn tab(&self, site: &Site) -> Tab {
        let tab = self.open(&site.url());
        tab.ready();
        tab
    }

    /// Opens `N` tabs as [`tab`](Self::tab) does.
    #[track_caller]
    pub fn tabs<const N: usize>(&self, site: &Site) -> [Tab; N] {
        std::array::from_fn(|_| self.tab(site))
    }

    /// Switches to an empty tab, which hides all others.
    #[track_caller]
    pub fn hide_all(&self) {
        self.switch(&self.instance().keeper);
    }

    /// Runs WebDriver commands, and panics on an error.
    #[track_caller]
    fn drive<T>(&self, command: impl AsyncFnOnce(&WebDriver) -> thirtyfour::error::WebDriverResult<T>) -> T {
        let instance = self.instance();
        match instance.runtime.block_on(command(&instance.session)) {
            Ok(done) => done,
            Err(error) => panic!("{:?}: {error}", self.0.kind),
        }
    }

    #[track_caller]
    fn switch(&self, window: &WindowHandle) {
        if self.0.current.borrow().as_ref() != Some(window) {
            // If the switch fails, the current tab is unknown.
            self.0.current.replace(None);
            self.drive(async |session| session.switch_to_window(window.clone()).await);
            self.0.current.replace(Some(window.clone()));
        }
    }

    #[track_caller]
    fn close(&self, window: &WindowHandle) {
        self.switch(window);
        self.drive(async |session| session.close_window().await);
        self.0.current.replace(None);
        self.hide_all();
    }

    /// Crashes a tab's content process. The tab's URL must end with `mark`.
    #[track_caller]
    fn crash(&self, window: &WindowHandle, mark: &str) {
        self.use_up();
        self.switch(window);
        match self.0.kind {
            Kind::Chromium => {
                let crashed =
                    self.drive(async |session| Ok(session.cdp().send_raw("Page.crash", json!({})).await));
                let error = crashed.expect_err("a crashed tab cannot reply").to_string();
                assert!(error.contains("tab crashed"), "{error}");
                self.hide_all();
                // After a crashed tab, the driver treats the next error of another tab as a broken browser.
                let target = json!({ "targetId": window.to_string() });
                self.drive(async |session| session.cdp().send_raw("Target.closeTarget", target).await);
            }
            Kind::Firefox => {
                let script = r#"
                    // Otherwise the whole browser shuts down when a tab crashes.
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
                    "the tab must have its own process: {its:?} {others:?}"
                );
                nix::sys::signal::kill(nix::unistd::Pid::from_raw(its[0]), nix::sys::signal::SIGKILL)
                    .unwrap();
                self.0.current.replace(None);
                self.hide_all();
            }
            // WebKit's tabs can share a process.
            Kind::WebKit => panic!("WebKit cannot crash a single tab"),
        }
    }

    /// Discards the tab whose URL ends with `mark`.
    #[track_caller]
    fn discard(&self, mark: &str) {
        self.use_up();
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
            Kind::WebKit => panic!("WebKit cannot discard tabs"),
        };
        assert_eq!(discarded, true, "the tab was not discarded");
    }

    /// Runs a script in Firefox's privileged chrome context.
    #[track_caller]
    fn as_firefox(&self, script: &str, argument: &str) -> Json {
        self.drive(async |session| {
            session.cmd(Context("chrome")).await?;
            let result = session.execute(script, vec![json!(argument)]).await;
            session.cmd(Context("content")).await?;
            result?.convert()
        })
    }

    /// Pauses all of the browser's processes for `time`, as when a machine sleeps.
    #[track_caller]
    pub fn stop_for(&self, time: Duration) {
        self.use_up();
        self.instance().driver.stop_for(time);
    }

    /// The CPU time that all processes of the browser and its driver have used, or `None` without `/proc`.
    #[track_caller]
    pub fn cpu_time(&self) -> Option<Duration> {
        self.instance().driver.cpu_time()
    }

    /// Kills the browser without a clean shutdown. Its [`Tab`]s must not be used afterwards.
    pub fn kill(self) {
        self.0.instance.take().expect("the browser is running").kill();
    }

    /// Shuts the browser down cleanly, as a user would.
    #[track_caller]
    pub fn quit(self) {
        self.0.instance.take().expect("the browser is running").quit();
    }
}

impl Drop for Inner {
    fn drop(&mut self) {
        match self.instance.take() {
            Some(instance) if self.is_reusable.get() && !std::thread::panicking() => instance.give_back(),
            Some(instance) => instance.kill(),
            None => {}
        }
    }
}

/// Firefox's WebDriver command that selects where scripts run: `content` (the page) or `chrome` (the browser).
#[derive(Debug)]
struct Context(&'static str);

impl FormatRequestData for Context {
    fn format_request(&self, session: &SessionId) -> RequestData {
        RequestData::new(Method::POST, format!("/session/{session}/moz/context"))
            .add_body(json!({ "context": self.0 }))
    }
}
