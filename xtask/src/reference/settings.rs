//! The fields of `Settings` and `LinkSettings`, from their documentation.

use std::path::Path;

use quote::ToTokens;
use syn::visit::Visit;
use syn::{Expr, ExprLit, Lit, Meta};

use super::commands::Help;
use super::text::{paragraph, table};
use crate::files::read;
use crate::run::root;

const NODES: &str = "These are the fields of `Settings` in Rust. With `peers`, start from `Settings::for_peers()`. \
    Where JavaScript offers a setting, `session_grace` becomes `sessionGrace`. \
    [Limits and defaults](limits.md#settings) explains how to change them in a running cluster.";

const LINKS: &str = "The transports take these fields of `LinkSettings`, which only Rust programs can set. The send \
    queues grow to fit `max_frame`, and any larger stored value that a node has to send. `total_queue_bytes` is \
    smaller with less than 1 GiB of memory.";

struct Field {
    name: String,
    paragraphs: Vec<String>,
    default: String,
    range: String,
}

pub(super) fn page(program: &Path) -> Result<String, String> {
    let (source, node) = (parse("core/src/settings.rs")?, Help::of(program, "node")?);
    let (settings, for_peers) = (fields(&source, "Settings")?, for_peers(&source)?);
    let rows = settings.iter().map(|Field { name, default, range, .. }| {
        let option = format!("--{}", name.replace('_', "-"));
        let with_peers =
            for_peers.iter().find(|(field, _)| field == name).map_or(default, |(_, value)| value);
        let option = if node.has(&option) { format!("`{option}`") } else { String::new() };
        [format!("[`{name}`](#{name})"), option, default.clone(), with_peers.clone(), range.clone()]
    });
    let mut page = format!("## Nodes\n\n{}", paragraph(NODES));
    page += &table(["Setting", "Option of `paxoskv node`", "Default", "With `peers`", "Range"], rows);
    for Field { name, paragraphs, .. } in &settings {
        page += &format!("### `{name}`\n\n{}", paragraph(&paragraphs.join("\n\n")));
    }
    let links = fields(&parse("links/src/settings.rs")?, "LinkSettings")?.into_iter();
    let rows = links.map(|field| [format!("`{}`", field.name), field.paragraphs.join(" "), field.default]);
    Ok(format!("{page}## Links\n\n{}{}", paragraph(LINKS), table(["Setting", "Meaning", "Default"], rows)))
}

fn parse(path: &str) -> Result<syn::File, String> {
    syn::parse_file(&read(&root().join(path))?).map_err(|error| format!("{path}: {error}"))
}

fn fields(source: &syn::File, name: &str) -> Result<Vec<Field>, String> {
    let found = source.items.iter().find_map(|item| match item {
        syn::Item::Struct(found) if found.ident == name => Some(&found.fields),
        _ => None,
    });
    found.ok_or(format!("there is no struct {name}"))?.iter().map(field).collect()
}

fn field(field: &syn::Field) -> Result<Field, String> {
    let name = field.ident.to_token_stream().to_string();
    let lines = field.attrs.iter().filter_map(|attribute| match &attribute.meta {
        Meta::NameValue(doc) => match &doc.value {
            Expr::Lit(ExprLit { lit: Lit::Str(line), .. }) => Some(line.value().trim().to_owned()),
            _ => None,
        },
        _ => None,
    });
    let text = without_links(&lines.collect::<Vec<_>>().join("\n"));
    let mut paragraphs: Vec<String> = text.split("\n\n").map(|lines| lines.replace('\n', " ")).collect();
    let last = paragraphs.iter_mut().find(|text| text.contains("Default: "));
    let last = last.ok_or(format!("the documentation of the setting {name} lacks `Default: `"))?;
    let values = last.split_off(last.find("Default: ").unwrap_or_default()).replace("Default: ", "");
    last.truncate(last.trim_end().len());
    paragraphs.retain(|text| !text.is_empty());
    let values = values.trim_end_matches('.');
    let (default, range) = values.split_once(". Range: ").unwrap_or((values, ""));
    Ok(Field { name, paragraphs, default: default.to_owned(), range: range.to_owned() })
}

/// Replaces each link of rustdoc with its text.
fn without_links(text: &str) -> String {
    let link = text.split_once('[').and_then(|(before, rest)| Some((before, rest.split_once("](")?)));
    match link.and_then(|(before, (label, rest))| Some((before, label, rest.split_once(')')?.1))) {
        Some((before, label, after)) => format!("{before}{label}{}", without_links(after)),
        None => text.to_owned(),
    }
}

/// The fields that `Settings::for_peers` sets, with their values.
fn for_peers(source: &syn::File) -> Result<Vec<(String, String)>, String> {
    #[derive(Default)]
    struct Values(Vec<(String, String)>);

    impl Visit<'_> for Values {
        fn visit_impl_item_fn(&mut self, function: &syn::ImplItemFn) {
            if function.sig.ident == "for_peers" {
                self.visit_block(&function.block);
            }
        }

        fn visit_field_value(&mut self, field: &syn::FieldValue) {
            self.0
                .push((field.member.to_token_stream().to_string(), field.expr.to_token_stream().to_string()));
        }
    }

    let mut values = Values::default();
    for item in source.items.iter().filter(|item| matches!(item, syn::Item::Impl(_))) {
        values.visit_item(item);
    }
    let seconds = |(name, value): (String, String)| {
        let number = value.split_once("from_secs (").and_then(|(_, rest)| rest.split(')').next());
        let number = number.ok_or(format!("`for_peers` does not set {name} in seconds"))?;
        Ok((name, format!("{number} s")))
    };
    if values.0.is_empty() {
        return Err("there is no `Settings::for_peers`".into());
    }
    values.0.into_iter().map(seconds).collect()
}
