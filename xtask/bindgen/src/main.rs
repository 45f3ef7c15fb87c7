//! `wasm-bindgen --target web`, without the rest of `wasm-bindgen-cli`, which takes minutes to compile. `Cargo.lock`
//! keeps it at the version of the crate `wasm-bindgen`.

use anyhow::{Result, bail};
use wasm_bindgen_cli_support::Bindgen;

fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let (module, directory, name, keeps_names) = match &arguments[..] {
        [module, directory, name] => (module, directory, name, false),
        [module, directory, name, option] if option == "--keep-names" => (module, directory, name, true),
        _ => bail!("usage: paxoskv-bindgen MODULE DIRECTORY NAME [--keep-names]"),
    };
    Bindgen::new()
        .web(true)?
        .input_path(module)
        .out_name(name)
        .typescript(true)
        .omit_default_module_path(false)
        .remove_name_section(!keeps_names)
        .remove_producers_section(true)
        .generate(directory)
}
