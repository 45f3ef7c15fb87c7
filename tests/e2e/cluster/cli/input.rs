//! Keys, values and files as users type and save them.

use paxoskv::ticket::Ticket;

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
fn warns_about_numbers_that_do_not_print_back() {
    let desk = Desk::new();
    desk.save("version", "1.10\n");
    for line in [
        "put v 1.10",
        "put f @version",
        r#"put n {"a":["2.0",1.10]} --strict-json"#,
        "set m 1.10",
        "swap m 1.10 --if-version 0.0",
        "update m -- echo 1.10",
        "update u --default 1.10 -- cat",
    ] {
        desk.warns(line, "1.10 is read as the number 1.1; to keep it as typed, use --text");
    }
    for line in ["set 1.10 x", "get 1.10", "get none --default 1.10", "put c x --bound-to 1.10", "erase 1.10"]
    {
        desk.warns(line, "1.10 is read as the number 1.1; to keep it as typed, write it as");
    }
    assert_eq!(desk.warns("put sha 12345e6", "--text").line(), "12345000000");
    desk.warns("set m [-0,1.0,1E2]", "-0 is read as the number 0 (and 2 more");
    assert!(desk.run("put sha 123e456").failed(2).contains("--text"));
    assert_reports(&desk.shell("", "put v 1.10"), "--text");
    for line in ["set m [1.5,-7,0]", "set m 1.10.0", "set m 007", "set m 1.10 --text", "update m -- cat"] {
        desk.run(line).done();
    }
    assert_eq!(desk.run("get m").done().line(), "1.10");
}

#[test]
fn reports_the_position_of_invalid_json() {
    let desk = Desk::new();
    for (name, text, words) in [
        ("f.json", &b"{\n  \"a\": 1,\n}\n"[..], "trailing comma at line 3 column 1"),
        ("f.json", b"a: 1", "line 1 column 1"),
        ("f", b"{\n  // why\n  \"a\": 1\n}", "line 2 column 3"),
        ("f", b"/* why */\n[1]", "line 1 column 1"),
        ("f", b"[1] // why", "line 1 column 5"),
        ("f", b"{\n\"a\": \"\xe4\"}", "invalid UTF-8 at line 2 column 7"),
    ] {
        desk.save(name, text);
        desk.warns(&format!("set k @{name}"), words);
        desk.run(&format!("set k @{name} --raw")).done();
    }
    // A shell removes these quotes.
    assert_reports(&desk.shell("", r#"put k {"a":1}"#), "line 1 column 2");
    for text in [&b"[::1]:80"[..], b"{user}:7", b"[section]\na = 1\n", b"# Title", b"\x89PNG\0"] {
        desk.save("f", text);
        desk.run("set k @f").done();
    }
}

#[test]
fn warns_about_the_encoding_of_a_value() {
    let desk = Desk::new();
    for (name, bytes) in encodings("hello").into_iter().chain([unmarked_utf16("hello")]) {
        desk.save("f", bytes);
        desk.warns("set k @f", name);
    }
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
        let printed = desk.warns("ticket --read-only --secret-file other", name);
        // A ticket carries the same bytes without a file, so it must sign the same pass.
        let addresses = vec!["127.0.0.1:1".into()];
        let ticket = Ticket { cluster: "c".into(), cluster_size: 1, addresses, secret: Some(bytes) };
        assert_eq!(
            printed.out,
            desk.run_bare(&format!("ticket --read-only --ticket {ticket}"), "").done().out
        );
    }
    for bytes in [format!("{SECRET}\r\n").as_bytes(), b" \x80 random bytes \xff "] {
        desk.save("other", bytes);
        desk.run("ticket --read-only --secret-file other").done();
    }
}
