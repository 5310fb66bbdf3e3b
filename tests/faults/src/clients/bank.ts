import type { Violation } from './violation.ts';
import { verdictOf, type Response, type Verdict } from './http-client.ts';
import { entityPath, strong, work, type WorkerOptions } from './worker.ts';

/** An account, which has only a balance, or a receipt, which has the other three fields. */
export interface BankDocument {
  readonly _key: string;
  readonly balance?: number;
  readonly from?: string;
  readonly to?: string;
  readonly amount?: number;
}

const accountCount = 24;

/**
 * Transfers money between accounts that start at 0. Each transfer writes two balances and a receipt,
 * usually on three shards. A reader that sees a partial transfer therefore finds a balance that the
 * receipts do not explain.
 */
export class Bank {
  /** The receipt keys, grouped by the outcome that the client observed. */
  readonly receipts: Readonly<Record<Verdict, string[]>> = { done: [], refused: [], unknown: [] };
  readonly violations: Violation[] = [];
  audits = 0;

  transfer(options: WorkerOptions): Promise<void> {
    let count = 0;
    return work(options, async () => {
      const receipt = `${options.name}-${count++}`;
      const verdict = await transferOnce(options, receipt);
      this.receipts[verdict].push(receipt);
      if (verdict !== 'done') options.http.next();
    });
  }

  /** Reads the whole bank in one query, on each node in turn. */
  audit(options: WorkerOptions): Promise<void> {
    const { http, place } = options;
    return work(options, async () => {
      http.next();
      await this.auditOnce(place.bank, (json) =>
        http.send('POST', '/query/aql', { headers: strong, json }),
      );
    });
  }

  async auditOnce(collection: string, ask: (json: object) => Promise<Response>): Promise<void> {
    const acknowledged = [...this.receipts.done];
    const response = await ask({ query: `RETURN (FOR d IN ${collection} RETURN d)` });
    if (response.type !== 'response' || response.status !== 200) return;
    const [documents] = (response.body as { results: [BankDocument[]] }).results;
    const keys = new Set(documents.map(({ _key }) => _key));
    this.audits++;
    this.#report(
      'lost-write',
      'acknowledged transfers are missing',
      acknowledged.filter((key) => !keys.has(key)),
    );
    this.#report(
      'other',
      'refused transfers happened',
      this.receipts.refused.filter((key) => keys.has(key)),
    );
    this.#report('other', 'half a transaction was seen in the accounts', unexplained(documents));
  }

  #report(type: Violation['type'], what: string, keys: readonly string[]): void {
    const text = `${what}: ${keys.join(' ')}`;
    if (keys.length === 0 || this.violations.some((known) => known.text === text)) return;
    this.violations.push({ type, count: keys.length, text });
  }
}

/** The accounts whose balance is not the sum of their receipts. */
function unexplained(documents: readonly BankDocument[]): string[] {
  const rests = new Map<string, number>();
  const add = (account: string, amount: number): unknown =>
    rests.set(account, (rests.get(account) ?? 0) + amount);
  for (const { _key, balance, from, to, amount } of documents) {
    if (amount === undefined) {
      add(_key, balance!);
    } else {
      add(from!, amount);
      add(to!, -amount);
    }
  }
  return [...rests].flatMap(([account, rest]) => (rest === 0 ? [] : [account]));
}

async function transferOnce(
  { http, place, prng }: WorkerOptions,
  receipt: string,
): Promise<Verdict> {
  const first = prng.below(accountCount);
  const second = (first + prng.between(1, accountCount - 1)) % accountCount;
  const [from, to, amount] = [`a${first}`, `a${second}`, prng.between(1, 1000)];
  const begun = await http.send('POST', '/transaction/begin', {
    json: { isolation: 'serializable' },
  });
  if (verdictOf(begun) !== 'done') return 'refused';
  const { id } = (begun as { body: { id: string } }).body;
  const headers = { 'x-themis-transaction': id };
  const put = async (key: string, json: object): Promise<boolean> =>
    verdictOf(await http.send('PUT', entityPath(place.bank, key), { headers, json })) === 'done';
  const book = async (account: string, change: number): Promise<boolean> => {
    const balance = balanceIn(await http.send('GET', entityPath(place.bank, account), { headers }));
    return balance !== undefined && put(account, { balance: balance + change });
  };
  const isWhole =
    (await book(from, -amount)) &&
    (await book(to, amount)) &&
    (await put(receipt, { from, to, amount }));
  const ended = await http.send('POST', `/transaction/${isWhole ? 'commit' : 'rollback'}`, {
    json: { id },
  });
  return isWhole ? verdictOf(ended) : 'refused';
}

function balanceIn(response: Response): number | undefined {
  if (response.type !== 'response') return undefined;
  if (response.code === 'ENTITY_NOT_FOUND') return 0;
  return response.status === 200 ? (response.body as BankDocument).balance : undefined;
}
