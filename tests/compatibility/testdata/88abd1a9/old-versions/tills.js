/**
 * A till whose versions were made without `nextVersion`. Each machine has the form that 0.10 took,
 * and the form that the changelog of 0.11 gives it.
 */

import { machine, nextVersion } from "holdfast";

const queries = { all: (state) => state };
const remind = (_state, afterMs, at) =>
  at.schedule(`${at.index}`, { afterMs, command: "sell", input: 1 });

const first = {
  state: () => ({ euros: 7, sales: [] }),
  commands: {
    sell(state, euros, at) {
      state.euros += euros;
      return state.sales.push(at.version);
    },
    remind,
  },
  queries,
};

const inCents = ({ euros, sales }) => ({ cents: 100 * euros, sales });

/** From version 2 on, each sale has a fee. */
const second = {
  version: 2,
  state: () => ({ cents: 700, sales: [] }),
  upgrade: inCents,
  commands: {
    sell(state, euros, at) {
      state.cents += 100 * euros + (at.version < 2 ? 0 : 50);
      return state.sales.push(at.version);
    },
    remind,
  },
  queries,
};

const third = {
  ...second,
  version: 3,
  state: () => ({ cents: 700, sales: [], resets: 0 }),
  upgrade: (old, version) => ({ ...(version < 2 ? inCents(old) : old), resets: 0 }),
};

const json = {
  snapshot: (state) => [Buffer.from(JSON.stringify(state))],
  async restore(chunks) {
    let text = "";
    for await (const chunk of chunks) text += Buffer.from(chunk);
    return JSON.parse(text);
  },
};

const times100 = ({ euros, sales }, _version) => ({ euros: 100 * euros, sales: [...sales] });
const withNotes = (old) => ({ notes: [], ...old });

/** The rewrite for a version that had `upgrade` without `previous`. */
function afterPlaceholder(definition) {
  const version = definition.version - 1;
  return nextVersion(machine({ version, state: () => ({}), commands: {} }), definition);
}

function alone(definition) {
  return { old: () => machine(definition), rewritten: () => afterPlaceholder(definition) };
}

/** Version 3 was a spread of version 2, and so has inherited its `upgrade`. */
function spread(changes, rewrite) {
  const two = () => nextVersion(machine({ ...first, ...changes.encoding }), changes.second);
  const old = (previous = two()) => machine({ ...previous, version: 3, previous });
  return { two, old, rewritten: () => nextVersion(two(), rewrite) };
}

const harmless = spread({ second: { upgrade: withNotes } }, {});
const refused = spread({ second: { upgrade: times100 } }, { version: 4 });
const doubling = { upgrade: times100, ...json };
const twice = spread({ encoding: json, second: doubling }, doubling);

export const TILLS = {
  first: { old: () => machine(first) },
  second: alone(second),
  third: alone(third),
  firstJson: { old: () => machine({ ...first, ...json }) },
  secondJson: alone({ ...second, ...json }),
  named: {
    old: () => machine({ ...second, previous: machine(first) }),
    rewritten: () => nextVersion(machine(first), second),
  },
  mixed: {
    old: () => machine({ ...third, previous: machine(second) }),
    rewritten: () => nextVersion(afterPlaceholder(second), third),
  },
  beforeHarmless: { old: harmless.two },
  harmless,
  beforeRefused: { old: refused.two },
  refused,
  beforeTwice: { old: twice.two },
  twice,
};
