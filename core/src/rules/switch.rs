//! The switch with which a mutation test disables one rule.

#[cfg(feature = "broken-rules")]
use super::Rule;

/// The rules that a replica enforces: all of them, unless a mutation test disables one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(not(feature = "broken-rules"), allow(unreachable_pub))]
pub struct Rules {
    #[cfg(feature = "broken-rules")]
    pub(super) without: Option<Rule>,
    /// A smaller limit for the outbox, in bytes.
    #[cfg(feature = "broken-rules")]
    max_waiting: Option<u32>,
}

macro_rules! rules {
    ([] $($(#[doc = $doc:literal])* $name:ident: $rule:ident,)*) => {
        /// A safety rule.
        #[cfg(feature = "broken-rules")]
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Rule {
            $($(#[doc = $doc])* $rule,)*
        }

        #[cfg(feature = "broken-rules")]
        impl Rule {
            /// Every rule.
            pub const ALL: &[Self] = &[$(Self::$rule),*];

            /// The rule's name.
            pub fn name(self) -> &'static str {
                match self {
                    $(Self::$rule => stringify!($name),)*
                }
            }
        }

        impl Rules {
            $($(#[doc = $doc])*
            #[cfg(feature = "broken-rules")]
            pub fn $name(self) -> bool {
                self.without != Some(Rule::$rule)
            }

            $(#[doc = $doc])*
            #[cfg(not(feature = "broken-rules"))]
            #[allow(dead_code, reason = "some are rules of those who carry the replica")]
            pub(crate) const fn $name(self) -> bool {
                true
            })*
        }
    };
}

pub(super) use rules;

#[cfg(feature = "broken-rules")]
thread_local! {
    static OF_THREAD: std::cell::Cell<Rules> = std::cell::Cell::default();
}

#[cfg(feature = "broken-rules")]
impl Rules {
    /// Enables every rule except `rule`.
    pub fn without(rule: Rule) -> Self {
        Self { without: Some(rule), max_waiting: None }
    }

    /// Returns whether `test` panics when the nodes and restores of this thread follow these rules.
    pub fn fail(self, test: fn()) -> bool {
        self.on_thread(|| std::panic::catch_unwind(test)).is_err()
    }

    /// Calls `run` while the nodes and restores of this thread follow these rules.
    #[doc(hidden)]
    pub fn on_thread<T>(self, run: impl FnOnce() -> T + std::panic::UnwindSafe) -> T {
        let before = OF_THREAD.replace(self);
        let result = std::panic::catch_unwind(run);
        OF_THREAD.set(before);
        result.unwrap_or_else(|panic| std::panic::resume_unwind(panic))
    }

    /// The same rules with an outbox of `bytes`, so that a test can fill it with small values.
    pub fn with_max_waiting(self, bytes: u32) -> Self {
        Self { max_waiting: Some(bytes), ..self }
    }
}

impl Rules {
    /// All rules, unless a mutation test has set others for this thread.
    pub(crate) fn of_thread() -> Self {
        #[cfg(feature = "broken-rules")]
        return OF_THREAD.get();
        #[cfg(not(feature = "broken-rules"))]
        Self::default()
    }

    /// The outbox's limit in bytes: `default`, unless a test has set another.
    pub(crate) fn max_waiting(self, default: usize) -> usize {
        #[cfg(feature = "broken-rules")]
        if let Some(bytes) = self.max_waiting {
            return bytes as usize;
        }
        default
    }
}
