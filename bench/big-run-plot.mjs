// Draws the resident memory that `big-run.mjs` has sampled as an SVG line chart.
//
//   node bench/big-run-plot.mjs FOLDER OUT.svg
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

const [folder, out] = process.argv.slice(2);
const sampleSeconds = 2;
const limitMiB = 1024;
const samples = readFileSync(join(folder, 'memory.csv'), 'utf8')
  .trim()
  .split('\n')
  .map((line) => line.split(','))
  .map(([stage, kilobytes]) => ({ stage, mebibytes: (kilobytes * 1000) / 2 ** 20 }));

const [left, top, width, height] = [50, 30, 700, 260];
const most = Math.max(1.25 * limitMiB, ...samples.map(({ mebibytes }) => mebibytes));
const xOf = (i) => (left + (width * i) / samples.length).toFixed(1);
const yOf = (mebibytes) => (top + height * (1 - mebibytes / most)).toFixed(1);
const text = (x, y, words, more = '') => `<text x="${x}" y="${y}" ${more}>${words}</text>`;
const line = (x1, y1, x2, y2, stroke) =>
  `<line x1="${x1}" y1="${y1}" x2="${x2}" y2="${y2}" stroke="${stroke}"/>`;

// Each point is the peak of the samples that share a column of pixels.
const step = Math.ceil(samples.length / width);
const points = [];
for (let i = 0; i < samples.length; i += step) {
  const peak = Math.max(...samples.slice(i, i + step).map(({ mebibytes }) => mebibytes));
  points.push(`${xOf(i)},${yOf(peak)}`);
}
const minutes = (samples.length * sampleSeconds) / 60;
let labelX = 0;
const parts = [
  `<rect width="${left + width + 20}" height="${top + height + 40}" fill="#fff"/>`,
  text(10, 18, 'Resident memory of the server in MiB, over minutes. The red line is memoryBytes.'),
  ...[0, 256, 512, 768, limitMiB].flatMap((level) => [
    line(left, yOf(level), left + width, yOf(level), level === limitMiB ? '#c0392b' : '#e1e5ea'),
    text(left - 6, Number(yOf(level)) + 4, level, 'text-anchor="end"'),
  ]),
  ...Array.from({ length: Math.floor(minutes / 10) + 1 }, (_, n) =>
    text(xOf((600 * n) / sampleSeconds), top + height + 18, 10 * n, 'text-anchor="middle"'),
  ),
  ...samples.flatMap(({ stage }, i) => {
    if (stage === samples[i - 1]?.stage) return [];
    labelX = Math.max(labelX + 13, Number(xOf(i)) + 12);
    const turned = `transform="translate(${labelX.toFixed(1)} ${top + height - 4}) rotate(-90)"`;
    return [line(xOf(i), top, xOf(i), top + height, '#9aa5b1'), text(0, 0, stage, turned)];
  }),
  `<polyline points="${points.join(' ')}" fill="none" stroke="#1f4e79"/>`,
];
const frame = `viewBox="0 0 ${left + width + 20} ${top + height + 40}" font-family="sans-serif" font-size="13"`;
writeFileSync(
  out,
  `<svg xmlns="http://www.w3.org/2000/svg" ${frame}>\n${parts.join('\n')}\n</svg>\n`,
);
for (const stage of new Set(samples.map((each) => each.stage))) {
  const own = samples.filter((each) => each.stage === stage).map(({ mebibytes }) => mebibytes);
  console.log(`${stage}: at most ${Math.round(Math.max(...own))} MiB`);
}
