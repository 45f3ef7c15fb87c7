//! Lets several files contribute to one list of rules.

/// Defines the macro `$name`, which appends its rules to a list and passes that to the next macro in a chain.
/// `$d` is a dollar sign, which a macro cannot write itself.
macro_rules! group {
    ($d:tt $name:ident: $($rules:tt)*) => {
        macro_rules! $name {
            ([$d next:ident $d($d chain:ident)*] $d($d earlier:tt)*) => {
                $d next! { [$d($d chain)*] $d($d earlier)* $($rules)* }
            };
        }
        pub(super) use $name;
    };
}

pub(super) use group;
