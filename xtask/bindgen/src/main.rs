//! `wasm-bindgen --target web`, without the rest of `wasm-bindgen-cli`, which takes minutes to compile. `Cargo.lock`
//! keeps it at the version of the crate `wasm-bindgen`.

use anyhow::{Result, bail};
use wasm_bindgen_cli_support::Bindgen;

fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [module, directory, name] = &arguments[..] else {
        bail!("usage: paxoskv-bindgen MODULE DIRECTORY NAME");
    };
    Bindgen::new()
        .web(true)?
        .input_path(module)
        .out_name(name)
        .typescript(true)
        .omit_default_module_path(false)
        // With the names of functions, the download would be half as large again.
        .remove_name_section(true)
        .remove_producers_section(true)
        .generate(directory)
}
