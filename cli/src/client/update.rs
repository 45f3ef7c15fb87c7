//! `update`: pipes a value through a command and swaps the result in, until a swap wins.

use std::ffi::OsString;
use std::io;
use std::process::Stdio;

use paxoskv::json::ordered::Json;
use paxoskv::{Cluster, Effect, Error, Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::process::Command;

use super::deadline::{Deadline, timed};
use super::value::{self, Form, MAX_INPUT_LEN};
use super::write::{vacant, with_leases, write_failure};
use crate::args::UpdateArgs;
use crate::failure::{Exit, Failure};
use crate::output::{self, Style};

/// The source of the new value, in errors.
const OUTPUT: &str = "the command's output";

/// This cannot use [`Cluster::update`], whose function can neither wait nor fail.
pub(super) async fn run(cluster: &Cluster, args: &UpdateArgs, deadline: Deadline) -> Result<(), Failure> {
    let (key, bucket) = (value::key(&args.key)?, &args.write.bucket);
    let default = args
        .default
        .as_deref()
        .map(|text| value::encode_argument("--default", text, args.form.form()))
        .transpose()?;
    let mut current = timed!(cluster.get(key.clone()), deadline).bucket(bucket).await?;
    loop {
        let written = match (current, &default) {
            (Some(found), _) if found.revision().is_none() => Err(Error::WriteOnce),
            (Some(found), _) => {
                let new = apply(args, found.cbor(), deadline).await?;
                let mut swap = cluster.swap(key.clone(), found.version(), new).bucket(bucket);
                if let Some(ttl) = args.ttl {
                    swap = if args.change_ttl { swap.change_ttl(ttl) } else { swap.ttl(ttl) };
                }
                timed!(swap, deadline).await
            }
            (None, Some(default)) => {
                let new = apply(args, default, deadline).await?;
                let mut put = cluster.put(key.clone(), new).bucket(bucket).mutable();
                if let Some(ttl) = args.ttl {
                    put = put.ttl(ttl);
                }
                with_leases(cluster, put, &args.key, &args.leases, deadline).await?.await.map(Some)
            }
            (None, None) => {
                return Err(vacant(&args.key, &args.call, "create it with `set`, or add --default"));
            }
        };
        match written.map_err(|error| failure(error, &args.key))? {
            Some(chosen) if chosen.won() => {
                return output::line(&output::chosen(
                    &chosen,
                    Style::new(&args.call, args.write.show_version),
                ));
            }
            lost => current = lost.map(|lost| lost.found().clone()),
        }
    }
}

/// An update with an unknown outcome is not safe to repeat.
fn failure(error: Error, key: &str) -> Failure {
    let cause = match error {
        Error::Timeout { effect: Effect::Unknown, .. } => "timed out",
        Error::NoQuorum { effect: Effect::Unknown, .. } => "no quorum",
        _ => return write_failure(error, key),
    };
    let message =
        format!("{cause}; the update of {key} may still take effect, so a retry could apply it twice");
    Failure { message, ..error.into() }
}

/// Computes the new value from the CBOR of the old one.
async fn apply(args: &UpdateArgs, old: &[u8], deadline: Deadline) -> Result<Value, Failure> {
    let form = args.form.form();
    let printed = deadline.limit(pipe(&args.command, render(old, form)?)).await.map_err(|mut failure| {
        if failure.exit == Exit::Unavailable {
            failure.message = "the command did not finish within --timeout".into();
        }
        failure.message += &format!("; {} was not updated", args.key);
        failure
    })?;
    Ok(Value::from_cbor(value::encode_input(OUTPUT, &printed, form, args.form.allow_empty)?)?)
}

/// Formats the command's input so that echoing it keeps the value: the string `"7"` must not become a number.
fn render(cbor: &[u8], form: Form) -> Result<Vec<u8>, Failure> {
    let as_json = || format!("{}\n", Json::from_cbor(cbor)).into_bytes();
    match form {
        Form::Json => Ok(as_json()),
        Form::Auto => {
            let plain = format!("{}\n", json::display(cbor)).into_bytes();
            // An empty line would be rejected as missing output.
            let is_exact =
                plain != b"\n" && value::encode_bytes(OUTPUT, &plain, form).is_ok_and(|read| read == cbor);
            Ok(if is_exact { plain } else { as_json() })
        }
        Form::Text | Form::Bytes => json::content(cbor)
            .map(|content| content.to_vec())
            .ok_or_else(|| Failure::error("the value is neither bytes nor text; omit --raw and --text")),
    }
}

/// Runs the command and returns its output. Dropping the future kills it.
async fn pipe(command: &[OsString], input: Vec<u8>) -> Result<Vec<u8>, Failure> {
    let (program, arguments) = command.split_first().ok_or_else(|| Failure::error("no command given"))?;
    let mut command = Command::new(program);
    command.args(arguments).stdin(Stdio::piped()).stdout(Stdio::piped()).kill_on_drop(true);
    let mut child = command.spawn().map_err(|error| Failure::cannot_run(program, &error))?;
    let pipes = child.stdin.take().zip(child.stdout.take());
    let (mut stdin, stdout) = pipes.ok_or_else(|| Failure::error("cannot open pipes to the command"))?;
    let failed = |error: io::Error| Failure::error(format!("cannot communicate with the command: {error}"));
    let write = async move {
        match stdin.write_all(&input).await {
            // The command does not have to read the old value.
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
            written => written.map_err(failed),
        }
    };
    let read = async {
        let mut printed = Vec::new();
        stdout.take(MAX_INPUT_LEN + 1).read_to_end(&mut printed).await.map_err(failed)?;
        value::within_limit(OUTPUT, printed)
    };
    // Both run at once, because a large value fills either pipe.
    let ((), printed) = tokio::try_join!(write, read)?;
    let status = child.wait().await.map_err(failed)?;
    if !status.success() {
        return Err(Failure::error(format!("{} failed ({status})", program.to_string_lossy())));
    }
    Ok(printed)
}
