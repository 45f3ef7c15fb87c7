//! The types that can be passed by value as keys and values. Each is encoded like a reference to it.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet, BinaryHeap, HashMap, HashSet, LinkedList, VecDeque};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV4, SocketAddrV6};
use std::num::{
    NonZeroI8, NonZeroI16, NonZeroI32, NonZeroI64, NonZeroI128, NonZeroIsize, NonZeroU8, NonZeroU16,
    NonZeroU32, NonZeroU64, NonZeroU128, NonZeroUsize,
};
use std::ops::{Range, RangeInclusive};
use std::path::PathBuf;
use std::rc::Rc;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use serde::Serialize;

use super::{EncodeKey, EncodeValue, IntoKey, IntoValue};
use crate::types::{Epoch, Error, Generation, Key, Seat, Value};

/// Implements the traits for a type, as `$encoded`. Inlining leaves the code to the programs that use it.
macro_rules! argument {
    ([$($generics:tt)*] $type:ty where [$($bounds:tt)*], |$this:ident| $encoded:expr) => {
        #[doc(hidden)]
        #[diagnostic::do_not_recommend]
        impl<$($generics)*> IntoKey for $type where $($bounds)* {}

        #[doc(hidden)]
        #[diagnostic::do_not_recommend]
        impl<$($generics)*> IntoValue for $type where $($bounds)* {}

        impl<$($generics)*> EncodeKey for $type where $($bounds)* {
            #[inline]
            fn into_key($this) -> Result<Key, Error> {
                Key::new($encoded)
            }
        }

        impl<$($generics)*> EncodeValue for $type where $($bounds)* {
            #[inline]
            fn into_value($this) -> Result<Value, Error> {
                Value::new($encoded)
            }
        }
    };
}

macro_rules! scalars {
    ($($type:ty),* $(,)?) => {$(
        argument!([] $type where [], |self| &self);
    )*};
}

macro_rules! containers {
    ($([$($generics:tt)*] $type:ty),* $(,)?) => {$(
        argument!([$($generics)*] $type where [Self: Serialize], |self| &self);
    )*};
}

macro_rules! pointers {
    ($($type:ty),*) => {$(
        argument!([T: Serialize + ?Sized] $type where [], |self| &*self);
    )*};
}

scalars! {
    (), bool, char, String, f32, f64, u8, u16, u32, u64, u128, usize, i8, i16, i32, i64, i128, isize,
    NonZeroU8, NonZeroU16, NonZeroU32, NonZeroU64, NonZeroU128, NonZeroUsize,
    NonZeroI8, NonZeroI16, NonZeroI32, NonZeroI64, NonZeroI128, NonZeroIsize,
    IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, SocketAddrV4, SocketAddrV6, Duration, SystemTime, PathBuf,
    serde_json::Value, Epoch, Generation, Seat,
}

containers! {
    [T] Option<T>, [T] Vec<T>, [T] VecDeque<T>, [T] LinkedList<T>, [T] BinaryHeap<T>, [T, const N: usize] [T; N],
    [T] BTreeSet<T>, [T, S] HashSet<T, S>, [K, V] BTreeMap<K, V>, [K, V, S] HashMap<K, V, S>,
    [T] Range<T>, [T] RangeInclusive<T>, [T: ToOwned + ?Sized] Cow<'_, T>,
    [A] (A,), [A, B] (A, B), [A, B, C] (A, B, C), [A, B, C, D] (A, B, C, D), [A, B, C, D, E] (A, B, C, D, E),
    [A, B, C, D, E, F] (A, B, C, D, E, F),
}

pointers!(&mut T, Box<T>, Rc<T>, Arc<T>);
