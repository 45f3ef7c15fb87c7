//! Orders a module's functions so that similar ones are neighbours, because gzip finds repeats only within 32 KiB.
//!
//! This only names the functions. `wasm-opt` then sorts them by name, so no choice here can change what the code does.

use std::collections::HashMap;

use wasm_encoder::{NameMap, NameSection, Section};
use wasmparser::{Parser, Payload, TypeRef};

/// Functions are similar if they share byte strings of this length.
const SHINGLE: usize = 6;

/// A string that more functions have is in gzip's window anyway.
const MAX_SHARERS: usize = 60;

/// The distance, in bytes, at which a placed function counts half.
const HALF_DISTANCE: f64 = 24_000.0;

/// Scores are divided by this power of a function's size, or the largest would always be the most similar.
const SIZE_EXPONENT: f64 = 0.7;

/// The number of function indexes that take one byte.
const SHORT_INDEXES: usize = 128;

/// Appends names that sort in the new order. The module must have none, and start with its most used functions.
pub(super) fn add_names(module: &mut Vec<u8>) -> wasmparser::Result<()> {
    let (mut imports, mut bodies) = (0, Vec::new());
    for payload in Parser::new(0).parse_all(module) {
        match payload? {
            Payload::ImportSection(section) => {
                for import in section {
                    imports += usize::from(matches!(import?.ty, TypeRef::Func(_)));
                }
            }
            Payload::CodeSectionEntry(body) => bodies.push(body.as_bytes()),
            _ => {}
        }
    }
    let mut names = NameMap::new();
    for (index, rank) in (imports..).zip(ranks(&bodies, SHORT_INDEXES.saturating_sub(imports))) {
        names.append(index as u32, &format!("f{rank:07}"));
    }
    let mut section = NameSection::new();
    section.functions(&names);
    section.append_to(module);
    Ok(())
}

/// Each function's position. The first `fixed` keep theirs, and each later one is the most similar to those before it.
fn ranks(bodies: &[&[u8]], fixed: usize) -> Vec<usize> {
    let groups = sharers(bodies);
    let mut groups_of = vec![Vec::new(); bodies.len()];
    for group in &groups {
        group.iter().for_each(|function| groups_of[*function].push(group));
    }
    let weights: Vec<f64> = bodies.iter().map(|body| (body.len() as f64).powf(-SIZE_EXPONENT)).collect();
    let (mut scores, mut ranks) = (vec![0.0; bodies.len()], vec![0; bodies.len()]);
    let mut unplaced: Vec<usize> = (0..bodies.len()).collect();
    // Raising the later scores is the same as lowering all earlier ones.
    let mut recency = 1.0;
    for rank in 0..bodies.len() {
        let candidates = if rank < fixed { 1 } else { unplaced.len() };
        let better =
            |best: usize, at: usize| if scores[unplaced[at]] > scores[unplaced[best]] { at } else { best };
        let function = unplaced.remove((1..candidates).fold(0, better));
        ranks[function] = rank;
        recency *= (bodies[function].len() as f64 / HALF_DISTANCE).exp2();
        for group in &groups_of[function] {
            group.iter().for_each(|other| scores[*other] += recency * weights[*other] / group.len() as f64);
        }
    }
    ranks
}

/// For each byte string that a few functions share, those functions. The order is the same in every run.
fn sharers(bodies: &[&[u8]]) -> Vec<Vec<usize>> {
    let (mut groups, mut indexes) = (Vec::<Vec<usize>>::new(), HashMap::new());
    for (function, body) in bodies.iter().enumerate() {
        for shingle in body.windows(SHINGLE) {
            let index = *indexes.entry(shingle).or_insert(groups.len());
            match groups.get_mut(index) {
                None => groups.push(vec![function]),
                Some(group) if group.last() != Some(&function) => group.push(function),
                Some(_) => {}
            }
        }
    }
    groups.retain(|group| (2..=MAX_SHARERS).contains(&group.len()));
    groups
}

#[cfg(test)]
mod tests {
    use super::ranks;

    #[test]
    fn similar_functions_become_neighbours() {
        let bodies = ["1prepare", "2promise", "3prepare", "4promise"].map(str::as_bytes);
        assert_eq!(ranks(&bodies, 0), [0, 2, 1, 3]);
        assert_eq!(ranks(&bodies, 2), [0, 1, 3, 2]);
    }
}
