//! Keys, values and files as users type and save them.

use crate::cli::options::{Desk, SECRET, assert_reports};

/// A line as Windows programs save it, with the name of each encoding.
fn encodings(line: &str) -> [(&'static str, Vec<u8>); 3] {
    let marked = format!("\u{feff}{line}\r\n");
    [
        ("BOM", marked.clone().into_bytes()),
        ("UTF-16", marked.encode_utf16().flat_map(u16::to_le_bytes).collect()),
        ("UTF-16", marked.encode_utf16().flat_map(u16::to_be_bytes).collect()),
    ]
}

fn unmarked_utf16(line: &str) -> (&'static str, Vec<u8>) {
    ("UTF-16", line.encode_utf16().flat_map(u16::to_le_bytes).collect())
}

#[test]
fn refuses_input_whose_type_is_doubtful() {
    let desk = Desk::new();
    desk.run("set m 1.1").done();
    let piped = |line: &str, input| desk.run_bare(&format!("PAXOSKV_SECRET_FILE=secret {line}"), input);
    for (text, words) in [("1.10", "1.10 would become the number 1.1"), (r#"{"a":1,}"#, "trailing comma")] {
        let values =
            ["set m _", "swap m _ --if-version 0.0", "update m -- echo _", "update u --default _ -- cat"];
        let others = ["set _ x", "get none --default _", "put c x --bound-to _", "erase _"];
        for (lines, advice) in [(values, "--text"), (others, "write a string as JSON")] {
            for line in lines {
                let refused = desk.run(&line.replace('_', text));
                assert!(refused.failed(2).contains(words), "{line}: {refused:?}");
                assert_reports(&refused, advice);
            }
        }
        assert!(piped("set m -", text).failed(2).contains(words));
    }
    assert!(piped("set m -", "\u{feff}hello\r\n").failed(2).contains("BOM"));
    assert_eq!(desk.run("get m --show-version").done().line(), "0.0 1.1");
    // A shell removes these quotes.
    assert_reports(&desk.shell("", r#"put k {"a":1}"#), "line 1 column 2");

    desk.save("home", "private notes");
    assert!(desk.run("set m @home").failed(2).contains("--text"));
    for (value, stored) in [("@home --text", "@home"), ("1.10 --strict-json", "1.1"), ("1.10 --text", "1.10")]
    {
        assert_eq!(desk.run(&format!("set m {value}")).done().line(), stored);
    }
    assert_eq!(desk.run("update m -- cat").done().line(), "1.10");
}

#[test]
fn reads_tickets_in_any_encoding() {
    let desk = Desk::new();
    let ticket = desk.run("ticket").done().line().to_owned();
    let wrapped = format!("{}\r\n{}", &ticket[..40], &ticket[40..]);
    for (_, bytes) in encodings(&ticket).into_iter().chain(encodings(&wrapped)) {
        desk.save("ticket", bytes);
        desk.run_bare("keys --ticket @ticket", "").done();
    }
    assert!(desk.run_bare("keys --ticket @/dev/zero", "").failed(2).contains("larger than"));
}

#[test]
fn reads_configuration_in_any_encoding() {
    let desk = Desk::new();
    for (_, bytes) in encodings("default = 'ä'") {
        desk.save("c.toml", bytes);
        assert_eq!(desk.run("get k --config c.toml").done().line(), "ä");
    }
    desk.save("c.toml", b"\ndefault = '\xe4'");
    assert!(desk.run("get k --config c.toml").failed(2).contains("line 2 column 12"));
    desk.save("c.toml", unmarked_utf16("default = 'a'").1);
    assert!(desk.run("get k --config c.toml").failed(2).contains("UTF-16 without a byte order mark"));
}

#[test]
fn runs_a_script_with_a_byte_order_mark() {
    assert_eq!(Desk::new().shell("", "\u{feff}put k v\r\n").line(), "v");
}

#[test]
fn warns_about_stray_bytes_in_a_secret_and_keeps_them() {
    let desk = Desk::new();
    let spaced = [format!("{SECRET} \r\n"), format!("\t{SECRET}")].map(|text| ("a space", text.into_bytes()));
    for (name, bytes) in encodings(SECRET).into_iter().chain(spaced).chain([unmarked_utf16(SECRET)]) {
        desk.save("other", &bytes);
        let printed = desk.warns("ticket --for 1h --secret-file other", name);
        paxoskv::pass::Pass::verify(printed.line(), &paxoskv::Secret::new(&bytes).unwrap(), 0).unwrap();
    }
    for bytes in [format!("{SECRET}\r\n").as_bytes(), b" \x80 random bytes \xff "] {
        desk.save("other", bytes);
        desk.run("ticket --for 1h --secret-file other").done();
    }
}
