//! The pieces of the pages that one part supplies.

use std::collections::BTreeMap;

use crate::load::Timeline;

#[derive(Default)]
pub(crate) struct Blocks {
    /// Markdown, by the name of its placeholder in a template.
    pub(crate) texts: BTreeMap<&'static str, String>,
    /// Timelines to plot, each with a title of the form "system, frozen server".
    pub(super) timelines: Vec<(String, Timeline)>,
    /// Failed requests and checks.
    pub(super) faults: Vec<String>,
}

impl Blocks {
    pub(super) fn new<const N: usize>(texts: [(&'static str, String); N], faults: &[String]) -> Self {
        let texts = texts.map(|(name, text)| (name, text.trim().to_owned())).into();
        Self { texts, faults: faults.to_vec(), ..Self::default() }
    }
}
