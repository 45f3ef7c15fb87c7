// The browser's built-in hooks keep the contracts of custom ones.

import { randomHex } from "../../js/browser/channel.js";
import { Links } from "../../js/browser/links.js";
import { inIndexedDb } from "../../js/storage/stores.js";
import { checkLinks, checkStorage } from "../../js/testing.js";
import { wasm } from "./help.js";

const inOwnTab = (context) => Links.open(context, randomHex(8));

export const indexedDb = () => checkStorage(inIndexedDb(wasm.checksum));
export const linksBetweenTabs = () => checkLinks(() => [inOwnTab, inOwnTab]);
export const linksWithinATab = () => checkLinks(() => [Links.open, Links.open]);
