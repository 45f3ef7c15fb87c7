//! The list of addresses that identical instances share. This is not a stable API.

use paxoskv_core::instance::MAX_PEERS;

use crate::address::Address;

/// The path under which an instance mounts a second link route, which only sends its report.
pub const REPORTS: &str = "/peers";

/// A valid list of peers, without duplicates.
#[derive(Clone, Debug)]
pub struct Peers(Vec<Address>);

/// Splits a list as people type it: at commas and white space, without empty items.
#[must_use]
pub fn split(given: &[String]) -> Vec<String> {
    let items = given.iter().flat_map(|text| text.split(|c: char| c == ',' || c.is_whitespace()));
    items.filter(|item| !item.is_empty()).map(String::from).collect()
}

fn spell(address: &Address) -> String {
    match address {
        Address { tls: false, path, .. } if path == "/ws" => address.authority(),
        _ => address.to_string(),
    }
}

impl Peers {
    /// Each string may hold [several](split) addresses.
    ///
    /// # Errors
    /// What is wrong with the list.
    pub fn parse(given: &[String]) -> Result<Self, String> {
        let given = split(given);
        if !(1..=MAX_PEERS).contains(&given.len()) {
            return Err(format!(
                "expected 1 to {MAX_PEERS} addresses such as app1:7401, or one DNS name and port"
            ));
        }
        let mut all = Vec::new();
        for text in &given {
            let address = text.parse::<Address>().ok().filter(|address| address.path.ends_with("/ws"));
            match address {
                None if text.starts_with('/') => {
                    return Err(format!(
                        "expected host:port, not {text:?}: multiaddrs need a native build with the feature `libp2p`"
                    ));
                }
                None if text.ends_with(":0") => {
                    return Err(format!(
                        "others cannot connect to port 0 in {text:?}: give a fixed port, or for a private node in a \
                         test, leave out `peers` and let a cluster of one seat `listen` on port 0"
                    ));
                }
                None => return Err(format!("expected host:port, such as app1:7401, not {text:?}")),
                Some(address) if ["0.0.0.0", "::"].contains(&address.host.as_str()) => {
                    return Err(format!(
                        "others cannot connect to {text:?}: list their addresses, and set `listen`"
                    ));
                }
                Some(address) if all.contains(&address) => return Err(format!("{text:?} is listed twice")),
                Some(address) => all.push(address),
            }
        }
        Ok(Self(all))
    }

    /// Returns the addresses in the given order.
    #[must_use]
    pub fn listed(&self) -> &[Address] {
        &self.0
    }

    /// Returns the list in canonical spelling. A [name](Self::name) is not resolved.
    #[must_use]
    pub fn configured(&self) -> Vec<String> {
        self.0.iter().map(spell).collect()
    }

    /// Returns the one DNS name that stands for all instances, if there is no list.
    #[must_use]
    pub fn name(&self) -> Option<&Address> {
        match &self.0[..] {
            [only] if !only.is_ip() && only.host != "localhost" => Some(only),
            _ => None,
        }
    }

    /// Returns the size of a new cluster. A shorter list gives fewer seats.
    #[must_use]
    pub fn size(&self, wanted: u8) -> u8 {
        let listed = u8::try_from(self.0.len()).unwrap_or(u8::MAX);
        if self.name().is_some() { wanted } else { wanted.min(listed) }
    }

    /// Returns the instances' addresses, as every instance spells them. `ips` are those of the [name](Self::name).
    #[must_use]
    pub fn spelled(&self, ips: Vec<String>) -> Vec<String> {
        match self.name() {
            Some(name) => ips.into_iter().map(|host| spell(&Address { host, ..name.clone() })).collect(),
            None => self.configured(),
        }
    }
}

/// Returns where the instance at a [spelled](Peers::spelled) address sends its report.
///
/// # Errors
/// The address is invalid, or leads through a relay.
pub fn report_address(instance: &str) -> Result<Address, String> {
    let address: Address = instance.parse().map_err(|_| format!("{instance:?} is not an address"))?;
    let base = address.path.strip_suffix("/ws").ok_or("its path does not end in /ws")?;
    let path = format!("{base}{REPORTS}/ws");
    Ok(Address { path, ..address })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(list: &str) -> Result<Peers, String> {
        Peers::parse(&[list.to_owned()])
    }

    #[test]
    fn accepts_a_list_as_people_type_it() {
        for list in ["a:1,b:2,", "a:1, b:2", " a:1 b:2 ", "a:1\r\nb:2\r\n", ",a:1,,\tb:2"] {
            assert_eq!(parse(list).unwrap().configured(), ["a:1", "b:2"], "{list}");
        }
        let name = Peers::parse(&["App:1".into(), String::new()]).unwrap();
        assert_eq!((name.size(3), name.configured()), (3, vec!["app:1".into()]));
    }

    #[test]
    fn only_a_single_name_stands_for_many() {
        for (list, size) in
            [("app:1", 3), ("localhost:1", 1), ("[::1]:1", 1), ("a:1,b:1", 2), ("a:1,a:2,a:3,a:4", 3)]
        {
            assert_eq!(parse(list).unwrap().size(3), size, "{list}");
        }
    }

    #[test]
    fn spells_equal_addresses_alike() {
        assert_eq!(
            parse(" App1:1,ws://b:2/ws,wss://c").unwrap().spelled(vec![]),
            ["app1:1", "b:2", "wss://c:443"]
        );
        assert_eq!(
            parse("app:1").unwrap().spelled(vec!["10.0.0.1".into(), "::1".into()]),
            ["10.0.0.1:1", "[::1]:1"]
        );
        assert_eq!(report_address("wss://c:443/x/ws").unwrap().url(), "wss://c:443/x/peers/ws");
    }

    #[test]
    fn refuses_invalid_lists() {
        for (list, why) in [
            ("", "1 to 256"),
            (" ,", "1 to 256"),
            ("app", "host:port"),
            ("/ip4/10.0.0.1/tcp/1", "libp2p"),
            ("a:1,A:1", "twice"),
            ("0.0.0.0:1", "listen"),
            ("localhost:0", "port 0"),
            ("a:1/x", "host:port"),
        ] {
            assert!(parse(list).unwrap_err().contains(why), "{list}");
        }
    }
}
