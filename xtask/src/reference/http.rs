//! The operations of the HTTP API, from its OpenAPI description.

use serde_json::Value;

use super::text::{paragraph, spans, table};
use crate::files::read;
use crate::markdown::anchor;
use crate::run::root;

pub(super) const SOURCE: &str = "node/src/http/openapi.json";

const INTRODUCTION: &str = "The [HTTP API](http.md) has examples, authentication and the error codes, and the \
    description has the schemas of all bodies.";

pub(super) fn page() -> Result<String, String> {
    let api: Value =
        serde_json::from_str(&read(&root().join(SOURCE))?).map_err(|e| format!("{SOURCE}: {e}"))?;
    let operations: Vec<(String, &Value)> = members(&api["paths"])
        .flat_map(|(path, item)| {
            members(item)
                .map(move |(method, operation)| (format!("{} {path}", method.to_uppercase()), operation))
        })
        .collect();
    let mut page = paragraph(INTRODUCTION);
    let index =
        operations.iter().map(|(name, it)| [format!("[`{name}`](#{})", anchor(name)), text(&it["summary"])]);
    page += &table(["Operation", "Purpose"], index);
    page += &paragraph(&text(&api["info"]["description"]));
    for (name, operation) in operations {
        page += &format!("## `{name}`\n\n{}", section(operation, &api));
    }
    Ok(page)
}

fn section(operation: &Value, api: &Value) -> String {
    let mut section = paragraph(&format!("{}.", text(&operation["summary"])));
    let parameters = items(&operation["parameters"])
        .map(|it| [format!("`{}`", text(&it["name"])), text(&it["in"]), text(&it["description"])]);
    let body =
        operation.get("requestBody").map(|body| [String::new(), "body".into(), text(&body["description"])]);
    section += &table(["Parameter", "In", "Meaning"], parameters.chain(body));
    let refused: Vec<String> = items(&operation["x-conflicts"])
        .map(|name| format!("* {}.", text(&api["components"]["x-conflicts"][text(name)]["description"])))
        .collect();
    if !refused.is_empty() {
        section += &paragraph(&format!("Some combinations are refused:\n\n{}", refused.join("\n")));
    }
    let responses = members(&operation["responses"]).filter(|(status, _)| *status != "default");
    section += &table(
        ["Status", "Meaning", "JSON members"],
        responses.map(|(status, it)| [status.clone(), text(&it["description"]), json_members(it, api)]),
    );
    section.extend(operation["description"].as_str().map(paragraph));
    section
}

/// The names of the members of a response's JSON body.
fn json_members(response: &Value, api: &Value) -> String {
    let schema = &response["content"]["application/json"]["schema"];
    let schema =
        schema["$ref"].as_str().and_then(|path| api.pointer(path.strip_prefix('#')?)).unwrap_or(schema);
    spans(members(&schema["properties"]).map(|(name, _)| name))
}

fn members(object: &Value) -> impl Iterator<Item = (&String, &Value)> {
    object.as_object().into_iter().flatten()
}

fn items(array: &Value) -> impl Iterator<Item = &Value> {
    array.as_array().into_iter().flatten()
}

fn text(string: &Value) -> String {
    string.as_str().unwrap_or_default().to_owned()
}
