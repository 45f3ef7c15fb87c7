//! Keys and their values: encoding, swaps, updates and erases.

#[cfg(not(target_family = "wasm"))]
mod guesses;
#[cfg(not(target_family = "wasm"))]
mod keys;
#[cfg(not(target_family = "wasm"))]
mod missed_erases;
mod numbers;
mod prefix_erase;
#[cfg(all(feature = "broken-rules", not(target_family = "wasm")))]
mod retried_erases;
#[cfg(not(target_family = "wasm"))]
mod sizes;
mod swaps;
mod text_updates;
mod update_if;
