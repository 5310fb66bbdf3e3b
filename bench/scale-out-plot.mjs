// Draws the results of `scale-out.mjs --json FILE` as an SVG bar chart, and prints the projected
// throughput of larger clusters.
//
//   node bench/scale-out-plot.mjs FILE OUT.svg
import { readFileSync, writeFileSync } from 'node:fs';

const [file, out] = process.argv.slice(2);
const layouts = JSON.parse(readFileSync(file, 'utf8'));
const names = Object.keys(layouts[0].operations);
const [base, largest] = [layouts[0], layouts.at(-1)];
const gainOf = ({ operations }, name) => base.operations[name].busiest / operations[name].busiest;

const colors = ['#9aa5b1', '#5b9bd5', '#1f4e79'];
const [left, width, bar] = [170, 480, 13];
const group = bar * layouts.length + 12;
const top = 56;
const most = Math.ceil(Math.max(...names.flatMap((name) => layouts.map((l) => gainOf(l, name)))));
const text = (x, y, words, more = '') => `<text x="${x}" y="${y}" ${more}>${words}</text>`;
const box = (x, y, w, h, fill) =>
  `<rect x="${x}" y="${y}" width="${w.toFixed(1)}" height="${h}" fill="${fill}"/>`;
const height = top + group * names.length;
const parts = [
  box(0, 0, left + width + 50, height, '#fff'),
  text(
    10,
    18,
    `Throughput limit set by the busiest node, relative to ${base.layout} (nodes x shards)`,
  ),
  ...layouts.flatMap(({ layout }, i) => [
    box(left + 90 * i, 30, 12, 12, colors[i % colors.length]),
    text(left + 90 * i + 17, 40, layout),
  ]),
  ...names.flatMap((name, n) => [
    text(left - 8, top + n * group + (bar * layouts.length) / 2 + 4, name, 'text-anchor="end"'),
    ...layouts.flatMap((layout, i) => {
      const [gain, y] = [gainOf(layout, name), top + n * group + i * bar];
      const length = (width * gain) / most;
      return [
        box(left, y, length, bar - 1, colors[i % colors.length]),
        text((left + length + 4).toFixed(1), y + bar - 3, gain.toFixed(2), 'font-size="11"'),
      ];
    }),
  ]),
];
const frame = `viewBox="0 0 ${left + width + 50} ${height}" font-family="sans-serif" font-size="13"`;
writeFileSync(
  out,
  `<svg xmlns="http://www.w3.org/2000/svg" ${frame}>\n${parts.join('\n')}\n</svg>\n`,
);

// The projection holds only for requests whose cost does not depend on the size of the cluster.
console.log(
  '| Requests per second, one core per machine | 10 machines | 100 machines |\n|---|---|---|',
);
for (const name of names) {
  const perMachine = 1e6 / (largest.operations[name].busiest * largest.nodes);
  const rate = (machines) => Number((perMachine * machines).toPrecision(2)).toLocaleString('en-US');
  console.log(`| ${name} | ${rate(10)} | ${rate(100)} |`);
}
