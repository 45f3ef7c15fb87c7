//! Controls a browser tab, and runs scripts in it.

use std::cell::Cell;
use std::fmt;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Instant;

use serde_json::{Value as Json, json};
use thirtyfour::error::WebDriverError;
use thirtyfour::error::WebDriverErrorInner::{ElementNotInteractable, NoSuchAlert};
use thirtyfour::prelude::By;
use thirtyfour::{TypingData, WindowHandle};

use super::{Browser, PATIENCE, site};

/// A browser tab. Dropping this handle does not close it.
pub struct Tab {
    browser: Browser,
    window: WindowHandle,
    url: String,
    calls: Cell<u32>,
}

/// An error thrown by a script.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Thrown {
    /// The error's `code` property, if it is a string.
    pub code: Option<String>,
    /// The error's name and message, as `name: message`.
    pub message: String,
}

impl fmt::Display for Thrown {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({})", self.message, self.code.as_deref().unwrap_or("no code"))
    }
}

/// Runs the body of an async function, and returns its result. The function is created in the page's realm, because a
/// driver may run scripts in another, with its own `Object` and `Uint8Array`.
const PERFORM: &str = r#"
    const [body, given, done] = arguments;
    const AsyncFunction = window.eval("(async () => {}).constructor");
    const perform = new AsyncFunction("given", "given = JSON.parse(given);" + body);
    perform(JSON.stringify(given)).then(
        (value) => done({ value: value ?? null }),
        (error) => done({ code: error?.code ?? null, message: `${error?.name}: ${error?.message ?? error}` }),
    );
"#;

/// Waits for the script of `bare.html`. Chromium's driver can report the page as loaded just before that has run.
const READY: &str =
    "for (let n = 0; !window.enter && n < 1000; n++) await new Promise((later) => setTimeout(later, 10));";

/// Collects diagnostics after a script timed out: the page's errors, its cluster status, and the origin's Web Locks.
const DESCRIBE: &str = r#"
    const { held, pending } = await navigator.locks.query();
    const names = (locks) => locks.map(({ name, mode, clientId }) => `${name} ${mode} ${clientId}`);
    const ask = (method, ...given) => window.cluster?.[method](...given, { timeout: 5000 }).catch(String);
    const [status, put] = await Promise.all([ask("status"), ask("put", crypto.randomUUID(), true)]);
    return { errors: window.errors, status, put, held: names(held), pending: names(pending) };
"#;

/// Joins a cluster, and stores it in the page's global `cluster`.
const ENTER: &str = "await enter(given.name, given.options)";

/// Returns `null` once an element's text has the expected prefix, or the actual text after a timeout.
const SHOWS: &str = r#"
    const [what, text, done] = arguments;
    const end = Date.now() + 55000;
    const look = () => {
        const shown = document.querySelector(what)?.textContent.trim();
        if (shown?.startsWith(text)) done(null);
        else if (Date.now() > end) done(shown ?? "no such element");
        else setTimeout(look, 30);
    };
    look();
"#;

impl Tab {
    pub(super) fn new(browser: Browser, window: WindowHandle, url: &str) -> Self {
        static NEXT: AtomicU32 = AtomicU32::new(1);
        let url = format!("{url}#tab-{}-", NEXT.fetch_add(1, Ordering::Relaxed));
        Self { browser, window, url, calls: Cell::new(0) }
    }

    /// The URL that the tab was opened with, plus a fragment that is unique to the tab.
    pub fn url(&self) -> String {
        self.url.clone()
    }

    /// Navigates to `url`, and waits for the page to load.
    #[track_caller]
    pub fn go(&self, url: &str) {
        if !site::leaves_no_trace(url) {
            self.browser.use_up();
        }
        self.browser.switch(&self.window);
        self.browser.drive(async |session| session.goto(url).await);
    }

    /// Reloads the page.
    #[track_caller]
    pub fn reload(&self) {
        self.browser.switch(&self.window);
        self.browser.drive(async |session| session.refresh().await);
    }

    /// Navigates back in the tab's history.
    #[track_caller]
    pub fn back(&self) {
        self.browser.switch(&self.window);
        self.browser.drive(async |session| session.back().await);
    }

    /// Brings the tab to the front, which hides the window's other tabs.
    #[track_caller]
    pub fn show(&self) {
        self.browser.switch(&self.window);
    }

    /// Clicks the element that matches a CSS selector, retrying while it is hidden.
    #[track_caller]
    pub fn click(&self, what: &str) {
        self.browser.switch(&self.window);
        let deadline = Instant::now() + PATIENCE;
        let is_hidden = |error: &WebDriverError| matches!(error.as_inner(), ElementNotInteractable(_));
        self.browser.drive(async |session| {
            loop {
                match session.find(By::Css(what)).await?.click().await {
                    Err(error) if is_hidden(&error) && Instant::now() < deadline => {}
                    result => return result,
                }
            }
        });
    }

    /// Clears the field that matches a CSS selector, and types `text` into it.
    #[track_caller]
    pub fn fill(&self, field: &str, text: &str) {
        self.browser.switch(&self.window);
        self.browser.drive(async |session| {
            let field = session.find(By::Css(field)).await?;
            field.clear().await?;
            // WebKit's driver rejects an empty key sequence.
            if text.is_empty() { Ok(()) } else { field.send_keys(text).await }
        });
    }

    /// Sends key presses to the focused element.
    #[track_caller]
    pub fn press(&self, keys: impl Into<TypingData>) {
        self.browser.switch(&self.window);
        let keys = keys.into();
        self.browser.drive(async |session| session.active_element().await?.send_keys(keys).await);
    }

    /// Waits until the text of the element that matches the selector `what` starts with `text`. This also works in
    /// pages whose Content Security Policy forbids `eval`.
    #[track_caller]
    pub fn shows(&self, what: &str, text: &str) {
        self.browser.switch(&self.window);
        let arguments = vec![json!(what), json!(text)];
        let seen: Json =
            self.browser.drive(async |session| match session.execute_async(SHOWS, arguments.clone()).await {
                // A click can return before the navigation that it causes has started.
                Err(error) if error.to_string().contains("unload") => {
                    session.execute_async(SHOWS, arguments).await?.convert()
                }
                result => result?.convert(),
            });
        assert_eq!(seen, Json::Null, "expected {what} to show {text:?}");
    }

    /// Closes the tab.
    #[track_caller]
    pub fn close(self) {
        self.browser.close(&self.window);
    }

    /// Crashes the tab's process, so that no unload handler runs.
    #[track_caller]
    pub fn crash(self) {
        self.browser.crash(&self.window, &self.url);
    }

    /// Freezes or resumes the page. Chromium only.
    #[track_caller]
    pub fn freeze(&self, frozen: bool) {
        self.devtools(
            "Page.setWebLifecycleState",
            json!({ "state": if frozen { "frozen" } else { "active" } }),
        );
    }

    /// Sends a DevTools Protocol command. Chromium only.
    #[track_caller]
    pub fn devtools(&self, command: &str, parameters: Json) -> Json {
        self.browser.switch(&self.window);
        self.browser.drive(async |session| session.cdp().send_raw(command, parameters).await)
    }

    /// Discards the page, as a browser does to save memory.
    #[track_caller]
    pub fn discard(self) {
        self.browser.discard(&self.url);
    }

    /// Waits for a modal dialog, such as an `alert`, and accepts it.
    #[track_caller]
    pub fn close_dialog(&self) {
        self.browser.switch(&self.window);
        let end = Instant::now() + PATIENCE;
        self.browser.drive(async |session| {
            loop {
                match session.accept_alert().await {
                    // In Firefox, the dialog appears some time after the page has blocked on it.
                    Err(error) if matches!(error.as_inner(), NoSuchAlert(_)) && Instant::now() < end => {}
                    result => return result,
                }
            }
        });
    }

    /// Runs `body` as an async function with the parameter `given`, and waits for its result or its error.
    #[track_caller]
    pub fn attempt(&self, body: &str, given: Json) -> Result<Json, Thrown> {
        self.browser.switch(&self.window);
        let perform = |body: &str, given: Json| {
            let arguments = vec![json!(body), given];
            self.browser.drive(async |session| Ok(session.execute_async(PERFORM, arguments).await))
        };
        let ended = match perform(body, given) {
            Ok(ended) => ended.json().clone(),
            Err(error) => {
                let page = perform(DESCRIBE, Json::Null).map(|page| format!("{:#}", page.json()));
                panic!("`{body}` did not return: {error}\n{}", page.unwrap_or_else(|error| error.to_string()))
            }
        };
        match ended.get("value") {
            Some(value) => Ok(value.clone()),
            None => Err(Thrown {
                code: ended["code"].as_str().map(str::to_owned),
                message: ended["message"].as_str().unwrap_or_default().to_owned(),
            }),
        }
    }

    /// Like [`attempt`](Self::attempt), for a body that must not throw.
    #[track_caller]
    pub fn run_with(&self, body: &str, given: Json) -> Json {
        match self.attempt(body, given) {
            Ok(value) => value,
            Err(thrown) => panic!("`{body}` threw {thrown}"),
        }
    }

    /// Like [`run_with`](Self::run_with), without an argument.
    #[track_caller]
    pub fn run(&self, body: &str) -> Json {
        self.run_with(body, Json::Null)
    }

    /// Asserts that `body` throws, and returns the error.
    #[track_caller]
    pub fn throws(&self, body: &str) -> Thrown {
        match self.attempt(body, Json::Null) {
            Ok(value) => panic!("`{body}` should have thrown, but returned {value}"),
            Err(thrown) => thrown,
        }
    }

    /// Starts `body` as an async function, without waiting for its result.
    #[track_caller]
    pub fn start(&self, body: &str) -> Call<'_> {
        let id = self.calls.replace(self.calls.get() + 1);
        let script = format!(
            "const call = (async () => {{ {body}\n }})(); call.catch(() => {{}}); calls.set({id}, call);"
        );
        self.run(&script);
        Call { tab: self, id }
    }

    /// Waits until `bare.html` has loaded the package.
    #[track_caller]
    pub fn ready(&self) {
        self.run(READY);
    }

    /// Calls the package's `join`, and stores the result in the page's global `cluster`.
    #[track_caller]
    pub fn join(&self, name: &str, options: Json) {
        self.run_with(&format!("{READY} {ENTER}"), json!({ "name": name, "options": options }));
    }

    /// Asserts that `join` or the first call after it fails, and returns the error's code.
    #[track_caller]
    pub fn thrown_by_joining(&self, name: &str, options: Json) -> Option<String> {
        let given = json!({ "name": name, "options": options });
        self.attempt(&format!("{READY} {ENTER}; await cluster.get('anything')"), given)
            .expect_err("joining should have failed")
            .code
    }

    /// The tab's seat, if it has one.
    #[track_caller]
    pub fn seat(&self) -> Option<u64> {
        self.run("return cluster.seat").as_u64()
    }

    /// Waits until the tab's status reports exactly `seats` connected seats, including its own.
    #[track_caller]
    pub fn up(&self, seats: usize) {
        self.run_with(
            "await until(cluster.statuses(), ({ seats }) =>
                 seats.filter(({ state }) => state === 'self' || state === 'connected').length === given)",
            json!(seats),
        );
    }

    /// Waits until the tab has a seat. Another tab's handover can take longer than `join` waits.
    #[track_caller]
    pub fn gets_a_seat(&self) {
        self.run("if (!cluster.seat) await until(cluster.statuses(), () => cluster.seat)");
    }

    /// Waits until the tab has `seat`.
    #[track_caller]
    pub fn sits(&self, seat: u64) {
        self.run_with(
            "if (cluster.seat !== given) await until(cluster.statuses(), () => cluster.seat === given)",
            json!(seat),
        );
    }

    /// Calls `cluster.put`, and returns its result.
    #[track_caller]
    pub fn put(&self, key: &str, value: Json) -> Json {
        self.run_with("return cluster.put(given.key, given.value)", json!({ "key": key, "value": value }))
    }

    /// Calls `cluster.get`, and returns its result, or null for a vacant key.
    #[track_caller]
    pub fn get(&self, key: &str) -> Json {
        self.run_with("return cluster.get(given)", json!(key))
    }
}

/// A script that [`Tab::start`] has started.
pub struct Call<'a> {
    tab: &'a Tab,
    id: u32,
}

impl Call<'_> {
    /// Waits for the script's result or its error.
    #[track_caller]
    pub fn attempt(self) -> Result<Json, Thrown> {
        self.tab.attempt("return calls.get(given)", json!(self.id))
    }

    /// Waits for the script's result, and panics if it throws.
    #[track_caller]
    pub fn end(self) -> Json {
        match self.attempt() {
            Ok(value) => value,
            Err(thrown) => panic!("the script threw {thrown}"),
        }
    }
}
