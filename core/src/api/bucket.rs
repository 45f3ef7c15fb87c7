//! Creating and dropping buckets.

use std::future::IntoFuture;

use super::call::{BoxFuture, Call, Caller, timeout_method, unexpected};
use crate::codec::Quoted;
use crate::types::{Bucket, Entry, Error, Key, KeyId, Lease, RequestId, Value};
use crate::wire::{Op, Outcome};

/// Whether a bucket can be dropped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BucketKind {
    /// A permanent bucket.
    Plain,
    /// A bucket that can be [dropped](crate::Cluster::drop_bucket) together with all its keys.
    Droppable,
}

/// A call that creates a bucket. Created by [`Cluster::create_bucket`](crate::Cluster::create_bucket).
#[must_use = "a bucket is not created until this is awaited"]
pub struct CreateBucket {
    pub(super) caller: Caller,
    pub(super) bucket: Result<Bucket, Error>,
    pub(super) kind: BucketKind,
}

impl CreateBucket {
    timeout_method!(caller);
}

impl IntoFuture for CreateBucket {
    type Output = Result<BucketKind, Error>;
    type IntoFuture = BoxFuture<BucketKind>;
    fn into_future(self) -> Self::IntoFuture {
        Box::pin(async move {
            let bucket = named(self.bucket)?;
            let entry = self.caller.begin().decide_bucket(&bucket, self.kind).await?;
            Ok(if entry.is_permanent() { BucketKind::Plain } else { BucketKind::Droppable })
        })
    }
}

/// A call that drops a bucket. Created by [`Cluster::drop_bucket`](crate::Cluster::drop_bucket).
#[must_use = "a bucket is not dropped until this is awaited"]
pub struct DropBucket {
    pub(super) caller: Caller,
    pub(super) bucket: Result<Bucket, Error>,
}

impl DropBucket {
    timeout_method!(caller);

    async fn run(self) -> Result<bool, Error> {
        let bucket = named(self.bucket)?;
        let call = self.caller.begin();
        let state = call.state(Op::Get { id: bucket_register(&bucket) }).await?;
        let Some(found) = state.found else { return Ok(false) };
        if found.entry().is_permanent() {
            let name = bucket.name();
            return Err(Error::invalid(format!(
                "bucket {} cannot be dropped: it was not created as droppable",
                Quoted(name)
            )));
        }
        call.end(Lease::own_latch(found.entry().request)).await.map(|()| true)
    }
}

impl IntoFuture for DropBucket {
    type Output = Result<bool, Error>;
    type IntoFuture = BoxFuture<bool>;
    fn into_future(self) -> Self::IntoFuture {
        Box::pin(self.run())
    }
}

/// Returns the key that records a bucket's kind.
fn bucket_register(bucket: &Bucket) -> KeyId {
    let key = Key::new(bucket.name()).unwrap_or_else(|_| unreachable!("a string always encodes as CBOR"));
    KeyId::new(Bucket::system("$bucket"), key)
}

fn named(bucket: Result<Bucket, Error>) -> Result<Bucket, Error> {
    match bucket? {
        bucket if bucket == Bucket::default() => {
            Err(Error::invalid("the default bucket cannot be created or dropped"))
        }
        bucket => Ok(bucket),
    }
}

impl Call {
    /// Proposes a bucket's kind and returns the chosen entry, which may be another proposer's.
    async fn decide_bucket(&self, bucket: &Bucket, kind: BucketKind) -> Result<Entry, Error> {
        let (value, name) = match kind {
            BucketKind::Plain => ("plain", self.cluster.random()),
            BucketKind::Droppable => ("droppable", self.new_nonce().await?),
        };
        let request = RequestId(name);
        let leases = match kind {
            BucketKind::Plain => Vec::new(),
            BucketKind::Droppable => vec![Lease::own_latch(request)],
        };
        let entry = Entry { value: Value::new(value)?, leases, request };
        let op = Op::Put { id: bucket_register(bucket), entry, within: None, turn: None };
        match self.run(op).await? {
            Outcome::Value { entry, .. } => Ok(entry),
            other => Err(unexpected(&other)),
        }
    }

    /// Returns the leases that every key in the bucket carries. Creates the bucket as plain if it does not exist.
    pub(super) async fn leases_of_bucket(&self, bucket: &Bucket) -> Result<Vec<Lease>, Error> {
        if bucket.is_system() || *bucket == Bucket::default() {
            return Ok(Vec::new());
        }
        // Boxed to keep the future of every put small.
        Ok(Box::pin(self.decide_bucket(bucket, BucketKind::Plain)).await?.leases)
    }
}
