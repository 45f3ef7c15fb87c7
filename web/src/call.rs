//! Futures and streams that JavaScript can await and cancel.
// The other side is `js/member/calls.js`.

use std::cell::RefCell;
use std::future::{Future, IntoFuture, poll_fn};
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll, Waker};

use futures::Stream;
use js_sys::Promise;
use paxoskv_core::Error;
use wasm_bindgen::prelude::*;
use wasm_bindgen_futures::future_to_promise;

use crate::answer::{Answer, Thrown};

/// A type-erased future or stream, so that the code that polls it is compiled only once.
type Polled = dyn FnMut(&mut Context<'_>) -> Poll<Result<JsValue, Error>>;

/// An operation in progress.
#[cfg_attr(not(feature = "library"), wasm_bindgen)]
#[cfg_attr(feature = "library", wasm_bindgen(js_name = PaxosKvCall, private, skip_typescript))]
pub struct Call {
    result: Promise,
    work: Rc<RefCell<Work>>,
}

#[derive(Default)]
struct Work {
    is_cancelled: bool,
    waker: Option<Waker>,
}

impl Call {
    /// Starts `call` in the background.
    pub(crate) fn new<T: Answer>(
        call: impl IntoFuture<Output = Result<T, Error>, IntoFuture: 'static>,
    ) -> Self {
        Self::of_future(call.into_future())
    }

    /// Separate from `new` to reduce code size: most calls with the same result type share one future type.
    fn of_future<T: Answer>(future: impl Future<Output = Result<T, Error>> + 'static) -> Self {
        let mut future = Box::pin(future);
        Self::begin(Box::new(move |cx| future.as_mut().poll(cx).map_ok(T::into_js)))
    }

    #[inline(never)]
    fn begin(mut poll: Box<Polled>) -> Self {
        let work = Rc::<RefCell<Work>>::default();
        let shared = Rc::clone(&work);
        let result = future_to_promise(poll_fn(move |cx| {
            if shared.borrow().is_cancelled {
                return Poll::Ready(Err(JsValue::UNDEFINED));
            }
            shared.borrow_mut().waker = Some(cx.waker().clone());
            poll(cx).map_err(|error| Thrown::from(error).into())
        }));
        Self { result, work }
    }
}

#[cfg_attr(not(feature = "library"), wasm_bindgen)]
#[cfg_attr(feature = "library", wasm_bindgen(js_class = PaxosKvCall))]
impl Call {
    /// Returns a promise for the result. It rejects with a CBOR-encoded error, or with `undefined` if the call is
    /// cancelled.
    pub fn result(&self) -> Promise {
        self.result.clone()
    }

    /// Cancels the call by dropping its future. Does nothing if the call has finished.
    pub fn cancel(&self) {
        let work = self.work.replace(Work { is_cancelled: true, waker: None });
        work.waker.into_iter().for_each(Waker::wake);
    }
}

/// A stream of results. Freeing it drops the stream once no call to `next` is pending.
#[cfg_attr(not(feature = "library"), wasm_bindgen)]
#[cfg_attr(feature = "library", wasm_bindgen(js_name = PaxosKvItems, private, skip_typescript))]
pub struct Items(Rc<RefCell<Box<Polled>>>);

impl Items {
    pub(crate) fn new<T: Answer>(mut items: impl Stream<Item = Result<T, Error>> + Unpin + 'static) -> Self {
        Self::begin(Box::new(move |cx| {
            let next = Pin::new(&mut items).poll_next(cx);
            next.map(|next| next.map_or(Ok(JsValue::UNDEFINED), |item| item.map(T::into_js)))
        }))
    }

    #[inline(never)]
    fn begin(poll: Box<Polled>) -> Self {
        Self(Rc::new(RefCell::new(poll)))
    }
}

#[cfg_attr(not(feature = "library"), wasm_bindgen)]
#[cfg_attr(feature = "library", wasm_bindgen(js_class = PaxosKvItems))]
impl Items {
    /// Resolves to the next item, or to `undefined` at the end. Only one call may be pending at a time.
    pub fn next(&self) -> Call {
        let items = Rc::clone(&self.0);
        Call::begin(Box::new(move |cx| items.borrow_mut()(cx)))
    }
}
