//! Checks the tables of the safety argument against the specification and the core.
//!
//! * The tables name exactly the rules of the specification, and number their claims consecutively.
//! * Each rule's switch, `rules.keep_promises()` for `KeepPromises`, is called in a function that its row names.
//! * Each named function exists in the linked file. It is in parentheses exactly if it calls no switch of its row.
//!
//! Calls inside macros do not count, because an assertion enforces nothing. Functions of one name in one file count
//! as one.
// See `docs/internals/protocol.md#safety-argument`.

use std::collections::BTreeSet;

use proc_macro2::TokenTree;
use pulldown_cmark::{Event, Options, Parser, Tag, TagEnd};
use syn::visit::{self, Visit};
use syn::{Expr, Item, Member};

use crate::files::read;
use crate::run::root;

const DIRECTORY: &str = "docs/internals";
const PAGE: &str = "protocol.md";
const SPECIFICATION: &str = "tests/sim/src/spec/rules.rs";

/// Fails with every mismatch between the tables and the code.
pub(crate) fn check() -> Result<(), String> {
    let directory = root().join(DIRECTORY);
    let claims = claims(&read(&directory.join(PAGE))?);
    let specified = specified_rules(&read(&root().join(SPECIFICATION))?)?;
    let problems = problems(&claims, &specified, &|link| read(&directory.join(link)));
    if problems.is_empty() {
        return Ok(());
    }
    Err(format!(
        "the safety argument in {DIRECTORY}/{PAGE} does not match the code:\n{}",
        problems.join("\n")
    ))
}

/// A row of a table.
#[derive(Default)]
struct Claim {
    number: String,
    functions: Vec<Function>,
    rules: Vec<String>,
}

struct Function {
    name: String,
    /// Its file, relative to the page.
    link: Option<String>,
    is_in_parentheses: bool,
}

/// Reads the file that a link leads to.
type Sources<'a> = &'a dyn Fn(&str) -> Result<String, String>;

fn problems(claims: &[Claim], specified: &[String], sources: Sources) -> Vec<String> {
    let mut problems = Vec::new();
    for (number, claim) in (1..).zip(claims) {
        let mut found = claim.problems(specified, sources);
        if claim.number.parse() != Ok(number) {
            found.push(format!("its number should be {number}"));
        }
        problems.extend(found.iter().map(|problem| format!("claim {}: {problem}", claim.number)));
    }
    let unclaimed = specified.iter().filter(|rule| !claims.iter().any(|claim| claim.rules.contains(rule)));
    problems.extend(unclaimed.map(|rule| format!("no claim names `{rule}`, a rule of the specification")));
    problems
}

impl Claim {
    fn problems(&self, specified: &[String], sources: Sources) -> Vec<String> {
        let (mut problems, mut enforced) = (Vec::new(), BTreeSet::new());
        for Function { name, link, is_in_parentheses } in &self.functions {
            let source = link.as_deref().ok_or("it has no link".to_owned()).and_then(sources);
            let switches = match source.and_then(|source| switches_in(&source, name)) {
                Ok(switches) => switches,
                Err(error) => {
                    problems.push(format!("`{name}`: {error}"));
                    continue;
                }
            };
            let own: Vec<_> = self.rules.iter().filter(|rule| switches.contains(&switch_of(rule))).collect();
            match (own.first(), is_in_parentheses) {
                (None, false) => {
                    problems.push(format!("`{name}` calls no switch of this claim: put it in parentheses"));
                }
                (Some(rule), true) => {
                    problems.push(format!("`{name}` enforces `{rule}`: remove its parentheses"))
                }
                _ => {}
            }
            enforced.extend(own);
        }
        if self.rules.is_empty() {
            problems.push("it names no rule".to_owned());
        }
        for rule in &self.rules {
            if !specified.contains(rule) {
                problems.push(format!("`{rule}` is not a rule of the specification"));
            } else if !enforced.contains(rule) {
                problems.push(format!("none of its functions calls `rules.{}()`", switch_of(rule)));
            }
        }
        problems
    }
}

/// The rows of the tables in the section "Safety argument". Their columns are number, claim, functions and rules.
fn claims(page: &str) -> Vec<Claim> {
    let section = page.split("\n## ").find(|section| section.starts_with("Safety argument\n"));
    let (mut claims, mut claim) = (Vec::new(), Claim::default());
    let (mut column, mut link, mut is_in_parentheses) = (0, None, false);
    for event in Parser::new_ext(section.unwrap_or_default(), Options::ENABLE_TABLES) {
        match (event, column) {
            (Event::Start(Tag::TableRow), _) => (claim, column) = (Claim::default(), 0),
            (Event::End(TagEnd::TableRow), _) => claims.push(std::mem::take(&mut claim)),
            (Event::Start(Tag::TableCell), _) => (column, is_in_parentheses) = (column + 1, false),
            (Event::Start(Tag::Link { dest_url, .. }), _) => link = Some(dest_url.to_string()),
            (Event::End(TagEnd::Link), _) => link = None,
            (Event::Text(text), 1) => claim.number.push_str(&text),
            (Event::Text(text), 3) => {
                let last = text.chars().rfind(|letter| "()".contains(*letter));
                is_in_parentheses = last.map_or(is_in_parentheses, |last| last == '(');
            }
            (Event::Code(name), 3) => {
                claim.functions.push(Function {
                    name: name.to_string(),
                    link: link.clone(),
                    is_in_parentheses,
                });
            }
            (Event::Code(rule), 4) => claim.rules.push(rule.to_string()),
            _ => {}
        }
    }
    claims
}

/// The names in the specification's call of `rules!`.
fn specified_rules(source: &str) -> Result<Vec<String>, String> {
    let file = syn::parse_file(source).map_err(|error| format!("{SPECIFICATION}: {error}"))?;
    let list = file.items.into_iter().find_map(|item| match item {
        Item::Macro(item) if item.mac.path.is_ident("rules") => Some(item.mac.tokens),
        _ => None,
    });
    let list = list.ok_or(format!("{SPECIFICATION} does not call `rules!`"))?;
    let names = list.into_iter().filter(|token| matches!(token, TokenTree::Ident(_)));
    Ok(names.map(|name| name.to_string()).collect())
}

/// A switch has the name of its rule, in snake case.
fn switch_of(rule: &str) -> String {
    let mut switch = String::new();
    for letter in rule.chars() {
        if letter.is_ascii_uppercase() && !switch.is_empty() {
            switch.push('_');
        }
        switch.push(letter.to_ascii_lowercase());
    }
    switch
}

/// The methods that `function` calls on a variable or field named `rules`.
fn switches_in(source: &str, function: &str) -> Result<BTreeSet<String>, String> {
    let mut search = Search { function, switches: None };
    search.visit_file(&syn::parse_file(source).map_err(|error| error.to_string())?);
    search.switches.ok_or("the linked file has no such function".to_owned())
}

struct Search<'a> {
    function: &'a str,
    /// `None` until the function is found.
    switches: Option<BTreeSet<String>>,
}

impl Search<'_> {
    fn read(&mut self, signature: &syn::Signature, body: &syn::Block) {
        if signature.ident == self.function {
            Calls(self.switches.get_or_insert_default()).visit_block(body);
        }
    }
}

impl Visit<'_> for Search<'_> {
    fn visit_item_mod(&mut self, module: &syn::ItemMod) {
        if module.ident != "tests" {
            visit::visit_item_mod(self, module);
        }
    }

    fn visit_item_fn(&mut self, function: &syn::ItemFn) {
        self.read(&function.sig, &function.block);
    }

    fn visit_impl_item_fn(&mut self, function: &syn::ImplItemFn) {
        self.read(&function.sig, &function.block);
    }
}

struct Calls<'a>(&'a mut BTreeSet<String>);

impl Visit<'_> for Calls<'_> {
    fn visit_expr_method_call(&mut self, call: &syn::ExprMethodCall) {
        let is_switch = match &*call.receiver {
            Expr::Path(variable) => variable.path.is_ident("rules"),
            Expr::Field(field) => matches!(&field.member, Member::Named(name) if name == "rules"),
            _ => false,
        };
        if is_switch {
            self.0.insert(call.method.to_string());
        }
        visit::visit_expr_method_call(self, call);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SOURCE: &str = "
        fn free(rules: Rules) -> bool { rules.keep_promises() }
        impl Acceptor {
            fn method(&self) { self.votes.retain(|_| self.cx.rules.keep_promises()) }
            fn helper(&self) {
                // rules.keep_promises()
                debug_assert!(rules.keep_promises());
                self.keep_promises() && rules.home_only()
            }
        }
        mod tests { fn helper() { rules.keep_promises() } }";

    fn problems_of(row: &str) -> Vec<String> {
        let page = format!(
            "# Page\n\n## Safety argument\n\n| | Claim | Function | Rule |\n|-|-|-|-|\n{row}\n\n\
             [a]: a.rs\n[b]: b.rs\n\n## Other\n\n| Column |\n|-|\n| Cell |\n"
        );
        let specified = specified_rules("rules! {\n/// A comment.\nKeepPromises,\n}").unwrap();
        let sources = |link: &str| (link == "a.rs").then(|| SOURCE.to_owned()).ok_or("no file".to_owned());
        problems(&claims(&page), &specified, &sources)
    }

    fn problems_with(functions: &str) -> Vec<String> {
        problems_of(&format!("| 1 | A (`short`) claim | {functions} | `KeepPromises` |"))
    }

    #[test]
    fn repository_passes() {
        check().unwrap_or_else(|problems| panic!("{problems}"));
    }

    #[test]
    fn accepts_functions_methods_and_helpers() {
        assert_eq!(problems_with("[`free`][a], ([`helper`][a]), [`method`][a]"), [""; 0]);
    }

    #[test]
    fn ignores_comments_assertions_tests_and_other_receivers() {
        let expected = ["claim 1: none of its functions calls `rules.keep_promises()`"];
        assert_eq!(problems_with("([`helper`][a])"), expected);
    }

    #[test]
    fn rejects_wrong_parentheses() {
        let expected = [
            "claim 1: `helper` calls no switch of this claim: put it in parentheses",
            "claim 1: `free` enforces `KeepPromises`: remove its parentheses",
        ];
        assert_eq!(problems_with("[`helper`][a] ([`free`][a])"), expected);
    }

    #[test]
    fn rejects_missing_functions_files_and_links() {
        let expected = [
            "claim 1: `gone`: the linked file has no such function",
            "claim 1: `free`: no file",
            "claim 1: `free`: it has no link",
        ];
        assert_eq!(problems_with("[`method`][a] ([`gone`][a], [`free`][b], [`free`][c])"), expected);
    }

    #[test]
    fn requires_exactly_the_specified_rules() {
        let expected = [
            "claim 1: `HomeOnly` is not a rule of the specification",
            "no claim names `KeepPromises`, a rule of the specification",
        ];
        assert_eq!(problems_of("| 1 | A claim | [`helper`][a] | `HomeOnly` |"), expected);
    }

    #[test]
    fn rejects_gaps_and_claims_without_rules() {
        let rows = "| 1 | A claim | [`free`][a] | `KeepPromises` |\n| 3 | Another | | |";
        assert_eq!(problems_of(rows), ["claim 3: it names no rule", "claim 3: its number should be 2"]);
    }
}
