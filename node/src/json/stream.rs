//! Converts JSON text to CBOR without building a tree, which can take 40 times the memory of the text.

use std::fmt;
use std::ops::Range;

use paxoskv_core::Error;
use paxoskv_core::codec::{Head, MAX_DEPTH, Writer};
use serde::de::{DeserializeSeed, Deserializer, Error as _, MapAccess, SeqAccess, Visitor};
use serde_json::Number;

use super::read::read_with;
use super::{MARK, content, display, marked, number_head, too_deep};

/// Has the results of [`read`](super::read::read) followed by [`Json::to_cbor`](super::ordered::Json::to_cbor), except
/// that a duplicate name is reported at the end of its object.
pub(super) fn convert(text: &str) -> Result<Result<Vec<u8>, serde_json::Error>, Error> {
    let mut output = Output::default();
    let parsed = read_with(text, |text| {
        let mut deserializer = serde_json::Deserializer::from_str(text);
        Item { output: &mut output, depth: 0 }.deserialize(&mut deserializer)?;
        deserializer.end()
    })?;
    match (parsed, output.problem) {
        (Ok(()), Some(problem)) => Err(problem),
        (parsed, _) => Ok(parsed.map(|()| output.cbor)),
    }
}

#[derive(Default)]
struct Output {
    cbor: Vec<u8>,
    /// The first item that cannot be stored. It counts only if all of the text is JSON.
    problem: Option<Error>,
}

impl Output {
    /// Inserts what `write` encodes. The head of an array or a map is inserted once its length is known.
    fn insert(&mut self, at: usize, write: impl FnOnce(&mut Writer)) {
        let mut w = Writer::new();
        write(&mut w);
        let (bytes, end) = (w.finish(), self.cbor.len());
        self.cbor.extend_from_slice(&bytes);
        self.cbor.copy_within(at..end, at + bytes.len());
        self.cbor[at..at + bytes.len()].copy_from_slice(&bytes);
    }

    fn push(&mut self, write: impl FnOnce(&mut Writer)) {
        self.insert(self.cbor.len(), write);
    }

    /// Returns a name that occurs twice. `names` are ranges of the output.
    fn duplicate(&self, names: &mut [Range<usize>]) -> Option<String> {
        let name = |range: &Range<usize>| &self.cbor[range.clone()];
        names.sort_unstable_by_key(name);
        names.windows(2).find(|pair| name(&pair[0]) == name(&pair[1])).map(|pair| display(name(&pair[0])))
    }
}

/// Appends the next item to the output, and returns whether it is a JSON string.
struct Item<'a> {
    output: &'a mut Output,
    depth: usize,
}

impl Item<'_> {
    fn inner(&mut self) -> Item<'_> {
        Item { output: self.output, depth: self.depth + 1 }
    }

    fn scalar(self, head: Head) -> bool {
        self.output.push(|w| w.head(head));
        false
    }
}

impl<'de> DeserializeSeed<'de> for Item<'_> {
    type Value = bool;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<bool, D::Error> {
        if self.depth >= MAX_DEPTH {
            self.output.problem.get_or_insert_with(too_deep);
        }
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Item<'_> {
    type Value = bool;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JSON")
    }
    fn visit_unit<E>(self) -> Result<bool, E> {
        Ok(self.scalar(Head::NULL))
    }
    fn visit_bool<E>(self, yes: bool) -> Result<bool, E> {
        Ok(self.scalar(Head::boolean(yes)))
    }
    fn visit_u64<E>(self, n: u64) -> Result<bool, E> {
        Ok(self.scalar(number_head(&n.into())))
    }
    fn visit_i64<E>(self, n: i64) -> Result<bool, E> {
        Ok(self.scalar(number_head(&n.into())))
    }
    fn visit_f64<E: serde::de::Error>(self, x: f64) -> Result<bool, E> {
        let number = Number::from_f64(x).ok_or_else(|| E::custom("a number is too large"))?;
        Ok(self.scalar(number_head(&number)))
    }
    fn visit_str<E>(self, text: &str) -> Result<bool, E> {
        self.output.push(|w| w.text(text));
        Ok(true)
    }
    fn visit_seq<A: SeqAccess<'de>>(mut self, mut items: A) -> Result<bool, A::Error> {
        let (start, mut count) = (self.output.cbor.len(), 0);
        while items.next_element_seed(self.inner())?.is_some() {
            count += 1;
        }
        self.output.insert(start, |w| w.array(count));
        Ok(false)
    }
    fn visit_map<A: MapAccess<'de>>(mut self, mut members: A) -> Result<bool, A::Error> {
        let (start, had_problem) = (self.output.cbor.len(), self.output.problem.is_some());
        let (mut names, mut is_escape) = (Vec::new(), false);
        while let Some(name) = members.next_key::<String>()? {
            let at = self.output.cbor.len();
            self.output.push(|w| w.text(&name));
            names.push(at..self.output.cbor.len());
            is_escape = members.next_value_seed(self.inner())? && names.len() == 1 && name == MARK;
        }
        let Self { output, depth } = self;
        if let Some(name) = output.duplicate(&mut names) {
            return Err(A::Error::custom(format!("the name {name:?} appears twice in one object")));
        }
        if !is_escape {
            output.insert(start, |w| w.map(names.len()));
        } else if !had_problem {
            let hex = content(&output.cbor[names[0].end..]).unwrap_or_default();
            output.cbor.truncate(start);
            // The text of an escape does not count as a level.
            let item = marked(&String::from_utf8_lossy(&hex), depth);
            output.problem = item.map(|item| output.cbor.extend(item)).err();
        }
        Ok(false)
    }
}

#[cfg(test)]
mod tests {
    use super::super::read::read;
    use super::*;

    #[test]
    fn agrees_with_the_tree() {
        let nested = |levels: usize, item: &str| "[".repeat(levels) + item + &"]".repeat(levels);
        let long = format!(r#"{{"b":[{}{{}}],"a":"{}"}}"#, "[1,2],".repeat(300), "x".repeat(70_000));
        let texts = [
            "\u{feff} [null,true,false,0,-1,1.0,1.5,1e20,\"\\u00e4\\n\",[],{}] ",
            r#"[{"$cbor":"4100"},{"$cbor":"00","a":1},{"a":1,"$cbor":"00"},{"$cbor":{"$cbor":"623030"}}]"#,
            r#"{"$cbor":"zz"}"#,
            r#"[{"$cbor":"zz"}"#,
            r#"{"a":1,"b":{"a":2},"\u0061":3}"#,
            "[100000000000000000001]",
            "[1,]",
            "1 2",
            &long,
        ];
        let deep = [63, 64, 65, 200].map(|n| ["", "1", r#"{"$cbor":"00"}"#].map(|item| nested(n, item)));
        for text in texts.into_iter().chain(deep.iter().flatten().map(String::as_str)) {
            let tree = read(text).and_then(|json| json.ok().map(|json| json.to_cbor()).transpose());
            assert_eq!(convert(text).map(Result::ok).ok(), tree.ok(), "{text:.80}");
        }
    }
}
