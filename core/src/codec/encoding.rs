//! The encoding of protocol messages and stored records.

use super::{Malformed, Reader, Writer};

const FALSE: u8 = 0xf4;
const TRUE: u8 = 0xf5;
const NULL: u8 = 0xf6;

/// A type with a fixed CBOR encoding.
pub(crate) trait Wire: Sized {
    fn write(&self, w: &mut Writer);
    fn read(r: &mut Reader<'_>) -> Result<Self, Malformed>;
}

/// Encodes one item.
pub(crate) fn encode<T: Wire>(item: &T) -> Vec<u8> {
    let mut w = Writer::with_room(32);
    item.write(&mut w);
    w.finish()
}

/// Decodes exactly one item: bytes left over are an error.
pub(crate) fn decode<T: Wire>(bytes: &[u8]) -> Result<T, Malformed> {
    let mut r = Reader::new(bytes);
    let item = T::read(&mut r)?;
    r.end()?;
    Ok(item)
}

impl Wire for u64 {
    fn write(&self, w: &mut Writer) {
        w.uint(*self);
    }
    #[inline]
    fn read(r: &mut Reader<'_>) -> Result<Self, Malformed> {
        r.uint()
    }
}

impl Wire for u16 {
    fn write(&self, w: &mut Writer) {
        u32::from(*self).write(w);
    }
    fn read(r: &mut Reader<'_>) -> Result<Self, Malformed> {
        u16::try_from(r.uint()?).map_err(|_| r.malformed("an integer below 2^16"))
    }
}

impl Wire for u32 {
    fn write(&self, w: &mut Writer) {
        w.uint(u64::from(*self));
    }
    fn read(r: &mut Reader<'_>) -> Result<Self, Malformed> {
        u32::try_from(r.uint()?).map_err(|_| r.malformed("an integer below 2^32"))
    }
}

impl Wire for bool {
    fn write(&self, w: &mut Writer) {
        w.raw(&[if *self { TRUE } else { FALSE }]);
    }
    fn read(r: &mut Reader<'_>) -> Result<Self, Malformed> {
        let is_true = r.eat(TRUE);
        if is_true || r.eat(FALSE) { Ok(is_true) } else { Err(r.malformed("true or false")) }
    }
}

impl Wire for String {
    fn write(&self, w: &mut Writer) {
        w.text(self);
    }
    fn read(r: &mut Reader<'_>) -> Result<Self, Malformed> {
        r.text().map(str::to_owned)
    }
}

impl Wire for [u8; 16] {
    fn write(&self, w: &mut Writer) {
        w.bytes(self);
    }
    fn read(r: &mut Reader<'_>) -> Result<Self, Malformed> {
        r.bytes()?.try_into().map_err(|_| r.malformed("16 bytes"))
    }
}

impl Wire for Box<[u8]> {
    fn write(&self, w: &mut Writer) {
        w.bytes(self);
    }
    fn read(r: &mut Reader<'_>) -> Result<Self, Malformed> {
        r.bytes().map(Self::from)
    }
}

impl<T: Wire> Wire for Box<T> {
    fn write(&self, w: &mut Writer) {
        T::write(self, w);
    }
    fn read(r: &mut Reader<'_>) -> Result<Self, Malformed> {
        T::read(r).map(Self::new)
    }
}

impl<T: Wire> Wire for Option<T> {
    fn write(&self, w: &mut Writer) {
        match self {
            Some(item) => item.write(w),
            None => w.raw(&[NULL]),
        }
    }
    fn read(r: &mut Reader<'_>) -> Result<Self, Malformed> {
        if r.eat(NULL) { Ok(None) } else { T::read(r).map(Some) }
    }
}

impl<T: Wire> Wire for Vec<T> {
    fn write(&self, w: &mut Writer) {
        w.array(self.len());
        for item in self {
            item.write(w);
        }
    }
    fn read(r: &mut Reader<'_>) -> Result<Self, Malformed> {
        let len = r.array()?;
        // The declared length is untrusted, so only this much is reserved before the items have been read.
        let mut items = Vec::with_capacity(len.min(64));
        for _ in 0..len {
            items.push(T::read(r)?);
        }
        Ok(items)
    }
}

/// Implements `Wire` for a struct, as an array of its fields in the order listed.
macro_rules! wire_struct {
    ($name:ident { $($field:ident),* $(,)? }) => {
        impl $crate::codec::Wire for $name {
            fn write(&self, w: &mut $crate::codec::Writer) {
                w.array([$(stringify!($field)),*].len());
                $($crate::codec::Wire::write(&self.$field, w);)*
            }
            #[inline]
            fn read(r: &mut $crate::codec::Reader<'_>) -> Result<Self, $crate::codec::Malformed> {
                r.array_of([$(stringify!($field)),*].len())?;
                Ok(Self { $($field: $crate::codec::Wire::read(r)?),* })
            }
        }
    };
}

/// Implements `Wire` for an enum, as an array of the variant's tag and its fields. Tags must never change.
///
/// A variant after `written_as` has no tag, and is written as the given other value. The function after `read_by` turns
/// that value back into it.
macro_rules! wire_enum {
    (
        $name:ident, $what:literal { $($tag:literal => $variant:ident { $($field:ident),* $(,)? }),* $(,)? }
        $(written_as { $($untagged:pat => $written:expr),* $(,)? } read_by $restore:path)?
    ) => {
        impl $crate::codec::Wire for $name {
            fn write(&self, w: &mut $crate::codec::Writer) {
                match self {
                    $(Self::$variant { $($field),* } => {
                        let fields: &[&str] = &[$(stringify!($field)),*];
                        w.array(1 + fields.len());
                        w.uint($tag);
                        $($crate::codec::Wire::write($field, w);)*
                    })*
                    $($($untagged => $crate::codec::Wire::write(&$written, w),)*)?
                }
            }
            fn read(r: &mut $crate::codec::Reader<'_>) -> Result<Self, $crate::codec::Malformed> {
                let (len, tag) = (r.array()?, r.uint()?);
                // A single length check for all variants keeps the browser package small.
                let fields = match tag {
                    $($tag => <[&str]>::len(&[$(stringify!($field)),*]),)*
                    _ => 0,
                };
                if len != 1 + fields {
                    return Err(r.malformed(concat!("all fields of ", $what)));
                }
                match tag {
                    $($tag => Ok(Self::$variant { $($field: $crate::codec::Wire::read(r)?),* }),)*
                    _ => Err(r.malformed($what)),
                }
                $(.map($restore))?
            }
        }
    };
}

pub(crate) use {wire_enum, wire_struct};
