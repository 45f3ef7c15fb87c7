//! Runs the scripts in this folder. They import the modules of `js/lib`, which the runner serves.

// The scripts call its bindings.
use paxoskv_web as _;
use wasm_bindgen::prelude::*;

#[wasm_bindgen(
    inline_js = "export const start = async (name) => (await import('/tests/scripts/help.js')).run(name);"
)]
extern "C" {
    #[wasm_bindgen(catch)]
    async fn start(name: &str) -> Result<JsValue, JsValue>;
}

/// Runs the script of that name.
pub(crate) async fn run(name: &str) {
    if let Err(error) = start(name).await {
        panic!("{}", error.as_string().unwrap_or_else(|| format!("{error:?}")));
    }
}
