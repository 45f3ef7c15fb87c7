//! Real headless browsers with several tabs, driven by WebDriver, and the files that they are served.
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

/// How long a browser may take for what it is asked.
const PATIENCE: Duration = Duration::from_secs(60);

/// An argument for Chromium: the timers of a tab that has been hidden for a second fire once a minute.
pub const THROTTLED: &str = "--enable-features=IntensiveWakeUpThrottling:grace_period_seconds/1";

/// Makes a test in Chromium and one in Firefox of each function, which takes the [`Kind`].
///
/// `name: long` puts both in the long tier, and `name: long_in_firefox` only the second.
#[macro_export]
macro_rules! in_both_browsers {
    ($($test:ident $(: $tier:ident)?),+ $(,)?) => {
        mod chromium {
            $($crate::in_browser!(Chromium $test $($tier)?);)+
        }
        mod firefox {
            $($crate::in_browser!(Firefox $test $($tier)?);)+
        }
    };
}

/// Likewise for WebKit, always in the long tier. It cannot crash a tab, or keep a profile.
#[macro_export]
macro_rules! in_webkit {
    ($($test:ident),+ $(,)?) => {
        mod webkit {
            $($crate::in_browser!(WebKit $test long);)+
        }
    };
}

/// Combines [`in_both_browsers`] and [`in_webkit`].
#[macro_export]
macro_rules! in_all_browsers {
    ($($test:ident $(: $tier:ident)?),+ $(,)?) => {
        $crate::in_both_browsers!($($test $(: $tier)?),+);
        $crate::in_webkit!($($test),+);
    };
}

/// One test of the macros above.
#[macro_export]
macro_rules! in_browser {
    (Chromium $test:ident long_in_firefox) => {
        $crate::in_browser!(Chromium $test);
    };
    (Firefox $test:ident long_in_firefox) => {
        $crate::in_browser!(Firefox $test long);
    };
    ($kind:ident $test:ident long) => {
        $crate::in_browser!($kind $test #[ignore = "long"]);
    };
    ($kind:ident $test:ident $(#[$ignore:meta])?) => {
        #[test]
        $(#[$ignore])?
        fn $test() {
            super::$test($crate::Kind::$kind);
        }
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

/// A browser that one test has to itself. Clones are the same browser.
#[derive(Clone)]
pub struct Browser(Rc<Inner>);

struct Inner {
    kind: Kind,
    /// `None` once the browser has quit or was killed.
    instance: RefCell<Option<Instance>>,
    /// The tab that commands go to.
    current: RefCell<Option<WindowHandle>>,
    /// Whether this test has done nothing that a later test in the same browser could notice.
    is_reusable: Cell<bool>,
}

impl Browser {
    /// A browser without tabs, and without data of any origin that the test will visit.
    #[track_caller]
    pub fn start(kind: Kind) -> Self {
        Self::of(Instance::take(kind), kind != Kind::WebKit)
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
        Ref::map(self.0.instance.borrow(), |instance| instance.as_ref().expect("the browser runs"))
    }

    /// Keeps later tests from using this browser.
    fn use_up(&self) {
        self.0.is_reusable.set(false);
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
        self.switch(&self.instance().keeper);
    }

    /// Carries out a command of WebDriver.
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
        self.use_up();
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
        self.use_up();
        self.instance().driver.stop_for(time);
    }

    /// The CPU time that all processes of the browser and its driver have used, or `None` without `/proc`.
    #[track_caller]
    pub fn cpu_time(&self) -> Option<Duration> {
        self.instance().driver.cpu_time()
    }

    /// Kills the browser, with all its tabs, of which nobody may have a handle any more.
    pub fn kill(self) {
        self.0.instance.take().expect("the browser runs").kill();
    }

    /// Ends the browser as users do, with all its tabs.
    #[track_caller]
    pub fn quit(self) {
        self.0.instance.take().expect("the browser runs").quit();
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

/// Whether scripts are the page's or Firefox's own.
#[derive(Debug)]
struct Context(&'static str);

impl FormatRequestData for Context {
    fn format_request(&self, session: &SessionId) -> RequestData {
        RequestData::new(Method::POST, format!("/session/{session}/moz/context"))
            .add_body(json!({ "context": self.0 }))
    }
}
