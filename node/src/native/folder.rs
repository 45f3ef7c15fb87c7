//! The default data directory.

use std::env;
use std::path::PathBuf;

use paxoskv_core::Seat;

/// `$XDG_DATA_HOME/paxoskv`, falling back to `~/.local/share/paxoskv`. `None` if there is no home directory either,
/// or if the path has a control character, as it does after a shell has read a file with Windows line endings.
pub(crate) fn data_home() -> Option<PathBuf> {
    // The XDG specification ignores relative paths.
    let xdg = env::var_os("XDG_DATA_HOME").map(PathBuf::from).filter(|path| path.is_absolute());
    let data = xdg.or_else(|| env::home_dir().map(|home| home.join(".local/share")))?;
    (!data.to_string_lossy().contains(char::is_control)).then(|| data.join("paxoskv"))
}

/// Returns a seat's default data directory, `$XDG_DATA_HOME/paxoskv/CLUSTER/SEAT`.
///
/// `XDG_DATA_HOME` defaults to `~/.local/share`. Returns `None` if neither it nor the home directory is known, or if
/// the path has control characters. The cluster's name is percent-encoded so that it cannot escape the directory.
pub fn data_folder(cluster: &str, seat: Seat) -> Option<PathBuf> {
    Some(cluster_folder(cluster)?.join(seat.get().to_string()))
}

/// The parent of a cluster's default data directories.
pub(super) fn cluster_folder(cluster: &str) -> Option<PathBuf> {
    Some(data_home()?.join(component(cluster)))
}

fn component(name: &str) -> String {
    let plain = |at: usize, byte: u8| {
        byte.is_ascii_alphanumeric() || b"-_".contains(&byte) || (byte == b'.' && at > 0)
    };
    let bytes = name.bytes().enumerate();
    let escaped: String = bytes
        .map(|(at, byte)| if plain(at, byte) { char::from(byte).into() } else { format!("%{byte:02x}") })
        .collect();
    // An empty name becomes a lone `%`, which no other name encodes to.
    if escaped.is_empty() { "%".into() } else { escaped }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_cluster_name_stays_within_the_folder() {
        for (name, expected) in [
            ("demo", "demo"),
            ("a.b-c_d", "a.b-c_d"),
            ("..", "%2e."),
            ("a/b", "a%2fb"),
            ("", "%"),
            ("%", "%25"),
            ("é", "%c3%a9"),
        ] {
            assert_eq!(component(name), expected);
        }
    }
}
