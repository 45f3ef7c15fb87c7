//! Orders a module's functions so that similar ones are neighbours, because gzip finds repetitions only within 32 KiB.

use std::collections::HashMap;

use wasm_encoder::{NameMap, NameSection, Section};
use wasmparser::{BinaryReaderError, ImportSectionReader, Parser, Payload, TypeRef};

/// Functions are compared by their byte sequences of this length.
const SEQUENCE: usize = 6;

/// A sequence in more functions than this is always nearby.
const COMMON: usize = 120;

/// After about this many bytes, a sequence has lost most of its weight.
const REACH: f64 = 40_000.0;

/// Calls to this many functions have a one-byte index.
const SHORT_INDICES: usize = 128;

/// Imported functions take the first indices.
pub(super) fn imported_functions(section: ImportSectionReader<'_>) -> usize {
    section.into_iter().flatten().filter(|import| matches!(import.ty, TypeRef::Func(_))).count()
}

/// Appends names that sort in the better order. The module must have no names, and its most called functions first.
pub(super) fn name_by_similarity(module: &mut Vec<u8>) -> Result<(), BinaryReaderError> {
    let (mut imports, mut bodies) = (0, Vec::new());
    for payload in Parser::new(0).parse_all(module) {
        match payload? {
            Payload::ImportSection(section) => imports = imported_functions(section),
            Payload::CodeSectionEntry(body) => bodies.push(body.as_bytes()),
            _ => {}
        }
    }
    let (mut names, mut section) = (NameMap::new(), NameSection::new());
    for (index, rank) in (imports as u32..).zip(ranks(&bodies, SHORT_INDICES.saturating_sub(imports))) {
        names.append(index, &format!("f{rank:06}"));
    }
    section.functions(&names);
    section.append_to(module);
    Ok(())
}

/// The new position of each body. After the `pinned` first ones, the next is always the one that shares the most with
/// those just before it.
fn ranks(bodies: &[&[u8]], pinned: usize) -> Vec<usize> {
    let mut holders: HashMap<&[u8], Vec<usize>> = HashMap::new();
    for (index, body) in bodies.iter().enumerate() {
        for sequence in body.windows(SEQUENCE) {
            let holders = holders.entry(sequence).or_default();
            if holders.last() != Some(&index) {
                holders.push(index);
            }
        }
    }
    holders.retain(|_, holders| (2..=COMMON).contains(&holders.len()));
    // The head start keeps a tiny function from looking similar by chance.
    let mut sizes = vec![60.0; bodies.len()];
    holders.values().flatten().for_each(|index| sizes[*index] += 1.0);

    let (mut ranks, mut scores) = (vec![0; bodies.len()], vec![0.0_f64; bodies.len()]);
    let (mut weight, mut weights) = (1.0, HashMap::new());
    for rank in 0..bodies.len() {
        let best = scores.iter().enumerate().max_by(|a, b| a.1.total_cmp(b.1));
        let next = best.filter(|_| rank >= pinned).map_or(rank, |(index, _)| index);
        (ranks[next], scores[next]) = (rank, f64::NEG_INFINITY);
        weight *= 1.0 + bodies[next].len() as f64 / REACH;
        for sequence in bodies[next].windows(SEQUENCE) {
            let Some(holders) = holders.get(sequence) else { continue };
            let gain = (weight - weights.insert(sequence, weight).unwrap_or(0.0)) / holders.len() as f64;
            for index in holders {
                scores[*index] += gain / sizes[*index];
            }
        }
    }
    ranks
}

#[cfg(test)]
mod tests {
    #[test]
    fn similar_functions_become_neighbours() {
        let bodies = ["abcdefg 1", "stuvwxyz 2", "abcdefg 3", "stuvwxyz 4"].map(str::as_bytes);
        assert_eq!(super::ranks(&bodies, 1), [0, 3, 1, 2]);
    }
}
