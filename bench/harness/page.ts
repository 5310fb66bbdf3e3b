import { readFileSync, writeFileSync } from 'node:fs';
import { foundingFiguresPage, growthSeries } from './founding-figures.ts';
import {
  applicationsPlot,
  clusterPlot,
  overviewPage,
  overviewPlot,
  processesPlot,
  withHeadlines,
} from './overview.ts';
import { benchPath } from './paths.ts';
import { plotLines } from './plot.ts';
import { published, type Section } from './published.ts';
import { figure, table, withUnit } from './report.ts';
import { load, rowsOf, type Measurement, type Row } from './stored.ts';

const introduction = `# Results and targets

The project's own targets, beside the latest measurements. [Performance](../../docs/performance.md) is the summary for users.

A ratio above 1 favours ThemisDB. A target without a unit is a ratio.
**Missed targets are bold.** All processes share one small machine, so runs can differ by a third or more.
The processors of one name differ up to threefold, so only ratios can be compared between commits.
**A node has one process, except in \`processes\`.**

To repeat a row, [run](../README.md) \`npm run bench -- WORKLOAD\` with [the options below](#measurements).`;

/** Returns the generated files, by their paths in the repository. */
export function generatedFiles(): Record<string, string> {
  const sections = published.map((section) => ({ ...section, measured: measuredIn(section) }));
  const texts = sections.flatMap(({ title, text, measured, workloads }) => [
    `## ${title}`,
    text,
    table(
      ['Workload', 'Case', 'ThemisDB', 'Peer', 'Ratio', 'Target'],
      measured.flatMap(({ name, rows }) =>
        rows.map((row, n) => [n === 0 ? `\`${name}\`` : '', ...cellsOf(row, rows[n - 1])]),
      ),
    ),
    ...notMeasuredIn(workloads),
  ]);
  const all = sections.flatMap(({ measured }) => measured);
  return {
    'bench/results/README.md': `${[introduction, ...texts, '## Measurements', originsOf(all)].join('\n\n')}\n`,
    'README.md': withHeadlines(readFileSync(benchPath('../README.md'), 'utf8')),
    'docs/performance.md': overviewPage(),
    'docs/images/performance.svg': overviewPlot(),
    'docs/images/applications.svg': applicationsPlot(),
    'docs/images/cluster-sql.svg': clusterPlot(),
    'docs/images/processes.svg': processesPlot(),
    'bench/results/founding-figures.md': foundingFiguresPage(),
    'docs/images/growth.svg': plotLines(growthSeries(), 'GB'),
  };
}

export function writePage(): void {
  for (const [path, text] of Object.entries(generatedFiles()))
    writeFileSync(benchPath(`../${path}`), text);
}

function measuredIn({ workloads }: Section): (Measurement & { name: string; rows: Row[] })[] {
  return Object.keys(workloads).flatMap((name) => {
    const stored = load(name);
    return stored === undefined
      ? []
      : { ...stored, name, rows: rowsOf(name, stored.results, missingCases(workloads, name)) };
  });
}

/** Returns the cases that were added after the workload was last measured. */
function missingCases(workloads: Section['workloads'], name: string): string[] {
  const stored = load(name)?.results.map(({ what }) => what) ?? [];
  return Object.keys(workloads[name]!).filter((what) => !stored.includes(what));
}

function notMeasuredIn(workloads: Section['workloads']): string[] {
  const missing = Object.keys(workloads).flatMap((name) => {
    const cases = missingCases(workloads, name);
    return cases.length === 0 ? [] : `\`${name}\` (${cases.join('; ')})`;
  });
  return missing.length === 0 ? [] : [`Not measured yet: ${missing.join(', ')}.`];
}

function cellsOf({ result, peer, ratio, target, isMissed }: Row, above: Row | undefined): string[] {
  const wanted =
    target.value === undefined
      ? String(target.ratio ?? '')
      : withUnit({ unit: result.unit, value: target.value });
  const system = peer?.system === above?.peer?.system ? '' : `${peer?.system} `;
  const compared = peer ? [system + figure(peer.value), ratio!.toFixed(2)] : ['', ''];
  return [result.what, withUnit(result), ...compared, isMissed ? `**${wanted}**` : wanted];
}

function originsOf(measurements: readonly Measurement[]): string {
  const commands = new Map<string, string[]>();
  for (const { commit, date, machine, command } of measurements) {
    const origin = `${date} | ${commit} | ${machine.replace(/\(R\)| Processor @|;.*/g, '')}`;
    commands.set(origin, [...(commands.get(origin) ?? []), `\`${command}\``]);
  }
  const rows = [...commands].map(([origin, each]) => [origin, each.join(', ')]);
  return table(['Date', 'Commit', 'Machine', 'Workloads'], rows.sort().reverse());
}
