//! The quota and the problems that the host reports.

use crate::replica::Replica;
use crate::replica::health::QuotaHandler;
use crate::types::Capacity;

impl Replica {
    /// Sets or changes the store's [quota](crate::Builder::quota) in bytes. A replica without one still respects the
    /// quotas of other seats.
    pub fn set_quota(&mut self, bytes: u64) {
        self.quota_handler().set_quota(bytes);
    }

    pub(crate) fn set_limits(
        &mut self,
        configured_quota: Option<u64>,
        default_quota: u64,
        capacity: Option<Capacity>,
        highest: Option<u64>,
    ) {
        self.quota_handler().set_limits(configured_quota, default_quota, capacity, highest);
    }

    pub(crate) fn set_problems(&mut self, problems: Vec<String>) {
        self.quota_handler().set_problems(problems);
    }

    pub(super) fn quota_handler(&mut self) -> QuotaHandler<'_> {
        let Self { cx, quotas, registers, peers, membership, catch_up, stall, .. } = self;
        QuotaHandler {
            cx,
            quotas,
            size: &mut registers.table.records.size,
            peers,
            membership,
            catch_up,
            stall,
        }
    }
}
