//! Clears the source locations and messages of panics, which nothing reads once [panics trap](super::panics).

use std::ops::Range;

use wasmparser::{BinaryReaderError, DataKind, Operator, Parser, Payload};

/// The size of a `core::panic::Location`: a path's address and length, a line and a column.
const LOCATION: usize = 16;

/// Text that the standard library and the dependencies use only in panics, one piece per line.
const MESSAGES: &str = include_str!("panic-messages.txt");

/// Overwrites them with zeros, which `wasm-opt` then leaves out.
pub(super) fn clear(module: &mut [u8]) -> Result<(), BinaryReaderError> {
    let mut segments = Vec::new();
    for payload in Parser::new(0).parse_all(module) {
        let Payload::DataSection(section) = payload? else { continue };
        for segment in section {
            let segment = segment?;
            if let DataKind::Active { offset_expr, .. } = segment.kind
                && let Operator::I32Const { value } = offset_expr.get_operators_reader().read()?
            {
                let end = segment.range.end;
                segments.push((value.cast_unsigned() as usize, end - segment.data.len()..end));
            }
        }
    }
    let mut memory =
        vec![0; segments.iter().map(|(address, bytes)| address + bytes.len()).max().unwrap_or(0)];
    for (address, bytes) in &segments {
        memory[*address..][..bytes.len()].copy_from_slice(&module[bytes.clone()]);
    }
    clear_in(&mut memory);
    for (address, bytes) in segments {
        module[bytes.clone()].copy_from_slice(&memory[address..][..bytes.len()]);
    }
    Ok(())
}

fn clear_in(memory: &mut [u8]) {
    let found = (0..memory.len()).step_by(4).filter_map(|at| Some([at..at + LOCATION, path_at(memory, at)?]));
    for range in found.flatten().collect::<Vec<_>>() {
        memory[range].fill(0);
    }
    let start = memory.iter().take_while(|byte| **byte == 0).count();
    for message in MESSAGES.lines().map(str::as_bytes) {
        for at in start..memory.len() {
            if memory[at..].starts_with(message) {
                memory[at..][..message.len()].fill(0);
            }
        }
    }
}

/// The path of the location at this address, if there is one. Unlike other strings, these paths end with a NUL.
fn path_at(memory: &[u8], at: usize) -> Option<Range<usize>> {
    let words = memory.get(at..at + LOCATION)?.as_chunks().0;
    let [start, length, line, column] = [0, 1, 2, 3].map(|word| u32::from_le_bytes(words[word]) as usize);
    let stem = memory.get(start..=start.checked_add(length)?)?.strip_suffix(b".rs\0")?;
    let is_position = [line, column].iter().all(|number| (1..100_000).contains(number));
    (is_position && !stem.contains(&0)).then_some(start..start + length)
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_message_is_cleared_without_its_neighbours() {
        let mut memory = *b"areentrant initb";
        super::clear_in(&mut memory);
        assert_eq!(memory[..], [&b"a"[..], &[0; 14], b"b"].concat());
    }

    #[test]
    fn only_locations_are_cleared() {
        let memory = |path: &[u8; 8]| [path, [0, 7, 12, 5].map(u32::to_le_bytes).as_flattened()].concat();
        let (mut location, mut other) = (memory(b"main.rs\0"), memory(b"main.js\0"));
        super::clear_in(&mut location);
        super::clear_in(&mut other);
        assert_eq!((location, other), (vec![0; 24], memory(b"main.js\0")));
    }
}
