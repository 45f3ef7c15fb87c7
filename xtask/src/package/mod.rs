//! The npm package: `web/pkg`.

mod function_order;
mod panics;
pub(crate) mod tarball;
mod wasm_opt;
mod workerd;

use std::fs;
use std::io::Write;
use std::path::{Path, PathBuf};

use flate2::Compression;
use flate2::write::GzEncoder;

use crate::files::failed;
use crate::run::{cargo_command, command, output, root, run, target};
use crate::tools::setup::{self, WASM};
use crate::tools::{NODE, NPM, WASM_BINDGEN, npm};

/// A build of the crate: an entry of the package, with a folder of its own.
struct Build {
    /// The folder; the first entry has none.
    folder: &'static str,
    /// Arguments for Cargo: the features.
    features: &'static [&'static str],
    /// How many bytes it may have, gzipped. More is too much to ask of a page's visitors.
    largest: usize,
}

/// The entries `paxoskv`, `paxoskv/ws`, `paxoskv/libp2p`, `paxoskv/webrtc` and `paxoskv/node`.
const BUILDS: [Build; 5] = [
    Build { folder: "", features: &["--no-default-features"], largest: 360_000 },
    Build { folder: "ws", features: &[], largest: 396_000 },
    Build { folder: "libp2p", features: &["--features", "libp2p"], largest: 753_000 },
    Build { folder: WEBRTC, features: &["--no-default-features", "--features", "webrtc"], largest: 421_000 },
    Build { folder: FOR_NODE, features: &["--features", "node"], largest: 427_000 },
];

/// The builds whose entries have their own API, and so are not copies of [`ENTRY`].
const WEBRTC: &str = "webrtc";
const FOR_NODE: &str = "node";

/// The files of the bindings: as the tool names them, and as the package does.
const GLUE: &[(&str, &str)] =
    &[("paxoskv.js", "glue.js"), ("paxoskv.d.ts", "glue.d.ts"), ("paxoskv_bg.wasm", "paxoskv_bg.wasm")];

/// LLVM options that shrink the download.
const SMALL_CODE: &[&str] = &[
    // Move and clear values with one instruction instead of word by word, and keep the counters of loops.
    "-max-store-memcpy=1 -max-store-memset=1 -disable-lsr",
    // Moving or sharing a computation costs a local variable, which compresses worse than a repetition.
    "-disable-machine-licm -disable-machine-cse -disable-licm-promotion",
    "-enable-pre=false -enable-load-pre=false -instcombine-code-sinking=false",
    // Thresholds that suit WebAssembly's short calls and branches.
    "-inline-call-penalty=15 -jump-threading-threshold=6",
    // In a large stack frame, offsets take two bytes and rarely repeat.
    "-inline-max-stacksize=128",
];

/// Files of the project's root.
const LICENCES: &[&str] = &["LICENSE-MIT", "LICENSE-APACHE"];

/// The files that are written by hand of which each build has a copy.
const ENTRY: &[&str] = &["paxoskv.js", "paxoskv.d.ts"];

/// The folder to serve: the page is at `/www/` then.
pub fn folder() -> PathBuf {
    root().join("web")
}

/// Builds the package.
///
/// # Errors
///
/// A step failed, or a build is too large.
pub fn build() -> Result<(), String> {
    assemble()?;
    if !wasm_opt::is_available() {
        println!(
            "Install Node.js and npm to shrink the WebAssembly, check its size, and use workerd without wrangler."
        );
        return Ok(());
    }
    check_sizes()
}

/// Builds the package, whatever its size.
pub(crate) fn assemble() -> Result<(), String> {
    setup::target()?;
    setup::tools(&[WASM_BINDGEN])?;
    let package = folder().join("pkg");
    let made =
        BUILDS.iter().map(|build| Ok((build.folder, compile(build)?))).collect::<Result<Vec<_>, String>>()?;
    lay_out(&made, &folder().join("js"), &package)
}

/// Prints the sizes of the package's builds, and fails if one is over its limit.
pub(crate) fn check_sizes() -> Result<(), String> {
    let package = folder().join("pkg");
    let mut too_large = Vec::new();
    for Build { folder, largest, .. } in BUILDS {
        let file = Path::new(folder).join("paxoskv_bg.wasm");
        let Size { raw, gzipped } = size(&package.join(&file))?;
        let brotli =
            brotli(&package.join(&file)).map(|size| format!(" ({size} with Brotli)")).unwrap_or_default();
        let file = file.display();
        println!("web/pkg/{file}: {raw} bytes, {gzipped} gzipped{brotli}; {largest} are allowed");
        if gzipped > largest {
            too_large
                .push(format!("web/pkg/{file} is too large: {gzipped} bytes gzipped, at most {largest}"));
        }
    }
    if too_large.is_empty() { Ok(()) } else { Err(too_large.join("\n")) }
}

/// Compiles the crate, and makes the bindings; the folder that has them.
fn compile(wanted: &Build) -> Result<PathBuf, String> {
    let made = target().join("web/made").join(wanted.folder);
    // Data lies above the stack, so a small stack also shortens its addresses.
    let flags: &[&str] = if ["", "ws"].contains(&wanted.folder) { &[workerd::SMALL_STACK] } else { &[] };
    compile_in(root(), &[&["--locked"], wanted.features].concat(), flags, &made)?;
    if wasm_opt::is_available() {
        wasm_opt::shrink(&made.join("paxoskv_bg.wasm"))?;
    }
    Ok(made)
}

/// Compiles the crate of the project in `source`, and writes the bindings to `made`. All releases use one target
/// directory and the same flags, so they share their dependencies.
pub(crate) fn compile_in(
    source: &Path,
    arguments: &[&str],
    rustc: &[&str],
    made: &Path,
) -> Result<(), String> {
    // Cargo optimises across crates only where it makes nothing that other crates link, as tests do.
    let build = ["rustc", "-p", "paxoskv-web", "--lib", "--crate-type", "cdylib"];
    let how = ["--target", WASM, "--profile", "web", "--config", &compiler_flags()];
    let mut cargo = cargo_command();
    cargo.current_dir(source).args(build).args(how).args(arguments).arg("--target-dir").arg(target());
    // The package installs no subscriber, and formatting logs would be a good part of the download.
    cargo.args(["--features", "tracing/max_level_off"]);
    run(cargo.arg("--").args(rustc))?;
    bind(&target().join(WASM).join("web/paxoskv_web.wasm"), made)
}

/// The Cargo setting with the flags for all crates. Most inlining happens before they are linked.
fn compiler_flags() -> String {
    let mut flags = shorter_paths();
    flags.push(format!("-Cllvm-args={}", SMALL_CODE.join(" ")));
    format!("target.{WASM}.rustflags={flags:?}")
}

/// Builds the demo page's QR encoder into a directory of the package that is served, but not published.
fn build_qr_encoder(package: &Path) -> Result<(), String> {
    let build = ["rustc", "--locked", "-p", "paxoskv-qr", "--crate-type", "cdylib"];
    run(cargo_command().args(build).args([
        "--target",
        WASM,
        "--profile",
        "web",
        "--config",
        &compiler_flags(),
    ]))?;
    let folder = package.join("page");
    run(command(WASM_BINDGEN.need()?)
        .args(["--target", "web", "--out-name", "qr", "--no-typescript", "--remove-name-section"])
        .arg("--out-dir")
        .arg(&folder)
        .arg(target().join(WASM).join("web/paxoskv_qr.wasm")))?;
    fs::write(folder.join(".npmignore"), "*\n").map_err(failed(&folder))
}

/// Makes the bindings.
fn bind(built: &Path, made: &Path) -> Result<(), String> {
    let module = panics::replace_with_traps(&fs::read(built).map_err(failed(built))?);
    let trapping = built.with_extension("trapping.wasm");
    let module = module.map_err(|error| format!("{}: {error}", built.display()))?;
    fs::write(&trapping, module).map_err(failed(&trapping))?;
    run(command(WASM_BINDGEN.need()?)
        .args(["--target", "web", "--out-name", "paxoskv"])
        // With the names of functions the download would be half as large again.
        .args(["--remove-name-section", "--remove-producers-section", "--out-dir"])
        .arg(made)
        .arg(trapping))?;
    ["paxoskv.js", "paxoskv_bg.wasm"].map(|name| made.join(name)).iter().try_for_each(|file| {
        let mut bytes = fs::read(file).map_err(failed(file))?;
        shorten_hashes(&mut bytes);
        fs::write(file, bytes).map_err(failed(file))
    })
}

/// Zeroes all but 6 of the 16 digits that end the name of each import, since they do not compress.
fn shorten_hashes(bytes: &mut [u8]) {
    for word in bytes.split_mut(|byte| !byte.is_ascii_alphanumeric() && *byte != b'_') {
        if let Some((name, [b'_', hash @ ..])) = word.split_last_chunk_mut::<17>()
            && name.windows(6).any(|part| part == b"__wbg_")
            && hash.iter().all(u8::is_ascii_hexdigit)
        {
            hash[6..].fill(b'0');
        }
    }
}

/// Puts bindings into a folder.
pub(crate) fn lay_out_glue(made: &Path, folder: &Path) -> Result<(), String> {
    fs::create_dir_all(folder).map_err(failed(folder))?;
    GLUE.iter().try_for_each(|(from, to)| copy(made.join(from), folder.join(to)))
}

/// Makes a build dial through `lib/sockets.js`. The bindings get a copy, because applications may serve them alone. It
/// goes at the end, which the bindings for workerd leave out. The build for Node uses the package `ws` instead.
fn wrap_sockets(package: &Path, folder: &str) -> Result<(), String> {
    let read = |file: &Path| fs::read_to_string(file).map_err(failed(file));
    let module = read(&package.join("lib/sockets.js"))?.replace("\nexport ", "\n");
    let file = package.join(folder).join("glue.js");
    let glue = read(&file)?;
    let wrapped = match folder {
        FOR_NODE => format!("{glue}\nimport {{ dial as WebSocket }} from \"./socket.js\";\n"),
        _ => format!("{glue}\nconst WebSocket = (() => {{\n{module}return openSocket;\n}})();\n"),
    };
    fs::write(&file, wrapped).map_err(failed(&file))
}

/// Copies a folder with all that is in it.
pub(crate) fn copy_all(from: &Path, to: &Path) -> Result<(), String> {
    fs::create_dir_all(to).map_err(failed(to))?;
    for file in fs::read_dir(from).map_err(failed(from))? {
        let file = file.map_err(failed(from))?;
        let (from, to) = (file.path(), to.join(file.file_name()));
        if from.is_dir() { copy_all(&from, &to)? } else { copy(from, to)? }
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

/// Puts the entry of a build into a folder of the package. All builds share the modules in the package's root.
pub(crate) fn lay_out_entry(package: &Path, folder: &str) -> Result<(), String> {
    for name in ENTRY.iter().filter(|_| !["", WEBRTC, FOR_NODE].contains(&folder)) {
        let (from, to) = (package.join(name), package.join(folder).join(name));
        let text = fs::read_to_string(&from).map_err(failed(&from))?;
        let text = text.replace("\"./lib/", "\"../lib/").replace("\"./types/", "\"../types/");
        let text = text.replace("\"./tabs/", "\"../tabs/").replace("\"./deprecated.js", "\"../deprecated.js");
        fs::write(&to, text).map_err(failed(&to))?;
    }
    Ok(())
}

fn copy(from: PathBuf, to: PathBuf) -> Result<(), String> {
    fs::copy(&from, to).map(drop).map_err(failed(&from))
}

/// Flags that cut the paths of dependencies down to `name-version/src/…`. Panics have them in their messages, and the
/// package must not depend on whose home directory it was built in.
fn shorter_paths() -> Vec<String> {
    let home = std::env::var_os("CARGO_HOME").map(PathBuf::from);
    let home = home.or_else(|| Some(std::env::home_dir()?.join(".cargo"))).unwrap_or_default();
    let registries = fs::read_dir(home.join("registry/src")).into_iter().flatten().flatten();
    registries.map(|registry| format!("--remap-path-prefix={}=", registry.path().display())).collect()
}

/// Checks the package's types, by the examples in strict TypeScript that a source tree has.
pub(crate) fn check_types(tree: &Path) -> Result<(), String> {
    run(command(NPM.need()?).args(["run", "check"]).current_dir(tree.join("web/examples/typescript")))
}

/// Installs the dependencies of the examples, which include a copy of the package, and bundles the one that is a page.
pub(crate) fn build_examples() -> Result<(), String> {
    npm::install_tools()?;
    run(command(NPM.need()?).args(["ci", "--no-audit", "--no-fund"]).current_dir(folder().join("examples")))?;
    npm::install("web/examples/workers")?;
    run(command(NPM.need()?)
        .args(["--prefix", "web/examples/typescript", "run", "bundle", "--"])
        .arg(format!("--outdir={}", examples().display())))
}

/// Where the bundled example is.
pub fn examples() -> PathBuf {
    target().join("web/examples")
}

/// Puts the package together from what was built and what is written by hand. A reader of the folder finds the package
/// from before, or the new one, and never a mixture.
fn lay_out(builds: &[(&str, PathBuf)], written: &Path, package: &Path) -> Result<(), String> {
    let [fresh, old] = ["fresh", "old"].map(|name| target().join("web").join(name));
    for folder in [&fresh, &old] {
        if folder.exists() {
            fs::remove_dir_all(folder).map_err(failed(folder))?;
        }
    }
    copy_all(written, &fresh)?;
    publish_common_as_lib(&fresh)?;
    for (folder, made) in builds {
        lay_out_glue(made, &fresh.join(folder))?;
        lay_out_entry(&fresh, folder)?;
        if !folder.is_empty() {
            wrap_sockets(&fresh, folder)?;
        }
    }
    build_qr_encoder(&fresh)?;
    workerd::lay_out(&fresh)?;
    if wasm_opt::is_available() {
        workerd::bundle(&fresh)?;
    }
    for name in LICENCES {
        copy(root().join(name), fresh.join(name))?;
    }
    let manifest = fresh.join("package.json");
    let version = format!("\"version\": \"{}\"", env!("CARGO_PKG_VERSION"));
    if !fs::read_to_string(&manifest).map_err(failed(&manifest))?.contains(&version) {
        return Err(format!("web/js/package.json does not have the workspace's {version}"));
    }
    if package.exists() {
        fs::rename(package, &old).map_err(failed(package))?;
    }
    fs::rename(&fresh, package).map_err(failed(package))?;
    fs::remove_dir_all(&old).or_else(|e| match e.kind() {
        std::io::ErrorKind::NotFound => Ok(()),
        _ => Err(failed(&old)(e)),
    })
}

/// The sizes of a file, in bytes.
struct Size {
    raw: usize,
    gzipped: usize,
}

fn size(file: &Path) -> Result<Size, String> {
    let failed = |e: std::io::Error| format!("{}: {e}", file.display());
    let bytes = fs::read(file).map_err(failed)?;
    let mut encoder = GzEncoder::new(Vec::new(), Compression::best());
    encoder.write_all(&bytes).map_err(failed)?;
    Ok(Size { raw: bytes.len(), gzipped: encoder.finish().map_err(failed)?.len() })
}

/// The size of a file with Brotli at its best, in bytes, where Node is there to tell.
fn brotli(file: &Path) -> Option<usize> {
    let script = "zlib.brotliCompressSync(fs.readFileSync(process.argv[1])).length";
    output(command(NODE.find()?).args(["--print", script]).arg(file))?.trim().parse().ok()
}
