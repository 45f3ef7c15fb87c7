//! Validation of a request's arguments.

use crate::codec::Quoted;
use crate::replica::runtime::Context;
use crate::settings::Settings;
use crate::types::{Bootstrap, Entry, Error, KeyId, Lease, SESSIONS, UPGRADES, Value};

/// The maximum number of leases on one entry.
const MAX_LEASES: usize = 16;

/// Any client may end a latch or a session, but a deadline can only expire.
pub(super) fn check_end(lease: &Lease) -> Result<(), Error> {
    match lease {
        Lease::Deadline { .. } => Err(Error::invalid("a deadline cannot be ended: it expires by itself")),
        _ => Ok(()),
    }
}

pub(super) fn check_entry(cx: &Context, id: &KeyId, entry: &Entry) -> Result<(), Error> {
    check_value(&cx.settings, &entry.value)?;
    if !Bootstrap::permits("", id, &entry.value) {
        return Err(Error::invalid("the value is not a valid roster"));
    }
    if entry.leases.len() > MAX_LEASES {
        return Err(Error::invalid(format!("an entry can have at most {MAX_LEASES} leases")));
    }
    if entry.revision() > 0 || !entry.has_valid_stamp(id) {
        return Err(Error::invalid("a mutable entry must start at revision 0 and have its own latch"));
    }
    Ok(())
}

pub(super) fn check_swap(cx: &Context, id: &KeyId, value: Option<&Value>) -> Result<(), Error> {
    if !id.can_be_mutable() && !id.is_in(SESSIONS) {
        return Err(reserved(id));
    }
    check_size(&cx.settings, id)?;
    value.map_or(Ok(()), |value| check_value(&cx.settings, value))
}

fn check_value(settings: &Settings, value: &Value) -> Result<(), Error> {
    let (size, limit) = (value.cbor().len() as u64, settings.max_value as u64);
    if size > limit {
        return Err(Error::TooLarge { what: "value".into(), size, limit });
    }
    Ok(())
}

pub(super) fn check_id(cx: &Context, id: &KeyId) -> Result<(), Error> {
    if id.is_system() && !id.is_library() && !id.is_in(UPGRADES) && Bootstrap::ends_epoch(id).is_none() {
        return Err(reserved(id));
    }
    check_size(&cx.settings, id)
}

fn reserved(id: &KeyId) -> Error {
    Error::invalid(format!("bucket {} is reserved for the cluster", Quoted(id.bucket())))
}

pub(super) fn check_size(settings: &Settings, id: &KeyId) -> Result<(), Error> {
    let (size, limit) = (id.key().len(), settings.max_key);
    if !id.fits(limit) {
        return Err(Error::TooLarge { what: "key".into(), size: size as u64, limit: limit as u64 });
    }
    Ok(())
}
