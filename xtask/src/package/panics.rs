//! Makes panics trap at once, as Rust's unstable `panic = "immediate-abort"` does.
//!
//! The package installs no panic hook, and the target has no standard error. So a panic is only ever seen as a trap.
//! Without the functions that prepare its message, `wasm-opt` also removes the code that passes their arguments. The
//! source locations among those are erased, so that they compress to nothing.

use std::collections::HashSet;
use std::ops::Range;

use wasm_encoder::{CodeSection, Function, Module, RawSection};
use wasmparser::{DataKind, FunctionBody, KnownCustom, Name, Operator, Parser, Payload, TypeRef};

/// Parts of the mangled names of the standard library's functions that only panic.
const PANICS: &[&str] = &[
    "4core9panicking",
    "4core4cell22panic_already_borrowed",
    "4core4cell30panic_already_mutably_borrowed",
    "4core5slice5index16slice_index_fail",
    "4core3str16slice_error_fail",
    "4core6option13expect_failed",
    "4core6option13unwrap_failed",
    "4core6result13unwrap_failed",
    "13assert_failed",
    "17len_mismatch_fail",
];

/// The size of a `core::panic::Location`: the address and the length of a path, a line and a column.
const LOCATION: usize = 16;

/// Returns the module with traps instead of panics. It must still have its names.
pub(super) fn replace_with_traps(module: &[u8]) -> wasmparser::Result<Vec<u8>> {
    let payloads = Parser::new(0).parse_all(module).collect::<wasmparser::Result<Vec<_>>>()?;
    let code = code_with_traps(&payloads)?;
    let mut erased = module.to_vec();
    locations(module, &payloads)?.into_iter().for_each(|range| erased[range].fill(0));
    let mut result = Module::new();
    for payload in &payloads {
        if let Payload::CodeSectionStart { .. } = payload {
            result.section(&code);
        } else if let Some((id, range)) = payload.as_section() {
            result.section(&RawSection { id, data: &erased[range] });
        }
    }
    Ok(result.finish())
}

fn code_with_traps(payloads: &[Payload<'_>]) -> wasmparser::Result<CodeSection> {
    let panics = named_as_panics(payloads)?;
    let mut trap = Function::new([]);
    trap.instructions().unreachable().end();
    let (mut code, mut imports) = (CodeSection::new(), 0);
    for payload in payloads {
        match payload {
            Payload::ImportSection(section) => {
                for import in section.clone() {
                    imports += u32::from(matches!(import?.ty, TypeRef::Func(_)));
                }
            }
            Payload::CodeSectionEntry(body) => {
                if panics.contains(&(imports + code.len())) && never_returns(body)? {
                    code.function(&trap);
                } else {
                    code.raw(body.as_bytes());
                }
            }
            _ => {}
        }
    }
    Ok(code)
}

/// The indexes of the functions in [`PANICS`].
fn named_as_panics(payloads: &[Payload<'_>]) -> wasmparser::Result<HashSet<u32>> {
    let mut indexes = HashSet::new();
    for payload in payloads {
        let Payload::CustomSection(section) = payload else { continue };
        let KnownCustom::Name(names) = section.as_known() else { continue };
        for subsection in names {
            let Name::Function(functions) = subsection? else { continue };
            for function in functions {
                let function = function?;
                if PANICS.iter().any(|part| function.name.contains(part)) {
                    indexes.insert(function.index);
                }
            }
        }
    }
    Ok(indexes)
}

/// Guards against a name that matches by accident. LLVM leaves a function only by `return`, or at its end.
fn never_returns(body: &FunctionBody<'_>) -> wasmparser::Result<bool> {
    let operators = operators(body)?;
    Ok(matches!(operators[..], [.., Operator::Unreachable, Operator::End])
        && !operators.iter().any(|operator| matches!(operator, Operator::Return)))
}

/// Where the module has the source locations that functions get as their last argument, and their paths. Only a
/// panic hook or a logger would read them, and the package has neither.
fn locations(module: &[u8], payloads: &[Payload<'_>]) -> wasmparser::Result<Vec<Range<usize>>> {
    let (mut arguments, mut segments) = (HashSet::new(), Vec::new());
    for payload in payloads {
        if let Payload::CodeSectionEntry(body) = payload {
            for pair in operators(body)?.windows(2) {
                if let [Operator::I32Const { value }, Operator::Call { .. }] = pair {
                    arguments.insert(value.cast_unsigned() as usize);
                }
            }
        } else if let Payload::DataSection(section) = payload {
            for segment in section.clone() {
                let segment = segment?;
                if let DataKind::Active { offset_expr, .. } = segment.kind
                    && let Operator::I32Const { value } = offset_expr.get_operators_reader().read()?
                {
                    let in_module = segment.range.end - segment.data.len()..segment.range.end;
                    segments.push((value.cast_unsigned() as usize, in_module));
                }
            }
        }
    }
    let find = |address: usize, length: usize| {
        segments.iter().find_map(|(first, in_module)| {
            let start = in_module.start + address.checked_sub(*first)?;
            (start + length <= in_module.end).then_some(start..start + length)
        })
    };
    let number = |at: usize| Some(u32::from_le_bytes(*module[at..].first_chunk()?) as usize);
    let with_path = |address: usize| {
        let location = find(address, LOCATION)?;
        // Unlike other strings, these paths end with a zero byte.
        let path = find(number(location.start)?, number(location.start + size_of::<u32>())? + 1)?;
        module[path.clone()].ends_with(b".rs\0").then_some([location, path])
    };
    Ok(arguments.into_iter().filter_map(with_path).flatten().collect())
}

fn operators<'a>(body: &FunctionBody<'a>) -> wasmparser::Result<Vec<Operator<'a>>> {
    body.get_operators_reader()?.into_iter().collect()
}

#[cfg(test)]
mod tests {
    use wasm_encoder::{ConstExpr, DataSection, FunctionSection, NameMap, NameSection, TypeSection};

    use super::*;

    fn module_of(name: &str, function: &Function, data: &[u8]) -> Vec<u8> {
        let (mut types, mut map, mut names) = (TypeSection::new(), NameMap::new(), NameSection::new());
        types.ty().function([], []);
        map.append(0, name);
        names.functions(&map);
        let mut module = Module::new();
        module.section(&types).section(FunctionSection::new().function(0));
        module.section(CodeSection::new().function(function));
        module
            .section(DataSection::new().active(0, &ConstExpr::i32_const(100), data.to_vec()))
            .section(&names);
        module.finish()
    }

    #[test]
    fn replaces_only_panics_that_never_return() {
        let [mut trap, mut diverges, mut returns] = [(); 3].map(|()| Function::new([]));
        trap.instructions().unreachable().end();
        diverges.instructions().nop().unreachable().end();
        returns.instructions().return_().unreachable().end();
        let (panic, throw) = ("_ZN4core9panicking5panicE", "_ZN12wasm_bindgen9throw_strE");
        for (name, before, after) in
            [(panic, &diverges, &trap), (panic, &returns, &returns), (throw, &diverges, &diverges)]
        {
            assert_eq!(
                replace_with_traps(&module_of(name, before, &[])).unwrap(),
                module_of(name, after, &[])
            );
        }
    }

    #[test]
    fn erases_only_locations_that_are_arguments() {
        let location = [116_u32, 4, 7, 9].map(u32::to_le_bytes).concat();
        for (argument, path, is_erased) in
            [(100, b"a.rs\0", true), (104, b"a.rs\0", false), (100, b"a.rs!", false)]
        {
            let mut function = Function::new([]);
            function.instructions().i32_const(argument).call(0).end();
            let data = [&location[..], path].concat();
            let expected = if is_erased { vec![0; data.len()] } else { data.clone() };
            let module = replace_with_traps(&module_of("f", &function, &data)).unwrap();
            assert_eq!(module, module_of("f", &function, &expected));
        }
    }
}
