//! The pages of the guide do what they say, and so does the description of the HTTP interface: each is run.

use std::collections::BTreeSet;
use std::path::PathBuf;

use paxoskv_tests::guide::{Reader, folder};

fn run(page: &str) {
    Reader::open(page).finish().unwrap_or_else(|error| panic!("{error}"));
}

fn guide() -> PathBuf {
    folder().join("guide")
}

/// The part of an address that leads to a heading.
fn anchor(heading: &str) -> String {
    let text = heading.trim_start_matches('#').trim().to_lowercase();
    let kept = text.chars().filter(|char| char.is_alphanumeric() || " -_".contains(*char));
    kept.map(|char| if char == ' ' { '-' } else { char }).collect()
}

#[test]
fn links_lead_somewhere() {
    let files = [folder(), guide()].into_iter().flat_map(|folder| std::fs::read_dir(folder).unwrap());
    let is_page = |path: &PathBuf| path.extension().is_some_and(|extension| extension == "md");
    for page in files.map(|file| file.unwrap().path()).filter(is_page) {
        let text = std::fs::read_to_string(&page).unwrap();
        for link in text.split("](").skip(1).filter_map(|rest| rest.split(')').next()) {
            let (file, heading) = link.split_once('#').unwrap_or((link, ""));
            if file.starts_with("http") {
                continue;
            }
            let target = if file.is_empty() { page.clone() } else { page.with_file_name(file) };
            assert!(target.exists(), "{}: {link}", page.display());
            let is_there =
                |text: String| text.lines().any(|line| line.starts_with('#') && anchor(line) == heading);
            let found = heading.is_empty() || std::fs::read_to_string(&target).is_ok_and(is_there);
            assert!(found, "{}: {link}", page.display());
        }
    }
}

macro_rules! pages {
    ($($page:ident),* $(,)?) => {
        $(#[test]
        fn $page() {
            run(concat!("guide/", stringify!($page)));
        })*

        #[test]
        fn every_page_is_run() {
            let files = std::fs::read_dir(guide()).unwrap().map(|file| file.unwrap().path());
            let all: BTreeSet<String> =
                files.map(|file| file.file_stem().unwrap().to_string_lossy().into_owned()).collect();
            assert_eq!(all, [$(stringify!($page)),*, "README"].map(str::to_owned).into());
        }
    };
}
pages!(
    backups, browser, changes, comparison, concepts, curl, daily, database, leader, locks, metrics, names,
    presence, running, seats, socket, terminal, token,
);

#[test]
fn readme() {
    run("guide/README");
}

#[test]
fn http() {
    run("http");
}

#[test]
fn first_page() {
    run("../README");
}

#[test]
fn page_of_the_package() {
    run("../web/js/README");
}
