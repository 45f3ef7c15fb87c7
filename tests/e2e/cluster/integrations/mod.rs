//! Nodes with third-party programs, such as curl, nginx and Prometheus.

mod guide;
pub(crate) mod http_client;
mod openapi;
mod prometheus;
mod room_relay;
pub(crate) mod tls;
mod troubleshooting;
