//! Avoids polling the idle branches of a `select!`.

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll, Wake, Waker};

struct Branch {
    is_woken: AtomicBool,
    task: Waker,
}

impl Wake for Branch {
    fn wake(self: Arc<Self>) {
        self.is_woken.store(true, Ordering::Release);
        self.task.wake_by_ref();
    }
}

/// Polls `future` only after its own wake-ups, instead of after every wake-up of its task.
pub(crate) fn when_woken<F: Future>(mut future: Pin<&mut F>) -> impl Future<Output = F::Output> {
    let mut current: Option<Arc<Branch>> = None;
    poll_fn(move |cx| {
        current.take_if(|branch| !branch.task.will_wake(cx.waker()));
        let new = || Arc::new(Branch { is_woken: AtomicBool::new(true), task: cx.waker().clone() });
        let branch = current.get_or_insert_with(new);
        if !branch.is_woken.swap(false, Ordering::Acquire) {
            return Poll::Pending;
        }
        future.as_mut().poll(&mut Context::from_waker(&Arc::clone(branch).into()))
    })
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;
    use std::pin::pin;

    use super::*;

    #[test]
    fn polls_only_after_a_wake_up_or_a_move_to_another_task() {
        let wakers = RefCell::new(Vec::new());
        let inner = pin!(poll_fn(|cx| {
            wakers.borrow_mut().push(cx.waker().clone());
            Poll::<()>::Pending
        }));
        let mut future = pin!(when_woken(inner));
        for earlier in [0, 2] {
            let task = Arc::new(Branch { is_woken: AtomicBool::new(false), task: Waker::noop().clone() });
            let waker = Waker::from(Arc::clone(&task));
            let mut polls = || {
                assert!(future.as_mut().poll(&mut Context::from_waker(&waker)).is_pending());
                wakers.borrow().len() - earlier
            };
            assert_eq!([polls(), polls()], [1, 1]);
            wakers.borrow()[earlier].wake_by_ref();
            assert!(task.is_woken.load(Ordering::Acquire));
            assert_eq!([polls(), polls()], [2, 2]);
        }
    }
}
