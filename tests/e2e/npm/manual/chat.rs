//! The libp2p tutorial: its commands with its program, and its script in a tab.

use std::io::Write;
use std::process::{ChildStdin, Command};

use paxoskv_browsers::{Browser, Kind, Site};
use paxoskv_harness::guide::scripts;
use paxoskv_harness::processes::{Process, Signal, free_port, instead, until};
use serde_json::json;
use tempfile::TempDir;

const TUTORIAL: &str = include_str!("../../../../docs/start/libp2p.md");

/// The reader's directory, and the free ports that replace 7431 to 7434.
struct Reader {
    folder: TempDir,
    ports: [u16; 4],
}

impl Reader {
    fn with_ports(&self, text: &str) -> String {
        let replace = |text: String, (named, port)| text.replace(&format!("/{named}/"), &format!("/{port}/"));
        (7431..).zip(self.ports).fold(text.to_owned(), replace)
    }

    fn start(&self, command: &str) -> (ChildStdin, Process) {
        let chat = xtask::consumer::chat();
        assert!(chat.exists(), "run `cargo xtask test build/chat`");
        let mut by = vec!["env".to_owned(), format!("--chdir={}", self.folder.path().display())];
        by.extend(instead(&chat));
        let command = self.with_ports(command.strip_prefix("cargo run -- ").unwrap());
        Process::interactive_by(&by, &command.split(' ').collect::<Vec<_>>())
    }

    /// Repeats a command until its nickname is free.
    fn claim(&self, command: &str) -> (ChildStdin, Process) {
        until("a free nickname", || {
            let (input, chat) = self.start(command);
            let is_free = chat.until("an answer", |all| {
                (!all.out.is_empty()).then_some(true).or(all.status.map(|_| false))
            });
            is_free.then_some((input, chat))
        })
    }
}

#[test]
fn nicknames_are_unique_until_their_owner_disconnects() {
    let reader = Reader { folder: TempDir::new().unwrap(), ports: [(); 4].map(|()| free_port()) };
    let block = TUTORIAL.split("```sh\n").nth(1).and_then(|rest| rest.split("```").next()).unwrap();
    let [create, anna, bert, cleo, rival] = block.lines().collect::<Vec<_>>()[..] else { panic!("{block}") };
    assert!(Command::new("sh").args(["-c", create]).current_dir(&reader.folder).status().unwrap().success());

    let (_input, anna) = reader.start(anna);
    until("the first listener", || std::net::TcpStream::connect(("127.0.0.1", reader.ports[0])).ok());
    let ((mut typed, bert), (_input, cleo)) = (reader.start(bert), reader.start(cleo));
    assert_eq!(
        [&anna, &bert, &cleo].map(|chat| chat.prints(0)),
        ["you are anna", "you are bert", "you are cleo"]
    );
    until("a message", || {
        writeln!(typed, "hello").unwrap();
        cleo.printed().out.contains(&"<bert> hello".to_owned()).then_some(())
    });
    assert!(reader.start(rival).1.end().failed(1).contains("anna is taken"));

    let rival = rival.replace("/7431/", "/7432/");
    anna.signal(Signal::SIGINT);
    assert_eq!(reader.claim(&rival).1.prints(0), "you are anna");

    let (browser, site) = (Browser::start(Kind::Chromium), Site::bundled());
    let tab = browser.open(&site.libp2p_url());
    tab.ready();
    let (_import, script) = scripts(TUTORIAL, "Join from a browser")[0].split_once('\n').unwrap();
    let secret = std::fs::read_to_string(reader.folder.path().join("secret")).unwrap();
    let script =
        format!("const {{ join }} = paxos, secret = given; {} return won", reader.with_ports(script));
    assert_eq!(tab.run_with(&script, json!(secret)), true);
    let dora = rival.replace("anna", "dora");
    assert!(reader.start(&dora).1.end().failed(1).contains("dora is taken"));
    tab.close();
    assert_eq!(reader.claim(&dora).1.prints(0), "you are dora");
}
