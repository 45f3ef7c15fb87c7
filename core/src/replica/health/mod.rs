//! The seats' quotas, settings and releases, and the report on what limits the cluster. Agreement depends on
//! none of them.

mod adoption;
mod findings;
mod known;
mod quotas;
pub(crate) mod releases;

pub(crate) use adoption::Adoption;
pub(crate) use findings::Reporter;
pub(crate) use known::Quotas;
pub(crate) use quotas::QuotaHandler;
