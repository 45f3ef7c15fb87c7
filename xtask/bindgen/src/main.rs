//! `wasm-bindgen --target web`, without the rest of `wasm-bindgen-cli`, which takes minutes to compile. `Cargo.lock`
//! keeps it at the version of the crate `wasm-bindgen`.

use anyhow::{Result, bail};
use wasm_bindgen_cli_support::Bindgen;

fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    let (arguments, removes_names) = match arguments.strip_suffix(&["--remove-name-section"]) {
        Some(others) => (others, true),
        None => (&arguments[..], false),
    };
    let ["--target=web", "--remove-producers-section", module, "--out-dir", directory, "--out-name", name] =
        arguments
    else {
        bail!("this takes only the arguments of `wasm-bindgen` that xtask passes, in that order");
    };
    Bindgen::new()
        .web(true)?
        .input_path(module)
        .out_name(name)
        .typescript(true)
        .omit_default_module_path(false)
        .remove_name_section(removes_names)
        .remove_producers_section(true)
        .generate(directory)
}
