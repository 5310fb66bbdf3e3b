/** Consecutive CopyData messages. */
export interface CopyData {
  readonly bytes: Uint8Array;
  /** The offset at which each message ends. */
  readonly ends: readonly number[];
}

/** A connection to another server that speaks PostgreSQL's protocol. Its errors have an SQLSTATE. */
export interface RemoteConnection {
  /** Runs a simple query, and returns the rows of its last statement as text. */
  query(text: string): Promise<(string | null)[][]>;
  /** Runs COPY TO or START_REPLICATION, and yields the data that has arrived since the last step. Leaving early closes the connection. */
  stream(text: string): AsyncIterable<CopyData>;
  /** Sends a CopyData message during `stream`. */
  send(bytes: Uint8Array): void;
  /** Ends the calls that are in progress with an error. */
  close(): void;
}

/** Opens a replication connection, which the signal closes. @throws 08006 */
export type ConnectToPublisher = (
  connection: string,
  signal: AbortSignal,
) => Promise<RemoteConnection>;

export function* messagesOf({ bytes, ends }: CopyData): Iterable<Uint8Array> {
  let start = 0;
  for (const end of ends) yield bytes.subarray(start, (start = end));
}
