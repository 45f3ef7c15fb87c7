//! Deprecated aliases for the API of release c282ff8.
// `docs/operations/older-releases.md` lists the names that have no alias.

use std::ops::{Deref, DerefMut};

use paxoskv_links::LinkSettings;

use crate::behaviour::Libp2pTransport;
use crate::config::Libp2pConfig;

#[doc(hidden)]
#[deprecated = "use `Secret` and `BadSecret` at the crate's root"]
pub mod secret {
    pub use paxoskv_links::{BadSecret, Secret};
}

#[doc(hidden)]
#[deprecated = "use `paxoskv_links::goodbye`"]
pub mod refusal {
    pub use paxoskv_links::goodbye::{MAX_REASON, printable as harmless};

    pub type Code = paxoskv_links::CloseCode;
    pub type Refusal = paxoskv_links::Goodbye;
}

#[doc(hidden)]
#[deprecated = "use `paxoskv::ticket` or `paxoskv_links::ticket`"]
pub mod ticket {
    pub use paxoskv_links::ticket::*;
}

/// Keeps the link settings accessible as fields of the configuration.
#[doc(hidden)]
impl Deref for Libp2pConfig {
    type Target = LinkSettings;
    fn deref(&self) -> &LinkSettings {
        &self.link
    }
}

#[doc(hidden)]
impl DerefMut for Libp2pConfig {
    fn deref_mut(&mut self) -> &mut LinkSettings {
        &mut self.link
    }
}

#[doc(hidden)]
impl Libp2pTransport {
    #[deprecated = "use `outstanding().dropped()`"]
    pub fn dropped(&self) -> u64 {
        self.outstanding().dropped()
    }
}
