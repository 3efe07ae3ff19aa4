/** Decodes the Huffman code of HPACK (RFC 7541, 5.2), four bits at a time. */

import { COMPRESSION_ERROR, ConnectionError } from "./frames.ts";
import { CODE_BITS } from "./hpack-tables.ts";

const END_SYMBOL = 256;
const SHORTEST_BITS = 5;

/** A step has the next state in its low byte, the symbol in the second, and these flags. */
const HAS_SYMBOL = 1 << 16;
const IS_WRONG = 1 << 17;

/** The two children of each inner node of the code's tree. A leaf is `~symbol`. */
const TREE = buildTree();
const STEPS = Uint32Array.from({ length: 256 * 16 }, (_, at) => stepFrom(at >> 4, at & 15));
const CAN_END = paddingStates();

let scratch = Buffer.alloc(256);

/** Throws `ConnectionError`. */
export function decodeHuffman(bytes: Buffer, from: number, to: number): string {
  const lengthMax = Math.ceil(((to - from) * 8) / SHORTEST_BITS);
  if (scratch.length < lengthMax) scratch = Buffer.alloc(2 * lengthMax);
  let length = 0;
  let step = 0;
  let seen = 0;
  for (let at = from; at < to; at++) {
    const byte = bytes[at] ?? 0;
    const high = STEPS[((step & 255) << 4) | (byte >> 4)] ?? 0;
    if (high & HAS_SYMBOL) scratch[length++] = high >> 8;
    step = STEPS[((high & 255) << 4) | (byte & 15)] ?? 0;
    if (step & HAS_SYMBOL) scratch[length++] = step >> 8;
    seen |= high | step;
  }
  if (seen & IS_WRONG || CAN_END[step & 255] !== 1) {
    throw new ConnectionError(COMPRESSION_ERROR, "A string has a wrong Huffman code");
  }
  return scratch.toString("latin1", 0, length);
}

/** The code is canonical: symbols count up in the order of their lengths. */
function buildTree(): Int16Array {
  const tree = new Int16Array(2 * 256);
  const symbols = CODE_BITS.map((bits, symbol) => ({ bits, symbol }));
  let nodes = 1;
  /** Aligned to the left of 32 bits. */
  let code = 0;
  for (const { bits, symbol } of symbols.sort((a, b) => a.bits - b.bits)) {
    let edge = code >>> 31;
    for (let depth = 1; depth < bits; depth++) {
      const node = tree[edge] || nodes++;
      tree[edge] = node;
      edge = 2 * node + ((code >>> (31 - depth)) & 1);
    }
    tree[edge] = ~symbol;
    code += 2 ** (32 - bits);
  }
  return tree;
}

function stepFrom(state: number, bits: number): number {
  let node = state;
  let found = 0;
  for (let shift = 3; shift >= 0; shift--) {
    node = TREE[2 * node + ((bits >> shift) & 1)] ?? 0;
    if (node >= 0) continue;
    found = ~node === END_SYMBOL ? IS_WRONG : HAS_SYMBOL | (~node << 8);
    node = 0;
  }
  return found | node;
}

/** A string ends with at most seven bits, all ones. */
function paddingStates(): Uint8Array {
  const states = new Uint8Array(256);
  for (let bits = 0, node = 0; bits <= 7; bits++, node = TREE[2 * node + 1] ?? 0) states[node] = 1;
  return states;
}
