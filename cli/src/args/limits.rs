//! Options that limit sizes and counts.

use std::ops::RangeInclusive;

use bytesize::ByteSize;
use clap::{Args, value_parser};
use paxoskv::Settings;

use crate::failure::{Exit, Failure};

const KEY_SIZES: RangeInclusive<u32> = 64..=7 << 10;
const VALUE_SIZES: RangeInclusive<u32> = 64..=32 << 20;
const FRAME_SIZES: RangeInclusive<u32> = 8 << 10..=64 << 20;

/// What a frame needs besides a key and a value, in bytes.
const FRAME_OVERHEAD: usize = 4 << 10;

// The sizes that nodes and clients both check.
#[derive(Args, Clone, Copy, Debug)]
pub(crate) struct SizeArgs {
    /// Largest encoded key, up to 7KiB; use one value on all nodes; by default a client adopts theirs
    #[arg(long, env = "PAXOSKV_MAX_KEY", value_name = "SIZE", default_value = "4KiB", value_parser = size(KEY_SIZES))]
    max_key: u32,
    /// Largest encoded value to write, up to 32MiB; use one value on all nodes; by default a client adopts theirs
    #[arg(long, env = "PAXOSKV_MAX_VALUE", value_name = "SIZE", default_value = "1MiB",
          value_parser = size(VALUE_SIZES))]
    max_value: u32,
}

impl SizeArgs {
    /// A client's settings. It accepts the largest frames, so that it can read whatever the seats have stored.
    pub(crate) fn for_client(self) -> Settings {
        Settings { max_frame: *FRAME_SIZES.end() as usize, ..self.settings() }
    }

    fn settings(self) -> Settings {
        Settings { max_key: self.max_key as usize, max_value: self.max_value as usize, ..Settings::default() }
    }
}

// The limits of a node.
#[derive(Args, Debug)]
pub(crate) struct LimitArgs {
    #[command(flatten)]
    pub(crate) sizes: SizeArgs,
    /// Largest message from another node, up to 64MiB [default: 4MiB, or more to fit --max-value]
    #[arg(long, env = "PAXOSKV_MAX_FRAME", value_name = "SIZE", value_parser = size(FRAME_SIZES))]
    max_frame: Option<u32>,
    /// Requests in flight at this node, including watches; further ones are refused
    #[arg(long, env = "PAXOSKV_MAX_REQUESTS", value_name = "N", default_value_t = 16_384,
          value_parser = value_parser!(u32).range(1..=1 << 20))]
    max_requests: u32,
    /// Links to other nodes and to clients, apart from HTTP; a low open-file limit lowers it
    #[arg(long, env = "PAXOSKV_MAX_LINKS", value_name = "N", default_value_t = 1_024,
          value_parser = value_parser!(u32).range(1..=1 << 16))]
    max_links: u32,
    /// Number of vacant keys at which a compaction starts
    #[arg(long, env = "PAXOSKV_KEEP_NAMES", value_name = "N", default_value_t = 10_000)]
    keep_names: u32,
}

impl LimitArgs {
    /// The default settings with these limits.
    pub(crate) fn settings(&self) -> Result<Settings, Failure> {
        let settings = self.sizes.settings();
        let least = settings.max_key + settings.max_value + FRAME_OVERHEAD;
        let max_frame = self.max_frame.map_or(settings.max_frame.max(least), |bytes| bytes as usize);
        if max_frame < least {
            let message = format!(
                "--max-frame must be at least {least} bytes, to hold --max-key, --max-value and 4KiB; raise or omit it"
            );
            return Err(Failure::new(Exit::Usage, message));
        }
        Ok(Settings {
            max_frame,
            max_requests: self.max_requests as usize,
            max_links: self.max_links as usize,
            keep_names: self.keep_names as usize,
            ..settings
        })
    }
}

fn size(allowed: RangeInclusive<u32>) -> impl Fn(&str) -> Result<u32, String> + Clone {
    move |text| {
        let bytes = text.parse::<ByteSize>().ok().and_then(|size| u32::try_from(size.as_u64()).ok());
        bytes.filter(|bytes| allowed.contains(bytes)).ok_or_else(|| {
            let [least, most] = [allowed.start(), allowed.end()].map(|bytes| ByteSize(u64::from(*bytes)));
            format!("expected a size from {least} to {most}").replace(".0 ", "").replace(" B", " bytes")
        })
    }
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        limits: LimitArgs,
    }

    fn settings(options: &[&str]) -> Settings {
        Line::parse_from([&["node"], options].concat()).limits.settings().unwrap()
    }

    #[test]
    fn defaults_are_those_of_the_library() {
        assert_eq!(format!("{:?}", settings(&[])), format!("{:?}", Settings::default()));
    }

    #[test]
    fn frame_grows_to_hold_a_value() {
        assert_eq!(settings(&["--max-value=3MiB"]).max_frame, 4 << 20);
        assert_eq!(settings(&["--max-value=8MiB"]).max_frame, (8 << 20) + (8 << 10));
        assert_eq!(settings(&["--max-frame=9MiB"]).max_frame, 9 << 20);
    }
}
