//! The `paxoskv` binary: nodes, one-shot commands, a shell and a benchmark.

mod cli;

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() {
    std::process::exit(cli::main());
}
