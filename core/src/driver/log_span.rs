//! The span that names a node's cluster and seat in its log lines.

use std::pin::Pin;
use std::task::{Context, Poll};

use tracing::level_filters::LevelFilter;
use tracing::span::EnteredSpan;
use tracing::{Span, error_span};

use super::HAS_LOGS;
use crate::types::Seat;

/// What a node is called in the log.
#[derive(Clone, Default)]
pub(crate) struct LogName {
    /// `None` for an observer of any cluster.
    pub(super) cluster: Option<String>,
    pub(super) seat: Option<Seat>,
}

impl LogName {
    /// Does nothing in the driver's tasks, which are within the span already.
    pub(crate) fn enter(&self) -> Option<EnteredSpan> {
        let is_within = || Span::current().metadata().is_some_and(|span| span.target() == module_path!());
        (HAS_LOGS && !is_within()).then(|| self.span().entered())
    }

    /// Its level is the highest, so that a filter that shows a line of this crate also shows the span.
    fn span(&self) -> Span {
        match (&self.cluster, self.seat.map(Seat::get)) {
            (None, None) => Span::none(),
            (cluster, seat) => error_span!("node", cluster, seat),
        }
    }
}

/// Polls a driver within its node's span.
pub(super) struct InSpan<F> {
    driver: Pin<Box<F>>,
    name: LogName,
    /// Created once there is a subscriber.
    span: Option<Span>,
}

impl<F> InSpan<F> {
    pub(super) fn new(driver: F, name: LogName) -> Self {
        Self { driver: Box::pin(driver), name, span: None }
    }
}

impl<F: Future> Future for InSpan<F> {
    type Output = F::Output;

    fn poll(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<F::Output> {
        let Self { driver, name, span } = self.get_mut();
        if !HAS_LOGS || LevelFilter::current() == LevelFilter::OFF {
            return driver.as_mut().poll(cx);
        }
        span.get_or_insert_with(|| name.span()).in_scope(|| driver.as_mut().poll(cx))
    }
}
