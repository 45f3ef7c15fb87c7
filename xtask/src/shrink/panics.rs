//! Makes panics trap at once. The package has no panic hook, so their messages would be formatted and then discarded.

use wasmparser::{BinaryReaderError, KnownCustom, Name, Parser, Payload};

use super::order::imported_functions;

/// The functions of `core` that start a panic, by the start of their paths. None of them returns.
const PANICS: [&str; 6] = [
    "panicking::",
    "cell::panic_already",
    "option::expect_failed",
    "option::unwrap_failed",
    "result::unwrap_failed",
    "slice::index::slice_index_fail",
];

fn starts_a_panic(name: &str) -> bool {
    name.split_once("::").is_some_and(|(library, path)| {
        library.split('[').next() == Some("core") && PANICS.iter().any(|start| path.starts_with(start))
    })
}

/// Overwrites those functions in a module with names. `wasm-opt` then removes their callers' arguments.
pub(super) fn trap(module: &mut [u8]) -> Result<(), BinaryReaderError> {
    let (mut imports, mut bodies, mut panics) = (0, Vec::new(), Vec::new());
    for payload in Parser::new(0).parse_all(module) {
        match payload? {
            Payload::ImportSection(section) => imports = imported_functions(section),
            Payload::CodeSectionEntry(body) => bodies.push(body.range()),
            Payload::CustomSection(section) => {
                let KnownCustom::Name(names) = section.as_known() else { continue };
                for names in names {
                    let Name::Function(names) = names? else { continue };
                    let found = names.into_iter().flatten().filter(|it| starts_a_panic(it.name));
                    panics.extend(found.map(|it| bodies[it.index as usize - imports].clone()));
                }
            }
            _ => {}
        }
    }
    for body in panics {
        // Zero is both an empty list of locals and `unreachable`. The last byte ends the function.
        module[body.start..body.end - 1].fill(0);
    }
    Ok(())
}
