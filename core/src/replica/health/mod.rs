//! The seats' quotas, and the report on what limits the cluster. Agreement depends on neither.

mod findings;
mod known;
mod quotas;

pub(crate) use findings::Reporter;
pub(crate) use known::Quotas;
pub(crate) use quotas::QuotaHandler;
