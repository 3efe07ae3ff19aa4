/** From packages/kv/README.md. */

import { Store } from "@holdfast/kv";

const bytes = (text: string) => Uint8Array.from(text, (letter) => letter.charCodeAt(0));
const text = (value: Uint8Array) => String.fromCharCode(...value);

const store = new Store();
store.apply({ kind: "put", key: bytes("color"), value: bytes("red") }, 0);
store.apply({ kind: "put", key: bytes("color"), value: bytes("blue") }, 0);

const now = store.range({ key: bytes("color") });
const before = store.range({ key: bytes("color"), revision: 2 });
if ("kvs" in now) console.log(text(now.kvs[0].value), now.kvs[0].version);
if ("kvs" in before) console.log(text(before.kvs[0].value));
