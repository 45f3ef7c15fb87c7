//! Recovering a cluster that has lost its quorum.
// The other side is `js/node/recovery.js`.

use paxoskv_core::codec::Writer;
use paxoskv_core::instance::{RecoveryPlan, Responder};
use wasm_bindgen::prelude::*;

use super::Instance;
use crate::answer::{Answer, Plain, bytes, object};
use crate::call::Call;

/// A recovery that is planned, and has changed nothing yet.
#[wasm_bindgen]
pub struct Recovery {
    responder: Responder,
    plan: RecoveryPlan,
}

#[wasm_bindgen]
impl Instance {
    /// Resolves to a [`Recovery`].
    #[wasm_bindgen(js_name = planRecovery)]
    pub fn plan_recovery(&self) -> Call {
        let responder = self.responder.clone();
        Call::new(async move { responder.plan_recovery().await.map(|plan| Recovery { responder, plan }) })
    }
}

#[wasm_bindgen]
impl Recovery {
    /// Returns the CBOR of `{ instances, seats, clusterSize, copies, summary }`.
    pub fn plan(&self) -> JsValue {
        bytes(&self.plan)
    }

    /// Resolves once the new cluster has a quorum.
    pub fn run(&self) -> Call {
        let (responder, plan) = (self.responder.clone(), self.plan.clone());
        Call::new(async move { responder.recover(&plan).await })
    }
}

impl Answer for Recovery {
    fn into_js(self) -> JsValue {
        self.into()
    }
}

impl Plain for RecoveryPlan {
    fn write(&self, w: &mut Writer) {
        let (seats, size) = self.seats();
        object(
            w,
            &[
                ("instances", &self.instances()),
                ("seats", &seats),
                ("clusterSize", &size),
                ("copies", &self.copies()),
                ("summary", &self.to_string()),
            ],
        );
    }
}
