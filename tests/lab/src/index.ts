/** Exports nothing. `npm run lab` runs the suite. */

export {};
