// What the recorded statements do with each table, as their texts and the outlines of their plans show it.

import type { StatementTotals } from './statement-totals.ts';

/** The numbers are calls, and the names of columns are in lower case. */
export interface TableUsage {
  writes: number;
  searches: number;
  /** The searches that compare a column with `=` or `IN`. */
  readonly searchesBy: Map<string, number>;
  /** The columns that an update sets. */
  readonly assigned: Set<string>;
}

const token = /"(?:[^"]|"")*"|[\p{L}\d_$]+|[<>!]?=|\S/gu;

/**
 * A column is matched by its name, whichever table of the statement has it.
 * @param tables The tables of interest, by the names that plans show.
 */
export function usageOfTables<Table>(
  statements: readonly StatementTotals[],
  tables: ReadonlyMap<string, Table>,
): Map<Table, TableUsage> {
  const all = new Map<Table, TableUsage>();
  const usagesIn = (plan: string, line: RegExp): TableUsage[] =>
    [...new Set([...plan.matchAll(line)].flatMap(([, name]) => tables.get(name!) ?? []))].map(
      (table) => {
        if (!all.has(table))
          all.set(table, { writes: 0, searches: 0, searchesBy: new Map(), assigned: new Set() });
        return all.get(table)!;
      },
    );
  for (const { plan, statement, calls } of statements) {
    const { compared, assigned } = columnsOf(statement);
    for (const usage of usagesIn(plan, /^ *(?:insert|update|replace|remove|upsert) (.+)$/gm)) {
      usage.writes += calls;
      for (const name of assigned) usage.assigned.add(name);
    }
    // ON CONFLICT looks for the new row, which has all columns.
    const filled = usagesIn(plan, /^ *(?:insert|upsert) (.+)$/gm);
    for (const usage of usagesIn(plan, /^ *scan (.+): /gm)) {
      if (filled.includes(usage)) continue;
      usage.searches += calls;
      for (const name of compared)
        usage.searchesBy.set(name, (usage.searchesBy.get(name) ?? 0) + calls);
    }
  }
  return all;
}

/** The recorded text has no literals, so it cannot be parsed. This collects the words beside `=` and `IN`, by clause. */
function columnsOf(statement: string): Record<'compared' | 'assigned', Set<string>> {
  const found = { compared: new Set<string>(), assigned: new Set<string>() };
  const words = statement.toLowerCase().match(token) ?? [];
  let clause: Set<string> | undefined;
  const add = (at: number): void =>
    void clause?.add((words[at] ?? '').replace(/^"(.*)"$/s, '$1').replaceAll('""', '"'));
  for (const [at, word] of words.entries()) {
    if (word === 'set') clause = found.assigned;
    else if (['where', 'join', 'filter'].includes(word)) clause = found.compared;
    else if (word === 'using' && words[at + 1] === '(') add(at + 2);
    else if (word === '=' || word === 'in') add(at - 1);
    if (word === '=' && clause === found.compared) add(at + (words[at + 2] === '.' ? 3 : 1));
  }
  return found;
}
