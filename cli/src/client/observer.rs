//! The observer with which a command joins a cluster.

use paxoskv::{NativeNode, Secret, Settings, native};

use crate::args::ConnectionArgs;
use crate::failure::Failure;

/// Starts an observer that joins at `addresses`.
pub(crate) async fn start(
    connection: &ConnectionArgs,
    secret: Option<Secret>,
    addresses: &[String],
) -> Result<NativeNode, Failure> {
    let mut builder = match connection.name() {
        Some(name) => native(name),
        None => native("").any_cluster(),
    };
    if let Some(size) = connection.cluster_size {
        builder = builder.cluster_size(size);
    }
    if let Some(secret) = secret {
        builder = builder.secret(secret);
    }
    if let Some(file) = &connection.ca_file {
        builder = builder.ca_file(file);
    }
    if let Some(name) = &connection.shared_name {
        builder = builder.shared_name(name);
    }
    let mut settings = connection.sizes.for_client();
    if let Some(session_grace) = connection.session_grace {
        settings = Settings { session_grace, suspend_after: session_grace / 2, ..settings };
        builder = builder.keep_session_times();
    }
    builder = builder.settings(settings);
    for address in addresses {
        #[cfg(feature = "libp2p")]
        if address.starts_with('/') {
            builder = builder.libp2p();
        }
        builder = builder.join(address);
    }
    Ok(builder.start().await?)
}
