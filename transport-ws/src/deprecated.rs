//! Deprecated aliases for the API of release c282ff8.
// `docs/operations/older-releases.md` lists the names that have no alias.

#[doc(hidden)]
#[deprecated = "use `Secret` and `BadSecret` at the crate's root"]
pub mod secret {
    pub use paxoskv_links::{BadSecret, Secret};
}

#[doc(hidden)]
#[deprecated = "use `paxoskv_links::goodbye`"]
pub mod refusal {
    pub use paxoskv_links::goodbye::printable as harmless;

    pub type Code = paxoskv_links::CloseCode;
    pub type Refusal = paxoskv_links::Goodbye;

    pub fn fitting(reason: &str) -> &str {
        &reason[..reason.floor_char_boundary(paxoskv_links::goodbye::MAX_REASON)]
    }
}

#[cfg(not(target_family = "wasm"))]
mod native {
    use std::ops::{Deref, DerefMut};

    use paxoskv_links::LinkSettings;

    use crate::native::{WsConfig, WsTransport};

    /// Keeps the link settings accessible as fields of the configuration.
    #[doc(hidden)]
    impl Deref for WsConfig {
        type Target = LinkSettings;
        fn deref(&self) -> &LinkSettings {
            &self.link
        }
    }

    #[doc(hidden)]
    impl DerefMut for WsConfig {
        fn deref_mut(&mut self) -> &mut LinkSettings {
            &mut self.link
        }
    }

    #[doc(hidden)]
    impl WsTransport {
        #[deprecated = "use `outstanding().dropped()`"]
        pub fn dropped(&self) -> u64 {
            self.outstanding().dropped()
        }
    }
}
