const headerBytes = 5;
const codeOf = (letter: string): number => letter.charCodeAt(0);
/** Query, Sync and FunctionCall. Each is answered by one ReadyForQuery. */
const lastOfRequest = ['Q', 'S', 'F'].map(codeOf);
/** The messages of a login and of COPY, which continue a request. */
const insideRequest = ['p', 'd', 'c', 'f'].map(codeOf);

/** Finds the messages in a stream without keeping their contents. */
class MessageScanner {
  readonly #header = new DataView(new ArrayBuffer(headerBytes));
  #filled = 0;
  #bodyBytesLeft = 0;

  get isBetweenMessages(): boolean {
    return this.#filled === 0;
  }

  /** Calls `onMessage` with the type and the last byte of each message that ends in `chunk`. */
  push(chunk: Uint8Array, onMessage: (type: number, lastByte: number) => void): void {
    for (let at = 0; at < chunk.length;) {
      if (this.#filled < headerBytes) {
        this.#header.setUint8(this.#filled++, chunk[at++]!);
        if (this.#filled < headerBytes) continue;
        this.#bodyBytesLeft = Math.max(0, this.#header.getInt32(1) - 4);
      }
      const taken = Math.min(this.#bodyBytesLeft, chunk.length - at);
      at += taken;
      if ((this.#bodyBytesLeft -= taken) > 0) return;
      this.#filled = 0;
      onMessage(this.#header.getUint8(0), chunk[at - 1]!);
    }
  }
}

/** Follows the bytes that pass through a proxy after the startup packet, to tell when the connection is idle. */
export class Conversation {
  readonly #client = new MessageScanner();
  readonly #server = new MessageScanner();
  /** The ReadyForQuery messages that are due. The first one ends the login. */
  #unanswered = 1;
  #isInRequest = false;
  #isInTransaction = false;
  hasLoggedIn = false;

  /** Whether every request has been answered, and no transaction is open. */
  get isIdle(): boolean {
    const isBusy = this.#unanswered > 0 || this.#isInRequest || this.#isInTransaction;
    return !isBusy && this.#client.isBetweenMessages && this.#server.isBetweenMessages;
  }

  fromClient(chunk: Uint8Array): void {
    this.#client.push(chunk, (type) => {
      if (insideRequest.includes(type)) return;
      this.#isInRequest = !lastOfRequest.includes(type);
      if (!this.#isInRequest) this.#unanswered++;
    });
  }

  fromServer(chunk: Uint8Array): void {
    this.#server.push(chunk, (type, status) => {
      if (type !== codeOf('Z')) return;
      this.hasLoggedIn = true;
      this.#unanswered--;
      this.#isInTransaction = status !== codeOf('I');
    });
  }
}
