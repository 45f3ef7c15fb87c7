//! Keeps glibc from wasting a limited address space.

/// Under a low `ulimit -v`, replaces this process with one that has a single malloc arena.
///
/// glibc reserves 64 MiB for each thread's arena, although nearly all allocations go to mimalloc. Without `unsafe`,
/// only the environment at startup can change that.
pub(crate) fn limit() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    {
        use std::env;
        use std::os::unix::process::CommandExt;

        use nix::sys::resource::{Resource, getrlimit};

        const VARIABLE: &str = "MALLOC_ARENA_MAX";
        if getrlimit(Resource::RLIMIT_AS).is_ok_and(|(soft, _)| soft < 2 << 30)
            && env::var_os(VARIABLE).is_none()
            && let Ok(program) = env::current_exe()
        {
            // If this fails, the process goes on as it is.
            let _ =
                std::process::Command::new(program).args(env::args_os().skip(1)).env(VARIABLE, "1").exec();
        }
    }
}
