import { protocolViolation } from '@themisdb/pgwire';
import { types } from '@themisdb/sql';
import { WalSender, type ReplicationChannel, type SqlSession } from '@themisdb/sql-session';
import type { Wire } from './wire.ts';

const flushBytes = 32_768;

/** Serves the commands that a connection with `replication=database` has beside SQL. */
export class ReplicationCommands implements ReplicationChannel {
  /** A stream never ends of its own accord, so a server that stops does not wait for it. */
  isStreaming = false;
  readonly #wire: Wire;
  readonly #session: SqlSession;
  readonly #sender: WalSender;

  constructor(wire: Wire, session: SqlSession) {
    this.#wire = wire;
    this.#session = session;
    this.#sender = new WalSender(session, this);
  }

  /** Returns undefined if the text is SQL. */
  tryRun(text: string): Promise<void> | undefined {
    const { out } = this.#wire;
    return this.#sender
      .tryRun(text)
      ?.then(({ tag, row }) => {
        if (row !== undefined) {
          const columns = Object.keys(row).map((name) => ({
            name,
            type: types.text,
            typmod: -1,
            tableOid: 0,
            columnNumber: 0,
          }));
          out.rowDescription(columns, []);
          out.dataRow(Object.values(row), columns, [], this.#session.context);
        }
        if (this.isStreaming) {
          out.empty('CopyDone');
          out.commandComplete('COPY 0');
        }
        out.commandComplete(tag);
      })
      .finally(() => (this.isStreaming = false));
  }

  async *open(signal: AbortSignal): AsyncIterable<Uint8Array> {
    const wire = this.#wire;
    this.isStreaming = true;
    wire.out.copyResponse('both', 0, false);
    await wire.flush();
    for (let frame; (frame = await wire.read(false, signal))?.type !== 'c';) {
      if (frame === undefined || frame.type === 'X') return wire.close();
      if (frame.type !== 'd')
        throw protocolViolation(`invalid standby message type "${frame.type}"`);
      yield frame.body;
    }
  }

  send(message: Uint8Array, flushes: boolean): Promise<void> | undefined {
    const wire = this.#wire;
    wire.out.copyData(message);
    return flushes || wire.out.length >= flushBytes ? wire.flush() : undefined;
  }
}
