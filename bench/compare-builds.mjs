// Compares the server's CPU time in two builds, for the requests of W1 to W6. Linux only.
// `node bench/compare-builds.mjs OLD_CHECKOUT NEW_CHECKOUT [request ...]` runs one server from each built checkout, and
// sends them short bursts in turn. Two processes of the same build can differ by several percent for their whole life, so
// the comparison is repeated with new processes. In the environment, PAIRS sets the number of these repetitions (3), and
// ROUNDS the number of bursts in each (24). OLD_FLAGS and NEW_FLAGS give the servers additional flags.
import { freePorts } from '../packages/testing/dist/server-process.js';
import { bursts, compare, medianOf, start, stop } from './bursts.mjs';

const [oldCheckout, newCheckout, ...wanted] = process.argv.slice(2);
const { PAIRS = 3, ROUNDS = 24, OLD_FLAGS, NEW_FLAGS } = process.env;
const medians = new Map(
  (wanted.length > 0 ? wanted : Object.keys(bursts)).map((name) => [name, []]),
);

for (let pair = 1; pair <= Number(PAIRS); pair++) {
  const ports = await freePorts(2);
  const builds = await Promise.all([
    start(oldCheckout, ports[0], OLD_FLAGS),
    start(newCheckout, ports[1], NEW_FLAGS),
  ]);
  for (const [name, ofPairs] of medians) {
    ofPairs.push(medianOf(await compare(bursts[name], Number(ROUNDS), (n) => builds[n])).median);
    const each = ofPairs.map((ratio) => ratio.toFixed(3)).join(', ');
    console.log(`${name.padEnd(14)} new / old: ${medianOf(ofPairs).median.toFixed(3)} (${each})`);
  }
  for (const build of builds) await stop(build);
}
