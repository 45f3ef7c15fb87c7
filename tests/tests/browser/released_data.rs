//! Today's package opens the IndexedDB databases that earlier releases wrote: see `tests/fixtures`.

use paxoskv_browsers::{Browser, Kind, Site, in_both_browsers};
use serde_json::{Value as Json, json};

use crate::frozen::{import, root};

in_both_browsers!(opens_the_seats_of_c282ff8, opens_the_seats_of_32a7b04, opens_the_lite_database_of_32a7b04);

#[track_caller]
fn opens_whole(kind: Kind, fixture: &str, entry: &str) {
    let fixture = std::fs::read_to_string(root().join("tests/fixtures").join(fixture)).unwrap();
    let (browser, site) = (Browser::start(kind), Site::new());
    let tab = browser.tab(&site);
    import(&tab, "data", include_str!("../../../web/tests/releases/data.js"));
    let differences: Json = tab.run_with(
        "const { databases, expected } = JSON.parse(given.fixture);
         await data.restore(databases);
         const { join } = await import(given.entry);
         return data.check(await join('bar'), expected)",
        json!({ "fixture": fixture, "entry": entry }),
    );
    assert_eq!(differences, json!([]));
}

fn opens_the_seats_of_c282ff8(kind: Kind) {
    opens_whole(kind, "c282ff8/indexed-db.json", "/pkg/paxoskv.js");
}

fn opens_the_seats_of_32a7b04(kind: Kind) {
    opens_whole(kind, "32a7b04/indexed-db.json", "/pkg/paxoskv.js");
}

fn opens_the_lite_database_of_32a7b04(kind: Kind) {
    opens_whole(kind, "32a7b04/lite.json", "/pkg/lite.js");
}
