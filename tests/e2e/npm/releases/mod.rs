//! Tabs of other releases, and what today's package keeps for their programs.

mod deprecated;
mod future;
mod versions;
