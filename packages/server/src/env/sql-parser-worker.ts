// The worker thread of `ThreadedSqlParser`.
import { parentPort } from 'node:worker_threads';
import { isThemisError } from '@themisdb/base';
import { loadSqlParser, sqlstateOf } from '@themisdb/sql';
import type { ParserReply } from './sql-parser.ts';

/** The main thread builds and binds a tree in one step, so its size bounds the time for which other clients wait. */
const treeLengthMax = 16 * 2 ** 20;
const parser = await loadSqlParser();

function reply(text: string): ParserReply {
  try {
    const parsed = parser.parse(text);
    const statements = parsed.map((statement) => JSON.stringify(statement));
    if (statements.every(({ length }, i) => length <= treeLengthMax + 4 * parsed[i]!.text.length))
      return { statements };
    return {
      sqlstate: '54000',
      message: 'the statement has too many parts',
      hint: 'Split it into smaller statements, or pass long lists as arrays.',
    };
  } catch (error) {
    return {
      ...(isThemisError(error) && error.details),
      sqlstate: sqlstateOf(error),
      message: (error as Error).message,
    };
  }
}

parentPort!.on('message', (text: string) => parentPort!.postMessage(reply(text)));
