//! Puts the package together from its builds and the hand-written JavaScript.

use std::fs;
use std::path::Path;

use super::{BUILDS, Build, FOR_NODE, WEBRTC, compile, node, wasm_opt, workerd};
use crate::files::{copy, empty_directory, failed, read, write};
use crate::run::{root, target};

/// The files of the bindings: as the tool names them, and as the package does.
const GLUE: &[(&str, &str)] =
    &[("paxoskv.js", "glue.js"), ("paxoskv.d.ts", "glue.d.ts"), ("paxoskv_bg.wasm", "paxoskv_bg.wasm")];

/// Files of the project's root.
const LICENCES: &[&str] = &["LICENSE-MIT", "LICENSE-APACHE"];

/// The hand-written files of which each build has a copy.
const ENTRY: &[&str] = &["paxoskv.js", "paxoskv.d.ts"];

/// Replaces the bindings of an entry that was not built. Without the exports, a `SyntaxError` would come first.
const NOT_BUILT: &str = r#"export let initSync, instantiate;
export default undefined;
throw new Error("`cargo xtask web node` builds only paxoskv/node: run `cargo xtask web`, and install again");
"#;

/// Writes the package with all entries.
pub(super) fn all_entries(package: &Path) -> Result<(), String> {
    replace(package, |fresh| {
        BUILDS.iter().try_for_each(|build| add_build(fresh, build))?;
        // The demo page loads this directory, but it is not published.
        compile::qr_encoder(&fresh.join("page"))?;
        write(&fresh.join("page/.npmignore"), "*\n")?;
        workerd::lay_out(fresh)?;
        if wasm_opt::is_available() { workerd::bundle(fresh) } else { Ok(()) }
    })
}

/// Writes a package whose only WebAssembly is that of `paxoskv/node`.
pub(super) fn node_only(package: &Path) -> Result<(), String> {
    replace(package, |fresh| {
        for build in &BUILDS {
            if build.folder == FOR_NODE {
                add_build(fresh, build)?;
            } else {
                write(&fresh.join(build.folder).join("glue.js"), NOT_BUILT)?;
                lay_out_entry(fresh, build.folder)?;
            }
        }
        write(&fresh.join("workerd/glue.js"), NOT_BUILT)
    })
}

/// Copies the JavaScript, and lets `add` complete it. A reader finds the old package or the new one, never a mixture.
fn replace(package: &Path, add: impl FnOnce(&Path) -> Result<(), String>) -> Result<(), String> {
    let staging = target().join("web/staging");
    empty_directory(&staging)?;
    let fresh = staging.join("fresh");
    copy_all(&root().join("web/js"), &fresh)?;
    publish_common_as_lib(&fresh)?;
    add(&fresh)?;
    node::complete(&fresh)?;
    for name in LICENCES {
        copy(&root().join(name), &fresh.join(name))?;
    }
    let version = format!("\"version\": \"{}\"", env!("CARGO_PKG_VERSION"));
    if !read(&fresh.join("package.json"))?.contains(&version) {
        return Err(format!("web/js/package.json does not have the workspace's {version}"));
    }
    if package.exists() {
        fs::rename(package, staging.join("old")).map_err(failed(package))?;
    }
    fs::rename(&fresh, package).map_err(failed(package))?;
    fs::remove_dir_all(&staging).map_err(failed(&staging))
}

fn add_build(package: &Path, build: &Build) -> Result<(), String> {
    lay_out_glue(&build.made(), &package.join(build.folder))?;
    lay_out_entry(package, build.folder)?;
    if build.folder.is_empty() { Ok(()) } else { wrap_sockets(package, build.folder) }
}

/// Copies bindings into a directory.
pub(crate) fn lay_out_glue(made: &Path, folder: &Path) -> Result<(), String> {
    GLUE.iter().try_for_each(|(from, to)| copy(&made.join(from), &folder.join(to)))
}

/// Puts the entry of a build into a folder of the package. All builds share the modules in the package's root.
fn lay_out_entry(package: &Path, folder: &str) -> Result<(), String> {
    for name in ENTRY.iter().filter(|_| !["", WEBRTC, FOR_NODE].contains(&folder)) {
        let (from, to) = (package.join(name), package.join(folder).join(name));
        let text = fs::read_to_string(&from).map_err(failed(&from))?;
        let text = text.replace("\"./lib/", "\"../lib/").replace("\"./types/", "\"../types/");
        let text = text.replace("\"./tabs/", "\"../tabs/");
        fs::write(&to, text).map_err(failed(&to))?;
    }
    Ok(())
}

/// Makes a build dial through `lib/sockets.js`. The bindings get a copy, because applications may serve them alone. It
/// goes at the end, which the bindings for workerd leave out. The build for Node uses the package `ws` instead.
fn wrap_sockets(package: &Path, folder: &str) -> Result<(), String> {
    let module = read(&package.join("lib/sockets.js"))?.replace("\nexport ", "\n");
    let file = package.join(folder).join("glue.js");
    let glue = read(&file)?;
    let wrapped = match folder {
        FOR_NODE => format!("{glue}\nimport {{ dial as WebSocket }} from \"./socket.js\";\n"),
        _ => format!("{glue}\nconst WebSocket = (() => {{\n{module}return openSocket;\n}})();\n"),
    };
    fs::write(&file, wrapped).map_err(failed(&file))
}

/// Copies a directory recursively.
pub(crate) fn copy_all(from: &Path, to: &Path) -> Result<(), String> {
    fs::create_dir_all(to).map_err(failed(to))?;
    for file in fs::read_dir(from).map_err(failed(from))? {
        let file = file.map_err(failed(from))?;
        let (from, to) = (file.path(), to.join(file.file_name()));
        if from.is_dir() { copy_all(&from, &to)? } else { copy(&from, &to)? }
    }
    Ok(())
}

/// Renames `common` to `lib`, also in imports. Applications name `lib/clock_worker.js` in their security policies.
fn publish_common_as_lib(directory: &Path) -> Result<(), String> {
    for entry in fs::read_dir(directory).map_err(failed(directory))? {
        let path = entry.map_err(failed(directory))?.path();
        if path.ends_with("common") {
            fs::rename(&path, directory.join("lib")).map_err(failed(&path))?;
        } else if path.is_dir() {
            publish_common_as_lib(&path)?;
        } else if path.extension().is_some_and(|extension| extension == "js") {
            let text = fs::read_to_string(&path).map_err(failed(&path))?;
            fs::write(&path, text.replace("./common/", "./lib/")).map_err(failed(&path))?;
        }
    }
    Ok(())
}
